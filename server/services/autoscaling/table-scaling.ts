import { systemRandom } from '../../base/random.ts'
import type { Signal } from '../../base/signal.ts'
import { RequestMeter } from '../../telemetry/request.ts'
import { Consumption } from '../usage/consumption.ts'
import { setCapacity } from './api/set-capacity.ts'
import type { ScalableTarget } from './records.ts'
import { Scaler, type ScalerDeps } from './scaler.ts'
import type { ScalingDeps } from './service.ts'

/** Connects the scaler to the measured consumption and to UpdateTable, for one term of the controller. */
export class TableScaling {
  readonly #deps: ScalingDeps
  readonly #consumption: Consumption
  readonly #scaler: Scaler
  #isWatching = false

  constructor(deps: ScalingDeps) {
    this.#deps = deps
    this.#consumption = new Consumption(deps.clock, deps.region, deps.periodMs)
    this.#scaler = new Scaler({
      ...deps,
      random: systemRandom,
      consumption: this.#consumption,
      setCapacity: this.#setCapacity,
    })
  }

  async round(targets: ScalableTarget[], signal: Signal): Promise<void> {
    if (!this.#isWatching) await this.#consumption.start(this.#deps.metadata)
    this.#isWatching = true
    await this.#scaler.round(targets, signal)
  }

  stop(): void {
    this.#consumption.stop()
  }

  /** The meter is never ended, so the call does not count as a client's request. */
  readonly #setCapacity: ScalerDeps['setCapacity'] = async (target, units) => {
    const id = systemRandom.uuid()
    const meter = new RequestMeter(this.#deps.telemetry, 'UpdateTable', id, undefined)
    await setCapacity(target, units, await this.#deps.call(target.account, id, meter, undefined))
  }
}
