/** A model cluster that consists only of records and executes the planner's steps. */

import { withoutPauses } from '../../../server/base/async/pausing.ts'
import type {
  ClusterView,
  NodeState,
  PartitionState,
} from '../../../server/cluster/controller/rebalance/cluster-view.ts'
import { MOVE_LIMITS, nextSteps, type RebalanceStep } from '../../../server/cluster/controller/rebalance/planner.ts'
import { Weights } from '../../../server/cluster/controller/rebalance/weights.ts'
import { holdersOf, type PartitionRecord, type PlacementRecord } from '../../../server/cluster/state/records.ts'

export type ModelNode = {
  name: string
  zone: string
  pool: string
  live: boolean
  goneFor: number
  draining: boolean
  unfitness?: number
  /** Copies to this node fail. */
  isFull?: boolean
  /** Without it, the node's room is unknown. */
  volumeBytes?: number
}

/** The number of rounds until a node is lost, and until a replica has caught up. */
const LOST = 20
const CATCH_UP = 3
/** Milliseconds of a round. */
const ROUND = 1000

export class Model {
  readonly nodes = new Map<string, ModelNode>()
  readonly partitions = new Map<string, PartitionRecord>()
  readonly leaders = new Map<string, string>()
  readonly desired: PlacementRecord
  /** By partition and node: how many rounds until it has caught up. */
  readonly #behind = new Map<string, number>()
  /** The sizes and the requests per second of the partitions. Both are 0 by default. */
  readonly bytes = new Map<string, number>()
  readonly work = new Map<string, number>()
  /** The tables that announce load. */
  readonly expecting = new Set<string>()
  readonly #weights = new Weights()
  readonly logZones = new Map<string, string>()
  /** Each partition's healthy replicas before its move, minus later failures. */
  readonly #base = new Map<string, number>()
  #now = 1_000_000
  readonly broken: string[] = []

  constructor(wished: number) {
    this.desired = { pool: 'default', replicas: wished, partitions: 1 }
  }

  add(name: string, zone: string, pool = 'default'): void {
    this.nodes.set(name, { name, zone, pool, live: true, goneFor: 0, draining: false })
  }

  place(id: string, tableId: string, replicas: string[]): void {
    this.partitions.set(id, { id, tableId, replicas })
    this.leaders.set(id, replicas[0]!)
    this.#base.set(id, replicas.length)
  }

  kill(name: string): void {
    this.nodes.get(name)!.live = false
    for (const [id, record] of this.partitions) {
      if (this.leaders.get(id) === name) this.#elect(record)
      this.#base.set(id, Math.min(this.#base.get(id)!, this.healthyReplicas(record)))
    }
  }

  revive(name: string): void {
    Object.assign(this.nodes.get(name)!, { live: true, goneFor: 0 })
    for (const [id, record] of this.partitions) {
      if (holdersOf(record).includes(name)) this.#behind.set(`${id} ${name}`, CATCH_UP)
      if (!this.leaders.has(id)) this.#elect(record)
    }
  }

  /** Runs one round of the rebalancer and returns its steps. */
  round(): RebalanceStep[] {
    this.#now += ROUND
    for (const node of this.nodes.values()) if (!node.live) node.goneFor += 1
    for (const [key, left] of this.#behind) {
      const node = this.nodes.get(key.split(' ')[1]!)
      if (node?.live && !node.isFull) left > 1 ? this.#behind.set(key, left - 1) : this.#behind.delete(key)
    }
    for (const record of this.partitions.values()) {
      const { id, lead, replicas } = record
      if (lead && this.nodes.get(lead.node)!.live && replicas.includes(lead.node)) this.leaders.set(id, lead.node)
      else if (!this.leaders.has(id)) this.#elect(record)
      if (!record.move) this.#base.set(id, this.healthyReplicas(record))
    }
    const steps = withoutPauses(nextSteps(this.situation(), MOVE_LIMITS))
    for (const step of steps) this.#take(step)
    this.#checkLimits()
    return steps
  }

