/**
 * Computes digests of a partition's rows, table by table and page by page. File bytes cannot be compared, because two
 * files with the same rows are laid out differently.
 */

import { createHash, type Hash } from 'node:crypto'
import type { Connection } from './connection.ts'
import { cellOf, ENCRYPTED_TABLES } from './encrypted-columns.ts'
import type { FileEncryption } from './encryption.ts'
import type { FileParts } from './file-parts.ts'
import type { AnyTable, Layout } from './layout/layout.ts'
import type { Loader } from './loading/loader.ts'
import type { Query } from './loading/query-methods.ts'
import type { ReadTransaction } from './read-transaction.ts'
import type { Scanned, Scans } from './scans.ts'

/** `next` is the cursor of the next page, or undefined after the last one. */
export type DigestPage = { digest: string; bytes: number; next: string | undefined }

/** No key begins with four bytes of 0xFF. */
const ALL_KEYS = { from: Buffer.of(0), to: Buffer.alloc(4, 0xff) }

const IMAGE_BYTES = 'CAST(image AS BLOB)'

/** Rows are read in the order of the primary key, `key`. */
type Rows = { table: AnyTable; key: string[]; values: string[] }

/**
 * These tables hold everything that apply writes, except for the applied state, which seeds the digest, and the log
 * tail, which differs between replicas.
 */
const ROWS: Rows[] = [
  { table: 'item', key: ['key'], values: ['key', IMAGE_BYTES, 'size'] },
  { table: 'local_index', key: ['number', 'key'], values: ['number', 'key', IMAGE_BYTES, 'size'] },
  { table: 'local_statistics', key: ['number'], values: ['number', 'items', 'bytes'] },
  { table: 'consumed', key: ['source'], values: ['source', 'position'] },
  { table: 'document', key: ['name'], values: ['name', 'value'] },
  { table: 'stream', key: ['label'], values: ['label', 'since', 'until', 'ended_at'] },
  {
    table: 'change',
    key: ['sequence'],
    values: ['sequence', 'time', 'by_service', 'key', 'before', 'after', 'old_image', 'new_image'],
  },
  { table: 'changed_entry', key: ['last'], values: ['last', 'time', 'old_images', 'new_images', 'bytes'] },
  { table: 'expiry', key: ['key'], values: ['key', 'time'] },
  { table: 'prepared', key: ['tx'], values: ['tx', 'ticket', 'home'] },
  { table: 'lock', key: ['tx', 'key'], values: ['tx', 'key', 'changes', 'image', 'size'] },
  // Row numbers only define the order, so they are not hashed.
  { table: 'decision', key: ['number'], values: ['tx', 'outcome', 'time', 'participants'] },
  { table: 'token', key: ['number'], values: ['token', 'request', 'expires', 'units'] },
  { table: 'stamp', key: ['key'], values: ['key', 'time', 'origin', 'deleted_at'] },
  { table: 'outbox', key: ['last'], values: ['last', 'time', 'keys'] },
]

type Value = null | bigint | number | string | Uint8Array
type HashedRow = [primaryKey: Value[], values: Value[]]
type Place = { table: number; key: Value[] | undefined }

export class DigestReader {
  readonly #database: Connection
  readonly #encryption: FileEncryption
  readonly #readTransaction: ReadTransaction
  readonly #layout: Layout
  readonly #loader: Loader
  readonly #scans: Scans

  constructor({ connection, layout, encryption, readTransaction, loader }: FileParts, scans: Scans) {
    this.#database = connection
    this.#layout = layout
    this.#encryption = encryption
    this.#readTransaction = readTransaction
    this.#loader = loader
    this.#scans = scans
  }

  /** Resolves with a function that works like `page` and does not wait for the disk. Errors: those of `Loader`. */
  async load(from: string | undefined, maxBytes: number): Promise<(seed: string) => DigestPage> {
    const { table, key } = placeOf(from)
    let scanned: Scanned | undefined
    if (this.#loader.mustResume) await this.#loader.resume()
    if (this.#loader.hasColdRows) {
      const after = table === 0 && key ? Buffer.from(key[0] as Uint8Array) : undefined
      // An item's JSON is usually longer than its size, so these are all items of the page.
      if (table === 0) scanned = await this.#scans.read({ ...ALL_KEYS, after, maxBytes })
      if (!scanned?.()?.cut) await this.#loadOthers(Math.max(1, table), table === 0 ? undefined : key, maxBytes)
    }
    return seed => this.page(seed, from, maxBytes, scanned)
  }

  /** Other files than those of global tables lack the last two tables, and keep the digests of earlier versions. */
  get #tables(): number {
    return this.#layout.hasStamps ? ROWS.length : ROWS.length - 2
  }

