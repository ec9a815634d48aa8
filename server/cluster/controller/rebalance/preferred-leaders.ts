/**
 * Balances the preferred leaders, which are the first nodes of the partitions' records. It has four goals, in this order:
 *
 * 1. Each is on a node that stays, and in a suitable zone.
 * 2. The overload is low (overload.ts).
 * 3. Each table or index has equally many on all nodes, so that it uses them all when it becomes busy.
 * 4. The nodes have equally many in total.
 *
 * A partition can only prefer a node that holds it, so a change may be a chain: the first node passes a partition to the
 * second, which passes another to the third. As in balance.ts, each whole chain strictly improves one goal and worsens no
 * earlier one, so this comes to rest once the replicas do. It never moves a replica.
 */
import type { Effort, Pausing } from '../../../base/async/pausing.ts'
import { bestToLead, type NodeStates } from './candidates.ts'
import type { PartitionState } from './cluster-view.ts'
import { isStaying } from './node-load.ts'
import { ceilingOf, isRelief, overloadChange } from './overload.ts'
import { least } from './places.ts'

/** A node may lead this multiple of an even part of the work. */
const WORK_TOLERANCE = 1.1
/** Counts may differ by this share, or by one. Otherwise nearly every split of a large table would cause transfers. */
const COUNT_TOLERANCE = 0.05

type Node = { name: string; work: number; ceiling: number }
/** Some partitions by their preferred leader. `counts` follows the changes, and `seats` is as it was before them. */
type Tally = { counts: Map<Node, number>; seats: Map<Node, Seat[]> }
/** A partition. It `isFree` until it has a step in this round. */
type Seat = { partition: PartitionState; first: Node; choices: Node[]; group: Tally | undefined; isFree: boolean }
/** The last link of a chain. `overload` is the change on all nodes before `to`, and `moved` the most work of a link. */
type Link = { seat: Seat; to: Node; before: Link | undefined; overload: number; moved: number }

type Goal = {
  tally: Tally
  level(node: Node): number
  /** Tells whether a chain from this node could serve the goal. */
  isHigh(node: Node): boolean
  allows(seat: Seat, to: Node): boolean
  /** Whether a chain must have a single link. */
  isDirect?: boolean
  /** `overload` is the change that the whole chain would cause. */
  isServed(from: Node, last: Link, overload: number): boolean
}

export type LeaderChanges = {
  /** The number of changes after which no further chain begins. */
  limit: number
  /** Replicas are being copied. Counts then wait for a direct change, which the next copy may allow. */
  areMoving: boolean
  isFree(partition: PartitionState): boolean
  prefer(partition: PartitionState, node: string): void
}

export class PreferredLeaders {
  readonly #states: NodeStates
  readonly #effort: Effort
  readonly #changes: LeaderChanges
  /** The nodes that stay. */
  readonly #nodes = new Map<string, Node>()
  readonly #all = newTally()
  readonly #groups = new Map<string, Tally>()
  #left: number

  constructor(states: NodeStates, effort: Effort, changes: LeaderChanges) {
    this.#states = states
    this.#effort = effort
    this.#changes = changes
    this.#left = changes.limit
    for (const node of states.values())
      if (isStaying(node)) this.#nodes.set(node.name, { name: node.name, work: 0, ceiling: 0 })
  }