  /** Returns the bytes of the node's replicas, and with `areCopied` also of those that it is copying. */
  usedOn(node: string, areCopied = true): number {
    const isThere = (record: PartitionRecord) =>
      record.replicas.includes(node) ||
      (record.move?.joining === node && (areCopied || !this.#behind.has(`${record.id} ${node}`)))
    return this.partitions.values().reduce((sum, record) => sum + (isThere(record) ? this.#bytesOf(record) : 0), 0)
  }

  #bytesOf({ id }: PartitionRecord): number {
    return this.bytes.get(id) ?? 0
  }

  #checkLimits(): void {
    const copies = [...this.partitions.values()].flatMap(({ move }) => (move?.joining ? move : []))
    for (const role of ['joining', 'source'] as const)
      for (const [node, own] of Map.groupBy(copies, move => move[role]))
        if (node && own.length > MOVE_LIMITS.movesPerNode) this.broken.push(`${node} is ${role} too often`)
  }

  /** Runs rounds until the plan is empty. Returns the number of steps, or undefined if it never is. */
  settle(rounds = 2000): number | undefined {
    let steps = 0
    for (let quiet = 0, i = 0; i < rounds; i++) {
      const { length } = this.round()
      steps += length
      quiet = length === 0 && this.partitions.values().every(({ move, lead }) => !move && !lead) ? quiet + 1 : 0
      if (quiet > LOST + 5) return steps
    }
    return undefined
  }

  healthyReplicas({ id, replicas }: PartitionRecord): number {
    return replicas.filter(node => this.nodes.get(node)!.live && !this.#behind.has(`${id} ${node}`)).length
  }

  situation(): ClusterView {
    const nodes = new Map([...this.nodes].map(([name, node]) => [name, this.#nodeState(node)]))
    this.#weights.noteRates(new Map([...this.work].map(([id, rate]) => [id, { rate, at: 0 }])), 0)
    const partitions = [...this.partitions.values()].map((record): PartitionState => {
      const { id } = record
      const healthy = holdersOf(record).filter(node => this.nodes.get(node)!.live && !this.#behind.has(`${id} ${node}`))
      const full = holdersOf(record).filter(node => !healthy.includes(node) && this.nodes.get(node)!.isFull)
      const logZone = this.logZones.get(id)
      const failures = new Map(full.map(node => [node, 'no space left']))
      const shared = {
        record,
        version: 1,
        table: undefined,
        name: id,
        group: record.tableId,
        expectsLoad: this.expecting.has(record.tableId),
        desired: this.desired,
        end: 0,
      }
      const bytes = this.#bytesOf(record)
      const uncopied = healthy.includes(record.move?.joining as string) ? 0 : bytes
      const { bytes: weight, isLarge } = this.#weights.sizeOf(id, bytes)
      const load = { bytes, uncopied, weight, isLarge, work: this.#weights.workOf(id) }
      return { ...shared, ...load, leader: this.leaders.get(id), healthy: new Set(healthy), failures, logZone }
    })
    return { now: this.#now, nodes, partitions }
  }

  #nodeState({ name, zone, pool, live, goneFor, draining, volumeBytes, unfitness }: ModelNode): NodeState {
    const awaySince = live ? undefined : this.#now - goneFor * ROUND
    const told = { address: undefined, awaySince }
    const space = live && volumeBytes ? { volumeBytes, room: volumeBytes - this.usedOn(name, false) } : {}
    return { name, zone, pool, live, ...told, ...space, lost: goneFor >= LOST, draining, steady: live, unfitness }
  }

  #elect({ id, replicas }: PartitionRecord): void {
    const next = replicas.find(node => this.nodes.get(node)!.live)
    if (next) this.leaders.set(id, next)
    else this.leaders.delete(id)
  }

  #take({ partition: { record }, next }: RebalanceStep): void {
    const { id } = record
    if (this.partitions.get(id) !== record) this.broken.push(`two steps for ${id}`)
    const [before, after] = [this.healthyReplicas(record), this.healthyReplicas(next)]
    if (after < before && after < Math.min(this.#base.get(id)!, this.desired.replicas))
      this.broken.push(`${id} is left with ${after} healthy replicas of ${before}`)
    const leader = this.leaders.get(id)
    if (leader !== undefined && !next.replicas.includes(leader)) this.broken.push(`${id} loses its leader`)
    if (new Set(holdersOf(next)).size !== holdersOf(next).length) this.broken.push(`${id} is twice on a node`)
    for (const node of holdersOf(next))
      if (!holdersOf(record).includes(node)) this.#behind.set(`${id} ${node}`, CATCH_UP)
    this.partitions.set(id, next)
    const { name, volumeBytes } = (!record.move && this.nodes.get(next.move?.joining as string)) || {}
    if (volumeBytes && this.#bytesOf(next) > 0 && this.usedOn(name!) + this.#bytesOf(next) > volumeBytes)
      this.broken.push(`${id} fills ${name}`)
  }
}
