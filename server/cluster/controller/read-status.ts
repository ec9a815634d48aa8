/** Reads the current status of the cluster. */

import type { Clock } from '../../base/clock.ts'
import type { TableRecord } from '../../data/model/table.ts'
import { REPLICATION, SCALING_PLANS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { ClusterState } from '../state/cluster-state.ts'
import { readInstallation } from '../state/installation.ts'
import { type ControllerRecord, DEFAULT_POOL } from '../state/records.ts'
import { progressKey, type ReplicaProgress } from '../state/regions.ts'
import { askForReports, type Reporters } from '../state/replica-reports.ts'
import type { ScalingPlan } from '../state/scaling-records.ts'
import { readServiceProblems } from '../state/service-problems.ts'
import { type ClusterStatus, statusOf } from './cluster-status.ts'
import { clusterViewOf } from './rebalance/cluster-view.ts'
import { bySeverity, scalingProblems } from './rebalance/problems.ts'
import { peerStatuses, replicationProblems } from './replication-status.ts'

export type ReadStatusDeps = { metadata: Metadata; reporters: Reporters; clock: Clock }

/** These settings are assumed while no controller is running. */
const DEFAULTS: ControllerRecord = {
  placement: { pool: DEFAULT_POOL, replicas: 3, partitions: 1 },
  repairAfterMs: 600_000,
}

/** Errors: MetadataUnavailable. */
export async function readClusterStatus({ metadata, reporters, clock }: ReadStatusDeps): Promise<ClusterStatus> {
  const [state, serviceProblems, plans, installation] = await Promise.all([
    ClusterState.read(metadata),
    readServiceProblems(metadata, clock.now()),
    metadata.list(SCALING_PLANS),
    readInstallation(metadata),
  ])
  const reports = await askForReports(reporters, state.nodes.values(), clock)
  const status = statusOf(
    clusterViewOf(state, reports, state.controller ?? DEFAULTS, clock.now()),
    reports,
    state.controller,
  )
  const scaling = plans.map(({ value }) => JSON.parse(value) as ScalingPlan)
  const { peers, problems: ofPeers } = await readReplication(metadata, state.tables, clock.now())
  return {
    ...status,
    ...(installation && { installation }),
    problems: [...status.problems, ...serviceProblems, ...ofPeers, ...scalingProblems(scaling)].sort(bySeverity),
    ...(scaling.length > 0 && { scaling }),
    ...(peers.length > 0 && { replication: peers }),
  }
}

async function readReplication(metadata: Metadata, tables: TableRecord[], now: number) {
  const grouped = tables.filter(({ group }) => group)
  const entries = grouped.length > 0 ? await metadata.list(REPLICATION) : []
  const records = new Map(entries.map(({ key, value }) => [key, JSON.parse(value) as ReplicaProgress]))
  const progressOf = ({ group }: TableRecord) => records.get(progressKey(group!.self))
  return {
    peers: grouped.flatMap(table => peerStatuses(table, progressOf(table))),
    problems: grouped.flatMap(table => replicationProblems(table, progressOf(table), now)),
  }
}
