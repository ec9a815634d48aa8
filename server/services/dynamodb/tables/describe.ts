/**
 * Converts a table record to the API's TableDescription. `tavola load` reads such descriptions and warns of unknown
 * members, so a new member also belongs in `DEFINITION_LAYOUT` (tools/transfer/files/definition.ts).
 */

import type { TableStatistics } from '../../../cluster/state/database.ts'
import { indexArn, streamArn, tableArn } from '../../../data/model/arn.ts'
import { getOwn } from '../../../data/model/item.ts'
import { collect, PLAIN_SETTINGS, type SimpleRequest } from '../../../data/model/simple-settings.ts'
import type {
  GlobalIndexRecord,
  LocalIndexRecord,
  ProvisionedThroughput,
  TableRecord,
  WarmThroughput,
} from '../../../data/model/table.ts'
import { isRestoring, secondaryIndexesOf, vectorIndexesOf } from '../../../data/model/table.ts'
import type { Call } from '../../../gateway/operation.ts'
import { describeGroup, isChangingRegions } from '../global-tables/describe.ts'
import { describeEncryption, describeStatus } from './encryption.ts'
import { SECOND, since, startOfDay } from './limits.ts'
import { sortedProjection } from './projection.ts'
import type { CreateRequest, WarmRequest } from './request.ts'
import { vectorIndexInfo } from './vector-indexes.ts'

const EMPTY: TableStatistics['table'] = { items: 0, bytes: 0 }
const NOTHING_YET: TableStatistics = { table: EMPTY, indexes: {} }

export type ShownTable = TableRecord & {
  /** This setting is shown as UPDATING while the table stays ACTIVE. */
  inProgress?: 'ENCRYPTION' | 'WARM_THROUGHPUT'
  /** The global indexes whose warm throughput is shown as UPDATING. */
  warmingIndexes?: string[]
}

/** Describes the table with its current sizes. */
export async function describeLive(table: ShownTable, call: Call) {
  const hasRows = table.status === 'ACTIVE' || table.status === 'UPDATING'
  return describe(table, call, hasRows ? await call.database.tables.statistics(table) : NOTHING_YET)
}

/** Describes the table. Without `statistics`, all sizes are zero. */
export function describe(table: ShownTable, call: Call, statistics: TableStatistics = NOTHING_YET) {
  const now = call.database.now()
  return {
    TableName: table.name,
    TableArn: tableArn(call, table.name),
    TableId: table.id,
    TableStatus: describeStatus(
      table.status === 'ACTIVE' && isChangingRegions(table) ? { ...table, status: 'UPDATING' } : table,
      call,
    ),
    CreationDateTime: seconds(table.createdAt),
    AttributeDefinitions: table.attributeDefinitions.toSorted((a, b) => (a.AttributeName < b.AttributeName ? -1 : 1)),
    KeySchema: table.keySchema,
    TableSizeBytes: statistics.table.bytes,
    ItemCount: statistics.table.items,
    LocalSecondaryIndexes: some(table.localIndexes, index => describeIndex(index, table, call, statistics)),
    GlobalSecondaryIndexes: some(secondaryIndexesOf(table), index =>
      describeGlobal(index, table, call, statistics, now),
    ),
    VectorIndexes: some(vectorIndexesOf(table), index => describeVectors(index, table, call, statistics)),
    BillingModeSummary: billingModeSummary(table),
    ProvisionedThroughput: describeThroughput(table.throughput, now),
    OnDemandThroughput: table.onDemandThroughput,
    WarmThroughput: describeWarmThroughput(table.warmThroughput, table.status, table.inProgress === 'WARM_THROUGHPUT'),
    ...describeStream(table, call),
    SSEDescription: describeEncryption(table, table.inProgress === 'ENCRYPTION', call),
    TableClassSummary: table.tableClass && {
      TableClass: table.tableClass.class,
      LastUpdateDateTime: seconds(table.tableClass.lastUpdate),
    },
    ...collect<SimpleRequest>(PLAIN_SETTINGS, 'member', ({ name, initial }) => table[name] ?? initial),
    RestoreSummary: describeRestore(table),
    GlobalTableSettingsReplicationMode: table.replicationMode === 'ENABLED' ? 'ENABLED' : undefined,
    ...describeGroup(table, call),
  }
}

/** The response of CreateTable shows only the warm throughput that the request asked for. */
export function describeCreated(table: TableRecord, request: CreateRequest, call: Call): object {
  const description = describe(table, call)
  return {
    ...description,
    WarmThroughput: describeRequestedWarmth(request.WarmThroughput),
    GlobalSecondaryIndexes: description.GlobalSecondaryIndexes?.map((index, i) => ({
      ...index,
      WarmThroughput: describeRequestedWarmth(request.GlobalSecondaryIndexes?.[i]?.WarmThroughput),
    })),
  }
}

