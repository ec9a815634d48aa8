/** Rewrites the cells of a store with the current data key, a page of rows at a time. */

import { pack } from 'msgpackr/pack'
import { unpack } from 'msgpackr/unpack'
import { keyIdOf } from '../../ports/encryption/data-key.ts'
import { itemCell } from './encryption.ts'
import { following } from './ranges.ts'
import type { StoreParts } from './store-parts.ts'
import { cellOf, DEFINITIONS, type Stored, type TableName, type Value } from './tables/definitions.ts'
import type { ItemTable } from './tables/item-table.ts'

/** Requests wait while a page is rewritten, so pages are small. */
const PAGE_ROWS = 128
const PAGE_BYTES = 256 * 1024

/** The cursor's `table` counts these, then the items, and then the local indexes. */
const TABLES: TableName[] = ['lock', 'change', 'changed_entry', 'tail']

/** `rewrite` returns the number of bytes that it has written. */
type Cells = { key: Value[]; bytes: number; rewrite(): number }

/**
 * Loads the next page, and returns a function that rewrites it and returns the number of bytes written. Call that within
 * a transaction. Errors: those of `Loader`.
 */
export async function loadPageToReencrypt(parts: StoreParts): Promise<() => number> {
  const { encryption, tables } = parts
  const { state } = encryption
  // The transaction itself adopts a new key.
  if (encryption.hasNewKey || state?.phase !== 'rows') return () => 0
  const { cursor = { table: 0, rows: 0 }, ...rest } = state
  const end =
    TABLES.length +
    1 +
    tables
      .get('local_statistics')
      .rows()
      .reduce((most, [at]) => Math.max(most, at + 1), 0)
  const after: Value[] | undefined = cursor.key === undefined ? undefined : unpack(Buffer.from(cursor.key, 'base64'))
  const rows = await load(parts, cursor.table, after)
  return () => {
    if (encryption.state !== state) return 0
    const page = firstPage(rows())
    const key = page.length > 0 ? pack(page.at(-1)!.key).toString('base64') : undefined
    const table = key === undefined ? cursor.table + 1 : cursor.table
    if (table >= end) encryption.save({ ...rest, phase: 'file', hasPlaintext: false })
    else encryption.save({ ...rest, cursor: { table, key, rows: cursor.rows + page.length } })
    return page.reduce((bytes, { rewrite }) => bytes + rewrite(), 0)
  }
}

function firstPage(rows: Iterable<Cells>): Cells[] {
  const page: Cells[] = []
  let bytes = 0
  for (const row of rows) {
    bytes += row.bytes
    if (page.push(row) >= PAGE_ROWS || bytes >= PAGE_BYTES) break
  }
  return page
}

async function load(parts: StoreParts, table: number, after: Value[] | undefined): Promise<() => Iterable<Cells>> {
  const { tables, loader } = parts
  const name = TABLES[table]
  if (name) {
    const amount = { rows: PAGE_ROWS, bytes: 2 * PAGE_BYTES }
    return tables.any(name).load({ after }, amount, rows => () => rows().map(row => cellsOf(parts, name, row)))
  }
  const items = tables.items(table === TABLES.length ? undefined : table - TABLES.length - 1)
  const extent = items.extentOf({ from: after && following(after[0] as Uint8Array) }, PAGE_ROWS, PAGE_BYTES)
  const cells = ({ at, size, stored }: { at: string; size: number; stored: Stored }) =>
    imageOf(parts, items, items.itemKey(at), stored, size)
  return loader.span(extent, 'background', rows => () => items.items(rows()).map(cells))
}

function imageOf({ encryption }: StoreParts, items: ItemTable, key: Buffer, stored: Stored, size: number): Cells {
  const rewrite = () => {
    if (keyIdOf(stored) === encryption.state!.keys.keyId) return 0
    const cell = itemCell(items.number, key, size)
    items.put(key, encryption.encrypt(encryption.decrypt(stored, cell), cell), size)
    return stored.length
  }
  return { key: [key], bytes: size, rewrite }
}

function cellsOf({ encryption, tables }: StoreParts, name: TableName, row: Value[]): Cells {
  const { columns, keyColumns, encrypted } = DEFINITIONS[name]
  const places = encrypted!.columns.map(column => columns.indexOf(column)).filter(at => (row[at] ?? null) !== null)
  const bytes = places.reduce((sum, at) => sum + (row[at] as Stored).length, 0)
  const rewrite = () => {
    if (places.every(at => keyIdOf(row[at] as Stored) === encryption.state!.keys.keyId)) return 0
    for (const at of places) {
      const cell = cellOf(name, columns[at]!, row)
      row[at] = encryption.encrypt(encryption.decrypt(row[at] as Stored, cell), cell)
    }
    tables.any(name).put(row)
    return bytes
  }
  return { key: row.slice(0, keyColumns), bytes, rewrite }
}
