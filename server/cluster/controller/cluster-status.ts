/** Builds the cluster status for `tavola status` and the operator. Its JSON form is a public interface. */

import { qualifiedName } from '../../data/model/account.ts'
import type { JobSummary, ParallelJobKind } from '../state/parallel-jobs.ts'
import type { Problem } from '../state/problems/problem.ts'
import { type ControllerRecord, holdersOf, type MoveReason } from '../state/records.ts'
import { isHealthy, type ReplicaReport, type Reports } from '../state/reports/replica-reports.ts'
import type { ScalingPlan } from '../state/reports/scaling-records.ts'
import type { Diagnosis, Tolerance } from './diagnosis.ts'
import type { IndexBuildStatus } from './index-builds.ts'
import type { QuorumStatus } from './quorum-status.ts'
import { type ClusterView, type NodeState, type PartitionState, publishLagOf } from './rebalance/cluster-view.ts'
import { problemsOf } from './rebalance/problems.ts'
import type { PeerStatus } from './replication-status.ts'

export type NodeStatus = {
  name: string
  /** The zone is null if the node is down and its zone was not recorded. */
  zone: string | null
  pool: string | null
  address: string | null
  live: boolean
  /** The time since which the node has been down, in ISO 8601. */
  awaySince?: string
  draining: boolean
  /** The node's disk is full or refuses writes. */
  diskFull?: true
  /** The number of replicas that the node holds or is copying. `healthy` counts those that have caught up. */
  replicas: number
  healthy: number
  /** The number of partitions that the node leads. */
  leaders: number
  /** The node holds no replica and is not copying one. */
  empty: boolean
}

export type TableStatus = {
  name: string
  id: string
  /** The status that DescribeTable reports, or DELETED for a table of which only the stream is left. */
  status: string
  pool: string
  /** The number of partitions, including those of global indexes. */
  partitions: number
  /** The desired replicas per partition, and the lowest number of healthy replicas of any partition. */
  replicas: { wanted: number; healthy: number }
  /** The number of partitions that have a leader. */
  led: number
  /** The age of the oldest change that is not yet published to NATS. */
  publishLagMs?: number
}

export type ReplicaStatus = {
  node: string
  state: ReplicaReport['state'] | 'away' | 'silent'
  healthy: boolean
  /** The number of entries that the replica has yet to apply, or null if it is unknown. */
  lag: number | null
  bytes: number
  reason?: string
}

export type PartitionStatus = {
  id: string
  /** A readable name, such as `orders/2` or `orders.byOwner/1`. */
  name: string
  table: string | null
  leader: string | null
  /** The first replica is the preferred leader. */
  replicas: ReplicaStatus[]
}

export type MoveStatus = {
  partition: string
  name: string
  why: MoveReason
  /** The nodes that gain and lose a replica. */
  to: string | null
  from: string | null
  /** The start of the move, in ISO 8601. */
  since: string
  step: 'copying' | 'catching up' | 'joined' | 'leaving'
  /** The progress of the current step, from 0 to 1. */
  progress: number
}

/** A background job that has been working on one replica for more than a second. */
export type JobStatus = {
  job: string
  partition: string
  name: string
  node: string
  /** The start of the work on this node, in ISO 8601. */
  since: string
  /** The progress from 0 to 1, and the time that the rest takes at the recent pace. They are null if unknown. */
  progress: number | null
  remainingMs: number | null
}

/** A large backup, base of point-in-time recovery, restore, import or export. */
export type TableJobStatus = {
  job: ParallelJobKind
  /** The ID of a backup, import or export ends with the last part of its ARN. */
  id: string
  /** A restore or import names the table that it fills. */
  table: string
  tableId: string
  /** The start of the current attempt, in ISO 8601. */
  since: string
  /** The progress from 0 to 1, and the time that the rest takes at the recent pace, which is null if unknown. */
  progress: number
  remainingMs: number | null
  /** Which node lacks the space for the job, while it waits for that. */
  lacksSpace?: string
}

export type ClusterStatus = {
  /** The time of the report, in ISO 8601. */
  at: string
  /** The ID of the installation. It is absent until a server or storage node of this version has started. */
  installation?: string
  /** The mode is absent if no controller has published it. */
  authentication?: ControllerRecord['authentication']
  nodes: NodeStatus[]
  tables: TableStatus[]
  partitions: PartitionStatus[]
  moves: MoveStatus[]
  jobs?: JobStatus[]
  /** The oldest job comes first. It is absent if there are none. */
  tableJobs?: TableJobStatus[]
  /** The global indexes that are being added to tables. It is absent if there are none. */
  indexBuilds?: IndexBuildStatus[]
  /** The problems, with the most severe cause first. Each cause is followed by its consequences. */
  problems: Problem[]
  /** The members of etcd and NATS. */
  services?: QuorumStatus[]
  /** It is empty for a single process. */
  tolerance?: Tolerance[]
  /** The problems and the tolerance, condensed for people. */
  diagnosis?: Diagnosis
  /** The plans are present while the operator scales the cluster. */
  scaling?: ScalingPlan[]
  /** One entry for each global table and each of its other regions. It is absent if there are none. */
  replication?: PeerStatus[]
}

