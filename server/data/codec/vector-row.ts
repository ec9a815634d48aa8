/**
 * The rows of a vector index. A row is the JSON of the projected item, preceded by the vector as a binary value of
 * little-endian floats. That value has the empty name, which no attribute can have. To everything that stores, copies,
 * compares or encrypts rows, it is therefore an ordinary item.
 */
import { type AttributeValue, getOwn, type Item } from '../model/item.ts'
import type { IndexSchema, KeySchema } from '../model/schema.ts'
import { HASH_SIZE, hashKey, MAX_HASH } from './hash.ts'
import { storedKeyValue } from './hashed.ts'
import { endHashed, hashOfRow, rowKey, startHashed, writeItemKey } from './key.ts'
import { finishKey, startKey, writeValue } from './order.ts'

const OPENING = '{"":{"B":"'
const CLOSING = '"},'

/** The rows of one HASH value are spread over this many adjacent hashes, so that a large group can be split. */
const SPREAD = 4096

export function encodeFloats(floats: Float32Array): string {
  return Buffer.from(floats.buffer, floats.byteOffset, floats.byteLength).toString('base64')
}

/** `item` is the JSON of an item with at least one attribute. */
export function vectorRow(floats: Float32Array, item: string): string {
  return OPENING + encodeFloats(floats) + CLOSING + item.slice(1)
}

/** Decodes vectors of one length into a buffer that each call reuses. */
export class VectorReader {
  readonly #floats: Float32Array
  readonly #bytes: Buffer
  readonly #end: number

  constructor(dimensions: number) {
    this.#floats = new Float32Array(dimensions)
    this.#bytes = Buffer.from(this.#floats.buffer)
    this.#end = OPENING.length + 4 * Math.ceil(this.#bytes.length / 3)
  }

  decode(base64: string): Float32Array {
    this.#bytes.write(base64, 'base64')
    return this.#floats
  }

  vectorOf(row: string): Float32Array {
    return this.decode(row.slice(OPENING.length, this.#end))
  }

  /** Returns the JSON of the projected item, which lacks the vector. */
  itemOf(row: string): string {
    return `{${row.slice(this.#end + CLOSING.length)}`
  }
}

/** Encodes the key of a row: the item's own key, whose hash is moved into the range of its HASH value if there is one. */
export function vectorRowKey(table: KeySchema, index: IndexSchema, item: Item): Buffer {
  const key = index.key.hidden ? hiddenKey(table, index, item) : rowKey(table, item)
  const [attribute] = index.key.hash
  if (!attribute) return key
  const { from } = hashesOf(index.key, getOwn(item, attribute.name)!)
  key.writeUInt32BE(Math.min(from + (hashKey(key, HASH_SIZE) % SPREAD), MAX_HASH))
  return key
}

/** One digest stands for the item's whole key, and is hashed like a partition key. */
function hiddenKey(table: KeySchema, index: IndexSchema, item: Item): Buffer {
  const writer = startKey()
  startHashed(writer)
  writeItemKey(writer, table, index, item)
  endHashed(writer, undefined)
  return finishKey(writer)
}

/** Returns the hashes [from, to) of the rows with this value of the index's HASH attribute. */
export function hashesOf(index: KeySchema, value: AttributeValue): { from: number; to: number } {
  const writer = startKey()
  startHashed(writer)
  writeValue(writer, storedKeyValue(index.hash[0], value))
  endHashed(writer, index)
  const hash = hashOfRow(writer.bytes)
  const from = hash - (hash % SPREAD)
  return { from, to: from + SPREAD }
}
