/** Assembles the storage role of a process: its partitions and their background tasks. */

import type { Shutdown } from '../../base/async/shutdown.ts'
import { NEVER_ABORTED } from '../../base/async/signal.ts'
import { type Clock, sleep } from '../../base/clock.ts'
import { type FileSystem, systemFiles } from '../../base/files/filesystem.ts'
import type { Distance } from '../../base/network/network-timeouts.ts'
import type { Quorum } from '../../base/network/quorum.ts'
import { SymptomReporter } from '../../cluster/state/health/symptoms.ts'
import { indexPartitions } from '../../cluster/state/leaders.ts'
import type { NodeRecord } from '../../cluster/state/records.ts'
import type { StoreThread } from '../../cluster/storage-node/detached/store-threads.ts'
import { PartitionHost } from '../../cluster/storage-node/host.ts'
import type { HostDeps } from '../../cluster/storage-node/host-parts.ts'
import { TtlSweeper } from '../../cluster/storage-node/jobs/ttl-sweeper.ts'
import { NodeRegistration } from '../../cluster/storage-node/node-registration.ts'
import type { Grace } from '../../cluster/storage-node/peers/follower-progress.ts'
import type { ScrubSettings } from '../../cluster/storage-node/scrub/scrubber.ts'
import { CheckpointScheduler } from '../../cluster/storage-node/tasks/checkpoint-scheduler.ts'
import { type ProcessCpu, selfCheck } from '../../cluster/storage-node/tasks/self-check.ts'
import { storageNodeTasks } from '../../cluster/storage-node/tasks.ts'
import type { IndexPartitions } from '../../engine/replica/indexes/rows.ts'
import { RecentRequests } from '../../engine/replica/load/recent-requests.ts'
import type { NodeClient } from '../../engine/replica/node-client.ts'
import type { Engine } from '../../engine/store/engines/engine.ts'
import { type VectorSettings, VectorThreads } from '../../engine/vectors/vector-threads.ts'
import type { Common } from '../../gateway/service.ts'
import { migrateStore } from '../../migrations/list.ts'
import { AppendMeter } from '../../ports/log/append-meter.ts'
import type { LogStore } from '../../ports/log/log.ts'
import { streamRetention } from '../../services/streams/retention.ts'
import type { PartitionSources } from '../../telemetry/node-metrics.ts'
import type { PreparePublishing } from '../adapters/publishers.ts'
import type { FindLeader } from '../api/routing.ts'
import { peersOf } from '../api/routing.ts'
import { processCpu } from '../workers/cpu-quota.ts'

/** The logs and files in which partitions are stored. */
export type StorageBackend = {
  logs: LogStore
  /** It is absent if the logs are on the node's own disk. */
  logSpace?: HostDeps['logSpace']
  /** The NATS or the separate etcd that stores the logs. */
  logService?: { quorum(): Promise<Quorum>; close(): unknown }
  engine: Engine
  /** The folder for stores. Undefined keeps them in memory. */
  folder: string | undefined
  /** The simulation replaces `fileSystem`, `vectorThreads`, `storeThread` and `cpu`. */
  fileSystem?: FileSystem
  vectorThreads?: VectorThreads
  storeThread?: StoreThread
  cpu?: ProcessCpu
  /** The sources of disk metrics. */
  diskMetrics: PartitionSources['disk']
}

export type StorageHost = {
  host: PartitionHost
  sources: Omit<PartitionSources, 'tables'> & { checkpoints: CheckpointScheduler }
  /** Registers the node, opens its partitions and starts its tasks. Errors: FatalError. */
  start(record: NodeRecord): Promise<void>
}

export type StorageHostOptions = VectorSettings &
  Distance & {
    node: string
    find: FindLeader
    nodeClient: NodeClient
    /** The limit for copying replicas to this node, in MB per second. */
    copyRate?: number
    /** Without these settings, replicas are not compared. */
    scrubbing?: ScrubSettings
    /** The interval between TTL sweeps. */
    sweepMs?: number
    /** An artificial delay before rows are sent to global indexes. */
    indexLagMs?: number
    /** Sets up the publishing of stream records. */
    publish?: PreparePublishing
    /** The limits for keeping the log for followers that are down. */
    grace?: Grace
    idleLimits?: HostDeps['idleLimits']
    /** The additional processes of a node are numbered from 1. */
    childNumber?: number
    watchPartitions?: HostDeps['watchPartitions']
    hasCrashed?: HostDeps['hasCrashed']
  }

const SWEEP_MS = 5000
const DETACHED_THREAD = new URL('./detached-main.ts', import.meta.url)

