/**
 * Decrypts the images of a store through a cache, because setting up a cipher costs several times as much as reading a
 * row. An image is cached under its authentication tag, its size and its key. Every write produces a new tag, so a cached
 * image is never outdated.
 */

import { TAG_BYTES } from '../../ports/encryption/data-key.ts'
import { itemCell, type StoreEncryption } from './encryption.ts'
import type { Image } from './rows.ts'
import type { ItemTable, StoredItem } from './tables/item-table.ts'
import { newCacheOwner, RepeatedReads, textCache } from './text-cache.ts'
import { Utf8Image } from './utf8-image.ts'

const reads = new RepeatedReads(2 ** 16)

export class DecryptedImages {
  readonly #owner = newCacheOwner()
  readonly #encryption: StoreEncryption

  constructor(encryption: StoreEncryption) {
    this.#encryption = encryption
  }

  image(table: ItemTable, item: StoredItem): Image {
    return new Utf8Image(this.json(table, item), item.size)
  }

  /** Returns the image's JSON in UTF-8. */
  json(table: ItemTable, item: StoredItem): Buffer {
    const { at, size, bytes } = item
    const tagAt = bytes.length - TAG_BYTES
    if (!item.isEncrypted || tagAt < 0 || !reads.isRepeated(bytes.readInt32LE(tagAt))) return this.#read(table, item)
    const name = `${bytes.toString('latin1', tagAt)}${size} ${at}`
    const cached = textCache.get(this.#owner, name)
    if (cached) return Buffer.from(cached)
    const json = this.#read(table, item)
    textCache.add(this.#owner, name, json.length)?.set(json)
    return json
  }

  uncached(table: ItemTable, item: StoredItem): Image {
    return { json: this.#read(table, item).toString(), size: item.size }
  }

  #read(table: ItemTable, item: StoredItem): Buffer {
    const { state } = this.#encryption
    if (!item.isEncrypted && (!state || state.hasPlaintext)) return item.bytes
    return this.#encryption.decrypt(item.bytes, itemCell(table.number, table.itemKey(item.at), item.size))
  }
}
