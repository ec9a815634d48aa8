/** A cluster in the test's process: storage nodes that share in-memory logs and metadata, and one router. */

import type { ExecutionContext } from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import { WatchingCatalog } from '../../scripts/harness/watching-catalog.ts'
import type { BackgroundTask } from '../../server/base/async/background-task.ts'
import { NEVER_ABORTED } from '../../server/base/async/signal.ts'
import type { Clock } from '../../server/base/clock.ts'
import { keepAliveClock } from '../../server/base/clock.ts'
import type { FileSystem } from '../../server/base/files/filesystem.ts'
import { silent } from '../../server/base/logger.ts'
import { systemRandom } from '../../server/base/random.ts'
import { untraced } from '../../server/base/tracer.ts'
import { LeaderElection } from '../../server/cluster/controller/leader-election.ts'
import { Rebalancer } from '../../server/cluster/controller/rebalance/rebalancer.ts'
import { TableLifecycle } from '../../server/cluster/controller/table-lifecycle.ts'
import { IdempotencyTokens } from '../../server/cluster/router/idempotency-tokens.ts'
import { ItemRouter } from '../../server/cluster/router/item-router.ts'
import { LeaderClient } from '../../server/cluster/router/leader-client.ts'
import { TransactionCoordinator } from '../../server/cluster/router/transaction-coordinator.ts'
import { indexPartitions, type PartitionReader, peers, type WholeLeader } from '../../server/cluster/state/leaders.ts'
import { LeaseKeeper } from '../../server/cluster/state/lease-keeper.ts'
import { type LeaderRecord, partitionKey } from '../../server/cluster/state/records.ts'
import type { Reporters } from '../../server/cluster/state/reports/replica-reports.ts'
import { overNodes } from '../../server/cluster/state/tables/placement.ts'
import { PartitionHost } from '../../server/cluster/storage-node/host.ts'
import { NodeRegistration } from '../../server/cluster/storage-node/node-registration.ts'
import type { Grace } from '../../server/cluster/storage-node/peers/follower-progress.ts'
import type { ScrubSettings } from '../../server/cluster/storage-node/scrub/scrubber.ts'
import { storageNodeTasks } from '../../server/cluster/storage-node/tasks.ts'
import type { GlobalIndexRecord, TableRecord } from '../../server/data/model/table.ts'
import { NotLeading } from '../../server/engine/replica/errors.ts'
import type { Leader } from '../../server/engine/replica/leader.ts'
import type { NodeClient } from '../../server/engine/replica/node-client.ts'
import { memoryEngine } from '../../server/engine/store/engines/memory.ts'
import { FORMAT } from '../../server/engine/store/format.ts'
import type { LogStore } from '../../server/ports/log/log.ts'
import { MemoryLogStore } from '../../server/ports/log/memory.ts'
import { CONTROLLER_ELECTION, LEADERS } from '../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../server/ports/metadata/local/local.ts'
import { GatedMetadata, gatedClock, gatedLogs, ProcessGate, type Reach } from './faults.ts'
import { TidyEngine } from './stores.ts'

const WISH = { pool: 'default', replicas: 3, partitions: 2 }
const PACES = { busyMs: 50, idleMs: 200, steadyMs: 300, joinAgainMs: 1000, leadAgainMs: 500 }
const REALM = { account: '123456789012', region: 'test' }

export type NodesOptions = {
  nodes?: number
  replicas?: number
  partitionsPerTable?: number
  /** How long a write waits for the table's global indexes. */
  indexWaitMs?: number
  /** Returns a node's folder. Without it, partitions are kept in memory. */
  folder?: (node: string) => string
  /** The lifetime of a node's lease in milliseconds. */
  ttl?: number
  grace?: Grace
  /** Without these settings, replicas are not compared. */
  scrubbing?: ScrubSettings
  fileSystem?: FileSystem
  /** Whether a node's files may lack their last entries. */
  hasCrashed?: (node: string) => boolean
  /** These settings enable the rebalancer. */
  keeping?: { repairAfterMs: number }
}

/** One run of a storage node. */
export class StorageNode {
  readonly name: string
  readonly fate = new ProcessGate()
  readonly host: PartitionHost
  readonly clock: Clock
  readonly #leaseKeeper: LeaseKeeper
  readonly #registration: NodeRegistration
  readonly #elected: LeaderElection

