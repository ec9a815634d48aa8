/** Finds the leaders and replicas of partitions, in this process or on other nodes, from the metadata. */

import type { Clock } from '../../base/clock.ts'
import { LEADERS, NODES, PARTITIONS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import type { DetachedStores } from '../state/detached-stores.ts'
import { Impairments } from '../state/health/impairments.ts'
import type { LeaderHost, Leaders, PartitionReader, WaitProbe, WholeLeader } from '../state/leaders.ts'
import { type LeaderRecord, type NodeRecord, parseNode, parsePartition } from '../state/records.ts'
import type { RpcCaller } from './client.ts'
import { remoteHost, remoteLeader, remoteReader } from './leader.ts'
import { remoteDetachedStores } from './node-client.ts'
import { OutrunNodes } from './outrun-nodes.ts'
import { processAddress } from './process-preface.ts'

export type PartitionDirectoryDeps = {
  metadata: Metadata
  client: RpcCaller
  clock: Clock
  /** The zone of this process. Eventually consistent reads prefer a replica in it. */
  zone: string
  leaderWaitMs?: number
  /** Finds the partitions that this process leads. */
  here: { leader(partition: string): WholeLeader | undefined }
}

type Remote<T> = { address: string; there: T }

export class PartitionDirectory implements Leaders {
  readonly #deps: PartitionDirectoryDeps
  readonly #nodes = new WatchedMap<NodeRecord>(NODES, ({ value }) => parseNode(value))
  /** The leading node, by partition. */
  readonly #leading = new WatchedMap<LeaderRecord>(LEADERS)
  /** The leaders that other nodes have named and that the metadata does not show yet. */
  readonly #hints = new Map<string, string>()
  /** The nodes with a replica, by partition. */
  readonly #holding = new WatchedMap(PARTITIONS, ({ value }) => parsePartition(value).replicas)
  readonly #leaders = new Map<string, Remote<WholeLeader>>()
  readonly #readers = new Map<string, Remote<PartitionReader>>()
  /** The processes that lead partitions, by address. */
  readonly #hosts = new Map<string, LeaderHost>()
  readonly #outrun: OutrunNodes
  readonly #impairments = new Impairments()

  constructor(deps: PartitionDirectoryDeps) {
    this.#deps = deps
    this.#outrun = new OutrunNodes(deps.clock)
  }

  get waitMs(): number | undefined {
    return this.#deps.leaderWaitMs
  }

  /** The running storage nodes, by name. */
  get nodes(): ReadonlyMap<string, NodeRecord> {
    return this.#nodes
  }

  /** The nodes with a replica, by partition. */
  get replicas(): ReadonlyMap<string, string[]> {
    return this.#holding
  }

  async start(): Promise<void> {
    const { metadata } = this.#deps
    await this.#nodes.start(metadata, changes => this.#nodesChanged(changes))
    await this.#impairments.start(metadata)
    await this.#leading.start(metadata, changes => {
      for (const { name, value } of changes) if (!value || isReady(value)) this.#hints.delete(name)
    })
    await this.#holding.start(metadata, changes => {
      for (const { name, value } of changes) if (!value) this.#forget(name)
    })
  }

  stop(): void {
    for (const map of [this.#nodes, this.#impairments, this.#leading, this.#holding]) map.stop()
  }

  /** Returns the RPC address of a storage node, or undefined if it is down. */
  addressOf(node: string): string | undefined {
    return this.#nodes.get(node)?.address
  }

  find(partition: string): WholeLeader | undefined {
    const here = this.#deps.here.leader(partition)
    if (here) return here
    const address = this.#leaderAddress(partition)
    return address === undefined
      ? undefined
      : remote(this.#leaders, partition, address, this.#deps.client, remoteLeader)
  }

  lastAnswering(): WaitProbe | undefined {
    return this.#deps.client.lastAnswering
  }

  hostOf(partition: string): LeaderHost | undefined {
    const address = this.#leaderAddress(partition)
    if (address === undefined) return undefined
    if (!this.#hosts.has(address)) this.#hosts.set(address, remoteHost(this.#deps.client, address))
    return this.#hosts.get(address)
  }

  /** Returns a replica in this zone if the leader is in another zone, and any replica if the leader is missing or avoided. */
  reader(partition: string): PartitionReader | undefined {
    const { zone, client } = this.#deps
    const leading = this.#leaderOf(partition)
    const leader = leading === undefined || this.#isAvoided(leading) ? undefined : this.#nodes.get(leading)
    if (leader?.zone === zone) return undefined
    let elsewhere: string | undefined
    for (const node of this.#holding.get(partition) ?? []) {
      const address = this.#readableAt(node)
      if (address === undefined) continue
      if (this.#nodes.get(node)!.zone === zone) return remote(this.#readers, partition, address, client, remoteReader)
      if (!leader) elsewhere ??= address
    }
    return elsewhere === undefined ? undefined : remote(this.#readers, partition, elsewhere, client, remoteReader)
  }

  followers(partition: string): PartitionReader[] {
    const others = (this.#holding.get(partition) ?? []).filter(node => node !== this.#leaderOf(partition))
    const addresses = others.flatMap(node => this.#readableAt(node) ?? [])
    return addresses.map(address => remoteReader(this.#deps.client, address, partition))
  }

  outrun(partition: string, reader: PartitionReader | undefined, since: number): void {
    const node = reader ? this.#nodeOf(partition, reader) : this.#leaderOf(partition)
    if (node !== undefined) this.#outrun.note(node, since)
  }

  detachedOn(node: string): DetachedStores {
    return remoteDetachedStores(this.#deps.client, node, name => this.addressOf(name))
  }

  hint(partition: string, node: string | undefined): void {
    if (node === undefined) this.#hints.delete(partition)
    else this.#hints.set(partition, node)
  }

  /** Returns the address of a node, unless the node is down, silent or avoided. */
  #readableAt(node: string): string | undefined {
    const address = this.addressOf(node)
    return address === undefined || this.#deps.client.isSlow(address) || this.#isAvoided(node) ? undefined : address
  }

  #isAvoided(node: string): boolean {
    return this.#outrun.isAvoided(node) || this.#impairments.isSick(node)
  }

  /** Returns undefined if the partition has got another reader in the meantime. */
  #nodeOf(partition: string, reader: PartitionReader): string | undefined {
    const known = this.#readers.get(partition)
    if (known?.there !== reader) return undefined
    return this.#holding.get(partition)?.find(node => this.addressOf(node) === known.address)
  }

  /** Prefers the process that leads. The node's main process relays the calls if that one cannot be reached. */
  #leaderAddress(partition: string): string | undefined {
    const address = this.addressOf(this.#leaderOf(partition) ?? '')
    const process = this.#leading.get(partition)?.process
    if (address === undefined || process === undefined || this.#hints.has(partition)) return address
    const direct = processAddress(address, process)
    return this.#deps.client.isSlow(direct) ? address : direct
  }

  #leaderOf(partition: string): string | undefined {
    const record = this.#leading.get(partition)
    return this.#hints.get(partition) ?? (record && isReady(record) ? record.node : undefined)
  }

  #nodesChanged(changes: { value: NodeRecord | undefined; previous: NodeRecord | undefined }[]): void {
    this.#hosts.clear()
    for (const { value, previous } of changes)
      if (!value && previous?.address) this.#deps.client.suspect?.(previous.address)
  }

  #forget(partition: string): void {
    this.#leaders.delete(partition)
    this.#hints.delete(partition)
    this.#readers.delete(partition)
  }
}

function isReady({ epoch }: LeaderRecord): boolean {
  return epoch > 0
}

/** Returns the cached proxy of a partition, or a new one if its address has changed. */
function remote<T>(
  known: Map<string, Remote<T>>,
  partition: string,
  address: string,
  client: RpcCaller,
  make: (client: RpcCaller, address: string, partition: string) => T,
): T {
  let remote = known.get(partition)
  if (remote?.address !== address) known.set(partition, (remote = { address, there: make(client, address, partition) }))
  return remote.there
}
