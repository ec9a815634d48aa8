/** Reads a partition's state. Everything it returns is applied and therefore durable in the log. */

import type { SQLInputValue } from 'node:sqlite'
import type { Connection, Statement } from './connection.ts'
import { DecryptedImages, IMAGE_REFERENCE } from './decrypted-images.ts'
import type { FileEncryption } from './encryption.ts'
import { damageError } from './failure.ts'
import { ENCRYPTED } from './format.ts'
import type { ReadTransaction } from './read-transaction.ts'
import type { AppliedState, Image, Page, RowRange, RowStatistics, Spliced } from './rows.ts'
import type { Prefetch } from './thread-methods.ts'
import { HAS_DECISIONS } from './transactions.ts'

/** The number of a local index, or undefined for the items themselves. */
export type RowTable = number | undefined

export class StoreReader {
  readonly #database: Connection
  readonly #encryption: FileEncryption
  readonly #readTransaction: ReadTransaction
  readonly #get: Statement
  readonly #getReference: Statement
  readonly #images: DecryptedImages
  readonly #size: Statement
  readonly #ends: Statement
  readonly #ranges: Record<string, Statement[]> = {}

  constructor(database: Connection, turn: ReadTransaction, encryption: FileEncryption) {
    this.#database = database
    this.#encryption = encryption
    this.#readTransaction = turn
    this.#get = database.prepare('SELECT image, size FROM item WHERE key = ?')
    this.#get.setReturnArrays(true)
    this.#getReference = database.prepare(`SELECT ${REFERENCES} FROM item WHERE key = ?`)
    this.#getReference.setReturnArrays(true)
    this.#images = new DecryptedImages(database, encryption)
    this.#size = database.prepare('SELECT size FROM item WHERE key = ?')
    this.#size.setReturnArrays(true)
    this.#ends = database.prepare(ENDS)
    this.#ends.setReturnArrays(true)
  }

  get(key: Buffer): Image | undefined {
    this.#readTransaction.begin()
    const row = (this.#encryption.state ? this.#getReference : this.#get).get(key) as unknown as
      | [string, number]
      | undefined
    return row && this.#imageOf(row, undefined)
  }

  #imageOf([text, size]: [string, number], table: RowTable): Image {
    this.#checked(size)
    return { json: this.#encryption.state ? this.#images.json(text, size, table) : text, size }
  }

  /** Returns an item's size without copying the item, or undefined if it does not exist. */
  sizeOf(key: Buffer): number | undefined {
    this.#readTransaction.begin()
    const row = this.#size.get(key) as unknown as [number] | undefined
    return row && this.#checked(row[0])
  }

  /** SQLite reads zeros beyond the end of a truncated file. The size is stored last, so a cut row has the size 0. */
  #checked(size: number): number {
    if (size === 0) throw this.#database.failed(damageError('a row is incomplete'))
    return size
  }

  range(table: RowTable, range: RowRange): Page {
    this.#readTransaction.begin()
    const reverse = range.reverse === true
    let { from, to } = boundsOf(range)
    const where = table === undefined ? [] : [table]
    // A page with a limit usually ends at the limit, and then the caller needs its last row separately.
    if (range.splice && range.limit === undefined && !this.#encryption.state) {
      const page = this.#splice(this.#rangeStatement(table, reverse, SPLICED), [...where, from, to])
      if (page.spliced.count < FIRST_ROWS && page.bytes < range.maxBytes) return page
    }
    const columns = this.#encryption.state ? REFERENCES : 'image, size'
    const page: Page = { rows: [], bytes: 0, cut: false }
    for (let wanted = Math.min(range.limit ?? FIRST_ROWS, FIRST_ROWS); ; wanted = nextRows(page, range)) {
      const rows = this.#rangeStatement(table, reverse, columns).all(...where, from, to, wanted, 0)
      for (const row of rows) {
        const image = this.#imageOf(row as unknown as [string, number], table)
        page.rows.push(image)
        page.bytes += image.size
        if (page.rows.length !== range.limit && page.bytes < range.maxBytes) continue
        page.cut = true
        return page
      }
      if (rows.length < wanted) return page
      const seen = this.#rangeStatement(table, reverse, 'key').get(...where, from, to, 1, wanted - 1)
      const [key] = seen as unknown as [Uint8Array]
      if (reverse) to = Buffer.from(key)
      else from = following(key)
    }
  }

