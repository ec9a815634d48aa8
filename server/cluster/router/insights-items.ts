/** Wraps `Items` to count the accessed keys of tables and indexes with contributor insights. */

import { readUnits } from '../../data/capacity/units.ts'
import { HASH_SIZE } from '../../data/codec/hash.ts'
import { revealed } from '../../data/codec/hidden.ts'
import { rowKey } from '../../data/codec/key.ts'
import { tableSchema } from '../../data/expression/table-schema.ts'
import { DynamoError } from '../../data/model/errors.ts'
import type { Item } from '../../data/model/item.ts'
import { parseJson } from '../../data/model/json.ts'
import type { KeySchema } from '../../data/model/schema.ts'
import type { ContributorInsights, TableRecord } from '../../data/model/table.ts'
import { THROTTLING_CODES, Throttled } from '../../data/model/throttling.ts'
import type { Image, Page, WriteCommand, WriteOutcome } from '../../engine/partition/command.ts'
import type { Items, RangePage, RangeTarget, TransactAction, Transactions } from '../state/database.ts'
import { type InsightsRecorder, type InsightsTarget, partitionEnd } from './contributor-insights.ts'

/** CloudWatch counts a write unit as three read units. */
const WRITE_WEIGHT = 3

/** Without insights, a request costs one additional check of its table record. */
export class InsightsItems implements Items {
  readonly #items: Items
  readonly #insights: InsightsRecorder

  constructor(items: Items, insights: InsightsRecorder) {
    this.#items = items
    this.#insights = insights
  }

  get(table: TableRecord, key: Buffer, consistent: boolean, continues?: boolean): Promise<Image | undefined> {
    const reading = this.#items.get(table, key, consistent, continues)
    const watched = tableInsightsTarget(table)
    if (watched === undefined) return reading
    const clear = watched.clearKey(key)
    return this.#watch(reading, watched, clear, image => {
      if (clear) this.#insights.accessed(watched, clear, readUnits(image?.size ?? 0, consistent))
    })
  }

  write(table: TableRecord, command: WriteCommand): Promise<WriteOutcome> {
    const writing = this.#items.write(table, command)
    const watched = tableInsightsTarget(table)
    if (watched === undefined) return writing
    const clear = watched.clearKey(command.key)
    return this.#watch(writing, watched, clear, ({ units }) => {
      if (clear) this.#insights.accessed(watched, clear, units.table * WRITE_WEIGHT)
    })
  }

  range(
    table: TableRecord,
    target: RangeTarget,
    request: RangePage,
    consistent: boolean,
    continues?: boolean,
  ): Promise<Page> {
    const watched =
      target && 'globalIndex' in target ? indexInsightsTarget(table, target.globalIndex.id) : tableInsightsTarget(table)
    if (watched === undefined) return this.#items.range(table, target, request, consistent, continues)
    // Rows are counted one by one.
    const reading = this.#items.range(
      table,
      target,
      { ...request, splice: false, view: undefined },
      consistent,
      continues,
    )
    // The range of a Query begins with a whole partition key, and that of a Scan with only a hash.
    const partition = request.from.length > HASH_SIZE ? partitionOf(watched, request.from) : undefined
    return this.#watch(reading, watched, partition, page => this.#countPage(watched, page, partition, consistent))
  }

  search(...parameters: Parameters<Items['search']>): ReturnType<Items['search']> {
    return this.#items.search(...parameters)
  }

  together<T>(start: () => T): T {
    return this.#items.together(start)
  }

  /** Assigns a page's units to its partition key, and to its rows in proportion to their sizes. */
  #countPage(watched: WatchedRows, page: Page, partition: Buffer | undefined, consistent: boolean): void {
    const units = readUnits(page.bytes, consistent)
    if (partition !== undefined) this.#insights.accessed(watched, partition, units)
    for (const { json, size } of page.rows) {
      const key = watched.keyOf(parseJson<Item>(json))
      const itemUnits = (units * size) / page.bytes
      if (partition === undefined) this.#insights.accessed(watched, key, itemUnits)
      else this.#insights.accessedItem(watched, key, itemUnits)
    }
  }

  /** `key` is counted if the request is throttled. */
  async #watch<T>(
    request: Promise<T>,
    watched: InsightsTarget,
    key: Buffer | undefined,
    count: (result: T) => void,
  ): Promise<T> {
    try {
      const result = await request
      count(result)
      return result
    } catch (error) {
      countThrottle(this.#insights, watched, error, key)
      throw error
    }
  }
}

