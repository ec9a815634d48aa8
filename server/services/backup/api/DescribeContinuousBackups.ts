import { operation } from '../../../gateway/operation.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { findForBackup } from '../../dynamodb/tables/find.ts'
import { describeContinuous } from './continuous.ts'

export const describeContinuousBackups = operation({
  name: 'DescribeContinuousBackups',
  input: structure({ TableName: required(tableName, MISSING_TABLE_NAME) }),
  async handle({ TableName }, call) {
    return { ContinuousBackupsDescription: await describeContinuous(findForBackup(call, TableName), call) }
  },
})
