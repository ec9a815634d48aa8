/** Measures the appends of one process at the log port, so that the figures mean the same for every adapter. */
import type { Clock } from '../../base/clock.ts'
import { DURATIONS, Histogram } from '../../base/load/histogram.ts'
import { StandingWait } from '../../base/load/standing-wait.ts'

export class AppendMeter {
  /** The times from the start of an append until its entry was durable. */
  readonly seconds = new Histogram(DURATIONS)
  bytes = 0
  readonly #clock: Clock
  readonly #wait = new StandingWait()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns the time to pass to `end` when the entry is durable. */
  begin(): number {
    return this.#clock.monotonic()
  }

  end(begunAt: number, bytes: number): void {
    this.bytes += bytes
    const now = this.#clock.monotonic()
    this.seconds.observe((now - begunAt) / 1000)
    this.#wait.note(begunAt, now)
  }

  /** The time for which appends now wait behind others. */
  get waitMs(): number {
    return this.#wait.msAt(this.#clock.monotonic())
  }

  /** Counts the appends that took longer than `seconds`, which must be the bound of a bucket. */
  slowerThan(seconds: number): number {
    const { bounds, counts } = this.seconds
    return counts.slice(bounds.indexOf(seconds) + 1).reduce((sum, count) => sum + count, 0)
  }
}
