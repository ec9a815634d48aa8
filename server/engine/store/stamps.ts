/**
 * The rows that only a global table has: the stamp of each item and deletion, and the outbox, which lists the keys that
 * this region has written.
 */
import type { Later, Priority } from './engines/engine.ts'
import { following } from './ranges.ts'
import type { Stamp } from './rows.ts'
import type { StoreParts } from './store-parts.ts'
import type { Rows } from './tables/definitions.ts'
import type { Bounds } from './tables/ordering.ts'
import type { Remembered, Tables } from './tables/tables.ts'

/** An item that was written before its table became global has no stamp. */
export type StampedKey = { key: Buffer; stamp: Stamp | undefined }

/** The keys that one entry wrote at `time`. Keys are numbered from 1, and `first` is the number of the first one. */
export type OutboxRow = { first: number; time: number; keys: Buffer[] }

/** Selects the tombstones and the outbox rows that are older than these times, in epoch milliseconds. */
export type Obsolete = { tombstonesBefore: number; outboxBefore: number }

/** One entry removes at most this many rows from each table, so that requests are not delayed. */
const COLLECT_ROWS = 200

/** The name of the setting that is true from the first stamp on. */
export const STAMPS_SETTING = 'stamps'

/** The times of the oldest rows that may be removed. */
type OldestTimes = { tombstone: number; outbox: number }

export function hasStamps(tables: Tables): boolean {
  return tables.settings.get(STAMPS_SETTING) === true
}

/** The newest row of the outbox always stays, because the next one continues its numbers. */
function removableOutbox(tables: Tables): Bounds {
  return { to: [tables.get('outbox').count.last] }
}

/** Runs `use` when the rows that `StampWriter.collect` examines are in memory. Errors: those of `Loader`. */
export function withOldest<T>(
  tables: Tables,
  priority: Priority,
  use: (tombstones: () => Generator<Rows['stamp']>, outbox: () => Generator<Rows['outbox']>) => T,
): Later<T> {
  const amount = { rows: COLLECT_ROWS }
  const withOutbox = (tombstones: () => Generator<Rows['stamp']>) =>
    tables.get('outbox').load({}, amount, outbox => use(tombstones, outbox), priority)
  return tables.get('stamp').index.load({}, amount, withOutbox, priority) as Later<T>
}

export class StampReader {
  readonly #parts: StoreParts
  readonly #oldest: Remembered<OldestTimes>

  constructor(parts: StoreParts) {
    const { tables } = parts
    this.#parts = parts
    this.#oldest = tables.remember(['stamp', 'outbox'], () =>
      hasStamps(tables)
        ? this.#timesOf(tables.get('stamp').index.rows(), tables.get('outbox').rows())
        : this.#timesOf([], []),
    )
  }

  /** Call this within `Items.with`. */
  get(key: Uint8Array): Stamp | undefined {
    const { tables } = this.#parts
    const row = hasStamps(tables) ? tables.get('stamp').get(key) : undefined
    return row && stampOf(row)
  }

  /** Lists the items and tombstones from `from` up to `until`, which is `to` unless there are more than `limit`. */
  async list(from: Buffer, to: Buffer, limit: number): Promise<{ keys: StampedKey[]; until: Buffer }> {
    const { tables, loader } = this.#parts
    const items = tables.items()
    const extent = items.extentOf({ from, to }, limit, Number.POSITIVE_INFINITY)
    const loaded = await loader.span(extent, 'background', rows => rows)
    const [itemKeys, stampRows] = await tables
      .get('stamp')
      .load({ from: [from], to: [to] }, { rows: limit }, stamps => {
        const keys = items.items(loaded()).map(({ at }) => items.itemKey(at))
        return [keys.take(limit).toArray(), stamps().take(limit).toArray()] as const
      })
    const ends = [itemKeys, stampRows.map(([key]) => key)].flatMap(keys =>
      keys.length === limit ? following(keys.at(-1)!) : [],
    )
    const until = [to, ...ends].sort(Buffer.compare)[0]!
    const stamps = new Map<string, Stamp | undefined>(itemKeys.map(key => [nameOf(key), undefined]))
    for (const row of stampRows)
      if (row[3] !== null || stamps.has(nameOf(row[0]))) stamps.set(nameOf(row[0]), stampOf(row))
    const end = nameOf(until)
    const names = [...stamps.keys()].filter(name => name < end).sort()
    return { keys: names.map(name => ({ key: Buffer.from(name, 'latin1'), stamp: stamps.get(name) })), until }
  }

  /** Returns the number of the last key in the outbox, or 0. */
  head(): number {
    return this.#parts.tables.get('outbox').count.last
  }

  /** Returns the rows with about `limit` keys after the number `after`. Errors: those of `Loader`. */
  async outbox(after: number, limit: number): Promise<OutboxRow[]> {
    if (after >= this.head()) return []
    return this.#parts.tables.get('outbox').load({ after: [after] }, { rows: limit }, rows => {
      const found: OutboxRow[] = []
      for (const [last, time, packed] of rows()) {
        const keys = unpackKeys(Buffer.from(packed))
        found.push({ first: last - keys.length + 1, time, keys })
        if (last >= after + limit) break
      }
      return found
    })
  }

  /** Whether `StampWriter.collect` would remove anything. Errors: those of `Loader`. */
  async has({ tombstonesBefore, outboxBefore }: Obsolete): Promise<boolean> {
    const { tables } = this.#parts
    if (!hasStamps(tables)) return false
    const isDue = ({ tombstone, outbox }: OldestTimes) => tombstone < tombstonesBefore || outbox < outboxBefore
    if (this.#oldest.isKnown()) return isDue(this.#oldest.get())
    return withOldest(tables, 'background', (tombstones, outbox) => {
      this.#oldest.set(this.#timesOf(tombstones(), outbox()))
      return isDue(this.#oldest.get())
    })
  }

  /** Tombstones behind a whole page of foreign ones wait for the cleanup. */
  #timesOf(tombstones: Iterable<Rows['stamp']>, outbox: Iterable<Rows['outbox']>): OldestTimes {
    const { own } = this.#parts.tables
    const page = Iterator.from(tombstones).take(COLLECT_ROWS)
    const tombstone = page.find(([key]) => own.has(key))
    const rows = Iterator.from(outbox).take(COLLECT_ROWS)
    const times = rows.filter(([last]) => last < this.head()).map(([, time]) => time)
    return { tombstone: tombstone?.[3] ?? Number.POSITIVE_INFINITY, outbox: Math.min(...times) }
  }
}

