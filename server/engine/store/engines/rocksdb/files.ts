/**
 * Opens and closes the RocksDB database of one partition. An opening for writes syncs several files and reserves space,
 * so it is put off until the first commit.
 *
 *     state       handle       is left when
 *     absent      none         the first commit creates the database
 *     reading     read-only    a commit opens it for writing; it is idle
 *     writing     writable     it is idle; a write fails; it has outgrown its write buffer; too many are writable
 *     suspended   none         anything needs the files, which are then opened for reading
 *
 * INV-F3  A database is opened for writing only after a read-only opening has found all durable commits in it. RocksDB
 * would otherwise delete the newer files of a database whose manifest has lost its end.
 */
import { rm, statfs } from 'node:fs/promises'
import { damageError, SyncFailed, stalledError } from '../../failure.ts'
import { type Holdup, RESIDENT, type Row, type Span } from '../engine.ts'
import { type Opening, rangeOf } from './binding.ts'
import { isSame, MARKS, type Mark, marksIn, NO_COMMIT } from './commit-marks.ts'
import { classified } from './errors.ts'
import type { TurnKind } from './file-turns.ts'
import { rowsFolder } from './folder.ts'
import { Handle } from './handle.ts'
import { unpackRows } from './thread-methods.ts'
import type { Threads } from './threads.ts'

const MIB = 1024 * 1024
/**
 * RocksDB reserves the size of the write buffer on the disk, so only a large or busy database gets a large one. It takes
 * at most this share of the free space.
 */
const SMALL_BUFFER = MIB
const LARGE_BUFFER = 32 * MIB
const LARGE_BUFFER_FROM = 8 * MIB
const BUFFER_SHARE = 1 / 64

export class Files {
  /** This is undefined while the database is absent or suspended. */
  handle: Handle | undefined
  /** The last commit that has succeeded, and a later one that has failed but may be in the files. */
  mark = NO_COMMIT
  attempted: Mark | undefined
  /** The error of a write or sync after which the files have not been synced yet. */
  failure: Error | undefined
  /** The size of the files when they were last measured, and the bytes of the commits since then. */
  bytes = 0
  garbageBytes = 0
  blobBytes = 0
  /** Whether the files are being closed, so that nothing may open them. */
  isBusy = false
  isOpeningForWriting = false
  readonly #path: string
  readonly #threads: Threads
  #exists = false
  #isClosed = false
  #writtenBytes = 0
  #hasLargeBuffer = false
  #resuming: Promise<void> | undefined
  /** The openings and closings that are waiting for their turn. */
  #queued = 0
  #hasTurn = false

  constructor(path: string, threads: Threads) {
    this.#path = path
    this.#threads = threads
  }

  get isSuspended(): boolean {
    return this.#exists && !this.handle
  }

  get holdup(): Holdup | undefined {
    if (this.#queued > 0 && !this.#hasTurn && this.#threads.turns.isAdvancing) return 'queue'
    return this.handle?.isStalled ? 'compaction' : undefined
  }

  #inTurn<T>(kind: TurnKind, work: () => Promise<T>): Promise<T> {
    this.#queued += 1
    return this.#threads.turns.run(kind, () => {
      this.#queued -= 1
      this.#hasTurn = true
      return work().finally(() => (this.#hasTurn = false))
    })
  }

