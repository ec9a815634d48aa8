/** A table of definitions.ts. Writing a row reads nothing, except where a method says so. */
import type { Key, Span } from '../engines/engine.ts'
import type { Keyspace } from '../keyspace/keyspace.ts'
import type { Loader } from '../keyspace/loader.ts'
import { CLEARED_PREFIX, type Definition, type Value } from './definitions.ts'
import { endOf } from './keys.ts'
import { encodeRow, Ordering } from './ordering.ts'
import type { OwnRange } from './own-range.ts'
import type { Settings } from './settings.ts'

export type TableParts = { keyspace: Keyspace; loader: Loader; settings: Settings; own: OwnRange }

/** The number of rows, and the highest key or 0. */
type Count = { rows: number; last: number }

/** A cleared table continues under a new generation of keys. Those from `swept` on may still have old rows. */
type Generations = { current: number; swept: number }

export class Table<R extends Value[]> extends Ordering<R> {
  /** This grows with every change. */
  version = 0
  readonly #name: string
  readonly #definition: Definition
  readonly #settings: Settings
  readonly #index: Ordering<R> | undefined

  constructor(name: string, definition: Definition, { keyspace, loader, settings, own }: TableParts) {
    const { prefix, keyColumns, index, isClearable, isByItem } = definition
    const prefixOf = (prefix: string) => () =>
      isClearable
        ? prefixIn(prefix, settings.get<Generations>(`generations:${name}`)?.current ?? 0, definition)
        : prefix
    super(keyspace, loader, prefixOf(prefix), [...Array(keyColumns).keys()], isByItem && own)
    this.#name = name
    this.#definition = definition
    this.#settings = settings
    this.#index = index && new Ordering(keyspace, loader, prefixOf(index.prefix), index.key)
  }

  /** The table must have an index. */
  get index(): Ordering<R> {
    return this.#index!
  }

  /** The table must be numbered. */
  get count(): Count {
    return this.#settings.get<Count>(`count:${this.#name}`) ?? { rows: 0, last: 0 }
  }

  /** A table with an index or numbers must not have the row yet. */
  put(row: R): void {
    this.#set(row, encodeRow(row))
    if (this.#definition.isNumbered) this.#saveCount({ rows: this.count.rows + 1, last: row[0] as number })
  }

  /** A table with an index needs the whole row, and others only its key. A numbered one must have the row. */
  delete(row: Value[]): void {
    this.#set(row, null)
    if (!this.#definition.isNumbered) return
    const { rows, last } = this.count
    // Like SQLite, the table reuses the highest numbers. The cursors of digests contain them.
    const [previous] = row[0] === last && rows > 1 ? this.rows({ to: [last], reverse: true }) : []
    this.#saveCount({ rows: rows - 1, last: row[0] === last ? ((previous?.[0] as number) ?? 0) : last })
  }

  /** Reads the row with this key, and deletes it if it exists. */
  remove(...key: Value[]): void {
    const row = this.get(...key)
    if (row) this.delete(row)
  }

  clear(): void {
    const { current, swept } = this.#generations
    this.version += 1
    this.#settings.set(`generations:${this.#name}`, { current: current + 1, swept })
    if (this.#definition.isNumbered) this.#saveCount({ rows: 0, last: 0 })
  }

  /** The spans that hold the rows from before `clear`. Call `swept` when those are deleted. */
  get cleared(): { spans: Span[]; swept(): void } | undefined {
    const { prefix, index, isClearable } = this.#definition
    if (!isClearable) return undefined
    const { current, swept } = this.#generations
    if (current === swept) return undefined
    const spansOf = (prefix: string): Span[] => {
      const [from, second, to] = [swept, 1, current].map(generation => prefixIn(prefix, generation, this.#definition))
      if (from !== prefix) return [{ from: from!, to: to! }]
      return [
        { from, to: endOf(from) },
        { from: second!, to: to! },
      ]
    }
    return {
      spans: (index ? [prefix, index.prefix] : [prefix]).flatMap(spansOf),
      swept: () => this.#settings.set(`generations:${this.#name}`, { ...this.#generations, swept: current }),
    }
  }

  get #generations(): Generations {
    return this.#settings.get<Generations>(`generations:${this.#name}`) ?? { current: 0, swept: 0 }
  }

  #set(row: Value[], value: Buffer | null): void {
    this.version += 1
    this.set(row, value)
    this.#index?.set(row, value)
  }

  #saveCount(count: Count): void {
    this.#settings.set(`count:${this.#name}`, count)
  }
}

function prefixIn(prefix: string, generation: number, { isClearable }: Definition): Key {
  if (isClearable === 'in children' && generation === 0) return prefix
  const start = isClearable === 'in children' ? CLEARED_PREFIX + prefix : prefix
  return start + String.fromCharCode((generation >> 16) & 0xff, (generation >> 8) & 0xff, generation & 0xff)
}
