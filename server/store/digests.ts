/**
 * Computes digests of a partition's rows, table by table and page by page. File bytes cannot be compared, because two
 * files with the same rows are laid out differently.
 */

import { createHash, type Hash } from 'node:crypto'
import type { Connection, Statement } from './connection.ts'
import { cellOf, ENCRYPTED_TABLES } from './encrypted-columns.ts'
import type { FileEncryption } from './encryption.ts'
import type { ReadTransaction } from './read-transaction.ts'
import type { Prefetch, Query } from './thread-methods.ts'

/** `next` is the cursor of the next page, or undefined after the last one. */
export type DigestPage = { digest: string; bytes: number; next: string | undefined }

const IMAGE_BYTES = 'CAST(image AS BLOB)'

/** Rows are read in the order of the primary key, `key`. */
type Rows = { table: string; key: string[]; values: string[] }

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
]

type Value = null | bigint | number | string | Uint8Array
type Place = { table: number; key: Value[] | undefined }

export class DigestReader {
  readonly #database: Connection
  readonly #encryption: FileEncryption
  readonly #readTransaction: ReadTransaction
  readonly #statements = new Map<string, Statement>()

  constructor(database: Connection, turn: ReadTransaction, encryption: FileEncryption) {
    this.#database = database
    this.#encryption = encryption
    this.#readTransaction = turn
  }

  /** Hashes `seed` and about `maxBytes` of rows after the cursor `from`, at least one row. */
  page(seed: string, from: string | undefined, maxBytes: number): DigestPage {
    this.#readTransaction.begin()
    const hash = createHash('sha256').update(seed)
    let bytes = 0
    let { table, key } = from === undefined ? { table: 0, key: undefined } : placeOf(from)
    for (; table < ROWS.length; table++, key = undefined) {
      hash.update(`\n${ROWS[table]!.table}\n`)
      const width = ROWS[table]!.key.length
      for (const row of this.#rows(table, key)) {
        bytes += add(hash, this.#decrypted(ROWS[table]!, row.slice(width)))
        if (bytes >= maxBytes) return { digest: digestOf(hash), bytes, next: textOf(table, row.slice(0, width)) }
      }
    }
    return { digest: digestOf(hash), bytes, next: undefined }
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

  #rows(number: number, after: Value[] | undefined): Iterable<Value[]> {
    const { key, values } = ROWS[number]!
    const selected = this.#encryption.state ? values.map(columnOf) : values
    const sql = `SELECT ${[...key, ...selected].join(', ')} ${rowsAfter(ROWS[number]!, after)}`
    let statement = this.#statements.get(sql)
    if (!statement) {
      statement = this.#database.prepare(sql)
      statement.setReadBigInts(true)
      statement.setReturnArrays(true)
      this.#statements.set(sql, statement)
    }
    return statement.iterate(...(after ?? [])) as unknown as Iterable<Value[]>
  }
}

function rowsAfter({ table, key }: Rows, after: Value[] | undefined): string {
  return `FROM ${table} ${after ? `WHERE (${key}) > (${key.map(() => '?')})` : ''} ORDER BY ${key}`
}

/** Returns the pages that `page` reads, with a margin because ciphertexts are longer than their values. */
export function digestPrefetch(from: string | undefined, maxBytes: number): Prefetch {
  const { table, key } = from === undefined ? { table: 0, key: undefined } : placeOf(from)
  const queries = ROWS.slice(table).map((rows, at): Query => {
    const after = at === 0 ? key : undefined
    return [`SELECT * ${rowsAfter(rows, after)}`, ...(after ?? [])]
  })
  return { queries, maxBytes: 2 * maxBytes }
}

function columnOf(value: string): string {
  return value === IMAGE_BYTES ? 'image' : value
}

/** Returns the name of the table that a cursor points into. */
export function tableAt(from: string | undefined): string {
  return ROWS[from === undefined ? 0 : placeOf(from).table]!.table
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

function placeOf(text: string): Place {
  const [name, ...parts] = JSON.parse(text) as [string, ...Part[]]
  const table = ROWS.findIndex(rows => rows.table === name)
  if (table < 0) throw new Error(`this version of Tavola knows no table ${name}`)
  const key = parts.map(
    ({ text, bytes, number }) => text ?? (bytes === undefined ? BigInt(number!) : Buffer.from(bytes, 'base64')),
  )
  return { table, key }
}
