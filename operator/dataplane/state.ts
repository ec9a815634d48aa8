/** The parts of `GET /admin/cluster` that the operator uses. */
import { type ProblemReason, reasonOf } from '../../server/cluster/state/problems/reasons.ts'

export type NodeState = {
  name: string
  zone: string | null
  pool: string | null
  live: boolean
  draining: boolean
  replicas: number
  healthy: number
  empty: boolean
}

export type TableState = {
  name: string
  pool: string
  partitions: number
  replicas: { wanted: number; healthy: number }
  /** For how long the oldest change has been waiting for NATS; undefined where none is published. */
  publishLagMs?: number
}

export type PartitionState = {
  id: string
  name: string
  table: string | null
  leader: string | null
  replicas: { node: string; healthy: boolean; bytes?: number }[]
}

/** A large backup, restore, import or export. The ID of a backup ends with the last part of its ARN. */
export type TableJob = {
  job: string
  id: string
  tableId: string
  progress: number
  remainingMs: number | null
  lacksSpace?: string
}

export type IndexBuild = Pick<TableJob, 'tableId' | 'progress' | 'remainingMs'>

export type ClusterState = {
  nodes: NodeState[]
  tables: TableState[]
  partitions: PartitionState[]
  moves?: { to: string | null }[]
  tableJobs?: TableJob[]
  indexBuilds?: IndexBuild[]
  problems: {
    level: string
    what: string
    doing: string
    reason?: string
    table?: string
    nodes?: string[]
    causedBy?: string
  }[]
}

/** Whether a node can restart safely: each of its partitions has a leader, and all other replicas are healthy. */
export function canSpare({ partitions }: ClusterState, node: string): boolean {
  const held = partitions.filter(({ replicas }) => replicas.some(replica => replica.node === node))
  return held.every(
    ({ leader, replicas }) => leader !== null && replicas.every(replica => replica.node === node || replica.healthy),
  )
}

/** Whether the node has no replica and expects none. An unknown node is empty. */
export function isEmpty({ nodes, partitions }: ClusterState, node: string): boolean {
  if (partitions.some(({ replicas }) => replicas.some(replica => replica.node === node))) return false
  return nodes.find(({ name }) => name === node)?.empty ?? true
}

/** Live nodes of a pool. */
export function liveNodes({ nodes }: ClusterState, pool: string): NodeState[] {
  return nodes.filter(node => node.live && node.pool === pool)
}

/** Returns the restore or import that fills a table. */
export function fillingJob({ tableJobs = [] }: ClusterState, table: string): TableJob | undefined {
  return tableJobs.find(({ job, tableId }) => tableId === table && (job === 'restore' || job === 'import'))
}

/** Returns the table's index build. There is at most one, because a table gets one new index at a time. */
export function indexBuild({ indexBuilds = [] }: ClusterState, table: string): IndexBuild | undefined {
  return indexBuilds.find(({ tableId }) => tableId === table)
}

export function backupJob({ tableJobs = [] }: ClusterState, arn: string): TableJob | undefined {
  const end = arn.slice(arn.lastIndexOf('/'))
  return tableJobs.find(({ job, id }) => job === 'backup' && id.endsWith(end))
}

type Problem = { reason: string; message: string }

/** Returns a problem with the backup store or with the backups of this table, if there is one. */
export function backupProblem(state: ClusterState, name: string): Problem | undefined {
  return problemOf(state.problems, name, reason => reasonOf(reason)?.concerns === 'backups')
}

/** Returns the problem of a table that refuses requests because its encryption key is inaccessible. */
export function keyProblem(state: ClusterState, name: string): Problem | undefined {
  // At a lower level, the problem concerns the backups of a deleted table.
  const outages = state.problems.filter(({ level }) => level === 'down')
  return problemOf(outages, name, only('EncryptionKeyInaccessible'))
}

/** Returns the problem of a table that takes no writes because its logs are lost. */
export function logProblem(state: ClusterState, name: string): Problem | undefined {
  return problemOf(state.problems, name, only('LogLost'))
}

/** Returns the problem of a table whose consumers on NATS have missed changes. */
export function gapProblem(state: ClusterState, name: string): Problem | undefined {
  return problemOf(state.problems, name, only('ChangesMissed'))
}

/** Returns the most severe problem of the parts that all tables share, or of this table's pool. */
export function clusterProblem(
  state: ClusterState,
  name: string,
  pool: string,
): (Problem & { isDown: boolean; isOutage: boolean }) | undefined {
  const isInPool = (node: string) => state.nodes.some(each => each.name === node && each.pool === pool)
  const found = state.problems.find(
    ({ reason = '', causedBy, table = name, nodes = [] }) =>
      (!causedBy || reason === 'LogHeld') &&
      table === name &&
      reasonOf(reason)?.concerns === 'cluster' &&
      (nodes.length === 0 || nodes.some(isInPool)),
  )
  if (!found) return undefined
  const { reason = '', level, what, doing } = found
  return {
    reason,
    message: `${what}; ${doing}`,
    isDown: level === 'down',
    isOutage: reasonOf(reason)?.effect === 'outage',
  }
}

/** Returns the problem of an installation whose API servers accept requests without a valid key. */
export function authenticationProblem(state: ClusterState, name: string): Problem | undefined {
  return problemOf(state.problems, name, only('AuthenticationNotRequired'))
}

/** Returns the most severe problem of a global table. */
export function replicationProblem(state: ClusterState, name: string): Problem | undefined {
  return problemOf(state.problems, name, reason => reasonOf(reason)?.concerns === 'replication')
}

function only(wanted: ProblemReason): (reason: string) => boolean {
  return reason => reason === wanted
}

function problemOf(
  problems: ClusterState['problems'],
  name: string,
  isWanted: (reason: string) => boolean,
): Problem | undefined {
  const found = problems.find(({ reason = '', table = name }) => table === name && isWanted(reason))
  return found && { reason: found.reason!, message: `${found.what}; ${found.doing}` }
}
