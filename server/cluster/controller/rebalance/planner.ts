/** The pure planner of the rebalancer. Each step changes one partition record, and the plan keeps no other state. */

import { Effort, type Pausing } from '../../../base/async/pausing.ts'
import { invariant } from '../../../base/invariant.ts'
import type { MoveReason } from '../../state/records.ts'
import { ReplicaBalance } from './balance.ts'
import type { ClusterView, PartitionState } from './cluster-view.ts'
import { balancingTransfer, rescuingTransfer, urgentTransfer } from './leader-balance.ts'
import { Loads } from './node-load.ts'
import { type Advance, advanceMove, advanceTransfer } from './pending-moves.ts'
import { bestSource, type IsInBackoff, type Places } from './places.ts'
import { PreferredLeaders } from './preferred-leaders.ts'
import { isPlaced, type PlannedMove, REPLICA_CHECKS } from './replica-checker.ts'

export type MoveLimits = {
  /** The maximum number of concurrent copies to one node, and from one node. The cluster as a whole has no limit. */
  movesPerNode: number
  /** The maximum number of concurrent leadership transfers in a small cluster. */
  transfers: number
}

export const MOVE_LIMITS: MoveLimits = { movesPerNode: 2, transfers: 1 }
/** Between distant sites, a transfer takes seconds, nearly all of which it waits for the network. */
export const DISTANT_MOVE_LIMITS: MoveLimits = { ...MOVE_LIMITS, transfers: 8 }

/** A large cluster runs one transfer for this many partitions, so that its leaders return within minutes too. */
const PARTITIONS_PER_TRANSFER = 200

const SPREADING: MoveReason[] = ['zones', 'spread']

/** A round changes about this many preferred leaders, or as many as it may transfer. */
const PREFERENCE_CHANGES = 16

export type RebalanceStep = Advance & { partition: PartitionState }

/** Plans at most one step per partition. */
export function nextSteps(
  view: ClusterView,
  limits: MoveLimits,
  isInBackoff: IsInBackoff = () => false,
): Pausing<RebalanceStep[]> {
  return new Planner(view, limits, isInBackoff).steps()
}

class Planner {
  readonly #view: ClusterView
  readonly #places: Places
  readonly #effort = new Effort()
  readonly #leads = new Map<string, number>()
  readonly #steps = new Map<string, RebalanceStep>()
  readonly #maxTransfers: number
  #transfers = 0
  /** The number of moves that do more than improve the balance. */
  #urgentMoves = 0

  constructor(view: ClusterView, { movesPerNode, transfers }: MoveLimits, isInBackoff: IsInBackoff) {
    const { partitions, nodes } = view
    this.#view = view
    this.#places = { nodes, loads: new Loads(nodes), movesPerNode, isInBackoff }
    this.#maxTransfers = Math.max(transfers, Math.floor(partitions.length / PARTITIONS_PER_TRANSFER))
  }

