/**
 * Tells a node that is only busy from one that is starved. Both make requests wait, but the partitions of a busy node
 * would make every other node as slow, so moving them only adds pauses. It is pure, and has two kinds of proof:
 *
 * - The node uses up its CPU limit, and most of its peers have no higher one.
 * - A mark has followed the partitions: soon after one node was marked as starved, it is well and another is starved.
 *   This covers the limits that a process cannot read, such as those of a virtual machine.
 */
import { RELAPSE_MS } from '../../../base/load/outliers.ts'
import { AILING_MS, type SymptomsRecord } from '../../state/health/symptoms.ts'

/** The last node of a pool that was marked as starved, and the monotonic time of that. */
export type Move = { node: string; at: number; wasFollowed?: boolean }

/** The moves by pool. */
export type Moves = ReadonlyMap<string, Move>

/** A transfer, and the symptom of the next leader, take less than this. */
const FOLLOWING_MS = 20_000
/** A peer is worth a move if it may use this many times as much CPU. */
const HIGHER_LIMIT = 1.5

/** Returns the busy nodes, and the moves that are still remembered. `pools` has the pools of the live nodes. */
export function findBusy(
  before: Moves,
  pools: ReadonlyMap<string, string>,
  records: SymptomsRecord[],
  now: number,
): { busy: Set<string>; moves: Map<string, Move> } {
  const symptoms = records.flatMap(record => record.symptoms).filter(({ ms }) => ms >= AILING_MS)
  const nodesWith = (wanted: string) => new Set(symptoms.flatMap(({ node, sign }) => (sign === wanted ? node : [])))
  const [starved, atLimit] = [nodesWith('cpu'), nodesWith('limit')]
  const limits = new Map(records.map(({ node, cpuLimit }) => [node, cpuLimit]))
  const limitOf = (node: string) => limits.get(node) ?? Number.POSITIVE_INFINITY
  // A real fault may have begun by coincidence, so a move is tried again after a long time.
  const moves = new Map(
    [...before].filter(([, { at, wasFollowed }]) => now - at < (wasFollowed ? RELAPSE_MS : FOLLOWING_MS)),
  )
  const busy = new Set<string>()
  for (const [pool, nodes] of Map.groupBy(pools.keys(), node => pools.get(node)!)) {
    const move = moves.get(pool)
    if (move && !starved.has(move.node) && nodes.some(node => starved.has(node)))
      moves.set(pool, { ...move, wasFollowed: true })
    const hasBetterPeers = (node: string) =>
      2 * nodes.filter(peer => limitOf(peer) >= HIGHER_LIMIT * limitOf(node)).length >= nodes.length - 1
    for (const node of nodes)
      if (atLimit.has(node) ? !hasBetterPeers(node) : starved.has(node) && moves.get(pool)?.wasFollowed) busy.add(node)
  }
  return { busy, moves }
}