  /** Opens the database for the first time, if there is one, and returns its resident rows. Errors: as `Engine.open`. */
  async open(durableCommits: number): Promise<Row[]> {
    const { files } = this.#threads
    const folder = rowsFolder(this.#path)
    this.#exists = await files.call('exists', folder, durableCommits > 0)
    if (!this.#exists && durableCommits > 0) throw damageError('its rows are missing')
    if (!this.#exists) return []
    return this.#inTurn('other', async () => {
      for (;;) {
        const { handle, rows } = await this.#attach(this.#threads.opening(folder), [MARKS, RESIDENT])
        const [first, second] = marksIn(rows[0]!)
        if (first!.commits >= durableCommits && !second) {
          this.mark = first!
          this.#use(handle)
          return rows[1]!
        }
        await handle.close(this.#threads)
        // A gap lies after the durable commits, so the log still has the entries from there on.
        if (first!.commits < durableCommits || !(await files.call('dropLastWal', folder)))
          throw damageError(
            `it has only ${first!.commits} of its ${Math.max(durableCommits, second?.commits ?? 0)} commits`,
          )
      }
    })
  }

  /** Returns the handle for a read that cannot wait, or undefined if the database is absent. */
  readable(): Handle | undefined {
    if (!this.isSuspended) return this.handle
    if (this.isBusy || this.#isClosed) throw stalledError(`${this.#path} is closed`)
    let handle: Handle | undefined
    try {
      handle = new Handle(this.#threads.nextId(), this.#threads.opening(rowsFolder(this.#path)))
      this.#verify(rangeOf(handle.rocks, MARKS, { fillCache: false }))
    } catch (error) {
      handle?.rocks.close()
      throw handle ? error : classified(error, true)
    }
    return this.#use(handle)
  }

  resume(): Promise<void> {
    this.#resuming ??= this.#inTurn('read', () => this.#resume()).finally(() => (this.#resuming = undefined))
    return this.#resuming
  }

  async #resume(): Promise<void> {
    if (this.#isClosed) throw stalledError(`${this.#path} is closed`)
    if (!this.isSuspended) return
    const handle = await this.#attachVerified(this.#threads.opening(rowsFolder(this.#path)))
    // A read that could not wait may have opened the files meanwhile.
    if (this.handle) await handle.close(this.#threads)
    else this.#use(handle)
  }

  /** Whether `handle` can take the next write. */
  get isWritable(): boolean {
    return this.handle?.takesWrites === true && (this.#hasLargeBuffer || !this.#needsLargeBuffer)
  }

  get #needsLargeBuffer(): boolean {
    return Math.max(this.bytes, this.#writtenBytes) >= LARGE_BUFFER_FROM
  }

  wrote(bytes: number): void {
    this.bytes += bytes
    this.#writtenBytes += bytes
  }

  /** The read-only handle serves until the writable one is open. */
  openForWriting(): Promise<void> {
    return this.#inTurn('other', async () => {
      if (this.isWritable) return
      if (this.handle?.opening.writeBufferBytes !== undefined) await this.#detach()
      await this.#resume()
      // A creation that was interrupted leaves files that cannot be opened.
      if (!this.#exists) await rm(rowsFolder(this.#path), { recursive: true, force: true })
      const isLarge = this.#needsLargeBuffer
      const opening = this.#threads.opening(rowsFolder(this.#path), isLarge ? await this.#largeBuffer() : SMALL_BUFFER)
      this.isOpeningForWriting = true
      const earlier = this.handle
      const handle = await this.#attachVerified(opening).finally(() => (this.isOpeningForWriting = false))
      this.#exists = true
      this.#hasLargeBuffer = isLarge
      this.#use(handle)
      await earlier?.close(this.#threads)
    })
  }

  async #largeBuffer(): Promise<number> {
    const { bsize, bavail } = await statfs(this.#path)
    return Math.floor(Math.max(SMALL_BUFFER, Math.min(LARGE_BUFFER, bsize * bavail * BUFFER_SHARE)))
  }

  /** Closes the files until their next use. With `handle`, it does so only if that is still the current one. */
  suspend(handle = this.handle): Promise<void> {
    return this.#inTurn('other', async () => {
      if (handle && handle === this.handle) await this.#detach()
    })
  }

  /** Replaces the writable handle with a read-only one, unless it is needed. Returns whether it is gone. */
  stopWriting(): Promise<boolean> {
    return this.#inTurn('other', async () => {
      if (!this.handle?.takesWrites) return true
      if (this.attempted || this.handle.isUsed) return false
      await this.#detach()
      await this.#resume()
      return true
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    // The first opening for writing may be under way.
    if (this.#exists || this.attempted || this.isOpeningForWriting) await this.#inTurn('other', () => this.#detach())
  }

  async #detach(): Promise<void> {
    const { handle } = this
    if (!handle) return
    this.measure()
    this.handle = undefined
    this.isBusy = true
    try {
      await handle.close(this.#threads)
    } finally {
      this.isBusy = false
    }
  }

  #use(handle: Handle): Handle {
    this.handle = handle
    this.#threads.add(handle)
    this.measure()
    return handle
  }

  measure(): void {
    const { handle } = this
    if (!handle) return
    const of = (property: string) => handle.rocks.getDBIntProperty(`rocksdb.${property}`) ?? 0
    this.blobBytes = of('live-blob-file-size')
    this.bytes = of('live-sst-files-size') + this.blobBytes + of('cur-size-all-mem-tables')
    this.garbageBytes = of('live-blob-file-garbage-size')
  }

  async #attachVerified(opening: Opening): Promise<Handle> {
    const { handle, rows } = await this.#attach(opening, [MARKS])
    try {
      this.#verify(rows[0]!)
    } catch (error) {
      await handle.close(this.#threads)
      throw error
    }
    return handle
  }

  /** The store has its resident rows and its changes in memory, so the files must be exactly as it left them. */
  #verify(rows: Iterable<Row>): void {
    const [found, second] = marksIn(rows)
    if (!second && (isSame(found!, this.mark) || (this.attempted && isSame(found!, this.attempted)))) return
    throw this.failure
      ? new SyncFailed(this.#path, this.failure)
      : damageError('it was changed or replaced while it was idle')
  }

  async #attach(opening: Opening, spans: Span[]): Promise<{ handle: Handle; rows: Row[][] }> {
    const { files } = this.#threads
    const id = this.#threads.nextId()
    try {
      const rows = (await files.call('open', id, opening, spans)).map(unpackRows)
      return { handle: new Handle(id, opening), rows }
    } catch (error) {
      await files.call('close', id, opening, true)
      throw classified(error, opening.writeBufferBytes === undefined)
    }
  }
}
