import { LeaderClient } from '../../../cluster/router/leader-client.ts'
import { dynamo } from '../../../data/model/errors.ts'
import { departedOf, regionFenceOf } from '../../../data/model/replication-group.ts'
import { callFirstOwner } from '../key-ranges.ts'
import { answerWith } from '../wire-versions.ts'
import { findSharedTable, peerOperation } from './operation.ts'
import { refuseIfTooOld } from './outdated.ts'

export const compare = peerOperation('Compare', async (request, call) => {
  const { server } = call
  const table = findSharedTable(server, request)
  await refuseIfTooOld(table, request, call)
  const departed = new Set(departedOf(table.group))
  // INV-W3: the comparison must see everything that this region will ever take from a departed member.
  if (!request.departed.every(id => departed.has(id)))
    throw dynamo('ResourceInUseException', 'It has not yet learned that a region has left the group.')
  const from = Buffer.from(request.start, 'base64')
  const to = Buffer.from(request.end, 'base64')
  const routes = new LeaderClient(server.tables, server.leaders, server.clock)
  const fence = regionFenceOf(table.group)
  return callFirstOwner(routes, table, { from, to }, async ({ replication }, range, partition) => {
    const { versions, until } = await replication.differences({ replica: fence, ...range, known: request.known })
    // These writes may be ahead of the caller's cursor, so it gets the mark of the outbox's end.
    const hasOwn = versions.some(({ stamp }) => stamp.origin === fence.id)
    const end = hasOwn ? await replication.pull({ replica: fence, after: undefined, waitMs: 0 }) : undefined
    return answerWith(versions, { until: until.toString('base64'), partition, mark: end?.mark })
  })
})
