import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { describeLive } from './describe.ts'
import { findForControl } from './find.ts'

export const describeTable = operation({
  name: 'DescribeTable',
  kind: 'table',
  input: structure({ TableName: required(tableName, MISSING_TABLE_NAME) }),
  permissions: on(namedTable, 'shared'),
  async handle({ TableName }, call) {
    return { Table: await describeLive(findForControl(call, TableName), call) }
  },
})
