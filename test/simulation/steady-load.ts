/** A cluster under a steady load, for tests of its availability. Virtual time makes them independent of the machine. */

import type { Impairment } from '../../server/cluster/state/health/impairments.ts'
import { type LeaderRecord, leaderKey, parsePartition } from '../../server/cluster/state/records.ts'
import { IMPAIRMENTS, LEADERS, PARTITIONS } from '../../server/ports/metadata/keys.ts'
import { Driver } from './driver.ts'
import { GRAY_LEASE_MS } from './gray-faults.ts'
import { keyOf, TABLE } from './requests.ts'
import { supervise } from './run.ts'
import { World, type WorldOptions } from './world.ts'

const REQUEST_MS = 100
const LOOK_MS = 100
const OPTIONS = {
  ...{ nodes: 3, servers: 2, partitions: 3, replicas: 3, depth: 1, leaseMs: GRAY_LEASE_MS, skew: 0, isUnhurried: true },
  ...{ sweepMs: 5000, repairAfterMs: 600_000, pace: { usual: 1, slow: 0, slowMs: 0 } },
  grace: { ms: 3600_000, bytes: 4 * 1024 ** 3, roundMs: 5000 },
}

/** `ms` is infinite until the request has succeeded. */
type Request = { server: string; at: number; ms: number }

/** Runs `test` on a new cluster, and returns the failures. */
export function underSteadyLoad(
  options: Partial<WorldOptions> & { seed: number },
  test: (load: SteadyLoad) => void,
  prepare?: (world: World) => void,
): Promise<string[]> {
  const run = () =>
    supervise(options.seed, {}, folder => {
      const world = new World({ ...OPTIONS, ...options }, folder)
      prepare?.(world)
      return {
        worlds: [world],
        history: { complaints: [], counts: new Map() },
        whole: () => test(new SteadyLoad(world)),
      }
    })
  return new Promise(resolve => setImmediate(() => resolve(run().failures)))
}

export class SteadyLoad {
  readonly world: World
  readonly driver: Driver
  /** The names of all nodes and servers that have ever been in the verdict. */
  readonly everImpaired = new Set<string>()
  /** The successive leaders of each partition. */
  readonly leaders = new Map<string, string[]>()
  readonly #requests: Request[] = []

  constructor(world: World) {
    this.world = world
    this.driver = new Driver(world)
    this.driver.startCluster()
    // This makes s0 the controller.
    world.killServer('s1')
    this.pass(2 * GRAY_LEASE_MS)
    world.startServer('s1')
    const keys = [
      { AttributeName: 'p', AttributeType: 'S', KeyType: 'HASH' },
      { AttributeName: 's', AttributeType: 'N', KeyType: 'RANGE' },
    ]
    this.driver.createTable({
      TableName: TABLE,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: keys.map(({ KeyType: _, ...definition }) => definition),
      KeySchema: keys.map(({ AttributeType: _, ...key }) => key),
    })
    this.#send()
    this.pass(5000)
    this.untilLeadersAreBack()
    this.#look()
  }

  get impairments(): Impairment[] {
    return JSON.parse(this.world.metadata.entries.get(IMPAIRMENTS)?.value ?? '[]')
  }

  pass(ms: number): void {
    this.world.time.run(() => false, this.world.time.now + ms)
  }

  untilLeadersAreBack(ms?: number): void {
    const { metadata } = this.world
    const isBack = ({ value }: { value: string }) => {
      const { id, replicas, lead } = parsePartition(value)
      return !lead && JSON.parse(metadata.entries.get(leaderKey(id))?.value ?? '{}').node === replicas[0]
    }
    this.driver.wait('the leaders are back', () => metadata.list(PARTITIONS).every(isBack), ms)
  }

  /** Returns the requests of the period that have not succeeded within `limitMs`. */
  missed(from: number, to: number, limitMs: number): Request[] {
    const requests = this.#requests.filter(({ at }) => at >= from && at < to)
    if (requests.length === 0) throw new Error('no request was sent in this period')
    return requests.filter(({ ms }) => ms > limitMs)
  }

  /** The servers take turns. So do puts, both kinds of reads, and transactions with a token. */
  #send(): void {
    const { time, options } = this.world
    const number = this.#requests.length
    const request = { server: `s${number % options.servers}`, at: time.now, ms: Number.POSITIVE_INFINITY }
    const [Key, other] = [keyOf(`key ${number}`), keyOf(`other ${number}`)]
    const TransactItems = [Key, other].map(Item => ({ Put: { TableName: TABLE, Item } }))
    const kinds: [string, object][] = [
      ['PutItem', { TableName: TABLE, Item: Key }],
      ['GetItem', { TableName: TABLE, Key, ConsistentRead: true }],
      ['GetItem', { TableName: TABLE, Key }],
      ['TransactWriteItems', { TransactItems, ClientRequestToken: `token-${number}` }],
    ]
    const [operation, input] = kinds[Math.floor(number / options.servers) % kinds.length]!
    this.#requests.push(request)
    // A failure leaves the duration infinite.
    this.world.ask(request.server, operation, input).then(
      () => (request.ms = time.now - request.at),
      () => {},
    )
    time.after(REQUEST_MS, () => this.#send())
  }

  #look(): void {
    for (const { name } of this.impairments) this.everImpaired.add(name)
    for (const { key, value } of this.world.metadata.list(LEADERS)) {
      const [{ node }, known] = [JSON.parse(value) as LeaderRecord, this.leaders.get(key) ?? []]
      if (known.at(-1) !== node) this.leaders.set(key, [...known, node])
    }
    this.world.time.after(LOOK_MS, () => this.#look())
  }
}
