/**
 * Runs a publisher for every shard that this node leads. After a split or merge, a shard waits until its parents are
 * fully published, which keeps each item's changes in order (INV-S4).
 */

import { isRetired } from '../../../cluster/consumers/lineage.ts'
import { Supervisor } from '../../../cluster/jobs/supervisor.ts'
import type { Streams } from '../../../cluster/router/streams.ts'
import type { Realm } from '../../../cluster/state/records.ts'
import type { StreamRecord } from '../../../cluster/state/tables/table-streams.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import { PUBLISHED } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import { parentShards, type Shard, shardsOf } from '../shards.ts'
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

type LedShard = { stream: StreamRecord; shard: Shard; parents: Shard[]; leader: PublishedLeader }

const INTERVAL_MS = 500

export class Publishers {
  /** Changes published since the process began, by qualified table name. */
  readonly published = new Map<string, number>()
  readonly #deps: PublishersDeps
  readonly #supervisor: Supervisor<Publisher>
  #byPartition = new Map<string, Publisher[]>()
  /** The retired shards that are fully published. */
  readonly #complete = new WatchedMap(PUBLISHED, () => true)
  readonly #positions: Positions

  constructor(deps: PublishersDeps) {
    this.#deps = deps
    this.#positions = new Positions(deps.metadata, deps.clock)
    this.#supervisor = new Supervisor(deps, {
      intervalMs: INTERVAL_MS,
      round: () => this.#reconcile(),
      onError: err => deps.logger.debug({ err }, 'cannot save the publishing progress; retrying'),
      end: publisher => publisher.stop(),
    })
  }

  async start(): Promise<void> {
    await this.#complete.start(this.#deps.metadata)
    await this.#positions.start(this.#deps.metadata)
    await this.#supervisor.start()
    this.#deps.clock.after(0, this.#supervisor.poll)
  }

  /** Saves the positions, because the cluster may stay down until all messages on the bus have expired. */
  async stop(): Promise<void> {
    const reached = this.#reached()
    // A round that is waiting for the metadata must not delay the stop.
    void this.#supervisor.stop()
    this.#complete.stop()
    this.#positions.stop()
    // The next publisher finds its place from the last message on NATS, so a checkpoint may lag.
    await this.#positions.save(reached).catch(() => {})
  }

  /** Returns the sequence number below which no change of the partition awaits publishing. */
  until(partition: string): bigint {
    const publishers = this.#byPartition.get(partition)
    if (!publishers) return 0n
    let least = 2n ** 63n - 1n
    for (const { from, isFinished } of publishers) if (!isFinished && from < least) least = from
    return least
  }

  /** Returns the age of each table's oldest unpublished change, in milliseconds. */
  lags(): Map<string, number> {
    const now = this.#deps.clock.now()
    const lags = new Map<string, number>()
    for (const { table, waitingSince } of this.#supervisor.runs.values())
      lags.set(table, Math.max(lags.get(table) ?? 0, waitingSince === undefined ? 0 : now - waitingSince))
    return lags
  }

  /** Returns the lag of a partition that this node leads, or undefined if it has no stream. */
  lag(partition: string): number | undefined {
    const publishers = this.#byPartition.get(partition)
    if (!publishers) return undefined
    const now = this.#deps.clock.now()
    return Math.max(...publishers.map(({ waitingSince = now }) => Math.max(0, now - waitingSince)))
  }

  /** Returns the stream on the bus of a partition that this node leads. */
  streamOf(partition: string): string | undefined {
    return this.#byPartition.get(partition)?.[0]?.stream
  }

  publishesTo(stream: string): boolean {
    return this.#supervisor.runs.values().some(publisher => publisher.stream === stream)
  }

  /** Returns the first unpublished change of each shard. */
  #reached(): Map<string, bigint> {
    return new Map([...this.#supervisor.runs].map(([name, { from }]) => [name, from]))
  }

  async #reconcile(): Promise<void> {
    const { runs } = this.#supervisor
    const led = new Map<string, LedShard>()
    const known = new Set<string>()
    for (const stream of this.#deps.streams.list()) {
      const shards = shardsOf(stream)
      for (const shard of shards) {
        const name = nameOf(stream, shard)
        known.add(name)
        const leader = this.#deps.leader(shard.partition)
        if (leader?.leads) led.set(name, { stream, shard, parents: parentShards(stream, shard, shards), leader })
      }
    }
    for (const [name, task] of this.#supervisor.assign(led, (run, { leader }) => run.leader === leader))
      if (task.parents.every(parent => this.#complete.has(nameOf(task.stream, parent))))
        runs.set(name, this.#begin(task))
    this.#byPartition = Map.groupBy(runs.values(), ({ partition }) => partition)
    const isComplete = (name: string, { stream, shard }: LedShard) =>
      runs.get(name)?.isFinished && isRetired(stream.table, shard.partition) && !this.#complete.has(name)
    const over = [...this.#complete.keys()].filter(name => !known.has(name))
    const puts = [...led]
      .filter(entry => isComplete(...entry))
      .map(([name]) => ({ key: PUBLISHED + name, value: '{}' }))
    const deletes = over.map(name => PUBLISHED + name)
    if (puts.length + deletes.length > 0) await this.#deps.metadata.commit({ guards: [], puts, deletes })
    if (!this.#positions.isDue) return
    await this.#positions.save(this.#reached())
    await this.#positions.forgetAllBut(known)
  }

  #begin({ stream, shard, leader }: LedShard): Publisher {
    const { realm, prefix } = this.#deps
    const name = qualifiedName(stream.table)
    const published = (changes: number) => void this.published.set(name, (this.published.get(name) ?? 0) + changes)
    const channel = channelOf(prefix, stream.table, shard.id)
    const deps = { ...this.#deps, region: realm.region, published }
    const from = this.#positions.of(nameOf(stream, shard))
    return new Publisher(deps, leader, { stream, shard, channel, from })
  }
}

function nameOf({ label }: StreamRecord, { partition }: Shard): string {
  return `${partition}/${label}`
}
