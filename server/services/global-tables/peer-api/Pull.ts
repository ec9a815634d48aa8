import { callLeader } from '../../../cluster/router/leader-client.ts'
import { resourceNotFound } from '../../../data/model/errors.ts'
import { replicaOf } from '../../../data/model/replication-group.ts'
import { answerWith } from '../wire-versions.ts'
import { findReplica, peerOperation } from './operation.ts'

export const pull = peerOperation('Pull', async (request, { server }) => {
  const { partition, after, waitMs } = request
  const { group, partitions, retired = [] } = findReplica(server, request)
  if (![...partitions, ...retired].some(({ id }) => id === partition))
    throw resourceNotFound('The table has no such partition.')
  const { versions, ...page } = await callLeader(server.leaders, server.clock, partition, ({ replication }) =>
    replication.pull({ replica: replicaOf(group!), after, waitMs }),
  )
  return answerWith(versions, page)
})
