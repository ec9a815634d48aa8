/**
 * The items of a partition, or the rows of one local index.
 *
 * An item is written as one row. A store may also have items in up to 16 pieces under adjacent keys, until ../join-pieces.ts
 * has rewritten them.
 *
 *     key          the number of pieces (1 byte), the item's size (4 bytes), the image or its first piece
 *     key 0 0 n    the byte 0, piece n
 *
 * Each zero byte of an item's key is followed by the byte 1, so no other item lies between the pieces.
 */
import { asBuffer, MARK } from '../../../ports/encryption/data-key.ts'
import type { Change, Extent, Key, Row, Span } from '../engines/engine.ts'
import { damageError } from '../failure.ts'
import type { Keyspace } from '../keyspace/keyspace.ts'
import { ITEM_PREFIX, LOCAL_INDEX_PREFIX, type Stored } from './definitions.ts'
import { endOf } from './keys.ts'
import type { OwnRange } from './own-range.ts'
import type { Settings } from './settings.ts'
import type { TableParts } from './table.ts'

/** The number of a local index, or undefined for the items themselves. */
export type RowTable = number | undefined

export class StoredItem {
  /** The row's key in the keyspace; see `ItemTable.itemKey`. */
  readonly at: Key
  readonly size: number
  /** The ciphertext, or the JSON in UTF-8. */
  readonly bytes: Buffer
  readonly isInPieces: boolean

  constructor(at: Key, size: number, bytes: Buffer, isInPieces: boolean) {
    this.at = at
    this.size = size
    this.bytes = bytes
    this.isInPieces = isInPieces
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
const MAX_PIECES = 16

/**
 * The most pieces for each byte of an item's size that any row with several pieces has had. It tells a write, which
 * knows the size of the row that it replaces, how many pieces that may have without reading it. It is 0 or absent if
 * the store has no pieces.
 */
export const DENSITY = 'density'

export class ItemTable {
  readonly number: RowTable
  readonly #keyspace: Keyspace
  readonly #settings: Settings
  readonly #own: OwnRange
  readonly #prefix: Key

  constructor(number: RowTable, { keyspace, settings, own }: TableParts) {
    this.#own = own
    this.number = number
    this.#keyspace = keyspace
    this.#settings = settings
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
    const head = this.#keyspace.get(at)
    if (!head) return undefined
    const pieces = piecesAfter(at, head).map(key => this.#keyspace.get(key))
    return this.#assemble(at, head, pieces)
  }

  sizeOf(key: Uint8Array): number | undefined {
    return this.#keyspace.get(this.keyOf(key))?.readUInt32BE(1)
  }

  /** `before` is the size of the replaced row, if there is one. */
  put(key: Uint8Array, stored: Stored, size: number, before: number | undefined): void {
    const at = this.keyOf(key)
    this.#keyspace.set(at, rowValue(stored, size))
    for (const piece of this.#possiblePieces(at, before)) this.#keyspace.set(piece, null)
  }

  /**
   * Returns the changes that put the items, for a write that bypasses the layers. Without `mayRepeat`, the caller
   * guarantees that no item replaces another.
   */
  changesFor(items: Iterable<{ key: Uint8Array; stored: Stored; size: number }>, mayRepeat: boolean): Change[] {
    const changes: Change[] = []
    const mayLeavePieces = mayRepeat && this.#density > 0
    for (const { key, stored, size } of items) {
      const at = this.keyOf(key)
      changes.push([at, rowValue(stored, size)])
      if (mayLeavePieces) for (const piece of this.#possiblePieces(at, this.sizeOf(key))) changes.push([piece, null])
    }
    return changes
  }

  delete(key: Uint8Array, before: number | undefined): void {
    const at = this.keyOf(key)
    this.#keyspace.set(at, null)
    for (const piece of this.#possiblePieces(at, before)) this.#keyspace.set(piece, null)
  }

  get #density(): number {
    return this.#settings.get<number>(DENSITY) ?? 0
  }

  /** Returns the keys of the further pieces that a row of this size may have. */
  #possiblePieces(at: Key, size = 0): Key[] {
    // The small addend makes up for rounding.
    return pieceKeys(at, Math.min(MAX_PIECES, Math.floor(size * this.#density + 1e-6)))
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

  /** Yields the items that the rows of a span make up. It reads no row beyond the last item that is taken. */
  *items(rows: Iterable<Row>, reverse = false): Generator<StoredItem> {
    let head: Row | undefined
    let pieces: Row[] = []
    for (const row of rows) {
      if (row[1][0] === 1 && !head && pieces.length === 0) {
        yield this.#assemble(row[0], row[1], NO_PIECES)
        continue
      }
      if (row[1][0] === 0) pieces.push(row)
      else if (head) throw this.#incomplete()
      else {
        head = row
        if (!reverse) pieces = []
      }
      if (!head || (!reverse && pieces.length + 1 < head[1][0]!)) continue
      const found = (key: Key) => pieces.find(([at]) => at === key)?.[1]
      yield this.#assemble(head[0], head[1], piecesAfter(head[0], head[1]).map(found))
      head = undefined
      if (pieces.length > 0) pieces = []
    }
    if (head) throw this.#incomplete()
  }

  #assemble(at: Key, head: Buffer, pieces: (Buffer | undefined)[]): StoredItem {
    if (pieces.includes(undefined)) throw this.#incomplete()
    const whole = pieces.length === 0 ? head : Buffer.concat([head, ...pieces.map(piece => piece!.subarray(1))])
    return new StoredItem(at, head.readUInt32BE(1), whole.subarray(HEADER_BYTES), pieces.length > 0)
  }

  #incomplete(): Error {
    return this.#keyspace.failed(damageError('a piece of an item is missing'))
  }
}

const NONE: Key[] = []
const NO_PIECES: Buffer[] = []

function rowValue(stored: Stored, size: number): Buffer {
  const isText = typeof stored === 'string'
  const value = Buffer.allocUnsafe(HEADER_BYTES + (isText ? Buffer.byteLength(stored) : stored.length))
  value[0] = 1
  value.writeUInt32BE(size, 1)
  if (isText) value.write(stored, HEADER_BYTES)
  else value.set(stored, HEADER_BYTES)
  return value
}

/** Returns the keys of the further pieces of a row, which is none unless the row is the head of an item in pieces. */
export function piecesAfter(at: Key, head: Buffer): Key[] {
  return at[0] === ITEM_PREFIX || at[0] === LOCAL_INDEX_PREFIX ? pieceKeys(at, head[0]!) : NONE
}

/** The first of the `pieces` is in the head, and has no key of its own. */
function pieceKeys(at: Key, pieces: number): Key[] {
  return pieces <= 1 ? NONE : Array.from({ length: pieces - 1 }, (_, n) => `${at}\0\0${String.fromCharCode(n + 1)}`)
}
