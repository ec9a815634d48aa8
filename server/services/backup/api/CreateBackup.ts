import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, string, structure } from '../../../gateway/shape/shape.ts'
import { findForBackup } from '../../dynamodb/tables/find.ts'
import type { BackupCall } from '../services.ts'
import { backupDetails } from './backup.ts'
import { checkBackable } from './continuous.ts'

export const createBackup = operation({
  name: 'CreateBackup',
  kind: 'table',
  input: structure({
    TableName: required(tableName, MISSING_TABLE_NAME),
    BackupName: required(string({ min: 3, max: 255, pattern: '[a-zA-Z0-9_.-]+' })),
  }),
  permissions: on(namedTable),
  async handle({ TableName, BackupName }, call: BackupCall) {
    const table = findForBackup(call, TableName)
    checkBackable(table)
    return { BackupDetails: backupDetails(await call.backup.backups.create(table, BackupName), call) }
  },
})
