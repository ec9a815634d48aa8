/**
 * Divides a client's pull into small rounds, and ends it as NATS would. The port can wait between two rounds, so a pull
 * of any size stays within the rate of its account, and little is in memory for a client that does not read.
 */
import { headOf } from './frames.ts'
import { ROUND } from './limits.ts'
import type { PullSettings } from './requests.ts'

/** The body of a pull from NATS. `expires` is in nanoseconds. */
export type Round = { batch: number; max_bytes: number; expires: number; no_wait: boolean }

/**
 * A round is `full` if it has reached its limit of changes or bytes, and `empty` if it ran out of changes or of time.
 */
export type RoundEnd = 'full' | 'empty' | 'too-large'

export const TIMEOUT = '408 Request Timeout'

export class PullProgress {
  /** The monotonic time at which the pull expires. */
  readonly deadline: number
  readonly #settings: PullSettings
  #changes = 0
  #bytes = 0
  #status: string | undefined

  constructor(settings: PullSettings, now: number) {
    this.#settings = settings
    this.deadline = settings.expiresMs === 0 ? Number.POSITIVE_INFINITY : now + settings.expiresMs
  }

  isOver(now: number): boolean {
    return this.#isComplete || this.#status !== undefined || now >= this.deadline
  }

  /** With `no_wait` and an expiry, NATS waits for the first change only. */
  beginRound(now: number, changes: number): Round {
    const { noWait, expiresMs } = this.#settings
    const isAtOnce = noWait && (expiresMs === 0 || this.#changes > 0)
    return {
      batch: Math.min(this.#changesLeft, changes),
      max_bytes: Math.min(this.#bytesLeft, ROUND.maxBytes),
      expires: isAtOnce ? 0 : Math.ceil(Math.max(1, Math.min(ROUND.waitMs, this.deadline - now)) * 1e6),
      no_wait: noWait,
    }
  }

  /** `bytes` is the size as the client gets it. It is never above the size on NATS, so the round's limit holds. */
  delivered(bytes: number): void {
    this.#changes += 1
    this.#bytes += bytes
  }

  endRound(round: Round, end: RoundEnd): void {
    // Another round within the client's own limit could pass over the change that did not fit.
    if (end === 'too-large' && (round.max_bytes < ROUND.maxBytes || this.#changes === 0))
      // After a 409, the JavaScript client waits for missed heartbeats before it pulls again.
      this.#status = this.#changes === 0 ? '409 Message Size Exceeds MaxBytes' : TIMEOUT
    else if (end === 'empty' && this.#settings.noWait && (this.#changes > 0 || this.#settings.expiresMs === 0))
      this.#status = this.#changes === 0 ? '404 No Messages' : TIMEOUT
  }

  fail(status: string): void {
    this.#status = status
  }

  /**
   * Returns the headers of the final status message, which tells the client how much of its pull was not served. It is
   * undefined if no such message is needed.
   */
  ending(): string | undefined {
    const bytes = this.#settings.maxBytes && this.#bytesLeft
    if (this.#isComplete && bytes === 0) return undefined
    const status = this.#isComplete ? '409 Batch Completed' : (this.#status ?? TIMEOUT)
    return headOf(Object.entries({ 'Nats-Pending-Messages': this.#changesLeft, 'Nats-Pending-Bytes': bytes }), status)
  }

  get #isComplete(): boolean {
    return this.#changesLeft <= 0 || this.#bytesLeft <= 0
  }

  get #changesLeft(): number {
    return this.#settings.batch - this.#changes
  }

  get #bytesLeft(): number {
    return (this.#settings.maxBytes || Number.POSITIVE_INFINITY) - this.#bytes
  }
}
