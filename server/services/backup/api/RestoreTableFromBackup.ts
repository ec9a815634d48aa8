import { tableArn } from '../../../data/model/arn.ts'
import { dynamo, validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { arnIn } from '../../../gateway/permissions/declare.ts'
import { bareTableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import type { BackupCall } from '../services.ts'
import { Damaged } from '../snapshots/verified-objects.ts'
import { backupArn, findBackup } from './backup.ts'
import { restoreFrom } from './permissions.ts'
import { defineRestored, overrides } from './restored.ts'
import { checkTarget, restoreInto } from './target.ts'

/** The response shows the table in status CREATING. */
export const restoreTableFromBackup = operation({
  name: 'RestoreTableFromBackup',
  kind: 'table',
  input: structure({ TargetTableName: required(bareTableName), BackupArn: required(backupArn), ...overrides }),
  permissions: restoreFrom(arnIn('BackupArn')),
  async handle({ TargetTableName, BackupArn, ...request }, call: BackupCall) {
    const { backups } = call.backup
    const record = await findBackup(call, BackupArn)
    checkTarget(call, TargetTableName)
    if (record.status === 'CREATING' || backups.users(record).length > 0) {
      throw dynamo('BackupInUseException', `Backup is in use: ${BackupArn}`)
    }
    const target = defineRestored(
      TargetTableName,
      record.table,
      request,
      {
        kind: 'backup',
        key: backups.key(record),
        backupArn: BackupArn,
        tableArn: tableArn(call, record.table.name),
        time: record.createdAt,
      },
      call,
    )
    await backups.check(record).catch(error => {
      throw error instanceof Damaged ? validation(`Backup ${BackupArn} is damaged: ${error.message}`) : error
    })
    return restoreInto(call, target, record.table)
  },
})
