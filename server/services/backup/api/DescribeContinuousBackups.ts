import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { findForBackup } from '../../dynamodb/tables/find.ts'
import type { BackupCall } from '../services.ts'
import { describeContinuous } from './continuous.ts'

export const describeContinuousBackups = operation({
  name: 'DescribeContinuousBackups',
  kind: 'table',
  input: structure({ TableName: required(tableName, MISSING_TABLE_NAME) }),
  permissions: on(namedTable),
  async handle({ TableName }, call: BackupCall) {
    return { ContinuousBackupsDescription: await describeContinuous(findForBackup(call, TableName), call) }
  },
})