export function statusOf(view: ClusterView, reports: Reports, controller: ControllerRecord | undefined): ClusterStatus {
  const { now, nodes, partitions } = view
  return {
    at: timeOf(now),
    ...(controller?.authentication && { authentication: controller.authentication }),
    nodes: [...nodes.values()].map(node => nodeStatus(node, partitions)),
    tables: tableStatuses(partitions, reports),
    partitions: partitions.map(partition => partitionStatus(partition, view, reports)),
    moves: partitions.flatMap(partition => moveStatus(partition, reports)),
    jobs: partitions.flatMap(partition => jobStatuses(partition, reports, now)),
    problems: problemsOf(view, reports, controller),
  }
}

function nodeStatus(
  { name, zone, pool, address, live, awaySince, draining }: NodeState,
  all: PartitionState[],
): NodeStatus {
  const held = all.filter(({ record }) => holdersOf(record).includes(name))
  return {
    name,
    zone: zone ?? null,
    pool: pool ?? null,
    address: address ?? null,
    live,
    ...(awaySince !== undefined && { awaySince: timeOf(awaySince) }),
    draining,
    replicas: held.length,
    healthy: held.filter(({ healthy }) => healthy.has(name)).length,
    leaders: all.filter(({ leader }) => leader === name).length,
    empty: held.length === 0,
  }
}

function tableStatuses(partitions: PartitionState[], reports: Reports): TableStatus[] {
  const byTable = Map.groupBy(partitions, ({ table }) => table)
  return [...byTable].flatMap(([table, own]) => {
    if (!table) return []
    const healthy = Math.min(
      ...own.map(({ record, healthy }) => record.replicas.filter(node => healthy.has(node)).length),
    )
    const { pool, replicas: wanted } = own[0]!.desired
    const lags = own.flatMap(partition => publishLagOf(partition, reports) ?? [])
    return {
      name: qualifiedName(table),
      id: table.id,
      pool,
      partitions: own.length,
      replicas: { wanted, healthy },
      status: table.status,
      led: own.filter(({ leader }) => leader !== undefined).length,
      ...(lags.length > 0 && { publishLagMs: Math.max(...lags) }),
    }
  })
}

function partitionStatus(partition: PartitionState, { nodes }: ClusterView, reports: Reports): PartitionStatus {
  const { record, name, table, leader, end } = partition
  const replicas = holdersOf(record).map((node): ReplicaStatus => {
    const report = reports.get(node)?.get(record.id)
    const absent = nodes.get(node)?.live ? 'silent' : 'away'
    return {
      node,
      state: report?.state ?? absent,
      healthy: isHealthy(report, end),
      lag: report ? Math.max(0, end - report.applied) : null,
      bytes: report?.bytes ?? 0,
      ...(report?.reason !== undefined && { reason: report.reason }),
    }
  })
  return { id: record.id, name, table: table ? qualifiedName(table) : null, leader: leader ?? null, replicas }
}

function moveStatus({ record, name, healthy, end }: PartitionState, reports: Reports): MoveStatus[] {
  const { move } = record
  if (!move) return []
  const { joining, leaving, why, since } = move
  const about = { partition: record.id, name, why, to: joining ?? null, from: leaving ?? null, since: timeOf(since) }
  if (joining === undefined) return [{ ...about, step: 'leaving', progress: 1 }]
  if (healthy.has(joining)) return [{ ...about, step: 'joined', progress: 1 }]
  const report = reports.get(joining)?.get(record.id)
  const whole = Math.max(0, ...record.replicas.map(node => reports.get(node)?.get(record.id)?.bytes ?? 0))
  if (!report || report.state === 'opening')
    return [{ ...about, step: 'copying', progress: whole === 0 ? 0 : Math.min(1, (report?.received ?? 0) / whole) }]
  return [{ ...about, step: 'catching up', progress: end === 0 ? 1 : Math.min(1, report.applied / end) }]
}

function jobStatuses({ record, name }: PartitionState, reports: Reports, now: number): JobStatus[] {
  return holdersOf(record).flatMap(node =>
    (reports.get(node)?.get(record.id)?.jobs ?? []).map(({ job, runningMs, progress = null, remainingMs = null }) => {
      return { job, partition: record.id, name, node, since: timeOf(now - runningMs), progress, remainingMs }
    }),
  )
}

export function tableJobStatuses(summaries: JobSummary[]): TableJobStatus[] {
  return summaries
    .toSorted((a, b) => a.since - b.since)
    .map(({ kind, id, table, tableId, since, progress, remainingMs = null, lacksSpace }) => ({
      ...{ job: kind, id, table, tableId, since: timeOf(since), progress, remainingMs },
      ...(lacksSpace !== undefined && { lacksSpace }),
    }))
}

export function timeOf(ms: number): string {
  return new Date(ms).toISOString()
}
