/**
 * Reads a partition file of versions 0.1 to 0.3, and changes none of its rows. The engine would give damaged rows valid
 * checksums, so everything that can be checked without a data key is checked here. The file has one of two layouts,
 * whatever its format number: that of format 4 keeps whole rows in the tree of their keys, and has no checksums.
 */
import { DatabaseSync, type SQLOutputValue } from 'node:sqlite'
import { damageError, unrecognizedError } from '../../engine/store/failure.ts'
import { decodeFormat } from '../../engine/store/format.ts'
import type { AppliedState } from '../../engine/store/rows.ts'
import { DEFINITIONS, type TableName, type Value } from '../../engine/store/tables/definitions.ts'
import { MARK } from '../../ports/encryption/data-key.ts'
import { defineChecksums, intactItem, intactRow } from './sqlite-checksums.ts'

/** The tables whose rows are copied, in the order of their new keys. */
export const COPIED = [
  ...(['consumed', 'document', 'lock', 'local_statistics', 'prepared', 'stream', 'decision', 'expiry'] as const),
  ...(['item', 'token', 'local_index', 'outbox', 'change', 'changed_entry', 'tail', 'stamp'] as const),
]
export type CopiedTable = (typeof COPIED)[number]

const OTHERS = ['state', 'encryption', 'item_key', 'local_index_key']
const OWN_COLUMNS: Partial<Record<CopiedTable, string[]>> = {
  item: ['key', 'image', 'size'],
  local_index: ['number', 'key', 'image', 'size'],
  change: DEFINITIONS.change.columns.filter(name => name !== 'keys'),
  tail: ['position', 'bytes'],
}
/** Sequence numbers need all 63 bits. */
const BIG = ['change.sequence', 'changed_entry.last', 'stream.since', 'stream.until']
/** The totals of the items are kept beside those of the local indexes, under this number. */
const ITEMS = -1
const LOCK_WAIT_MS = 5000

/** `version` is the format number, including the mark of encryption. It is 0 in a file that was never filled. */
export type FileHead = { version: number; partition: string | undefined; state: AppliedState }

export class SqliteFile {
  /** The bytes of all pages that are in use. */
  readonly bytes: number
  readonly #database: DatabaseSync
  readonly #version: number
  readonly #tables: string[]
  readonly #totals = new Map<number, { items: number; bytes: number }>()

