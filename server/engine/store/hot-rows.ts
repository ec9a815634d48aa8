/**
 * Keeps repeatedly read items and Query pages until one of their partition keys is written. They are then neither
 * looked up nor decoded again, and they stay in memory whatever the engine's cache evicts.
 */
import { crc32 } from 'node:zlib'
import type { Image, Page, RowRange, Spliced } from './rows.ts'
import type { RowTable } from './tables/item-table.ts'
import { RepeatedReads, textCache } from './text-cache.ts'
import type { WrittenKeys } from './written-keys.ts'

/** `mark` is the number of writes at which the entry was last known to be current. */
type Kept = { owner: symbol; mark: number }
type KeptItem = Kept & { image: Image }
type KeptPage = Kept & { spliced: Spliced; bytes: number }

/** Larger entries would evict too much. */
const MAX_CHARACTERS = 128 * 1024

const itemReads = new RepeatedReads(2 ** 15)
const pageReads = new RepeatedReads(2048)
let stores = 0

export class HotRows {
  readonly #owner = Symbol()
  readonly #number = ++stores
  readonly #written: WrittenKeys

  constructor(written: WrittenKeys) {
    this.#written = written
  }

  item(key: Buffer): Image | undefined {
    const kept = textCache.get<KeptItem>(this.#itemName(key), this.#owner)
    return kept && this.#isCurrent(kept, key, key) ? kept.image : undefined
  }

  /** Notes an item that has just been read. */
  addItem(key: Buffer, image: Image): void {
    if (image.json.length > MAX_CHARACTERS || !itemReads.isRepeated(crc32(key, this.#number))) return
    const name = this.#itemName(key)
    const kept = textCache.get<KeptItem>(name, this.#owner)
    const mark = this.#written.count
    // Most entries are outdated by writes to other items. Replacing them would load the garbage collector.
    if (kept?.image.json === image.json) kept.mark = mark
    else textCache.add<KeptItem>(name, { owner: this.#owner, mark, image }, image.json.length)
  }

  /** Returns all rows of the range, if they are kept and smaller than `maxBytes`. */
  page(table: RowTable, range: RowRange): Page | undefined {
    const { from, to, maxBytes } = range
    const kept = textCache.get<KeptPage>(this.#pageName(table, range), this.#owner)
    if (!kept || kept.bytes >= maxBytes || !this.#isCurrent(kept, from, to)) return undefined
    return { rows: [], spliced: kept.spliced, bytes: kept.bytes, cut: false }
  }

  /** Notes a page that has just been read and has all rows of the range. */
  addPage(table: RowTable, range: RowRange, spliced: Spliced, bytes: number): void {
    const { from, to } = range
    if (spliced.text.length > MAX_CHARACTERS || !pageReads.isRepeated(crc32(to, crc32(from, this.#number)))) return
    const kept: KeptPage = { owner: this.#owner, spliced, bytes, mark: this.#written.count }
    textCache.add(this.#pageName(table, range), kept, spliced.text.length)
  }

  #isCurrent(kept: Kept, first: Buffer, last: Buffer): boolean {
    if (this.#written.touches(kept.mark, first, last)) return false
    kept.mark = this.#written.count
    return true
  }

  #itemName(key: Buffer): string {
    return `${this.#number}:${key.toString('latin1')}`
  }

  #pageName(table: RowTable, { from, to, reverse }: RowRange): string {
    return `${this.#number} ${table} ${reverse === true} ${from.length} ${from.toString('latin1')}${to.toString('latin1')}`
  }
}
