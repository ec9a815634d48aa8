/** Creates the clock of a process that belongs to a cluster. */
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { systemClock } from '../../base/clock.ts'
import { ClusterClock } from '../../cluster/state/time/cluster-clock.ts'
import type { Common } from '../../gateway/service.ts'

export type ClusterCommon = Common & { clock: ClusterClock }

/** All processes of a storage node or an API server use the same `name`, so that their clock counts once. */
export function clusterClock(name: string, role: 'storage' | 'server'): ClusterClock {
  return new ClusterClock(systemClock, { name, machine: machineId(), isNode: role === 'storage' })
}

/** Containers have their own host names, but share the clock and the boot ID of their kernel. */
function machineId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
  } catch {
    // Only Linux has that file.
    return hostname()
  }
}