/** Only apply uses it. */
export class StampWriter {
  readonly #tables: Tables

  constructor({ tables }: StoreParts) {
    this.#tables = tables
  }

  /** This reads the old stamp, which may be a tombstone. */
  set(key: Uint8Array, { time, origin, deletedAt }: Stamp): void {
    const stamps = this.#tables.get('stamp')
    if (!hasStamps(this.#tables)) this.#tables.settings.set(STAMPS_SETTING, true)
    stamps.remove(key)
    stamps.put([key, time, origin, deletedAt ?? null])
  }

  /** Appends the keys that this region has written at `time`. */
  offer(keys: Uint8Array[], time: number): void {
    const outbox = this.#tables.get('outbox')
    outbox.put([outbox.count.last + keys.length, time, packKeys(keys)])
  }

  collect({ tombstonesBefore, outboxBefore }: Obsolete): void {
    if (!hasStamps(this.#tables)) return
    const [stamps, outbox] = [this.#tables.get('stamp'), this.#tables.get('outbox')]
    const tombstones = stamps.index.rows({ to: [tombstonesBefore] }).filter(([key]) => this.#tables.own.has(key))
    for (const row of tombstones.take(COLLECT_ROWS).toArray()) stamps.delete(row)
    const oldest = outbox.rows(removableOutbox(this.#tables)).take(COLLECT_ROWS).toArray()
    for (const row of oldest.slice(0, oldest.findLastIndex(([, time]) => time < outboxBefore) + 1)) outbox.delete(row)
  }

  clear(): void {
    if (hasStamps(this.#tables)) for (const name of ['stamp', 'outbox'] as const) this.#tables.get(name).clear()
  }
}

function stampOf([, time, origin, deletedAt]: Rows['stamp']): Stamp {
  return deletedAt === null ? { time, origin } : { time, origin, deletedAt }
}

/** These names have the order of their keys. */
function nameOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1')
}

/** Each key follows its length, which takes two bytes. */
function packKeys(keys: Uint8Array[]): Buffer {
  const packed = Buffer.allocUnsafe(keys.reduce((sum, { length }) => sum + 2 + length, 0))
  let at = 0
  for (const key of keys) {
    packed.set(key, packed.writeUInt16BE(key.length, at))
    at += 2 + key.length
  }
  return packed
}

function unpackKeys(packed: Buffer): Buffer[] {
  const keys: Buffer[] = []
  for (let at = 0; at < packed.length; at += 2 + keys.at(-1)!.length)
    keys.push(packed.subarray(at + 2, at + 2 + packed.readUInt16BE(at)))
  return keys
}
