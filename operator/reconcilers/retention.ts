/**
 * Applies the retention of a schedule. The metadata keeps the retention, and the backups whose resources were deleted by
 * accident, so that backups still expire after their schedule or namespace is gone.
 */
import { ORPHANED_BACKUPS, RETENTIONS } from '../../server/ports/metadata/keys.ts'
import { isBusy, isMissing } from '../dataplane/api.ts'
import { partsOf } from '../kube/kinds.ts'
import { BACKUPS, type Backup, isAvailable, type Retention } from '../resources/backup.ts'
import { timeOf } from '../specs/conditions.ts'
import { expiredBackups } from '../specs/schedule.ts'
import { inNamespace } from './account.ts'
import { SKEW_REQUEUE_MS } from './clock-check.ts'
import type { Context } from './context.ts'
import { backupsOf, scheduleOf } from './schedule.ts'
import { refusalOf } from './succession.ts'

const RECHECK_MS = 3_600_000

/** Returns the keys of the schedules that the metadata knows, including deleted ones. Errors: MetadataUnavailable. */
export async function recordedSchedules({ metadata }: Context): Promise<string[]> {
  const entries = [...(await metadata.list(RETENTIONS)), ...(await metadata.list(ORPHANED_BACKUPS))]
  return entries.map(({ key }) => key.split('/').slice(1, 3).join('/'))
}

/** Leaves a scheduled backup to its retention when its resource goes. Errors: MetadataUnavailable. */
export async function recordOrphan(backup: Backup, arn: string, { metadata }: Context): Promise<void> {
  const schedule = scheduleOf(backup)
  if (schedule === undefined) return
  const key = `${ORPHANED_BACKUPS}${schedule}/${backup.metadata.uid}`
  await metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(arn) }] })
}

/** `key` names a schedule. Returns the requeue delay in milliseconds. Errors: KubeError; MetadataUnavailable; ApiError. */
export async function reconcileRetention(key: string, context: Context): Promise<number | undefined> {
  const { caches, client, clockCheck, metadata } = context
  const [namespace, name] = partsOf(key)
  // A backup is recorded as an orphan before its resource goes, so this order misses none.
  const backups = backupsOf({ metadata: { namespace, name } }, context)
  const orphans = await metadata.list(`${ORPHANED_BACKUPS}${key}/`)
  if (!caches.schedules.get(key) && backups.length + orphans.length === 0) {
    await metadata.commit({ guards: [], deletes: [RETENTIONS + key] })
    return undefined
  }
  const retention = await retentionOf(key, context)
  const { now, skew } = clockCheck.read()
  if (skew) return SKEW_REQUEUE_MS
  for (const backup of expiredBackups(backups, retention, now)) await client.delete(BACKUPS, backup)
  if (orphans.length > 0) await expireOrphans(orphans, backups, retention, now, await inNamespace(namespace, context))
  return RECHECK_MS
}

/** Returns the retention that the schedule has, or had when it was deleted. */
async function retentionOf(key: string, context: Context): Promise<Retention | undefined> {
  const { caches, metadata } = context
  const schedule = caches.schedules.get(key)
  const stored = (await metadata.get(RETENTIONS + key))?.value
  // A schedule in a new namespace must not shorten the life of its predecessor's backups.
  if (!schedule || (await refusalOf(partsOf(key)[0], context)))
    return stored === undefined ? undefined : JSON.parse(stored).retention
  const { retention } = schedule.spec
  const value = JSON.stringify({ retention })
  if (value !== stored) await metadata.commit({ guards: [], puts: [{ key: RETENTIONS + key, value }] })
  return retention
}

async function expireOrphans(
  entries: { key: string; value: string }[],
  backups: Backup[],
  retention: Retention | undefined,
  now: number,
  context: Context,
): Promise<void> {
  const { metadata } = context
  const keys = new Map<Backup, string>()
  for (const { key, value } of entries) {
    const orphan = await describeOrphan(JSON.parse(value), context)
    if (orphan) keys.set(orphan, key)
    else await metadata.commit({ guards: [], deletes: [key] })
  }
  // An orphan whose resource is still terminating must not count twice.
  const byArn = new Map([...backups.filter(isAvailable), ...keys.keys()].map(each => [each.status?.backupArn, each]))
  // The backups of a new, perhaps empty table must not displace those of the table that was lost.
  for (const ofTable of Map.groupBy(byArn.values(), ({ status }) => status?.tableId).values())
    for (const backup of expiredBackups(ofTable, retention, now)) {
      const key = keys.get(backup)
      if (key !== undefined && (await deleteBackup(backup.status!.backupArn!, context)))
        await metadata.commit({ guards: [], deletes: [key] })
    }
}

/** Returns false if the backup is in use. Errors: ApiError. */
export async function deleteBackup(arn: string, { api }: Context): Promise<boolean> {
  try {
    await api.call('DeleteBackup', { BackupArn: arn })
  } catch (error) {
    if (isBusy(error)) return false
    if (!isMissing(error)) throw error
  }
  return true
}

/** Returns the backup in the form of a resource, or undefined if it no longer exists. */
async function describeOrphan(backupArn: string, { api }: Context): Promise<Backup | undefined> {
  try {
    const { BackupDescription } = await api.call('DescribeBackup', { BackupArn: backupArn })
    const { BackupDetails: details, SourceTableDetails: source } = BackupDescription
    return {
      metadata: { name: details.BackupName, creationTimestamp: timeOf(details.BackupCreationDateTime * 1000) },
      spec: { deletionPolicy: 'Delete' },
      status: { backupArn, backupStatus: details.BackupStatus, tableId: source.TableId },
    }
  } catch (error) {
    if (!isMissing(error)) throw error
    return undefined
  }
}
