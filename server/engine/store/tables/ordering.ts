/** The rows of a table in one order: that of its primary key, or that of its index. */

import { Packr } from 'msgpackr/pack'
import type { Extent, Key, Later, Priority, Row, Span } from '../engines/engine.ts'
import type { Keyspace } from '../keyspace/keyspace.ts'
import type { Loader } from '../keyspace/loader.ts'
import type { Value } from './definitions.ts'
import { encodeKey, endOf } from './keys.ts'

/** Limits a span of items to those that the store serves. */
export type Clamp = { clamp(span: Span, keyOf: (key: Uint8Array) => Key): Span }

/** `from` and `to` are the first columns of a key, and `after` is a whole key. `to` and `after` are exclusive. */
export type Bounds = { from?: Value[]; after?: Value[]; to?: Value[]; reverse?: boolean }

/** How much of a range is loaded. */
export type Amount = Partial<Pick<Extent, 'rows' | 'bytes' | 'hasGroups'>>

const packer = new Packr({ useRecords: false })

export function encodeRow(row: Value[]): Buffer {
  return packer.pack(row)
}

export class Ordering<R extends Value[]> {
  readonly #keyspace: Keyspace
  readonly #loader: Loader
  readonly #prefix: () => Key
  readonly #columns: number[]
  readonly #own: Clamp | undefined

  /** With `own`, the keys are those of items. */
  constructor(keyspace: Keyspace, loader: Loader, prefix: () => Key, columns: number[], own?: Clamp) {
    this.#own = own
    this.#keyspace = keyspace
    this.#loader = loader
    this.#prefix = prefix
    this.#columns = columns
  }

  keyOf(...parts: Value[]): Key {
    return this.#prefix() + encodeKey(parts)
  }

  get(...parts: Value[]): R | undefined {
    const value = this.#keyspace.get(this.keyOf(...parts))
    return value && packer.unpack(value)
  }

  /** Stores the encoded row, or deletes it if `value` is null. Only `Table` calls this. */
  set(row: Value[], value: Buffer | null): void {
    const parts = this.#columns.map((column): Value => row[column]!)
    if (parts.includes(null)) return
    this.#keyspace.set(this.keyOf(...parts), value)
  }

  /** This waits for the disk, unless the table is resident or its rows were loaded a moment ago. */
  rows(bounds: Bounds = {}): Generator<R> {
    return decoded(this.#keyspace.range(this.#spanOf(bounds)))
  }

  /** Runs `use` when `amount` rows are in memory. It may call `rows` later too. Errors: those of `Loader`. */
  load<T>(
    bounds: Bounds,
    { rows = Number.POSITIVE_INFINITY, bytes = Number.POSITIVE_INFINITY, hasGroups }: Amount,
    use: (rows: () => Generator<R>) => T,
    priority: Priority = 'background',
  ): Later<T> {
    const prefix = this.#prefix()
    // The table may be cleared meanwhile.
    return this.#loader.span({ ...this.#spanOf(bounds), rows, bytes, hasGroups }, priority, loaded =>
      use(() => (prefix === this.#prefix() ? decoded(loaded()) : this.rows(bounds))),
    )
  }

  /** Resolves with the first `limit` rows. Errors: those of `Loader`. */
  async page(bounds: Bounds, limit: number): Promise<R[]> {
    return this.load(bounds, { rows: limit }, rows => rows().take(limit).toArray())
  }

  #spanOf({ from = [], after, to, reverse }: Bounds): Span {
    const span = {
      from: after ? `${this.keyOf(...after)}\0` : this.keyOf(...from),
      to: to ? this.keyOf(...to) : endOf(this.#prefix()),
      reverse,
    }
    return this.#own ? this.#own.clamp(span, key => this.keyOf(key)) : span
  }
}

function* decoded<R>(rows: Iterable<Row>): Generator<R> {
  for (const [, value] of rows) yield packer.unpack(value)
}
