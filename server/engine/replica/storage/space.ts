/** The disk space of a replica, and the work that frees it. */
import { Cleanup } from '../../store/cleanup.ts'
import type { Store } from '../../store/store.ts'
import { stageOf } from '../life-cycle.ts'
import type { Applier } from '../log/applier.ts'

export class ReplicaSpace {
  readonly #store: Store
  readonly #applier: Applier
  readonly #cleanup: Cleanup

  constructor(store: Store, applier: Applier) {
    this.#store = store
    this.#applier = applier
    this.#cleanup = new Cleanup(store, () => applier.schema !== undefined && stageOf(applier.schema) === 'retired')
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

  /** Whether rows are left of a split's parent, or of a table that was cleared, as when TTL is turned off. */
  get hasDeadRows(): boolean {
    return this.#cleanup.hasDeadRows
  }

  /** The size of the items, without dead rows. */
  get keptBytes(): number {
    return Math.max(0, this.#applier.state.bytes)
  }

  /** A split may still be given up while its children are filling. */
  get isCleanupDue(): boolean {
    return this.#cleanup.isDue && !this.#applier.schema?.filling
  }

  /** See `Cleanup.step`. */
  cleanUp(rows: number): Promise<void> {
    return this.#cleanup.step(rows)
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
