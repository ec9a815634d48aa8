/** Removes a region from a table's group without asking it. If that region returns, it keeps a regional table. */
import { withStatus } from '../../data/model/replication-group.ts'
import { operation } from '../../gateway/operation.ts'
import { tableName } from '../../gateway/shape/common.ts'
import { required, string, structure } from '../../gateway/shape/shape.ts'
import { regionPermissions } from '../dynamodb/global-tables/permissions.ts'
import { checkGlobal, peerIn } from '../dynamodb/global-tables/region-actions.ts'
import { describeLive } from '../dynamodb/tables/describe.ts'
import { findForControl } from '../dynamodb/tables/find.ts'

export const removeLostReplica = operation({
  name: 'RemoveLostReplica',
  kind: 'table',
  input: structure({ TableName: required(tableName), RegionName: required(string({ min: 1, max: 64 })) }),
  permissions: ({ TableName, RegionName }, resources) => [
    { action: 'dynamodb:UpdateTable', resource: resources.table(TableName) },
    ...regionPermissions({ TableName, ReplicaUpdates: [{ Delete: { RegionName } }] }, resources),
  ],
  async handle({ TableName, RegionName }, call) {
    const changed = await call.database.tables.change(findForControl(call, TableName).name, current => {
      checkGlobal(current)
      const { id } = peerIn(current, RegionName)
      return { ...current, group: withStatus(current.group, id, 'REMOVED') }
    })
    return { TableDescription: await describeLive(changed, call) }
  },
})
