/**
 * Modelled storage nodes. They follow the real records: they copy, lead, fork and clean up partitions that have only a size
 * and a request rate, and answer the controller's questions about them.
 */
import { reserveOf } from '../../server/base/files/filesystem.ts'
import type { NodeSpace } from '../../server/cluster/state/detached-stores.ts'
import { PROTOCOL } from '../../server/cluster/state/protocol.ts'
import {
  DEFAULT_POOL,
  holdersOf,
  type LeaderRecord,
  leaderKey,
  type NodeRecord,
  nodeKey,
  type PartitionRecord,
  parsePartition,
} from '../../server/cluster/state/records.ts'
import type { ReplicaReport } from '../../server/cluster/state/reports/replica-reports.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import type { PartitionStatistics } from '../../server/engine/replica/load/statistics.ts'
import { FORMAT } from '../../server/engine/store/format.ts'
import { PARTITIONS, TABLES } from '../../server/ports/metadata/keys.ts'
import type { Commit } from '../../server/ports/metadata/metadata.ts'
import { WatchedMap } from '../../server/ports/metadata/watched-map.ts'
import type { Etcd } from './etcd.ts'
import { COST, ITEM_BYTES, quantilesOf, type Range, shareOfItems, shareOfRequests, type Traffic } from './traffic.ts'

export const NODES = 'nodes'
/** The bytes per second for a node's copies, sent and received together: by its disk, and by a scheduler above `busy`. */
const COPY_RATE = { disk: 125e6, busy: 0.6, yielding: 25e6, urgentAfterMs: 300_000 }
/** The bytes of a parent that a node cleans up in a second. Nodes that share two slow cores reach half of it. */
const CLEANUP_RATE = 1e9 / 154
/** The time from the end of a copy until the node begins its next one, which is about a round of the rebalancer. */
const NEXT_COPY_MS = 3000
/** The nodes' changes reach the watchers in batches of this many keys. */
const BATCH = 500
/** A retired parent keeps its client tokens for this long. */
const RETIRED_MS = 600_000
/** Slower partitions are not split by their requests, so their quantiles need not be computed. */
const QUANTILES_FROM = 500

/** The files that a node's children share with their parent. Until they are gone, the rewritten part takes space twice. */
type Cleanup = { bytes: number; done: number }
/** A replica is being copied while it has `copy`. */
type Replica = {
  partition: Partition
  node: Node
  cleanup?: Cleanup
  copy?: { received: number; ms: number; earlyMs: number }
}

export type Partition = {
  record: PartitionRecord
  range: Range
  /** The partition's share of the table's items, and its requests per second. */
  share: number
  rate: number
  requests: number
  serves: boolean
  replicas: Replica[]
  leader?: Node
  progress: Omit<LeaderRecord, 'node' | 'lease'>
}

export type Node = {
  record: NodeRecord
  replicas: Set<Replica>
  cleanups: Cleanup[]
  usedBytes: number
  /** For each copy that has ended within the last step, the rest of that step. The node's next copies may use it. */
  spareMs: number[]
  /** The requests per second that it leads, and the share of its thread that all requests would need. */
  rate: number
  demand: number
  requests: number
}

export class Nodes {
  readonly live = new Map<string, Node>()
  readonly partitions = new Map<string, Partition>()
  readonly volumeBytes: number
  tableBytes = 0
  traffic: Traffic = { rate: 0, writes: 0 }
  readonly totals = { copies: 0, copiedBytes: 0, transfers: 0 }
  /** The milliseconds until the next copy ends at its present speed. */
  nextCopyMs = Number.POSITIVE_INFINITY
  readonly #etcd: Etcd
  readonly #records = new WatchedMap(PARTITIONS, ({ value }) => parsePartition(value))
  readonly #tables = new WatchedMap<TableRecord>(TABLES)
  /** The partitions whose record has changed, or whose node has died. */
  readonly #changed = new Set<string>()
  #followed: { table?: TableRecord; traffic?: Traffic } = {}
  /** The changes of the current step. */
  readonly #commit: Required<Commit> = { guards: [], puts: [], deletes: [] }
  #added = 0

