/**
 * Lets a long computation share its thread. It is written as a generator that yields where it may pause. Pauses depend on
 * the amount of work and not on the time, so a small computation never pauses, and a simulation stays deterministic.
 */
import type { Clock } from '../clock.ts'

export type Pausing<T = void> = Generator<void, T, void>

/** A unit is about a microsecond of work. */
const UNITS_PER_SLICE = 4000

export class Effort {
  #units = 0

  /** Counts work, and tells whether it is time to yield. */
  spend(units = 1): boolean {
    this.#units += units
    if (this.#units < UNITS_PER_SLICE) return false
    this.#units = 0
    return true
  }
}

export function withoutPauses<T>(work: Pausing<T>): T {
  for (;;) {
    const { done, value } = work.next()
    if (done) return value
  }
}

/** The I/O events that are ready are handled in each pause. */
export async function withPauses<T>(clock: Pick<Clock, 'soon'>, work: Pausing<T>): Promise<T> {
  for (;;) {
    const { done, value } = work.next()
    if (done) return value
    await new Promise<void>(resume => clock.soon(resume))
  }
}
