/** Tells background work whether the replicas of this process are serving requests. */
import type { Clock } from '../../../base/clock.ts'

const RECENT_MS = 1000

export class RecentRequests {
  /** The number of requests since the process began. */
  count = 0
  readonly #clock: Pick<Clock, 'monotonic'>
  #lastAt = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock
  }

  note(): void {
    this.count += 1
    this.#lastAt = this.#clock.monotonic()
  }

  get exist(): boolean {
    return this.#clock.monotonic() - this.#lastAt < RECENT_MS
  }
}