  /** Returns all rows as one string, which saves about a fifth of a Query's time. */
  #splice(statement: Statement, parameters: SQLInputValue[]): Page & { spliced: Spliced } {
    const [text, count, bytes, smallest] = statement.get(...parameters) as unknown as SplicedColumns
    if (smallest !== null) this.#checked(smallest)
    return { rows: [], spliced: { text: text ?? '', count }, bytes: bytes ?? 0, cut: false }
  }

  /** Returns the lowest and highest item key, or undefined if there are no items. */
  ends(): { first: Buffer; last: Buffer } | undefined {
    this.#readTransaction.begin()
    const row = this.#ends.get() as unknown as [Uint8Array | null, Uint8Array | null]
    return row[0] && row[1] ? { first: Buffer.from(row[0]), last: Buffer.from(row[1]) } : undefined
  }

  state(): AppliedState {
    const row = this.#database.prepare('SELECT position, chain, epoch, items, bytes FROM state').get()
    return { ...(row as AppliedState) }
  }

  /** Returns the file's format number (format.ts). */
  format(): number {
    return (this.#database.prepare('PRAGMA user_version').get() as { user_version: number }).user_version % ENCRYPTED
  }

  localStatistics(number: number): RowStatistics {
    const row = this.#database.prepare('SELECT items, bytes FROM local_statistics WHERE number = ?').get(number)
    return row ? { ...(row as RowStatistics) } : { items: 0, bytes: 0 }
  }

  /** Returns the last position received from the partition `source`. */
  consumed(source: string): number {
    const row = this.#database.prepare('SELECT position FROM consumed WHERE source = ?').get(source)
    return (row as { position: number } | undefined)?.position ?? 0
  }

  /** Returns the last received position of every source. */
  allConsumed(): Record<string, number> {
    const rows = this.#database.prepare('SELECT source, position FROM consumed').all()
    return Object.fromEntries(rows.map(({ source, position }) => [source as string, position as number]))
  }

  /** Returns a named JSON document, such as the schema. */
  document<T>(name: string): T | undefined {
    const row = this.#database.prepare('SELECT value FROM document WHERE name = ?').get(name)
    return row && (JSON.parse((row as { value: string }).value) as T)
  }

  #rangeStatement(table: RowTable, reverse: boolean, columns: string): Statement {
    const variants = (this.#ranges[columns] ??= [])
    return (variants[(table === undefined ? 0 : 2) + (reverse ? 1 : 0)] ??= this.#prepareRange(table, reverse, columns))
  }

  #prepareRange(table: RowTable, reverse: boolean, columns: string): Statement {
    const rows = rangeClause(table, reverse)
    // With a parameter for its limit SQLite would first copy the inner rows. Without the cast, it would compile the
    // statement again each time that the limit is bound.
    const sql =
      columns === SPLICED
        ? `SELECT ${SPLICED} FROM (SELECT image, size ${rows} LIMIT ${FIRST_ROWS})`
        : `SELECT ${columns} ${rows} LIMIT CAST(? AS INTEGER) OFFSET ?`
    const statement = this.#database.prepare(sql)
    statement.setReturnArrays(true)
    return statement
  }
}

/** SQLite avoids a full scan only if min and max are separate queries. */
const ENDS = 'SELECT (SELECT min(key) FROM item), (SELECT max(key) FROM item)'
const REFERENCES = `${IMAGE_REFERENCE}, size`
const SPLICED = 'group_concat(image), count(*), sum(size), min(size)'
type SplicedColumns = [text: string | null, count: number, bytes: number | null, smallest: number | null]

/** Rows are fetched in batches, which is faster than one by one and limits the rows read in vain. */
const FIRST_ROWS = 32
const MAX_ROWS = 1024

/** Estimates how many more rows fit in the page from the average size so far. */
function nextRows(page: Page, { maxBytes, limit = Number.POSITIVE_INFINITY }: RowRange): number {
  const fitting = ((maxBytes - page.bytes) * page.rows.length) / page.bytes
  return Math.max(1, Math.min(MAX_ROWS, limit - page.rows.length, Math.ceil(fitting)))
}

/** Returns the lowest key above `key`. */
function following(key: Uint8Array): Buffer {
  return Buffer.concat([key, Buffer.of(0)])
}

function first(a: Buffer, b: Buffer): Buffer {
  return a.compare(b) < 0 ? a : b
}

function last(a: Buffer, b: Buffer): Buffer {
  return a.compare(b) > 0 ? a : b
}

function boundsOf({ from, to, after, reverse }: RowRange): { from: Buffer; to: Buffer } {
  if (!after) return { from, to }
  return reverse ? { from, to: first(to, after) } : { from: last(from, following(after)), to }
}

function rangeClause(table: RowTable, reverse: boolean): string {
  const from = table === undefined ? 'item WHERE' : 'local_index WHERE number = ? AND'
  return `FROM ${from} key >= ? AND key < ? ORDER BY key ${reverse ? 'DESC' : 'ASC'}`
}

/** The size is stored last, so reading it reads all pages of a row. */
export function keysPrefetch(keys: Uint8Array[]): Prefetch {
  return { queries: keys.map(key => ['SELECT size FROM item WHERE key = ?', key]) }
}

/** It reads beyond the page, because `range` sizes its batches from an estimate. */
export function rangePrefetch(table: RowTable, range: RowRange): Prefetch {
  const { from, to } = boundsOf(range)
  const sql = `SELECT size AS weight ${rangeClause(table, range.reverse === true)} LIMIT CAST(? AS INTEGER)`
  const where = table === undefined ? [] : [table]
  return {
    queries: [[sql, ...where, from, to, range.limit ?? -1]],
    maxBytes: 1.5 * range.maxBytes,
    minRows: FIRST_ROWS,
  }
}

/** The pages that a new leader reads: prepared transactions with their items, and the ends of some tables. */
export const LEADER_PREFETCH: Prefetch = {
  queries: [
    ['SELECT * FROM prepared'],
    ['SELECT lock.size, item.size FROM lock LEFT JOIN item USING (key)'],
    [HAS_DECISIONS],
    [ENDS],
  ],
}
