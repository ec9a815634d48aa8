/** Measures how busy the request thread of this process has recently been. It has no timer. */
import type { Clock } from '../../../base/clock.ts'

/** A measurement covers at least this time. */
const WINDOW_MS = 2000

export class ThreadLoad {
  readonly #clock: Clock
  #since: { at: number; busyMs: number }
  #busy: number | undefined

  constructor(clock: Clock) {
    this.#clock = clock
    this.#since = this.#read()
  }

  /** The share of the time, from 0 to 1, between the last two measurements. It is undefined if the clock cannot tell. */
  get busy(): number | undefined {
    const now = this.#read()
    const ms = now.at - this.#since.at
    if (ms < WINDOW_MS || !this.#clock.busyMs) return this.#busy
    this.#busy = Math.round((100 * (now.busyMs - this.#since.busyMs)) / ms) / 100
    this.#since = now
    return this.#busy
  }

  #read(): { at: number; busyMs: number } {
    return { at: this.#clock.monotonic(), busyMs: this.#clock.busyMs?.() ?? 0 }
  }
}