  constructor(name: string, zone: string, nodes: Nodes) {
    const { options } = nodes
    this.name = name
    this.clock = gatedClock(keepAliveClock, this.fate)
    const { clock } = this
    const metadata = new GatedMetadata(nodes.metadata, this.fate, keepAliveClock, nodes.reach, options.ttl ?? 400)
    const logger = silent
    const find = (partition: string) => nodes.leaders.find(partition)
    this.#leaseKeeper = new LeaseKeeper(metadata, clock, logger)
    const shared = { metadata, leaseKeeper: this.#leaseKeeper, clock, logger }
    this.#registration = new NodeRegistration(shared, {
      node: name,
      zone,
      pool: 'default',
      role: 'storage',
      format: FORMAT,
    })
    const work: BackgroundTask[] = [
      new TableLifecycle(metadata, overNodes(metadata, options.replicas ?? 3, 1), clock, logger),
    ]
    if (options.keeping) {
      const keeping = { placement: WISH, ...options.keeping, paces: PACES }
      work.push(new Rebalancer({ ...shared, reporters: nodes.reporters }, keeping))
    }
    this.#elected = new LeaderElection(shared, CONTROLLER_ELECTION, work)
    this.host = new PartitionHost({
      ...shared,
      node: name,
      folder: options.folder?.(name),
      logs: gatedLogs(nodes.logs, this.fate),
      engine: options.folder ? nodes.engine : memoryEngine,
      indexes: indexPartitions(find),
      peers: peers(find, nodes.exists),
      isLed: partition => nodes.leader(partition) !== undefined,
      nodeClient: nodes.nodeClient,
      tracer: untraced,
      hasCrashed: () => options.hasCrashed?.(name) ?? false,
      grace: options.grace,
      copyRate: 1e12,
      scrubbing: options.scrubbing,
      fileSystem: options.fileSystem,
    })
  }

  async start(): Promise<void> {
    await this.#leaseKeeper.start()
    await this.#registration.start()
    await this.host.start()
    for (const task of storageNodeTasks(this.host)) await task.start(NEVER_ABORTED)
    await this.#elected.start()
  }

  /** Stops the node gracefully, as SIGTERM does. */
  async stop(): Promise<void> {
    await this.#elected.stop()
    for (const task of storageNodeTasks(this.host)) task.stop()
    await this.host.leave()
    await this.host.close()
    this.#registration.stop()
    await this.#leaseKeeper.stop()
    this.fate.kill()
  }

  /** Kills the node, as SIGKILL does. Its lease expires later. */
  async kill(): Promise<void> {
    this.fate.kill()
    void this.#elected.stop()
    for (const task of storageNodeTasks(this.host)) task.stop()
    this.#registration.stop()
    // The timers of a killed node never fire, so closing may not finish.
    await Promise.race([this.host.close(), new Promise(resolve => setTimeout(resolve, 1000))])
  }
}

export class Nodes {
  readonly options: NodesOptions
  readonly metadata = new LocalMetadata(':memory:', systemRandom)
  logs: LogStore = new MemoryLogStore()
  readonly engine = new TidyEngine()
  readonly reach: Reach = { down: false }
  /** The running nodes by name. */
  readonly running = new Map<string, StorageNode>()
  readonly catalog: WatchingCatalog
  readonly router: ItemRouter
  readonly transactions: TransactionCoordinator
  readonly #led = new Map<string, string>()
  #unwatch = () => {}

  /** Starts a cluster that stops with the test. */
  static async start(t: Pick<ExecutionContext, 'teardown'>, options: NodesOptions = {}): Promise<Nodes> {
    const nodes = new Nodes(options)
    t.teardown(() => nodes.close())
    for (let i = 0; i < (options.nodes ?? 3); i++) await nodes.run(`n${i}`)
    await nodes.catalog.start()
    return nodes
  }

  private constructor(options: NodesOptions) {
    this.options = options
    const { metadata, leaders } = this
    const deps = { metadata, leaders, clock: keepAliveClock, random: systemRandom }
    const placement = overNodes(metadata, options.replicas ?? 3, options.partitionsPerTable ?? 2)
    this.catalog = new WatchingCatalog(deps, REALM, placement)
    this.router = new ItemRouter(this.catalog, leaders, keepAliveClock, options.indexWaitMs ?? 0)
    const tokens = new IdempotencyTokens({ ...deps, logger: silent }, REALM, placement)
    const routes = new LeaderClient(this.catalog, leaders, keepAliveClock)
    const find = (partition: string) => leaders.find(partition)
    this.transactions = new TransactionCoordinator({ ...deps, routes, peers: peers(find, this.exists), tokens })
  }

  /** Starts or restarts a node. Each node has its own zone. */
  async run(name: string): Promise<StorageNode> {
    if (this.running.size === 0) this.#unwatch = await this.#watchLeaders()
    const node = new StorageNode(name, `zone of ${name}`, this)
    this.running.set(name, node)
    await node.start()
    return node
  }

  node(name: string): StorageNode {
    return this.running.get(name)!
  }

  async stop(name: string): Promise<void> {
    await this.node(name).stop()
    this.running.delete(name)
  }

