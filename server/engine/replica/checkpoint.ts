/** Makes a replica's applied entries durable in its file. */
import type { Clock } from '../../base/clock.ts'
import type { Position } from '../../ports/log/log.ts'
import type { Checkpointer } from '../store/checkpointer.ts'
import type { Store } from '../store/store.ts'
import type { Applier } from './applier.ts'
import { type RetainedLog, TailRetention } from './tail-retention.ts'

/** A checkpoint frees the space of a WAL up to this size. */
const SMALL_BYTES = 8 * 1024 * 1024
/** Copying runs beside writes until only this much is left, or for at most ROUNDS rounds. */
const PAUSE_BYTES = 512 * 1024
const ROUNDS = 4
/** Writes resume after this time, because a disk can stall without an error. */
const PAUSE_MS = 3000
/** The WAL is synced when it has grown by this much. Large syncs would delay those of the log. */
const FLUSH_BYTES = 1024 * 1024

export class ReplicaCheckpoint {
  /** While this is set, every checkpoint frees the space of the WAL. */
  savesSpace = false
  readonly #store: Store
  readonly #applier: Applier
  readonly #checkpointer: Checkpointer
  readonly #clock: Clock
  readonly #tailRetention: TailRetention
  #durable: Position
  #savedAt: number
  #hasSpareSpace = false
  /** The uncopied bytes at the last flush. */
  #flushed = 0

  constructor(store: Store, applier: Applier, checkpointer: Checkpointer, clock: Clock, durable: Position) {
    this.#store = store
    this.#applier = applier
    this.#checkpointer = checkpointer
    this.#clock = clock
    this.#tailRetention = new TailRetention(clock)
    this.#durable = durable
    this.#savedAt = clock.monotonic()
  }

  /** The position up to which the file is durable. */
  get durable(): Position {
    return this.#durable
  }

  /** The number of entries applied since the last checkpoint. */
  get unsaved(): number {
    return this.#applier.state.position - this.#durable
  }

  /** The size of the WAL. Read it after a commit. */
  get unsavedBytes(): number {
    return this.#store.unsaved().bytes
  }

  /** The most that the next checkpoint adds to the file, as of the last flush. */
  get pendingBytes(): number {
    return this.#flushed
  }

  /** The free space within the file. Errors: those of the disk. */
  get reusableBytes(): number {
    return this.#store.reusableBytes()
  }

  /** Whether the WAL still occupies disk space that the next checkpoint would free. */
  get hasSpareSpace(): boolean {
    return this.#hasSpareSpace
  }

  /** Milliseconds since the last checkpoint. */
  get age(): number {
    return this.#clock.monotonic() - this.#savedAt
  }

  /** Returns how far the log tail may be trimmed. */
  releaseTail(log: RetainedLog): Position {
    return this.#tailRetention.release(Math.min(log.start() - 1, this.#durable), log)
  }

  /** Stops applying entries until the returned function is called. */
  pause(): () => void {
    return this.#applier.pause()
  }

  /**
   * Makes all applied entries durable; engine/store/README.md lists the steps. `commit` commits the store. Returns false if a
   * reader prevented it. The position counts as durable only after `save` has recorded it. Errors: those of the disk.
   */
  async checkpoint(commit: () => void, save?: (position: Position) => Promise<void>): Promise<boolean> {
    // An idle file is closed only after a checkpoint.
    if (this.#store.suspension.isSuspended) return true
    const position = await this.#copyWal(commit)
    if (position === undefined) return false
    await save?.(position)
    this.#durable = position
    this.#flushed = 0
    return true
  }

  async #copyWal(commit: () => void): Promise<Position | undefined> {
    const { guard } = this.#applier
    this.#savedAt = this.#clock.monotonic()
    await guard.writable()
    commit()
    // A busy WAL keeps its space, because freeing it takes longer than overwriting it.
    const truncate = this.savesSpace || this.unsavedBytes <= SMALL_BYTES
    for (let round = 0; round < ROUNDS && this.#store.unsaved().uncopied > PAUSE_BYTES; round++) {
      this.#pinWal()
      await this.#checkpointer.checkpoint(this.#store.path)
      await guard.writable()
      commit()
    }
    const { position } = this.#applier.state
    const resume = this.pause()
    const cancel = this.#clock.after(PAUSE_MS, () => {
      resume()
      this.#pinWal()
    })
    try {
      if (!(await this.#checkpointer.checkpoint(this.#store.path))) return undefined
      cancel()
      await guard.writable()
      commit()
      if (this.#store.unsaved().uncopied === 0) await this.#restartWal(truncate)
      return position
    } finally {
      cancel()
      resume()
    }
  }

  /**
   * A transaction that begins after the WAL is fully copied restarts it, and syncs its header on the request thread.
   * One that is already open appends to it instead.
   */
  #pinWal(): void {
    try {
      if (!this.#store.writer.isOpen) this.#store.writer.begin()
    } catch {
      // The next entry meets the same lock or error and handles it.
    }
  }

  async #restartWal(truncate: boolean): Promise<void> {
    this.#hasSpareSpace = true
    const resume = this.pause()
    await this.#checkpointer.restartWal(this.#store.path, truncate).finally(resume)
    this.#hasSpareSpace = !truncate
  }

  /** Syncs the WAL if it has grown enough. Call it after a commit. */
  async flush(): Promise<void> {
    const { uncopied } = this.#store.unsaved()
    if (Math.abs(uncopied - this.#flushed) < FLUSH_BYTES) return
    this.#flushed = uncopied
    await this.#checkpointer.flush(this.#store.path).catch(error => {
      throw this.#store.connection.failed(error)
    })
  }
}
