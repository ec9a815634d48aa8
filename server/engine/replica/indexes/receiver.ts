/**
 * Receives rows on the leader of an index partition, or of a successor in a split or merge. The calls that arrive while
 * the log is busy share the next entry, so the number of appends does not grow with the number of sources.
 *
 * INV-R4  The source's position is logged together with its rows, so no entry is received twice.
 */
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { TableSchema } from '../../../data/model/schema.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { Effect, SourcePosition } from '../../partition/entry.ts'
import { imageEffect } from '../../partition/evaluate.ts'
import { expiryOf } from '../../partition/expiry.ts'
import type { StoreReader } from '../../store/reader.ts'
import type { Image } from '../../store/rows.ts'
import { NotLeading } from '../errors.ts'
import type { Applier } from '../log/applier.ts'
import { PendingRows } from '../writes/pending.ts'
import type { AppendPipeline } from '../writes/pipeline.ts'
import { bytesOfRows, FEED_BYTES, type FeedRow } from './rows.ts'

export type IndexReceiverDeps = {
  reader: StoreReader
  applier: Applier
  pipeline: AppendPipeline
  /** Whether a sealing schema was proposed, after which no rows are accepted. */
  sealed(): boolean
  /** Returns the table of the last proposed schema. */
  table(): TableSchema
}

type Call = { source: string; position: Position; rows: FeedRow[]; resolve(): void; reject(error: unknown): void }

export class IndexReceiver {
  readonly #deps: IndexReceiverDeps
  /** The call of each source that is waiting or proposed. */
  readonly #running = new Map<string, Promise<void>>()
  /** The calls that are not proposed yet, in the order of their arrival. */
  readonly #waiting: Call[] = []
  /** Rows that are proposed and not applied. */
  readonly #pending = new PendingRows()
  #feeds = 0
  #inFlight = 0

  constructor(deps: IndexReceiverDeps) {
    this.#deps = deps
  }

  /** Returns the last position received from `source`. Errors: NotLeading. */
  consumed(source: string): Position {
    this.#check(source)
    return this.#deps.reader.consumed(source)
  }

  /** Resolves when the rows are applied. Errors: NotLeading. */
  async feed(source: string, position: Position, rows: FeedRow[]): Promise<void> {
    // Only the source changes its rows, so the store is current once its last call is applied. Calls from successive
    // leaders of the source can overlap; this loop lets them through one at a time.
    while (this.#running.has(source)) await this.#running.get(source)
    this.#check(source)
    if (position <= this.#deps.reader.consumed(source)) return
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const applied = promise.finally(() => this.#running.delete(source))
    this.#running.set(source, applied)
    this.#waiting.push({ source, position, rows, resolve, reject })
    this.#flush()
    await applied
  }

  /** Proposes the waiting calls, as far as the log takes more appends. */
  #flush(): void {
    while (this.#waiting.length > 0 && this.#inFlight < this.#deps.pipeline.depth)
      void this.#log(this.#waiting.splice(0, countForEntry(this.#waiting)))
  }

  /** Logs the calls as one entry, and answers them. */
  async #log(calls: Call[]): Promise<void> {
    const feed = ++this.#feeds
    this.#inFlight += 1
    try {
      await this.#propose(calls, feed)
      for (const { resolve } of calls) resolve()
    } catch (error) {
      // The partition is sealed, or this leader has ended. The calls that still wait were never proposed.
      for (const { reject } of calls) reject(error)
      for (const { reject } of this.#waiting.splice(0)) reject(new NotLeading((error as Error).message))
    }
    this.#pending.release(feed)
    this.#inFlight -= 1
    if (this.#waiting.length > 0) this.#flush()
  }

  /** The rows are evaluated only now, because a schema may have been proposed while they waited. */
  #propose(calls: Call[], feed: number): Promise<Position> {
    for (const { source } of calls) this.#check(source)
    const effects = this.#effects(calls.flatMap(({ rows }) => rows))
    for (const { key, image } of effects) this.#pending.set(key as Buffer, image, feed)
    const { source, position } = calls[0]!
    const others = calls.slice(1).map((call): SourcePosition => [call.source, call.position])
    return this.#deps.pipeline.propose({ kind: 'feed', source, position, effects, ...(others[0] && { others }) })
  }

  /** Returns a row's image after all proposals, given the store's image `applied`. */
  latest(key: Buffer, applied: Image | undefined): Image | undefined {
    const pending = this.#pending.get(key)
    return pending ? pending.image : applied
  }

  /** Throws NotLeading if this partition is sealed, or must first be filled by its predecessors. */
  #check(source: string): void {
    const { applier, sealed } = this.#deps
    if (sealed()) throw new NotLeading('other partitions have taken over')
    const { sources } = applier.schema ?? {}
    if (sources && !sources.includes(source)) throw new NotLeading('the partition is still being filled')
  }

  #effects(rows: FeedRow[]): Effect[] {
    const last = new Map<string, FeedRow>()
    for (const row of rows) {
      const name = row.key.toString('latin1')
      // A backfill that began before the table became global repeats items without their stamps.
      const stamp = row.stamp ?? last.get(name)?.stamp
      last.set(name, stamp === row.stamp ? row : { ...row, stamp })
    }
    const effects: Effect[] = []
    for (const row of last.values()) {
      const before = this.#deps.reader.sizeOf(row.key)
      if (row.image || row.stamp || before !== undefined) effects.push(this.#effect(row, before))
    }
    return effects
  }

  /** A successor derives local index rows and expiry times from its items. Global indexes already have theirs. */
  #effect({ key, image, stamp }: FeedRow, before: number | undefined): Effect {
    const { reader, applier } = this.#deps
    const { table, filling } = applier.schema ?? {}
    const effect: Effect = { key, image, before, local: [], global: [] }
    if (stamp) effect.stamp = stamp
    const hasLocal = filling && table!.indexes.some(({ kind }) => kind === 'LOCAL')
    if (hasLocal) effect.local = imageEffect(table!, key, reader.get(key), image).local
    const timeToLive = filling && this.#deps.table().timeToLive
    if (timeToLive) effect.expires = (image && expiryOf(parseJson<Item>(image.json), timeToLive)) ?? null
    return effect
  }
}

/** Returns how many of the first calls fit into one entry. A call is never divided. */
function countForEntry(calls: Call[]): number {
  let bytes = 0
  const excess = calls.findIndex(({ rows }) => (bytes += bytesOfRows(rows)) > FEED_BYTES)
  return excess < 0 ? calls.length : Math.max(1, excess)
}
