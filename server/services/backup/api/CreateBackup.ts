import { operation } from '../../../gateway/operation.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, string, structure } from '../../../gateway/shape/shape.ts'
import { findForBackup } from '../../dynamodb/tables/find.ts'
import { backupDetails } from './backup.ts'
import { checkBackable } from './continuous.ts'

export const createBackup = operation({
  name: 'CreateBackup',
  input: structure({
    TableName: required(tableName, MISSING_TABLE_NAME),
    BackupName: required(string({ min: 3, max: 255, pattern: '[a-zA-Z0-9_.-]+' })),
  }),
  async handle({ TableName, BackupName }, call) {
    const table = findForBackup(call, TableName)
    checkBackable(table)
    return { BackupDetails: backupDetails(await call.backup.backups.create(table, BackupName), call) }
  },
})
