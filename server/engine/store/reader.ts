/**
 * Reads a partition's state on the request thread. Everything it returns is applied and therefore durable in the log.
 * Items and ranges may be on the disk, so callers ask `Items` for them, or read within `Items.with`.
 */

import type { Connection, Remembered } from './connection.ts'
import { DecryptedImages, KEYED_IMAGE } from './decrypted-images.ts'
import type { FileEncryption } from './encryption.ts'
import { damageError } from './failure.ts'
import type { FileParts } from './file-parts.ts'
import { ENCRYPTED } from './format.ts'
import { HotRows } from './hot-rows.ts'
import type { KeyedRows, RowTable, SplicedColumns, Stored } from './layout/keyed-rows.ts'
import type { Layout } from './layout/layout.ts'
import type { TableName } from './layout/tables.ts'
import { boundsOf, FIRST_ROWS, following, nextRows } from './ranges.ts'
import type { ReadTransaction } from './read-transaction.ts'
import type { AppliedState, Image, Page, RowRange, RowStatistics } from './rows.ts'

/** `keyBytes` is selected only in an encrypted file, and `keyChecksum` only by a lookup. */
type ImageColumns = [stored: Stored, size: number, crc: number | null, keyBytes: number, keyChecksum: number]

type Ends = { first: Buffer; last: Buffer }

export class StoreReader {
  readonly #database: Connection
  readonly #layout: Layout
  readonly #encryption: FileEncryption
  readonly #readTransaction: ReadTransaction
  readonly #images: DecryptedImages
  readonly #hot: HotRows
  readonly #items: KeyedRows
  readonly #sql: Record<'get' | 'getEncrypted' | 'size', string>
  readonly #rangeSql = new Map<RowTable, RangeSql[]>()
  readonly #ends: Remembered<Ends | undefined>
  readonly #format: Remembered<number>
  readonly #localStatistics: Remembered<(RowStatistics & { number: number })[]>

