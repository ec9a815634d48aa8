/**
 * A storage engine keeps one database of ordered keys for each partition. RocksDB serves all partitions on disks.
 * test/contract/engine/ holds the engines to this contract.
 */
import type { LayerBudget } from './layer-budget.ts'

/** Each character of a key stands for one byte, so `<` compares keys in the order of their bytes. */
export type Key = string
export type Row = [key: Key, value: Buffer]
/** The value null deletes the key. A value is never empty. */
export type Change = [key: Key, value: Buffer | null]

/** The keys from `from` up to but excluding `to`. */
export type Span = { from: Key; to: Key; reverse?: boolean }

/**
 * The beginning of a span, up to the row that reaches `rows` or `bytes`. With `hasItems`, the values are those of
 * ../tables/item-table.ts, and items and their sizes are counted instead. With `hasGroups`, a row counts as one more than
 * the number in the last two bytes of its key.
 */
export type Extent = Span & { rows: number; bytes: number; hasItems?: boolean; hasGroups?: boolean }

/** `last` is the key of the last hashed item, and `end` that of the following one. */
export type HashedItems = { sha256: string; bytes: number; last: Key; end: Key }

/** The rows of a span. With `kept`, a key stays if its four bytes from `at` on are a number in that range. */
export type Discarded = Span & { kept?: { at: number; from: number; to: number } }

/** The items of a span before the key `next`, and their sizes. At the end of the span, `next` is its `to`. */
export type Counted = { items: number; bytes: number; next: Key }

/** `isComplete` is true if the span has no further rows. */
export type ReadAhead = { rows: Row[]; isComplete: boolean }

/** Reads of one priority do not queue behind those of another. */
export type Priority = 'writes' | 'requests' | 'scans' | 'background'

export type Later<T> = T | Promise<T>

/** The compaction of a span needs room for a copy of the database, or for this much. */
export const SPAN_COMPACTION_BYTES = 2 * 1024 ** 3

/**
 * Keys that begin with the byte 0 or 0xFF belong to the engine. The rows of this span are read when a database is opened.
 */
export const RESIDENT: Span = { from: '\x01', to: '\x02' }

/**
 * Why a database makes its callers wait, although its disk may be well. With `queue`, other databases are being opened or
 * closed first. With `compaction`, the engine holds back writes until it has caught up.
 */
export type Holdup = 'queue' | 'compaction'

/** What the databases of an engine use together. `memory` and `budgets` are bytes. */
export type EngineUsage = {
  memory: { block_cache: number; write_buffers: number; uncommitted: number; file_indexes: number }
  budgets: { block_cache: number; write_buffers: number; uncommitted: number }
  open: { reading: number; writing: number }
  rangeThreads: number
  /** The databases whose holdup is `compaction`, and the number of times that this began. */
  stalled: number
  writeStalls: number
  backgroundErrors: number
}

export interface Engine {
  /**
   * Opens or creates a partition's database, and returns it with the rows of RESIDENT.
   * Errors: damage; FatalError if it is another partition's or too new; those of the disk.
   */
  open(path: string, partition: string): Promise<{ database: Database; resident: Row[] }>
  usage?(): EngineUsage
  /** Returns the time for which the uncached reads of requests now wait behind others. */
  readWaitMs?(): number
  /** Returns the number of uncached reads of single rows so far, and the sum of their durations. */
  readTimes?(): { count: number; ms: number }
  /** Ends the threads. All databases must be closed. */
  close(): Promise<void>
}

/** Any method may fail with damage or an error of the disk (../failure.ts). */
export interface Database {
  /** The approximate size of the files. */
  readonly bytes: number
  /** The part of `bytes` that is known to be garbage. */
  readonly garbageBytes: number
  /** The part of `bytes` in values that are stored apart from their keys. */
  readonly largeValueBytes: number
  /** Whether deleted keys slow down a span enough for `compactSlowSpan`. */
  readonly hasSlowSpan: boolean
  /** Whether `resume` should be awaited before a read. Otherwise the read opens the files on the calling thread. */
  readonly isSuspended: boolean
  /** Whether the files are being closed or opened anew. A read then fails as stalled, and `resume` waits. */
  readonly isBusy: boolean
  readonly holdup?: Holdup
  /** The databases of an engine share it. Without one, only the limits of each keyspace apply. */
  readonly layers?: LayerBudget

  /** `get` and `range` wait for the disk on the calling thread. A range must end before the next `write` begins. */
  get(key: Key): Buffer | undefined
  range(span: Span, priority?: Priority): Iterable<Row>
  /** Works like `range`, for a thread without requests that reads many rows once. */
  scan?(span: Span): Iterable<Row>
  /** Runs hashed-items.ts on another thread. */
  hashItems?(span: Span, maxBytes: number): Promise<HashedItems | undefined> | undefined
  /** Works like `get`, but returns a promise instead of waiting. */
  fetch(key: Key): Later<Buffer | undefined>
  /** Reads rows elsewhere. Returns undefined if `range` is unlikely to wait. */
  readAhead(extent: Extent, priority: Priority): Promise<ReadAhead> | undefined
  /** Whether so many reads are waiting that further ones should be refused. */
  isOverloaded(priority: Priority): boolean

  /**
   * Writes atomically, one call at a time. The changes survive the end of the process, but not yet a power cut. After a
   * failure they may have been written or not, and the next call must repeat them.
   */
  write(changes: Change[]): Promise<void>
  /** Syncs the earlier writes, so that the next checkpoint has less to sync at once. */
  sync(): Promise<void>
  /** Makes the earlier writes durable. From then on, `open` refuses files that lack them. */
  checkpoint(): Promise<void>
  /**
   * Frees the space of deleted and replaced values. If it `isThorough`, no byte of them remains, but it needs room for a
   * copy of the others. Otherwise it takes longer, and needs about a quarter of that. Closing the database ends it.
   */
  compact(isThorough: boolean): Promise<void>
  /** Removes the deleted keys of the slowest span. Returns false if it turns out not to be slow. */
  compactSlowSpan(): Promise<boolean>
  /** Creates a database at `to` that has all earlier writes, and perhaps later ones. It may be another partition's. */
  copy(to: string, partition?: string): Promise<void>

  /** Counts up to `limit` items. The values must be those of ../tables/item-table.ts. */
  count(span: Span, limit: number): Promise<Counted>
  /**
   * Deletes some of the next `limit` rows, and returns the key at which to continue, or the span's `to`. Nothing else may
   * write the deleted keys. It may run beside `write`, and survives whatever a later `write` survives.
   */
  discard(span: Discarded, limit: number): Promise<Key>
  /** Frees the space of the deleted rows in a span. It needs little room if the span has few other rows. */
  compactSpan(span: Span): Promise<void>

  /** Closes the files until their next use. It does nothing if reopening them would take long. */
  suspend(): Promise<void>
  resume(): Promise<void>
  close(): Promise<void>
}
