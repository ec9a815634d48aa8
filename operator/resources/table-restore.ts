/** The custom resource TableRestore, and the bulk operation that it stands for. */

import type { Kind } from '../kube/kinds.ts'
import type { KubeObject, Observed } from '../kube/objects.ts'
import type { TableRestoreSpec } from './specs.ts'
import { API_VERSION, type JobProgress } from './table.ts'

export type TableRestore = KubeObject & { spec: TableRestoreSpec; status?: TableRestoreStatus }

const FINAL_PHASES = ['Completed', 'Incomplete', 'Cancelled', 'Failed', 'Expired'] as const

export type RestorePhase = 'Pending' | 'Collecting' | 'Writing' | 'Cancelling' | (typeof FINAL_PHASES)[number]

type Outcome = 'reverted' | 'merged' | 'overwritten' | 'unchanged' | 'expired' | 'skipped'

/** It has no keys or attributes of items, because those who may view resources need not be allowed to read the table. */
export type TableRestoreStatus = Observed & {
  phase?: RestorePhase
  failure?: { reason: string; message: string }
  tableId?: string
  bulkOperationArn?: string
  startTime?: string
  endTime?: string
  progress?: JobProgress
  changes?: { inserted: number; modified: number; removed: number }
  items?: Record<'processed' | Outcome, number>
  undo?: { from: string; to: string }
}

/** The members of a BulkOperationDescription that the operator reads. Times are epoch seconds. */
export type RevertOperation = {
  BulkOperationArn: string
  BulkOperationStatus: 'IN_PROGRESS' | 'CANCELLING' | 'COMPLETED' | 'COMPLETED_WITH_ERRORS' | 'CANCELLED' | 'FAILED'
  ClientToken: string
  StartTime: number
  EndTime?: number
  TableDetails: { TableId: string }[]
  FailureCode?: string
  FailureMessage?: string
  ProcessedItemCount: number
  Revert: {
    CollectedPercent: number
    ChangedItemCounts?: { INSERT: number; MODIFY: number; REMOVE: number }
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

export const TABLE_RESTORES: Kind<TableRestore> = {
  apiVersion: API_VERSION,
  kind: 'TableRestore',
  plural: 'tablerestores',
}

export function hasEnded({ phase }: TableRestoreStatus = {}): boolean {
  return FINAL_PHASES.some(final => final === phase)
}
