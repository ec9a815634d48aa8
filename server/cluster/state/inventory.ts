/**
 * What `tavola top` and `tavola support` read from the metadata, directly or through an API server. Only the records and
 * members listed here are copied, so that a new kind of record cannot leak items, keys, policies or tags into a report.
 */

import type { TableRecord } from '../../data/model/table.ts'
import type { EtcdSpace } from '../../ports/etcd/space.ts'
import { CONTROLLER, DOWN_NODES, DRAINS, LEADERS, NODES, PLACEMENTS, TABLES } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { partitionIds } from './tables/table-partitions.ts'

const COPIED_PREFIXES = [CONTROLLER, NODES, DOWN_NODES, DRAINS, PLACEMENTS, LEADERS]

export type TableSummary = ReturnType<typeof summaryOf>

export type Inventory = {
  /** The tables of all accounts in the region. */
  tables: TableSummary[]
  records: Record<string, unknown>
  etcd?: EtcdSpace
}

/** Errors: MetadataUnavailable. */
export async function readInventory(metadata: Pick<Metadata, 'list' | 'space'>, region: string): Promise<Inventory> {
  const [tables, records, etcd] = await Promise.all([
    metadata.list(TABLES),
    Promise.all(COPIED_PREFIXES.map(prefix => metadata.list(prefix))),
    // The records are worth having without the size.
    metadata.space?.().catch(() => undefined),
  ])
  return {
    tables: tables.flatMap(({ key, value }) => {
      const [, account, tableRegion] = key.split('/')
      return tableRegion === region ? summaryOf(account!, JSON.parse(value) as TableRecord) : []
    }),
    records: Object.fromEntries(records.flat().map(({ key, value }) => [key, JSON.parse(value)])),
    etcd,
  }
}

function summaryOf(account: string, table: TableRecord) {
  const { id, name, status, billingMode, throughput, schemaVersion } = table
  return {
    account,
    id,
    name,
    status,
    billingMode,
    throughput,
    schemaVersion,
    partitions: table.partitions.length,
    /** The partitions of the table and of its indexes. */
    partitionIds: partitionIds(table),
    globalIndexes: table.globalIndexes.map(({ name, status, backfilling }) => ({ name, status, backfilling })),
    reshardingPhase: table.resharding?.phase,
    streamViewType: table.stream?.viewType,
    pointInTimeRecovery: table.pointInTimeRecovery !== undefined,
    contributorInsights: Boolean(table.contributorInsights),
  }
}
