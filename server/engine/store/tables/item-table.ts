/**
 * The items of a partition, or the rows of one local index.
 *
 * Each item is one row. Its key is the item's, with the byte 1 after each zero byte. Its value is the byte 1, the item's
 * size (4 bytes) and the image.
 *
 * A row that begins with the byte 0 is no item. Earlier versions have left such rows, and
 * ../../../migrations/pieces.ts does not reach all of them: it skips foreign rows, and the stores that 0.8 has joined.
 */
import { asBuffer, MARK } from '../../../ports/encryption/data-key.ts'
import type { Change, Extent, Key, Row, Span } from '../engines/engine.ts'
import { damageError } from '../failure.ts'
import type { Keyspace } from '../keyspace/keyspace.ts'
import { ITEM_PREFIX, LOCAL_INDEX_PREFIX, type Stored } from './definitions.ts'
import { endOf } from './keys.ts'
import type { OwnRange } from './own-range.ts'
import type { TableParts } from './table.ts'

/** The number of a local index, or undefined for the items themselves. */
export type RowTable = number | undefined

export class StoredItem {
  /** The row's key in the keyspace; see `ItemTable.itemKey`. */
  readonly at: Key
  readonly size: number
  /** The ciphertext, or the JSON in UTF-8. */
  readonly bytes: Buffer

  constructor(at: Key, size: number, bytes: Buffer) {
    this.at = at
    this.size = size
    this.bytes = bytes
  }

  get isEncrypted(): boolean {
    return this.bytes[0] === MARK
  }

  get stored(): Stored {
    return this.isEncrypted ? this.bytes : this.bytes.toString()
  }
}

/** `to` is exclusive. An absent bound is the end of the table. */
export type ItemBounds = { from?: Uint8Array; to?: Uint8Array; reverse?: boolean }

const HEADER_BYTES = 5

export class ItemTable {
  readonly number: RowTable
  readonly #keyspace: Keyspace
  readonly #own: OwnRange
  readonly #prefix: Key

  constructor(number: RowTable, { keyspace, own }: TableParts) {
    this.#own = own
    this.number = number
    this.#keyspace = keyspace
    this.#prefix = number === undefined ? ITEM_PREFIX : LOCAL_INDEX_PREFIX + String.fromCharCode(number)
  }

  keyOf(key: Uint8Array): Key {
    return this.#prefix + asBuffer(key).toString('latin1').replaceAll('\0', '\0\x01')
  }

  /** The inverse of `keyOf`. */
  itemKey(at: Key): Buffer {
    return Buffer.from(at.slice(this.#prefix.length).replaceAll('\0\x01', '\0'), 'latin1')
  }

  get(key: Uint8Array): StoredItem | undefined {
    const at = this.keyOf(key)
    const value = this.#keyspace.get(at)
    return value && this.#itemOf(at, value)
  }

  sizeOf(key: Uint8Array): number | undefined {
    return this.#keyspace.get(this.keyOf(key))?.readUInt32BE(1)
  }

  put(key: Uint8Array, stored: Stored, size: number): void {
    this.#keyspace.set(this.keyOf(key), rowValue(stored, size))
  }

  /** Returns the changes that put the items, for a write that bypasses the layers. */
  changesFor(items: Iterable<{ key: Uint8Array; stored: Stored; size: number }>): Change[] {
    return Array.from(items, ({ key, stored, size }): Change => [this.keyOf(key), rowValue(stored, size)])
  }

  delete(key: Uint8Array): void {
    this.#keyspace.set(this.keyOf(key), null)
  }

  spanOf({ from, to, reverse }: ItemBounds): Span {
    const span = {
      from: from ? this.keyOf(from) : this.#prefix,
      to: to ? this.keyOf(to) : endOf(this.#prefix),
      reverse,
    }
    return this.#own.clamp(span, key => this.keyOf(key))
  }

  /** The extent ends with the item that reaches `rows` items or `bytes` of their sizes. */
  extentOf(bounds: ItemBounds, rows: number, bytes: number): Extent {
    return { ...this.spanOf(bounds), rows, bytes, hasItems: true }
  }

  /** Yields the items in the rows of a span. It reads no row beyond the last item that is taken. */
  *items(rows: Iterable<Row>): Generator<StoredItem> {
    for (const [at, value] of rows) if (value[0] !== 0) yield this.#itemOf(at, value)
  }

  /** A row that the migration has missed would be only a part of its item. */
  #itemOf(at: Key, value: Buffer): StoredItem {
    if (value[0] !== 1) throw this.#keyspace.failed(damageError('the row of an item is incomplete'))
    return new StoredItem(at, value.readUInt32BE(1), value.subarray(HEADER_BYTES))
  }
}

function rowValue(stored: Stored, size: number): Buffer {
  const isText = typeof stored === 'string'
  const value = Buffer.allocUnsafe(HEADER_BYTES + (isText ? Buffer.byteLength(stored) : stored.length))
  value[0] = 1
  value.writeUInt32BE(size, 1)
  if (isText) value.write(stored, HEADER_BYTES)
  else value.set(stored, HEADER_BYTES)
  return value
}
