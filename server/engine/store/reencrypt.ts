/** Rewrites the cells of a partition file with the current data key, a page of rows at a time. */

import { pack } from 'msgpackr/pack'
import { unpack } from 'msgpackr/unpack'
import { keyIdOf } from '../../ports/encryption/data-key.ts'
import { type ColumnValue, cellOf, ENCRYPTED_TABLES, type EncryptedTable } from './encrypted-columns.ts'
import type { Query } from './loading/query-methods.ts'
import type { Store } from './store.ts'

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
    const cells = ENCRYPTED_TABLES[table]!
    const rows = readPage(store, cells, key)
    if (rows.length === 0) continue
    const last = pack(cells.key.map(name => rows.at(-1)![name])).toString('base64')
    store.encryption.save({ ...state, cursor: { table, key: last, rows: cursor.rows + rows.length } })
    return cells.columns.reduce((bytes, column) => bytes + rewrite(store, cells, column, rows), 0)
  }
  store.encryption.save({ ...state, phase: store.path === ':memory:' ? 'done' : 'file', hasPlaintext: false })
  return 0
}

/** Reads the next rows and those after them, into whose pages the growing rows are moved. Errors: those of `Loader`. */
export function loadPageToReencrypt(store: Store): Promise<void> {
  const { hasNewKey, state } = store.encryption
  const cursor = hasNewKey ? undefined : state?.cursor
  const queries = ENCRYPTED_TABLES.slice(cursor?.table)
    .filter(({ table }) => store.layout.has(table))
    .map((cells, at) => rowsAfter(store, cells, at === 0 ? cursor?.key : undefined, 4 * PAGE_ROWS, '1'))
  return store.loader.background({ queries, maxBytes: 2 * PAGE_BYTES })
}

function rowsAfter(
  { layout }: Store,
  { table, key }: EncryptedTable,
  cursor: string | undefined,
  limit: number,
  intact: string,
): Query {
  const after: ColumnValue[] = cursor === undefined ? [] : unpack(Buffer.from(cursor, 'base64'))
  const where = after.length > 0 ? `AND (${key}) > (${key.map(() => '?')})` : ''
  return [`SELECT * FROM ${layout.source(table)} WHERE ${intact} ${where} ORDER BY ${key} LIMIT ${limit}`, ...after]
}

function readPage(store: Store, cells: EncryptedTable, cursor: string | undefined): Row[] {
  if (!store.layout.has(cells.table)) return []
  const [sql, ...after] = rowsAfter(store, cells, cursor, PAGE_ROWS, store.layout.intact(cells.table))
  const statement = store.connection.prepare(sql)
  statement.setReadBigInts(true)
  const rows: Row[] = []
  let bytes = 0
  for (const row of statement.iterate(...after)) {
    rows.push(row)
    for (const column of cells.columns) bytes += (row[column] as Stored)?.length ?? 0
    if (bytes >= PAGE_BYTES) break
  }
  return rows
}

function rewrite(store: Store, cells: EncryptedTable, column: string, rows: Row[]): number {
  const { connection, encryption, writer } = store
  const { table, key } = cells
  let bytes = 0
  for (const row of rows) {
    const stored = row[column] as Stored
    if (stored === null || keyIdOf(stored) === encryption.state!.keys.keyId) continue
    const cell = cellOf(cells, column, name => row[name]!)
    const value = encryption.decrypt(stored, cell)
    const image = () => ({ json: value.toString(), size: Number(row.size) })
    if (table === 'item') writer.put(row.key as Uint8Array, image())
    else if (table === 'local_index') writer.putLocal(Number(row.number), row.key as Uint8Array, image())
    else {
      const update = connection.cached(`UPDATE ${table} SET ${column} = ? WHERE (${key}) = (${key.map(() => '?')})`)
      update.run(encryption.encrypt(value, cell), ...key.map(name => row[name]!))
    }
    bytes += stored.length
  }
  return bytes
}
