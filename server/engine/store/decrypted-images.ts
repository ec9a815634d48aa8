/**
 * Decrypts the images of a file through a cache, because setting up a cipher costs several times as much as reading a
 * row. An image is cached under its authentication tag and its key. Every write produces a new tag, so a cached image is
 * never outdated.
 */
import { asBuffer, TAG_BYTES } from '../../ports/encryption/data-key.ts'
import type { FileEncryption } from './encryption.ts'
import type { RowTable, Stored } from './layout/keyed-rows.ts'
import { RepeatedReads, textCache } from './text-cache.ts'

/** This SQL selects a ciphertext with its key appended, which is cheaper than two values, or an image in clear text. */
export const KEYED_IMAGE = `iif(typeof(image) = 'text', image, CAST(image || key AS BLOB))`

type Cached = { owner: symbol; index: RowTable; size: number; json: string }

const reads = new RepeatedReads(2 ** 16)

export class DecryptedImages {
  readonly #owner = Symbol()
  readonly #encryption: FileEncryption

  constructor(encryption: FileEncryption) {
    this.#encryption = encryption
  }

  /** Returns the JSON of an item, or of a row of the local index `index`, given its KEYED_IMAGE. */
  json(keyed: Stored, keyBytes: number, size: number, index: RowTable): string {
    if (typeof keyed === 'string') return this.decrypt(keyed, NO_KEY, size, index)
    const bytes = asBuffer(keyed)
    const keyAt = bytes.length - keyBytes
    const tagAt = keyAt - TAG_BYTES
    const reference = tagAt >= 0 && reads.isRepeated(bytes.readInt32LE(tagAt)) && bytes.toString('latin1', tagAt)
    const cached = reference ? textCache.get<Cached>(reference, this.#owner) : undefined
    if (cached && cached.index === index && cached.size === size) return cached.json
    const json = this.decrypt(bytes.subarray(0, keyAt), bytes.subarray(keyAt), size, index)
    if (reference) textCache.add(reference, { owner: this.#owner, index, size, json }, json.length)
    return json
  }

  /** Decrypts an image without the cache. */
  decrypt(stored: Stored, key: Uint8Array, size: number, index: RowTable): string {
    return index === undefined
      ? this.#encryption.decryptText(stored, ['item', 'image', key, size])
      : this.#encryption.decryptText(stored, ['local_index', 'image', index, key, size])
  }
}

const NO_KEY = Buffer.alloc(0)