  *steps(): Pausing<RebalanceStep[]> {
    const { partitions, nodes } = this.#view
    for (const partition of partitions) {
      const { leader } = partition
      if (leader !== undefined) this.#leads.set(leader, (this.#leads.get(leader) ?? 0) + 1)
      this.#count(partition, 1)
      this.#take(partition, advanceTransfer(partition, this.#view) ?? advanceMove(partition, this.#view))
      if (this.#effort.spend(2)) yield
    }
    this.#places.loads.setCeilings(nodes)
    yield* this.#rescueLeaders()
    yield* this.#transferLeadership(partition => urgentTransfer(partition, nodes, this.#leads))
    yield* this.#checkReplicas()
    // Balancing would take the copies that more urgent moves are waiting for.
    if (this.#urgentMoves === 0) {
      const balance = new ReplicaBalance(this.#places, this.#effort, (partition, move) => this.#begin(partition, move))
      yield* balance.run(partitions.filter(partition => this.#isIdle(partition)))
    }
    yield* this.#balanceLeaders()
    yield* this.#transferLeadership(partition => balancingTransfer(partition, nodes))
    return [...this.#steps.values()]
  }

  /** The partitions with the fewest healthy replicas come first, except that those without any have nothing to copy. */
  *#checkReplicas(): Pausing {
    const wanting: PartitionState[] = []
    for (const partition of this.#view.partitions) {
      if (this.#isIdle(partition) && !isPlaced(partition, this.#places)) wanting.push(partition)
      if (this.#effort.spend()) yield
    }
    const rankOf = ({ healthy }: PartitionState) => healthy.size || Number.MAX_SAFE_INTEGER
    wanting.sort((a, b) => rankOf(a) - rankOf(b))
    for (const need of REPLICA_CHECKS)
      for (const partition of wanting) {
        if (this.#isIdle(partition)) this.#begin(partition, need(partition, this.#places))
        if (this.#effort.spend(1 + this.#view.nodes.size / 8)) yield
      }
  }

  #balanceLeaders(): Pausing {
    const planned = (partition: PartitionState) => {
      const step = this.#steps.get(partition.record.id)
      return step ? { ...partition, record: step.next } : partition
    }
    return new PreferredLeaders(this.#view.nodes, this.#effort, {
      limit: Math.max(PREFERENCE_CHANGES, this.#maxTransfers),
      areMoving: this.#places.loads.copies > 0,
      isFree: ({ record }) => !this.#steps.has(record.id),
      prefer: (partition, first) => {
        const replicas = [first, ...partition.record.replicas.filter(node => node !== first)]
        this.#take(partition, { next: { ...partition.record, replicas }, what: `${first} is now the preferred leader` })
      },
    }).run(this.#view.partitions.map(planned))
  }

  /** Tells whether the partition has no move and no planned step. */
  #isIdle({ record }: PartitionState): boolean {
    return !record.move && !this.#steps.has(record.id)
  }

  #begin(partition: PartitionState, need: PlannedMove | undefined): void {
    if (!need) return
    const { joining, leaving, why } = need
    const source = joining && bestSource(partition, joining, this.#places)
    const parts = [joining && `${joining} joins`, leaving && `${leaving} leaves`].filter(part => part !== undefined)
    const next = { ...partition.record, move: { ...need, ...(source && { source }), since: this.#view.now } }
    this.#take(partition, { next, what: `${parts.join(', ')} (${why})` })
  }

  /**
   * Moves leaderships off impaired nodes. The number of these transfers has no limit, because requests fail until they
   * are done. They replace ordinary transfers.
   */
  *#rescueLeaders(): Pausing {
    for (const partition of this.#view.partitions) {
      if (this.#effort.spend()) yield
      const { record } = partition
      if (record.lead?.isUrgent || this.#steps.has(record.id)) continue
      const isRefused = (node: string) => this.#places.isInBackoff(record.id, node)
      const node = rescuingTransfer(partition, this.#view.nodes, this.#leads, isRefused)
      if (node === undefined) continue
      this.#leads.set(node, (this.#leads.get(node) ?? 0) + 1)
      this.#take(partition, {
        next: { ...record, lead: { node, since: this.#view.now, isUrgent: true } },
        what: `transferring leadership to ${node}, because ${partition.leader} is impaired`,
      })
    }
  }

  *#transferLeadership(successor: (partition: PartitionState) => string | undefined): Pausing {
    for (const partition of this.#view.partitions) {
      if (this.#transfers >= this.#maxTransfers) return
      if (this.#effort.spend()) yield
      const { record } = partition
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
    invariant(!this.#steps.has(partition.record.id), 'a partition has one step in a round')
    this.#steps.set(partition.record.id, { ...advance, partition })
    this.#count(partition, -1)
    this.#count({ ...partition, record: advance.next }, 1)
  }

  #count(partition: PartitionState, by: 1 | -1): void {
    const { move, lead } = partition.record
    this.#places.loads.count(partition, by)
    if (move && !SPREADING.includes(move.why)) this.#urgentMoves += by
    if (lead) this.#transfers += by
  }
}
