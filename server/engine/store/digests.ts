/**
 * Computes digests of a partition's rows, table by table and page by page. File bytes cannot be compared, because two
 * replicas lay out the same rows differently. Cursors and the digests of values are those of the last release, so
 * replicas are also compared during an upgrade.
 */

import { createHash, type Hash } from 'node:crypto'
import { itemCell } from './encryption.ts'
import type { Row } from './engines/engine.ts'
import { hashItems } from './engines/hashed-items.ts'
import { following } from './ranges.ts'
import { hasStamps } from './stamps.ts'
import type { StoreParts } from './store-parts.ts'
import { cellOf, DEFINITIONS, type Stored, type TableName, type Value } from './tables/definitions.ts'
import type { ItemBounds, ItemTable, RowTable } from './tables/item-table.ts'

/** `next` is the cursor of the next page, or undefined after the last one. */
export type DigestPage = { digest: string; bytes: number; next: string | undefined }

type LoadedPage = (seed: string) => DigestPage

type Digested = TableName | 'item' | 'local_index'

/**
 * These tables hold everything that apply writes, except for the applied state, which seeds the digest, and the log
 * tail, which differs between replicas. Only global tables have the last two.
 */
const TABLES: Digested[] = [
  ...(['item', 'local_index', 'local_statistics', 'consumed', 'document', 'stream', 'change'] as const),
  ...(['changed_entry', 'expiry', 'prepared', 'lock', 'decision', 'token', 'stamp', 'outbox'] as const),
]

type HashedRow = [primaryKey: Value[], values: Value[]]
type Place = { table: number; key: Value[] | undefined }

/** The rows of one table, or of one local index, from the cursor on. */
type Source = {
  table: number
  /** With `asStored`, items are not decrypted. */
  rows(asStored: boolean): Iterable<HashedRow>
  /** Resolves with a function that works like `rows`, and does not wait for the disk for about `bytes`. */
  load(bytes: number): Promise<Source['rows']>
}

export class DigestReader {
  readonly #parts: StoreParts

  constructor(parts: StoreParts) {
    this.#parts = parts
  }

  /** Resolves with a function that hashes a page as it is when it is called, without waiting for the disk. Errors: those of `Loader`. */
  async load(from: string | undefined, maxBytes: number, asStored = false): Promise<LoadedPage> {
    const { table, key } = placeOf(from)
    const isOfItems = asStored && TABLES[table] === 'item'
    return isOfItems
      ? this.#loadStored(from, key?.[0] as Buffer | undefined, maxBytes)
      : this.#loadRows(from, maxBytes, asStored)
  }

