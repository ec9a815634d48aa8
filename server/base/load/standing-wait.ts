/**
 * Measures the standing queue in front of a disk or a log from the durations of its operations. Like CoDel, it uses the
 * minimum delay: if even the fastest recent operation was much slower than usual, all operations have waited in a
 * queue. Single slow operations, as during an election, therefore do not count.
 */

const RECENT_MS = 100
/** A disk or a route that has become slower is taken as usual after one or two such periods. */
const USUAL_MS = 30_000
/** Durations vary by this much without any queue. */
const JITTER = { factor: 2, ms: 2 }

/** The least value of the last one or two periods. */
class Least {
  readonly #periodMs: number
  #period = 0
  #current = Number.POSITIVE_INFINITY
  #previous = Number.POSITIVE_INFINITY

  constructor(periodMs: number) {
    this.#periodMs = periodMs
  }

  /** Adds `value`, if it is given. */
  at(now: number, value = Number.POSITIVE_INFINITY): number {
    const period = Math.floor(now / this.#periodMs)
    if (period !== this.#period) {
      this.#previous = period === this.#period + 1 ? this.#current : Number.POSITIVE_INFINITY
      this.#current = Number.POSITIVE_INFINITY
      this.#period = period
    }
    this.#current = Math.min(this.#current, value)
    return Math.min(this.#current, this.#previous)
  }
}

export class StandingWait {
  /** The number of all operations, and the sum of their durations. */
  count = 0
  totalMs = 0
  readonly #recent = new Least(RECENT_MS)
  readonly #usual = new Least(USUAL_MS)

  note(begunAt: number, now: number): void {
    this.count += 1
    this.totalMs += now - begunAt
    this.#recent.at(now, now - begunAt)
    this.#usual.at(now, now - begunAt)
  }

  msAt(now: number): number {
    const recent = this.#recent.at(now)
    return Number.isFinite(recent) ? Math.max(0, recent - JITTER.factor * this.#usual.at(now) - JITTER.ms) : 0
  }
}
