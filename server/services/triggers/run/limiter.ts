/** Limits the concurrency and the rate of a trigger's invocations. */

import type { Clock } from '../../../base/clock.ts'
import { Pacer } from '../../../base/load/pacer.ts'

export type Rates = { concurrency?: number; perSecond?: number }

/** Waiters check at this interval whether the limits have changed. */
const CHECK_MS = 100
/** Timer delays up to this length do not reduce the rate. */
const LATE_MS = 10

export class Limiter {
  readonly #rates: () => Rates
  readonly #pacer: Pacer
  /** Waiters start in arrival order. */
  readonly #waiting = new Set<{ wake(): void }>()
  #running = 0

  /** `rates` may change. */
  constructor(rates: () => Rates, clock: Clock) {
    this.#rates = rates
    this.#pacer = new Pacer(clock, () => rates().perSecond ?? Number.POSITIVE_INFINITY)
  }

  /** Waits for a slot, and returns a function that releases it. */
  async enter(wait: (ms: number) => Promise<void>): Promise<() => void> {
    const own = { wake: () => {} }
    let late = 0
    this.#waiting.add(own)
    try {
      for (let ms = this.#delayOf(own); ms > 0; ms = this.#delayOf(own)) {
        const woken = new Promise<void>(resolve => (own.wake = resolve))
        await Promise.race([woken, wait(Math.min(ms, CHECK_MS))])
        late = LATE_MS
      }
      this.#pacer.charge(1, late)
      this.#running += 1
    } finally {
      this.#waiting.delete(own)
      this.#wakeFirst()
    }
    let isOver = false
    return () => {
      if (isOver) return
      isOver = true
      this.#running -= 1
      this.#wakeFirst()
    }
  }

  /** Returns the milliseconds until the next check. At zero, the waiter may start. */
  #delayOf(waiter: { wake(): void }): number {
    const { concurrency = Number.POSITIVE_INFINITY } = this.#rates()
    const [first] = this.#waiting
    if (first !== waiter || this.#running >= concurrency) return CHECK_MS
    return this.#pacer.waitMs
  }

  #wakeFirst(): void {
    const [first] = this.#waiting
    first?.wake()
  }
}
