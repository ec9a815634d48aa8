/** Combines metadata records and replica reports into the input of the planner and of the status. */

import { Effort, type Pausing } from '../../../base/async/pausing.ts'
import { partitionsFor } from '../../../data/capacity/demand.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { PartitionSlice, TableRecord } from '../../../data/model/table.ts'
import type { ClusterState } from '../../state/cluster-state.ts'
import type { NodeSpace } from '../../state/detached-stores.ts'
import { unfitnessOf } from '../../state/health/impairments.ts'
import { type ControllerRecord, holdersOf, type PartitionRecord, type PlacementRecord } from '../../state/records.ts'
import { failureOf, isHealthy, type Reports, reached } from '../../state/reports/replica-reports.ts'
import { placementOf } from '../../state/tables/placement.ts'
import { childrenOf } from '../../state/tables/table-partitions.ts'
import { Weights } from './weights.ts'

export type NodeState = {
  name: string
  /** The zone is undefined if the node is down and its zone was not recorded. */
  zone: string | undefined
  pool: string | undefined
  address: string | undefined
  live: boolean
  /** The node is up, and has an encryption key. */
  encrypts?: boolean
  /** The recorded start of the outage, in epoch milliseconds. */
  awaySince: number | undefined
  /** See `NodeDownRecord`. */
  wasStarved?: boolean
  /** The node has been down for so long that its replicas are rebuilt elsewhere. */
  lost: boolean
  draining: boolean
  /** The node has been up for long enough to take back leadership. */
  steady: boolean
  /** The node is up, but has not answered, so its room is unknown. */
  isSilent?: boolean
  /** A node above 0 is impaired or recovering, and should not lead. See `UNFITNESS`. */
  unfitness?: number
  /** The free bytes beyond the reserve, and the size of the volume, if they are known. */
  room?: number
  volumeBytes?: number
}

export type PartitionState = {
  record: PartitionRecord
  /** The version of the record's metadata key. */
  version: number
  table: TableRecord | undefined
  /** A readable name, such as `orders/2` or `orders.byOwner/1`. Partitions are counted from 1. */
  name: string
  /** The ID of the table or index whose requests the partition serves now. */
  group?: string
  /**
   * Whether the throughput settings of the partition's table or index announce more load than one partition can serve.
   */
  expectsLoad?: boolean
  desired: PlacementRecord
  /** The leader's node, if the leader is ready. */
  leader: string | undefined
  /** The zone that leads the stream of the partition's log, if it has one. */
  logZone?: string
  /** The last known log position. */
  end: number
  /** The live nodes whose replica has caught up, including a joining one. */
  healthy: ReadonlySet<string>
  /** A split has left rows that are being deleted. A move would copy them too. */
  hasDeadRows?: boolean
  /** The errors of failed replicas, by node. */
  failures: ReadonlyMap<string, string>
  /** The size of the largest replica's files, which is what a move copies. */
  bytes: number
  /** The part of that which the joining node, or the next one, has yet to receive. */
  uncopied: number
  /** See `ReplicaReport`. It concerns the joining node. */
  isCopyAdvancing?: boolean
  /** The bytes that count for the balance. Dead rows do not, nor a second partition with the same rows. */
  weight: number
  /** Large partitions are balanced by their weight, and the others by their number. */
  isLarge: boolean
  /** The partition is a parent or an unfinished child of a split or merge. */
  isPassing?: boolean
  /** The requests per second. */
  work: number
}

export type ClusterView = { now: number; nodes: ReadonlyMap<string, NodeState>; partitions: PartitionState[] }

/** The facts that only a continuous observer of the nodes has. */
export type Observation = {
  isSteady(node: string): boolean
  /** How long the nodes have been observed. Early on, a node that is down may still be starting. */
  watchedMs: number
}

const SINGLE_READ: Observation = { isSteady: () => true, watchedMs: Number.POSITIVE_INFINITY }
/** Nodes that are started together get this long to come up. */
const STARTING_MS = 60_000

/** What the rebalancer knows beyond records and reports. */
export type Insight = { observation: Observation; spaces: ReadonlyMap<string, NodeSpace>; weights: Weights }

const NO_FAILURES: ReadonlyMap<string, string> = new Map()

/** The view has the tables, partitions and nodes that exist at its first step. */
export function* clusterViewOf(
  view: ClusterState,
  reports: Reports,
  options: ControllerRecord,
  now: number,
  insight: Insight = { observation: SINGLE_READ, spaces: new Map(), weights: new Weights() },
): Pausing<ClusterView> {
  const effort = new Effort()
  const records = [...view.partitions.values()]
  const nodes = nodeStates(view, reports, options, now, insight)
  const names = yield* namesOf(view, options.placement, effort)
  const partitions: PartitionState[] = []
  for (const { record, version } of records) {
    const named = names.get(record.id) ?? { table: undefined, name: record.tableId, desired: options.placement }
    const leader = view.leaders.get(record.id)?.node
    partitions.push(partitionState({ record, version, leader }, named, nodes, reports, insight.weights))
    if (effort.spend(4)) yield
  }
  partitions.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : a.record.id < b.record.id ? -1 : 1))
  if (effort.spend(partitions.length)) yield
  return { now, nodes, partitions }
}

