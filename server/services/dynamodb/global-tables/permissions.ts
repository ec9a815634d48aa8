/** The permissions that UpdateTable needs for its ReplicaUpdates, in addition to its own. */
import { tableArn } from '../../../data/model/arn.ts'
import type { Permission } from '../../../gateway/access/permission.ts'
import type { Resources } from '../../../gateway/permissions/resources.ts'
import type { UpdateRequest } from '../tables/request.ts'

/** Adding a region reveals all items there, and lets it accept writes. */
const TO_CREATE = 'CreateTableReplica CreateTable Scan Query GetItem PutItem UpdateItem DeleteItem BatchWriteItem'
const TO_DELETE = 'DeleteTableReplica DeleteTable'

/** The other region does not know the caller, so its table's ARN is checked against the policies of this region. */
export function regionPermissions(
  { TableName, ReplicaUpdates = [] }: UpdateRequest & { TableName: string },
  resources: Resources,
): Permission[] {
  if (ReplicaUpdates.length === 0) return []
  const own = resources.table(TableName)
  const { account = resources.account, tags } = own
  const on = (region: string | undefined, actions: string): Permission[] => {
    if (region === undefined) return []
    const resource = { arn: tableArn({ region, account }, own.arn.split('/')[1] ?? ''), account, tags }
    return actions.split(' ').map(action => ({ action: `dynamodb:${action}`, resource }))
  }
  // A valid request has one action of these kinds.
  const first = <K extends 'Create' | 'Delete' | 'Disassociate'>(kind: K) =>
    ReplicaUpdates.find(update => update[kind])?.[kind]?.RegionName
  const permissions = [...on(first('Create'), TO_CREATE), ...on(first('Delete'), TO_DELETE)]
  if (first('Disassociate') === undefined) return permissions
  return [...permissions, { action: 'dynamodb:DisassociateTableReplica', resource: own }]
}