function delayed(indexes: IndexPartitions, clock: Clock, ms: number): IndexPartitions {
  return { ...indexes, feed: (...args) => sleep(clock, ms).then(() => indexes.feed(...args)) }
}

/** `shutdown` also closes the backend. */
export function createStorageHost(
  base: Common,
  backend: StorageBackend,
  options: StorageHostOptions,
  shutdown: Shutdown,
): StorageHost {
  const {
    node,
    find,
    nodeClient,
    copyRate,
    scrubbing,
    grace,
    childNumber,
    sweepMs = SWEEP_MS,
    indexLagMs,
    publish,
  } = options
  const { clock, logger } = base
  const { logs, logService, engine, diskMetrics, storeThread, cpu = processCpu(clock), ...files } = backend
  const indexes = indexLagMs ? delayed(indexPartitions(find), clock, indexLagMs) : indexPartitions(find)
  const others = { indexes, peers: peersOf(base, find), nodeClient }
  const { vectorThreads = new VectorThreads(clock, options) } = backend
  const appends = new AppendMeter(clock)
  const hasRealFiles = files.folder !== undefined && !files.fileSystem
  const program = hasRealFiles ? DETACHED_THREAD : storeThread
  const host = new PartitionHost({
    ...base,
    ...others,
    ...files,
    ...(program && { detached: { program, random: base.random } }),
    node,
    logs,
    appends,
    requests: new RecentRequests(clock),
    engine,
    migrateStore: (store, signal) =>
      migrateStore(store, { fileSystem: files.fileSystem ?? systemFiles, logger, signal }),
    vectorThreads,
    grace,
    childNumber,
    copyRate: copyRate && copyRate * 1_000_000,
    scrubbing,
    idleLimits: options.idleLimits,
    roundTripMs: options.roundTripMs,
    watchPartitions: options.watchPartitions,
    hasCrashed: options.hasCrashed,
    publishing: id => published && { publishLagMs: published.publishing.lag(id), consumerGaps: published.gaps(id) },
    // Without a lease, this node's view of the leaders may be outdated.
    isLed: partition => base.leaseKeeper.lease !== undefined && find(partition) !== undefined,
  })
  const published = publish?.(partition => host.leader(partition), shutdown)
  const until = (partition: string) => published!.publishing.until(partition)
  const sweeper = new TtlSweeper(sweepMs, () => host.replicas().map(({ leader }) => leader?.table))
  host.addJob(sweeper)
  host.addJob(streamRetention(clock, published && { until, limitMs: published.limitMs }))
  const checkpoints = new CheckpointScheduler(() => host.replicas(), logs, clock, logger, {
    isTight: () => host.space.isTight(),
    reportError: error => host.reportDiskError(error),
  })
  const tasks = storageNodeTasks(host, checkpoints)
  const probeDisk = childNumber ? undefined : () => host.touchDisk()
  const sampler = selfCheck({ ...base, node, engine, logs, cpu, probeDisk, isReady: () => host.isReady })
  // A single process has no peers that could take over its work.
  const about = () => (Number.isFinite(cpu.limit()) ? { node, cpuLimit: cpu.limit() } : {})
  if (logs.isRemote) tasks.push(new SymptomReporter(base, sampler, about))
  const start = async (record: NodeRecord) => {
    const registration = new NodeRegistration(base, base.encryption?.isEnabled ? { ...record, encrypts: true } : record)
    shutdown.add(() => registration.stop())
    if (!childNumber) await registration.start()
    shutdown.add(() => host.close())
    shutdown.add(() => host.leave())
    await host.start()
    for (const task of tasks) {
      shutdown.add(() => task.stop())
      await task.start(NEVER_ABORTED)
    }
    await published?.start()
  }
  shutdown.add(() => logs.close())
  shutdown.add(() => backend.logSpace?.close?.())
  shutdown.add(() => logService?.close())
  shutdown.add(() => engine.close())
  const sources = {
    replicas: () => host.replicas(),
    unled: () => host.unled(),
    stopped: () => host.stopped(),
    diskFailing: () => host.isDiskFailing,
    leader: (partition: string) => host.leader(partition),
    appends,
    untrimmed: () => logs.size(),
    checkpoints,
    scrubber: host.scrubber,
    space: host.space,
    vectors: vectorThreads,
    expired: () => sweeper.deleted(),
    jobs: host.scheduler.statistics,
    publishing: published?.publishing,
    disk: diskMetrics,
    engine,
  }
  return { host, sources, start }
}
