/** The methods that `tavola recover` calls. */

import type { RecentWrites } from '../../../engine/replica/transactions/recent-writes.ts'
import type { NewLog, NodeFacts, ReplicaFacts } from '../../state/installation/recovery-calls.ts'
import { json, nothing } from '../codecs.ts'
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

export const recentWrites = nodeMethod('recovery.writes', nothing, json<RecentWrites>(), ({ node }, id) =>
  node.recovery!.recentWrites(id),
)

export const committed = nodeMethod('recovery.committed', json<string[]>(), json<string[]>(), ({ node }, id, asked) =>
  node.recovery!.committed(id, asked),
)
