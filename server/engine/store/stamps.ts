/**
 * The rows that only a global table has: the stamp of each item and deletion, and the outbox, which lists the keys that
 * this region has written. Both tables are created with the first stamp.
 */
import type { Connection, Remembered } from './connection.ts'
import type { FileParts } from './file-parts.ts'
import type { Layout } from './layout/layout.ts'
import type { Loader } from './loading/loader.ts'
import type { Query } from './loading/query-methods.ts'
import { following } from './ranges.ts'
import type { ReadTransaction } from './read-transaction.ts'
import type { Stamp } from './rows.ts'

/** An item that was written before its table became global has no stamp. */
export type StampedKey = { key: Buffer; stamp: Stamp | undefined }

/** The keys that one entry wrote at `time`. Keys are numbered from 1, and `first` is the number of the first one. */
export type OutboxRow = { first: number; time: number; keys: Buffer[] }

/** Selects the tombstones and the outbox rows that are older than these times, in epoch milliseconds. */
export type Obsolete = { tombstonesBefore: number; outboxBefore: number }

/** One entry removes at most this many rows from each table, so that requests are not delayed. */
const COLLECT_ROWS = 200

type StampColumns = [time: number, origin: string, deletedAt: number | null]

const OLD_TOMBSTONES = `SELECT key FROM stamp WHERE deleted_at < ? ORDER BY deleted_at, key LIMIT ${COLLECT_ROWS}`
/** The newest row always stays, because the next one continues its numbers. */
const OLD_OUTBOX = `SELECT max(last) FROM (SELECT last, time FROM outbox ORDER BY last LIMIT ${COLLECT_ROWS})
  WHERE time < ? AND last < (SELECT max(last) FROM outbox)`

const OLDEST_TIMES = `SELECT (SELECT min(deleted_at) FROM stamp WHERE deleted_at IS NOT NULL),
  (SELECT min(time) FROM (SELECT last, time FROM outbox ORDER BY last LIMIT ${COLLECT_ROWS})
    WHERE last < (SELECT max(last) FROM outbox))`

/** The times of the oldest rows that may be removed. */
type OldestTimes = [tombstone: number | null, outbox: number | null]

/** Returns the queries that read the pages which `StampWriter.collect` changes. */
export function obsoleteRows({ tombstonesBefore, outboxBefore }: Obsolete): Query[] {
  return [
    [`SELECT time FROM stamp WHERE key IN (${OLD_TOMBSTONES})`, tombstonesBefore],
    [OLD_OUTBOX, outboxBefore],
  ]
}

export class StampReader {
  readonly #database: Connection
  readonly #layout: Layout
  readonly #loader: Loader
  readonly #readTransaction: ReadTransaction
  readonly #get: string
  readonly #head: Remembered<number>
  readonly #oldest: Remembered<OldestTimes>

