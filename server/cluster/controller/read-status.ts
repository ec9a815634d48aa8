/** Reads the current status of the cluster. */

import { withPauses } from '../../base/async/pausing.ts'
import { type Clock, sleep } from '../../base/clock.ts'
import { isAvailable, isComplete, type Quorum, spareOf } from '../../base/network/quorum.ts'
import { hasGroup } from '../../data/model/replication-group.ts'
import type { GlobalTable, TableRecord } from '../../data/model/table.ts'
import { REPLICATION, SCALING_PLANS } from '../../ports/metadata/keys.ts'
import { type Metadata, MetadataUnavailable } from '../../ports/metadata/metadata.ts'
import { ClusterState } from '../state/cluster-state.ts'
import { readProcessProblems } from '../state/health/process-problems.ts'
import { readServiceProblems } from '../state/health/service-problems.ts'
import { readShortages } from '../state/health/shortages.ts'
import { STALL_MS, stallProblem } from '../state/health/stalls.ts'
import { readInstallation } from '../state/installation/installation.ts'
import type { LeaseKeeper } from '../state/lease-keeper.ts'
import { type JobSummary, listParallelJobs } from '../state/parallel-jobs.ts'
import type { Problem } from '../state/problems/problem.ts'
import { type ControllerRecord, DEFAULT_POOL, type NodeRecord } from '../state/records.ts'
import { progressKey, type RegionProgress } from '../state/regions.ts'
import { askForReports, type Reporters } from '../state/reports/replica-reports.ts'
import type { ScalingPlan } from '../state/reports/scaling-records.ts'
import { withCauses } from './causes.ts'
import { type ClusterStatus, statusOf, tableJobStatuses } from './cluster-status.ts'
import { diagnosisOf, type Tolerance } from './diagnosis.ts'
import { withImpairments } from './impairments/problems.ts'
import { indexBuildStatuses } from './index-builds.ts'
import { askForQuorum, type QuorumStatus, quorumProblems, serviceName, toleranceOf } from './quorum-status.ts'
import { clusterViewOf } from './rebalance/cluster-view.ts'
import { scalingProblems } from './rebalance/problems.ts'
import { peerStatuses, replicationProblems } from './replication-status.ts'
import { sharedZoneProblems } from './shared-zones.ts'
import { spaceProblems } from './space-problems.ts'
import { readVersionProblems } from './version-problems.ts'

export type ReadStatusDeps = { metadata: Metadata; reporters: Reporters; clock: Clock; leaseKeeper?: LeaseKeeper }

/** These settings are assumed while no controller is running. */
const DEFAULTS: ControllerRecord = {
  placement: { pool: DEFAULT_POOL, replicas: 3, partitions: 1 },
  repairAfterMs: 600_000,
}

/** Reads from an etcd that seems unavailable get this much longer, which covers an election. */
const GRACE_MS = 2000

/**
 * There is no status without etcd. An empty one would tell the operator that the storage nodes hold nothing, so this
 * error carries the diagnosis instead.
 */
export class StatusUnavailable extends MetadataUnavailable {
  override name = 'StatusUnavailable'

  constructor({ what, doing }: Problem) {
    super(`${what}; ${doing}`)
  }
}

/** Errors: MetadataUnavailable, which is a StatusUnavailable if the cause is known. */
export async function readClusterStatus(deps: ReadStatusDeps): Promise<ClusterStatus> {
  const { metadata, reporters, clock } = deps
  const ownView = Promise.resolve(metadata.quorum?.())
  const reading = Promise.all([
    ClusterState.read(metadata),
    readServiceProblems(metadata, clock.now()),
    readProcessProblems(metadata, clock.now()),
    metadata.list(SCALING_PLANS),
    readInstallation(metadata),
    readShortages(metadata),
    listParallelJobs(metadata),
    readVersionProblems(metadata),
  ])
  const [state, serviceProblems, ofProcesses, plans, installation, shortages, jobs, versions] = await unlessUnavailable(
    reading,
    deps,
  )
  const nodes = [...state.nodes.values()]
  const [reports, services] = await Promise.all([
    askForReports(reporters, nodes, clock),
    readServices(ownView, nodes, deps),
  ])
  const view = await withPauses(clock, clusterViewOf(state, reports, state.controller ?? DEFAULTS, clock.now()))
  const status = statusOf(view, reports, state.controller)
  const scaling = plans.map(({ value }) => JSON.parse(value) as ScalingPlan)
  const { peers, problems: ofPeers } = await readReplication(metadata, state.tables, clock.now())
  const sharing = sharedZoneProblems(view, services.find(({ store }) => store === 'log')?.zones)
  const problems = withCauses([
    ...services.flatMap(quorumProblems),
    ...withImpairments([...ofProcesses, ...status.problems], state.impairments.all, view),
    ...serviceProblems,
    ...versions,
    ...spaceProblems(shortages, state),
    ...jobs.flatMap(job => jobProblems(job, clock.now())),
    ...ofPeers,
    ...scalingProblems(scaling),
    ...sharing,
  ])
  const full = problems.flatMap(({ reason, nodes = [] }) => (reason === 'DiskFull' ? nodes : []))
  for (const node of status.nodes) if (full.includes(node.name)) node.diskFull = true
  const existing = new Set(state.existingTables.map(({ id }) => id))
  for (const table of status.tables) if (!existing.has(table.id)) table.status = 'DELETED'
  const tolerance = services.length === 0 ? [] : tolerances(status, services, sharing.length > 0)
  const indexBuilds = indexBuildStatuses(state.existingTables, id => state.leaders.get(id), reports)
  return {
    ...status,
    ...(installation && { installation }),
    problems,
    services,
    tolerance,
    diagnosis: diagnosisOf(problems, tolerance),
    ...(jobs.length > 0 && { tableJobs: tableJobStatuses(jobs) }),
    ...(indexBuilds.length > 0 && { indexBuilds }),
    ...(scaling.length > 0 && { scaling }),
    ...(peers.length > 0 && { replication: peers }),
  }
}

