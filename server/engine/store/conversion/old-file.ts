/**
 * Reads one snapshot of a file that has the layout of format 4. Its rows have no checksums, and the new file would give
 * damaged ones valid checksums. Everything that can be checked without a data key is therefore checked here.
 */
import { DatabaseSync, type SQLOutputValue } from 'node:sqlite'
import { crc32 } from 'node:zlib'
import { damageError } from '../failure.ts'
import { ENCRYPTED } from '../format.ts'

export type Row = SQLOutputValue[]

/** `order` lists the columns by which rows are read. `index` names an index that is read instead of the table. */
export type Rows = { table: string; columns: string[]; order: string[]; index?: string }

export const EXPIRY_INDEX: Rows = {
  table: 'expiry',
  columns: ['time', 'key'],
  order: ['time', 'key'],
  index: 'expiry_time',
}

const LOCK_WAIT_MS = 5000
/** The totals of the items are kept beside those of the local indexes, under this number. */
const ITEMS = -1n

export class OldFile {
  /** The format number, including the mark of encryption. */
  readonly version: number
  /** The bytes of all pages that are in use. */
  readonly bytes: number
  /** All tables of the file, so that none can be forgotten, and the index of expiry times. */
  readonly contents: Rows[]
  readonly #database: DatabaseSync
  readonly #totals = new Map<bigint, { items: bigint; bytes: bigint }>()
  /** The checksums of the rows of `expiry` and of its index cancel each other. */
  #expiries = 0

  constructor(path: string) {
    this.#database = new DatabaseSync(path, { readOnly: true, readBigInts: true, timeout: LOCK_WAIT_MS })
    try {
      this.#database.exec('BEGIN')
      const tables = this.#all("SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name")
      this.contents = [...tables.map(([table]) => this.#describe(table as string)), EXPIRY_INDEX]
      const pragma = (name: string) => Number(this.#all(`PRAGMA ${name}`)[0]![0])
      this.version = pragma('user_version')
      this.bytes = (pragma('page_count') - pragma('freelist_count')) * pragma('page_size')
    } catch (error) {
      this.close()
      throw error
    }
  }

  #describe(table: string): Rows {
    const names = (rest: string) => this.#all(`SELECT name FROM pragma_table_info(?) ${rest}`, table).flat() as string[]
    return { table, columns: names('ORDER BY cid'), order: names('WHERE pk ORDER BY pk') }
  }

  #all(sql: string, ...parameters: string[]): Row[] {
    return this.#database.prepare(sql, { returnArrays: true }).all(...parameters) as unknown as Row[]
  }

  /** Yields the rows in their order. Errors: damage. */
  *read(rows: Rows): Generator<Row> {
    const { table, columns } = rows
    const isKeyed = table === 'item' || table === 'local_index'
    const textBytes = columns.map(name => `iif(typeof(${name}) = 'text', octet_length(${name}), 0)`).join(' + ')
    const isImage = `iif(typeof(image) = 'text', json_valid(image), typeof(image) = 'blob' AND ${this.version} >= ${ENCRYPTED})`
    const sql = `SELECT ${columns}, ${textBytes}, ${isKeyed ? isImage : 1} FROM ${table} ${orderOf(rows)}`
    let previous: Keyed | undefined
    for (const row of this.#database.prepare(sql, { returnArrays: true }).iterate() as unknown as Iterable<Row>) {
      if (row.pop() !== 1n) throw damageError(`a row of ${table} is neither JSON nor a ciphertext`)
      // Decoding replaces bytes that are not UTF-8 with longer characters.
      if (Number(row.pop()) !== bytesOfText(row)) throw damageError(`a row of ${table} is not UTF-8`)
      if (isKeyed) previous = this.#count(table, keyedOf(row), previous)
      if (table === 'expiry')
        this.#expiries ^= expiryChecksum(row[columns.indexOf('key')]!, row[columns.indexOf('time')]!)
      yield row
    }
  }

  #count(table: string, row: Keyed, previous: Keyed | undefined): Keyed {
    const { number = ITEMS, key, size } = row
    if (typeof number !== 'bigint' || !(key instanceof Uint8Array) || typeof size !== 'bigint' || size <= 0n)
      throw damageError(`a row of ${table} is incomplete`)
    const { number: before = ITEMS } = previous ?? {}
    if (previous && (number === before ? Buffer.compare(key, previous.key) <= 0 : number < before))
      throw damageError(`the keys of ${table} are out of order`)
    const totals = this.#totals.get(number) ?? { items: 0n, bytes: 0n }
    this.#totals.set(number, { items: totals.items + 1n, bytes: totals.bytes + size })
    return row
  }

  /**
   * Call this after reading everything. Wrong counts are not reported as damage, because rebuilding this replica would
   * not help if all replicas have them.
   */
  checkTotals(): void {
    if (this.#expiries !== 0) throw damageError('the expiry times differ from their index')
    const sql = `SELECT ${ITEMS}, items, bytes FROM state UNION ALL SELECT number, items, bytes FROM local_statistics`
    const stored = new Map(this.#all(sql).map(([number, items, bytes]) => [number as bigint, { items, bytes }]))
    for (const number of new Set([...stored.keys(), ...this.#totals.keys()])) {
      const [found, expected] = [this.#totals, stored].map(totals => {
        const { items = 0, bytes = 0 } = totals.get(number) ?? {}
        return `${items} rows of ${bytes} bytes`
      })
      const what = number === ITEMS ? 'the table' : `local index ${number}`
      if (found !== expected)
        throw new Error(`the rows do not match the stored counts: ${what} has ${found} instead of ${expected}`)
    }
  }

  close(): void {
    if (this.#database.isOpen) this.#database.close()
  }
}

/** `number` is absent for an item. */
type Keyed = { number?: bigint; key: Uint8Array; image: string | Uint8Array; size: bigint }

/** Names the columns of a row of `item` or `local_index`. */
export function keyedOf(row: Row): Keyed {
  const [key, image, size] = row.slice(-3)
  return { number: row.length > 3 ? row[0] : undefined, key, image, size } as Keyed
}

function orderOf({ order, index }: Rows): string {
  return `${index ? `INDEXED BY ${index}` : ''} ${order.length > 0 ? `ORDER BY ${order}` : ''}`
}

function bytesOfText(row: Row): number {
  return row.reduce<number>((sum, value) => sum + (typeof value === 'string' ? Buffer.byteLength(value) : 0), 0)
}

function expiryChecksum(key: SQLOutputValue, time: SQLOutputValue): number {
  if (!(key instanceof Uint8Array)) throw damageError('a row of expiry is incomplete')
  return crc32(key, crc32(String(time)))
}
