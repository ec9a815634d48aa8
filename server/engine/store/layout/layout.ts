/**
 * Hides from the readers and writers which layout a file has. The layout is recognized by its tables, because a log
 * entry can raise the format number of a file that is not yet converted.
 */
import type { Connection } from '../connection.ts'
import { IMAGE_CRC } from './checksums.ts'
import { ClusteredRows } from './clustered-rows.ts'
import { InlineRows } from './inline-rows.ts'
import type { KeyedRows, RowTable } from './keyed-rows.ts'
import { checksumOf, createTable, type TableName } from './tables.ts'

export type AnyTable = TableName | 'item' | 'local_index'

export class Layout {
  /** Whether the file has the layout of format 5. */
  readonly isClustered: boolean
  readonly #database: Connection
  readonly #rows: KeyedRows[] = []
  #hasStamps: boolean | undefined

  constructor(database: Connection) {
    this.#database = database
    this.isClustered = this.has('item_key')
  }

  has(table: string): boolean {
    return this.#database.arrays('SELECT 1 FROM sqlite_schema WHERE name = ?').get(table) !== undefined
  }

  /** Creates a table that not every file needs, unless it exists. */
  create(table: TableName): void {
    for (const sql of createTable(table, this.isClustered).split(';')) if (sql) this.#database.exec(sql)
  }

  /** Whether the file has the tables of a global table (../stamps.ts). */
  get hasStamps(): boolean {
    return (this.#hasStamps ??= this.has('stamp'))
  }

  createStamps(): void {
    if (this.hasStamps) return
    this.create('stamp')
    this.create('outbox')
    this.#hasStamps = true
  }

  /** The transaction may have created tables. */
  rolledBack(): void {
    this.#hasStamps = undefined
  }

  rows(table: RowTable): KeyedRows {
    const Rows = this.isClustered ? ClusteredRows : InlineRows
    return (this.#rows[table === undefined ? 0 : table + 1] ??= new Rows(this.#database, table))
  }

  /** Returns what to select from in order to get all columns of a table, including `key`. */
  source(table: AnyTable): string {
    return this.isClustered && isKeyed(table) ? `${table}_key LEFT JOIN ${table} USING (id)` : table
  }

  /** Returns an SQL condition that is true for a row of `source(table)`, and throws if that row is damaged (INV-F1). */
  intact(table: AnyTable): string {
    return this.isClustered ? `iif(${matches(table)}, 1, mismatch('${table}'))` : '1'
  }
}

function isKeyed(table: AnyTable): table is 'item' | 'local_index' {
  return table === 'item' || table === 'local_index'
}

function matches(table: AnyTable): string {
  if (!isKeyed(table)) return `checksum = ${checksumOf(table)}`
  const key = `typeof(key) = 'blob' AND key_checksum = crc32(key, ${table === 'item' ? 0 : 'number'})`
  return `${key} AND ${IMAGE_CRC} = iif(typeof(image) = 'text', crc32(image, 0), 0)`
}
