/** Picks leadership transfers: away from draining nodes first, and then back to preferred leaders. */

import { bestToLead, type NodeStates } from './candidates.ts'
import type { PartitionState } from './cluster-view.ts'

/** The number of partitions that each node leads. */
export type LeadCounts = ReadonlyMap<string, number>

/** Returns a new leader if the current one is being moved or drained. */
export function urgentTransfer(partition: PartitionState, nodes: NodeStates, leads: LeadCounts): string | undefined {
  const { record, leader } = partition
  if (leader === undefined || !isLeaving(partition, leader, nodes)) return undefined
  const fit = record.replicas.filter(node => mayLead(partition, node, nodes))
  return bestToLead(fit, partition, nodes).sort((a, b) => (leads.get(a) ?? 0) - (leads.get(b) ?? 0))[0]
}

/** Returns the preferred leader if it is able to take over. */
export function balancingTransfer(partition: PartitionState, nodes: NodeStates): string | undefined {
  const { record, leader } = partition
  const [first] = record.replicas
  if (leader === undefined || leader === first || !nodes.get(first!)?.steady) return undefined
  // A preferred leader in the wrong zone is about to be replaced.
  if (!bestToLead([first!, leader], partition, nodes).includes(first!)) return undefined
  return mayLead(partition, first!, nodes) ? first : undefined
}

function mayLead(partition: PartitionState, node: string, nodes: NodeStates): boolean {
  return node !== partition.leader && partition.healthy.has(node) && !isLeaving(partition, node, nodes)
}

function isLeaving({ record: { move } }: PartitionState, node: string, nodes: NodeStates): boolean {
  return nodes.get(node)?.draining === true || (move?.leaving === node && move.joining === undefined)
}
