/** The metrics of a node: its connections, partitions, indexes, log, checkpoints and disk. */

import { readdir, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import type { Histogram } from '../base/load/histogram.ts'
import type { JobStatistics } from '../base/scheduler/scheduler.ts'
import type { Tables } from '../cluster/state/database.ts'
import type { TableRecord } from '../data/model/table.ts'
import type { Leader } from '../engine/replica/leader.ts'
import type { Engine } from '../engine/store/engines/engine.ts'
import type { VectorThreads } from '../engine/vectors/vector-threads.ts'
import type { AppendMeter } from '../ports/log/append-meter.ts'
import type { Definition, Reading } from './definition.ts'
import { type SpaceSource, spaceMetrics } from './space-metrics.ts'
import { storeMetrics } from './store-metrics.ts'

/** The sources of a storage node's metrics. The help texts below explain them. */
export type PartitionSources = {
  tables: Pick<Tables, 'find' | 'list'>
  replicas(): { leader: Leader | undefined; lag: number }[]
  unled(): number
  stopped(): unknown[]
  diskFailing(): boolean
  space?: SpaceSource
  leader(partition: string): Leader | undefined
  untrimmed(): number
  appends: AppendMeter
  checkpoints: { checkpoints: Histogram; failedCheckpoints: number }
  scrubber: { bytes: number; rounds: number; differences: number }
  vectors: Pick<VectorThreads, 'partitions' | 'bytes' | 'limit' | 'rowsRead' | 'searchesCutShort'>
  /** Items deleted because they had expired, by the table's UUID. */
  expired(): ReadonlyMap<string, number>
  jobs: ReadonlyMap<string, JobStatistics>
  engine?: Pick<Engine, 'usage'>
  /** Undefined if changes are not published. */
  publishing: { published: ReadonlyMap<string, number>; lags(): Map<string, number> } | undefined
  /** It is undefined in memory mode. `log` is given if the log is on the same disk. */
  disk: { folder: string; log?: { folder: string } } | undefined
}

export function serverMetrics(connections: () => Promise<number>): Definition[] {
  return [gauge('tavola_connections', 'Open client connections.', connections)]
}

export function partitionMetrics(sources: PartitionSources): Definition[] {
  return [
    ...partitions(sources),
    ...jobs(sources),
    ...scrubbing(sources),
    ...vectors(sources),
    ...spaceMetrics(sources.space),
    ...storeMetrics(sources.engine),
    ...expiry(sources),
    ...publishing(sources),
    ...log(sources),
    ...disk(sources),
  ]
}

/** Every process reports these, so that their sums describe the whole server or node. */
export function groupMetrics(): Definition[] {
  return [
    gauge('tavola_processes', 'Processes of this server or node, including the main process.', () => 1),
    counter('tavola_processes_cpu_seconds_total', 'CPU time of all these processes.', cpuSeconds),
    gauge('tavola_processes_resident_memory_bytes', 'Resident memory of all these processes.', () =>
      process.memoryUsage.rss(),
    ),
  ]
}

export function cpuSeconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}

export function rpcClientMetrics(client: { readonly calls: number }): Definition[] {
  return [gauge('tavola_rpc_calls_waiting', 'Calls to storage nodes that have no answer yet.', () => client.calls)]
}

export function rpcServerMetrics(server: { connections(): number }): Definition[] {
  return [
    gauge('tavola_rpc_connections', 'Open connections from other processes to this storage node.', () =>
      server.connections(),
    ),
  ]
}

/** These kinds of jobs have a value even while none of them runs. */
const JOBS = ['backup', 'restore', 'export', 'import', 'bulk_put', 'revert']

export function jobMetrics(jobs: () => { kind: string; items: number }[]): Definition[] {
  return [
    {
      name: 'tavola_job_items',
      help: 'Items processed so far by the running backups, restores, exports, imports and bulk operations.',
      kind: 'gauge',
      labels: ['job'],
      read() {
        const running = jobs()
        const done = (job: string) => running.reduce((sum, { kind, items }) => sum + (kind === job ? items : 0), 0)
        const kinds = new Set([...JOBS, ...running.map(({ kind }) => kind)])
        return [...kinds].map(job => ({ labels: { job }, value: done(job) }))
      },
    },
  ]
}

