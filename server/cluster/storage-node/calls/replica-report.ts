/** Describes one replica to the controller and to other nodes. */

import type { ReplicaProgress } from '../../../engine/replica/log/replica-progress.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import type { ReplicaReport } from '../../state/reports/replica-reports.ts'
import type { HostedPartition } from '../hosting/hosted-partition.ts'
import type { PartitionStores } from '../stores/partition-stores.ts'

/** The fields that come from outside the hosted partition. */
export type Known = Pick<ReplicaReport, 'room' | 'busy' | 'doubt' | 'publishLagMs' | 'consumerGaps' | 'logZone'>

export function reportOf(
  hosted: HostedPartition,
  stores: PartitionStores,
  { room, busy, doubt, publishLagMs, consumerGaps, logZone }: Known,
): ReplicaReport {
  const { id: partition, replica, failure } = hosted
  const { applied } = replica?.progress ?? { applied: 0 }
  const { bytes, received } = stores.sizes(partition)
  const state = stateOf(hosted)
  const build = state === 'stopped' || state === 'opening' ? undefined : replica?.build.report()
  return {
    partition,
    state,
    applied,
    end: applied + (replica?.lag ?? 0),
    bytes,
    ...(received > 0 && { received }),
    ...(stores.received.has(partition) && stores.partials.get(partition)?.isAdvancing && { isCopyAdvancing: true }),
    ...(room !== undefined && { room }),
    ...(busy !== undefined && { busy }),
    ...(stores.lacksHardLinks && { lacksHardLinks: true }),
    ...(replica?.space.hasDeadRows && { hasDeadRows: true, keptBytes: replica.space.keptBytes }),
    ...(publishLagMs !== undefined && { publishLagMs }),
    ...(consumerGaps && { consumerGaps }),
    ...(failure && { reason: failure.message }),
    ...(hosted.lacksLog && { lacksLog: true }),
    ...(replica?.log.isShort && { isAheadOfLog: true }),
    ...(hosted.log.isRefused && { refusesLog: true }),
    ...(logZone !== undefined && { logZone }),
    ...(doubt !== undefined && { doubt }),
    ...(build && { build }),
  }
}

export function standingOf({ isStopped, lacksLog, log }: HostedPartition, replica: Replica): ReplicaProgress {
  return {
    ...replica.progress,
    ...(isStopped && { isStopped }),
    ...(lacksLog && { lacksLog }),
    ...(log.mayLackEntries && { mayLackEntries: true }),
  }
}

function stateOf({ isStopped, replica }: HostedPartition): ReplicaReport['state'] {
  if (isStopped) return 'stopped'
  if (!replica || replica.closed) return 'opening'
  if (replica.leader) return 'leading'
  return replica.isStale ? 'stale' : 'following'
}
