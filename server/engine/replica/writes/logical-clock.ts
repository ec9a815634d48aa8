/**
 * The hybrid logical clock that dates a partition's writes. It follows the wall clock, and also preserves causal order.
 * A backup, a restore or an export takes the writes up to a time, and these rules make that a consistent cut however
 * far the wall clocks differ (INV-B2).
 *
 * 1. An entry is not dated before its predecessor. The applied state carries that time through elections and restarts.
 * 2. A vote carries the time of its prepare. A decision is not dated before any vote, nor a resolution before its
 *    decision. All writes of a transaction count from the time of the decision (../../partition/item-effects.ts).
 * 3. Whoever cuts the table at a time T first stores T as the floor in the metadata (cluster/state/time/time-floor.ts), and
 *    then tells each leader. The leader dates all further entries after T, and answers when its earlier writes and
 *    prepares have ended. A later leader reads the floor before it serves, so an idle partition needs no entry.
 * 4. The switch of a split or merge first raises the floor to the parents' last time. A child reads it when it takes
 *    over.
 * 5. A snapshot chooses T after all times that its copied rows can show.
 *
 * By rules 1, 2 and 4, a write is not dated before the earlier writes of any item that it has read or changed. By rules
 * 2 and 3, a transaction dated T or earlier was prepared everywhere before the leaders answered, so all its writes
 * precede their answers. By rule 3, no write up to T can come later. Requests that share no partition are ordered only
 * as exactly as the wall clocks agree.
 *
 * One wrong wall clock does not move this clock, because processes use the time of the majority
 * (cluster/state/time/cluster-clock.ts). If the majority was wrong or absent, this clock can be far ahead. It then steps
 * back instead of staying there, and no transaction carries that time to other partitions. A step back breaks rule 1,
 * so the applied state records its position, and no snapshot or archive continues across it.
 */
import { type Clock, isReliable } from '../../../base/clock.ts'
import { isFarAhead } from '../../partition/entry-time.ts'

export class LogicalClock {
  readonly #clock: Clock
  #last: number
  /** No further entry is dated before this time. */
  #floor = 0

  /** `last` is the time of the log's last write entry. */
  constructor(clock: Clock, last = 0) {
    this.#clock = clock
    this.#last = last
  }

  /** The time of the last proposed entry. */
  get last(): number {
    return this.#last
  }

  /** Whether the next entry will step back. */
  get isWrong(): boolean {
    return this.#isWrong(this.#last, this.#clock.now())
  }

  /** Dates all further entries after `time`. */
  pass(time: number): void {
    if (time >= this.#floor || this.#isWrong(this.#floor, this.#clock.now())) this.#floor = time + 1
  }

  /**
   * Returns the time of the next entry. It is not before `cause`, the time of the events on which the entry depends.
   */
  next(cause = 0): number {
    const now = this.#clock.now()
    if (this.#isWrong(this.#floor, now)) this.#floor = 0
    if (this.#isWrong(this.#last, now)) this.#last = 0
    this.#last = Math.max(now, this.#last, this.#floor, cause)
    return this.#last
  }

  #isWrong(time: number, now: number): boolean {
    return isFarAhead(time, now) && isReliable(this.#clock)
  }
}