function partitions({
  tables,
  replicas,
  unled,
  stopped,
  diskFailing,
  leader,
  checkpoints,
}: PartitionSources): Definition[] {
  return [
    gauge('tavola_partitions', 'Partitions that this node holds.', () => replicas().length),
    gauge('tavola_partitions_led', 'Partitions that this node leads, and so serves.', () => leadersOf(replicas).length),
    gauge('tavola_partitions_unled', 'Partitions on this node without a leader. Their items are unavailable.', unled),
    gauge(
      'tavola_partitions_stopped',
      'Replicas that have stopped because their store is damaged or disagrees with the log.',
      () => stopped().length,
    ),
    maxGauge(
      'tavola_disk_failing',
      '1 while the disk refuses writes. Other nodes lead the partitions meanwhile.',
      () => (diskFailing() ? 1 : 0),
    ),
    maxGauge(
      'tavola_replication_lag_entries',
      'Log entries that the slowest replica on this node has not applied.',
      () => Math.max(0, ...replicas().map(({ lag }) => lag)),
    ),
    gauge(
      'tavola_waiting_write_bytes',
      'Bytes of writes that wait for the log. A partition throttles writes above 64 MiB.',
      () => leadersOf(replicas).reduce((sum, { waitingBytes }) => sum + waitingBytes, 0),
    ),
    {
      name: 'tavola_index_feed_lag_entries',
      merge: 'max',
      help: 'Log entries of the table that the slowest partition of the global index has not received.',
      kind: 'gauge',
      labels: ['table', 'global_secondary_index'],
      read: () => feedLags(tables, leader),
    },
    {
      name: 'tavola_checkpoint_seconds',
      help: 'Time to make a store durable.',
      kind: 'histogram',
      read: () => [{ value: checkpoints.checkpoints }],
    },
    counter(
      'tavola_checkpoint_failures_total',
      'Checkpoints that failed and will be tried again.',
      () => checkpoints.failedCheckpoints,
    ),
  ]
}

function vectors({ vectors }: PartitionSources): Definition[] {
  const inState = (wanted: string) => () => [...vectors.partitions].filter(({ state }) => state === wanted).length
  return [
    gauge('tavola_vector_memory_bytes', 'Memory that the replicas of vector indexes use.', () => vectors.bytes),
    gauge(
      'tavola_vector_memory_limit_bytes',
      'Memory that the replicas of vector indexes may use.',
      () => vectors.limit,
    ),
    maxGauge(
      'tavola_vector_memory_used_ratio',
      'The used share of that limit, in the process where it is highest.',
      () => vectors.bytes / vectors.limit,
    ),
    gauge('tavola_vectors', 'Vectors in memory.', () =>
      [...vectors.partitions].reduce((sum, partition) => sum + partition.vectors, 0),
    ),
    gauge(
      'tavola_vector_partitions_loading',
      'Replicas of vector indexes that are being loaded into memory.',
      inState('loading'),
    ),
    gauge(
      'tavola_vector_partitions_unavailable',
      'Replicas of vector indexes that cannot be searched, usually because they do not fit into memory.',
      inState('unavailable'),
    ),
    counter('tavola_vector_rows_read_total', 'Rows that searches have read for exact scores.', () => vectors.rowsRead),
    counter(
      'tavola_vector_searches_cut_short_total',
      'Searches of a partition that ended at their time limit, and may have missed nearer items.',
      () => vectors.searchesCutShort,
    ),
  ]
}

function jobs({ jobs }: PartitionSources): Definition[] {
  const byJob = (name: string, kind: 'counter' | 'gauge', help: string, of: (job: JobStatistics) => number) => ({
    name,
    help,
    kind,
    labels: ['task'],
    read: () => [...jobs].map(([task, statistics]) => ({ labels: { task }, value: of(statistics) })),
  })
  return [
    byJob(
      'tavola_background_partitions',
      'gauge',
      'Partitions on which a background job is working or waiting to work.',
      job => job.tasks,
    ),
    byJob(
      'tavola_background_steps_total',
      'counter',
      'Steps of a background job. A step is a page of rows or a compaction.',
      job => job.steps,
    ),
    byJob(
      'tavola_background_bytes_total',
      'counter',
      'Bytes of rows that backfills, backups, scrubbing and re-encryption have handled.',
      job => job.bytes,
    ),
    byJob(
      'tavola_background_delay_seconds_total',
      'counter',
      'Time for which the steps of a background job have waited for requests and other jobs.',
      job => job.delayMs / 1000,
    ),
    byJob(
      'tavola_background_failures_total',
      'counter',
      'Steps of a background job that failed or were interrupted.',
      job => job.failures,
    ),
  ]
}

function scrubbing({ scrubber }: PartitionSources): Definition[] {
  return [
    counter('tavola_scrub_bytes_total', 'Bytes of rows whose replicas were compared.', () => scrubber.bytes),
    counter(
      'tavola_scrub_rounds_total',
      'Complete comparisons of the replicas of a partition that this node leads.',
      () => scrubber.rounds,
    ),
    counter(
      'tavola_scrub_differences_total',
      'Comparisons that found a difference between replicas.',
      () => scrubber.differences,
    ),
  ]
}

