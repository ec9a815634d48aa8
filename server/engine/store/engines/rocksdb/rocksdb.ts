/** The engine of all partitions on disks. Each partition has a RocksDB database of its own. See ../../README.md. */

import { setTimeout as sleep } from 'node:timers/promises'
import pLimit from 'p-limit'
import { type Logger, silent } from '../../../../base/logger.ts'
import { isDamage, isStalled, stalledError } from '../../failure.ts'
import type {
  Change,
  Counted,
  Database,
  Discarded,
  Engine,
  EngineUsage,
  Extent,
  HashedItems,
  Holdup,
  Key,
  Later,
  Priority,
  ReadAhead,
  Row,
  Span,
} from '../engine.ts'
import type { LayerBudget } from '../layer-budget.ts'
import { rangeOf } from './binding.ts'
import { CachedFiles } from './cached-files.ts'
import { changesOf, MARKS, nextMark } from './commit-marks.ts'
import { Compactions } from './compactions.ts'
import { copyDatabase } from './copy.ts'
import { classified } from './errors.ts'
import { Files } from './files.ts'
import { createCheckpointFile, openFolder, recordCommits, rowsFolder } from './folder.ts'
import type { Handle } from './handle.ts'
import { Ranges } from './ranges.ts'
import { Threads } from './threads.ts'
import type { Writable } from './writable-limit.ts'
import type { BufferOwner } from './write-buffers.ts'

const KIB = 1024
const MIB = 1024 * KIB
/** Opening a database reads the indexes of all its files. A larger one stays open. */
const SUSPENDED_BYTES = 128 * MIB
/** Bounds the reads that queue up behind a disk that does not answer. */
const MAX_BACKLOG = 8192
/** RocksDB lets 64 GB of compaction pile up before it slows writes. So each commit waits this long per GB above one. */
const PAUSE_MS_PER_GB = 10
const MEASURE_BYTES = 4 * MIB
/** Write buffers below this size are not worth releasing. An empty one has 2 KB. */
const EMPTY_BUFFER_BYTES = 8 * KIB
/** A read-only database is opened for writing only to free more memory than that takes. */
const RECOVERED_BYTES = 512 * KIB

export class RocksEngine implements Engine {
  readonly #threads: Threads

  /** Errors: FatalError if RocksDB's library cannot be loaded. */
  constructor(logger: Logger = silent, maxWritable?: number) {
    this.#threads = new Threads(logger, maxWritable)
  }

