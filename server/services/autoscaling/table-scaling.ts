import type { Signal } from '../../base/async/signal.ts'
import type { Server } from '../../gateway/service.ts'
import { RequestMeter } from '../../telemetry/request.ts'
import { Consumption } from '../usage/consumption.ts'
import { setCapacity } from './api/set-capacity.ts'
import type { ScalableTarget } from './records.ts'
import { Scaler, type ScalerDeps } from './scaler.ts'

/** Connects the scaler to the measured consumption and to UpdateTable, for one term of the controller. */
export class TableScaling {
  readonly #deps: Server
  readonly #consumption: Consumption
  readonly #scaler: Scaler
  #isWatching = false

  constructor(deps: Server, periodMs: number) {
    this.#deps = deps
    this.#consumption = new Consumption(deps.clock, deps.realm.region, periodMs)
    this.#scaler = new Scaler({
      ...deps,
      region: deps.realm.region,
      periodMs,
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
    const requestId = this.#deps.random.uuid()
    const meter = new RequestMeter(this.#deps.telemetry, 'UpdateTable', requestId)
    await setCapacity(target, units, this.#deps.callOf({ account: target.account, requestId, meter }))
  }
}
