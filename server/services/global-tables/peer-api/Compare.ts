import { LeaderClient } from '../../../cluster/router/leader-client.ts'
import { dynamo } from '../../../data/model/errors.ts'
import { departedOf, replicaOf } from '../../../data/model/replication-group.ts'
import { callFirstOwner } from '../key-ranges.ts'
import { answerWith } from '../wire-versions.ts'
import { findReplica, peerOperation } from './operation.ts'

export const compare = peerOperation('Compare', async (request, { server }) => {
  const table = findReplica(server, request)
  const departed = new Set(departedOf(table.group!))
  // INV-W3: the comparison must see everything that this replica will ever take from a departed member.
  if (!request.departed.every(id => departed.has(id)))
    throw dynamo('ResourceInUseException', 'It has not yet learned that a replica has left the group.')
  const [from, to] = [Buffer.from(request.start, 'base64'), Buffer.from(request.end, 'base64')]
  const routes = new LeaderClient(server.tables, server.leaders, server.clock)
  const { versions, until } = await callFirstOwner(routes, table, { from, to }, ({ replication }, range) =>
    replication.differences({ replica: replicaOf(table.group!), ...range, known: request.known }),
  )
  return answerWith(versions, { until: until.toString('base64') })
})
