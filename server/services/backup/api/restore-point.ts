/** Chooses what a restore reads: a backup, or an archive at a time. Times are epoch milliseconds. */

import { accountOf } from '../../../data/model/account.ts'
import { tableArn } from '../../../data/model/arn.ts'
import { dynamo, validation } from '../../../data/model/errors.ts'
import type { Restoring, TableRecord } from '../../../data/model/table.ts'
import type { Window } from '../archives/archives.ts'
import { gapWithin } from '../archives/gaps.ts'
import type { BackupRecord } from '../records.ts'
import type { BackupCall, BackupServices } from '../services.ts'
import { Damaged } from '../snapshots/verified-objects.ts'
import { checkRecovery } from './continuous.ts'

export type RestorePoint = { table: TableRecord; filling: Restoring }

export function ofBackup(record: BackupRecord, call: BackupCall): RestorePoint {
  const { table, createdAt: time } = record
  const key = call.backup.backups.key(record)
  const backupArn = backupArnOf(record, call)
  return { table, filling: { kind: 'backup', key, backupArn, tableArn: sourceArn(table, call), time } }
}

/** Errors: ValidationException if the backup is damaged. */
export async function checkIntact(record: BackupRecord, call: BackupCall): Promise<void> {
  await call.backup.backups.check(record).catch(error => {
    if (!(error instanceof Damaged)) throw error
    throw validation(`Backup ${backupArnOf(record, call)} is damaged: ${error.message}`)
  })
}

/** Without `time`, it is the latest restorable one. Errors: InvalidRestoreTimeException; those of `checkRecovery`. */
export async function liveAt(table: TableRecord, time: number | undefined, call: BackupCall): Promise<RestorePoint> {
  const { archives, backups } = servicesFor(table, call)
  checkRecovery(table)
  await backups.requireStore()
  const earlier = time ? await archives.earlierAt(table, time) : undefined
  if (earlier) return ofArchive(table, earlier, time!, call)
  const window = await archives.windowUpTo(table, time ?? call.database.now())
  if (!window) throw dynamo('InvalidRestoreTimeException', `Nothing of table '${table.name}' can be restored yet`)
  if (time !== undefined) checkWithin(window, time, table)
  return ofArchive(table, table.pointInTimeRecovery!.id, time ?? window.latest, call)
}

/** Without `time`, it is the final backup itself. Errors: InvalidRestoreTimeException; ValidationException. */
export async function deletedAt(
  record: BackupRecord,
  time: number | undefined,
  call: BackupCall,
): Promise<RestorePoint> {
  const { archives, backups } = call.backup
  const { table } = record
  if (time === undefined) {
    await checkIntact(record, call)
    return ofBackup(record, call)
  }
  await backups.requireStore()
  const earlier = table.pointInTimeRecovery && (await archives.earlierAt(table, time))
  if (earlier) return ofArchive(table, earlier, time, call)
  const window = await archives.lastWindow(record)
  if (!window || window.latest < window.earliest) {
    const message = `The deleted table '${table.name}' has no history, so only its last state can be restored`
    throw dynamo('InvalidRestoreTimeException', message)
  }
  checkWithin(window, time, table)
  return ofArchive(table, table.pointInTimeRecovery!.id, time, call)
}

function ofArchive(table: TableRecord, archive: string, time: number, call: BackupCall): RestorePoint {
  return { table, filling: { kind: 'archive', tableId: table.id, archive, tableArn: sourceArn(table, call), time } }
}

function checkWithin(window: Window, time: number, { name }: TableRecord): void {
  const gap = gapWithin(window, time)
  if (gap) throw dynamo('InvalidRestoreTimeException', gap)
  if (time >= window.earliest && time <= window.latest) return
  const [iso, earliest, latest] = [time, window.earliest, window.latest].map(value => new Date(value).toISOString())
  throw dynamo(
    'InvalidRestoreTimeException',
    `RestoreDateTime '${iso}' must be within EarliestRestorableDateTime '${earliest}' and LatestRestorableDateTime '${latest}' for table '${name}'`,
  )
}

function servicesFor(table: TableRecord, { account, backup }: BackupCall): BackupServices {
  return accountOf(table) === account ? backup : backup.ofOwner(accountOf(table))
}

function sourceArn(table: TableRecord, { region }: BackupCall): string {
  return tableArn({ region, account: accountOf(table) }, table.name)
}

function backupArnOf({ table, id }: BackupRecord, call: BackupCall): string {
  return `${sourceArn(table, call)}/backup/${id}`
}
