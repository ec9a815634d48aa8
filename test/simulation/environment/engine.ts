/**
 * The simulated storage engine. A database has its rows in memory, and appends each commit to a file in its folder.
 * Whatever RocksDB does on a thread takes simulated time, and has its effect at some moment within that time.
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import pLimit from 'p-limit'
import type { Random } from '../../../scripts/harness/random.ts'
import { type Clock, sleep } from '../../../server/base/clock.ts'
import { FatalError } from '../../../server/base/fatal-error.ts'
import {
  type Change,
  type Counted,
  type Database,
  type Discarded,
  type Engine,
  type Extent,
  type Key,
  type Later,
  RESIDENT,
  type ReadAhead,
  type Row,
  type Span,
} from '../../../server/engine/store/engines/engine.ts'
import { countIn, discardedIn } from '../../../server/engine/store/engines/memory.ts'
import { damageError, stalledError } from '../../../server/engine/store/failure.ts'
import { Keyspace } from '../../../server/engine/store/keyspace/keyspace.ts'
import { SortedRows } from '../../../server/engine/store/keyspace/sorted-rows.ts'
import { bytesOf, commitsIn, recordOf } from './commit-file.ts'

/** What an engine needs of its disk. */
export type Device = {
  readonly choices: Random
  readonly isSlow: boolean
  readonly isFull: boolean
  /** Each access takes this much longer. */
  readonly delayMs?: number
  /** The last synced commit in each file of rows. A file without an entry is durable as a whole. */
  readonly synced: Map<string, number>
  /** The number of running syncs, compactions and copies. */
  working: number
}

type Checkpoint = { partition: string; commits: number }

/** The longest access to a fast disk, the longest usual one to a slow disk, and the longest of all, in milliseconds. */
const FAST_MS = 1
const SLOW_MS = 5
const RARE_MS = 200
/** Sizes are reported this many times too large, so that small databases are worth a compaction. */
const SCALE = 256
/** A layer is committed at one of these numbers of rows. Changes wait when it has OVERFULL times as many. */
const LAYER_ROWS = [1, 8, 32, 256]
const OVERFULL = 4

export const diskFull = () => Object.assign(new Error('No space left on device'), { code: 'ENOSPC' })

const rowsFile = (path: string) => join(path, 'rows')
const checkpointFile = (path: string) => join(path, 'checkpoint')

/** Returns the engine of one process. `defects` gets the calls that break the engine's contract. */
export function simulatedEngine(device: Device, clock: Clock, defects: string[]): Engine {
  const { choices, isSlow } = device
  const usualMs = () => choices.next() * (!isSlow ? FAST_MS : choices.chance(0.02) ? RARE_MS : SLOW_MS)
  const access = () => sleep(clock, usualMs() + (device.delayMs ?? 0))
  return {
    async open(path, partition) {
      await access()
      if (!existsSync(checkpointFile(path))) {
        if (device.isFull) throw diskFull()
        create(path, { partition, commits: 0 }, Buffer.alloc(0))
      }
      const checkpoint = JSON.parse(readFileSync(checkpointFile(path), 'utf8')) as Checkpoint
      if (checkpoint.partition !== partition)
        throw new FatalError(`${path} belongs to partition ${checkpoint.partition}, not to ${partition}.`)
      const database = new SimDatabase(path, checkpoint, device, access, defects)
      return { database, resident: [...database.range(RESIDENT)] }
    },
    close: async () => {},
  }
}

/** Returns the commits in a partition's folder, oldest first. */
export function commitsOf(path: string) {
  return commitsIn(readFileSync(rowsFile(path)))
}

function create(path: string, checkpoint: Checkpoint, rows: Buffer): void {
  mkdirSync(path, { recursive: true })
  writeFileSync(rowsFile(path), rows)
  writeFileSync(checkpointFile(path), JSON.stringify(checkpoint))
}

