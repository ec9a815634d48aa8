/** Pure checks for missing, surplus and misplaced replicas. */
import type { Move } from '../../state/records.ts'
import { candidates, mayStay, type NodeStates } from './candidates.ts'
import type { NodeState, PartitionState } from './cluster-view.ts'
import type { Loads } from './node-load.ts'
import { canDrop } from './pending-moves.ts'

/** A move that has not started yet. */
export type PlannedMove = Omit<Move, 'since'>

/** Tells whether a move or leadership transfer of the partition to the node failed recently. */
export type IsInBackoff = (partition: string, node: string) => boolean

export type Places = {
  nodes: NodeStates
  loads: Loads
  isInBackoff: IsInBackoff
  /** Tells whether the node can accept a new replica now. */
  isOpen(partition: PartitionState, node: string): boolean
}

/** The checks, most urgent first. Each returns the move that fixes its problem, if one is possible now. */
export const REPLICA_CHECKS: ((partition: PartitionState, places: Places) => PlannedMove | undefined)[] = [
  (partition, places) => leave(partition, places, 'repair', node => places.nodes.get(node)?.lost === true),
  (partition, places) => leave(partition, places, 'drain', node => places.nodes.get(node)?.draining === true),
  missing,
  (partition, places) => leave(partition, places, 'placement', node => !mayStay(places.nodes.get(node), partition)),
  needless,
]

/** Replaces a replica on an unsuitable node, or only removes it if there are enough others. */
function leave(
  partition: PartitionState,
  places: Places,
  why: Move['why'],
  isWrong: (node: string) => boolean,
): PlannedMove | undefined {
  const { record, desired } = partition
  const leaving = record.replicas.find(isWrong)
  if (leaving === undefined) return undefined
  const isSpare = record.replicas.length > desired.replicas
  if (isSpare && canDrop(partition, leaving)) return { leaving, why }
  const good = record.replicas.filter(node => mayStay(places.nodes.get(node), partition))
  if (isSpare && good.length >= desired.replicas) return undefined
  const joining = bestTarget(partition, places, leaving)?.name
  return joining === undefined ? undefined : { joining, leaving, why }
}

function missing(partition: PartitionState, places: Places): PlannedMove | undefined {
  if (partition.record.replicas.length >= partition.desired.replicas) return undefined
  const joining = bestTarget(partition, places, undefined)?.name
  return joining === undefined ? undefined : { joining, why: 'replicas' }
}

/** Removes a surplus replica, preferably one that shares its zone or is on the fullest node. */
function needless(partition: PartitionState, { nodes, loads }: Places): PlannedMove | undefined {
  const { record, desired, leader } = partition
  const { replicas } = record
  if (replicas.length <= desired.replicas) return undefined
  const rank = (node: string) => [
    coverage(
      replicas.filter(other => other !== node),
      partition,
      nodes,
    ),
    loads.held(node),
    node === leader ? 0 : 1,
  ]
  const worst = replicas.filter(node => canDrop(partition, node)).sort((a, b) => compare(rank(b), rank(a)))[0]
  return worst === undefined ? undefined : { leaving: worst, why: 'replicas' }
}

/** Chooses the node for a new replica: in an unused zone if possible, and then with the fewest replicas. */
function bestTarget(partition: PartitionState, places: Places, leaving: string | undefined): NodeState | undefined {
  const { nodes, loads, isOpen } = places
  const { record } = partition
  const staying = record.replicas.filter(node => node !== leaving)
  const rank = ({ name }: NodeState) => [
    -coverage([...staying, name], partition, nodes),
    loads.held(name),
    loads.ofTable(name, record.tableId),
  ]
  const open = candidates(partition, nodes).filter(({ name }) => isOpen(partition, name))
  return open.sort((a, b) => compare(rank(a), rank(b)))[0]
}

/** Rates the zones of the nodes. Unknown zones count as one. */
export function coverage(names: string[], partition: PartitionState, nodes: NodeStates): number {
  return coverageOf(new Set(names.map(name => nodes.get(name)?.zone)), partition)
}

/** Each zone counts 1, for at most `limit` zones. The home zone adds less, so that it only breaks ties. */
export function coverageOf(
  zones: Set<string | undefined>,
  { desired: { home } }: PartitionState,
  limit = zones.size,
): number {
  return Math.min(zones.size, limit) + (home !== undefined && zones.has(home) ? 0.5 : 0)
}

/** Compares two rankings lexicographically. */
export function compare(a: number[], b: number[]): number {
  for (const [i, number] of a.entries()) if (number !== b[i]) return number - b[i]!
  return 0
}