  constructor(etcd: Etcd, volumeBytes: number) {
    this.#etcd = etcd
    this.volumeBytes = volumeBytes
  }

  get table(): TableRecord | undefined {
    return this.#tables.values().next().value
  }

  async start(): Promise<void> {
    const metadata = this.#etcd.viewOf(NODES)
    await this.#tables.start(metadata)
    await this.#records.start(metadata, changes => {
      for (const { name } of changes) this.#changed.add(name)
    })
  }

  add(zone: string): void {
    const node = `node-${++this.#added}`
    const record: NodeRecord = { node, zone, pool: DEFAULT_POOL, role: 'storage', format: FORMAT, protocol: PROTOCOL }
    this.live.set(node, {
      record,
      replicas: new Set(),
      cleanups: [],
      spareMs: [],
      usedBytes: 0,
      rate: 0,
      demand: 0,
      requests: 0,
    })
    this.#etcd.commit(NODES, { guards: [], puts: [{ key: nodeKey(node), value: JSON.stringify(record) }] })
  }

  /** The node never returns. */
  kill(node: Node): void {
    this.live.delete(node.record.node)
    this.#commit.deletes.push(nodeKey(node.record.node))
    for (const { partition } of node.replicas) this.#changed.add(partition.record.id)
  }

  /** Reacts to the records, and lets the time pass. `now` is the time at the end, in epoch milliseconds. */
  step(ms: number, now: number): void {
    const { table } = this
    if (table) {
      this.#followRecords(table)
      this.#followTable(table, now)
    }
    this.#measure()
    this.#serve(ms / 1000)
    this.#copy(ms)
    for (const node of this.live.values()) cleanUp(node, (CLEANUP_RATE * ms) / 1000)
    const { puts, deletes } = this.#commit
    while (deletes.length > 0) this.#etcd.commit(NODES, { guards: [], deletes: deletes.splice(0, BATCH) })
    while (puts.length > 0) this.#etcd.commit(NODES, { guards: [], puts: puts.splice(0, BATCH) })
  }

  reportsOf(name: string): ReplicaReport[] {
    const node = this.live.get(name)!
    const [{ room }, busy] = [this.spaceOf(name), Math.min(1, node.demand)]
    return Array.from(node.replicas, ({ partition, cleanup, copy }): ReplicaReport => {
      const state = copy ? 'opening' : partition.leader === node ? 'leading' : 'following'
      const keptBytes = Math.round(partition.share * this.tableBytes)
      const hasDeadRows = !copy && isPending(cleanup)
      const bytes = copy ? 0 : hasDeadRows ? Math.max(keptBytes, cleanup!.bytes) : keptBytes
      const { id } = partition.record
      return {
        partition: id,
        state,
        applied: 0,
        end: 0,
        bytes,
        room,
        busy,
        received: copy?.received,
        hasDeadRows,
        keptBytes,
      }
    })
  }

  spaceOf(name: string): NodeSpace {
    const { volumeBytes } = this
    return { room: Math.max(0, volumeBytes - reserveOf(volumeBytes) - this.live.get(name)!.usedBytes), volumeBytes }
  }

  statisticsOf({ share, range, rate, requests, leader }: Partition): PartitionStatistics {
    const bytes = Math.round(share * this.tableBytes)
    const quantiles = rate > QUANTILES_FROM ? quantilesOf(range, this.traffic) : undefined
    const heat = { requests, quantiles, middle: quantiles?.[quantiles.length >> 1] }
    const process = { busy: Math.min(1, leader!.demand), volumeBytes: this.volumeBytes, requests: leader!.requests }
    return { items: bytes / ITEM_BYTES, bytes, local: {}, heat, canFork: true, process }
  }

  /** A saturated node serves the same share of each partition's requests. */
  #serve(seconds: number): void {
    for (const partition of this.partitions.values()) {
      const { leader, rate } = partition
      if (!leader) continue
      const served = (rate * seconds) / Math.max(1, leader.demand)
      partition.requests += served
      leader.requests += served
      if (this.traffic.grows) this.tableBytes += served * this.traffic.writes * ITEM_BYTES
    }
  }

  /** The copies of a node share its rate equally. */
  #copy(ms: number): void {
    const copies = this.#copies()
    const counts = new Map<Node, number>()
    for (const { ends } of copies) for (const node of ends) counts.set(node, (counts.get(node) ?? 0) + 1)
    for (const node of this.live.values()) node.spareMs = []
    this.nextCopyMs = Number.POSITIVE_INFINITY
    for (const { replica, source, ends } of copies) {
      const { partition, node } = replica
      const copy = replica.copy!
      const isUrgent = partition.record.move?.why === 'repair' || copy.ms > COPY_RATE.urgentAfterMs
      const rateOf = ({ demand }: Node) => (demand > COPY_RATE.busy && !isUrgent ? COPY_RATE.yielding : COPY_RATE.disk)
      const rate = Math.min(...ends.map(end => rateOf(end) / counts.get(end)!))
      const bytes = isPending(source.cleanup) ? source.cleanup!.bytes : partition.share * this.tableBytes
      copy.received += (rate * (ms + copy.earlyMs)) / 1000
      copy.ms += ms + copy.earlyMs
      copy.earlyMs = 0
      this.nextCopyMs = Math.min(this.nextCopyMs, Math.max(0, (1000 * (bytes - copy.received)) / rate))
      if (copy.received < bytes) continue
      node.spareMs.push(Math.max(0, Math.min(ms, (1000 * (copy.received - bytes)) / rate) - NEXT_COPY_MS))
      replica.copy = undefined
      this.totals.copies += 1
      this.totals.copiedBytes += bytes
      if (isPending(source.cleanup)) node.cleanups.push((replica.cleanup = { bytes, done: 0 }))
    }
  }

  #copies(): { replica: Replica; source: Replica; ends: Node[] }[] {
    const copies = []
    for (const { replicas, record } of this.partitions.values())
      for (const replica of replicas) {
        if (!replica.copy) continue
        const open = replicas.filter(({ copy }) => !copy)
        const source = open.find(({ node }) => node.record.node === record.move?.source) ?? open[0]
        if (source) copies.push({ replica, source, ends: [replica.node, source.node] })
      }
    return copies
  }

  #followRecords(table: TableRecord): void {
    let ranges: Map<string, Range> | undefined
    for (const id of this.#changed) {
      const record = this.#records.get(id)
      if (record && !this.partitions.has(id)) {
        ranges ??= new Map([...table.partitions, ...(table.resharding?.children ?? [])].map(slice => [slice.id, slice]))
        this.#create(record, ranges.get(id)!, table)
      }
      const partition = this.partitions.get(id)
      if (!partition) continue
      this.#place(partition, record ? holdersOf(record) : [])
      if (record) this.#lead(Object.assign(partition, { record }))
      else {
        this.partitions.delete(id)
        this.#commit.deletes.push(leaderKey(id))
      }
    }
    this.#changed.clear()
  }

  /** A child begins with a clone on each node that has its parent's store, and a new table with empty stores. */
  #create(record: PartitionRecord, range: Range, table: TableRecord): void {
    const progress = { epoch: 1, schemaVersion: table.schemaVersion ?? 0, built: [], closed: false }
    const traffic = { share: shareOfItems(range), rate: 0, requests: 0, serves: false }
    const partition: Partition = { record, range, ...traffic, replicas: [], progress }
    const parents = table.resharding?.parents.map(id => this.partitions.get(id)!)
    const parent = parents?.find(other => other.range.from < range.to && range.from < other.range.to)
    for (const node of record.replicas.flatMap(name => this.live.get(name) ?? [])) {
      const original = parent?.replicas.find(replica => replica.node === node && !replica.copy)
      if (parent && !original) continue
      if (original && !isPending(original.cleanup))
        node.cleanups.push((original.cleanup = { bytes: parent!.share * this.tableBytes, done: 0 }))
      addReplica({ partition, node, cleanup: original?.cleanup })
    }
    this.partitions.set(record.id, partition)
    this.#followed = {}
  }

  #place(partition: Partition, holders: string[]): void {
    const nodes = holders.flatMap(name => this.live.get(name) ?? [])
    for (const replica of partition.replicas) if (!nodes.includes(replica.node)) replica.node.replicas.delete(replica)
    partition.replicas = partition.replicas.filter(({ node }) => nodes.includes(node))
    for (const node of nodes)
      if (!partition.replicas.some(replica => replica.node === node)) {
        addReplica({ partition, node, copy: { received: 0, ms: 0, earlyMs: node.spareMs.pop() ?? 0 } })
      }
  }

  #lead(partition: Partition): void {
    const { record, replicas, leader } = partition
    const isOpen = (name: string | undefined) => replicas.some(({ node, copy }) => node.record.node === name && !copy)
    const next = this.live.get([record.lead?.node, leader?.record.node, ...record.replicas].find(isOpen) ?? '')
    if (next === leader) return
    if (record.lead) this.totals.transfers += 1
    partition.leader = next
    if (!next) return void this.#commit.deletes.push(leaderKey(record.id))
    // A leader takes its key, and then reports that it is ready.
    this.#report(partition, {})
    this.#report(partition, {})
  }

  /** The parents and children of a split take each of its steps at once. */
  #followTable(table: TableRecord, now: number): void {
    for (const { id, since } of table.retired ?? []) {
      const partition = this.partitions.get(id)!
      if (now - since >= RETIRED_MS && !partition.progress.closed) this.#report(partition, { closed: true })
    }
    if (this.#followed.table === table && this.#followed.traffic === this.traffic) return
    this.#followed = { table, traffic: this.traffic }
    for (const partition of this.partitions.values()) Object.assign(partition, { serves: false, rate: 0 })
    for (const slice of table.partitions) {
      const partition = this.partitions.get(slice.id)
      if (!partition) continue
      partition.serves = true
      partition.rate = this.traffic.rate * shareOfRequests(slice, this.traffic)
    }
    const { resharding, schemaVersion = 0 } = table
    for (const { id } of resharding?.children ?? []) this.#reportOnce(id, { isReady: true })
    if (!resharding || resharding.phase === 'making') return
    const sealed = resharding.phase === 'sealing' ? { position: 1 } : undefined
    for (const id of resharding.parents) this.#reportOnce(id, { schemaVersion, built: [resharding.id], sealed })
  }

  #reportOnce(id: string, news: Partial<Partition['progress']>): void {
    const partition = this.partitions.get(id)!
    if (JSON.stringify({ ...partition.progress, ...news }) !== JSON.stringify(partition.progress))
      this.#report(partition, news)
  }

  #report(partition: Partition, news: Partial<Partition['progress']>): void {
    const { leader, record } = partition
    Object.assign(partition.progress, news)
    const value = JSON.stringify({ node: leader?.record.node, lease: '7587891234567890123', ...partition.progress })
    if (leader) this.#commit.puts.push({ key: leaderKey(record.id), value })
  }

  #measure(): void {
    const { writes } = this.traffic
    const [led, followed] = [(1 - writes) * COST.read + writes * COST.write, writes * COST.followedWrite]
    for (const node of this.live.values()) {
      Object.assign(node, { rate: 0, demand: 0, usedBytes: node.cleanups.reduce((sum, { done }) => sum + done, 0) })
      for (const { partition, copy } of node.replicas) {
        const { leader, rate, share, serves } = partition
        node.usedBytes += copy ? copy.received : serves ? share * this.tableBytes : 0
        if (leader === node) node.rate += rate
        if (!copy) node.demand += rate * (leader === node ? led : followed)
      }
    }
  }
}

function addReplica(replica: Replica): void {
  replica.partition.replicas.push(replica)
  replica.node.replicas.add(replica)
}

function isPending(cleanup: Cleanup | undefined): boolean {
  return cleanup !== undefined && cleanup.done < cleanup.bytes
}

/** A node cleans up after one split at a time. */
function cleanUp(node: Node, bytes: number): void {
  let left = bytes
  for (const cleanup of node.cleanups) {
    const needed = cleanup.bytes - cleanup.done
    cleanup.done = left >= needed ? cleanup.bytes : cleanup.done + left
    left = Math.max(0, left - needed)
  }
  node.cleanups = node.cleanups.filter(isPending)
}
