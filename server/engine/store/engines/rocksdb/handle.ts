/** One opening of a database, from the request thread's point of view. It is closed when nothing uses it any more. */
import { type Opening, openHandle, type RocksDatabase } from './binding.ts'

/** The part of threads.ts that closes a handle. */
type Owner = {
  handles: Set<Handle>
  release(id: number): Promise<void>
  files: { call(method: 'close', id: number, opening: Opening, keepsLogs: boolean): Promise<void> }
}

export class Handle {
  readonly id: number
  readonly opening: Opening
  readonly rocks: RocksDatabase
  /** After a failed write or sync, the handle only reads until it is closed. */
  hasFailed = false
  /** Whether RocksDB has announced a write stall, and has not been seen without one since. */
  mayBeStalled = false
  /** Its element is 1 when a compaction must end. */
  readonly isClosing = new Int32Array(new SharedArrayBuffer(4))
  #uses = 0
  #onUnused: (() => void) | undefined

  /** This waits for the disk, unless the file thread has opened the database under `id`. */
  constructor(id: number, opening: Opening) {
    this.id = id
    this.opening = opening
    this.rocks = openHandle(opening)
  }

  get takesWrites(): boolean {
    return this.opening.writeBufferBytes !== undefined && !this.hasFailed
  }

  /** RocksDB is asked only after its announcement, because the question takes the database's lock. */
  get isStalled(): boolean {
    this.mayBeStalled &&= this.rocks.isWriteStalled()
    return this.mayBeStalled
  }

  /** The bytes of the write buffers of all databases in the process. */
  get allWriteBuffers(): number {
    return this.rocks.getStat('writeBufferManager.memoryUsage') as number
  }

  property(name: string): number {
    return this.rocks.getDBIntProperty(`rocksdb.${name}`) ?? 0
  }

  get isUsed(): boolean {
    return this.#uses > 0
  }

  /** Keeps the handle open until `work` has settled. */
  keepFor<T>(work: Promise<T>): Promise<T> {
    this.#uses += 1
    work.then(this.#ended, this.#ended)
    return work
  }

  readonly #ended = () => {
    if (--this.#uses === 0) this.#onUnused?.()
  }

  /** Call this in a turn of `Threads.turns`, and begin no further use. Errors: those of the disk. */
  async close(threads: Owner): Promise<void> {
    Atomics.store(this.isClosing, 0, 1)
    if (this.#uses > 0) await new Promise<void>(resolve => (this.#onUnused = resolve))
    await threads.release(this.id)
    threads.handles.delete(this)
    this.rocks.close()
    await threads.files.call('close', this.id, this.opening, this.hasFailed)
  }
}
