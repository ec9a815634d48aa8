/**
 * Balances replicas over zones and nodes. It has five goals, in this order:
 *
 * 1. Each partition covers as many zones as possible.
 * 2. The overload is low (overload.ts).
 * 3. A table or index whose throughput settings announce a high load is spread over all nodes, as if it had one
 *    partition for each node (`Loads.lack`).
 * 4. The nodes have equally many small partitions: the sum of the squares of their counts is low.
 * 5. The volumes are equally full: the sum of the squares of the bytes, each divided by its volume, is low.
 *
 * Balancing comes to rest, because every move strictly improves one goal and worsens no earlier one. Moves in progress
 * count as done, so this holds for concurrent ones too. While sizes and work stay the same, no arrangement can
 * therefore recur, and there are only finitely many. Noise does not restart balancing: sizes and work are steadied
 * (weights.ts), and a move for bytes needs a wider gap than it leaves in the opposite direction.
 */
import type { Effort, Pausing } from '../../../base/async/pausing.ts'
import { mayStay } from './candidates.ts'
import type { NodeState, PartitionState } from './cluster-view.ts'
import { isStaying, type NodeLoad } from './node-load.ts'
import { isRelief } from './overload.ts'
import {
  bestTarget,
  canSend,
  coverage,
  coverageOf,
  isFit,
  isOpen,
  least,
  mostDispensable,
  type Places,
} from './places.ts'
import type { PlannedMove } from './replica-checker.ts'

/** Bytes move only to a volume that is emptier by this factor, and by this multiple of the partition's size. */
const BYTES_GAP = { factor: 1.05, sizes: 1.5 }

type Goal = {
  level(load: NodeLoad): number
  /** Tells whether any move between these nodes could serve the goal. */
  differ(from: NodeLoad, to: NodeLoad): boolean
  /** `overload` is the change that the move would cause. */
  isServed(partition: PartitionState, from: NodeLoad, to: NodeLoad, overload: number): boolean
}

const fillOf = ({ bytes, volumeBytes }: NodeLoad, added = 0) => (bytes + added) / volumeBytes

/** Only overload justifies moving a partition that still has dead rows from a split, which are copied too. */
const WORK: Goal = {
  level: ({ work, ceiling }) => work - ceiling,
  differ: (from, to) => from.work > from.ceiling && from.work - from.ceiling > to.work - to.ceiling,
  // Copies of quiet partitions would relieve little, and keep the busy ones waiting.
  isServed: ({ work }, from, _to, overload) => work * from.replicas >= from.work && isRelief(overload, work),
}

const LAST_GOALS: Goal[] = [
  {
    level: ({ small }) => small,
    differ: (from, to) => from.small - to.small >= 2,
    isServed: ({ isLarge, hasDeadRows }, _from, _to, overload) => !isLarge && !hasDeadRows && overload <= 0,
  },
  {
    level: load => fillOf(load),
    differ: (from, to) => fillOf(from) > BYTES_GAP.factor * fillOf(to),
    isServed: ({ isLarge, hasDeadRows, weight }, from, to, overload) =>
      isLarge &&
      !hasDeadRows &&
      weight > 0 &&
      overload <= 0 &&
      fillOf(from, -weight) >= fillOf(to, (BYTES_GAP.sizes - 1) * weight),
  },
]

/** Plans a move, which changes the loads. */
export type Begin = (partition: PartitionState, move: PlannedMove) => void

export class ReplicaBalance {
  readonly #places: Places
  readonly #effort: Effort
  readonly #begin: Begin
  readonly #nodes: NodeState[]
  /** The partitions that may move, by node. */
  readonly #movable = new Map<string, PartitionState[]>()
  /** Those of them that lose no zone by the move, by their node and the other zone. */
  readonly #toZone = new Map<string, PartitionState[]>()
  readonly #moved = new Set<PartitionState>()