function jobProblems(
  { kind, table, lacksSpace, progress, since, advancedAt = since }: JobSummary,
  now: number,
): Problem[] {
  if (lacksSpace === undefined) {
    const cause = `it waits at ${Math.floor(100 * progress)}% for a server, a storage node or its object store`
    return now - advancedAt < STALL_MS ? [] : [stallProblem({ operation: `the ${kind} of ${table}`, table, cause })]
  }
  const what = `the ${kind} of ${table} waits for space: ${lacksSpace}`
  const doing = 'enlarge the disks or add nodes; it then continues by itself'
  return [{ reason: 'DiskAlmostFull', level: 'risk', table, what, doing }]
}

/** Ends the wait early if etcd cannot answer, because its client would keep trying for many seconds. */
async function unlessUnavailable<T>(reading: Promise<T>, { metadata, clock, leaseKeeper }: ReadStatusDeps): Promise<T> {
  const settled = new AbortController()
  const watch = async () => {
    while (!settled.signal.aborted) {
      const etcd = await metadata.quorum?.()
      if (!etcd) break
      await sleep(clock, GRACE_MS, settled.signal)
      if (!isAvailable(etcd) && !leaseKeeper?.eventLoop.hasStalled)
        throw new StatusUnavailable(quorumProblems({ ...etcd, store: 'metadata' })[0]!)
    }
    return reading
  }
  return Promise.race([reading, watch()]).finally(() => settled.abort())
}

async function readServices(
  ownView: Promise<Quorum | undefined>,
  nodes: NodeRecord[],
  deps: ReadStatusDeps,
): Promise<QuorumStatus[]> {
  const confirm = async (own: Quorum | undefined): Promise<Quorum | undefined> => {
    if (!own) return undefined
    // The records have just been read, so a view without a majority is outdated.
    const isTrusted = isAvailable(own) && !deps.leaseKeeper?.eventLoop.hasStalled
    if (isTrusted && isComplete(own)) return own
    return (await askForQuorum('metadata', nodes, deps)) ?? (isTrusted ? own : doubted(own))
  }
  const [etcd, log] = await Promise.all([ownView.then(confirm), askForQuorum('log', nodes, deps)])
  return [
    ...(etcd ? [{ ...etcd, store: 'metadata' as const }] : []),
    ...(log ? [{ ...log, store: 'log' as const }] : []),
  ]
}

/** Returns the view of a service that works, although this process has missed some of its answers. */
function doubted(view: Quorum): Quorum {
  const members = view.members.map(each => (each.state === 'down' ? { ...each, state: 'unknown' as const } : each))
  return { ...view, members, spare: spareOf(members), hasLeader: true }
}

/** A partition serves with one healthy replica, because its log is stored elsewhere. One on a full disk does not count. */
function tolerances(
  { tables, nodes, partitions }: ClusterStatus,
  services: QuorumStatus[],
  sharesZones: boolean,
): Tolerance[] {
  const serving = new Set(tables.flatMap(({ name, status }) => (/^(CREATING|DELET)/.test(status) ? [] : name)))
  const usable = new Set(nodes.flatMap(({ name, live, diskFull }) => (live && !diskFull ? name : [])))
  const zones = new Map(nodes.map(({ name, zone }) => [name, zone]))
  const holders = partitions
    .filter(({ table }) => table !== null && serving.has(table))
    .map(({ replicas }) => replicas.filter(({ node, healthy }) => healthy && usable.has(node)).map(({ node }) => node))
  const spare = (countOf: (names: string[]) => number) =>
    Math.max(0, holders.reduce((least, names) => Math.min(least, countOf(names)), countOf([...usable])) - 1)
  const zoneCount = (names: string[]) => new Set(names.map(name => zones.get(name))).size
  return [
    { of: 'storage nodes', failures: spare(names => names.length) },
    // Nodes in one zone fail together, so their number alone would promise too much.
    ...(sharesZones ? [{ of: 'storage zones', failures: spare(zoneCount) }] : []),
    ...services.map(service => ({ of: serviceName(service), failures: toleranceOf(service) })),
  ]
}

async function readReplication(metadata: Metadata, tables: TableRecord[], now: number) {
  const grouped = tables.filter(hasGroup)
  const entries = grouped.length > 0 ? await metadata.list(REPLICATION) : []
  const records = new Map(entries.map(({ key, value }) => [key, JSON.parse(value) as RegionProgress]))
  const progressOf = ({ group }: GlobalTable) => records.get(progressKey(group.self))
  return {
    peers: grouped.flatMap(table => peerStatuses(table, progressOf(table))),
    problems: grouped.flatMap(table => replicationProblems(table, progressOf(table), now)),
  }
}
