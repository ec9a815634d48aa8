/** Finds backups and converts their records to API responses. */

import { tableArn } from '../../../data/model/arn.ts'
import { dynamo } from '../../../data/model/errors.ts'
import type {
  GlobalIndexRecord,
  LocalIndexRecord,
  ProvisionedThroughput,
  TableRecord,
} from '../../../data/model/table.ts'
import { secondaryIndexesOf, vectorIndexesOf } from '../../../data/model/table.ts'
import { string } from '../../../gateway/shape/shape.ts'
import { claimsEncryption } from '../../dynamodb/tables/encryption.ts'
import { SECOND } from '../../dynamodb/tables/limits.ts'
import { sortedProjection } from '../../dynamodb/tables/projection.ts'
import { vectorIndexInfo } from '../../dynamodb/tables/vector-indexes.ts'
import type { BackupRecord } from '../records.ts'
import type { BackupCall } from '../services.ts'
import { jobArn, parseJobArn } from './arn.ts'

export const backupArn = string({ min: 37, max: 1024 })

/** Errors: ValidationException for a malformed ARN, BackupNotFoundException. */
export async function findBackup(call: BackupCall, arn: string): Promise<BackupRecord> {
  const { table, id } = parseJobArn(call, 'backup', arn)
  const record = await call.backup.backups.find(table, id)
  if (!record) throw dynamo('BackupNotFoundException', `Backup not found: ${arn}`)
  return record
}

export function arnOf(call: BackupCall, { table, id }: BackupRecord): string {
  return jobArn(call, table.name, 'backup', id)
}

export function backupDetails(record: BackupRecord, call: BackupCall, status: string = record.status): object {
  return {
    BackupArn: arnOf(call, record),
    BackupName: record.name,
    BackupSizeBytes: record.statistics.bytes,
    BackupStatus: status,
    BackupType: record.type,
    BackupCreationDateTime: record.createdAt / SECOND,
    BackupExpiryDateTime: record.expiresAt === undefined ? undefined : record.expiresAt / SECOND,
  }
}

export function backupSummary(record: BackupRecord, call: BackupCall): object {
  const { table } = record
  return {
    TableName: table.name,
    TableId: table.id,
    TableArn: tableArn(call, table.name),
    ...backupDetails(record, call),
  }
}

export function describeBackup(record: BackupRecord, call: BackupCall, status?: string): object {
  return {
    BackupDetails: backupDetails(record, call, status),
    SourceTableDetails: sourceDetails(record, call),
    SourceTableFeatureDetails: sourceFeatures(record.table, call),
  }
}

function sourceDetails({ table, statistics }: BackupRecord, call: BackupCall): object {
  return {
    TableName: table.name,
    TableId: table.id,
    TableArn: tableArn(call, table.name),
    TableSizeBytes: statistics.bytes,
    KeySchema: table.keySchema,
    TableCreationDateTime: table.createdAt / SECOND,
    ProvisionedThroughput: throughput(table.throughput),
    OnDemandThroughput: table.onDemandThroughput,
    ItemCount: statistics.items,
    BillingMode: table.billingMode,
  }
}

function sourceFeatures(table: TableRecord, call: BackupCall): object {
  const { localIndexes, stream, timeToLive } = table
  const sse = claimsEncryption(call) ? table.sse : undefined
  const globalIndexes = secondaryIndexesOf(table)
  const vectorIndexes = vectorIndexesOf(table)
  return {
    LocalSecondaryIndexes: localIndexes.length > 0 ? localIndexes.map(indexInfo) : undefined,
    GlobalSecondaryIndexes: globalIndexes.length > 0 ? globalIndexes.map(globalIndexInfo) : undefined,
    VectorIndexes: vectorIndexes.length > 0 ? vectorIndexes.map(vectorIndexInfo) : undefined,
    StreamDescription: stream && { StreamEnabled: true, StreamViewType: stream.viewType },
    TimeToLiveDescription: timeToLive?.enabled
      ? { TimeToLiveStatus: 'ENABLED', AttributeName: timeToLive.attribute }
      : undefined,
    SSEDescription: sse && { Status: 'ENABLED', SSEType: sse.type, KMSMasterKeyArn: sse.keyArn },
  }
}

function indexInfo({ name, keySchema, projection }: LocalIndexRecord) {
  return { IndexName: name, KeySchema: keySchema, Projection: sortedProjection(projection) }
}

function globalIndexInfo(index: GlobalIndexRecord) {
  return {
    ...indexInfo(index),
    ProvisionedThroughput: throughput(index.throughput),
    OnDemandThroughput: index.onDemandThroughput,
  }
}

function throughput({ read, write }: ProvisionedThroughput) {
  return { ReadCapacityUnits: read, WriteCapacityUnits: write }
}