  /** Errors: those of SQLite; see `fromSqlite`. */
  constructor(path: string) {
    this.#database = new DatabaseSync(path, { readOnly: true, readBigInts: true, timeout: LOCK_WAIT_MS })
    try {
      defineChecksums(this.#database)
      this.#database.exec('BEGIN')
      const pragma = (name: string) => Number(this.#all(`PRAGMA ${name}`)[0]![0])
      this.#version = pragma('user_version')
      this.bytes = (pragma('page_count') - pragma('freelist_count')) * pragma('page_size')
      this.#tables = this.#all("SELECT name FROM sqlite_schema WHERE type = 'table'").flat() as string[]
    } catch (error) {
      this.close()
      throw error
    }
  }

  head(): FileHead {
    const empty = { position: 0, chain: '', epoch: 0, items: 0, bytes: 0 }
    if (this.#tables.length === 0) return { version: this.#version, partition: undefined, state: empty }
    if (!this.has('state')) throw unrecognizedError('it is not the file of a partition')
    const [row] = this.#rows('state', ['partition', ...DEFINITIONS.state.columns], 0)
    if (!row) throw damageError('its position is missing')
    const [partition, position, chain, epoch, items, bytes] = row as [string, number, string, number, number, number]
    return { version: this.#version, partition, state: { position, chain, epoch, items, bytes } }
  }

  has(table: string): boolean {
    return this.#tables.includes(table)
  }

  get #isEncrypted(): boolean {
    return decodeFormat(this.#version, 'A partition file is').isEncrypted
  }

  /** Returns the JSON of the encryption state, if the file is encrypted. */
  encryption(): string | undefined {
    if (!this.#isEncrypted) return undefined
    const [row] = this.has('encryption') ? this.#rows('encryption', ['id', 'state'], 1) : []
    if (!row) throw damageError('the encryption state is unreadable')
    return row[1] as string
  }

  /** Yields the rows of a table in the order of its key. Errors: damage. */
  *read(table: CopiedTable): Generator<Value[]> {
    if (!this.has(table)) return
    const columns = OWN_COLUMNS[table] ?? DEFINITIONS[table as TableName].columns
    if (table !== 'item' && table !== 'local_index')
      return yield* this.#rows(table, columns, DEFINITIONS[table].keyColumns)
    let previous: Keyed | undefined
    for (const row of this.#rows(table, columns, columns.length - 2)) {
      previous = this.#count(table, keyedOf(row), previous)
      yield row
    }
  }

  *#rows(table: string, columns: string[], keyColumns: number): Generator<Value[]> {
    const isKeyed = table === 'item' || table === 'local_index'
    const isClustered = this.has('item_key')
    // With an inner join, a damaged ID would hide its row.
    const source = isKeyed && isClustered ? `${table}_key LEFT JOIN ${table} USING (id)` : table
    const checked = isKeyed ? "typeof(image) = 'blob' OR json_valid(image)" : '1'
    const intact = isClustered ? (isKeyed ? intactItem(table) : intactRow(table, columns)) : checked
    const textBytes = columns.map(name => `iif(typeof(${name}) = 'text', octet_length(${name}), 0)`).join(' + ')
    const order = keyColumns > 0 ? `ORDER BY ${columns.slice(0, keyColumns)}` : ''
    const select = this.#database.prepare(`SELECT ${columns}, ${textBytes}, ${intact} FROM ${source} ${order}`, {
      returnArrays: true,
    })
    const isBig = columns.map(name => BIG.includes(`${table}.${name}`))
    for (const row of select.iterate() as unknown as Iterable<SQLOutputValue[]>) {
      if (row.pop() !== 1n)
        throw damageError(`a row of ${table} ${isClustered ? 'does not match its checksum' : 'is not JSON'}`)
      // Decoding replaces bytes that are not UTF-8 with longer characters.
      if (Number(row.pop()) !== bytesOfText(row)) throw damageError(`a row of ${table} is not UTF-8`)
      yield row.map((value, at) => (typeof value === 'bigint' && !isBig[at] ? Number(value) : value))
    }
  }

  #count(table: string, row: Keyed, previous: Keyed | undefined): Keyed {
    const { number = ITEMS, key, image, size } = row
    const isImage = typeof image === 'string' || (image?.[0] === MARK && this.#isEncrypted)
    if (!Number.isInteger(number) || !(key instanceof Uint8Array) || !isImage || !(Number.isInteger(size) && size > 0))
      throw damageError(`a row of ${table} is incomplete`)
    const { number: before = ITEMS } = previous ?? {}
    if (previous && (number === before ? Buffer.compare(key, previous.key) <= 0 : number < before))
      throw damageError(`the keys of ${table} are out of order`)
    const totals = this.#totals.get(number) ?? { items: 0, bytes: 0 }
    this.#totals.set(number, { items: totals.items + 1, bytes: totals.bytes + size })
    return row
  }

  /** Call this after reading everything. It finds rows that a damaged page hides, and tables that were not read. */
  checkComplete(): void {
    const unknown = this.#tables.find(table => !OTHERS.includes(table) && !COPIED.includes(table as CopiedTable))
    if (unknown) throw unrecognizedError(`it has the unknown table ${unknown}`)
    // These tables have no stored totals. The check also compares each with its index.
    for (const table of COPIED.filter(table => this.has(table) && table !== 'item' && table !== 'local_index')) {
      const finding = this.#all(`PRAGMA integrity_check(${table})`)[0]![0]
      if (finding !== 'ok') throw damageError(`the table ${table} is malformed (${finding})`)
    }
    const stored = new Map([[ITEMS, this.head().state as { items: number; bytes: number }]])
    for (const [number, items, bytes] of this.read('local_statistics') as Iterable<[number, number, number]>)
      stored.set(number, { items, bytes })
    for (const number of new Set([...stored.keys(), ...this.#totals.keys()])) {
      const [found, expected] = [this.#totals, stored].map(totals => {
        const { items = 0, bytes = 0 } = totals.get(number) ?? {}
        return `${items} rows of ${bytes} bytes`
      })
      const what = number === ITEMS ? 'the table' : `local index ${number}`
      if (found !== expected) throw damageError(`${what} has ${found} instead of ${expected}`)
    }
  }

  #all(sql: string): SQLOutputValue[][] {
    return this.#database.prepare(sql, { returnArrays: true }).all() as unknown as SQLOutputValue[][]
  }

  close(): void {
    if (this.#database.isOpen) this.#database.close()
  }
}

/** `number` is absent for an item. */
type Keyed = { number?: number; key: Uint8Array; image: string | Uint8Array; size: number }

/** Names the columns of a row of `item` or `local_index`. */
export function keyedOf(row: Value[]): Keyed {
  const [key, image, size] = row.slice(-3)
  return { number: row.length > 3 ? row[0] : undefined, key, image, size } as Keyed
}

function bytesOfText(row: SQLOutputValue[]): number {
  return row.reduce<number>((sum, value) => sum + (typeof value === 'string' ? Buffer.byteLength(value) : 0), 0)
}

/** SQLite's primary result codes ERROR and CORRUPT, and its extended ones for failed reads. */
const MALFORMED = [1, 11]
const FAILED_READ = [266, 522, 8458]
const NOT_A_DATABASE = 26

/** Returns the error of ../failure.ts for one of SQLite, and any other error as it is. */
export function fromSqlite(error: unknown): unknown {
  const { errcode, message } = error as Error & { errcode?: number }
  if (errcode === undefined) return error
  if (errcode === NOT_A_DATABASE) return unrecognizedError(message)
  return MALFORMED.includes(errcode & 0xff) || FAILED_READ.includes(errcode) ? damageError(message) : new Error(message)
}
