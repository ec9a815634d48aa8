/** Spreads requests over time so that they consume at most a given number of capacity units per second. */

import { type Clock, systemClock } from '../../base/clock.ts'
import { Pacer } from '../../base/load/pacer.ts'

/** Unused capacity is saved for this long. */
const BURST_MS = 1000

export class CapacityLimit {
  readonly unitsPerSecond: number
  readonly #pacer: Pacer

  constructor(unitsPerSecond: number, clock: Pick<Clock, 'monotonic'> = systemClock) {
    this.unitsPerSecond = unitsPerSecond
    this.#pacer = new Pacer(clock, unitsPerSecond)
  }

  /** Takes the units that a request is expected to consume. Returns how many milliseconds it must wait first. */
  reserve(units: number): number {
    const { waitMs } = this.#pacer
    this.#pacer.charge(units, BURST_MS)
    return waitMs
  }

  /** Waits until a request may be sent, and replaces the estimate with the units that its response reports. */
  async spend<T>(estimate: number, request: () => Promise<T>, consumed: (output: T) => number | undefined): Promise<T> {
    const wait = this.reserve(estimate)
    if (wait > 0) await new Promise(resolve => setTimeout(resolve, wait))
    const output = await request()
    // The units were consumed when the request was reserved, so all time since then pays for them.
    this.#pacer.charge((consumed(output) ?? estimate) - estimate, Number.POSITIVE_INFINITY)
    return output
  }
}
