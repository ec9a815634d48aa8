/**
 * Runs a publisher for every shard that this node leads. After a split or merge, a shard waits until its parents are
 * fully published, which keeps each item's changes in order (INV-S4).
 */

import { Periodic } from '../../../base/periodic.ts'
import type { Streams } from '../../../cluster/router/streams.ts'
import type { Realm } from '../../../cluster/state/records.ts'
import type { StreamRecord } from '../../../cluster/state/table-streams.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import { PUBLISHED } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import { isRetired, parentsOf, type Shard, shardsOf } from '../shards.ts'
import { Positions } from './positions.ts'
import { type PublishedLeader, Publisher, type PublisherDeps } from './publisher.ts'
import { channelOf } from './subjects.ts'

export type PublishersDeps = Omit<PublisherDeps, 'region' | 'published'> & {
  metadata: Metadata
  streams: Pick<Streams, 'list'>
  leader(partition: string): PublishedLeader | undefined
  realm: Pick<Realm, 'region'>
  /** The prefix of streams and subjects. */
  prefix: string
}

const INTERVAL_MS = 500

export class Publishers {
  /** Changes published since the process began, by qualified table name. */
  readonly published = new Map<string, number>()
  readonly #deps: PublishersDeps
  /** By partition, then by the stream's label. */
  readonly #publishers = new Map<string, Map<string, Publisher>>()
  /** The retired shards that are fully published. */
  readonly #complete = new WatchedMap(PUBLISHED, () => true)
  readonly #positions: Positions
  readonly #periodic: Periodic

  constructor(deps: PublishersDeps) {
    this.#deps = deps
    this.#positions = new Positions(deps.metadata, deps.clock)
    const failed = (err: Error) => deps.logger.debug({ err }, 'cannot save the publishing progress; retrying')
    this.#periodic = new Periodic(deps.clock, INTERVAL_MS, () => this.#reconcile(), failed)
  }

  async start(): Promise<void> {
    await this.#complete.start(this.#deps.metadata)
    await this.#positions.start(this.#deps.metadata)
    this.#periodic.start()
    this.#periodic.runAfter(0)
  }

  /** Saves the positions, because the cluster may stay down until all messages on the bus have expired. */
  async stop(): Promise<void> {
    this.#periodic.stop()
    this.#complete.stop()
    for (const publisher of this.#all()) publisher.stop()
    this.#positions.stop()
    await this.#positions.save(this.#reached()).catch(() => {})
  }

  /** Returns the sequence number below which no change of the partition awaits publishing. */
  until(partition: string): bigint {
    const publishers = this.#publishers.get(partition)
    if (!publishers) return 0n
    let least = 2n ** 63n - 1n
    for (const { from, isFinished } of publishers.values()) if (!isFinished && from < least) least = from
    return least
  }

  /** Returns the age of each table's oldest unpublished change, in milliseconds. */
  lags(): Map<string, number> {
    const now = this.#deps.clock.now()
    const lags = new Map<string, number>()
    for (const { table, waitingSince } of this.#all())
      lags.set(table, Math.max(lags.get(table) ?? 0, waitingSince === undefined ? 0 : now - waitingSince))
    return lags
  }

  /** Returns the lag of a partition that this node leads, or undefined if it has no stream. */
  lag(partition: string): number | undefined {
    const publishers = this.#publishers.get(partition)
    if (!publishers) return undefined
    const now = this.#deps.clock.now()
    return Math.max(...[...publishers.values()].map(({ waitingSince = now }) => Math.max(0, now - waitingSince)))
  }

  *#all(): Iterable<Publisher> {
    for (const publishers of this.#publishers.values()) yield* publishers.values()
  }

  /** Returns the first unpublished change of each shard. */
  #reached(): Map<string, bigint> {
    const reached = new Map<string, bigint>()
    for (const [partition, publishers] of this.#publishers)
      for (const [label, { from }] of publishers) reached.set(`${partition}/${label}`, from)
    return reached
  }

  async #reconcile(): Promise<void> {
    const seen = new Set<string>()
    const known = new Set<string>()
    const complete: string[] = []
    for (const stream of this.#deps.streams.list()) {
      const shards = shardsOf(stream)
      for (const shard of shards) {
        const name = nameOf(stream, shard)
        known.add(name)
        const leader = this.#deps.leader(shard.partition)
        if (!leader?.leads) continue
        seen.add(name)
        const isNext = parentsOf(stream, shard, shards).every(parent => this.#complete.has(nameOf(stream, parent)))
        if (!isNext) continue
        const { isFinished } = this.#ensurePublisher(stream, shard, leader)
        if (isFinished && isRetired(stream, shard) && !this.#complete.has(name)) complete.push(name)
      }
    }
    this.#stopOthers(seen)
    const over = [...this.#complete.keys()].filter(name => !known.has(name))
    const puts = complete.map(name => ({ key: PUBLISHED + name, value: '{}' }))
    const deletes = over.map(name => PUBLISHED + name)
    if (puts.length + deletes.length > 0) await this.#deps.metadata.commit({ guards: [], puts, deletes })
    if (!this.#positions.isDue) return
    await this.#positions.save(this.#reached())
    await this.#positions.forgetAllBut(known)
  }

  /** Stops the publishers of all shards that are not in `seen`. */
  #stopOthers(seen: Set<string>): void {
    for (const [partition, publishers] of this.#publishers) {
      for (const [label, publisher] of publishers) {
        if (seen.has(`${partition}/${label}`)) continue
        publisher.stop()
        publishers.delete(label)
      }
      if (publishers.size === 0) this.#publishers.delete(partition)
    }
  }

  #ensurePublisher(stream: StreamRecord, shard: Shard, leader: PublishedLeader): Publisher {
    let publishers = this.#publishers.get(shard.partition)
    if (!publishers) this.#publishers.set(shard.partition, (publishers = new Map()))
    const known = publishers.get(stream.label)
    if (known?.leader === leader) return known
    known?.stop()
    const { realm, prefix } = this.#deps
    const name = qualifiedName(stream.table)
    const published = (changes: number) => void this.published.set(name, (this.published.get(name) ?? 0) + changes)
    const channel = channelOf(prefix, stream.table, shard.id)
    const deps = { ...this.#deps, region: realm.region, published }
    const from = this.#positions.of(nameOf(stream, shard))
    const publisher = new Publisher(deps, leader, { stream, shard, channel, from })
    publishers.set(stream.label, publisher)
    return publisher
  }
}

function nameOf({ label }: StreamRecord, { partition }: Shard): string {
  return `${partition}/${label}`
}
