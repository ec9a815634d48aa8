/** The disk space of a replica, and the work that frees it. */
import type { Store } from '../store/store.ts'
import type { Maintain } from './deps.ts'

export class ReplicaSpace {
  readonly #store: Store
  readonly #maintain: Maintain

  constructor(store: Store, maintain: Maintain) {
    this.#store = store
    this.#maintain = maintain
  }

  /** The approximate size of the files. */
  get bytes(): number {
    return this.#store.keyspace.database.bytes
  }

  /** See `Garbage`. */
  get deletedBytes(): number {
    return this.#store.garbage.deletedBytes
  }

  get reusableBytes(): number {
    return this.#store.garbage.reusableBytes
  }

  /** Whether rows are left of a table that was cleared, as when TTL is turned off. */
  get hasClearedRows(): boolean {
    return this.#store.garbage.hasClearedRows
  }

  /** Deletes up to `limit` of those rows. Errors: those of the disk. */
  async sweep(limit: number): Promise<void> {
    await this.#maintain(({ garbage }) => garbage.loadCleared(limit))
  }

  /** See `Database.compact`. */
  compact(isThorough: boolean): Promise<void> {
    return this.#store.compact(isThorough)
  }

  get hasSlowSpan(): boolean {
    return this.#store.keyspace.database.hasSlowSpan
  }

  /** See `Database.compactSlowSpan`. */
  compactSlowSpan(): Promise<boolean> {
    return this.#store.compactSlowSpan()
  }
}
