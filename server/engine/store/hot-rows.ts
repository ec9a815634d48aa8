/**
 * Keeps repeatedly read items and Query pages until one of their partition keys is written. They are then neither
 * looked up nor decoded again, and they stay in memory whatever the engine's cache evicts.
 *
 *     mark (8 bytes), size of the items (4), their number (4), their JSON
 *
 * The mark is the number of writes at which the entry was last known to be current.
 */
import { hashOf } from '../../base/collections/byte-cache.ts'
import type { Page, RowRange, Spliced } from './rows.ts'
import type { RowTable } from './tables/item-table.ts'
import { newCacheOwner, RepeatedReads, textCache } from './text-cache.ts'
import { Utf8Image } from './utf8-image.ts'
import type { WrittenKeys } from './written-keys.ts'

const SIZE_AT = 8
const COUNT_AT = 12
const JSON_AT = 16
/** Larger entries would evict too much. */
const MAX_BYTES = 128 * 1024

const itemReads = new RepeatedReads(2 ** 15)
const pageReads = new RepeatedReads(2048)

export class HotRows {
  readonly #items = newCacheOwner()
  readonly #pages = newCacheOwner()
  readonly #written: WrittenKeys

  constructor(written: WrittenKeys) {
    this.#written = written
  }

  item(key: Buffer): Utf8Image | undefined {
    const kept = textCache.get(this.#items, key.toString('latin1'))
    if (!kept || !this.#isCurrent(kept, key, key)) return undefined
    return new Utf8Image(Buffer.from(kept.subarray(JSON_AT)), kept.readUInt32LE(SIZE_AT))
  }

  /** Notes an item that has just been read. */
  addItem(key: Buffer, json: Buffer, size: number): void {
    const name = key.toString('latin1')
    if (json.length > MAX_BYTES || !itemReads.isRepeated(hashOf(this.#items, name))) return
    this.#keep(this.#items, name, { json, count: 1 }, size)
  }

  /** Returns all rows of the range, if they are kept and smaller than `maxBytes`. */
  page(table: RowTable, range: RowRange): Page | undefined {
    const { from, to, maxBytes } = range
    const kept = textCache.get(this.#pages, pageName(table, range))
    if (!kept || kept.readUInt32LE(SIZE_AT) >= maxBytes || !this.#isCurrent(kept, from, to)) return undefined
    const spliced = { json: Buffer.from(kept.subarray(JSON_AT)), count: kept.readUInt32LE(COUNT_AT) }
    return { rows: [], spliced, bytes: kept.readUInt32LE(SIZE_AT), cut: false }
  }

  /** Notes a page that has just been read and has all rows of the range. */
  addPage(table: RowTable, range: RowRange, spliced: Spliced, bytes: number): void {
    const name = pageName(table, range)
    if (spliced.json.length > MAX_BYTES || !pageReads.isRepeated(hashOf(this.#pages, name))) return
    this.#keep(this.#pages, name, spliced, bytes)
  }

  /** Most entries are outdated only by the number of writes to other items. Reusing their place evicts nothing. */
  #keep(owner: number, name: string, { json, count }: Spliced, size: number): void {
    const length = JSON_AT + json.length
    const earlier = textCache.get(owner, name)
    const kept = earlier?.length === length ? earlier : textCache.add(owner, name, length)
    if (!kept) return
    kept.writeDoubleLE(this.#written.count)
    kept.writeUInt32LE(size, SIZE_AT)
    kept.writeUInt32LE(count, COUNT_AT)
    kept.set(json, JSON_AT)
  }

  #isCurrent(kept: Buffer, first: Buffer, last: Buffer): boolean {
    if (this.#written.touches(kept.readDoubleLE(), first, last)) return false
    kept.writeDoubleLE(this.#written.count)
    return true
  }
}

function pageName(table: RowTable, { from, to, reverse }: RowRange): string {
  return `${table} ${reverse === true} ${from.length} ${from.toString('latin1')}${to.toString('latin1')}`
}