  constructor({ connection, layout, encryption, readTransaction, written }: FileParts) {
    this.#hot = new HotRows(written)
    this.#database = connection
    this.#layout = layout
    this.#encryption = encryption
    this.#readTransaction = readTransaction
    this.#images = new DecryptedImages(encryption)
    this.#items = layout.rows(undefined)
    this.#ends = connection.remember(() => this.#readEnds())
    this.#format = connection.remember(() => connection.prepare('PRAGMA user_version').get()!.user_version as number)
    this.#localStatistics = connection.remember(() => this.#all('local_statistics', 'number, items, bytes'))
    const { crc, keyChecksum, from } = this.#items
    this.#sql = {
      get: `SELECT image, size, ${crc}, 0, ${keyChecksum} ${from} key = ?`,
      getEncrypted: `SELECT ${KEYED_IMAGE}, size, ${crc}, length(key), ${keyChecksum} ${from} key = ?`,
      size: `SELECT size, ${crc}, ${keyChecksum} ${from} key = ?`,
    }
  }

  get(key: Buffer): Image | undefined {
    const row = this.#lookUp<ImageColumns>(this.#encryption.state ? this.#sql.getEncrypted : this.#sql.get, key)
    if (!row) return undefined
    this.#items.checkKey(key, row[4])
    return this.#imageOf(row, this.#items, undefined)
  }

  /** Returns an item without reading the file, if it is kept in memory. */
  hotItem(key: Buffer): Image | undefined {
    this.#database.check()
    return this.#hot.item(key)
  }

  /** Works like `get`, and keeps an item in memory if it is requested repeatedly. */
  getRequested(key: Buffer): Image | undefined {
    const image = this.get(key)
    if (image) this.#hot.addItem(key, image)
    return image
  }

  /** Returns an item's size without copying the item, or undefined if it does not exist. */
  sizeOf(key: Buffer): number | undefined {
    const row = this.#lookUp<[size: number, crc: number | null, keyChecksum: number]>(this.#sql.size, key)
    if (!row) return undefined
    this.#items.checkKey(key, row[2])
    this.#items.checkSize(row[0], row[1])
    return row[0]
  }

  #lookUp<Columns>(sql: string, key: Buffer): Columns | undefined {
    this.#readTransaction.begin()
    const row = this.#database.arrays(sql).get(key)
    if (!row) this.#items.checkAround(key)
    return row as Columns | undefined
  }

  #imageOf([stored, size, crc, keyBytes]: ImageColumns, rows: KeyedRows, table: RowTable): Image {
    rows.checkImage(stored, size, crc)
    if (this.#encryption.state) return { json: this.#images.json(stored, keyBytes, size, table), size }
    if (typeof stored !== 'string') throw this.#database.failed(damageError('an image is not text'))
    return { json: stored, size }
  }

  /** Returns a page without reading the file, if it is kept in memory. */
  hotRange(table: RowTable, range: RowRange): Page | undefined {
    if (!isWhole(range)) return undefined
    this.#database.check()
    return this.#hot.page(table, range)
  }

  range(table: RowTable, range: RowRange): Page {
    this.#readTransaction.begin()
    if (!isWhole(range)) return this.#rows(table, range)
    const page = (this.#encryption.state ? undefined : this.#splice(table, range)) ?? joined(this.#rows(table, range))
    if (page.spliced) this.#hot.addPage(table, range, page.spliced, page.bytes)
    return page
  }

  #rows(table: RowTable, range: RowRange): Page {
    const rows = this.#layout.rows(table)
    const reverse = range.reverse === true
    const sql = this.#sqlOf(table, reverse)
    let { from, to } = boundsOf(range)
    const statement = this.#database.arrays(this.#encryption.state ? sql.encrypted : sql.plain)
    const page: Page = { rows: [], bytes: 0, cut: false }
    for (
      let wanted = Math.min(range.limit ?? FIRST_ROWS, FIRST_ROWS);
      ;
      wanted = nextRows(page.rows.length, page.bytes, range)
    ) {
      rows.checkAround(reverse ? to : from)
      const batch = statement.all(from, to, wanted) as unknown as ImageColumns[]
      let taken = 0
      while (taken < batch.length && !page.cut) {
        const image = this.#imageOf(batch[taken++]!, rows, table)
        page.rows.push(image)
        page.bytes += image.size
        page.cut = page.rows.length === range.limit || page.bytes >= range.maxBytes
      }
      if (!page.cut && batch.length < wanted) {
        rows.checkAround(reverse ? from : to)
        return page
      }
      const [key, checksum] = this.#database.arrays(sql.key).get(from, to, taken - 1) as unknown as [Uint8Array, number]
      rows.checkKey(key, checksum)
      if (page.cut) return page
      if (reverse) to = Buffer.from(key)
      else from = following(key)
    }
  }

  /** Returns the rows as one string, which saves about a fifth of a Query's time, unless there are too many. */
  #splice(table: RowTable, { from, to, reverse, maxBytes }: RowRange): Page | undefined {
    const rows = this.#layout.rows(table)
    const columns = this.#database
      .arrays(this.#sqlOf(table, reverse === true).spliced)
      .get(from, to) as unknown as SplicedColumns
    const [text, count, bytes] = columns
    if (count === FIRST_ROWS || bytes >= maxBytes) return undefined
    rows.checkSpliced(columns)
    rows.checkAround(from, to)
    return { rows: [], spliced: { text: text ?? '', count }, bytes, cut: false }
  }

  #sqlOf(table: RowTable, reverse: boolean): RangeSql {
    let both = this.#rangeSql.get(table)
    if (!both)
      this.#rangeSql.set(table, (both = ['ASC', 'DESC'].map(order => rangeSql(this.#layout.rows(table), order))))
    return both[reverse ? 1 : 0]!
  }

  /** Returns the lowest and highest item key, or undefined if there are no items. */
  ends(): Ends | undefined {
    return this.#ends.get()
  }

  #readEnds(): Ends | undefined {
    const [first, last] = endsSql(this.#items).map(sql => {
      const row = this.#database.arrays(sql).get() as [Uint8Array, number] | undefined
      if (row) this.#items.checkKey(...row)
      return row && Buffer.from(row[0])
    })
    return first && last && { first, last }
  }

  state(): AppliedState {
    return { ...this.#all<AppliedState>('state', 'position, chain, epoch, items, bytes')[0]! }
  }

  /** Returns the file's format number (format.ts). */
  format(): number {
    return this.#format.get() % ENCRYPTED
  }

  localStatistics(number: number): RowStatistics {
    const { items = 0, bytes = 0 } = this.#localStatistics.get().find(row => row.number === number) ?? {}
    return { items, bytes }
  }

  /** Returns the last position received from the partition `source`. */
  consumed(source: string): number {
    return this.#all<{ position: number }>('consumed', 'position', ['source', source])[0]?.position ?? 0
  }

  /** Returns the last received position of every source. */
  allConsumed(): Record<string, number> {
    const rows = this.#all<{ source: string; position: number }>('consumed', 'source, position')
    return Object.fromEntries(rows.map(({ source, position }) => [source, position]))
  }

  /** Returns a named JSON document, such as the schema. */
  document<T>(name: string): T | undefined {
    const [row] = this.#all<{ value: string }>('document', 'value', ['name', name])
    return row && (JSON.parse(row.value) as T)
  }

  /** Reads a small table. If the wanted row is missing, all rows are verified, because its key may be damaged. */
  #all<Row>(table: TableName, columns: string, wanted?: [column: string, value: string | number]): Row[] {
    const all = `SELECT ${columns} FROM ${table} WHERE ${this.#layout.intact(table)}`
    if (!wanted) return this.#database.cached(all).all() as Row[]
    const rows = this.#database.cached(`${all} AND ${wanted[0]} = ?`).all(wanted[1]) as Row[]
    if (rows.length === 0) this.#all(table, '1')
    return rows
  }
}

