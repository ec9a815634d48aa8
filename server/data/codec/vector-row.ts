/**
 * The rows of a vector index. A row is the JSON of the projected item, preceded by the vector as a binary value of
 * little-endian floats. That value has the empty name, which no attribute can have. To everything that stores, copies,
 * compares or encrypts rows, it is therefore an ordinary item.
 */
import { type AttributeValue, getOwn, type Item } from '../model/item.ts'
import type { IndexSchema, KeyAttribute, KeySchema } from '../model/schema.ts'
import { hashKey } from './hash.ts'
import { storedKeyValue } from './hashed.ts'
import { HASH_SIZE, rowKey } from './key.ts'
import { startKey, writeValue } from './order.ts'

const OPENING = '{"":{"B":"'
const CLOSING = '"},'

/** The rows of one HASH value are spread over this many adjacent hashes, so that a large group can be split. */
const SPREAD = 4096
/** No key may begin with the highest hash; see `hashKey`. */
const MAX_HASH = 2 ** 32 - 2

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
  const key = rowKey(table, item)
  const [attribute] = index.key.hash
  if (!attribute) return key
  const { from } = hashesOf(attribute, getOwn(item, attribute.name)!)
  key.writeUInt32BE(Math.min(from + (hashKey(key, HASH_SIZE) % SPREAD), MAX_HASH))
  return key
}

/** Returns the hashes [from, to) of the rows with this value of the index's HASH attribute. */
export function hashesOf(attribute: KeyAttribute, value: AttributeValue): { from: number; to: number } {
  const writer = startKey()
  writeValue(writer, storedKeyValue(attribute, value))
  const hash = hashKey(writer.bytes, 0, writer.length)
  const from = hash - (hash % SPREAD)
  return { from, to: from + SPREAD }
}
