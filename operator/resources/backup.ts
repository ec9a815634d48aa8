/** The custom resources Backup, ScheduledBackup and RestoreRehearsal. */

import type { Kind } from '../kube/kinds.ts'
import type { Condition, KubeObject, Observed } from '../kube/objects.ts'
import type { BackupSpec, RestoreRehearsalSpec, ScheduledBackupSpec } from './specs.ts'
import { API_VERSION, type JobProgress } from './table.ts'

export type Backup = KubeObject & { spec: BackupSpec; status?: BackupStatus }

export type BackupStatus = {
  observedGeneration?: number
  conditions?: Condition[]
  backupStatus?: string
  backupArn?: string
  backupSizeBytes?: number
  backupCreationDateTime?: string
  tableArn?: string
  tableId?: string
  progress?: JobProgress
}

export type ScheduledBackup = KubeObject & { spec: ScheduledBackupSpec; status?: ScheduledBackupStatus }
export type Retention = NonNullable<ScheduledBackupSpec['retention']>

export type ScheduledBackupStatus = {
  observedGeneration?: number
  conditions?: Condition[]
  lastScheduleTime?: string
  nextScheduleTime?: string
  lastBackup?: string
  kept?: number
}

export type RestoreRehearsal = KubeObject & {
  spec: RestoreRehearsalSpec
  status?: Observed & { current?: RehearsalRun; last?: RehearsalResult; progress?: JobProgress }
}

/** `table` is the name of the temporary Table, and `generation` that of the spec for which the run began. */
export type RehearsalRun = { backup: string; table: string; startTime: string; generation: number }

export type Verdict = { passed: boolean; message: string; expectedItems?: number; restoredItems?: number }
export type RehearsalResult = RehearsalRun & Verdict & { seconds: number }

export const BACKUPS: Kind<Backup> = { apiVersion: API_VERSION, kind: 'Backup', plural: 'backups' }
export const SCHEDULED_BACKUPS: Kind<ScheduledBackup> = {
  apiVersion: API_VERSION,
  kind: 'ScheduledBackup',
  plural: 'scheduledbackups',
}
export const RESTORE_REHEARSALS: Kind<RestoreRehearsal> = {
  apiVersion: API_VERSION,
  kind: 'RestoreRehearsal',
  plural: 'restorerehearsals',
}

export function isAvailable({ status }: Backup): boolean {
  return status?.backupStatus === 'AVAILABLE'
}
