/**
 * Pure functions that balance replicas over zones and nodes, and preferred leaders over nodes. Every step is a strict
 * improvement and counts moves in progress as done, so balancing terminates and never oscillates.
 */
import type { PartitionRecord } from '../../state/records.ts'
import { bestToLead, candidates, isOlder, mayStay, type NodeStates } from './candidates.ts'
import type { NodeState, PartitionState } from './cluster-view.ts'
import { compare, coverage, coverageOf, type Places, type PlannedMove } from './replica-checker.ts'

type Candidate = { partition: PartitionState; need: PlannedMove; rank: number[] }

/** Returns the most useful move, or undefined if the replicas are balanced. */
export function balanceReplicas(
  partitions: PartitionState[],
  places: Places,
): { partition: PartitionState; need: PlannedMove } | undefined {
  let best: Candidate | undefined
  const { nodes, loads } = places
  const living = [...nodes.values()].filter(({ live }) => live)
  const zones = new Set(living.map(({ zone }) => zone))
  const least = Math.min(...living.map(({ name }) => loads.held(name)))
  for (const partition of partitions) {
    const { replicas } = partition.record
    const isFine = coverage(replicas, partition, nodes) >= coverageOf(zones, partition, replicas.length)
    // This shortcut applies to most partitions most of the time.
    if (isFine && replicas.every(node => loads.held(node) < least + 2)) continue
    if (!isCalm(partition, nodes) || partition.hasDeadRows) continue
    for (const candidate of improvements(partition, places))
      if (!best || compare(candidate.rank, best.rank) > 0) best = candidate
  }
  return best
}

/** Tells whether all replicas are healthy and correctly placed, with no move in progress. */
function isCalm(partition: PartitionState, nodes: NodeStates): boolean {
  const { record, healthy } = partition
  return !record.move && record.replicas.every(node => healthy.has(node) && mayStay(nodes.get(node), partition))
}

function improvements(partition: PartitionState, { nodes, loads, isOpen }: Places): Candidate[] {
  const { record, leader } = partition
  const { replicas, tableId } = record
  const zones = coverage(replicas, partition, nodes)
  const better =
    (leaving: string) =>
    ({ name }: NodeState) => {
      const staying = replicas.filter(node => node !== leaving)
      const gained = coverage([...staying, name], partition, nodes) - zones
      const lighter = loads.held(leaving) - loads.held(name)
      if (gained < 0 || (gained === 0 && lighter < 2) || !isOpen(partition, name)) return []
      const lighterTable = loads.ofTable(leaving, tableId) - loads.ofTable(name, tableId)
      const why = gained > 0 ? ('zones' as const) : ('spread' as const)
      return {
        partition,
        need: { joining: name, leaving, why },
        rank: [gained, lighter, lighterTable, leaving === leader ? 0 : 1],
      }
    }
  // A move that only improves the balance can wait until the node is upgraded.
  const targets = candidates(partition, nodes).filter(node => !isOlder(node, partition, nodes))
  return replicas.flatMap(leaving => targets.flatMap(better(leaving)))
}

/**
 * Changes one partition's preferred leader, or returns undefined if the preferred leaders are balanced. Those of each
 * table or index are spread first, so that a busy one uses all nodes. Balancing the totals never undoes that.
 */
export function balanceLeaders(
  partitions: PartitionState[],
  nodes: NodeStates,
): { partition: PartitionState; next: PartitionRecord } | undefined {
  const stays = (node: string) => nodes.get(node)?.draining !== true && nodes.get(node)?.lost !== true
  const staying = [...nodes.keys()].filter(stays)
  const leadsOf = (some: PartitionState[]) => {
    const leads = new Map(staying.map(name => [name, 0]))
    for (const { record } of some) {
      const [first] = record.replicas
      if (leads.has(first!)) leads.set(first!, leads.get(first!)! + 1)
    }
    return leads
  }
  const leads = leadsOf(partitions)
  const choices = (partition: PartitionState) => bestToLead(partition.record.replicas.filter(stays), partition, nodes)
  for (const partition of partitions) {
    const fit = choices(partition)
    if (fit.length === 0 || fit[0] === partition.record.replicas[0]) continue
    const successor = fit.sort((a, b) => leads.get(a)! - leads.get(b)!)[0]!
    return { partition, next: preferring(partition.record, successor) }
  }
  const ofGroup = new Map<PartitionState, Map<string, number>>()
  for (const [group, own] of Map.groupBy(partitions, ({ group }) => group)) {
    if (group === undefined || own.length < 2) continue
    const ownLeads = leadsOf(own)
    const change = shifted(own, ownLeads, choices)
    if (change) return change
    for (const partition of own) ofGroup.set(partition, ownLeads)
  }
  const keepsSpread = (partition: PartitionState) => {
    const own = ofGroup.get(partition)
    return choices(partition).filter(to => !own || own.get(to)! < own.get(partition.record.replicas[0]!)!)
  }
  return shifted(partitions, leads, keepsSpread)
}

/** Finds a chain of changes from a node with many preferred leaders to one with few, and returns one link of it. */
function shifted(
  partitions: PartitionState[],
  leads: Map<string, number>,
  choices: (partition: PartitionState) => string[],
) {
  const byFirst = Map.groupBy(partitions, ({ record }) => record.replicas[0]!)
  const heaviest = [...leads.keys()].sort((a, b) => leads.get(b)! - leads.get(a)!)
  for (const from of heaviest) {
    const reached = new Map<string, { partition: PartitionState; to: string }[]>([[from, []]])
    for (const [node, path] of reached) {
      if (leads.get(from)! - leads.get(node)! >= 2) {
        const { partition, to } = path.at(-1)!
        return { partition, next: preferring(partition.record, to) }
      }
      for (const partition of byFirst.get(node) ?? [])
        for (const to of choices(partition))
          if (leads.has(to) && !reached.has(to) && to !== partition.record.move?.leaving)
            reached.set(to, [...path, { partition, to }])
    }
  }
  return undefined
}

function preferring(record: PartitionRecord, first: string): PartitionRecord {
  return { ...record, replicas: [first, ...record.replicas.filter(node => node !== first)] }
}