  async kill(name: string): Promise<void> {
    const node = this.node(name)
    this.running.delete(name)
    await node.kill()
  }

  /** Returns the node that holds the partition's leader key. */
  leading(partition: string): StorageNode | undefined {
    return this.running.get(this.#led.get(partition) ?? '')
  }

  /** Returns the leader itself, bypassing the simulated connection. */
  leader(partition: string): Leader | undefined {
    return this.leading(partition)?.host.leader(partition)
  }

  /** Creates a table and waits until it is active. */
  async table(name: string, globalIndexes: GlobalIndexRecord[] = []): Promise<TableRecord> {
    await this.catalog.create(tableRecord(name, globalIndexes))
    await until(() => this.catalog.find(name)?.status === 'ACTIVE')
    return this.catalog.find(name)!
  }

  readonly exists = async (partition: string): Promise<boolean> =>
    (await this.metadata.get(partitionKey(partition))) !== undefined

  readonly leaders = {
    find: (partition: string): WholeLeader | undefined => {
      const node = this.leading(partition)
      return node && overWire(node, partition, () => node.host.leader(partition))
    },
  }

  /** Returns a node's replica behind a simulated connection. */
  reader(name: string, partition: string): PartitionReader {
    const node = this.node(name)
    return overWire(node, partition, () => node.host.replica(partition))
  }

  readonly nodeClient: NodeClient = {
    standings: (name, partitions) => this.#reach(name, ({ host }) => host.standings(partitions)),
    copyStore: (name, partition, request) => this.node(name).host.copyStore(partition, request),
    chain: (name, partition, position) => this.#reach(name, ({ host }) => host.chain(partition, position)),
    digest: (name, partition, question) => this.#reach(name, ({ host }) => host.digest(partition, question)),
    distrust: (name, partition, finding) => this.#reach(name, ({ host }) => host.distrust(partition, finding)),
    expect: (name, partition) => this.#reach(name, ({ host }) => host.expect(partition)),
    succeed: (name, partition, succession) => this.#reach(name, ({ host }) => host.succeed(partition, succession)),
  }

  readonly reporters: Reporters = { report: ({ node }) => this.#reach(node, ({ host }) => host.report()) }

  async #reach<T>(name: string, call: (node: StorageNode) => T | Promise<T>): Promise<T> {
    const node = this.running.get(name)
    if (!node) throw new Error(`${name} can not be reached`)
    return node.fate.in(() => call(node))
  }

  #watchLeaders(): Promise<() => void> {
    return this.metadata.watch(LEADERS, changes => {
      for (const { key, entry } of changes) {
        const id = key.slice(LEADERS.length)
        if (entry) this.#led.set(id, (JSON.parse(entry.value) as LeaderRecord).node)
        else this.#led.delete(id)
      }
    })
  }

  async close(): Promise<void> {
    this.#unwatch()
    this.catalog.stop()
    const kills = [...this.running.keys()].map(name => this.kill(name))
    // After a failure, the other nodes would keep the process alive.
    await Promise.allSettled(kills)
    await this.engine.close()
    await this.metadata.close()
    await Promise.all(kills)
  }
}

/** Proxies calls to a node. They wait while it is frozen and are interrupted when it dies. */
function overWire<L extends object>(node: StorageNode, partition: string, find: () => object | undefined): L {
  const object = (path: string[]): object =>
    new Proxy(() => {}, {
      get: (_, name) => (name === 'then' ? undefined : object([...path, String(name)])),
      apply: (_, __, parameters) =>
        node.fate.in(() => {
          let target = find() as Record<string, never> | undefined
          if (!target) throw new NotLeading(`${node.name} does not have ${partition}`)
          for (const name of path.slice(0, -1)) target = target[name] as unknown as Record<string, never>
          return (target[path.at(-1)!] as unknown as (...parameters: unknown[]) => unknown).apply(target, parameters)
        }),
    })
  return object([]) as L
}

function tableRecord(name: string, globalIndexes: GlobalIndexRecord[]): TableRecord {
  const none = { read: 0, write: 0 }
  return {
    id: systemRandom.uuid(),
    name,
    status: 'CREATING',
    createdAt: Date.now(),
    attributeDefinitions: [
      { AttributeName: 'p', AttributeType: 'S' },
      { AttributeName: 's', AttributeType: 'N' },
      { AttributeName: 'owner', AttributeType: 'S' },
    ],
    keySchema: [
      { AttributeName: 'p', KeyType: 'HASH' },
      { AttributeName: 's', KeyType: 'RANGE' },
    ],
    localIndexes: [],
    globalIndexes,
    billingMode: 'PAY_PER_REQUEST',
    throughput: none,
    warmThroughput: none,
    deletionProtection: false,
    tags: [],
    partitions: [],
  }
}
