/**
 * Deletes expired items on the leader with ordinary log entries. Each item is checked again first: it stays if its
 * expiry time has changed or a transaction has locked it.
 */

import { type Clock, sleep } from '../../../base/clock.ts'
import type { Signal } from '../../../base/signal.ts'
import { rowKey } from '../../../data/codec/key.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import { type BackfillState, EXPIRIES } from '../../partition/apply.ts'
import { imageEffect } from '../../partition/evaluate.ts'
import { expired, expiryOf } from '../../partition/expiry.ts'
import { expiryStamp } from '../../partition/versions.ts'
import type { Expiry, Page } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import type { Applier } from '../applier.ts'
import type { Batches } from '../batches.ts'
import { pageAfter } from '../indexes/backfill.ts'
import type { AppendPipeline } from '../pipeline.ts'
import type { Locks } from '../transactions/locks.ts'

/** The sweep pauses after this many deletions, and longer while there are writes, so that requests are not delayed. */
const SWEEP_ROWS = 50
const PAUSE_MS = 5
const BUSY_PAUSE_MS = 25

/** In a global table, an item's writer deletes it. The other regions wait this long, and then do so too. */
const OTHER_REGION_SECONDS = 60

const NO_KEY = Buffer.alloc(0)

export type ExpiryDeps = {
  store: Store
  applier: Applier
  pipeline: AppendPipeline
  batches: Batches
  locks: Locks
  clock: Clock
  /** Resolves when the index senders have room for more rows. */
  room(): Promise<void> | undefined
  signal: Signal
}

export class Expiries {
  readonly #deps: ExpiryDeps

  constructor(deps: ExpiryDeps) {
    this.#deps = deps
  }

  /** Whether a sweep might delete anything. This needs no access to the file. */
  get mayBeDue(): boolean {
    if (!this.#maySweep()) return false
    const { from, before } = expired(this.#deps.clock.now())
    return this.#deps.store.expiries.mayBeDue(from, before)
  }

  /** Deletes all expired items and reports the size of each batch to `deleted`. @throws NotLeading */
  async sweep(deleted: (items: number) => void): Promise<void> {
    const { store, batches, clock, room } = this.#deps
    const { from, before } = expired(clock.now())
    for (let after: Expiry = { expires: from, key: NO_KEY }; this.#maySweep(); ) {
      const due = await store.expiries.due(after, before, SWEEP_ROWS)
      if (due.length === 0) return
      await store.items.beforeChanging(due.map(({ key }) => key))
      if (!this.#maySweep()) return
      const isBusy = batches.waitingBytes > 0
      const numbers = due.flatMap(({ key }) => this.#delete(key as Buffer) ?? [])
      if (numbers.length > 0) await batches.after(numbers.at(-1), () => deleted(numbers.length))
      after = due.at(-1)!
      await sleep(clock, isBusy ? BUSY_PAUSE_MS : PAUSE_MS)
      await room()
    }
  }

  #maySweep(): boolean {
    const { batches, signal } = this.#deps
    return (
      !signal.aborted && batches.schemaVersion > 0 && batches.table.timeToLive !== undefined && !batches.throttle(false)
    )
  }

  /** @returns the number of the batch that deletes the item; undefined if it stays */
  #delete(key: Buffer): number | undefined {
    const { batches, locks, clock } = this.#deps
    // INV-S3: the item is deleted only if it is unlocked and still expired after all earlier writes.
    if (locks.holder(key)) return undefined
    const image = batches.current(key, batches.pending(key)).image()
    const expires = image && expiryOf(parseJson<Item>(image.json), batches.table.timeToLive!)
    const { from, before } = expired(clock.now())
    if (expires === undefined || expires < from || expires >= before) return undefined
    const member = batches.table.replica
    const stamp = member && batches.stamp(key)
    if (stamp?.origin && stamp.origin !== member!.id && expires >= before - OTHER_REGION_SECONDS) return undefined
    const effect = imageEffect(batches.table, key, image, undefined)
    if (member) effect.stamp = expiryStamp(stamp, member.id)
    if (effect.recorded) effect.recorded = 'service'
    return batches.add(effect)
  }

  /**
   * Backfills the expiry index for items written before TTL was enabled. Later writes carry their own expiry time. The
   * cursor is logged with each page, so a new leader resumes the backfill.
   */
  async build(): Promise<void> {
    const { store, applier, pipeline, batches, clock, signal } = this.#deps
    while (!signal.aborted) {
      const schema = applier.schema
      // If a newer schema is pending, its adoption calls this method again.
      if (!schema || schema.version !== batches.schemaVersion || schema.table.timeToLive === undefined) return
      const { done, cursor } = store.reader.document<BackfillState>(EXPIRIES) ?? {}
      if (done) return
      const read = await store.items.scan(pageAfter(cursor))
      if (signal.aborted || schema.version !== batches.schemaVersion) continue
      // There must be no await until the page is proposed, or its stale rows could overwrite a newer write.
      batches.proposeAll()
      await pipeline.propose({ kind: 'expiries', ...this.#expiriesOf(read()) })
      await sleep(clock, 1)
    }
  }

  #expiriesOf(page: Page): { rows: Expiry[]; cursor: Buffer | undefined } {
    const { batches } = this.#deps
    const { key: keys, timeToLive } = batches.table
    const rows: Expiry[] = []
    let last: Buffer | undefined
    for (const applied of page.rows) {
      last = rowKey(keys, parseJson<Item>(applied.json))
      const image = batches.latest(last, applied)
      const expires = image && expiryOf(parseJson<Item>(image.json), timeToLive!)
      if (expires !== undefined) rows.push({ key: last, expires })
    }
    return { rows, cursor: page.cut ? last : undefined }
  }
}
