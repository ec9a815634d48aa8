/** Assembles the parts that all partitions of a storage process share. */

import type { FileSystem } from '../../base/files/filesystem.ts'
import { Scheduler } from '../../base/scheduler/scheduler.ts'
import type { Replica } from '../../engine/replica/replica.ts'
import type { LogSpaceReader } from '../../ports/log/log-space.ts'
import type { MetadataChange } from '../../ports/metadata/metadata.ts'
import type { ReplicaReport } from '../state/reports/replica-reports.ts'
import { TimeFloor } from '../state/time/time-floor.ts'
import { CopyQueue } from './copies/copy-queue.ts'
import type { DetachedHostDeps } from './detached/detached-host.ts'
import type { HostedPartition } from './hosting/hosted-partition.ts'
import { OwnFitness } from './leadership/own-fitness.ts'
import type { HostedDeps } from './opening/deps.ts'
import { Turns } from './opening/turns.ts'
import { FollowerProgress, GRACE, type Grace } from './peers/follower-progress.ts'
import type { ScrubSettings } from './scrub/scrubber.ts'
import { DiskHealth } from './stores/disk-health.ts'
import { Forks } from './stores/forks.ts'
import { type IdleLimits, IdleStores } from './stores/idle-stores.ts'
import { PartitionStores } from './stores/partition-stores.ts'

type OwnDeps =
  | 'scheduler'
  | 'stores'
  | 'followers'
  | 'disk'
  | 'copies'
  | 'forks'
  | 'isUnfit'
  | 'turns'
  | 'idleStores'
  | 'partitionCount'
  | 'reportFailure'

export type HostDeps = Omit<HostedDeps, OwnDeps> & {
  /** The folder for stores. Undefined keeps them in memory. */
  folder: string | undefined
  fileSystem?: FileSystem
  /** Without it, the node keeps no detached stores. */
  detached?: Pick<DetachedHostDeps, 'program' | 'random'>
  logSpace?: LogSpaceReader
  grace?: Grace
  idleLimits?: IdleLimits
  /** The limit for copying replicas to this node, in bytes per second. */
  copyRate?: number
  /** Without these settings, replicas are not compared. */
  scrubbing?: ScrubSettings
  /** Describes the publishing of the partition's changes, if they are published. */
  publishing?(partition: string): Pick<ReplicaReport, 'publishLagMs' | 'consumerGaps'> | undefined
  /** Replaces `watchAssignments`. */
  watchPartitions?(listener: (changes: MetadataChange[]) => void): Promise<() => void>
}

/** The parts call these functions only after their construction. */
export type HostView = Pick<HostedDeps, 'reportFailure' | 'partitionCount'> & {
  hosted(): Iterable<HostedPartition>
  replicas(): Replica[]
  /** Returns the utilization of the request thread. */
  busy(): number | undefined
  handOverAll(): void
}

export type HostParts = HostedDeps & {
  scheduler: Scheduler
  followers: FollowerProgress
  idleStores: IdleStores
  fitness: OwnFitness
}

export function hostParts(given: HostDeps, host: HostView): HostParts {
  const { folder, fileSystem, grace = GRACE, idleLimits, copyRate, ...deps } = given
  const { node, metadata, nodeClient, clock, logs, engine, logger } = deps
  const stores = new PartitionStores(folder, metadata, node, engine, fileSystem)
  const followers = new FollowerProgress({ node, nodeClient, clock, logBytes: () => logs.size() }, grace)
  const disk = new DiskHealth(folder, stores.fileSystem, clock, logger, {
    failed: host.handOverAll,
    recovered: () => {
      for (const hosted of host.hosted()) hosted.trigger()
    },
  })
  const scheduler = new Scheduler({ ...deps, diskWaitMs: () => engine.readWaitMs?.() ?? 0 })
  const onClosed = (partition: string) => stores.measure([partition])
  const floor = new TimeFloor(deps)
  const couldBeRelieved = () => [...host.hosted()].some(({ leader, isAlone }) => leader && !isAlone)
  const fitness = new OwnFitness({ ...deps, couldBeRelieved })
  return {
    ...deps,
    stores,
    followers,
    disk,
    scheduler,
    fitness,
    copies: new CopyQueue({ nodeClient, clock, stores, scheduler }, copyRate),
    forks: new Forks({ ...deps, stores, scheduler }),
    idleStores: new IdleStores({ ...deps, replicas: host.replicas, room: () => stores.room, onClosed }, idleLimits),
    turns: new Turns(clock),
    isUnfit: () => fitness.isUnfit,
    timeFloor: () => floor.read(),
    resources: () => ({ busy: host.busy(), volumeBytes: stores.volumeBytes }),
    partitionCount: host.partitionCount,
    reportFailure: host.reportFailure,
  }
}