/** Whether the page may be spliced. One with a limit usually ends there, and then the caller needs its last row. */
function isWhole({ splice, limit, after }: RowRange): boolean {
  return splice === true && limit === undefined && after === undefined
}

function joined(page: Page): Page {
  if (page.cut) return page
  return { ...page, rows: [], spliced: { text: page.rows.map(({ json }) => json).join(','), count: page.rows.length } }
}

export function endsSql({ fromKeys, keyChecksum }: KeyedRows): string[] {
  return ['ASC', 'DESC'].map(order => `SELECT key, ${keyChecksum} ${fromKeys} 1 ORDER BY key ${order} LIMIT 1`)
}

type RangeSql = Record<'plain' | 'encrypted' | 'spliced' | 'key', string>

/**
 * With a parameter for the limit of a subquery, SQLite would first copy its rows. Without the cast, it would compile a
 * statement again each time that the limit is bound.
 */
function rangeSql({ from, fromKeys, crc, keyChecksum }: KeyedRows, order: string): RangeSql {
  const keys = `key >= ? AND key < ? ORDER BY key ${order}`
  const limited = `${from} ${keys} LIMIT CAST(? AS INTEGER)`
  return {
    plain: `SELECT image, size, ${crc} ${limited}`,
    encrypted: `SELECT ${KEYED_IMAGE}, size, ${crc}, length(key) ${limited}`,
    spliced: `SELECT group_concat(image), count(*), total(size), min(size), group_concat(octet_length(image)), total(crc)
      FROM (SELECT image, size, ${crc} AS crc ${from} ${keys} LIMIT ${FIRST_ROWS})`,
    key: `SELECT key, ${keyChecksum} ${fromKeys} ${keys} LIMIT 1 OFFSET ?`,
  }
}
