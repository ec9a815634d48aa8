/** The pure planner of the rebalancer. Each step changes one partition record, and the plan keeps no other state. */
import type { MoveReason, PartitionRecord } from '../../state/records.ts'
import { balanceLeaders, balanceReplicas } from './balance.ts'
import type { ClusterView, PartitionState } from './cluster-view.ts'
import { balancingTransfer, urgentTransfer } from './leader-balance.ts'
import { Loads } from './node-load.ts'
import { type Advance, advanceMove, advanceTransfer } from './pending-moves.ts'
import { type IsInBackoff, type Places, type PlannedMove, REPLICA_CHECKS } from './replica-checker.ts'

export type MoveLimits = {
  /** The maximum number of concurrent moves. */
  moves: number
  /** The maximum number of concurrent moves to one node. */
  movesPerNode: number
  /** The maximum number of concurrent leadership transfers in a small cluster. */
  transfers: number
}

export const MOVE_LIMITS: MoveLimits = { moves: 4, movesPerNode: 2, transfers: 1 }
/** Between distant sites, a transfer takes seconds, nearly all of which it waits for the network. */
export const DISTANT_MOVE_LIMITS: MoveLimits = { ...MOVE_LIMITS, transfers: 8 }

/** A large cluster runs one transfer for this many partitions, so that its leaders return within minutes too. */
const PARTITIONS_PER_TRANSFER = 200

const SPREADING: MoveReason[] = ['zones', 'spread']

/** A round changes at most this many preferred leaders. */
const MAX_PREFERENCE_CHANGES = 16

export type RebalanceStep = Advance & { partition: PartitionState }

/** Plans at most one step per partition. */
export function nextSteps(
  view: ClusterView,
  limits: MoveLimits,
  isInBackoff: IsInBackoff = () => false,
): RebalanceStep[] {
  return new Planner(view, limits, isInBackoff).steps()
}

class Planner {
  readonly #view: ClusterView
  readonly #limits: MoveLimits
  readonly #places: Places
  readonly #leads: Map<string, number>
  /** The partitions by ID, with the steps planned so far applied. */
  readonly #partitions: Map<string, PartitionState>
  readonly #steps = new Map<string, RebalanceStep>()
  #moves = 0
  #transfers = 0

  constructor(view: ClusterView, limits: MoveLimits, isInBackoff: IsInBackoff) {
    this.#view = view
    this.#limits = limits
    const { partitions, nodes } = view
    this.#partitions = new Map(partitions.map(partition => [partition.record.id, partition]))
    for (const { record } of partitions) this.#count(record, 1)
    this.#leads = new Map(
      [...nodes.keys()].map(node => [node, partitions.filter(({ leader }) => leader === node).length]),
    )
    const loads = new Loads(partitions)
    const isOpen = ({ record }: PartitionState, node: string) =>
      loads.joining(node) < limits.movesPerNode && !isInBackoff(record.id, node)
    this.#places = { nodes, loads, isOpen, isInBackoff }
  }

  steps(): RebalanceStep[] {
    for (const partition of this.#view.partitions)
      this.#take(partition, advanceTransfer(partition, this.#view) ?? advanceMove(partition, this.#view))
    this.#transferLeadership(partition => urgentTransfer(partition, this.#places.nodes, this.#leads))
    for (const need of REPLICA_CHECKS)
      for (const partition of this.#idle()) if (!this.#isBusy) this.#begin(partition, need(partition, this.#places))
    this.#spread()
    return [...this.#steps.values()]
  }

  /** Balances replicas and leaders, unless a more urgent move is in progress. */
  #spread(): void {
    const { nodes } = this.#places
    if (![...this.#partitions.values()].every(({ record: { move } }) => !move || SPREADING.includes(move.why))) return
    while (!this.#isBusy) {
      const best = balanceReplicas(this.#idle(), this.#places)
      if (!best) break
      this.#begin(best.partition, best.need)
    }
    for (let i = 0; i < MAX_PREFERENCE_CHANGES; i++) {
      const order = balanceLeaders([...this.#partitions.values()], nodes)
      if (!order || this.#steps.has(order.partition.record.id)) break
      this.#take(order.partition, { next: order.next, what: `${order.next.replicas[0]} is now the preferred leader` })
    }
    this.#transferLeadership(partition => balancingTransfer(partition, nodes))
  }

  get #isBusy(): boolean {
    return this.#moves >= this.#limits.moves
  }

  /** Returns the partitions without a move or a planned step. */
  #idle(): PartitionState[] {
    return [...this.#partitions.values()].filter(({ record }) => !record.move && !this.#steps.has(record.id))
  }

  #begin(partition: PartitionState, need: PlannedMove | undefined): void {
    if (!need) return
    const { joining, leaving, why } = need
    const parts = [joining && `${joining} joins`, leaving && `${leaving} leaves`].filter(part => part !== undefined)
    const next = { ...partition.record, move: { ...need, since: this.#view.now } }
    this.#take(partition, { next, what: `${parts.join(', ')} (${why})` })
  }

  #transferLeadership(successor: (partition: PartitionState) => string | undefined): void {
    const limit = Math.max(this.#limits.transfers, Math.floor(this.#partitions.size / PARTITIONS_PER_TRANSFER))
    for (const partition of this.#partitions.values()) {
      const { record } = partition
      if (this.#transfers >= limit) return
      const node = record.lead || this.#steps.has(record.id) ? undefined : successor(partition)
      if (node === undefined || this.#places.isInBackoff(record.id, node)) continue
      this.#take(partition, {
        next: { ...record, lead: { node, since: this.#view.now } },
        what: `transferring leadership to ${node}`,
      })
    }
  }

  #take(partition: PartitionState, advance: Advance | undefined): void {
    if (!advance) return
    const { record } = partition
    this.#steps.set(record.id, { ...advance, partition })
    this.#partitions.set(record.id, { ...partition, record: advance.next })
    this.#places.loads.replace(record, advance.next)
    this.#count(record, -1)
    this.#count(advance.next, 1)
  }

  #count({ move, lead }: PartitionRecord, by: number): void {
    if (move) this.#moves += by
    if (lead) this.#transfers += by
  }
}
