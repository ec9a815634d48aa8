/** Rewrites the cells of a partition file with the current data key, a page of rows at a time. */

import { pack } from 'msgpackr/pack'
import { unpack } from 'msgpackr/unpack'
import { keyIdOf } from '../encryption/data-key.ts'
import { type ColumnValue, cellOf, ENCRYPTED_TABLES, type EncryptedTable } from './encrypted-columns.ts'
import type { Store } from './store.ts'
import type { Prefetch, Query } from './thread-methods.ts'

type Row = Record<string, ColumnValue>
type Stored = string | Uint8Array | null

/** Requests wait while a page is rewritten, so pages are small. */
const PAGE_ROWS = 128
const PAGE_BYTES = 256 * 1024

/** Rewrites the next page and returns the number of bytes written. Call it within a transaction. */
export function reencryptPage(store: Store): number {
  const { cursor = { table: 0, rows: 0 }, ...state } = store.encryption.state!
  if (state.phase !== 'rows') return 0
  for (let { table, key } = cursor; table < ENCRYPTED_TABLES.length; table++, key = undefined) {
    const layout = ENCRYPTED_TABLES[table]!
    const rows = readPage(store, layout, key)
    if (rows.length === 0) continue
    const last = pack(layout.key.map(name => rows.at(-1)![name])).toString('base64')
    store.encryption.save({ ...state, cursor: { table, key: last, rows: cursor.rows + rows.length } })
    return layout.columns.reduce((bytes, column) => bytes + rewrite(store, layout, column, rows), 0)
  }
  store.encryption.save({ ...state, phase: store.path === ':memory:' ? 'done' : 'file', hasPlaintext: false })
  return 0
}

/** Returns the pages of the next rows and of those after them, into which the growing rows are moved. */
export function reencryptionPrefetch(store: Store): Prefetch {
  const { hasNewKey, state } = store.encryption
  const cursor = hasNewKey ? undefined : state?.cursor
  const queries = ENCRYPTED_TABLES.slice(cursor?.table)
    .filter(layout => hasTable(store, layout))
    .map((layout, at) => rowsAfter(layout, at === 0 ? cursor?.key : undefined, 4 * PAGE_ROWS))
  return { queries, maxBytes: 2 * PAGE_BYTES }
}

function hasTable({ connection }: Store, { table }: EncryptedTable): boolean {
  return connection.prepare('SELECT 1 FROM sqlite_schema WHERE name = ?').get(table) !== undefined
}

function rowsAfter({ table, key }: EncryptedTable, cursor: string | undefined, limit: number): Query {
  const after: ColumnValue[] = cursor === undefined ? [] : unpack(Buffer.from(cursor, 'base64'))
  const where = after.length > 0 ? `WHERE (${key}) > (${key.map(() => '?')})` : ''
  return [`SELECT * FROM ${table} ${where} ORDER BY ${key} LIMIT ${limit}`, ...after]
}

function readPage(store: Store, layout: EncryptedTable, cursor: string | undefined): Row[] {
  if (!hasTable(store, layout)) return []
  const [sql, ...after] = rowsAfter(layout, cursor, PAGE_ROWS)
  const statement = store.connection.prepare(sql)
  statement.setReadBigInts(true)
  const rows: Row[] = []
  let bytes = 0
  for (const row of statement.iterate(...after)) {
    rows.push(row)
    for (const column of layout.columns) bytes += (row[column] as Stored)?.length ?? 0
    if (bytes >= PAGE_BYTES) break
  }
  return rows
}

function rewrite({ connection, encryption }: Store, layout: EncryptedTable, column: string, rows: Row[]): number {
  const { table, key } = layout
  const update = connection.prepare(`UPDATE ${table} SET ${column} = ? WHERE (${key}) = (${key.map(() => '?')})`)
  let bytes = 0
  for (const row of rows) {
    const stored = row[column] as Stored
    if (stored === null || keyIdOf(stored) === encryption.state!.keys.keyId) continue
    const cell = cellOf(layout, column, name => row[name]!)
    update.run(encryption.encrypt(encryption.decrypt(stored, cell), cell), ...key.map(name => row[name]!))
    bytes += stored.length
  }
  return bytes
}
