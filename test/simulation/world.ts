/** The simulated cluster: its processes, shared services and network, with the controls that faults use. */

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { type Random, randomOf } from '../../scripts/harness/random.ts'
import type { Cuts } from '../../server/cluster/controller/resharding/resharding.ts'
import { opening } from '../../server/cluster/state/installation/installation.ts'
import { PROTOCOL } from '../../server/cluster/state/protocol.ts'
import { drainKey, nodeKey, parsePartition } from '../../server/cluster/state/records.ts'
import type { Regions } from '../../server/cluster/state/regions.ts'
import type { Grace } from '../../server/cluster/storage-node/peers/follower-progress.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import type { Replica } from '../../server/engine/replica/replica.ts'
import { PARTITIONS, REVISION } from '../../server/ports/metadata/keys.ts'
import { MemoryObjectStore } from '../../server/ports/objects/memory.ts'
import type { Timing } from '../../server/services/global-tables/timing.ts'
import type { BuildSetup, FeedDetour } from './builds.ts'
import { type EncryptionSetup, SimKeys } from './encryption.ts'
import { type DiskFate, NodeDisk } from './environment/disk.ts'
import { LogGround } from './environment/logs.ts'
import { TrueMetadata } from './environment/metadata.ts'
import { Network, type Pace } from './environment/network.ts'
import { Process } from './environment/process.ts'
import { VirtualTime } from './environment/time.ts'
import type { JobSetup } from './jobs.ts'

export type { Json } from './roles/server.ts'

import type { State } from './coverage.ts'
import { INSTALLATION_ID } from './roles/base.ts'
import { type Json, type ServerRole, startServer } from './roles/server.ts'
import { type StorageRole, startStorage } from './roles/storage.ts'
import { storeOf } from './store-of.ts'
import { Trace } from './trace.ts'
import type { Releases } from './upgrades/releases.ts'

export type WorldOptions = {
  seed: number
  nodes: number
  servers: number
  partitions: number
  replicas: number
  /** The number of concurrent appends per log. */
  depth: number
  leaseMs: number
  sweepMs: number
  grace: Grace
  repairAfterMs: number
  pace: Pace
  /** The one-way delays to the metadata and the log, if they differ from other links. */
  latencies?: { metadata: number; log: number }
  /** The maximum error of each wall clock, in milliseconds. */
  skew: number
  /** The extra delay of some links between servers and nodes, in milliseconds. */
  uneven?: number
  slowDisks?: boolean
  idleMs?: number
  sealMs?: number
  build?: BuildSetup
  jobs?: JobSetup
  encryption?: EncryptionSetup
  /** With a disaster, the processes guard their installation, and the nodes copy the metadata. */
  disaster?: object
  /** The processes run two releases. They guard their installation as with a disaster. */
  upgrade?: Releases
  /** The world is one of several regions. */
  region?: RegionOptions
  /** The distance that the processes are told. */
  roundTripMs?: number
  /** The rebalancer has its real intervals instead of short ones. */
  isUnhurried?: boolean
  loud?: boolean
}

export type RegionOptions = {
  name: string
  time: VirtualTime
  /** All wall clocks of the region are this far ahead. */
  clockOffsetMs: number
  timing: Partial<Timing>
  regionsOf(process: Process): Regions
}

/** Maps a call in progress to the coverage state of its node. */
const STATE_OF: Record<string, State | undefined> = {
  check: 'check',
  prepare: 'prepare',
  commit: 'commit',
  resolve: 'resolve',
  outcome: 'outcome',
  write: 'write',
  range: 'range',
  feed: 'feed',
  'snapshot.open': 'copying',
  'snapshot.next': 'copying',
}

/** How long a client waits for an answer. */
const CLIENT_MS = 30_000
/** A process that exits by itself is restarted after this time. */
const AGAIN_MS = 500

/** The outcome of the request is unknown. */
export class CutOff extends Error {
  override name = 'CutOff'
}

export class World {
  readonly options: WorldOptions
  readonly time: VirtualTime
  readonly trace: Trace
  /** The unanswered calls of `reshard`, which the metadata may not show yet. */
  readonly reshardRequests = new Set<{ process: Process }>()
  readonly network: Network
  readonly metadata: TrueMetadata
  readonly keys: SimKeys | undefined
  readonly logs = new LogGround()
  /** These can hold up the calls that feed an index. */
  readonly feedDetours = new Set<FeedDetour>()
  /** The backup store and the buckets of all servers. */
  readonly objects = new MemoryObjectStore()
  readonly nodes = new Map<string, StorageRole>()
  readonly servers = new Map<string, ServerRole>()
  /** The RPC methods in progress, by address. */
  readonly asked = new Map<string, string[]>()
  /** The nodes' copies of the metadata. */
  readonly journals = new Map<string, string>()
  /** The machines of processes that share one. A process that is not listed has its own. */
  readonly machines = new Map<string, string>()
  /** The CPU limit of each node in cores. */
  cpuLimit = Number.POSITIVE_INFINITY
  readonly #disks = new Map<string, NodeDisk>()
  readonly #folder: string
  readonly #skews = new Map<string, number>()
  #births = 0
  /** The unexpected errors of all processes. */
  readonly defects: string[] = []
  /** The errors that processes have logged, by partition. They explain why a partition has no leader. */
  readonly loggedErrors = new Map<string, Set<string>>()
  /** Whether the nodes have crashed in a disaster, and whether its plan has warned of incomplete transactions. */
  hasCrashed = false
  mayBeTorn = false

