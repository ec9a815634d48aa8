import { dynamo, validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { arnIn, on } from '../../../gateway/permissions/declare.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import type { BackupCall } from '../services.ts'
import { backupArn, describeBackup, findBackup } from './backup.ts'

export const deleteBackup = operation({
  name: 'DeleteBackup',
  kind: 'table',
  input: structure({ BackupArn: required(backupArn) }),
  permissions: on(arnIn('BackupArn')),
  async handle({ BackupArn }, call: BackupCall) {
    const { backups } = call.backup
    const record = await findBackup(call, BackupArn)
    if (record.type === 'SYSTEM')
      throw validation(
        `Invalid Request: User is not allowed to delete the system backup with arn ${BackupArn}. It will automatically expire on ${new Date(record.expiresAt!).toISOString()}`,
      )
    if (backups.users(record).length > 0)
      throw dynamo('BackupInUseException', `Backup is being used to restore table: ${BackupArn}`)
    if (record.status === 'CREATING' || !(await backups.delete(record))) {
      // Another request may have deleted it.
      await findBackup(call, BackupArn)
      throw dynamo('BackupInUseException', `Backup is in use: ${BackupArn}`)
    }
    return { BackupDescription: describeBackup(record, call, 'DELETED') }
  },
})
