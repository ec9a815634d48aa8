/**
 * Reads a partition's state on the request thread. Everything it returns is applied and therefore durable in the log.
 * Items and ranges may be on the disk, so callers ask `Items` for them, or read within `Items.with`.
 */

import { Effort, type Pausing, withoutPauses } from '../../base/async/pausing.ts'
import { itemCell, type StoreEncryption } from './encryption.ts'
import type { Row } from './engines/engine.ts'
import { decodeStoreFormat, FORMAT_SETTING } from './format.ts'
import { HotRows } from './hot-rows.ts'
import type { Keyspace } from './keyspace/keyspace.ts'
import { joined } from './pages.ts'
import type { AppliedState, Image, Page, RowRange, RowStatistics } from './rows.ts'
import type { StoreParts } from './store-parts.ts'
import type { ItemTable, RowTable, StoredItem } from './tables/item-table.ts'
import type { Tables } from './tables/tables.ts'
import { Utf8Image } from './utf8-image.ts'

/** The effort of a row under the slower cipher, where a plain row counts as 1. */
const DECRYPTION_EFFORT = 40

export type StoredPage = { items: StoredItem[] } & Pick<Page, 'bytes' | 'cut'>

export class StoreReader {
  readonly #keyspace: Keyspace
  readonly #tables: Tables
  readonly #encryption: StoreEncryption
  readonly #hot: HotRows

  constructor({ keyspace, tables, encryption, written }: StoreParts) {
    this.#keyspace = keyspace
    this.#tables = tables
    this.#encryption = encryption
    this.#hot = new HotRows(written)
  }

  get(key: Buffer): Image | undefined {
    const table = this.#tables.items()
    const item = table.get(key)
    return item && this.#image(table, item)
  }

  /** Returns an item without reading the keyspace, if it is kept in memory. */
  hotItem(key: Buffer): Utf8Image | undefined {
    this.#keyspace.check()
    return this.#hot.item(key)
  }

  /** Works like `get`, and keeps an item in memory if it is requested repeatedly. */
  getRequested(key: Buffer): Utf8Image | undefined {
    const table = this.#tables.items()
    const item = table.get(key)
    if (!item) return undefined
    const json = this.#json(table, item)
    this.#hot.addItem(key, json, item.size)
    return new Utf8Image(json, item.size)
  }

  /** Returns an item's size without decoding the item, or undefined if it does not exist. */
  sizeOf(key: Buffer): number | undefined {
    return this.#tables.items().sizeOf(key)
  }

  /** Returns a page without reading the keyspace, if it is kept in memory. */
  hotRange(table: RowTable, range: RowRange): Page | undefined {
    if (!isWhole(range)) return undefined
    this.#keyspace.check()
    return this.#hot.page(table, range)
  }

  /** Makes a page of the rows of `range`. */
  page(number: RowTable, range: RowRange, rows: Iterable<Row>): Page {
    return this.decode(number, range, this.take(number, range, rows))
  }

  /** Takes the items of a page as they are stored. Later writes do not change them. */
  take(number: RowTable, range: RowRange, rows: Iterable<Row>): StoredPage {
    const page: StoredPage = { items: [], bytes: 0, cut: false }
    for (const item of this.#tables.items(number).items(rows)) {
      page.bytes += item.size
      page.cut = page.items.push(item) === range.limit || page.bytes >= range.maxBytes
      if (page.cut) break
    }
    return page
  }

  /**
   * Call this in the same turn of the event loop as `take`, because it may cache the page, which a later write would
   * have outdated.
   */
  decode(number: RowTable, range: RowRange, stored: StoredPage): Page {
    const page = withoutPauses(this.decoding(number, range, stored))
    if (isWhole(range) && !page.cut) this.#hot.addPage(number, range, page.spliced!, page.bytes)
    return page
  }

  *decoding(number: RowTable, { splice, view }: RowRange, stored: StoredPage): Pausing<Page> {
    const { items, bytes, cut } = stored
    const table = this.#tables.items(number)
    const page: Page = { rows: [], bytes, cut }
    if (view?.isCount && !view.filter) {
      if (cut) page.rows.push(this.#image(table, items.at(-1)!))
      return { ...page, spliced: { json: joined([]), count: items.length } }
    }
    const parts: Buffer[] = []
    const effort = new Effort()
    for (const item of items) {
      if (splice) parts.push(this.#json(table, item))
      else page.rows.push(view ? new Utf8Image(this.#json(table, item), item.size) : this.#image(table, item))
      if (effort.spend(item.isEncrypted ? DECRYPTION_EFFORT : 1)) yield
    }
    if (!splice) return page
    if (cut) page.rows.push({ json: parts.at(-1)!.toString(), size: items.at(-1)!.size })
    page.spliced = { json: joined(parts), count: parts.length }
    return page
  }

  #image(table: ItemTable, item: StoredItem): Image {
    return { json: this.#json(table, item).toString(), size: item.size }
  }

  #json(table: ItemTable, item: StoredItem): Buffer {
    const { state } = this.#encryption
    if (!item.isEncrypted && (!state || state.hasPlaintext)) return item.bytes
    return this.#encryption.decrypt(item.bytes, itemCell(table.number, table.itemKey(item.at), item.size))
  }

  state(): AppliedState {
    const row = this.#tables.get('state').get() ?? [0, '', 0, 0, 0]
    const [position, chain, epoch, items, bytes, time, steppedBackAt] = row
    return { position, chain, epoch, items, bytes, ...(time && { time }), ...(steppedBackAt && { steppedBackAt }) }
  }

  /** Returns the newest layout that the partition's entries may have (format.ts). */
  format(): number {
    return decodeStoreFormat(this.#tables.settings.get<number>(FORMAT_SETTING)!).layout
  }

  localStatistics(number: number): RowStatistics {
    const [, items, bytes] = this.#tables.get('local_statistics').get(number) ?? [number, 0, 0]
    return { items, bytes }
  }

  /** Returns the last position received from the partition `source`. */
  consumed(source: string): number {
    return this.#tables.get('consumed').get(source)?.[1] ?? 0
  }

  /** Returns the last received position of every source. */
  allConsumed(): Record<string, number> {
    return Object.fromEntries(this.#tables.get('consumed').rows())
  }

  /** Returns a named JSON document, such as the schema. */
  document<T>(name: string): T | undefined {
    const row = this.#tables.get('document').get(name)
    return row && (JSON.parse(row[1]) as T)
  }
}

/** Whether the page may be kept in memory. One with a limit usually ends there. */
function isWhole({ splice, limit, after }: RowRange): boolean {
  return splice === true && limit === undefined && after === undefined
}
