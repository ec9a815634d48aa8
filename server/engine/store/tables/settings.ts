/** What a store keeps about itself, as JSON by name. A value stays the same object until it is set again. */
import type { Keyspace } from '../keyspace/keyspace.ts'
import type { Loader } from '../keyspace/loader.ts'
import { DEFINITIONS, type Rows } from './definitions.ts'
import { encodeRow, Ordering } from './ordering.ts'

export class Settings {
  readonly #keyspace: Keyspace
  readonly #rows: Ordering<Rows['setting']>
  readonly #parsed = new Map<string, unknown>()
  #undone = 0

  constructor(keyspace: Keyspace, loader: Loader) {
    this.#keyspace = keyspace
    this.#rows = new Ordering(keyspace, loader, () => DEFINITIONS.setting.prefix, [0])
  }

  get<T>(name: string): T | undefined {
    this.#forgetUndone()
    if (!this.#parsed.has(name)) {
      const row = this.#rows.get(name)
      this.#parsed.set(name, row && JSON.parse(row[1]))
    }
    return this.#parsed.get(name) as T | undefined
  }

  set(name: string, value: unknown): void {
    this.#forgetUndone()
    const row = [name, JSON.stringify(value)]
    this.#rows.set(row, encodeRow(row))
    this.#parsed.set(name, value)
  }

  #forgetUndone(): void {
    if (this.#undone === this.#keyspace.undone) return
    this.#undone = this.#keyspace.undone
    this.#parsed.clear()
  }
}
