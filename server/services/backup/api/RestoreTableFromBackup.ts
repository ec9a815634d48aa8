import { dynamo } from '../../../data/model/errors.ts'
import { operation, type Permissions } from '../../../gateway/operation.ts'
import { bareTableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import type { BackupCall } from '../services.ts'
import { backupArn, findBackup } from './backup.ts'
import { restoreTo } from './permissions.ts'
import { checkIntact, ofBackup } from './restore-point.ts'
import { defineRestored, overrides, refuseWarmThroughput } from './restored.ts'
import { lookUpShared, sharedSource } from './shared-source.ts'
import { checkTarget, restoreInto } from './target.ts'

type Names = { BackupArn: string; TargetTableName: string }

/** The response shows the table in status CREATING. */
export const restoreTableFromBackup = operation({
  name: 'RestoreTableFromBackup',
  kind: 'table',
  input: structure({ TargetTableName: required(bareTableName), BackupArn: required(backupArn), ...overrides }),
  permissions: { lookUp },
  async handle({ TargetTableName, BackupArn, ...request }, call: BackupCall) {
    const record = (await sharedSource(call))?.backup ?? (await findBackup(call, BackupArn))
    const { table, filling } = ofBackup(record, call)
    checkTarget(call, TargetTableName)
    if (record.status === 'CREATING' || call.backup.backups.users(record).length > 0) {
      throw dynamo('BackupInUseException', `Backup is in use: ${BackupArn}`)
    }
    refuseWarmThroughput(request, 'RestoreTableFromBackup')
    const target = defineRestored(TargetTableName, table, request, filling, call)
    await checkIntact(record, call)
    return restoreInto(call, target, table)
  },
})

async function lookUp({ BackupArn, TargetTableName }: Names, call: BackupCall): Promise<Permissions<unknown>> {
  const ofShared = await lookUpShared(BackupArn, 'backup', call)
  return (_, resources, action) => [
    ...(ofShared?.(action) ?? [{ action, resource: resources.plain(BackupArn) }]),
    ...restoreTo(TargetTableName, resources),
  ]
}
