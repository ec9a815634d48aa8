/** Combines metadata records and replica reports into the input of the planner and of the status. */

import { qualifiedName } from '../../../data/model/account.ts'
import type { PartitionSlice, TableRecord } from '../../../data/model/table.ts'
import type { ClusterState } from '../../state/cluster-state.ts'
import { placementOf } from '../../state/placement.ts'
import {
  type ControllerRecord,
  formatOf,
  holdersOf,
  type PartitionRecord,
  type PlacementRecord,
} from '../../state/records.ts'
import { failureOf, isHealthy, type Reports, reached } from '../../state/replica-reports.ts'
import { childrenOf } from '../../state/table-partitions.ts'

export type NodeState = {
  name: string
  /** The zone is undefined if the node is down and its zone was not recorded. */
  zone: string | undefined
  pool: string | undefined
  address: string | undefined
  live: boolean
  /** The newest format that the node reads. It is undefined while the node is down. */
  format: number | undefined
  /** The recorded start of the outage, in epoch milliseconds. */
  awaySince: number | undefined
  /** The node has been down for so long that its replicas are rebuilt elsewhere. */
  lost: boolean
  draining: boolean
  /** The node has been up for long enough to take back leadership. */
  steady: boolean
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

export function clusterViewOf(
  view: ClusterState,
  reports: Reports,
  options: ControllerRecord,
  now: number,
  observation: Observation = SINGLE_READ,
): ClusterView {
  const nodes = nodeStates(view, options, now, observation)
  const names = namesOf(view.tables)
  const partitions = [...view.partitions.values()].map(({ record, version }): PartitionState => {
    const { id, tableId } = record
    const { table, name = tableId, group } = names.get(id) ?? {}
    const holders = holdersOf(record)
    const end = reached(reports, id, holders)
    const healthy = holders.filter(node => nodes.get(node)?.live && isHealthy(reports.get(node)?.get(id), end))
    const failures = holders.flatMap(node => {
      const reason = failureOf(reports.get(node)?.get(id))
      return reason === undefined ? [] : [[node, reason] as const]
    })
    const leader = view.leaders.get(id)?.node
    const desired = placementOf(table && view.placements.get(qualifiedName(table)), options.placement)
    return {
      record,
      version,
      table,
      name,
      group,
      desired,
      leader,
      logZone: holders.map(node => reports.get(node)?.get(id)?.logZone).find(zone => zone !== undefined),
      end,
      healthy: new Set(healthy),
      hasDeadRows: holders.some(node => reports.get(node)?.get(id)?.hasDeadRows),
      failures: new Map(failures),
    }
  })
  partitions.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : a.record.id < b.record.id ? -1 : 1))
  return { now, nodes, partitions }
}

/** Returns the age of the oldest unpublished change, or undefined if the leader does not publish. */
export function publishLagOf({ record, leader }: PartitionState, reports: Reports): number | undefined {
  return leader === undefined ? undefined : reports.get(leader)?.get(record.id)?.publishLagMs
}

/** Returns the state of all live nodes and of all nodes that a record names. */
function nodeStates(
  view: ClusterState,
  { repairAfterMs }: ControllerRecord,
  now: number,
  observation: Observation,
): Map<string, NodeState> {
  const mayBeStarting = observation.watchedMs < Math.min(STARTING_MS, repairAfterMs)
  const named = [...view.partitions.values()].flatMap(({ record }) => holdersOf(record))
  const names = new Set([...view.nodes.keys(), ...named, ...view.drains.keys()])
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
      format: node && formatOf(node),
      lost: outage !== undefined && now - outage.since >= repairAfterMs && !mayBeStarting,
      draining: view.drains.has(name),
      steady: observation.isSteady(name),
    }
  }
  return new Map([...names].sort().map(name => [name, state(name)]))
}

type Named = Pick<PartitionState, 'table' | 'name' | 'group'>

/** Maps each partition to its table and name. `next` marks the children of a split, and `past` retired parents. */
function namesOf(tables: Iterable<TableRecord>): Map<string, Named> {
  const names = new Map<string, Named>()
  for (const table of tables) {
    const add = (slices: PartitionSlice[], prefix: string, group?: string) => {
      for (const [i, { id }] of slices.entries())
        names.set(id, { table, name: `${qualifiedName(table)}${prefix}${i + 1}`, group })
    }
    add(table.partitions, '/', table.id)
    add(table.retired ?? [], '/past-')
    add(childrenOf(table, undefined), '/next-')
    for (const index of table.globalIndexes) {
      add(index.partitions, `.${index.name}/`, index.id)
      add(childrenOf(table, index.id), `.${index.name}/next-`)
    }
  }
  return names
}
