import { operation } from '../../../gateway/operation.ts'
import { arnIn, on } from '../../../gateway/permissions/declare.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import type { BackupCall } from '../services.ts'
import { backupArn, describeBackup as describe, findBackup } from './backup.ts'

export const describeBackup = operation({
  name: 'DescribeBackup',
  kind: 'table',
  input: structure({ BackupArn: required(backupArn) }),
  permissions: on(arnIn('BackupArn')),
  async handle({ BackupArn }, call: BackupCall) {
    return { BackupDescription: describe(await findBackup(call, BackupArn), call) }
  },
})
