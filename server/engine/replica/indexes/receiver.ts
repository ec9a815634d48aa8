/**
 * Receives rows on the leader of an index partition, or of a successor in a split or merge.
 *
 * INV-R4  The source's position is logged together with its rows, so no entry is received twice.
 */
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { TableSchema } from '../../../data/model/schema.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { Effect } from '../../partition/entry.ts'
import { imageEffect } from '../../partition/evaluate.ts'
import { expiryOf } from '../../partition/expiry.ts'
import type { StoreReader } from '../../store/reader.ts'
import type { Image } from '../../store/rows.ts'
import type { Applier } from '../applier.ts'
import { NotLeading } from '../errors.ts'
import { PendingRows } from '../pending.ts'
import type { AppendPipeline } from '../pipeline.ts'
import type { FeedRow } from './rows.ts'

export type IndexReceiverDeps = {
  reader: StoreReader
  applier: Applier
  pipeline: AppendPipeline
  /** Whether a sealing schema was proposed, after which no rows are accepted. */
  sealed(): boolean
  /** Returns the table of the last proposed schema. */
  table(): TableSchema
}

export class IndexReceiver {
  readonly #deps: IndexReceiverDeps
  /** The last proposal for each source. */
  readonly #last = new Map<string, Promise<unknown>>()
  /** Rows that are proposed and not applied. */
  readonly #pending = new PendingRows()
  #feeds = 0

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
    const { reader, pipeline } = this.#deps
    // Only the source changes its rows, so the store is current once its last call is applied. Calls from successive
    // leaders of the source can overlap; this loop lets them through one at a time.
    for (let last: Promise<unknown> | undefined; last !== this.#last.get(source); ) {
      last = this.#last.get(source)
      await last
    }
    this.#check(source)
    if (position <= reader.consumed(source)) return
    const effects = this.#effects(rows)
    const feed = ++this.#feeds
    for (const { key, image } of effects) this.#pending.set(key as Buffer, image, feed)
    const applied = pipeline.propose({ kind: 'feed', source, position, effects })
    this.#last.set(source, applied)
    await applied.finally(() => this.#pending.release(feed))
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
