/**
 * Decrypts the images of a store through a cache, because setting up a cipher costs several times as much as reading a
 * row. An image is cached under its authentication tag and its key. Every write produces a new tag, so a cached image is
 * never outdated.
 */
import { asBuffer, TAG_BYTES } from '../../ports/encryption/data-key.ts'
import { itemCell, type StoreEncryption } from './encryption.ts'
import type { Image } from './rows.ts'
import type { ItemTable, StoredItem } from './tables/item-table.ts'
import { RepeatedReads, textCache } from './text-cache.ts'

type Cached = { owner: symbol; size: number; json: string }

const reads = new RepeatedReads(2 ** 16)

export class DecryptedImages {
  readonly #owner = Symbol()
  readonly #encryption: StoreEncryption

  constructor(encryption: StoreEncryption) {
    this.#encryption = encryption
  }

  image(table: ItemTable, item: StoredItem): Image {
    const { at, size, stored } = item
    if (typeof stored === 'string') return this.uncached(table, item)
    const bytes = asBuffer(stored)
    const tagAt = bytes.length - TAG_BYTES
    const reference = tagAt >= 0 && reads.isRepeated(bytes.readInt32LE(tagAt)) && bytes.toString('latin1', tagAt) + at
    const cached = reference ? textCache.get<Cached>(reference, this.#owner) : undefined
    if (cached?.size === size) return { json: cached.json, size }
    const image = this.uncached(table, item)
    if (reference) textCache.add(reference, { owner: this.#owner, size, json: image.json }, image.json.length)
    return image
  }

  uncached(table: ItemTable, { at, size, stored }: StoredItem): Image {
    if (typeof stored === 'string' && !this.#encryption.state) return { json: stored, size }
    return { json: this.#encryption.decryptText(stored, itemCell(table.number, table.itemKey(at), size)), size }
  }
}