function describeRequestedWarmth(requested: WarmRequest | undefined) {
  if (requested?.ReadUnitsPerSecond === undefined && requested?.WriteUnitsPerSecond === undefined) return undefined
  return { ...requested, Status: 'UPDATING' }
}

/** The response of DeleteTable omits the schema, the creation date, the warm throughput and past changes of throughput. */
export function describeDeleted(table: TableRecord, call: Call): object {
  const description = describe(table, call)
  return {
    ...description,
    ProvisionedThroughput: {
      ...description.ProvisionedThroughput,
      LastIncreaseDateTime: undefined,
      LastDecreaseDateTime: undefined,
      NumberOfDecreasesToday: 0,
    },
    CreationDateTime: undefined,
    AttributeDefinitions: undefined,
    KeySchema: undefined,
    LocalSecondaryIndexes: undefined,
    GlobalSecondaryIndexes: undefined,
    VectorIndexes: undefined,
    WarmThroughput: undefined,
  }
}

function describeIndex(index: LocalIndexRecord, table: TableRecord, call: Call, { indexes }: TableStatistics) {
  const { items, bytes } = getOwn(indexes, index.name) ?? EMPTY
  return {
    IndexName: index.name,
    IndexArn: indexArn(call, table.name, index.name),
    KeySchema: index.keySchema,
    Projection: sortedProjection(index.projection),
    IndexSizeBytes: bytes,
    ItemCount: items,
  }
}

function describeGlobal(
  index: GlobalIndexRecord,
  table: ShownTable,
  call: Call,
  statistics: TableStatistics,
  now: number,
) {
  return {
    ...describeIndex(index, table, call, statistics),
    IndexStatus: index.status,
    Backfilling: index.status === 'CREATING' ? index.backfilling : undefined,
    ProvisionedThroughput: describeThroughput(index.throughput, now),
    OnDemandThroughput: index.onDemandThroughput,
    WarmThroughput: describeWarmThroughput(
      index.warmThroughput,
      index.status,
      table.warmingIndexes?.includes(index.name),
    ),
  }
}

function describeVectors(index: GlobalIndexRecord, table: TableRecord, call: Call, statistics: TableStatistics) {
  const { KeySchema: _, ...common } = describeIndex(index, table, call, statistics)
  return {
    ...common,
    ...vectorIndexInfo(index),
    IndexStatus: index.status,
    Backfilling: index.status === 'CREATING' ? index.backfilling : undefined,
  }
}

function describeThroughput(throughput: ProvisionedThroughput, now: number) {
  return {
    LastIncreaseDateTime: seconds(throughput.lastIncrease),
    LastDecreaseDateTime: seconds(throughput.lastDecrease),
    NumberOfDecreasesToday: since(throughput.decreases, startOfDay(now)).length,
    ReadCapacityUnits: throughput.read,
    WriteCapacityUnits: throughput.write,
  }
}

/** `status` is the status of the table or index, which has no warm throughput until it is created. */
function describeWarmThroughput({ read, write }: WarmThroughput, status: string, isRising = false) {
  if (status === 'CREATING') return undefined
  const settled = status === 'DELETING' ? status : 'ACTIVE'
  return {
    ReadUnitsPerSecond: read,
    WriteUnitsPerSecond: write,
    Status: isRising ? 'UPDATING' : settled,
  }
}

function billingModeSummary({ status, billingMode, lastUpdateToPayPerRequest }: TableRecord) {
  if (lastUpdateToPayPerRequest === undefined && billingMode === 'PROVISIONED') return undefined
  if (status === 'CREATING') return { BillingMode: billingMode }
  return { BillingMode: billingMode, LastUpdateToPayPerRequestDateTime: seconds(lastUpdateToPayPerRequest) }
}

/** RestoreSummary is present only while the restore runs. */
function describeRestore({ filling }: TableRecord) {
  if (!isRestoring(filling)) return undefined
  return {
    SourceBackupArn: filling.kind === 'backup' ? filling.backupArn : undefined,
    SourceTableArn: filling.tableArn,
    RestoreDateTime: seconds(filling.time),
    RestoreInProgress: true,
  }
}

function describeStream({ name, stream, latestStreamLabel }: TableRecord, call: Call) {
  return {
    StreamSpecification: stream && { StreamEnabled: true, StreamViewType: stream.viewType },
    LatestStreamLabel: latestStreamLabel,
    LatestStreamArn: latestStreamLabel && streamArn(call, name, latestStreamLabel),
  }
}

function seconds(time: number | undefined): number | undefined {
  return time === undefined ? undefined : time / SECOND
}

/** Maps a list, or returns undefined for an empty one, which descriptions omit. */
function some<T, R>(list: T[], describeOne: (element: T) => R): R[] | undefined {
  return list.length === 0 ? undefined : list.map(describeOne)
}
