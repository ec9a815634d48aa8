/** The methods that `tavola recover` calls. */

import type { RecentTransactions } from '../../../engine/replica/lost-log.ts'
import type { NewLog, NodeFacts, ReplicaFacts } from '../../state/recovery-calls.ts'
import { json, nothing, optional } from '../codecs.ts'
import { nodeMethod } from '../method.ts'

/** The node's main process answers this itself, also while it waits for its metadata (main/storage/recovery-agent.ts). */
export const nodeFacts = nodeMethod('recovery.node', nothing, json<NodeFacts>(), () => {
  throw new Error('this node keeps no copy of the metadata')
})

export const inspect = nodeMethod('recovery.inspect', json<boolean>(), json<ReplicaFacts>(), ({ node }, id, holds) =>
  node.recovery!.inspect(id, holds),
)

export const renew = nodeMethod('recovery.renew', json<NewLog>(), json<boolean>(), ({ node }, id, log) =>
  node.recovery!.renew(id, log),
)

export const recentTransactions = nodeMethod(
  'recovery.transactions',
  nothing,
  optional(json<RecentTransactions>()),
  ({ node }, id) => node.recovery!.transactions(id),
)