  constructor({ connection, layout, loader, readTransaction }: FileParts) {
    this.#database = connection
    this.#layout = layout
    this.#loader = loader
    this.#readTransaction = readTransaction
    this.#get = `SELECT time, origin, deleted_at FROM stamp WHERE key = ? AND ${layout.intact('stamp')}`
    this.#head = connection.remember(() =>
      layout.hasStamps ? this.#all<[number]>('SELECT ifnull(max(last), 0) FROM outbox')[0]![0] : 0,
    )
    this.#oldest = connection.remember(() =>
      layout.hasStamps ? this.#all<OldestTimes>(OLDEST_TIMES)[0]! : [null, null],
    )
  }

  /** Call this within `Items.with`. */
  get(key: Uint8Array): Stamp | undefined {
    if (!this.#layout.hasStamps) return undefined
    this.#readTransaction.begin()
    const row = this.#database.arrays(this.#get).get(key) as StampColumns | undefined
    return row && stampOf(row)
  }

  /** Lists the items and tombstones from `from` up to `until`, which is `to` unless there are more than `limit`. */
  async list(from: Buffer, to: Buffer, limit: number): Promise<{ keys: StampedKey[]; until: Buffer }> {
    const items = this.#layout.rows(undefined)
    const range = `key >= ? AND key < ? ORDER BY key LIMIT ${limit}`
    const itemSql = `SELECT key, ${items.keyChecksum} ${items.fromKeys} ${range}`
    const stampSql = (intact: string) => `SELECT key, time, origin, deleted_at FROM stamp WHERE ${intact} AND ${range}`
    const loaded = this.#layout.hasStamps ? [itemSql, stampSql('1')] : [itemSql]
    await this.#loader.background({ queries: loaded.map(sql => [sql, from, to]) })

    this.#readTransaction.begin()
    const itemRows = this.#all<[Uint8Array, number]>(itemSql, from, to)
    const stampRows = this.#layout.hasStamps
      ? this.#all<[Uint8Array, ...StampColumns]>(stampSql(this.#layout.intact('stamp')), from, to)
      : []
    const ends = [itemRows, stampRows].flatMap(rows => (rows.length === limit ? following(rows.at(-1)![0]) : []))
    const until = [to, ...ends].sort(Buffer.compare)[0]!
    const stamps = new Map<string, Stamp | undefined>()
    for (const [key, checksum] of itemRows) {
      items.checkKey(key, checksum)
      stamps.set(nameOf(key), undefined)
    }
    for (const [key, ...columns] of stampRows)
      if (columns[2] !== null || stamps.has(nameOf(key))) stamps.set(nameOf(key), stampOf(columns))
    const end = nameOf(until)
    const names = [...stamps.keys()].filter(name => name < end).sort()
    return { keys: names.map(name => ({ key: Buffer.from(name, 'latin1'), stamp: stamps.get(name) })), until }
  }

  /** Returns the number of the last key in the outbox, or 0. */
  head(): number {
    return this.#head.get()
  }

  /** Returns the rows with about `limit` keys after the number `after`. Errors: those of `Loader`. */
  async outbox(after: number, limit: number): Promise<OutboxRow[]> {
    const sql = (intact: string) => `SELECT last, time, keys FROM outbox WHERE ${intact} AND last > ?1
      AND last <= ifnull((SELECT min(last) FROM outbox WHERE last >= ?1 + ${limit}), ?1 + ${limit}) ORDER BY last`
    await this.#loader.background({ queries: [[sql('1'), after]] })
    if (!this.#layout.hasStamps) return []
    this.#readTransaction.begin()
    return this.#all<[number, number, Uint8Array]>(sql(this.#layout.intact('outbox')), after).map(
      ([last, time, packed]) => {
        const keys = unpackKeys(Buffer.from(packed))
        return { first: last - keys.length + 1, time, keys }
      },
    )
  }

  /** Whether `StampWriter.collect` would remove anything. Errors: those of `Loader`. */
  async has({ tombstonesBefore, outboxBefore }: Obsolete): Promise<boolean> {
    if (!this.#layout.hasStamps) return false
    if (!this.#oldest.isKnown()) await this.#loader.background({ queries: [[OLDEST_TIMES]] })
    const [tombstone, outbox] = this.#oldest.get()
    return (tombstone !== null && tombstone < tombstonesBefore) || (outbox !== null && outbox < outboxBefore)
  }

  #all<Row>(sql: string, ...parameters: (number | Uint8Array)[]): Row[] {
    return this.#database.arrays(sql).all(...parameters) as unknown as Row[]
  }
}

/** Only apply uses it. */
export class StampWriter {
  readonly #database: Connection
  readonly #layout: Layout

  constructor({ connection, layout }: FileParts) {
    this.#database = connection
    this.#layout = layout
  }

  set(key: Uint8Array, { time, origin, deletedAt }: Stamp): void {
    this.#layout.createStamps()
    this.#database.cached('INSERT OR REPLACE INTO stamp VALUES (?, ?, ?, ?)').run(key, time, origin, deletedAt ?? null)
  }

  /** Appends the keys that this region has written at `time`. */
  offer(keys: Uint8Array[], time: number): void {
    this.#database
      .cached('INSERT INTO outbox VALUES ((SELECT ifnull(max(last), 0) FROM outbox) + ?, ?, ?)')
      .run(keys.length, time, packKeys(keys))
  }

  collect({ tombstonesBefore, outboxBefore }: Obsolete): void {
    if (!this.#layout.hasStamps) return
    this.#database.cached(`DELETE FROM stamp WHERE key IN (${OLD_TOMBSTONES})`).run(tombstonesBefore)
    this.#database.cached(`DELETE FROM outbox WHERE last <= (${OLD_OUTBOX})`).run(outboxBefore)
  }

  clear(): void {
    if (this.#layout.hasStamps) for (const table of ['stamp', 'outbox']) this.#database.exec(`DELETE FROM ${table}`)
  }
}

function stampOf([time, origin, deletedAt]: StampColumns): Stamp {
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
