import { operation } from '../../../gateway/operation.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { backupArn, describeBackup as describe, findBackup } from './backup.ts'

export const describeBackup = operation({
  name: 'DescribeBackup',
  input: structure({ BackupArn: required(backupArn) }),
  async handle({ BackupArn }, call) {
    return { BackupDescription: describe(await findBackup(call, BackupArn), call) }
  },
})