  /**
   * A thread hashes the stored rows of the items. The request thread repeats that only if one of them has changed since.
   * The page with the last item goes on with the other tables, so it is hashed like them.
   */
  async #loadStored(from: string | undefined, after: Buffer | undefined, maxBytes: number): Promise<LoadedPage> {
    const { keyspace, loader, tables } = this.#parts
    const items = tables.items()
    const span = items.spanOf({ from: after && following(after) })
    if (span.from >= span.to) return this.#loadRows(from, maxBytes, true)
    const [since, early] = await loader.whenOpen(async () => {
      const { oldest, database } = keyspace
      // After an error, the keyspace reads the same rows itself, and reports it.
      return [oldest, await database.hashItems?.(span, maxBytes)?.catch(() => undefined)] as const
    }, 'background')
    const lastPage = early ? undefined : await this.#loadRows(from, maxBytes, true)
    return seed => {
      const isCurrent = early && !keyspace.hasChanged({ from: span.from, to: `${early.end}\0` }, since)
      const hashed = isCurrent ? early : hashItems(keyspace.range(span, 'background'), maxBytes)
      if (!hashed) return lastPage?.(seed) ?? this.page(seed, from, maxBytes, true)
      const digest = digestOf(createHash('sha256').update(`${seed} ${hashed.sha256}`))
      return { digest, bytes: hashed.bytes, next: cursorAfter(items.itemKey(hashed.last)) }
    }
  }

  async #loadRows(from: string | undefined, maxBytes: number, asStored: boolean): Promise<LoadedPage> {
    const loaded = new Map<string, Source['rows']>()
    let missing = maxBytes
    for (const [name, source] of this.#sources(placeOf(from))) {
      if (missing <= 0) break
      const rows = await source.load(missing)
      loaded.set(name, rows)
      for (const [, values] of rows(true)) if ((missing -= bytesOf(values)) <= 0) break
    }
    return seed => this.page(seed, from, maxBytes, asStored, loaded)
  }

  /** Hashes `seed` and about `maxBytes` of rows after the cursor `from`, at least one row. */
  page(
    seed: string,
    from: string | undefined,
    maxBytes: number,
    asStored = false,
    loaded?: Map<string, Source['rows']>,
  ): DigestPage {
    const hash = createHash('sha256').update(seed)
    const place = placeOf(from)
    const sources = [...this.#sources(place)]
    let bytes = 0
    for (let { table } = place; table < this.#tables; table++) {
      hash.update(`\n${TABLES[table]}\n`)
      for (const [name, source] of sources.filter(([, source]) => source.table === table))
        for (const [primaryKey, values] of (loaded?.get(name) ?? source.rows)(asStored)) {
          bytes += hashRow(hash, values)
          if (bytes >= maxBytes) return { digest: digestOf(hash), bytes, next: textOf(table, primaryKey) }
        }
    }
    return { digest: digestOf(hash), bytes, next: undefined }
  }

  get #tables(): number {
    return hasStamps(this.#parts.tables) ? TABLES.length : TABLES.length - 2
  }

  *#sources({ table, key }: Place): Generator<[name: string, source: Source]> {
    for (; table < this.#tables; table++, key = undefined) {
      const name = TABLES[table]!
      if (name === 'item') yield [name, this.#items(table, undefined, key?.[0])]
      else if (name !== 'local_index') yield [name, this.#others(table, name, key)]
      else {
        const [first = 0, after] = (key ?? []) as [number?, Uint8Array?]
        for (const [number] of this.#parts.tables.get('local_statistics').rows({ from: [first] }))
          yield [`${name} ${number}`, this.#items(table, number, number === first ? after : undefined)]
      }
    }
  }

  #items(table: number, number: RowTable, after: Value | undefined): Source {
    const { keyspace, loader, tables } = this.#parts
    const items = tables.items(number)
    const bounds: ItemBounds = { from: after === undefined ? undefined : following(after as Uint8Array) }
    return {
      table,
      rows: asStored => this.#itemRows(items, keyspace.range(items.spanOf(bounds)), asStored),
      // An item's JSON is usually longer than its size, so these are all items of the page.
      load: async bytes =>
        loader.span(
          items.extentOf(bounds, Number.POSITIVE_INFINITY, bytes),
          'background',
          rows => (asStored: boolean) => this.#itemRows(items, rows(), asStored),
        ),
    }
  }

  *#itemRows(items: ItemTable, rows: Iterable<Row>, asStored: boolean): Generator<HashedRow> {
    // Each replica encrypts the rows of local indexes itself.
    const decrypts = !asStored || items.number !== undefined
    for (const { at, size, stored } of items.items(rows)) {
      const key = items.itemKey(at)
      const json = Buffer.from(
        decrypts ? this.#parts.encryption.decrypt(stored, itemCell(items.number, key, size)) : stored,
      )
      const primaryKey = items.number === undefined ? [key] : [items.number, key]
      yield [primaryKey, [...primaryKey, json, size]]
    }
  }

  #others(table: number, name: TableName, after: Value[] | undefined): Source {
    const rows = this.#parts.tables.any(name)
    const hashed = (row: Value[]): HashedRow => {
      const values = this.#decrypted(name, row)
      // These numbers only define the order.
      return [
        row.slice(0, DEFINITIONS[name].keyColumns),
        name === 'decision' || name === 'token' ? values.slice(1) : values,
      ]
    }
    return {
      table,
      rows: () => rows.rows({ after }).map(hashed),
      // It reads a margin, because ciphertexts are longer than their values.
      load: async bytes => rows.load({ after }, { bytes: 2 * bytes }, loaded => () => loaded().map(hashed)),
    }
  }

  /** Returns a row's values as a store without encryption has them, so that all replicas agree. */
  #decrypted(name: TableName, row: Value[]): Value[] {
    const { columns, encrypted } = DEFINITIONS[name]
    return row.map((value, at) => {
      const column = columns[at]!
      if (value === null || !encrypted?.columns.includes(column)) return value
      const plaintext = this.#parts.encryption.decrypt(value as Stored, cellOf(name, column, row))
      return column === 'bytes' ? plaintext : plaintext.toString()
    })
  }
}

/** Returns the name of the table that a cursor points into. */
export function tableAt(from: string | undefined): string {
  return TABLES[placeOf(from).table]!
}

/** Returns the key of the item at a cursor, if it points into the items. */
export function itemAt(from: string | undefined): Buffer | undefined {
  const { table, key } = placeOf(from)
  return TABLES[table] === 'item' ? (key?.[0] as Buffer | undefined) : undefined
}

/** Returns the cursor of the page that begins after an item's key. */
export function cursorAfter(key: Buffer): string {
  return textOf(TABLES.indexOf('item'), [key])
}

/** Hashes a row and returns its approximate size. Types and lengths come first, so the encoding is unambiguous. */
export function hashRow(hash: Hash, row: Value[]): number {
  hash.update(`${row.map(kindOf).join(',')};`)
  for (const value of row) if (isLong(value)) hash.update(value)
  return bytesOf(row)
}

function bytesOf(row: Value[]): number {
  return row.reduce<number>((sum, value) => sum + (isLong(value) ? value.length : 8), 0)
}

function isLong(value: Value): value is string | Uint8Array {
  return typeof value === 'string' || value instanceof Uint8Array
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
  return JSON.stringify([TABLES[table], ...parts])
}

type Part = { text?: string; bytes?: string; number?: string }

function placeOf(text: string | undefined): Place {
  if (text === undefined) return { table: 0, key: undefined }
  const [name, ...parts] = JSON.parse(text) as [string, ...Part[]]
  const table = TABLES.indexOf(name as Digested)
  if (table < 0) throw new Error(`this version of Tavola knows no table ${name}`)
  const numberOf = name === 'change' || name === 'changed_entry' ? BigInt : Number
  const key = parts.map(
    ({ text, bytes, number }) => text ?? (bytes === undefined ? numberOf(number!) : Buffer.from(bytes, 'base64')),
  )
  return { table, key }
}
