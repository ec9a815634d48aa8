import { operation } from '../../../gateway/operation.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { describeLive } from './describe.ts'
import { findForControl } from './find.ts'

export const describeTable = operation({
  name: 'DescribeTable',
  input: structure({ TableName: required(tableName, MISSING_TABLE_NAME) }),
  async handle({ TableName }, call) {
    return { Table: await describeLive(findForControl(call, TableName), call) }
  },
})