function expiry({ tables, expired }: PartitionSources): Definition[] {
  return [
    {
      name: 'tavola_time_to_live_deleted_item_count_total',
      help: 'Items deleted because they had expired.',
      kind: 'counter',
      labels: ['table'],
      read: () => expiredItems(tables, expired()),
    },
  ]
}

function publishing({ publishing }: PartitionSources): Definition[] {
  if (!publishing) return []
  const tables = () => [...publishing.lags().keys()]
  return [
    {
      name: 'tavola_published_changes_total',
      help: 'Change records published to NATS.',
      kind: 'counter',
      labels: ['table'],
      read: () => tables().map(table => ({ labels: { table }, value: publishing.published.get(table) ?? 0 })),
    },
    {
      name: 'tavola_publish_lag_seconds',
      merge: 'max',
      help: 'Age of the oldest change record that is not published.',
      kind: 'gauge',
      labels: ['table'],
      read: () => [...publishing.lags()].map(([table, ms]) => ({ labels: { table }, value: ms / 1000 })),
    },
  ]
}

function log({ untrimmed, appends }: PartitionSources): Definition[] {
  return [
    {
      name: 'tavola_log_sync_seconds',
      help: 'Time until an appended log entry is durable. In a cluster, it includes the replication.',
      kind: 'histogram',
      read: () => [{ value: appends.seconds }],
    },
    counter('tavola_log_entries_total', 'Entries written to the log.', () => appends.seconds.count),
    counter('tavola_log_written_bytes_total', 'Bytes written to the log.', () => appends.bytes),
    gauge(
      'tavola_log_untrimmed_bytes',
      'Bytes of log entries that a checkpoint, an index or an archive still needs.',
      untrimmed,
    ),
  ]
}

function disk({ disk }: PartitionSources): Definition[] {
  if (!disk) return []
  const { folder, log } = disk
  return [
    ...(log
      ? [
          gauge('tavola_log_disk_bytes', 'Size of the log files, including preallocated space.', () =>
            sizeOf(log.folder),
          ),
        ]
      : []),
    maxGauge('tavola_disk_free_bytes', "Bytes free on the data folder's disk.", async () => {
      const { bavail, bsize } = await statfs(folder)
      return bavail * bsize
    }),
    maxGauge('tavola_disk_size_bytes', "Bytes of the data folder's disk, used or free.", async () => {
      const { blocks, bsize } = await statfs(folder)
      return blocks * bsize
    }),
  ]
}

function gauge(name: string, help: string, value: () => number | Promise<number>): Definition {
  return { name, help, kind: 'gauge', read: async () => [{ value: await value() }] }
}

/** A gauge whose values from several processes must not be added. */
function maxGauge(...args: Parameters<typeof gauge>): Definition {
  return { ...gauge(...args), merge: 'max' }
}

function counter(name: string, help: string, value: () => number): Definition {
  return { name, help, kind: 'counter', read: () => [{ value: value() }] }
}

function leadersOf(replicas: PartitionSources['replicas']): Leader[] {
  return replicas().flatMap(({ leader }) => leader ?? [])
}

function* expiredItems(
  tables: PartitionSources['tables'],
  expired: ReadonlyMap<string, number>,
): Iterable<Reading<number>> {
  for (const [table, { id, timeToLive }] of recordsOf(tables)) {
    const value = expired.get(id)
    if (value !== undefined || timeToLive?.enabled) yield { labels: { table }, value: value ?? 0 }
  }
}

function* feedLags(tables: PartitionSources['tables'], leader: PartitionSources['leader']): Iterable<Reading<number>> {
  for (const [table, { partitions, globalIndexes }] of recordsOf(tables)) {
    for (const { id, name } of globalIndexes) {
      const value = Math.max(0, ...partitions.map(partition => leader(partition.id)?.feedLag(id) ?? 0))
      yield { labels: { table, global_secondary_index: name }, value }
    }
  }
}

/** Skips tables that are deleted during the scrape. */
function* recordsOf(tables: PartitionSources['tables']): Iterable<[qualifiedName: string, TableRecord]> {
  for (const name of tables.list()) {
    const record = tables.find(name)
    if (record) yield [name, record]
  }
}

/** Returns the size of the folder's files, ignoring those that are deleted meanwhile. */
async function sizeOf(folder: string): Promise<number> {
  const files = await readdir(folder)
  const sizes = await Promise.all(
    files.map(file =>
      stat(join(folder, file)).then(
        ({ size }) => size,
        () => 0,
      ),
    ),
  )
  return sizes.reduce((sum, size) => sum + size, 0)
}
