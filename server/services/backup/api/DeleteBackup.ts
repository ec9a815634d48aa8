import { dynamo } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { arnIn, on } from '../../../gateway/permissions/declare.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import type { BackupCall } from '../services.ts'
import { backupArn, describeBackup, findBackup } from './backup.ts'

/** Unlike DynamoDB, it also deletes the final backup of a table, and with it the table's history. */
export const deleteBackup = operation({
  name: 'DeleteBackup',
  kind: 'table',
  input: structure({ BackupArn: required(backupArn) }),
  permissions: on(arnIn('BackupArn')),
  async handle({ BackupArn }, call: BackupCall) {
    const { backups, sources } = call.backup
    const record = await findBackup(call, BackupArn)
    if (sources.isRead(record))
      throw dynamo('BackupInUseException', `Backup is being used to restore table: ${BackupArn}`)
    if (record.status === 'CREATING' || !(await backups.delete(record))) {
      // Another request may have deleted it.
      await findBackup(call, BackupArn)
      throw dynamo('BackupInUseException', `Backup is in use: ${BackupArn}`)
    }
    return { BackupDescription: describeBackup(record, call, 'DELETED') }
  },
})