  constructor(options: WorldOptions, folder: string) {
    this.options = options
    this.time = options.region?.time ?? new VirtualTime()
    this.#folder = folder
    this.keys = options.encryption && new SimKeys(options.encryption)
    this.trace = new Trace(this.time)
    this.network = new Network(this.time, this.random(1), options.pace)
    this.metadata = new TrueMetadata(this.time, () => this.time.now, this.random(2))
    for (let i = 0; i < options.nodes; i++)
      this.#skews.set(`n${i}`, (this.random(100 + i).next() * 2 - 1) * options.skew)
    for (let i = 0; i < options.servers; i++)
      this.#skews.set(`s${i}`, (this.random(150 + i).next() * 2 - 1) * options.skew)
    this.#slowWays()
    const revision = options.upgrade?.inForceAtStart ?? PROTOCOL
    const isGuarded = (options.disaster ?? options.upgrade) !== undefined
    const installation = isGuarded ? opening({ id: INSTALLATION_ID, oldestRevision: revision }) : []
    this.metadata.commit({ guards: [], puts: [...installation, { key: REVISION, value: String(revision) }] })
  }

  #slowWays(): void {
    const { nodes, servers, uneven = 0 } = this.options
    const choices = this.random(3)
    for (let node = 0; node < nodes; node++)
      for (let server = 0; server < servers; server++)
        if (choices.chance(0.5)) this.network.slow(`n${node}`, `s${server}`, uneven)
  }

  random(number: number): Random {
    return randomOf(this.options.seed, number)
  }

  disk(node: string): NodeDisk {
    let disk = this.#disks.get(node)
    if (!disk) {
      disk = new NodeDisk(join(this.#folder, node), this.random(200 + this.#disks.size), this.options.slowDisks)
      this.#disks.set(node, disk)
    }
    return disk
  }

  startNode(name: string): void {
    if (this.nodes.has(name)) return
    const process = this.#born(name)
    const role = startStorage(process, this)
    this.nodes.set(name, role)
    role.started.catch(error => this.#endedItself(name, process, error, () => this.startNode(name)))
    void role.superseded?.then(() => this.stopNode(name)).then(() => this.startNode(name))
  }

  startServer(name: string): void {
    if (this.servers.has(name)) return
    const process = this.#born(name)
    const role = startServer(process, this)
    this.servers.set(name, role)
    role.started.catch(error => this.#endedItself(name, process, error, () => this.startServer(name)))
    void role.superseded?.then(() => this.killServer(name)).then(() => this.startServer(name))
  }

  /** Kills a node. With `tells`, its machine survives and resets its connections. */
  killNode(name: string, fate: DiskFate, tells = fate === 'end of the process'): void {
    const role = this.nodes.get(name)
    if (!role) return
    this.nodes.delete(name)
    role.process.kill()
    this.disk(name).crash(fate)
    this.network.reset(name, undefined, tells)
  }

  killServer(name: string): void {
    const role = this.servers.get(name)
    if (!role) return
    this.servers.delete(name)
    role.process.kill()
    this.network.reset(name)
  }

  /** Stops a node gracefully. */
  async stopNode(name: string): Promise<void> {
    const role = this.nodes.get(name)
    if (!role) return
    await role.stop().catch(() => {})
    if (this.nodes.get(name) === role) this.killNode(name, 'end of the process')
  }

  process(name: string): Process | undefined {
    return (this.nodes.get(name) ?? this.servers.get(name))?.process
  }

  /** A client's request to one of the servers. Errors: those of the server; CutOff. */
  ask(server: string, operation: string, input: object): Promise<Json> {
    return new Promise((resolve, reject) => {
      const cutOff = () => reject(new CutOff(`${operation} has no answer`))
      this.time.after(CLIENT_MS, cutOff)
      const { network } = this
      network.deliver('client', server, network.delay(), () => {
        const role = this.servers.get(server)
        if (!role?.isUp()) return this.time.after(network.delay(), cutOff)
        const back = (task: () => void) => network.deliver(server, 'client', network.delay(), task)
        role.process.event(() => {
          role.request(operation, JSON.parse(JSON.stringify(input))).then(
            answer => back(() => resolve(answer)),
            error => back(() => reject(error)),
          )
        })
      })
    })
  }

  /** Ends all faults, and starts the processes that are down. */
  endFaults(): void {
    const { nodes, servers } = this.options
    // Items expire only while most clocks agree.
    for (const [name, skew] of this.#skews) this.moveClock(name, -skew)
    this.network.heal()
    this.network.pace = this.options.pace
    this.metadata.slackMs = 20
    this.logs.trouble = () => undefined
    this.logs.detours.clear()
    this.feedDetours.clear()
    for (let i = 0; i < nodes; i++) {
      Object.assign(this.disk(`n${i}`), { isFull: false, delayMs: 0 })
      this.process(`n${i}`)?.thaw()
      this.startNode(`n${i}`)
      this.drain(`n${i}`, false)
    }
    for (let i = 0; i < servers; i++) {
      this.process(`s${i}`)?.thaw()
      this.startServer(`s${i}`)
    }
  }

  /** Moves the wall clock of a machine, which keeps it across restarts. */
  moveClock(name: string, ms: number): void {
    this.#skews.set(name, (this.#skews.get(name) ?? 0) + ms)
    const process = this.process(name)
    if (process) process.skew += ms
  }

  /** Stops the renewal of the node's lease. */
  doomLease(node: string): void {
    const entry = this.metadata.entries.get(nodeKey(node))
    if (entry) this.metadata.doomKey(entry.key)
  }

  /** Some server begins to split, or merge, partitions of the table; if there is none, nothing happens. */
  reshard(table: string, choose: (table: TableRecord) => Cuts | undefined): Promise<void> {
    const [server] = [...this.servers.values()].filter(({ process, isUp }) => isUp() && !process.isFrozen)
    // Faults may keep the change from being committed, which only leaves the table as it is.
    return new Promise(resolve => {
      if (!server) return
      const request = { process: server.process }
      const end = () => {
        this.reshardRequests.delete(request)
        resolve()
      }
      this.reshardRequests.add(request)
      server.process.event(() => void server.reshard(table, choose).then(end, end))
    })
  }

  /** Drains or undrains a node. */
  drain(node: string, isDrained: boolean): void {
    const key = drainKey(node)
    if (!isDrained) this.metadata.commit({ guards: [], deletes: [key] })
    else this.metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify({ since: 0 }) }] })
  }

  /** One of the logs, chosen by `number`, loses its last `count` entries, though they were acknowledged. */
  loseEntries(number: number, count: number): void {
    const logs = [...this.logs.logs.values()]
    const log = logs[number % logs.length]
    log?.lose(Math.max(log.first - 1, log.end - count))
  }

  /** Makes the node, or `all`, begin to commit its applied entries. After a failure, the node repeats the commit. */
  settle(node: string): void {
    this.#eachReplica(
      node,
      replica =>
        void storeOf(replica)
          .commit()
          .catch(() => {}),
    )
  }

  checkpoint(node: string): void {
    this.#eachReplica(node, replica => void replica.checkpoint().catch(() => {}))
  }

  #eachReplica(node: string, each: (replica: Replica) => void): void {
    for (const [name, { host, process }] of this.nodes) {
      if (node !== 'all' && name !== node) continue
      process.event(() => {
        for (const replica of host.replicas()) if (!replica.closed) each(replica)
      })
    }
  }

  /** Returns the coverage states of one node, or of all. */
  statesOf(node: string | undefined): State[] {
    const states = new Set<State>()
    for (const [name, role] of this.nodes) {
      if (node !== undefined && name !== node && this.nodes.has(node)) continue
      for (const state of this.#statesOf(name, role)) states.add(state)
    }
    return [...states]
  }

  *#statesOf(name: string, { host, isLeaving, isUp }: StorageRole): Iterable<State> {
    if (!isUp()) yield 'opening'
    if (isLeaving()) yield 'leaving'
    if (this.disk(name).isFull) yield 'disk full'
    if (this.disk(name).working > 0) yield 'checkpoint'
    if (this.network.isCutOff(name)) yield 'cut off'
    for (const method of this.asked.get(`sim://${name}`) ?? []) {
      const state = STATE_OF[method]
      if (state) yield state
    }
    for (const { leader } of host.replicas()) {
      yield leader ? 'leading' : 'following'
      if (leader && leader.waitingBytes > 0) yield 'appending'
    }
    for (const { value } of this.metadata.list('tables/')) {
      const { globalIndexes, resharding } = JSON.parse(value) as TableRecord
      if (globalIndexes.some(({ backfilling }) => backfilling)) yield 'backfilling'
      if (resharding) yield resharding.phase
    }
    for (const { value } of this.metadata.list(PARTITIONS)) if (parsePartition(value).move) yield 'moving'
    const isPrepared = (replica: Replica) => [...storeOf(replica).tables.get('prepared').rows()].length > 0
    if (host.replicas().some(isPrepared)) yield 'prepared'
  }

  close(): void {
    for (const name of [...this.nodes.keys()]) this.killNode(name, 'end of the process')
    rmSync(this.#folder, { recursive: true, force: true })
  }

  #born(name: string): Process {
    const skew = (this.#skews.get(name) ?? 0) + (this.options.region?.clockOffsetMs ?? 0)
    const process = new Process(name, this.time, this.random(1000 + this.#births++), skew)
    process.revision = this.options.upgrade?.revisionOf(name) ?? PROTOCOL
    return process
  }

  #endedItself(name: string, process: Process, error: Error, again: () => void): void {
    if (process.isDead) return
    this.trace.note(`${name} ends by itself: ${error.message}`)
    this.killNode(name, 'end of the process')
    this.killServer(name)
    this.time.after(AGAIN_MS, again)
  }
}
