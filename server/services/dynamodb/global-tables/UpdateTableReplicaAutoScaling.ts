/** UpdateTableReplicaAutoScaling: no table has replicas to scale. */

import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { indexName, MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { list, required, structure } from '../../../gateway/shape/shape.ts'
import { autoScaling, regionName, replicasNotFound } from './global-table.ts'

const indexUpdates = list(
  structure(
    { IndexName: indexName, ProvisionedWriteCapacityAutoScalingUpdate: autoScaling },
    { name: 'GlobalSecondaryIndexAutoScalingUpdate' },
  ),
  { min: 1 },
)

const replicaUpdates = list(
  structure(
    {
      RegionName: required(regionName),
      ReplicaGlobalSecondaryIndexUpdates: list(
        structure(
          { IndexName: indexName, ProvisionedReadCapacityAutoScalingUpdate: autoScaling },
          { name: 'ReplicaGlobalSecondaryIndexAutoScalingUpdate' },
        ),
      ),
      ReplicaProvisionedReadCapacityAutoScalingUpdate: autoScaling,
    },
    { name: 'ReplicaAutoScalingUpdate' },
  ),
  { min: 1 },
)

export const updateTableReplicaAutoScaling = operation({
  name: 'UpdateTableReplicaAutoScaling',
  kind: 'table',
  input: structure({
    GlobalSecondaryIndexUpdates: indexUpdates,
    TableName: required(tableName, MISSING_TABLE_NAME),
    ProvisionedWriteCapacityAutoScalingUpdate: autoScaling,
    ReplicaUpdates: replicaUpdates,
  }),
  permissions: on(namedTable),
  handle({ TableName }, call) {
    throw replicasNotFound(call, TableName)
  },
})
