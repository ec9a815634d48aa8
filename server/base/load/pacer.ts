/**
 * Keeps work within a rate. The caller charges the units that it uses, such as bytes or requests, and waits until time
 * has paid for them. At 100 units per second, two charges of 50 in the same moment are paid for after 500 and 1000 ms.
 */
import type { Clock } from '../clock.ts'

export class Pacer {
  readonly #clock: Pick<Clock, 'monotonic'>
  readonly #unitsPerSecond: () => number
  /** The latest charge. It is kept in units, so that a new rate also applies to a wait that has begun. */
  #units = 0
  /** The monotonic time from which the latest charge is being paid for. All earlier ones are paid for by then. */
  #since: number

  /** A rate that can change is given as a function. It may be infinite. */
  constructor(clock: Pick<Clock, 'monotonic'>, unitsPerSecond: number | (() => number)) {
    this.#clock = clock
    this.#unitsPerSecond = typeof unitsPerSecond === 'number' ? () => unitsPerSecond : unitsPerSecond
    this.#since = clock.monotonic()
  }

  /** The milliseconds until all charges are paid for. */
  get waitMs(): number {
    return this.#waitMsAt(this.#clock.monotonic())
  }

  /**
   * Adds a charge, and returns the new `waitMs`. Up to `creditMs` of the time that has passed unused pay for it, which
   * allows a burst of that length. Negative units refund a part of the earlier charges.
   */
  charge(units: number, creditMs = 0): number {
    const now = this.#clock.monotonic()
    this.#since = Math.max(this.#since + this.#costMs, now - creditMs)
    this.#units = units
    return this.#waitMsAt(now)
  }

  get #costMs(): number {
    return (1000 * this.#units) / this.#unitsPerSecond()
  }

  #waitMsAt(now: number): number {
    return Math.max(0, this.#since - now + this.#costMs)
  }
}
