/**
 * The leader's locks on items, from the evaluation of a prepare until its resolution is applied.
 *
 * INV-T2  Only its resolution changes a locked item. Every write must check here first.
 */

import { untilWoken } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import { TransientMap } from '../../../base/collections/transient-map.ts'
import type { PreparedRow } from '../../store/rows.ts'
import { NotLeading } from '../errors.ts'

/** DynamoDB's message for a write to a locked item. */
export const CONFLICT = 'Transaction is ongoing for the item'

export type Prepared = PreparedRow & {
  /** The monotonic time at which the locks were taken. */
  since: number
  /** This is set once the outcome is known. */
  resolution?: Promise<void>
  waiting: Set<() => void>
}

export class Locks {
  readonly #clock: Clock
  readonly #byKey = new TransientMap<string, Prepared>()
  readonly #byTransaction = new TransientMap<string, Prepared>()
  #isClosed = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The number of locked items. */
  get size(): number {
    return this.#byKey.size
  }

  holder(key: Buffer): Prepared | undefined {
    return this.#byKey.get(key.toString('latin1'))
  }

  find(transaction: string): Prepared | undefined {
    return this.#byTransaction.get(transaction)
  }

  all(): Prepared[] {
    return [...this.#byTransaction.values()]
  }

  /** Refuses all further locks, because the partition is about to be sealed. */
  close(): void {
    this.#isClosed = true
  }

  open(): void {
    this.#isClosed = false
  }

  /** Errors: NotLeading. */
  take(row: PreparedRow, since = this.#clock.monotonic()): void {
    if (this.#isClosed) throw new NotLeading('other partitions are taking over')
    const prepared: Prepared = { ...row, since, waiting: new Set() }
    this.#byTransaction.set(row.transaction, prepared)
    for (const { key } of row.locks) this.#byKey.set((key as Buffer).toString('latin1'), prepared)
  }

  release(prepared: Prepared): void {
    this.#byTransaction.delete(prepared.transaction)
    for (const { key } of prepared.locks) this.#byKey.delete((key as Buffer).toString('latin1'))
    for (const wake of [...prepared.waiting]) wake()
  }

  /** Waits up to `ms` for the item to be unlocked, and returns whether it is. */
  async free(key: Buffer, ms: number): Promise<boolean> {
    const end = this.#clock.monotonic() + ms
    while (true) {
      const holder = this.holder(key)
      if (!holder) return true
      const left = end - this.#clock.monotonic()
      if (left <= 0) return false
      await untilWoken(this.#clock, left, holder.waiting)
    }
  }

  /** Waits up to `ms` for the locks of `held` to be released, and returns whether they are. */
  async settled(ms: number, held = this.all()): Promise<boolean> {
    const end = this.#clock.monotonic() + ms
    for (const prepared of held) {
      while (this.find(prepared.transaction) === prepared) {
        const left = end - this.#clock.monotonic()
        if (left <= 0) return false
        await untilWoken(this.#clock, left, prepared.waiting)
      }
    }
    return true
  }

  /** Releases all locks and wakes their waiters when the leader steps down. */
  clear(): void {
    for (const prepared of this.all()) this.release(prepared)
  }
}