function partitionState(
  { record, version, leader }: Pick<PartitionState, 'record' | 'version' | 'leader'>,
  { table, name, group, expectsLoad, desired, isPassing }: Named,
  nodes: ReadonlyMap<string, NodeState>,
  reports: Reports,
  weights: Weights,
): PartitionState {
  const { id, move } = record
  const holders = holdersOf(record)
  const end = reached(reports, id, holders)
  const healthy = new Set<string>()
  let failures = NO_FAILURES
  let logZone: string | undefined
  let kept: number | undefined
  let [bytes, hasDeadRows] = [0, false]
  for (const node of holders) {
    const report = reports.get(node)?.get(id)
    if (!report) continue
    if (nodes.get(node)?.live && isHealthy(report, end)) healthy.add(node)
    const reason = failureOf(report)
    if (reason !== undefined) failures = new Map([...failures, [node, reason]])
    logZone ??= report.logZone
    hasDeadRows ||= report.hasDeadRows === true
    if (node === move?.joining) continue
    bytes = Math.max(bytes, report.bytes)
    kept = Math.max(kept ?? 0, Math.min(report.bytes, report.keptBytes ?? report.bytes))
  }
  const copy = move?.joining === undefined ? undefined : reports.get(move.joining)?.get(id)
  const size = weights.sizeOf(id, kept)
  const serves = group !== undefined || table === undefined
  return {
    record,
    version,
    table,
    name,
    group,
    expectsLoad,
    desired,
    leader,
    logZone,
    end,
    healthy,
    hasDeadRows,
    failures,
    bytes,
    uncopied: copy && copy.state !== 'opening' ? 0 : Math.max(0, bytes - (copy?.received ?? copy?.bytes ?? 0)),
    isCopyAdvancing: copy?.isCopyAdvancing,
    weight: serves ? size.bytes : 0,
    isLarge: size.isLarge,
    isPassing,
    work: serves ? weights.workOf(id) : 0,
  }
}

/** Returns the age of the oldest unpublished change, or undefined if the leader does not publish. */
export function publishLagOf({ record, leader }: PartitionState, reports: Reports): number | undefined {
  return leader === undefined ? undefined : reports.get(leader)?.get(record.id)?.publishLagMs
}

/** Returns the state of all live nodes and of all nodes that a record names. */
function nodeStates(
  view: ClusterState,
  reports: Reports,
  { repairAfterMs }: ControllerRecord,
  now: number,
  { observation, spaces }: Insight,
): Map<string, NodeState> {
  const mayBeStarting = observation.watchedMs < Math.min(STARTING_MS, repairAfterMs)
  const names = new Set([...view.nodes.keys(), ...namedNodes(view), ...view.drains.keys()])
  const state = (name: string): NodeState => {
    const node = view.nodes.get(name)
    const outage = node ? undefined : view.downNodes.get(name)
    const { zone, pool } = node ?? outage ?? {}
    return {
      name,
      zone,
      pool,
      address: node?.address,
      live: node !== undefined,
      awaySince: outage?.since,
      wasStarved: outage?.wasStarved,
      encrypts: node?.encrypts,
      lost: outage !== undefined && now - outage.since >= repairAfterMs && !mayBeStarting,
      draining: view.drains.has(name),
      steady: observation.isSteady(name),
      isSilent: node !== undefined && !reports.has(name),
      unfitness: unfitnessOf(view.impairments.all, name),
      ...(spaces.get(name) ?? { room: reports.get(name)?.values().next().value?.room }),
    }
  }
  return new Map([...names].sort().map(name => [name, state(name)]))
}

/** Returns the nodes that hold a replica or are copying one. */
export function namedNodes({ partitions }: ClusterState): Set<string> {
  const names = new Set<string>()
  for (const { record } of partitions.values()) for (const node of holdersOf(record)) names.add(node)
  return names
}

type Named = Pick<PartitionState, 'table' | 'name' | 'group' | 'expectsLoad' | 'desired' | 'isPassing'>

/** Maps each partition to its table and name. `next` marks the children of a split, and `past` retired parents. */
function* namesOf(view: ClusterState, usual: PlacementRecord, effort: Effort): Pausing<Map<string, Named>> {
  const names = new Map<string, Named>()
  for (const table of view.tables) {
    const tableName = qualifiedName(table)
    const desired = placementOf(view.placements.get(tableName), usual)
    function* add(
      slices: PartitionSlice[],
      prefix: string,
      served?: TableRecord | TableRecord['globalIndexes'][number],
    ): Pausing {
      const group = served?.id
      const expectsLoad = served && partitionsFor(served) > 1
      for (const [i, { id }] of slices.entries()) {
        const isPassing = group === undefined || table.resharding?.parents.includes(id)
        names.set(id, { table, name: `${tableName}${prefix}${i + 1}`, group, expectsLoad, desired, isPassing })
        if (effort.spend()) yield
      }
    }
    yield* add(table.partitions, '/', table)
    yield* add(table.retired ?? [], '/past-')
    yield* add(childrenOf(table, undefined), '/next-')
    for (const index of table.globalIndexes) {
      yield* add(index.partitions, `.${index.name}/`, index)
      yield* add(childrenOf(table, index.id), `.${index.name}/next-`)
    }
  }
  return names
}
