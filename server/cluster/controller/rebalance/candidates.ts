/** Pure functions that decide which nodes may hold a partition. */

import { holdersOf } from '../../state/records.ts'
import { isAllowedNode } from '../../state/tables/placement.ts'
import type { NodeState, PartitionState } from './cluster-view.ts'

export type NodeStates = ReadonlyMap<string, NodeState>

/** Tells whether a replica may stay on the node. */
export function mayStay(node: NodeState | undefined, { desired }: PartitionState): boolean {
  if (!node || node.lost || node.draining) return false
  // The zone and pool of a node that is briefly down may be unknown.
  if (node.zone === undefined || node.pool === undefined) return true
  return isAllowedNode({ zone: node.zone, pool: node.pool }, desired)
}

/** A copy leaves this share of the volume free. A small store hardly changes that share, and needs only a multiple of its size. */
const KEPT_FREE = { needed: 0.1, optional: 0.2, sizes: 100 }

/**
 * INV-H6: A copy begins only if it fits beside the `incoming` bytes of the node's other copies, and leaves room for
 * growth, and for compacting it. The room of a node is unknown only in memory.
 */
export function hasRoom(
  { room, volumeBytes = 0 }: NodeState,
  { bytes }: PartitionState,
  incoming = 0,
  urgency: 'needed' | 'optional' = 'needed',
): boolean {
  const kept = Math.max(bytes, Math.min(KEPT_FREE[urgency] * volumeBytes, KEPT_FREE.sizes * bytes))
  return room === undefined || room - incoming - bytes > kept
}

/** Returns the nodes that could take a new replica. */
export function candidates(partition: PartitionState, nodes: NodeStates): NodeState[] {
  const holders = holdersOf(partition.record)
  return [...nodes.values()].filter(
    node => node.live && mayStay(node, partition) && !holders.includes(node.name) && hasRoom(node, partition),
  )
}

/** Returns those of the nodes that should lead: in the home zone, and not in the zone that leads the log's stream. */
export function bestToLead(names: string[], partition: PartitionState, nodes: NodeStates): string[] {
  const { logZone } = partition
  const home = atHome(names, partition, nodes)
  const apart = home.filter(name => logZone === undefined || nodes.get(name)?.zone !== logZone)
  return apart.length > 0 ? apart : home
}

/**
 * Returns those of the nodes that are in the home zone, or all if none is. The zone of a node that is down may be
 * unknown, and the preferred leader then keeps its place.
 */
function atHome(names: string[], { desired: { home }, record }: PartitionState, nodes: NodeStates): string[] {
  if (home === undefined) return names
  const zoneOf = (name: string) => nodes.get(name)?.zone ?? (name === record.replicas[0] ? home : undefined)
  const own = names.filter(name => zoneOf(name) === home)
  return own.length > 0 ? own : names
}
