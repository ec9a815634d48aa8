/** The tasks that load the pages of items, local index rows and expiries. Rows must have the layout of format 5. */
import type { Connection } from '../../connection.ts'
import type { ClusteredRows } from '../../layout/clustered-rows.ts'
import type { RowTable } from '../../layout/keyed-rows.ts'
import type { Layout } from '../../layout/layout.ts'
import { LABELS, type RowId } from '../../layout/row-ids.ts'
import { boundsOf, FIRST_ROWS, following, nextRows } from '../../ranges.ts'
import { type RowRange, TRANSACTION_KEYS, type TransactionRows } from '../../rows.ts'
import { bytesInLeaf, type IndexKey } from './btree-page.ts'
import type { Task, Trees } from './trees.ts'

/** This is at least what a cell needs in addition to its key or image, including the overhead of encryption. */
const CELL_BYTES = 80

export class RowPages {
  readonly #database: Connection
  readonly #layout: Layout
  readonly #trees: Trees
  readonly #roots = new Map<string, number>()

  constructor(database: Connection, layout: Layout, trees: Trees) {
    this.#database = database
    this.#layout = layout
    this.#trees = trees
  }

  /** Loads the keys of the items, after which a lookup needs only one read. */
  keys(budget: (pages: number) => number): Task {
    return this.#trees.whole(this.#root('item_key'), budget)
  }

  /** Loads a row, or the keys that prove its absence. */
  *row(table: RowTable, key: Uint8Array): Task {
    const [rows, trees] = [this.#rows(table), this.#trees]
    yield* trees.index(this.#root(rows.keyTable), indexKey(table, key))
    const id = rows.idOf(key)
    if (id) yield* trees.overflow(yield* trees.table(this.#root(rows.table), [id]))
  }

  /** Loads the pages that change if a row gets an image of `length` characters, or is deleted if that is undefined. */
  *change(table: RowTable, key: Uint8Array, length: number | undefined): Task {
    const [rows, trees] = [this.#rows(table), this.#trees]
    const keyLeaves = yield* trees.index(this.#root(rows.keyTable), indexKey(table, key))
    const id = rows.idOf(key)
    if (!id && length === undefined) return
    const leaves = yield* trees.table(this.#root(rows.table), id ? [id] : rows.placesOf(key))
    const added = length === undefined ? 0 : bytesInLeaf(length + CELL_BYTES)
    const growth = id ? added - bytesInLeaf(rows.lengthOf(id)) : added
    const tasks = [trees.siblings(leaves, growth)]
    if (id) tasks.push(trees.overflow(leaves))
    if (!id || length === undefined) tasks.push(trees.siblings(keyLeaves, (id ? -1 : 1) * (key.length + CELL_BYTES)))
    yield tasks
  }

  /** Loads a page of rows, in the same batches as `StoreReader.range` reads it. */
  *range(table: RowTable, range: RowRange): Task {
    const [rows, trees] = [this.#rows(table), this.#trees]
    const { reverse = false, limit = Number.POSITIVE_INFINITY, maxBytes } = range
    let { from, to } = boundsOf(range)
    for (let [wanted, count, bytes] = [Math.min(limit, FIRST_ROWS), 0, 0]; ; wanted = nextRows(count, bytes, range)) {
      yield* trees.index(this.#root(rows.keyTable), indexKey(table, from), indexKey(table, to), wanted + 1, reverse)
      const ids = rows.idsIn(from, to, wanted, reverse)
      yield* trees.overflow(yield* trees.table(this.#root(rows.table), ids))
      count += ids.length
      if (ids.length < wanted || count >= limit) return
      const { last, size } = rows.totalsOf(from, to, wanted, reverse)
      bytes += size
      if (!last || bytes >= maxBytes) return
      if (reverse) to = Buffer.from(last)
      else from = following(last)
    }
  }

  /** Loads the pages that change if an item gets the expiry `time`, or none if that is null. It suits both layouts. */
  *expiry(key: Uint8Array, time: number | null): Task {
    const bytes = key.length + CELL_BYTES
    const leaves = yield* this.#trees.index(this.#root('expiry'), [key])
    const [before = null] = (this.#database.arrays('SELECT time FROM expiry WHERE key = ?').get(key) ?? []) as number[]
    const tasks: Task[] = []
    if (before !== null) tasks.push(this.#expiryByTime([before, key], -bytes))
    if (time !== null) tasks.push(this.#expiryByTime([time, key], bytes))
    if (tasks.length === 1) tasks.push(this.#trees.siblings(leaves, time === null ? -bytes : bytes))
    if (tasks.length > 0) yield tasks
  }

  *#expiryByTime(entry: IndexKey, bytes: number): Task {
    yield* this.#trees.siblings(yield* this.#trees.index(this.#root('expiry_time'), entry), bytes)
  }

  /** Loads the page of an item's stamp, and with `grows` those that change if it is full. It suits both layouts. */
  *stamp(key: Uint8Array, grows = false): Task {
    const leaves = yield* this.#trees.index(this.#root('stamp'), [key])
    if (grows) yield* this.#trees.siblings(leaves, key.length + CELL_BYTES)
  }

  /** Returns the tasks that load a transaction's decision and client token. They suit both layouts. */
  transaction({ transaction, token }: TransactionRows): Task[] {
    const tasks: Task[] = []
    if (transaction !== undefined) tasks.push(this.#around('decision', transaction))
    if (token !== undefined) tasks.push(this.#around('token', token))
    return tasks
  }

  /** Loads the rows on both sides of a key, as `TransactionReader` reads them. */
  *#around(table: keyof typeof TRANSACTION_KEYS, key: string): Task {
    const [column, trees] = [TRANSACTION_KEYS[table], this.#trees]
    yield* trees.index(this.#root(`sqlite_autoindex_${table}_1`), [Buffer.from(key)])
    const side = (condition: string, order: string) =>
      `(SELECT number FROM ${table} WHERE ${column} ${condition} ?1 ORDER BY ${column} ${order})`
    const numbers = this.#database.arrays(`SELECT ${side('>=', 'ASC')}, ${side('<', 'DESC')}`).get(key)
    const ids = (numbers as unknown as (number | null)[])
      .filter(number => number !== null)
      .map((number): RowId => [Math.floor(number / LABELS), number % LABELS])
    yield* trees.overflow(yield* trees.table(this.#root(table), ids))
  }

  #rows(table: RowTable): ClusteredRows {
    return this.#layout.rows(table) as ClusteredRows
  }

  #root(name: string): number {
    let root = this.#roots.get(name)
    if (root === undefined) {
      root = this.#database.cached('SELECT rootpage FROM sqlite_schema WHERE name = ?').get(name)!.rootpage as number
      this.#roots.set(name, root)
    }
    return root
  }
}

function indexKey(table: RowTable, key: Uint8Array): IndexKey {
  return table === undefined ? [key] : [table, key]
}
