/**
 * Compares this process's clock with the others every few seconds. Each process asks a few storage nodes. API servers
 * cannot be called, so they leave their readings with those nodes, which pass them on.
 */
import { crc32 } from 'node:zlib'
import { Periodic } from '../../base/async/periodic.ts'
import { withTimeout } from '../../base/async/timeout.ts'
import { isConfirmed } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { NodeRecord } from '../state/records.ts'
import { type ClockReading, type ClusterClock, TOLERANCE_MS } from '../state/time/cluster-clock.ts'
import type { RpcCaller } from './client.ts'
import type { PartitionDirectory } from './directory.ts'
import { type ClocksAnswer, clocks } from './methods/clocks.ts'
import type { AnyMethod } from './methods.ts'

export type ClockExchangeDeps = {
  clock: ClusterClock
  client: Pick<RpcCaller, 'ask'>
  directory: Pick<PartitionDirectory, 'nodes' | 'replicas'>
  logger: Logger
  /**
   * The number of this process if it is an additional process of a storage node. Such a process also asks its own node,
   * which may be the only node.
   */
  childNumber?: number
}

const COMPARE_MS = 5000
/** A comparison is repeated after this time if it has confirmed nothing, a node has joined, or the clock has jumped. */
const CHECK_MS = 500
const ANSWER_MS = 2000
/** A process asks this many nodes, and a node passes on the readings of this many API servers. */
const SAMPLE = 7
/** Half of the storage nodes must take part in a comparison, but a larger cluster counts as one of this size. */
const MAX_NODES = 6

export class ClockExchange {
  readonly method = { ...clocks, call: (_, __, told) => this.#answer(told as ClockReading) } as AnyMethod
  readonly #deps: ClockExchangeDeps
  readonly #checks: Periodic
  /** The readings that API servers have left here, oldest first. `at` is a monotonic time. */
  readonly #told = new Map<string, { reading: ClockReading; at: number }>()
  #last = { at: Number.NEGATIVE_INFINITY, asked: '', offset: 0, readings: [] as ClockReading[], size: MAX_NODES }

  constructor(deps: ClockExchangeDeps) {
    this.#deps = deps
    this.#checks = new Periodic(deps.clock, CHECK_MS, () => this.#check())
  }

  /** Resolves after the first comparison. The directory must be started. */
  async start(): Promise<void> {
    await this.#check()
    this.#checks.start()
  }

  stop(): void {
    this.#checks.stop()
  }

  async #check(): Promise<void> {
    const { clock } = this.#deps
    const nodes = this.#sample()
    const now = { at: clock.monotonic(), asked: nodes.map(({ node }) => node).join(), offset: clock.reading.offset }
    const { at, asked, offset } = this.#last
    const isCurrent = now.at - at < COMPARE_MS && now.asked === asked && Math.abs(now.offset - offset) < TOLERANCE_MS
    if (isCurrent && isConfirmed(clock)) return
    const answers = await Promise.all(nodes.map(node => this.#ask(node)))
    this.#last = { ...now, readings: answers.flat(), size: this.#size() }
    this.#compare()
  }

  #compare(): void {
    const { clock } = this.#deps
    const { readings, size } = this.#last
    const byName = new Map([...readings, ...this.#ofServers()].map(reading => [reading.name, reading]))
    byName.delete(clock.reading.name)
    // Even the only node of a cluster waits for a second clock.
    const isAlone = byName.size === 0 && clock.reading.isNode
    clock.compare([...byName.values()], isAlone ? Number.POSITIVE_INFINITY : size)
  }

  /**
   * Returns the nodes to ask. It takes neighbours in the order of names, which lie in different zones. Each process
   * begins at another place, which spreads the calls.
   */
  #sample(): NodeRecord[] {
    const { clock, directory, childNumber } = this.#deps
    const { name } = clock.reading
    const nodes = [...directory.nodes.values()]
      .filter(({ node }) => childNumber || node !== name)
      .filter(record => record.address !== undefined)
      .sort((a, b) => (a.node < b.node ? -1 : 1))
    const first = crc32(name) % nodes.length
    return [...nodes.slice(first), ...nodes.slice(0, first)].slice(0, SAMPLE)
  }

  /**
   * Nodes that are down count towards the size of the cluster, so that the first node of a restarting cluster does not
   * trust its own clock.
   */
  #size(): number {
    const { nodes, replicas } = this.#deps.directory
    const known = new Set<string>()
    for (const names of [nodes.keys(), ...replicas.values()]) {
      for (const name of names) known.add(name)
      if (known.size >= MAX_NODES) return MAX_NODES
    }
    return known.size
  }

  /**
   * Returns the node's readings as offsets from this process's monotonic clock, or none if it does not answer in time.
   */
  async #ask({ node, address }: NodeRecord): Promise<ClockReading[]> {
    const { clock, client, logger } = this.#deps
    const ask = (told?: ClockReading) => withTimeout(clock, ANSWER_MS, client.ask(address!, clocks, '', told))
    const onError = (err: unknown) => logger.debug({ err, node }, 'cannot compare the clock with a storage node')
    const sentAt = clock.monotonic()
    const answer = await ask().catch(onError)
    if (!answer) return []
    const errorMs = (clock.monotonic() - sentAt) / 2
    const shift = answer.at - (sentAt + errorMs)
    const own = clock.reading
    if (!own.isNode) await ask({ ...own, offset: own.offset - shift, errorMs }).catch(onError)
    return answer.readings.map(each => ({ ...each, offset: each.offset + shift, errorMs: each.errorMs + errorMs }))
  }

  #answer(told: ClockReading | undefined): ClocksAnswer {
    const { clock } = this.#deps
    const at = clock.monotonic()
    if (told) {
      this.#told.delete(told.name)
      this.#told.set(told.name, { reading: told, at })
      // The clocks are compared at once, because this server may be about to send its first writes.
      if (!isConfirmed(clock)) this.#compare()
    }
    return { at, readings: [clock.reading, ...this.#ofServers()] }
  }

  #ofServers(): ClockReading[] {
    const oldest = this.#deps.clock.monotonic() - 2 * COMPARE_MS
    for (const [name, { at }] of this.#told) if (at < oldest || this.#told.size > SAMPLE) this.#told.delete(name)
    return [...this.#told.values()].map(({ reading }) => reading)
  }
}