class SimDatabase implements Database {
  readonly largeValueBytes = 0
  readonly hasSlowSpan = false
  isSuspended = false
  isBusy = false
  readonly layerRows: number
  readonly #path: string
  readonly #file: string
  readonly #device: Device
  readonly #access: () => Promise<void>
  readonly #defects: string[]
  readonly #rows = new SortedRows<Buffer>()
  /** The files are opened and closed one step at a time, and closing waits for their users. */
  readonly #inTurn = pLimit(1)
  readonly #inCompactionTurn = pLimit(1)
  readonly #users = new Set<Promise<unknown>>()
  #checkpoint: Checkpoint
  #commits = 0
  #fileBytes = 0
  #garbageBytes = 0
  #isWriting = false
  #isClosed = false

  constructor(path: string, checkpoint: Checkpoint, device: Device, access: () => Promise<void>, defects: string[]) {
    this.#path = path
    this.#file = rowsFile(path)
    this.#checkpoint = checkpoint
    this.#device = device
    this.#access = access
    this.#defects = defects
    this.layerRows = device.choices.pick(LAYER_ROWS)
    for (const { number, changes, end } of commitsOf(path)) this.#apply(number, changes, end)
    if (this.#commits < checkpoint.commits)
      throw damageError(`it has only ${this.#commits} of its ${checkpoint.commits} commits`)
    truncateSync(this.#file, this.#fileBytes)
  }

  get bytes(): number {
    return SCALE * this.#fileBytes
  }

  get garbageBytes(): number {
    return SCALE * this.#garbageBytes
  }

  #apply(number: number, changes: Change[], end: number): void {
    for (const [key, value] of changes) {
      const replaced = this.#rows.get(key)
      if (replaced) this.#garbageBytes += bytesOf([key, replaced])
      if (value) this.#rows.set(key, value)
      else this.#rows.delete(key)
    }
    this.#commits = number
    this.#fileBytes = end
  }

  get(key: Key): Buffer | undefined {
    this.#openNow()
    return this.#rows.get(key)
  }

  *range(span: Span): Generator<Row> {
    this.#openNow()
    yield* this.#rows.range(span)
  }

  #openNow(): void {
    if (this.isSuspended && (this.isBusy || this.#isClosed)) throw this.#closed()
    this.isSuspended = false
  }

  fetch(key: Key): Later<Buffer | undefined> {
    if (this.isSuspended) this.#defects.push(`a key was fetched from ${this.#path}, which is suspended`)
    return this.#isCold() ? this.#readLater(() => this.#rows.get(key)) : this.#rows.get(key)
  }

  readAhead(extent: Extent): Promise<ReadAhead> | undefined {
    if (this.isSuspended || !this.#isCold()) return undefined
    return this.#readLater(() => {
      const rows: Row[] = []
      let bytes = 0
      for (const row of this.#rows.range(extent)) {
        const [, value] = row
        bytes += extent.hasItems ? value.readUInt32BE(1) : value.length
        if (rows.push(row) >= extent.rows || bytes >= extent.bytes) return { rows, isComplete: false }
      }
      return { rows, isComplete: true }
    })
  }

  #isCold(): boolean {
    return (this.#device.isSlow || !!this.#device.delayMs) && this.#device.choices.chance(0.5)
  }

  #readLater<T>(read: () => T): Promise<T> {
    return this.#keepOpenFor(async () => {
      await this.#access()
      const result = read()
      // Entries are applied and committed while the result is on its way back.
      await this.#access()
      return result
    })
  }

  isOverloaded(): boolean {
    return false
  }

  async write(changes: Change[]): Promise<void> {
    if (this.#isWriting) this.#defects.push(`${this.#path} got two writes at once`)
    this.#isWriting = true
    try {
      await this.#writing(async () => {
        await this.#access()
        const { isFull, choices } = this.#device
        if (!isFull || choices.chance(0.3)) this.#append(changes)
        if (isFull) throw diskFull()
        await this.#access()
      })
    } finally {
      this.#isWriting = false
    }
  }

  #append(changes: Change[]): void {
    const { synced } = this.#device
    if (!synced.has(this.#file)) synced.set(this.#file, this.#commits)
    const record = recordOf(this.#commits + 1, changes)
    appendFileSync(this.#file, record)
    // The rows are views of the record, so they share no memory with the caller.
    for (const { number, changes, end } of commitsIn(record)) this.#apply(number, changes, this.#fileBytes + end)
  }

  async sync(): Promise<void> {
    const commits = this.#commits
    if (commits > this.#checkpoint.commits) await this.#work(() => this.#synced(commits))
  }

  async checkpoint(): Promise<void> {
    const commits = this.#commits
    await this.sync()
    if (commits <= this.#checkpoint.commits) return
    this.#checkpoint = { ...this.#checkpoint, commits }
    writeFileSync(checkpointFile(this.#path), JSON.stringify(this.#checkpoint))
  }

  #synced(commits: number): void {
    const { synced } = this.#device
    if (commits > (synced.get(this.#file) ?? commits)) synced.set(this.#file, commits)
  }

  /** It merges the commits up to its beginning. What later ones replace stays in the file. */
  compact(): Promise<void> {
    return this.#inCompactionTurn(() => {
      const [commits, fileBytes, garbageBytes] = [this.#commits, this.#fileBytes, this.#garbageBytes]
      const merged = recordOf(commits, this.#rows.all())
      return this.#work(() => {
        if (this.#isClosed) throw this.#closed()
        writeFileSync(this.#file, Buffer.concat([merged, readFileSync(this.#file).subarray(fileBytes)]))
        this.#fileBytes += merged.length - fileBytes
        this.#garbageBytes -= garbageBytes
        this.#synced(commits)
      })
    })
  }

  async compactSlowSpan(): Promise<boolean> {
    return false
  }

  copy(to: string, partition = this.#checkpoint.partition): Promise<void> {
    return this.#work(() => create(to, { partition, commits: this.#commits }, readFileSync(this.#file)))
  }

  async count(span: Span, limit: number): Promise<Counted> {
    let counted: Counted | undefined
    await this.#work(() => (counted = countIn(this.#rows, span, limit)))
    return counted!
  }

  /** It deletes a few rows at a time, so that crashes meet unfinished spans. */
  async discard(span: Discarded): Promise<Key> {
    let next = span.from
    await this.#work(() => {
      const discarded = discardedIn(this.#rows, span, this.layerRows)
      if (discarded.keys.length > 0) this.#append(discarded.keys.map(key => [key, null]))
      next = discarded.next
    })
    return next
  }

  compactSpan(): Promise<void> {
    return this.compact()
  }

  /** Runs `effect` after several accesses, unless the disk is full by then. */
  #work(effect: () => void): Promise<void> {
    return this.#writing(async () => {
      this.#device.working += 1
      await this.#access()
      await this.#access()
      this.#device.working -= 1
      if (this.#device.isFull) throw diskFull()
      effect()
    })
  }

  /** After a failure, the files are closed until their next use (INV-F2). */
  async #writing(work: () => Promise<void>): Promise<void> {
    while (this.isSuspended || this.#isClosed) await this.resume()
    try {
      await this.#keepOpenFor(work)
    } catch (error) {
      await this.#closeStores()
      throw error
    }
  }

  #keepOpenFor<T>(work: () => Promise<T>): Promise<T> {
    const user: Promise<T> = work().finally(() => this.#users.delete(user))
    this.#users.add(user)
    return user
  }

  async suspend(): Promise<void> {
    if (this.#users.size === 0) await this.#closeStores()
  }

  resume(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#isClosed) throw this.#closed()
      if (this.isSuspended) await this.#access()
      this.isSuspended = false
    })
  }

  close(): Promise<void> {
    this.#isClosed = true
    return this.#closeStores()
  }

  #closeStores(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.isSuspended) return
      this.isSuspended = this.isBusy = true
      await Promise.allSettled(this.#users)
      await this.#access()
      this.isBusy = false
    })
  }

  #closed(): Error {
    return stalledError(`${this.#path} is closed`)
  }
}

/** Lowers a limit of the keyspaces above simulated databases, so that small runs seal many layers. */
function lower(limit: 'isFull' | 'isOverfull', times: number): void {
  const { get: isReached } = Object.getOwnPropertyDescriptor(Keyspace.prototype, limit)!
  Object.defineProperty(Keyspace.prototype, limit, {
    get(this: Keyspace) {
      const { database, oldest } = this
      const { rows } = oldest.next ?? oldest
      return isReached!.call(this) || (database instanceof SimDatabase && rows.size >= times * database.layerRows)
    },
  })
}

lower('isFull', 1)
lower('isOverfull', OVERFULL)
