/** Storage nodes report the state of their replicas for rebalancing and for the cluster status. */

import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Quorum } from '../../../base/network/quorum.ts'
import type { TaskReport } from '../../../base/scheduler/progress.ts'
import type { BuildReport } from '../../../engine/replica/backfill/build-progress.ts'
import type { EncryptionProgress } from '../../../ports/encryption/records.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { NodeSpace } from '../detached-stores.ts'
import type { NodeRecord } from '../records.ts'

const ANSWER_MS = 2000

export type ReplicaReport = {
  partition: string
  /**
   * `opening` means that the store is being opened or copied. `stale` means that the node cannot reach the log.
   * `stopped` means that the replica has failed, and `reason` says why.
   */
  state: 'opening' | 'following' | 'stale' | 'leading' | 'stopped'
  /** The position of the last applied entry. */
  applied: Position
  /** The last log position that the node knows. */
  end: Position
  /** The size of the replica's store. */
  bytes: number
  /** The bytes received so far while another replica's store is copied. */
  received?: number
  /** A copy is running, and no attempt at it has failed without adding a file. */
  isCopyAdvancing?: boolean
  /** The free bytes on the node's disk. It is undefined in memory mode. */
  room?: number
  /** The recent share of the time in which the request thread of the replica's process has worked. */
  busy?: number
  /** A split copies the files of this replica for each child. */
  lacksHardLinks?: boolean
  /** The files have rows that are being deleted, as after a split. `bytes` includes those that are shared. */
  hasDeadRows?: boolean
  /** The size of the items that remain after that. */
  keptBytes?: number
  /** The age of the oldest unpublished change. Only leaders that publish changes report it. */
  publishLagMs?: number
  /** The consumers on NATS that have missed changes of the table. The same leaders report them. */
  consumerGaps?: string[]
  reason?: string
  /** The log's service answers, but does not have the partition's log. */
  lacksLog?: boolean
  /** The log ends before the applied entries. It is about to be restored, unless `lacksLog` is set. */
  isAheadOfLog?: boolean
  /** The log exists, but lacks entries that may not be restored. `reason` says why, and `lacksLog` is set too. */
  refusesLog?: boolean
  /** The zone that leads the stream of the partition's log. */
  logZone?: string
  /** Describes a mismatch between the leader and other replicas that no majority has settled yet. */
  doubt?: string
  encryption?: EncryptionProgress
  /** The long background jobs on this replica. */
  jobs?: Omit<TaskReport, 'partition'>[]
  /** This is present while the table has a new global index. */
  build?: BuildReport
}

export type Store = 'metadata' | 'log'

export interface Reporters {
  /** Returns the reports of all replicas on the node. It rejects if the node cannot be reached. */
  report(node: NodeRecord): Promise<ReplicaReport[]>
  /** Returns the space of the node's volume, even if it has no replica. It is undefined if the node cannot tell. */
  space?(node: NodeRecord): Promise<NodeSpace | undefined>
  /** Returns the node's view of the service behind a store, or null if there is none or the node cannot tell. */
  quorum?(node: NodeRecord, store: Store): Promise<Quorum | null>
}

/** The reports by node and partition. Nodes that did not answer are missing. */
export type Reports = ReadonlyMap<string, ReadonlyMap<string, ReplicaReport>>

export async function askForReports(reporters: Reporters, nodes: Iterable<NodeRecord>, clock: Clock): Promise<Reports> {
  const reports = new Map<string, Map<string, ReplicaReport>>()
  const ask = async (node: NodeRecord) => {
    const report = await withTimeout(clock, ANSWER_MS, reporters.report(node))
    reports.set(node.node, new Map(report.map(replica => [replica.partition, replica])))
  }
  await Promise.allSettled([...nodes].map(ask))
  return reports
}

/** Returns the space by node. Nodes that did not answer are missing. */
export async function askForSpaces(
  reporters: Reporters,
  nodes: Iterable<NodeRecord>,
  clock: Clock,
): Promise<Map<string, NodeSpace>> {
  const spaces = new Map<string, NodeSpace>()
  const ask = async (node: NodeRecord) => {
    const space = reporters.space && (await withTimeout(clock, ANSWER_MS, reporters.space(node)))
    if (space) spaces.set(node.node, space)
  }
  await Promise.allSettled([...nodes].map(ask))
  return spaces
}

/** A replica that is at most this many entries behind counts as caught up. */
export const SMALL_LAG = 1000

/** Returns the leader's applied position or, without a leader, the highest position that any replica knows. */
export function reached(reports: Reports, partition: string, holders: string[]): Position {
  let end = 0
  for (const node of holders) {
    const report = reports.get(node)?.get(partition)
    if (report?.state === 'leading') return report.applied
    if (report) end = Math.max(end, report.applied, report.end)
  }
  return end
}

/** Tells whether the replica serves and has caught up with `end`, the result of `reached`. */
export function isHealthy(report: ReplicaReport | undefined, end: Position): boolean {
  return report !== undefined && isServing(report) && end - report.applied <= SMALL_LAG
}

/** Returns the error that keeps the replica from serving, if there is one. */
export function failureOf(report: ReplicaReport | undefined): string | undefined {
  return report && !isServing(report) ? report.reason : undefined
}

function isServing({ state }: ReplicaReport): boolean {
  return state === 'leading' || state === 'following'
}
