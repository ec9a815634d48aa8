/** What the requests about bulk operations share: their ARNs, their tables and their descriptions. */

import type { JobFailure } from '../../../cluster/jobs/account-jobs.ts'
import { checkAccount, parseArn } from '../../../data/model/arn.ts'
import { type DynamoError, resourceNotFound, validation } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Permission } from '../../../gateway/access/permission.ts'
import type { Resources } from '../../../gateway/permissions/resources.ts'
import { required, string, structure } from '../../../gateway/shape/shape.ts'
import { maybeStale } from '../../../gateway/stale-catalog.ts'
import { checkKeyAccess } from '../../dynamodb/tables/encryption.ts'
import { findForControl } from '../../dynamodb/tables/find.ts'
import { SECOND } from '../../dynamodb/tables/limits.ts'
import type { PutRecord } from '../bulk/puts/records.ts'
import { type BulkRecord, isRunning } from '../bulk/records.ts'
import { isRevert, type RevertRecord } from '../bulk/reverts/records.ts'
import type { BackupCall } from '../services.ts'
import { clientToken } from './transfer.ts'

type Place = Pick<BackupCall, 'region' | 'account'>

const KIND = 'bulk-operation/'
const CANCELLED: JobFailure = { code: 'RequestCancelled', message: 'The request was cancelled' }

export const BULK_ID = /^\d{14}-[0-9a-f]{8}$/

export const bulkOperationInput = structure({ BulkOperationArn: required(string({ min: 37, max: 1024 })) })

/** The token is stored in the metadata. */
export const bulkToken = required({ ...clientToken, max: 1024 })

export function startPermission(resources: Resources): Permission {
  return { action: 'dynamodb:StartBulkOperation', resource: resources.plain(bulkArn(resources, '*')) }
}

/** Returns a table that can be written. Errors: ResourceNotFoundException; those of `checkKeyAccess`. */
export function findForBulk(call: BackupCall, name: string): TableRecord {
  const table = findForControl(call, name)
  if (table.status === 'CREATING' || table.status === 'DELETING')
    throw maybeStale(table.name, resourceNotFound(`Requested resource not found: Table: ${table.name} not found`))
  checkKeyAccess(table, call)
  return table
}

function bulkArn({ region, account }: Place, id: string): string {
  return `arn:aws:dynamodb:${region}:${account}:${KIND}${id}`
}

/** Errors: ValidationException for a malformed ARN, AccessDeniedException for another account's. */
export function bulkIdOf(place: Place, text: string): string {
  const arn = parseArn(text)
  if (arn) checkAccount(place, arn)
  if (!arn?.resource.startsWith(KIND) || arn.region !== place.region) throw validation('Invalid Bulk operation ARN')
  const id = arn.resource.slice(KIND.length)
  if (!BULK_ID.test(id)) throw validation('Invalid Request: Bulk operation ARN is invalid')
  return id
}

export function noBulkOperation(arn: string): DynamoError {
  return resourceNotFound(`Bulk operation ${arn} does not exist`)
}

export function bulkSummary({ id, status, startedAt, endedAt }: BulkRecord, place: Place): object {
  return {
    BulkOperationArn: bulkArn(place, id),
    BulkOperationStatus: status,
    StartTime: startedAt / SECOND,
    EndTime: endedAt && endedAt / SECOND,
  }
}

export function describeBulk(record: BulkRecord, place: Place): object {
  const { parameters, checkpoint, status } = record
  const failure = status === 'CANCELLED' ? CANCELLED : status === 'FAILED' ? record.outcome!.failure : undefined
  return {
    ...bulkSummary(record, place),
    TableDetails: [{ TableName: parameters.tableName, TableId: record.tableId }],
    ClientToken: parameters.clientToken,
    MaxWriteRequestUnits: parameters.maxUnits,
    ProcessedItemCount: checkpoint.processed,
    FailedItemCount: checkpoint.failed,
    ...(isRevert(record) ? { Revert: describeRevert(record) } : describePut(record as PutRecord)),
    FailureCode: failure?.code,
    FailureMessage: failure?.message,
  }
}

function describePut(record: PutRecord): object {
  const { parameters, checkpoint, input } = record
  return {
    InputS3Configuration: parameters.input,
    OutputS3Configuration: parameters.output,
    PerformanceTier: parameters.tier,
    ProcessedInputBytes: input && checkpoint.inputBytes,
    TotalInputBytes: input?.bytes,
    BulkOperationUsage: isRunning(record) ? undefined : [usageOf(record)],
  }
}

function describeRevert(record: RevertRecord): object {
  const { parameters, period, collected, collectedShare = 0, checkpoint, firstTime, outcome } = record
  const { expired = 0, ...changed } = collected?.counts ?? {}
  const { reverted, merged, partlyMerged, overwritten } = checkpoint
  // A failure can have interrupted a batch whose writes are not counted.
  const mayHaveWritten = reverted + merged + partlyMerged + overwritten > 0 || outcome?.failure !== undefined
  const hasUndo = mayHaveWritten && firstTime !== undefined && outcome?.lastTime !== undefined
  return {
    RevertFromTime: period.from / SECOND,
    RevertToTime: period.to / SECOND,
    EventNames: parameters.events,
    OnConflict: parameters.onConflict,
    DryRun: parameters.isDryRun,
    CollectedPercent: Math.floor(100 * collectedShare),
    ChangedItemCounts: collected && changed,
    RevertedItemCount: reverted,
    MergedItemCount: merged,
    OverwrittenItemCount: overwritten,
    UnchangedItemCount: checkpoint.unchanged,
    ExpiredItemCount: expired,
    SkippedItemCount: checkpoint.failed,
    ...(hasUndo && { UndoFromTime: firstTime / SECOND, UndoToTime: (outcome.lastTime! + 1) / SECOND }),
  }
}

function usageOf({ parameters, checkpoint: { tableBytes }, outcome }: PutRecord): object {
  const { local, global, vector } = outcome!.usage
  const byName = (sums: typeof local) =>
    sums.length === 0 ? undefined : Object.fromEntries(sums.map(([name, BulkPutBytes]) => [name, { BulkPutBytes }]))
  return {
    TableName: parameters.tableName,
    BulkPutBytes: [...local, ...global].reduce((sum, [, bytes]) => sum + bytes, tableBytes),
    Table: { BulkPutBytes: tableBytes },
    LocalSecondaryIndexes: byName(local),
    GlobalSecondaryIndexes: byName(global),
    VectorIndexes:
      vector && Object.fromEntries(vector.map(([name, BulkPutVectorBytes]) => [name, { BulkPutVectorBytes }])),
  }
}
