/** Finds the leader of a partition for jobs that copy its data. */
import { type Clock, sleep } from '../../../base/clock.ts'
import type { Leaders, PartitionHistory } from '../../../cluster/state/leaders.ts'
import { NotLeading } from '../../../engine/replica/errors.ts'

export type Partitions = { leaders: Leaders; clock: Clock }

/** How long a partition without a leader is waited for. */
const TIMEOUT_MS = 10_000
const CHECK_MS = 20

/** Errors: NotLeading. */
export async function leadingHistory({ leaders, clock }: Partitions, partition: string): Promise<PartitionHistory> {
  for (let waited = 0; waited < TIMEOUT_MS; waited += CHECK_MS) {
    const leader = leaders.find(partition)
    if (leader) return leader.history
    await sleep(clock, CHECK_MS)
  }
  throw new NotLeading(`partition ${partition} has no leader`)
}
