/** DescribeTableReplicaAutoScaling: no table has replicas to scale. */
import { operation } from '../../../gateway/operation.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { replicasNotFound } from './global-table.ts'

export const describeTableReplicaAutoScaling = operation({
  name: 'DescribeTableReplicaAutoScaling',
  input: structure({ TableName: required(tableName, MISSING_TABLE_NAME) }),
  handle({ TableName }, call) {
    throw replicasNotFound(call, TableName)
  },
})
