/** Builds the request of a TableRestore, decides whether it may start, and builds its status. Pure. */
import { createHash } from 'node:crypto'
import {
  hasEnded,
  type RestorePhase,
  type RevertOperation,
  type TableRestore,
  type TableRestoreStatus,
} from '../resources/table-restore.ts'
import { isFuture } from './clock-skew.ts'
import { type Finding, timeOf } from './conditions.ts'
import { progressOf } from './progress.ts'

const MAX_LEAD_HOURS = 24
const HOUR_MS = 3_600_000

const PHASES = {
  CANCELLING: 'Cancelling',
  COMPLETED: 'Completed',
  COMPLETED_WITH_ERRORS: 'Incomplete',
  CANCELLED: 'Cancelled',
  FAILED: 'Failed',
} as const

/**
 * The token leaves out the UID and the name, so a resource that is created again or renamed finds its earlier run. Later
 * releases must derive the same token from the same spec.
 */
export function clientTokenOf({ metadata, spec: { table, startBefore, revert } }: TableRestore): string {
  const identity = [
    [metadata.namespace, table, revert.onConflict, revert.maxWriteRequestUnits],
    [startBefore, revert.from, revert.to].map(Date.parse),
    [revert.eventNames?.toSorted(), revert.filterExpression, revert.expressionAttributeValues],
    Object.entries(revert.expressionAttributeNames ?? {}).sort(),
  ]
  return createHash('sha256').update(JSON.stringify(identity)).digest('hex')
}

/** Returns the input of StartBulkRevertItems for a resource that `refused` has let pass. */
export function revertRequest(restore: TableRestore, TableName: string): object {
  const { revert } = restore.spec
  return {
    TableName,
    ClientToken: clientTokenOf(restore),
    RevertFromTime: Date.parse(revert.from) / 1000,
    RevertToTime: Date.parse(revert.to) / 1000,
    EventNames: revert.eventNames?.toSorted(),
    FilterExpression: revert.filterExpression,
    ExpressionAttributeNames: revert.expressionAttributeNames,
    ExpressionAttributeValues: revert.expressionAttributeValues && JSON.parse(revert.expressionAttributeValues),
    OnConflict: revert.onConflict.toUpperCase(),
    MaxWriteRequestUnits: revert.maxWriteRequestUnits,
  }
}

export function failed(reason: string, message: string): TableRestoreStatus {
  return { phase: 'Failed', failure: { reason, message } }
}

/** Returns the final status of a resource that must never start. */
export function refused({ spec: { startBefore, revert } }: TableRestore, now: number): TableRestoreStatus | undefined {
  const leadMs = Date.parse(startBefore) - now
  if (!(leadMs > 0)) return { phase: 'Expired' }
  const invalid = (problem: string) => failed('InvalidSpec', `${problem} Nothing was changed.`)
  if (leadMs > MAX_LEAD_HOURS * HOUR_MS)
    return invalid(`startBefore was more than ${MAX_LEAD_HOURS} hours ahead at ${timeOf(now)}.`)
  if (isFuture(Date.parse(revert.to), now)) return invalid(`revert.to was still in the future at ${timeOf(now)}.`)
  try {
    JSON.parse(revert.expressionAttributeValues ?? '{}')
  } catch (error) {
    return invalid(`revert.expressionAttributeValues is not JSON: ${(error as Error).message}.`)
  }
  return undefined
}

/** Returns `before` while its figures are recent, because every change is a write to Kubernetes. */
export function statusOf(operation: RevertOperation, before: TableRestoreStatus, now: number): TableRestoreStatus {
  const { BulkOperationStatus: state, Revert: revert, FailureCode, FailureMessage } = operation
  const { ChangedItemCounts: counts, UndoFromTime, UndoToTime } = revert
  const phase: RestorePhase = state === 'IN_PROGRESS' ? (counts ? 'Writing' : 'Collecting') : PHASES[state]
  const job = hasEnded({ phase }) ? undefined : { progress: finishedShare(operation), remainingMs: null }
  const progress = progressOf(job, phase === before.phase ? before.progress : undefined, now)
  if (progress && progress === before.progress) return before
  return {
    phase,
    ...(phase === 'Failed' && failed('RevertFailed', `The revert failed with ${FailureCode}: ${FailureMessage}`)),
    tableId: operation.TableDetails[0]!.TableId,
    bulkOperationArn: operation.BulkOperationArn,
    startTime: timeOf(operation.StartTime * 1000),
    endTime: operation.EndTime === undefined ? undefined : timeOf(operation.EndTime * 1000),
    progress,
    changes: counts && { inserted: counts.INSERT, modified: counts.MODIFY, removed: counts.REMOVE },
    items: {
      processed: operation.ProcessedItemCount,
      reverted: revert.RevertedItemCount,
      merged: revert.MergedItemCount,
      overwritten: revert.OverwrittenItemCount,
      unchanged: revert.UnchangedItemCount,
      expired: revert.ExpiredItemCount,
      skipped: revert.SkippedItemCount,
    },
    undo: UndoFromTime && UndoToTime ? { from: exactTime(UndoFromTime), to: exactTime(UndoToTime) } : undefined,
  }
}

/** Returns the Ready condition. It depends only on the other fields, so it returns after a standstill has replaced it. */
export function readyOf({ spec }: TableRestore, status: TableRestoreStatus): Finding {
  const { phase = 'Pending', failure, items, undo } = status
  const processed = items?.processed ?? 0
  const messages: Record<RestorePhase, string | undefined> = {
    Pending: 'The revert has not started.',
    Collecting: 'The changes of the period are being collected.',
    Writing: 'The items are being put back.',
    Cancelling: 'The revert is being cancelled.',
    Completed: processed > 0 ? 'The revert is complete.' : 'The period has no selected change, so nothing was written.',
    Incomplete: `The revert skipped ${items?.skipped} of ${processed} items. The console and ListBulkRevertItems list them.`,
    Cancelled: `The revert was cancelled after ${processed} items. What it has written stays.`,
    Failed: failure?.message,
    Expired: `The revert did not start before ${spec.startBefore}, so this resource changes nothing. Delete it.`,
  }
  const undoing = undo ? ` To undo it, revert from ${undo.from} to ${undo.to}.` : ''
  return { status: phase === 'Completed', reason: failure?.reason ?? phase, message: messages[phase] + undoing }
}

function finishedShare({
  Revert: { CollectedPercent, ChangedItemCounts },
  ProcessedItemCount,
}: RevertOperation): number {
  if (!ChangedItemCounts) return CollectedPercent / 200
  const { INSERT, MODIFY, REMOVE } = ChangedItemCounts
  return 0.5 + ProcessedItemCount / Math.max(1, INSERT + MODIFY + REMOVE) / 2
}

/** The milliseconds are kept, because a rounded period would select other writes. */
function exactTime(seconds: number): string {
  return new Date(Math.round(seconds * 1000)).toISOString()
}
