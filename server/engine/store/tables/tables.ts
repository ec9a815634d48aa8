/** The tables of one partition. Each is set up when it is first used, because most partitions use few. */
import type { Keyspace } from '../keyspace/keyspace.ts'
import type { Loader } from '../keyspace/loader.ts'
import { DEFINITIONS, type Rows, type TableName, type Value } from './definitions.ts'
import { ItemTable, type RowTable } from './item-table.ts'
import { OwnRange } from './own-range.ts'
import { Settings } from './settings.ts'
import { Table, type TableParts } from './table.ts'

export type Remembered<T> = {
  /** Callers share the result, and must not change it. */
  get(): T
  /** Whether `get` needs no read. */
  isKnown(): boolean
  /** Takes the current result from a caller that has read it. */
  set(value: T): void
}

export class Tables {
  readonly settings: Settings
  readonly own: OwnRange
  readonly #parts: TableParts
  readonly #tables: Partial<Record<TableName, unknown>> = {}
  readonly #items: ItemTable[] = []
  readonly #remembered: (() => unknown)[] = []

  constructor(keyspace: Keyspace, loader: Loader) {
    this.settings = new Settings(keyspace, loader)
    this.own = new OwnRange(this.settings)
    this.#parts = { keyspace, loader, settings: this.settings, own: this.own }
  }

  get<N extends TableName>(name: N): Table<Rows[N]> {
    return (this.#tables[name] ??= new Table(name, DEFINITIONS[name], this.#parts)) as Table<Rows[N]>
  }

  /** Returns a table to code that treats all tables alike. */
  any(name: TableName): Table<Value[]> {
    return this.get(name) as Table<Value[]>
  }

  items(number: RowTable = undefined): ItemTable {
    return (this.#items[number === undefined ? 0 : number + 1] ??= new ItemTable(number, this.#parts))
  }

  /** Keeps the result of `read` until these tables change, so that periodic tasks do not reopen idle stores. */
  remember<T>(names: TableName[], read: () => T): Remembered<T> {
    const { keyspace } = this.#parts
    const versionOf = (name: TableName) => (this.#tables[name] ? this.get(name).version : 0)
    const version = () => names.reduce((sum, name) => sum + versionOf(name), keyspace.undone)
    let known: { version: number; value: T } | undefined
    const isKnown = () => known?.version === version()
    const set = (value: T) => void (known = { version: version(), value })
    const get = () => {
      keyspace.check()
      if (!isKnown()) set(read())
      return known!.value
    }
    this.#remembered.push(get)
    return { get, isKnown, set }
  }

  /** Call this before the files are closed. */
  rememberAll(): void {
    for (const get of this.#remembered) get()
  }
}
