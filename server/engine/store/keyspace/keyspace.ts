/**
 * The keys of one partition: its database, and above that the changes which are not yet committed to it. A change is
 * visible at once and never waits for the disk. A commit writes a whole layer of changes on a thread of the engine.
 *
 *     open layer      takes the changes
 *     sealed layer    is being committed, or its commit has failed and will be repeated; a split can add a second one
 *     database
 *
 * A layer stays until its commit has succeeded, so a failed commit takes nothing back. Each layer points to the next
 * one. Rows that another thread has read are therefore brought up to date with the layers since that read began.
 */
import { invariant } from '../../../base/invariant.ts'
import {
  type Database,
  type Key,
  type Priority,
  RESIDENT,
  type ReadAhead,
  type Row,
  type Span,
} from '../engines/engine.ts'
import type { LayerHolder } from '../engines/layer-budget.ts'
import { isDamage, SyncFailed } from '../failure.ts'
import { merge } from './merge.ts'
import { SortedRows } from './sorted-rows.ts'
import { ValueBlocks } from './value-blocks.ts'

/** `bytes` are those of all changes, including replaced ones. `keyBytes` are the keys' part of them. */
export type Layer = {
  rows: SortedRows<Buffer | null>
  bytes: number
  keyBytes: number
  values: ValueBlocks
  next: Layer | undefined
  /** See `Keyspace.seal`. */
  afterCommit?: (database: Database) => Promise<void>
}

/** Values that were read from the database after `since` had become the oldest layer. */
export type Fetched = { since: Layer; values: Map<Key, Buffer | undefined> }

/** A layer of this size should be committed. */
const FULL_ROWS = 256
const FULL_BYTES = 1024 * 1024
/** While a commit is slow, changes must wait at this size. */
const MAX_ROWS = 8192
const MAX_BYTES = 8 * 1024 * 1024
/** The memory of a row besides its key and value: their objects, and its place in the tree. */
const ROW_BYTES = 200

export class Keyspace implements LayerHolder {
  readonly database: Database
  /** Is called once, when damage is found. It returns the error that reads of the database throw from then on. */
  onDamage: (error: Error) => Error = error => error
  /** Commits for the budget of the process. Without it, the owner of the keyspace decides alone when to commit. */
  committer: (() => Promise<void>) | undefined
  /** Every access sets this, and whoever looks for idle stores resets it. */
  wasUsed = true
  /** The number of calls of `atomically` that were undone. What is derived from rows is outdated when it grows. */
  undone = 0
  /** The error of the last commit, until one succeeds. */
  failure: Error | undefined
  /** The bytes of all commits so far. */
  committedBytes = 0
  /** All rows of RESIDENT. Strings take less memory than buffers. */
  #resident = new SortedRows<string>()
  #open = newLayer()
  /** This is the sealed layer if there is one, and otherwise the open one. */
  #oldest = this.#open
  #committing: Promise<void> | undefined
  #fetched: Fetched | undefined
  #damage: Error | undefined
  #isCounted = true
  #expectedBytes = 0

  constructor(database: Database, resident: Row[]) {
    this.database = database
    for (const [key, value] of resident) this.#resident.set(key, value.toString('latin1'))
  }

  get isDamaged(): boolean {
    return this.#damage !== undefined
  }

  /** Whether there is anything to commit. */
  get hasChanges(): boolean {
    return this.#oldest.rows.size > 0
  }

  /** Whether a commit is due. */
  get isFull(): boolean {
    return this.#open.rows.size >= FULL_ROWS || this.#open.bytes >= FULL_BYTES
  }

  /** Whether further changes must wait for a commit. */
  get isOverfull(): boolean {
    return this.#open.rows.size >= MAX_ROWS || this.#open.bytes >= MAX_BYTES
  }

  get isCommitting(): boolean {
    return this.#committing !== undefined
  }

