/** Pure functions that choose the nodes of a copy, within the limits of each node. */
import { candidates, hasRoom, type NodeStates } from './candidates.ts'
import type { NodeState, PartitionState } from './cluster-view.ts'
import type { Loads } from './node-load.ts'

/** Tells whether a move or leadership transfer of the partition to the node failed recently. */
export type IsInBackoff = (partition: string, node: string) => boolean

export type Places = { nodes: NodeStates; loads: Loads; movesPerNode: number; isInBackoff: IsInBackoff }

/** A move that only improves the balance is `optional`. It leaves more room. */
export type Urgency = 'needed' | 'optional'

/** Tells whether the node can begin another copy. */
export function isOpen({ name, live, isSilent }: NodeState, { loads, movesPerNode }: Places): boolean {
  return live && !isSilent && loads.of(name).joining < movesPerNode
}

/** Tells whether a candidate may take the replica, now or when it has finished its copies. */
export function isFit(node: NodeState, partition: PartitionState, places: Places, urgency: Urgency): boolean {
  const { loads, isInBackoff } = places
  if (node.isSilent || !hasRoom(node, partition, loads.of(node.name).incoming, urgency)) return false
  return !isInBackoff(partition.record.id, node.name)
}

/** Tells whether a healthy replica can send another copy. */
export function canSend({ record, healthy }: PartitionState, { loads, movesPerNode }: Places): boolean {
  return record.replicas.some(node => healthy.has(node) && loads.of(node).sending < movesPerNode)
}

/** Chooses the replica that sends the copy: in the same zone, with the fewest copies, and not the leader. */
export function bestSource(partition: PartitionState, joining: string, places: Places): string | undefined {
  const { record, healthy, leader } = partition
  const { nodes, loads, movesPerNode } = places
  const { zone } = nodes.get(joining)!
  const free = record.replicas.filter(node => healthy.has(node) && loads.of(node).sending < movesPerNode)
  return least(free, node => [Number(nodes.get(node)!.zone !== zone), loads.of(node).sending, Number(node === leader)])
}

/**
 * Chooses the node for a new replica: in an unused zone if possible, and then the least loaded. If the nodes of the best
 * zones are all copying, the replica waits for them, because it would otherwise have to move twice.
 */
export function bestTarget(
  partition: PartitionState,
  leaving: string | undefined,
  places: Places,
  urgency: Urgency,
): string | undefined {
  const { nodes, loads } = places
  const { record, desired, healthy } = partition
  if (healthy.size > 0 && !canSend(partition, places)) return undefined
  const zones = record.replicas.filter(node => node !== leaving).map(node => nodes.get(node)?.zone)
  const gainOf = ({ zone }: NodeState) => (zones.includes(zone) ? 0 : zone === desired.home ? 2 : 1)
  const fit = candidates(partition, nodes).filter(node => isFit(node, partition, places, urgency))
  const gain = Math.max(...fit.map(gainOf))
  const open = fit.filter(node => gainOf(node) === gain && isOpen(node, places)).map(({ name }) => name)
  return least(open, node => [
    loads.overloadChange(node, partition, 1),
    loads.level(node, partition),
    loads.ofTable(node, record.tableId),
  ])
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

/** Chooses the replica that is missed least: one that shares its zone, or that on the fullest node. */
export function mostDispensable(names: string[], partition: PartitionState, places: Places): string | undefined {
  const { record, leader } = partition
  const without = (node: string) => record.replicas.filter(other => other !== node)
  return least(names, node => [
    -coverage(without(node), partition, places.nodes),
    -places.loads.level(node, partition),
    Number(node === leader),
  ])
}

/** Returns the first of the items with the lexicographically least rank. */
export function least<T>(items: Iterable<T>, rankOf: (item: T) => number[]): T | undefined {
  let best: { item: T; rank: number[] } | undefined
  for (const item of items) {
    const rank = rankOf(item)
    if (!best || isBefore(rank, best.rank)) best = { item, rank }
  }
  return best?.item
}

function isBefore(a: number[], b: number[]): boolean {
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return a[i]! < b[i]!
  return false
}
