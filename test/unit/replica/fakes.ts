/** Controllable fakes of a leader's dependencies. */

import { randomUUID } from 'node:crypto'
import type { Clock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import type { Scheduler } from '../../../server/base/scheduler/scheduler.ts'
import { untraced } from '../../../server/base/tracer.ts'
import type { Item } from '../../../server/data/model/item.ts'
import type { EntryBody } from '../../../server/engine/partition/entry.ts'
import type { PartitionSchema } from '../../../server/engine/partition/schema.ts'
import type { FeedRow, IndexPartitions } from '../../../server/engine/replica/indexes/rows.ts'
import { Leader } from '../../../server/engine/replica/leader.ts'
import { Applier } from '../../../server/engine/replica/log/applier.ts'
import type { Peers } from '../../../server/engine/replica/transactions/peers.ts'
import { ReplicaVectors } from '../../../server/engine/replica/vectors/replica-vectors.ts'
import type { Store } from '../../../server/engine/store/store.ts'
import type { LoggedEntry, PartitionLog, Position } from '../../../server/ports/log/log.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import type { Lease } from '../../../server/ports/metadata/metadata.ts'
import { memoryStore } from '../../helpers/stores.ts'
import { turnClock } from '../../helpers/turn-clock.ts'
import { PLAIN, partitionSchema } from '../partition/fixtures.ts'

/** No deadline of this clock passes because the machine is busy. */
export const clock: Clock = turnClock

/** A participant would ask its peers about an overdue prepare. With this clock, none becomes overdue. */
export const neverOverdue: Clock = { ...clock, monotonic: () => 0 }

type HeldAppend = { bytes: Uint8Array; expected: Position; resolve: () => void; reject: (error: Error) => void }

/** A log whose appends can be held up, and then let through or lost. */
export class GatedLog implements PartitionLog {
  depth = 4
  isSilent = false
  readonly inner: PartitionLog
  #open = true
  #held: HeldAppend[] = []

  constructor(inner: PartitionLog) {
    this.inner = inner
  }

  get held(): number {
    return this.#held.length
  }

  close(): void {
    this.#open = false
  }

  /** Releases the first `count` held appends. Without a count, it opens the gate. */
  async pass(count?: number): Promise<void> {
    if (count === undefined) this.#open = true
    for (const { bytes, expected, resolve, reject } of this.#held.splice(0, count ?? this.#held.length))
      this.inner.append(bytes, expected).then(resolve, reject)
    await settled()
  }

  /** The held appends fail. */
  async lose(error: Error): Promise<void> {
    for (const { reject } of this.#held.splice(0)) reject(error)
    await settled()
  }

  append(bytes: Uint8Array, expected: Position): Promise<void> {
    if (this.#open) return this.inner.append(bytes, expected)
    return new Promise((resolve, reject) => this.#held.push({ bytes, expected, resolve, reject }))
  }

  end = () => this.inner.end()
  start = () => this.inner.start()
  read = (after: Position, maxBytes: number): Promise<LoggedEntry[]> => this.inner.read(after, maxBytes)
  trim = (upTo: Position) => this.inner.trim(upTo)
  refresh = () => this.inner.refresh()
  resume = (end: Position) => this.inner.resume(end)
  wait = (after: Position, signal?: AbortSignal) => this.inner.wait(after, signal)
}

type Fed = { position: Position; rows: FeedRow[] }

/** Index partitions that record the rows they receive, and can be down or slow. */
export class NotedIndexes implements IndexPartitions {
  readonly positions = new Map<string, Position>()
  /** The received calls by partition. */
  readonly feeds = new Map<string, Fed[]>()
  away = false
  slow: Promise<void> | undefined

  async consumed(partition: string): Promise<Position> {
    if (this.away) throw new Error('away')
    return this.positions.get(partition) ?? 0
  }

  async feed(partition: string, _source: string, position: Position, rows: FeedRow[]): Promise<void> {
    await this.slow
    if (this.away) throw new Error('away')
    if (position <= (this.positions.get(partition) ?? 0)) return
    this.positions.set(partition, position)
    this.feeds.set(partition, [...(this.feeds.get(partition) ?? []), { position, rows }])
  }

  /** Returns the partition's resulting rows by key. */
  rows(partition: string): Map<string, Item> {
    const rows = new Map<string, Item>()
    for (const { key, image } of (this.feeds.get(partition) ?? []).flatMap(({ rows }) => rows)) {
      if (image) rows.set(key.toString('hex'), JSON.parse(image.json))
      else rows.delete(key.toString('hex'))
    }
    return rows
  }
}

/** The peers of a partition that has none. */
export const alone: Peers = {
  outcome: async () => {
    throw new Error('away')
  },
  holds: async () => {
    throw new Error('away')
  },
  token: async () => {
    throw new Error('away')
  },
}

/** A lease that does not run out. */
export const endless = { validUntil: () => Number.POSITIVE_INFINITY }

export type LedPartition = {
  leader: Leader
  log: GatedLog
  store: Store
  applier: Applier
  indexes: NotedIndexes
  failures: Error[]
}

type LeadOptions = Partial<Pick<LedPartition, 'log' | 'store' | 'indexes'>> & {
  schema?: PartitionSchema
  clock?: Clock
  scheduler?: Scheduler
  peers?: Peers
  lease?: Pick<Lease, 'validUntil'>
  partition?: string
  timeFloor?(): Promise<number>
}

/** Starts a leader on an in-memory partition and gives it a schema. */
export async function lead(options: LeadOptions = {}): Promise<LedPartition> {
  const partition = options.partition ?? randomUUID()
  const log = options.log ?? new GatedLog(await new MemoryLogStore().open(partition, 0))
  const store = options.store ?? memoryStore(partition)
  const indexes = options.indexes ?? new NotedIndexes()
  const applier = new Applier(store)
  while (applier.state.position < log.end()) await applier.replayNext(await log.read(applier.state.position, 1e9))
  const failures: Error[] = []
  const peers = options.peers ?? alone
  const shared = { clock: options.clock ?? clock, tracer: untraced, logger: silent }
  const lease = options.lease ?? endless
  const vectors = new ReplicaVectors({ partition: 'source', store, applier, checkReadable() {}, ...shared })
  const { scheduler, timeFloor } = options
  const deps = { store, log, applier, vectors, lease, indexes, peers, scheduler, timeFloor, ...shared }
  const leader = await Leader.begin(options.partition ?? 'source', 'node', deps, error => failures.push(error))
  await leader.adopt(options.schema ?? partitionSchema(PLAIN))
  return { leader, log, store, applier, indexes, failures }
}

/** Resolves when pending callbacks have run. */
export function settled(): Promise<void> {
  return new Promise(resolve => setImmediate(() => setImmediate(resolve)))
}

export type Outcome = 'pending' | 'done' | Error

/** Exposes the current state of a promise. */
export function watch(promise: Promise<unknown>): { outcome: Outcome } {
  const watched: { outcome: Outcome } = { outcome: 'pending' }
  promise.then(
    () => (watched.outcome = 'done'),
    error => (watched.outcome = error),
  )
  return watched
}

export const epoch: EntryBody = { kind: 'epoch', node: 'node' }