  *run(partitions: PartitionState[]): Pausing {
    const misplaced = yield* this.#count(partitions)
    this.#setCeilings()
    for (const { partition, choices } of misplaced.slice(0, this.#left)) {
      const to = least(choices, node => [overloadChange(node, partition.work), countOf(this.#all, node)])!
      this.#add(to, partition.work, this.#groupOf(partition), 1)
      this.#prefer(partition, to)
    }
    yield* this.#pursue({
      tally: this.#all,
      level: ({ work, ceiling }) => work - ceiling,
      isHigh: ({ work, ceiling }) => work > ceiling,
      allows: ({ partition }) => partition.work > 0,
      isServed: (_, { moved }, overload) => isRelief(overload, moved),
    })
    for (const group of this.#groups.values()) {
      if (this.#effort.spend(group.counts.size)) yield
      if (group.counts.values().some(count => count >= 2)) yield* this.#pursue(this.#evenCounts(group, () => true))
    }
    const keepsSpread = ({ group, first }: Seat, to: Node) => !group || countOf(group, to) < countOf(group, first)
    yield* this.#pursue(this.#evenCounts(this.#all, keepsSpread))
  }

  /** Returns the partitions that need another preferred leader. They are not counted yet. */
  *#count(partitions: PartitionState[]): Pausing<Pick<Seat, 'partition' | 'choices'>[]> {
    const misplaced: Pick<Seat, 'partition' | 'choices'>[] = []
    for (const partition of partitions) {
      if (this.#effort.spend(2)) yield
      const { replicas, move } = partition.record
      const staying = replicas.filter(name => this.#nodes.has(name))
      const fit = bestToLead(staying, partition, this.#states).map(name => this.#nodes.get(name)!)
      const [first, isFree] = [this.#nodes.get(replicas[0]!), this.#changes.isFree(partition)]
      if (fit.length > 0 && fit[0] !== first && isFree) misplaced.push({ partition, choices: fit })
      else if (first) {
        const choices = fit.filter(node => node !== first && node.name !== move?.leaving)
        const seat = { partition, first, choices, group: this.#groupOf(partition), isFree }
        this.#add(first, partition.work, seat.group, 1)
        for (const { seats } of seat.group ? [this.#all, seat.group] : [this.#all])
          if (!seats.get(first)?.push(seat)) seats.set(first, [seat])
      }
    }
    // The busiest partitions are tried first, because they relieve a node with the fewest transfers.
    for (const seats of this.#all.seats.values()) {
      seats.sort((a, b) => b.partition.work - a.partition.work)
      if (this.#effort.spend(seats.length)) yield
    }
    return misplaced
  }

  #setCeilings(): void {
    for (const pool of Map.groupBy(this.#nodes.values(), ({ name }) => this.#states.get(name)!.pool).values()) {
      const ceiling = ceilingOf(pool.reduce((sum, { work }) => sum + work, 0) / pool.length, WORK_TOLERANCE)
      for (const node of pool) node.ceiling = ceiling
    }
  }

  #evenCounts(tally: Tally, allows: Goal['allows']): Goal {
    const level = (node: Node) => countOf(tally, node)
    const fewest = tally.counts.size < this.#nodes.size ? 0 : Math.min(...tally.counts.values())
    const exceeds = (node: Node, count: number) => level(node) - count > Math.max(1, COUNT_TOLERANCE * level(node))
    const isServed = (from: Node, { to }: Link, overload: number) => exceeds(from, level(to)) && overload <= 0
    return { tally, level, isHigh: node => exceeds(node, fewest), allows, isServed, isDirect: this.#changes.areMoving }
  }

  *#pursue(goal: Goal): Pausing {
    const sources = new Set(goal.tally.seats.keys().filter(goal.isHigh))
    // A search does not pass through the nodes that a failed one has reached, so all failures together take linear time.
    const explored = new Set<Node>()
    while (sources.size > 0 && this.#left > 0) {
      const from = least(sources, node => [-goal.level(node)])!
      const chain = goal.isHigh(from) ? yield* this.#search(from, goal, explored) : undefined
      if (!chain) sources.delete(from)
      for (let link = chain; link; link = link.before) {
        const { seat, to } = link
        this.#add(seat.first, seat.partition.work, seat.group, -1)
        this.#add(to, seat.partition.work, seat.group, 1)
        seat.isFree = false
        this.#prefer(seat.partition, to)
      }
      if (this.#effort.spend(sources.size)) yield
    }
  }

  /** Searches breadth first for a short chain that serves the goal. No node is twice in it. */
  *#search(from: Node, goal: Goal, explored: Set<Node>): Pausing<Link | undefined> {
    const reached = new Map<Node, Link | undefined>([[from, undefined]])
    for (const [node, before] of reached) {
      const seats = goal.tally.seats.get(node) ?? []
      for (const seat of seats) {
        if (!seat.isFree) continue
        const { work } = seat.partition
        const overload = (before?.overload ?? 0) + overloadChange(node, (before?.seat.partition.work ?? 0) - work)
        let best: Link | undefined
        for (const to of seat.choices) {
          if (!goal.allows(seat, to) || passes(before, to)) continue
          const link = { seat, to, before, overload, moved: Math.max(work, before?.moved ?? 0) }
          const isServed = goal.isServed(from, link, overload + overloadChange(to, work))
          if (isServed && (!best || goal.level(to) < goal.level(best.to))) best = link
          if (!goal.isDirect && !reached.has(to) && !explored.has(to)) reached.set(to, link)
        }
        if (best) return best
      }
      if (this.#effort.spend(seats.length)) yield
    }
    for (const node of reached.keys()) explored.add(node)
    return undefined
  }

  #groupOf({ group }: PartitionState): Tally | undefined {
    if (group === undefined) return undefined
    if (!this.#groups.has(group)) this.#groups.set(group, newTally())
    return this.#groups.get(group)
  }

  #add(node: Node, work: number, group: Tally | undefined, by: 1 | -1): void {
    node.work += by * work
    this.#all.counts.set(node, countOf(this.#all, node) + by)
    group?.counts.set(node, countOf(group, node) + by)
  }

  #prefer(partition: PartitionState, { name }: Node): void {
    this.#left -= 1
    this.#changes.prefer(partition, name)
  }
}

function newTally(): Tally {
  return { counts: new Map(), seats: new Map() }
}

function countOf({ counts }: Tally, node: Node): number {
  return counts.get(node) ?? 0
}

function passes(link: Link | undefined, node: Node): boolean {
  return link !== undefined && (link.seat.first === node || passes(link.before, node))
}
