/**
 * Deletes expired items on the leader with ordinary log entries. Each item is checked again first: it stays if its
 * expiry time has changed or a transaction has locked it.
 */

import { abortedWhen, type Signal } from '../../../base/async/signal.ts'
import { type Clock, isConfirmed, passedTime } from '../../../base/clock.ts'
import type { PageSize, StepResult } from '../../../base/scheduler/job.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import { type BackfillState, EXPIRIES } from '../../partition/apply.ts'
import { imageEffect } from '../../partition/evaluate.ts'
import { expired, expiryOf } from '../../partition/expiry.ts'
import { expiryStamp } from '../../partition/versions.ts'
import type { KeyedPage } from '../../store/items.ts'
import type { Expiry, Image } from '../../store/rows.ts'
import { type Backfill, type BackfillDeps, type BackfillPage, backfill } from '../backfill/backfill.ts'
import type { Locks } from '../transactions/locks.ts'

/** In a global table, an item's writer deletes it. The other regions wait this long, and then do so too. */
const OTHER_REGION_SECONDS = 60

/** The backfill reads a row here, and the replicas store only its key and time. */
const ROW_COST = 2

/** A page ends after items with this much JSON, because the expired items can be much larger than the average. */
const PAGE_JSON = 4 * 1024 * 1024

const NO_KEY = Buffer.alloc(0)

/** A sweep deletes the items that expire before `before`. The partition had `items` items when it began. */
type Sweep = { after: Expiry; before: number; items: number }

export type ExpiryDeps = BackfillDeps & {
  locks: Locks
  clock: Clock
  /** Resolves when the index senders have room for more rows. */
  room(): Promise<void> | undefined
  signal: Signal
}

export class Expiries {
  readonly #deps: ExpiryDeps
  /** This is set between the pages of a sweep. */
  #sweep: Sweep | undefined

  constructor(deps: ExpiryDeps) {
    this.#deps = deps
  }

  /** Whether a sweep might delete anything. This needs no access to the store. */
  get mayBeDue(): boolean {
    if (!this.#maySweep()) return false
    const { from, before } = expired(passedTime(this.#deps.clock))
    return this.#deps.store.expiries.mayBeDue(from, before)
  }

  /** Whether items arrive faster than the current sweep deletes them. */
  get isBehind(): boolean {
    return this.#sweep !== undefined && this.#deps.applier.state.items > this.#sweep.items
  }

  /** Deletes the next page of expired items, and reports their number to `deleted`. Errors: NotLeading; Throttled. */
  async sweep(size: PageSize, deleted: (items: number) => void): Promise<StepResult> {
    const { store, applier, batches, clock, room } = this.#deps
    const { items, bytes } = applier.state
    const { from, before } = expired(passedTime(clock))
    const sweep = this.#sweep ?? { after: { expires: from, key: NO_KEY }, before, items }
    this.#sweep = undefined
    if (!this.#maySweep()) return { more: false }
    // The index does not know the sizes of the items, so their average stands in. Estimated totals can be negative.
    const limit = Math.min(size.limit, Math.ceil((size.maxBytes * (Math.abs(items) + 1)) / (Math.abs(bytes) + 1)))
    const { items: due, next } = await store.expiries.due(sweep.after, sweep.before, limit)
    if (due.length === 0 && !next) return { more: false }
    await store.items.beforeChanging(due.map(({ key }) => key))
    if (!this.#maySweep()) return { more: false }
    const { numbers, last = next } = this.#deletePage(due)
    if (numbers.length > 0) await batches.after(numbers.at(-1), () => deleted(numbers.length))
    await room()
    if (last) this.#sweep = { ...sweep, after: last }
    return { more: this.#sweep !== undefined }
  }

  #maySweep(): boolean {
    const { batches, signal, clock } = this.#deps
    if (!isConfirmed(clock)) return false
    return (
      !signal.aborted && batches.acceptsChanges && batches.table.timeToLive !== undefined && !batches.throttle(false)
    )
  }

  /** Returns the numbers of the deleting batches, and the last item that it has handled if it ends early. */
  #deletePage(due: Expiry[]): { numbers: number[]; last?: Expiry } {
    const { batches } = this.#deps
    const numbers: number[] = []
    let characters = 0
    for (const expiry of due) {
      const key = expiry.key as Buffer
      const image = batches.current(key, batches.pending(key)).image()
      const number = this.#delete(key, image)
      if (number !== undefined) numbers.push(number)
      characters += image?.json.length ?? 0
      if (characters > PAGE_JSON) return { numbers, last: expiry }
    }
    return { numbers }
  }

  /** @returns the number of the batch that deletes the item; undefined if it stays */
  #delete(key: Buffer, image: Image | undefined): number | undefined {
    const { batches, locks, clock } = this.#deps
    // INV-S3: the item is deleted only if it is unlocked and still expired after all earlier writes.
    if (locks.holder(key)) return undefined
    const expires = image && expiryOf(parseJson<Item>(image.json), batches.table.timeToLive!)
    const { from, before } = expired(passedTime(clock))
    if (expires === undefined || expires < from || expires >= before) return undefined
    const member = batches.table.replica
    const stamp = member && batches.stamp(key)
    if (stamp?.origin && stamp.origin !== member!.id && expires >= before - OTHER_REGION_SECONDS) return undefined
    const effect = imageEffect(batches.table, key, image, undefined)
    if (member) effect.stamp = expiryStamp(stamp, member.id)
    if (effect.recorded) effect.recorded = 'service'
    return batches.add(effect)
  }

  /** Backfills the expiry index for items written before TTL was enabled. Later writes carry their own expiry time. */
  async build(): Promise<void> {
    const { store, applier, batches, pipeline, signal } = this.#deps
    const { schema } = applier
    // The children of a fork continue from their parent's cursor when they have taken over.
    if (schema?.table.timeToLive === undefined || schema.filling || (schema.fork && schema.handing)) return
    const { cursor, done } = store.reader.document<BackfillState>(EXPIRIES) ?? {}
    if (done) return
    const work: Backfill<Expiry> = {
      name: 'ttl-backfill',
      rowCost: ROW_COST,
      after: cursor === undefined ? undefined : Buffer.from(cursor, 'base64'),
      // The adoption of a newer schema calls this method again.
      signal: abortedWhen(() => signal.aborted || schema.version !== batches.schemaVersion),
      load: range => store.items.scanWithKeys(range).then(read => () => this.#expiriesOf(read())),
      log: ({ rows, cursor }) => pipeline.propose({ kind: 'expiries', rows, cursor }),
    }
    await backfill(work, this.#deps)
  }

  #expiriesOf({ keys, rows: applied, cut, bytes }: KeyedPage): BackfillPage<Expiry> {
    const { batches } = this.#deps
    const rows: Expiry[] = []
    for (const [at, key] of keys.entries()) {
      const image = batches.latest(key, applied[at]!)
      const expires = image && expiryOf(parseJson<Item>(image.json), batches.table.timeToLive!)
      if (expires !== undefined) rows.push({ key, expires })
    }
    return { rows, cursor: cut ? keys.at(-1) : undefined, read: { items: keys.length, bytes } }
  }
}
