/** The requests and descriptions of reverts. Times are seconds since the epoch. */
import { parseJson } from '../../server/data/model/json.ts'
import type { FormValues, Item } from './types.ts'
import { parseZonedTime, zonedTime } from './zoned-time.ts'

export const EVENTS = { INSERT: 'Inserted', MODIFY: 'Modified', REMOVE: 'Deleted' }
export type EventName = keyof typeof EVENTS
export const EVENT_NAMES = Object.keys(EVENTS) as EventName[]

export type OnConflict = 'SKIP' | 'MERGE' | 'OVERWRITE'

export type RevertOperation = {
  BulkOperationArn: string
  BulkOperationStatus: 'IN_PROGRESS' | 'CANCELLING' | 'COMPLETED' | 'COMPLETED_WITH_ERRORS' | 'CANCELLED' | 'FAILED'
  StartTime: number
  TableDetails: { TableName: string; TableId: string }[]
  FailureMessage?: string
  ProcessedItemCount: number
  Revert: {
    RevertFromTime: number
    RevertToTime: number
    OnConflict: OnConflict
    DryRun: boolean
    CollectedPercent: number
    ChangedItemCounts?: Record<EventName, number>
    RevertedItemCount: number
    MergedItemCount: number
    OverwrittenItemCount: number
    UnchangedItemCount: number
    ExpiredItemCount: number
    SkippedItemCount: number
    UndoFromTime?: number
    UndoToTime?: number
  }
}

/** `Before` and `After` have only the attributes that differ, and are both absent if those are large. */
export type Sample = { EventName: EventName; Key: Item; Before?: Item; After?: Item }
export type SkippedItem = { EventName: EventName; Key: Item; Reason: string; Message: string }

/** The values with which the form begins. */
export const NEW_REVERT: FormValues = { INSERT: 'on', MODIFY: 'on', REMOVE: 'on', onConflict: 'SKIP' }

/** Returns the members of StartBulkRevertItems that the form decides. Errors: a field is invalid. */
export function revertInput(values: FormValues): object {
  const RevertFromTime = parseZonedTime('From', values.from ?? '')
  const RevertToTime = values.to ? parseZonedTime('To', values.to) : undefined
  if (RevertToTime !== undefined && RevertToTime <= RevertFromTime)
    throw new Error('The period must end after it begins.')
  const EventNames = EVENT_NAMES.filter(name => values[name])
  if (EventNames.length === 0) throw new Error('Choose at least one kind of change.')
  return {
    RevertFromTime,
    RevertToTime,
    EventNames,
    FilterExpression: values.filter || undefined,
    ExpressionAttributeNames: jsonOf('Names in the filter', values.names),
    ExpressionAttributeValues: jsonOf('Values in the filter', values.values),
    OnConflict: values.onConflict,
    MaxWriteRequestUnits: values.units ? Number(values.units) : undefined,
  }
}

function jsonOf(label: string, text: string | undefined): object | undefined {
  try {
    return text ? parseJson<object>(text) : undefined
  } catch (error) {
    throw new Error(`${label}: ${(error as Error).message}`)
  }
}

/** Returns the values of the form that undoes a revert, if that has written anything. */
export function undoValues({ Revert: { UndoFromTime, UndoToTime } }: RevertOperation): FormValues | undefined {
  if (UndoFromTime === undefined || UndoToTime === undefined) return undefined
  return { ...NEW_REVERT, from: zonedTime(UndoFromTime), to: zonedTime(UndoToTime) }
}

export function periodOf({ Revert }: RevertOperation): string {
  return `${zonedTime(Revert.RevertFromTime)} to ${zonedTime(Revert.RevertToTime)}`
}

export function isRunning({ BulkOperationStatus }: RevertOperation): boolean {
  return BulkOperationStatus === 'IN_PROGRESS' || BulkOperationStatus === 'CANCELLING'
}

/** Returns the number of selected items, once they are collected. */
export function changedCount({ Revert: { ChangedItemCounts: counts } }: RevertOperation): number | undefined {
  return counts && counts.INSERT + counts.MODIFY + counts.REMOVE
}