/** Counts the keys of throttled transactions. */
export function insightsTransactions(transactions: Transactions, insights: InsightsRecorder): Transactions {
  const count = (error: unknown, parts: { table: TableRecord; key: Buffer }[]): never => {
    if (!(error instanceof Throttled)) throw error
    for (const { table, key } of parts) {
      const watched = error.concerns(table) ? tableInsightsTarget(table) : undefined
      countThrottle(insights, watched, error, watched?.clearKey(key))
    }
    throw error
  }
  const partOf = ({ table, command }: TransactAction) => ({ table, key: command.key })
  return {
    write: (actions, token) => transactions.write(actions, token).catch(error => count(error, actions.map(partOf))),
    read: gets => transactions.read(gets).catch(error => count(error, gets)),
  }
}

/** Counts the key and the reason if the error is a throttling error. */
export function countThrottle(
  insights: InsightsRecorder,
  watched: InsightsTarget | undefined,
  error: unknown,
  key?: Buffer,
): void {
  if (watched === undefined || !(error instanceof DynamoError) || !THROTTLING_CODES.has(error.code)) return
  if (key !== undefined) insights.throttled(watched, key)
  if (error instanceof Throttled) insights.throttledFor(watched, Buffer.from(error.reason))
}

/** `keyOf` encodes the key of a row. `clearKey` converts a request's key, unless that is no longer known. */
type WatchedRows = InsightsTarget & { keyOf(item: Item): Buffer; clearKey(key: Buffer): Buffer | undefined }

type WatchedSchema = { table: WatchedRows | undefined; indexes: Map<string, WatchedRows> }

const schemas = new WeakMap<TableRecord, WatchedSchema>()

/** Returns the targets of a table. They are computed once per version of its record. */
function watchedOf(table: TableRecord): WatchedSchema {
  let watched = schemas.get(table)
  if (watched === undefined) schemas.set(table, (watched = watchedSchema(table)))
  return watched
}

function watchedSchema(table: TableRecord): WatchedSchema {
  const watched: WatchedSchema = { table: undefined, indexes: new Map() }
  const schema = tableSchema(table)
  // All indexes share the table's memory of recent digests. It exists once the first request has unlocked the schema.
  const clearKey = (key: Buffer) => revealed(tableSchema(table).key, key)
  const target = (id: string, { hash, range }: KeySchema, insights: ContributorInsights): WatchedRows => {
    const key = { hash, range }
    return { id, key, insights, keyOf: item => rowKey(key, item), clearKey }
  }
  if (table.contributorInsights?.enabled) watched.table = target(table.id, schema.key, table.contributorInsights)
  for (const { id, contributorInsights: insights } of table.globalIndexes) {
    const index = schema.indexes.find(index => index.id === id)
    if (insights?.enabled && index) watched.indexes.set(id, target(id, index.key, insights))
  }
  return watched
}

/** Returns undefined if the table has no insights. */
export function tableInsightsTarget(table: TableRecord): WatchedRows | undefined {
  return table.contributorInsights?.enabled ? watchedOf(table).table : undefined
}

/** Returns undefined if the global index with this id has no insights. */
export function indexInsightsTarget(table: TableRecord, index: string): WatchedRows | undefined {
  return watchedOf(table).indexes.get(index)
}

function partitionOf({ key, clearKey }: WatchedRows, from: Buffer): Buffer | undefined {
  const clear = clearKey(from)
  return clear?.subarray(0, partitionEnd(key, clear))
}
