/** Makes a replica's applied entries durable in its store. */
import type { Clock } from '../../../base/clock.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { Store } from '../../store/store.ts'
import type { Applier } from '../log/applier.ts'
import { type RetainedLog, TailRetention } from './tail-retention.ts'

/** Commits are synced when this much has come together. Large syncs would delay those of the log. */
const SYNC_BYTES = 1024 * 1024

export class ReplicaCheckpoint {
  readonly #store: Store
  readonly #applier: Applier
  readonly #clock: Clock
  readonly #tailRetention: TailRetention
  #durable: Position
  #savedAt: number
  /** The store's committed bytes at the last checkpoint, and at the last sync. */
  #savedBytes = 0
  #syncedBytes = 0

  constructor(store: Store, applier: Applier, clock: Clock, durable: Position) {
    this.#store = store
    this.#applier = applier
    this.#clock = clock
    this.#tailRetention = new TailRetention(clock)
    this.#durable = durable
    this.#savedAt = clock.monotonic()
  }

  /** The position up to which the store is durable. */
  get durable(): Position {
    return this.#durable
  }

  /** The number of entries applied since the last checkpoint. */
  get unsaved(): number {
    return this.#applier.state.position - this.#durable
  }

  /** The bytes committed since the last checkpoint. */
  get unsavedBytes(): number {
    return this.#store.keyspace.committedBytes - this.#savedBytes
  }

  /** Whether a checkpoint would do nothing. Background tasks change rows without entries. */
  get isSaved(): boolean {
    return this.unsaved <= 0 && this.unsavedBytes === 0 && !this.#store.keyspace.hasChanges
  }

  /** Milliseconds since the last checkpoint. */
  get age(): number {
    return this.#clock.monotonic() - this.#savedAt
  }

  /** Returns how far the log tail may be trimmed. */
  releaseTail(log: RetainedLog): Position {
    return this.#tailRetention.release(Math.min(log.start() - 1, this.#durable), log)
  }

  /**
   * Makes the entries that are applied by now durable, while further ones are applied. Their position counts as durable
   * only after `save` has recorded it. Errors: those of the disk.
   */
  async checkpoint(save?: (position: Position) => Promise<void>): Promise<void> {
    const { position } = this.#applier.state
    this.#savedAt = this.#clock.monotonic()
    await this.#store.commit()
    const { committedBytes } = this.#store.keyspace
    await this.#store.checkpoint()
    await save?.(position)
    this.#durable = position
    this.#savedBytes = this.#syncedBytes = committedBytes
  }

  /**
   * Commits, and syncs if enough has come together. Only the log tail needs frequent commits: without one, the log is on
   * the same disk. Errors: those of the disk.
   */
  async flush(): Promise<void> {
    const { keyspace, tail } = this.#store
    if (tail || keyspace.failure) await this.#store.commit()
    if (keyspace.committedBytes - this.#syncedBytes < SYNC_BYTES) return
    this.#syncedBytes = keyspace.committedBytes
    await this.#store.sync()
  }
}