  get committableBytes(): number {
    const mayCommit = this.committer && this.hasChanges && !this.#committing && !this.failure
    return mayCommit ? memoryOf(this.#open) + this.#expectedBytes : 0
  }

  /** The error stays in `failure`, and whoever repeats the commit reports it. */
  commitEarly(): Promise<void> {
    return this.committer!().catch(error => void (this.failure ??= error))
  }

  /** Counts the bytes that are held elsewhere until `beforeSealing` adds them. */
  expect(bytes: number): void {
    this.#expectedBytes = bytes
    this.#count()
  }

  /** Call this when no further commit will follow. */
  leaveBudget(): void {
    this.#isCounted = false
    this.database.layers?.hold(this, 0)
  }

  #count(): void {
    if (!this.#isCounted) return
    let bytes = this.#expectedBytes
    for (let layer: Layer | undefined = this.#oldest; layer; layer = layer.next) bytes += memoryOf(layer)
    this.database.layers?.hold(this, bytes)
  }

  /** Take this before another thread begins to read. */
  get oldest(): Layer {
    return this.#oldest
  }

  /** Whether `get` answers from the layers. */
  isChanged(key: Key): boolean {
    return this.#changeOf(key, this.#oldest) !== undefined
  }

  /** Whether a key of the span has changed since `since` became the oldest layer. */
  hasChanged(span: Span, since: Layer): boolean {
    for (let layer: Layer | undefined = since; layer; layer = layer.next) if (layer.rows.hasAny(span)) return true
    return false
  }

  get(key: Key): Buffer | undefined {
    if (isResident(key)) return bytesOf(this.#resident.get(key))
    this.check()
    this.wasUsed = true
    const fetched = this.#fetched?.values.has(key) ? this.#fetched : undefined
    const change = this.#changeOf(key, fetched?.since ?? this.#oldest)
    if (change !== undefined) return change ?? undefined
    if (fetched) return fetched.values.get(key)
    try {
      return this.database.get(key)
    } catch (error) {
      throw this.failed(error)
    }
  }

  #changeOf(key: Key, since: Layer): Buffer | null | undefined {
    let latest: Buffer | null | undefined
    for (let layer: Layer | undefined = since; layer; layer = layer.next) {
      const change = layer.rows.get(key)
      if (change !== undefined) latest = change
    }
    return latest
  }

  /** Lets `get` use `fetched` while `work` runs. */
  using<T>(fetched: Fetched, work: () => T): T {
    const outer = this.#fetched
    this.#fetched = fetched
    try {
      return work()
    } finally {
      this.#fetched = outer
    }
  }

  /** Yields the current rows of a span. `ahead` are its first rows, as they were read from the database after `since`. */
  range(span: Span, priority?: Priority, ahead?: ReadAhead, since = this.#oldest): Iterable<Row> {
    if (isResident(span.from)) return this.#resident.range(span).map(([key, value]): Row => [key, bytesOf(value)!])
    this.check()
    this.wasUsed = true
    let rows: Iterable<Row> = ahead?.isComplete ? ahead.rows : this.#stored(span, ahead?.rows ?? [], priority)
    for (let layer: Layer | undefined = since; layer; layer = layer.next)
      if (layer.rows.hasAny(span)) rows = merge(rows, layer.rows.range(span), span.reverse === true)
    return rows
  }

  *#stored(span: Span, first: Row[], priority?: Priority): Generator<Row> {
    yield* first
    const [last] = first.at(-1) ?? []
    const rest = last === undefined ? span : span.reverse ? { ...span, to: last } : { ...span, from: `${last}\0` }
    try {
      if (rest.from < rest.to) yield* this.database.range(rest, priority)
    } catch (error) {
      throw this.failed(error)
    }
  }

  /** The value null deletes the key. */
  set(key: Key, value: Buffer | null): void {
    this.wasUsed = true
    this.#open.rows.set(key, value && this.#open.values.keep(value))
    this.#open.keyBytes += key.length
    this.#open.bytes += key.length + (value?.length ?? 0)
    if (!isResident(key)) return
    if (value) this.#resident.set(key, value.toString('latin1'))
    else this.#resident.delete(key)
  }

  /** Runs `work`. If it throws, its changes are undone. */
  atomically<T>(work: () => T): T {
    this.check()
    const open = this.#open
    const before = { rows: open.rows.copy(), bytes: open.bytes }
    const resident = this.#resident.copy()
    try {
      return work()
    } catch (error) {
      Object.assign(open, before)
      this.#resident = resident
      this.undone += 1
      throw error
    } finally {
      this.#count()
    }
  }

  /**
   * Resolves when all changes so far are in the database. `beforeSealing` may add changes that belong to the same commit.
   * Errors: those of the disk.
   */
  async commit(beforeSealing: () => void): Promise<void> {
    const wanted = this.#open
    while (this.hasChanges && this.#isUncommitted(wanted)) {
      this.#committing ??= this.#commitOldest(beforeSealing).finally(() => (this.#committing = undefined))
      await this.#committing
    }
  }

  #isUncommitted(wanted: Layer): boolean {
    let layer: Layer | undefined = this.#oldest
    while (layer && layer !== wanted) layer = layer.next
    return layer !== undefined
  }

  /** Ends the open layer, which must have changes. After its commit, the next one waits for `work`. */
  seal(work: (database: Database) => Promise<void>): void {
    const layer = this.#open
    invariant(layer.rows.size > 0, 'an empty layer is sealed')
    layer.afterCommit = work
    this.#open = layer.next = newLayer()
  }

  async #commitOldest(beforeSealing: () => void): Promise<void> {
    this.check()
    const layer = this.#oldest
    if (layer === this.#open) {
      beforeSealing()
      this.#open = layer.next = newLayer()
    }
    try {
      await this.database.write(layer.rows.all())
    } catch (error) {
      this.failure = this.failed(error)
      throw this.failure
    }
    this.failure = undefined
    this.committedBytes += layer.bytes
    if (this.database.layers) this.database.layers.commits += 1
    this.#oldest = layer.next!
    this.#count()
    if (layer.afterCommit) await layer.afterCommit(this.database)
  }

  /** Throws if the files are damaged. */
  check(): void {
    if (this.#damage) throw this.#damage
  }

  /** Notes an error of this partition's files, and returns the error to throw. */
  failed(error: unknown): Error {
    if (!this.#damage && (isDamage(error) || error instanceof SyncFailed)) {
      this.#damage = error as Error
      this.leaveBudget()
      this.#damage = this.onDamage(error as Error)
    }
    return this.#damage ?? (error as Error)
  }
}

export function isResident(key: Key): boolean {
  return key < RESIDENT.to
}

function newLayer(): Layer {
  return { rows: new SortedRows(), bytes: 0, keyBytes: 0, values: new ValueBlocks(), next: undefined }
}

function memoryOf({ rows, keyBytes, values }: Layer): number {
  return rows.size > 0 ? rows.size * ROW_BYTES + keyBytes + values.bytes : 0
}

function bytesOf(value: string | undefined): Buffer | undefined {
  return value === undefined ? undefined : Buffer.from(value, 'latin1')
}