  /** It reads a margin, because ciphertexts are longer than their values. */
  #loadOthers(table: number, key: Value[] | undefined, maxBytes: number): Promise<void> {
    const queries = ROWS.slice(table, this.#tables).map((rows, at): Query => {
      const after = at === 0 ? key : undefined
      return [`SELECT * ${this.#rowsAfter(rows, after, '1')}`, ...(after ?? [])]
    })
    return this.#loader.background({ queries, maxBytes: 2 * maxBytes })
  }

  /** Hashes `seed` and about `maxBytes` of rows after the cursor `from`, at least one row. */
  page(seed: string, from: string | undefined, maxBytes: number, scanned?: Scanned): DigestPage {
    this.#readTransaction.begin()
    const hash = createHash('sha256').update(seed)
    let bytes = 0
    for (let { table, key } = placeOf(from); table < this.#tables; table++, key = undefined) {
      hash.update(`\n${ROWS[table]!.table}\n`)
      for (const [primaryKey, values] of table === 0 ? this.#items(key, scanned) : this.#rows(table, key)) {
        bytes += add(hash, values)
        if (bytes >= maxBytes) return { digest: digestOf(hash), bytes, next: textOf(table, primaryKey) }
      }
    }
    return { digest: digestOf(hash), bytes, next: undefined }
  }

  /** Yields the items that a thread has read, if they are still current, and then the remaining ones. */
  *#items(after: Value[] | undefined, scanned: Scanned | undefined): Generator<HashedRow> {
    const { keys = [], rows = [], cut = true } = scanned?.() ?? {}
    for (const [at, { json, size }] of rows.entries()) yield [[keys[at]!], [keys[at]!, Buffer.from(json), BigInt(size)]]
    if (cut) yield* this.#rows(0, keys.length > 0 ? [keys.at(-1)!] : after)
  }

  /** Returns a row's values as a file without encryption yields them, so that all replicas agree. */
  #decrypted({ table, values }: Rows, row: Value[]): Value[] {
    const layout = this.#encryption.state && ENCRYPTED_TABLES.find(layout => layout.table === table)
    if (!layout) return row
    return row.map((value, at) => {
      const column = columnOf(values[at]!)
      if (value === null || !layout.columns.includes(column)) return value
      const cell = cellOf(layout, column, name => row[values.indexOf(name)]!)
      const plaintext = this.#encryption.decrypt(value as string | Uint8Array, cell)
      return column === 'bytes' || values[at] === IMAGE_BYTES ? Buffer.from(plaintext) : plaintext.toString()
    })
  }

  *#rows(number: number, after: Value[] | undefined): Generator<HashedRow> {
    const rows = ROWS[number]!
    const { table, key, values } = rows
    const selected = this.#encryption.state ? values.map(columnOf) : values
    const sql = `SELECT ${[...key, ...selected].join(', ')} ${this.#rowsAfter(rows, after, this.#layout.intact(table))}`
    const statement = this.#database.cached(sql, made => {
      made.setReadBigInts(true)
      made.setReturnArrays(true)
    })
    for (const row of statement.iterate(...(after ?? [])) as unknown as Iterable<Value[]>)
      yield [row.slice(0, key.length), this.#decrypted(rows, row.slice(key.length))]
  }

  #rowsAfter({ table, key }: Rows, after: Value[] | undefined, intact: string): string {
    const cursor = after ? `AND (${key}) > (${key.map(() => '?')})` : ''
    return `FROM ${this.#layout.source(table)} WHERE ${intact} ${cursor} ORDER BY ${key}`
  }
}

function columnOf(value: string): string {
  return value === IMAGE_BYTES ? 'image' : value
}

/** Returns the name of the table that a cursor points into. */
export function tableAt(from: string | undefined): string {
  return ROWS[placeOf(from).table]!.table
}

/** Hashes a row and returns its approximate size. Types and lengths come first, so the encoding is unambiguous. */
function add(hash: Hash, row: Value[]): number {
  const long = row.filter(value => typeof value === 'string' || value instanceof Uint8Array)
  const bytes = long.reduce((sum, { length }) => sum + length, 0)
  hash.update(`${row.map(kindOf).join(',')};`)
  for (const value of long) hash.update(value)
  return bytes + 8 * (row.length - long.length)
}

function kindOf(value: Value): string {
  if (value === null) return 'n'
  if (typeof value === 'string') return `t${value.length}`
  return value instanceof Uint8Array ? `b${value.length}` : `i${value}`
}

function digestOf(hash: Hash): string {
  return hash.digest('base64url')
}

function textOf(table: number, key: Value[]): string {
  const parts = key.map(part => {
    if (typeof part === 'string') return { text: part }
    return part instanceof Uint8Array ? { bytes: Buffer.from(part).toString('base64') } : { number: String(part) }
  })
  return JSON.stringify([ROWS[table]!.table, ...parts])
}

type Part = { text?: string; bytes?: string; number?: string }

function placeOf(text: string | undefined): Place {
  if (text === undefined) return { table: 0, key: undefined }
  const [name, ...parts] = JSON.parse(text) as [string, ...Part[]]
  const table = ROWS.findIndex(rows => rows.table === name)
  if (table < 0) throw new Error(`this version of Tavola knows no table ${name}`)
  const key = parts.map(
    ({ text, bytes, number }) => text ?? (bytes === undefined ? BigInt(number!) : Buffer.from(bytes, 'base64')),
  )
  return { table, key }
}