  constructor(places: Places, effort: Effort, begin: Begin) {
    this.#places = places
    this.#effort = effort
    this.#begin = begin
    this.#nodes = [...places.nodes.values()].filter(node => node.live && isStaying(node))
    for (const { name } of this.#nodes) this.#movable.set(name, [])
  }

  /** Begins as many moves as the nodes' limits allow. `idle` are the partitions that have no move and no other step. */
  *run(idle: PartitionState[]): Pausing {
    const { nodes } = this.#places
    const zones = new Set(this.#nodes.map(({ zone }) => zone))
    const expecting: PartitionState[] = []
    for (const partition of idle) {
      if (this.#effort.spend(2)) yield
      const { record, healthy, hasDeadRows, isLarge, isPassing } = partition
      const { replicas } = record
      if (isLarge && isPassing) continue
      if (!replicas.every(node => healthy.has(node) && mayStay(nodes.get(node), partition))) continue
      for (const node of replicas) this.#movable.get(node)?.push(partition)
      if (partition.expectsLoad && !hasDeadRows && !isPassing) expecting.push(partition)
      if (hasDeadRows || coverage(replicas, partition, nodes) >= coverageOf(zones, partition, replicas.length)) continue
      this.#addZone(partition)
      if (this.#effort.spend(nodes.size / 4)) yield
    }
    // A new zone takes replicas from all nodes, which would undo what is balanced meanwhile.
    if (this.#places.loads.zoneCopies > 0) return
    yield* this.#pursue(WORK)
    for (const partitions of Map.groupBy(expecting, ({ group }) => group).values()) yield* this.#spread(partitions)
    for (const goal of LAST_GOALS) yield* this.#pursue(goal)
  }

  /**
   * Spreads the partitions of one table or index over all nodes (goal 3). The children of a split would otherwise stay
   * on their parent's nodes.
   */
  *#spread(partitions: PartitionState[]): Pausing {
    const { loads } = this.#places
    const targets = this.#nodes.filter(
      node => mayStay(node, partitions[0]!) && loads.lack(node.name, partitions[0]!) > 0,
    )
    for (const partition of partitions) {
      const moves = partition.record.replicas.flatMap(leaving => {
        const isUseful = (to: NodeState) =>
          loads.lackChange(partition, leaving, to.name) < 0 &&
          isOpen(to, this.#places) &&
          this.#canMove(partition, to) &&
          this.#overloadChange(partition, leaving, to.name) <= 0 &&
          this.#zonesGained(partition, leaving, to.name) >= 0
        return targets.filter(isUseful).map(({ name }) => ({ leaving, joining: name }))
      })
      const best = least(moves, ({ leaving, joining }) => [
        loads.lackChange(partition, leaving, joining),
        loads.level(joining, partition),
      ])
      if (best) this.#move(partition, { ...best, why: 'spread' })
      if (this.#effort.spend(1 + targets.length)) yield
    }
  }

  #addZone(partition: PartitionState): void {
    const leaving = mostDispensable(partition.record.replicas, partition, this.#places)!
    const joining = bestTarget(partition, leaving, this.#places, 'optional')
    if (joining !== undefined && this.#zonesGained(partition, leaving, joining) > 0)
      this.#move(partition, { joining, leaving, why: 'zones' })
  }

  /** The least loaded node takes a replica from the most loaded one that has a suitable one, and so on. */
  *#pursue(goal: Goal): Pausing {
    const { loads } = this.#places
    const levelOf = ({ name }: NodeState) => goal.level(loads.of(name))
    const means = meansOfZones(this.#nodes, levelOf)
    const targets = new Set(this.#nodes.filter(node => isOpen(node, this.#places)))
    while (targets.size > 0) {
      const to = least(targets, node => [levelOf(node)])!
      // While the right nodes are busy, a detour over others would copy the same bytes twice.
      const isDirect = (from: NodeState) =>
        loads.copies === 0 || (levelOf(from) >= means.get(from)! && levelOf(to) <= means.get(to)!)
      const sources = this.#nodes
        .filter(from => from.pool === to.pool && goal.differ(loads.of(from.name), loads.of(to.name)) && isDirect(from))
        .sort((a, b) => levelOf(b) - levelOf(a))
      if (this.#effort.spend(this.#nodes.length)) yield
      if (!(yield* this.#moveOne(goal, sources, to)) || !isOpen(to, this.#places)) targets.delete(to)
    }
  }

  *#moveOne(goal: Goal, sources: NodeState[], to: NodeState): Pausing<boolean> {
    const { loads } = this.#places
    for (const from of sources) {
      const [fromLoad, toLoad] = [loads.of(from.name), loads.of(to.name)]
      const overloadOf = (partition: PartitionState) => this.#overloadChange(partition, from.name, to.name)
      const isUseful = (partition: PartitionState) =>
        goal.isServed(partition, fromLoad, toLoad, overloadOf(partition)) &&
        (goal === WORK || loads.lackChange(partition, from.name, to.name) <= 0) &&
        this.#canMove(partition, to)
      const movable = yield* this.#movableTo(from, to)
      const best = least(movable.filter(isUseful), partition => {
        const { record, leader } = partition
        const ofTable = loads.ofTable(to.name, record.tableId) - loads.ofTable(from.name, record.tableId)
        return [overloadOf(partition), ofTable, Number(leader === from.name)]
      })
      if (best) this.#move(best, { joining: to.name, leaving: from.name, why: 'spread' })
      if (this.#effort.spend(movable.length)) yield
      if (best) return true
    }
    return false
  }

  #canMove(partition: PartitionState, to: NodeState): boolean {
    return (
      canSend(partition, this.#places) &&
      !this.#moved.has(partition) &&
      !partition.record.replicas.includes(to.name) &&
      mayStay(to, partition) &&
      isFit(to, partition, this.#places, 'optional')
    )
  }

  #overloadChange(partition: PartitionState, from: string, to: string): number {
    const { loads } = this.#places
    return loads.overloadChange(from, partition, -1) + loads.overloadChange(to, partition, 1)
  }

  *#movableTo(from: NodeState, to: NodeState): Pausing<PartitionState[]> {
    const all = this.#movable.get(from.name)!
    if (from.zone === to.zone) return all
    const key = `${from.name} ${to.zone}`
    if (!this.#toZone.has(key)) {
      const keepsZones = (partition: PartitionState) => this.#zonesGained(partition, from.name, to.name) >= 0
      this.#toZone.set(key, all.filter(keepsZones))
      if (this.#effort.spend(all.length)) yield
    }
    return this.#toZone.get(key)!
  }

  #zonesGained(partition: PartitionState, leaving: string, joining: string): number {
    const { nodes } = this.#places
    const { replicas } = partition.record
    const after = replicas.map(node => (node === leaving ? joining : node))
    return coverage(after, partition, nodes) - coverage(replicas, partition, nodes)
  }

  #move(partition: PartitionState, move: PlannedMove): void {
    this.#moved.add(partition)
    this.#begin(partition, move)
  }
}

/** Returns, for each node, the mean level of the nodes in its zone and pool. */
function meansOfZones(nodes: NodeState[], levelOf: (node: NodeState) => number): Map<NodeState, number> {
  const means = new Map<NodeState, number>()
  for (const peers of Map.groupBy(nodes, ({ pool, zone }) => `${pool} ${zone}`).values()) {
    const mean = peers.reduce((sum, node) => sum + levelOf(node), 0) / peers.length
    for (const node of peers) means.set(node, mean)
  }
  return means
}
