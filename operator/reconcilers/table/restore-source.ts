/** Finds the source that a Table's `restoreFrom` names, and checks that the Table may copy it. */

import { qualifiedName } from '../../../server/data/model/account.ts'
import { parseArn } from '../../../server/data/model/arn.ts'
import { ApiError } from '../../dataplane/api.ts'
import { BACKUPS } from '../../resources/backup.ts'
import { SHARE_ACROSS_ACCOUNTS, SHARED_WITH, type Table } from '../../resources/table.ts'
import type { Context, Pause } from '../context.ts'
import { isSharedBy, mayUse } from './ownership.ts'

const BACKUP_REQUEUE_MS = 5000

/** Returns the ARN of the backup or of another namespace's table, or a pause until an own Backup is available. */
export async function sourceArn(table: Table, context: Context): Promise<string | undefined | Pause> {
  const { client, caches, records } = context
  const { backup: { name, arn } = {}, pointInTime } = table.spec.restoreFrom ?? {}
  const other = otherNamespace(table)
  if (pointInTime) {
    const account = other && records.accounts.get(other)
    return account && records.tableArn(qualifiedName({ account, name: pointInTime.tableName }))
  }
  if (name === undefined) return arn
  const { namespace = '' } = table.metadata
  const cached = caches.backups.get(`${other ?? namespace}/${name}`)
  const backup = other === undefined ? (cached ?? (await client.get(BACKUPS, namespace, name))) : cached
  if (backup?.status?.backupStatus === 'AVAILABLE') return backup.status.backupArn
  // The status must not tell which Backups another namespace has.
  if (other !== undefined) return undefined
  const message = backup ? `The Backup ${name} is not ready yet.` : `There is no Backup ${name} in ${namespace}.`
  return { reason: 'WaitingForBackup', message, requeueMs: BACKUP_REQUEUE_MS, isFault: !backup }
}

/** Reports a source that the Table may not copy as missing. `arn` is the result of `sourceArn`. Errors: ApiError. */
export async function checkSource(table: Table, arn: string | undefined, context: Context): Promise<void> {
  const { records, api } = context
  const other = otherNamespace(table)
  if (other !== undefined) return checkShared(table, other, arn, context)
  const { backup, pointInTime } = table.spec.restoreFrom ?? {}
  if (pointInTime) {
    const name = pointInTime.tableName
    const source = records.table(records.qualify(table, name))
    // The names differ if the spec has the form of a qualified name.
    if (source?.name !== name || !mayUse(table, source, context))
      throw new ApiError('TableNotFoundException', `Table not found in this namespace: ${name}`)
  }
  if (arn === undefined) return
  // A tenant may be able to write the status of a Backup, so the account in its ARN is checked too.
  if (arn.split(':')[4] === records.accountOf(table)) {
    if (backup?.arn === undefined) return
    const { BackupDescription } = await api.call('DescribeBackup', { BackupArn: arn })
    const { TableName, TableId } = BackupDescription.SourceTableDetails
    if (mayUse(table, { name: TableName, id: TableId }, context)) return
  }
  throw new ApiError('BackupNotFoundException', `Backup not found in this namespace: ${arn}`)
}

/** The error is the same whether the source is missing or not shared. */
async function checkShared(table: Table, from: string, arn: string | undefined, context: Context): Promise<void> {
  const { backup, pointInTime } = table.spec.restoreFrom!
  const source = await findIn(from, arn, backup !== undefined, context)
  if (source && isSharedBy(from, table, source, context)) return
  const what = backup ? `available backup ${backup.name ?? backup.arn}` : `table ${pointInTime!.tableName}`
  throw new ApiError(
    backup ? 'BackupNotFoundException' : 'TableNotFoundException',
    `The namespace ${from} shares no ${what} with this one. The source Table needs the annotations ` +
      `${SHARED_WITH}=${table.metadata.namespace} and ${SHARE_ACROSS_ACCOUNTS}=true.`,
  )
}

/** Returns the table that the ARN names, or whose backup it names, if it is in the namespace's account. */
async function findIn(namespace: string, arn: string | undefined, isBackup: boolean, { records }: Context) {
  const { account, resource = '' } = parseArn(arn ?? '') ?? {}
  const [, name, id] = /^table\/([\w.-]+)(?:\/backup\/([\w-]+))?$/.exec(resource) ?? []
  if (account === undefined || account !== records.accounts.get(namespace) || name === undefined) return undefined
  const key = qualifiedName({ account, name })
  return isBackup ? (await records.backupsOf(key)).find(backup => backup.id === id)?.table : records.table(key)
}

function otherNamespace({ spec, metadata }: Table): string | undefined {
  const { namespace } = spec.restoreFrom?.backup ?? spec.restoreFrom?.pointInTime ?? {}
  return namespace === metadata.namespace ? undefined : namespace
}
