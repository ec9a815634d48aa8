/** Finds the leader of a partition for jobs that copy its data. */

import { poll } from '../../../base/async/retry.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Leaders, PartitionHistory, PartitionLeader } from '../../../cluster/state/leaders.ts'
import { NotLeading } from '../../../engine/replica/errors.ts'

export type Partitions = { leaders: Leaders; clock: Clock }

/** How long a partition without a leader is waited for. */
const TIMEOUT_MS = 10_000
const CHECK_MS = 20

/** Errors: NotLeading. */
export async function leadingHistory(deps: Partitions, partition: string): Promise<PartitionHistory> {
  return (await leadingPartition(deps, partition)).history
}

/** Errors: NotLeading. */
export async function leadingPartition({ leaders, clock }: Partitions, partition: string): Promise<PartitionLeader> {
  const leader = await poll(clock, { pauseMs: CHECK_MS, attempts: TIMEOUT_MS / CHECK_MS }, () =>
    leaders.find(partition),
  )
  if (leader) return leader
  throw new NotLeading(`partition ${partition} has no leader`)
}
