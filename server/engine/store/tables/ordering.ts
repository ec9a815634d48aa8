/** The rows of a table in one order: that of its primary key, or that of its index. */
import { Packr } from 'msgpackr/pack'
import type { Key, Later, Priority, Row, Span } from '../engines/engine.ts'
import type { Keyspace } from '../keyspace/keyspace.ts'
import type { Loader } from '../keyspace/loader.ts'
import type { Value } from './definitions.ts'
import { encodeKey, endOf } from './keys.ts'

/** `from` and `to` are the first columns of a key, and `after` is a whole key. `to` and `after` are exclusive. */
export type Bounds = {
  from?: Value[]
  after?: Value[]
  to?: Value[]
  reverse?: boolean
  /** Rows are deleted from this end, and the read need not pass their remains again. It must not be reversed. */
  isQueue?: boolean
}

/** How much of a range is loaded. */
export type Amount = { rows?: number; bytes?: number }

const packer = new Packr({ useRecords: false })

export function encodeRow(row: Value[]): Buffer {
  return packer.pack(row)
}

export class Ordering<R extends Value[]> {
  readonly #keyspace: Keyspace
  readonly #loader: Loader
  readonly #prefix: () => Key
  readonly #columns: number[]
  /** The engine keeps a mark for each deleted key until a compaction. This span is known to hold nothing else. */
  #gap: (Span & { undone: number }) | undefined

  constructor(keyspace: Keyspace, loader: Loader, prefix: () => Key, columns: number[]) {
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
    const key = this.keyOf(...parts)
    if (value && this.#gap && key >= this.#gap.from && key < this.#gap.to) this.#gap.to = key
    this.#keyspace.set(key, value)
  }

  /** This waits for the disk, unless the table is resident or its rows were loaded a moment ago. */
  rows(bounds: Bounds = {}): Generator<R> {
    const span = this.#spanOf(bounds)
    return this.#decoded(this.#keyspace.range(span), bounds.isQueue ? span : undefined)
  }

  /** Runs `use` when `amount` rows are in memory. It may call `rows` later too. Errors: those of `Loader`. */
  load<T>(
    bounds: Bounds,
    { rows = Number.POSITIVE_INFINITY, bytes = Number.POSITIVE_INFINITY }: Amount,
    use: (rows: () => Generator<R>) => T,
    priority: Priority = 'background',
  ): Later<T> {
    const [span, prefix] = [this.#spanOf(bounds), this.#prefix()]
    // The table may be cleared meanwhile, and a new row may shorten the gap.
    const isSame = () => prefix === this.#prefix() && this.#spanOf(bounds).from >= span.from
    return this.#loader.span({ ...span, rows, bytes }, priority, loaded =>
      use(() => (isSame() ? this.#decoded(loaded(), bounds.isQueue ? span : undefined) : this.rows(bounds))),
    )
  }

  /** Resolves with the first `limit` rows. Errors: those of `Loader`. */
  async page(bounds: Bounds, limit: number): Promise<R[]> {
    return this.load(bounds, { rows: limit }, rows => rows().take(limit).toArray())
  }

  #spanOf({ from = [], after, to, reverse, isQueue }: Bounds): Span {
    const span = {
      from: after ? `${this.keyOf(...after)}\0` : this.keyOf(...from),
      to: to ? this.keyOf(...to) : endOf(this.#prefix()),
      reverse,
    }
    const gap = isQueue ? this.#currentGap() : undefined
    if (gap && span.from >= gap.from && span.from < gap.to) span.from = gap.to
    return span
  }

  #currentGap(): Span | undefined {
    return this.#gap?.undone === this.#keyspace.undone ? this.#gap : undefined
  }

  *#decoded(rows: Iterable<Row>, queue: Span | undefined): Generator<R> {
    let unnoted = queue
    for (const [key, value] of rows) {
      if (unnoted) this.#noteGap(unnoted.from, key)
      unnoted = undefined
      yield packer.unpack(value)
    }
    if (unnoted && unnoted.from < unnoted.to) this.#noteGap(unnoted.from, unnoted.to)
  }

  #noteGap(from: Key, to: Key): void {
    const gap = this.#currentGap()
    const isAdjacent = gap !== undefined && from >= gap.from && from <= gap.to
    this.#gap = { from: isAdjacent ? gap.from : from, to, undone: this.#keyspace.undone }
  }
}
