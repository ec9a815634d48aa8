/**
 * Gives callers the rows that they ask for: at once if they are in memory, and otherwise when they have been loaded from
 * the disk. `use` runs in the same turn as the read, so a caller checks its lease and state there.
 *
 * All methods may fail with the errors of `Loader`.
 */

import { withPauses } from '../../base/async/pausing.ts'
import type { Extent, Key } from './engines/engine.ts'
import type { Loader } from './keyspace/loader.ts'
import { viewing } from './pages.ts'
import { boundsOf, hashOf } from './ranges.ts'
import type { StoreReader } from './reader.ts'
import type { BatchImage, Image, Page, RowRange, TransactionRows } from './rows.ts'
import { hasStamps } from './stamps.ts'
import type { StoreParts } from './store-parts.ts'
import type { RowTable } from './tables/item-table.ts'
import type { Tables } from './tables/tables.ts'
import { transactionKeys } from './transactions.ts'

type Later<T> = T | Promise<Awaited<T>>

export type KeyedPage = Page & { keys: Buffer[] }

/** This bounds the answer to a batch, and the time for which it occupies the thread. */
const BATCH_BYTES = 1024 * 1024
/**
 * Only larger pages are decoded in slices. A smaller page may be cached, which must happen in the same turn of the
 * event loop as its read.
 */
const SLICED_BYTES = 128 * 1024

export class Items {
  readonly #reader: StoreReader
  readonly #loader: Loader
  readonly #tables: Tables
  readonly #encryption: StoreParts['encryption']

  constructor({ loader, tables, encryption }: StoreParts, reader: StoreReader) {
    this.#reader = reader
    this.#loader = loader
    this.#tables = tables
    this.#encryption = encryption
  }

  get<T>(key: Buffer, use: (image: Image | undefined) => T): Later<T> {
    const reader = this.#reader
    const hot = this.#loader.isClosed ? undefined : reader.hotItem(key)
    if (hot) return use(hot)
    const read = () => use(reader.getRequested(key))
    return this.#loader.with([this.#tables.items().keyOf(key)], read, 'requests') as Later<T>
  }

  /** Reads items at one moment. Those beyond a limit of their total length are skipped. */
  getMany<T>(keys: Buffer[], use: (images: BatchImage[]) => T): Later<T> {
    const reader = this.#reader
    const table = this.#tables.items()
    const read = () => {
      let length = 0
      const images = keys.map((key): BatchImage => {
        if (length > BATCH_BYTES) return 'skipped'
        const image = reader.hotItem(key) ?? reader.getRequested(key)
        length += image?.utf8.length ?? 0
        return image
      })
      return use(images)
    }
    const cold = keys.flatMap(key => (!this.#loader.isClosed && reader.hotItem(key) ? [] : table.keyOf(key)))
    return this.#loader.with(cold, read, 'requests') as Later<T>
  }

  /** Runs `work` when the readers can get these items, their stamps and the transaction's own rows without waiting. */
  with<T>(keys: Uint8Array[], work: () => T, transaction?: TransactionRows): Later<T> {
    const wanted = this.#keysOf(keys)
    if (transaction) wanted.push(...transactionKeys(this.#tables, transaction))
    return this.#loader.with(wanted, work, 'requests') as Later<T>
  }

  /**
   * Reads the rows at one moment, and calls `check` with their size in that turn. A long page is then decrypted in
   * slices, between which other requests are served. Its view is applied in such slices too.
   */
  range(table: RowTable, range: RowRange, check: (bytes: number) => void = () => {}): Later<Page> {
    const { view } = range
    const read = this.#range(table, range, check)
    if (!view) return read
    const apply = (page: Page) => (page.spliced ? page : withPauses(this.#loader.access.clock, viewing(page, view)))
    return read instanceof Promise ? read.then(apply) : apply(read)
  }

  #range(table: RowTable, range: RowRange, check: (bytes: number) => void): Later<Page> {
    const reader = this.#reader
    const hot = this.#loader.isClosed ? undefined : reader.hotRange(table, range)
    if (hot) {
      check(hot.bytes)
      return hot
    }
    const priority = hashOf(range.to) > hashOf(range.from) + 1 ? 'scans' : 'requests'
    const extent = this.#extentOf(table, range)
    return this.#loader.span(extent, priority, rows => {
      const stored = reader.take(table, range, rows())
      check(stored.bytes)
      // A page is not sliced during a key rotation. The rotation could finish between two slices, and the rows' earlier
      // forms may be refused after that.
      const isSliced = stored.bytes > SLICED_BYTES && this.#encryption.state?.phase === 'done'
      if (!isSliced) return reader.decode(table, range, stored)
      return withPauses(this.#loader.access.clock, reader.decoding(table, range, stored))
    }) as Later<Page>
  }

  /** Reads a range of items for a background task. The result returns the page as it is when it is called. */
  async scan(range: RowRange): Promise<() => Page> {
    const rows = await this.#loader.span(this.#extentOf(undefined, range), 'background', rows => rows)
    return () => this.#reader.page(undefined, range, rows())
  }

  /** Works like `scan`, and also returns the key of each row. */
  async scanWithKeys(range: RowRange): Promise<() => KeyedPage> {
    const rows = await this.#loader.span(this.#extentOf(undefined, range), 'background', rows => rows)
    return () => {
      const stored = this.#reader.take(undefined, range, rows())
      const keys = stored.items.map(({ at }) => this.#tables.items().itemKey(at))
      return { ...this.#reader.decode(undefined, range, stored), keys }
    }
  }

  /** Resolves when these items are in the engine's cache, for a background task that reads and changes them. */
  async beforeChanging(keys: Uint8Array[]): Promise<void> {
    await this.#loader.with(this.#keysOf(keys), () => {}, 'background')
  }

  #keysOf(keys: Uint8Array[]): Key[] {
    const tables = this.#tables
    const items = keys.map(key => tables.items().keyOf(key))
    return hasStamps(tables) ? items.concat(keys.map(key => tables.get('stamp').keyOf(key))) : items
  }

  #extentOf(table: RowTable, range: RowRange): Extent {
    const { reverse, limit = Number.POSITIVE_INFINITY, maxBytes } = range
    return this.#tables.items(table).extentOf({ ...boundsOf(range), reverse }, limit, maxBytes)
  }
}