  async open(path: string, partition: string): Promise<{ database: Database; resident: Row[] }> {
    const { commits, isNew } = await openFolder(path, partition)
    const files = new Files(path, this.#threads)
    const resident = isNew ? [] : await files.open(commits)
    return { database: new RocksPartition(path, partition, files, this.#threads, commits), resident }
  }

  /**
   * Call this before the calling thread lowers its priority. Opening a database starts the threads that flush and
   * compact for the whole process, and they inherit the priority of the thread that opens it.
   */
  keepPriority(): void {
    this.#threads.files.start()
  }

  /** Makes the compactions of the whole process yield to its other threads, on Linux. Call it before the first write. */
  preferRequests(): void {
    this.#threads.mustLowerPriority = true
  }

  readWaitMs(): number {
    const [{ fetches, ranges }, now] = [this.#threads.waits, performance.now()]
    return Math.max(fetches.msAt(now), ranges.msAt(now))
  }

  readTimes(): { count: number; ms: number } {
    const { count, totalMs } = this.#threads.waits.fetches
    return { count, ms: totalMs }
  }

  usage(): EngineUsage {
    return this.#threads.usage()
  }

  close(): Promise<void> {
    return this.#threads.close()
  }
}

class RocksPartition implements Database, BufferOwner, Writable {
  readonly #path: string
  readonly #partition: string
  readonly #files: Files
  readonly #threads: Threads
  readonly #ranges: Ranges
  readonly #compactions: Compactions
  /** INV-F2: syncs run one at a time, because the system reports a lost write to only one of them. */
  readonly #inSyncTurn = pLimit(1)
  #durableCommits: number
  /** The commits that the last successful sync has covered. */
  #syncedCommits = 0
  #unmeasuredBytes = 0
  readonly #cachedFiles = new CachedFiles()
  #pauseMs = 0
  #releasing: Promise<void> | undefined

  constructor(path: string, partition: string, files: Files, threads: Threads, durableCommits: number) {
    this.#path = path
    this.#partition = partition
    this.#files = files
    this.#threads = threads
    this.#durableCommits = durableCommits
    const ranges = (this.#ranges = new Ranges(threads))
    this.#compactions = new Compactions({ path, threads, ranges, files, writing: work => this.#writing(work) })
    ranges.opened(files.bytes)
    threads.writeBuffers.add(this)
  }

  get bytes(): number {
    return this.#files.bytes
  }

  get garbageBytes(): number {
    return this.#files.garbageBytes
  }

  get largeValueBytes(): number {
    return this.#files.blobBytes
  }

  get isSuspended(): boolean {
    return this.#files.isSuspended
  }

  get isBusy(): boolean {
    return this.#files.isBusy
  }

  get holdup(): Holdup | undefined {
    return this.#files.holdup
  }

  get layers(): LayerBudget {
    return this.#threads.layers
  }

  get(key: Key): Buffer | undefined {
    const handle = this.#files.readable()
    try {
      return handle?.rocks.getSync(key)
    } catch (error) {
      throw this.#readError(error)
    }
  }

  *range(span: Span, priority?: Priority): Generator<Row> {
    const handle = this.#files.readable()
    if (!handle) return
    try {
      yield* this.#ranges.read(handle, span, priority)
    } catch (error) {
      throw this.#readError(error)
    }
  }

  *scan(span: Span): Generator<Row> {
    const handle = this.#files.readable()
    try {
      if (handle) yield* rangeOf(handle.rocks, span, { fillCache: false, readaheadSize: 256 * KIB })
    } catch (error) {
      throw this.#readError(error)
    }
  }

  /** A database that has just been opened for writing may delete a file before the read-only handle has opened it. */
  #readError(error: unknown): Error {
    const failure = classified(error)
    return this.#files.isOpeningForWriting && isDamage(failure) ? stalledError(failure.message) : failure
  }

  fetch(key: Key): Later<Buffer | undefined> {
    const { handle } = this.#files
    if (handle && this.#cachedFiles.areCached) {
      const start = performance.now()
      try {
        return handle.rocks.getSync(key)
      } catch (error) {
        return Promise.reject(error)
      } finally {
        this.#cachedFiles.read(performance.now() - start)
      }
    }
    const value = handle?.rocks.get(key)
    if (!(value instanceof Promise)) return value
    const threads = this.#threads
    threads.fetches += 1
    const begunAt = performance.now()
    const end = () => {
      threads.fetches -= 1
      this.#cachedFiles.fetched()
      threads.waits.fetches.note(begunAt, performance.now())
    }
    return handle!.keepFor(value.finally(end))
  }

  readAhead(extent: Extent, priority: Priority): Promise<ReadAhead> | undefined {
    const { handle, bytes } = this.#files
    return handle && this.#ranges.readAhead(handle, bytes, extent, priority)
  }

  hashItems(span: Span, maxBytes: number): Promise<HashedItems | undefined> | undefined {
    const { handle } = this.#files
    return handle?.keepFor(this.#threads.ranges.background.hash(handle.id, handle.opening, span, maxBytes))
  }

  isOverloaded(priority: Priority): boolean {
    return this.#threads.fetches + this.#threads.ranges[priority].backlog >= MAX_BACKLOG
  }

  async write(changes: Change[]): Promise<void> {
    const files = this.#files
    const mark = nextMark(files.mark)
    files.attempted = mark
    this.#ranges.committing(changes)
    if (this.#pauseMs >= 1) await sleep(this.#pauseMs)
    if (this.#releasing) await this.#releasing
    await this.#threads.writeBuffers.makeRoom(() => this.#threads.writeBufferBytes)
    const bytes = await this.#writing(handle => this.#commit(handle, changesOf(mark).concat(changes)))
    this.#threads.writeBuffers.add(this)
    files.mark = mark
    files.attempted = undefined
    files.wrote(bytes)
    this.#ranges.committed(changes)
    if (files.handle?.takesWrites) this.#threads.pacing.committed(files.handle, files.bytes)
    this.#unmeasuredBytes += bytes
    if (this.#unmeasuredBytes >= MEASURE_BYTES || this.#pauseMs >= 1) this.#measure()
  }

  /** Returns the bytes of the changes. */
  #commit({ rocks }: Handle, changes: Change[]): Promise<number> {
    return this.#threads.inCommitTurn(async () => {
      let bytes = 0
      await rocks.transaction(
        transaction => {
          for (const [key, value] of changes) {
            if (value) transaction.putSync(key, value)
            else transaction.removeSync(key)
            bytes += key.length + (value?.length ?? 0)
          }
        },
        { disableSnapshot: true, retryOnBusy: true },
      )
      return bytes
    })
  }

  releaseBuffers(): boolean {
    const files = this.#files
    const { handle } = files
    if (files.attempted || this.#releasing) return true
    if (!handle || handle.hasFailed) return false
    const all = handle.property('size-all-mem-tables')
    if (all < (handle.takesWrites ? EMPTY_BUFFER_BYTES : RECOVERED_BYTES)) return false
    if (handle.takesWrites && all === handle.property('cur-size-all-mem-tables')) return true
    this.#releasing = this.#release(handle)
      .catch(this.#failedInBackground)
      .finally(() => (this.#releasing = undefined))
    return handle.takesWrites
  }

  /**
   * Opening a database for writing flushes the rows of its write-ahead log. In a writable one, a write marks the flushed
   * buffer as unneeded, and the next one frees it. Both delete a key that never exists, so they change no row and no mark.
   */
  async #release(handle: Handle): Promise<void> {
    if (!handle.takesWrites) return this.#openForWriting()
    await this.#writing(async handle => {
      for (let i = 0; i < 2; i++) await this.#commit(handle, [[MARKS.from, null]])
    })
  }

  #openForWriting(): Promise<void> {
    this.#threads.writables.add(this)
    return this.#files.openForWriting()
  }

  get canStopWriting(): boolean {
    const { handle, attempted, bytes, isOpeningForWriting } = this.#files
    return !attempted && !isOpeningForWriting && !handle?.isUsed && bytes < SUSPENDED_BYTES
  }

  /** After the sync, the next checkpoint need not open the database for writing again. */
  async stopWriting(): Promise<void> {
    try {
      await this.#inSyncTurn(() => (this.#files.isWritable ? this.#sync() : undefined))
      if (!(await this.#files.stopWriting())) this.#threads.writables.add(this)
    } catch (error) {
      this.#failedInBackground(error)
    }
  }

  /** It is no failure that the database was closed meanwhile. */
  readonly #failedInBackground = (error: unknown): void => {
    if (!isStalled(error)) this.#threads.incidents.failed(this.#path, error)
  }

  #measure(): void {
    const debt = this.#files.handle?.rocks.getDBIntProperty('rocksdb.estimate-pending-compaction-bytes') ?? 0
    this.#pauseMs = (debt / 1e9 - 1) * PAUSE_MS_PER_GB
    this.#unmeasuredBytes = 0
    this.#files.measure()
  }

  sync(): Promise<void> {
    return this.#inSyncTurn(() => this.#sync())
  }

  async #sync(): Promise<void> {
    const { mark, failure } = this.#files
    if (mark.commits === this.#durableCommits || (mark.commits === this.#syncedCommits && !failure)) return
    await this.#writing(async handle => {
      await handle.rocks.syncWal()
      if (handle.hasFailed) throw this.#files.failure
    })
    this.#files.failure = undefined
    this.#syncedCommits = mark.commits
  }

  checkpoint(): Promise<void> {
    const { commits } = this.#files.mark
    return this.#inSyncTurn(async () => {
      if (commits <= this.#durableCommits) return
      await this.#sync()
      await recordCommits(this.#path, this.#partition, commits, this.#durableCommits === 0)
      this.#durableCommits = commits
      this.#measure()
    })
  }

  async compact(isThorough: boolean): Promise<void> {
    await this.#compactions.whole(isThorough)
    this.#measure()
  }

  get hasSlowSpan(): boolean {
    return this.#compactions.hasSlowSpan
  }

  async compactSlowSpan(): Promise<boolean> {
    const isCompacted = await this.#compactions.slowSpan().catch(error => {
      throw this.#readError(error)
    })
    this.#measure()
    return isCompacted
  }

  count(span: Span, limit: number): Promise<Counted> {
    return this.#compactions.count(span, limit)
  }

  async discard(span: Discarded, limit: number): Promise<Key> {
    await this.#threads.writeBuffers.makeRoom(() => this.#threads.writeBufferBytes)
    return this.#compactions.discard(span, limit)
  }

  async compactSpan(span: Span): Promise<void> {
    await this.#compactions.span(span)
    this.#measure()
  }

  async copy(to: string, partition = this.#partition): Promise<void> {
    const { commits } = this.#files.mark
    await this.#writing(handle => copyDatabase(handle, rowsFolder(to)))
    await createCheckpointFile(to, partition, commits)
  }

  /**
   * INV-F2  After any failure, the handle takes no further write or sync. Opening the database again rewrites what its
   * write-ahead log holds into new, synced files, and `Files` verifies that no commit is missing from them.
   */
  async #writing<T>(work: (handle: Handle) => Promise<T>): Promise<T> {
    const files = this.#files
    while (!files.isWritable) await this.#openForWriting()
    const handle = files.handle!
    try {
      return await handle.keepFor(work(handle))
    } catch (error) {
      if (Atomics.load(handle.isClosing, 0) && isStalled(error)) throw error
      const failure = classified(error)
      handle.hasFailed = true
      files.failure ??= failure
      await files.suspend(handle)
      throw failure
    }
  }

  async suspend(): Promise<void> {
    const files = this.#files
    const isIdle = !files.attempted && !files.handle?.isUsed
    if (isIdle && files.bytes < SUSPENDED_BYTES) await files.suspend()
    if (files.isSuspended && !files.attempted) this.#threads.writables.delete(this)
  }

  async resume(): Promise<void> {
    await this.#files.resume()
    this.#ranges.opened(this.bytes)
    this.#threads.writeBuffers.add(this)
  }

  close(): Promise<void> {
    this.#threads.writeBuffers.delete(this)
    this.#threads.writables.delete(this)
    return this.#files.close()
  }
}
