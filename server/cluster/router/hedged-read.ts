/**
 * Hedged reads: if a replica does not answer in time, the read is also sent to another one, and the first answer wins.
 * One of the two is the leader, and only its error ends the read: a follower may refuse for reasons of its own.
 * One timer serves all pending reads.
 */

import { Periodic } from '../../base/async/periodic.ts'
import type { Clock } from '../../base/clock.ts'

/** The delay is far above the usual latency and far below a client's timeout. */
const HEDGE_AFTER_MS = 200
const CHECK_MS = 50

export type HedgedRead<T> = {
  first: Promise<T>
  second(): Promise<T>
  isLeaderFirst: boolean
  /**
   * This is called if the second replica answers while the first one is still silent. `since` is the start time of the
   * read.
   */
  onOutrun?(since: number): void
}

/**
 * A read stays in the list until the next check. `hedge` is cleared when the read ends, because the closure would keep
 * the answer in memory.
 */
type PendingRead = { since: number; hedge: (() => void) | undefined }

export class HedgedReads {
  readonly #clock: Clock
  /** The pending reads, oldest first. */
  #waiting: PendingRead[] = []
  readonly #timer: Periodic

  constructor(clock: Clock) {
    this.#clock = clock
    this.#timer = new Periodic(clock, CHECK_MS, () => this.#hedgeOverdue())
  }

  read<T>({ first, second, isLeaderFirst, onOutrun }: HedgedRead<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      let isFirstPending = true
      const hedge = () => {
        waiting.hedge = undefined
        const answered = (answer: T) => {
          if (isFirstPending) onOutrun?.(waiting.since)
          resolve(answer)
        }
        second().then(answered, error => isLeaderFirst || reject(error))
      }
      const waiting: PendingRead = { since: this.#clock.monotonic(), hedge }
      first.then(
        answer => {
          isFirstPending = false
          waiting.hedge = undefined
          resolve(answer)
        },
        error => {
          isFirstPending = false
          if (!isLeaderFirst) return waiting.hedge?.()
          waiting.hedge = undefined
          reject(error)
        },
      )
      this.#waiting.push(waiting)
      this.#timer.start()
    })
  }

  #hedgeOverdue(): void {
    const since = this.#clock.monotonic() - HEDGE_AFTER_MS
    const due = this.#waiting.findIndex(waiting => waiting.hedge && waiting.since > since)
    for (const waiting of this.#waiting.splice(0, due < 0 ? this.#waiting.length : due)) waiting.hedge?.()
    if (this.#waiting.length === 0) this.#timer.stop()
  }
}
