/** The interface that API handlers use: tables by name and items by key. It hides partitions and storage nodes. */

import type { KeyRange } from '../../data/codec/range.ts'
import type { View } from '../../data/expression/view.ts'
import type { DynamoError } from '../../data/model/errors.ts'
import type { GlobalIndexRecord, TableRecord } from '../../data/model/table.ts'
import type { CheckCommand, Image, Page, WriteCommand, WriteOutcome } from '../../engine/partition/command.ts'
import type { Neighbour, SearchRequest } from '../../engine/partition/vector-search.ts'
import type { RowStatistics } from '../../engine/store/rows.ts'
import type { DataKey } from '../../ports/encryption/data-key.ts'
import type { TableKeys } from '../../ports/encryption/table-keys.ts'

export type TableStatistics = {
  table: RowStatistics
  /** The statistics of local and global indexes, by index name. */
  indexes: Record<string, RowStatistics>
  /** This is set while a partition has rows that its global indexes have not received yet. */
  indexesLag?: true
}

/** Returns the changed table record, or throws a DynamoError to refuse the change. It runs again after a conflict. */
export type TableChange = (current: TableRecord, now: number) => TableRecord

/** `read` and `write` are for the whole account, and `table` for each table and global index. */
export type UnitQuotas = { read?: number; write?: number; table?: number }

/** The table catalog. `find` and `list` answer from a cache of the metadata. */
export interface Tables {
  /** Returns the cached record, whatever its status. */
  find(name: string): TableRecord | undefined
  /** Reads the record from the metadata, bypassing the cache. Errors: MetadataUnavailable. */
  latest(name: string): Promise<TableRecord | undefined>
  /** Updates the cached record if the metadata answers in time. Returns whether the cache changed. */
  refresh(name: string): Promise<boolean>
  /** Returns all table names in UTF-8 byte order. */
  list(): string[]
  /** Returns the cached records in no particular order. Callers use `allRecords`. */
  records?(): readonly TableRecord[]
  /**
   * Registers a table in status CREATING and assigns its partitions. Resolves with the registered record when the table
   * is ACTIVE, or after a short wait. With `keySecret`, it hides its partition keys like the table that has this secret.
   * Errors: ResourceInUseException.
   */
  create(record: TableRecord, keySecret?: DataKey): Promise<TableRecord>
  /**
   * Changes the record. A global index added with status CREATING is built and backfilled in the background, one set to
   * DELETING is removed; a record left in status UPDATING turns ACTIVE when there is nothing left to do. Resolves like
   * `create`, with the record as the change returned it. Errors: ResourceNotFoundException of the control plane, or what
   * `change` throws.
   */
  change(name: string, change: TableChange): Promise<TableRecord>
  /** Sets DELETING, then drops the table and its data. Resolves like `create`. `check` may throw to refuse. */
  delete(name: string, check: (current: TableRecord) => void): Promise<TableRecord>
  statistics(table: TableRecord): Promise<TableStatistics>
  /** Returns the account's quotas of units. Without this method, DynamoDB's defaults apply. */
  unitQuotas?(): UnitQuotas
  /** Checks the quotas for a table that a background task is about to create. Errors: LimitExceededException. */
  reserve?(record: TableRecord): Promise<void>
}

/** Returns the cached records of all tables in no particular order. */
export function allRecords(tables: Pick<Tables, 'find' | 'list' | 'records'>): readonly TableRecord[] {
  return tables.records?.() ?? tables.list().flatMap(name => tables.find(name) ?? [])
}

/**
 * Reads and writes items in the partitions that hold them. `table` must come from `Tables.find`. A read that
 * `continues` a page is charged but never refused for lack of capacity, because a page is admitted as a whole.
 */
export interface Items {
  get(table: TableRecord, key: Buffer, consistent: boolean, continues?: boolean): Promise<Image | undefined>
  write(table: TableRecord, command: WriteCommand): Promise<WriteOutcome>
  /**
   * Reads one page of a table or index in key order, across partitions. The page ends at `limit` rows or with the row
   * that exceeds `maxBytes`.
   */
  range(
    table: TableRecord,
    target: RangeTarget,
    request: RangePage,
    consistent: boolean,
    continues?: boolean,
  ): Promise<Page>
  /** Searches the partitions of a vector index that hold any of the hashes. The nearest item comes first. */
  search(table: TableRecord, index: GlobalIndexRecord, hashes: Hashes, request: SearchRequest): Promise<Neighbour[]>
  /** The gets and writes that `start` makes before it returns are sent in one call to each partition. */
  together<T>(start: () => T): T
}

/** The hashes of rows, `from` inclusive and `to` exclusive. */
export type Hashes = { from: number; to: number }

export type RangeTarget = { localIndex: string } | { globalIndex: GlobalIndexRecord } | undefined

export type RangePage = KeyRange & {
  after?: Buffer
  reverse?: boolean
  limit?: number
  maxBytes: number
  /** The caller needs only the rows' JSON, so the page may return it as one concatenated text. */
  splice?: boolean
  /** The caller needs only what this view shows, so the page may return that in one piece. It excludes `splice`. */
  view?: View
}

export type TransactAction = {
  table: TableRecord
  command: WriteCommand | CheckCommand
  /** The transaction uses up its client token and then fails with this error, without running any action. */
  refusal?: DynamoError
}

export type TransactToken = {
  token: string
  /** The hash of the request's actions as they are written. */
  request: string
  /** The hash of what the actions do. A retry matches if either hash is the same. */
  meaning?: string
  /** The other parameters that a retry must repeat. */
  options?: string
  /** The caller's account, if the tables belong to another. */
  guest?: string
}

/** Reads and writes items of several tables and partitions atomically. `table` must come from `Tables.find`. */
export interface Transactions {
  /**
   * Applies all actions or none. Each action must be on a different item. The outcomes carry the units of single
   * requests; the caller doubles them. If the token's transaction was applied before, `replayed` is true and the units
   * are those of reading the items.
   * Errors: TransactionCanceledException, TransactionInProgressException, IdempotentParameterMismatchException,
   * ThrottlingException, ResourceNotFoundException.
   */
  write(actions: TransactAction[], token?: TransactToken): Promise<{ outcomes: WriteOutcome[]; replayed: boolean }>
  /** Returns the items in the order of `gets`. Errors: TransactionCanceledException, ResourceNotFoundException. */
  read(gets: { table: TableRecord; key: Buffer }[]): Promise<(Image | undefined)[]>
}

export interface Database {
  readonly tables: Tables
  readonly items: Items
  readonly transactions: Transactions
  readonly encryption?: TableKeys
  /** An open single process stands in for DynamoDB in tests, so it accepts encryption settings without a key. */
  readonly isStandIn?: boolean
  /** Returns the wall clock in epoch milliseconds. */
  now(): number
  /** Returns a random UUID. */
  uuid(): string
  /** Runs `task` in a later turn of the event loop, like `Clock.soon`. */
  soon(task: () => void): void
}
