/**
 * Measures the free space and the folders of the open stores in the background, so that reports need no disk access.
 * Measuring a folder takes a dozen system calls, so a round measures only the stores that have changed much, and a few
 * others.
 */

import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import type { HostedPartition } from '../hosting/hosted-partition.ts'
import type { PartitionStores } from '../stores/partition-stores.ts'

const INTERVAL_MS = 2000
/** A store is measured at once when the engine's estimate has changed by this much. */
const CHANGE_BYTES = 1024 * 1024
/**
 * The estimate lacks the write-ahead log, and can lag behind compactions. Each round therefore also measures this many
 * of the other stores.
 */
const STORES_PER_ROUND = 4

export type DiskUsageDeps = { clock: Clock; stores: Pick<PartitionStores, 'measure'> }

export function diskUsage(hosted: () => Iterable<HostedPartition>, { clock, stores }: DiskUsageDeps): Periodic {
  const measured = new WeakMap<HostedPartition, { round: number; estimate: number }>()
  const estimateOf = ({ replica }: HostedPartition) => replica?.space.bytes ?? 0
  const roundOf = (partition: HostedPartition) => measured.get(partition)?.round ?? 0
  const hasChanged = (partition: HostedPartition) =>
    Math.abs(estimateOf(partition) - (measured.get(partition)?.estimate ?? 0)) >= CHANGE_BYTES
  let round = 0

  return new Periodic(clock, INTERVAL_MS, () => {
    // The store of an idle replica was measured when it was closed.
    const open = [...hosted()].filter(({ replica }) => !replica?.suspension.isSuspended)
    const others = open.filter(partition => !hasChanged(partition)).sort((a, b) => roundOf(a) - roundOf(b))
    const due = [...open.filter(hasChanged), ...others.slice(0, STORES_PER_ROUND)]
    round += 1
    for (const partition of due) measured.set(partition, { round, estimate: estimateOf(partition) })
    return stores.measure(due.map(({ id }) => id))
  })
}
