/** ItemCollectionMetrics: the size of all items under one partition key, in tables with local indexes. */
import type { Database } from '../../../cluster/state/database.ts'
import { hashOfRow, rowKey } from '../../../data/codec/key.ts'
import { tableSchema } from '../../../data/expression/table-schema.ts'
import { getOwn, type Item } from '../../../data/model/item.ts'
import { slicesBetween } from '../../../data/model/slices.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { decimal } from './consumed.ts'
import { spliceList, spliceMap } from './splice.ts'

export type CollectionReport = 'SIZE' | 'NONE'

const GIGABYTE = 2 ** 30

/**
 * Returns the ItemCollectionMetrics for the collection of `item`. The upper bound is the size of its partition with
 * local indexes, in whole gigabytes. This range is always correct and costs one call to the leader.
 */
export async function collectionMetrics({ tables }: Database, table: TableRecord, item: Item): Promise<string> {
  const { key } = tableSchema(table)
  const row = hashOfRow(rowKey(key, item))
  const partitions = slicesBetween(table.partitions, row, row)
  const statistics = await tables.statistics({ ...table, partitions, globalIndexes: [] })
  let { bytes } = statistics.table
  for (const index of table.localIndexes) bytes += getOwn(statistics.indexes, index.name)?.bytes ?? 0
  const gigabytes = Math.max(1, Math.ceil(bytes / GIGABYTE))
  const { name } = key.hash[0]!
  const hash = `{${JSON.stringify(name)}:${JSON.stringify(getOwn(item, name))}}`
  return `{"ItemCollectionKey":${hash},"SizeEstimateRangeGB":[0.0,${decimal(gigabytes)}]}`
}

/** Returns the metrics of each written item collection by table, or undefined if no table has local indexes. */
export async function metricsByTable(
  cluster: Database,
  written: { table: TableRecord; item: Item }[],
): Promise<string | undefined> {
  const collected = written.filter(({ table }) => table.localIndexes.length > 0)
  if (collected.length === 0) return undefined
  const metrics = await Promise.all(
    collected.map(async ({ table, item }) => ({ table, text: await collectionMetrics(cluster, table, item) })),
  )
  const byTable = Map.groupBy(metrics, ({ table }) => table.name)
  return spliceMap([...byTable].map(([name, all]) => [name, spliceList([...new Set(all.map(({ text }) => text))])]))
}
