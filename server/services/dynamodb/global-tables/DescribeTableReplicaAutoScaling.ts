import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { describeScaling, findGlobal } from './region-scaling.ts'

export const describeTableReplicaAutoScaling = operation({
  name: 'DescribeTableReplicaAutoScaling',
  kind: 'table',
  input: structure({ TableName: required(tableName, MISSING_TABLE_NAME) }),
  permissions: on(namedTable),
  handle({ TableName }, call) {
    return describeScaling(findGlobal(call, TableName), call)
  },
})
