/**
 * Caches the newest changes for publishers and triggers, which would otherwise decode each entry again from the store.
 * Caching starts when a reader reaches the end of the stream, and changes are evicted once they are read.
 */
import { changeBytes } from '../../partition/stream-records.ts'
import type { ChangeRow } from '../../store/rows.ts'

/** A reader that falls further behind reads from the store. */
const MAX_BYTES = 1024 * 1024

export class RecentChanges {
  /** `rows` contains all changes from this number on. It is undefined while caching is off. */
  #since: bigint | undefined
  #rows: ChangeRow[] = []
  #bytes = 0

  /** Tells whether caching is on. */
  get isFollowed(): boolean {
    return this.#since !== undefined
  }

  /** Pass undefined if an entry's changes can only be read from the store. That stops caching. */
  add(rows: ChangeRow[] | undefined): void {
    for (const row of rows ?? []) {
      this.#rows.push(row)
      this.#bytes += changeBytes(row)
    }
    if (!rows || this.#bytes > MAX_BYTES) this.end()
  }

  /** Stops caching until a reader reaches the end again. */
  end(): void {
    this.#since = undefined
    this.#rows = []
    this.#bytes = 0
  }

  /** Returns the changes from `from` on and evicts earlier ones. Returns undefined if the cache does not cover them. */
  from(from: bigint): ChangeRow[] | undefined {
    if (this.#since === undefined || from < this.#since) return undefined
    this.#since = from
    const count = this.#rows.findIndex(({ sequence }) => sequence >= from)
    for (const row of this.#rows.splice(0, count < 0 ? this.#rows.length : count)) this.#bytes -= changeBytes(row)
    return this.#rows
  }

  /** Starts caching, because a reader has read all changes before `next`. */
  follow(next: bigint): void {
    if (this.#since === undefined) this.#since = next
  }
}
