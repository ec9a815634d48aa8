/**
 * Gives callers the rows that they ask for: at once if they are in memory, and otherwise when they have been loaded from
 * the disk. `use` runs in the same turn as the read, so a caller checks its lease and state there.
 *
 * All methods may throw or reject with the refusal of `DiskAccess`.
 */
import type { FileParts } from './file-parts.ts'
import type { RowTable } from './layout/keyed-rows.ts'
import type { Layout } from './layout/layout.ts'
import { inGroups, inlineRange, inlineRows } from './loading/inline-queries.ts'
import type { Load, Loader } from './loading/loader.ts'
import type { Query } from './loading/query-methods.ts'
import { hashOf } from './ranges.ts'
import { endsSql, type StoreReader } from './reader.ts'
import type { Image, Page, RowRange, TransactionRows } from './rows.ts'
import type { Scans } from './scans.ts'

type Later<T> = T | Promise<Awaited<T>>

export class Items {
  readonly #reader: StoreReader
  readonly #scans: Scans
  readonly #loader: Loader
  readonly #layout: Layout

  constructor({ loader, layout }: FileParts, reader: StoreReader, scans: Scans) {
    this.#reader = reader
    this.#scans = scans
    this.#loader = loader
    this.#layout = layout
  }

  get<T>(key: Buffer, use: (image: Image | undefined) => T): Later<T> {
    const reader = this.#reader
    const { isCold, mustResume } = this.#loader
    const hot = reader.hotItem(key)
    if (hot) return use(hot)
    if (isCold || mustResume) return this.with([key], () => use(reader.getRequested(key)))
    return use(reader.getRequested(key))
  }

  /** Runs `work` when the readers can get these items, and the transaction's own rows, without waiting. */
  with<T>(keys: Uint8Array[], work: () => T, transaction?: TransactionRows): Later<T> {
    const loader = this.#loader
    if (loader.mustResume) return after(loader.resume(), () => this.with(keys, work, transaction) as T)
    if (!loader.isCold) return work()
    const missing = keys.filter(key => !loader.isRecent(key))
    const load = this.#loadOf(missing)
    if (transaction) load.tasks.push(...loader.rowPages.transaction(transaction))
    return after(loader.forRequest(load), () => {
      for (const key of missing) loader.noteLoaded(key)
      return work()
    })
  }

  range<T>(table: RowTable, range: RowRange, use: (page: Page) => T): Later<T> {
    const loader = this.#loader
    const { isCold } = loader
    const hot = this.#reader.hotRange(table, range)
    if (hot) return use(hot)
    if (loader.mustResume) return after(loader.resume(), () => this.range(table, range, use) as T)
    const read = () => use(this.#reader.range(table, range))
    if (!isCold) return read()
    const load = this.#layout.isClustered
      ? { tasks: [loader.rowPages.range(table, range)], queries: [] }
      : { tasks: [], queries: [inlineRange(this.#layout.rows(table), range)] }
    const isScan = hashOf(range.to) > hashOf(range.from) + 1
    return after(loader.forRequest(load, isScan ? 'scans' : 'requests'), read)
  }

  /** Reads an ascending range of items for a background task. The result returns the page as it is when it is called. */
  async scan(range: RowRange): Promise<() => Page> {
    if (this.#loader.mustResume) await this.#loader.resume()
    const scanned = this.#loader.hasColdRows ? await this.#scans.read(range) : undefined
    return () => scanned?.() ?? this.#reader.range(undefined, range)
  }

  /** Resolves when a background task can read and change these items without waiting. */
  async beforeChanging(keys: Uint8Array[]): Promise<void> {
    if (this.#loader.mustResume) await this.#loader.resume()
    if (this.#loader.hasColdRows) await this.#loader.forBackgroundWrites(this.#loadOf(keys))
  }

  /** Resolves when a new leader can read the prepared transactions, their items and the ends of the tables. */
  async beforeLeading(): Promise<void> {
    if (this.#loader.mustResume) await this.#loader.resume()
    if (!this.#loader.isCold) return
    const items = this.#layout.rows(undefined)
    const locked = `SELECT *, (SELECT size + unicode(image) ${items.from} key = lock.key) FROM lock`
    const others = ['prepared', 'decision LIMIT 1', 'token LIMIT 1'].map(rows => `SELECT * FROM ${rows}`)
    const queries = [locked, ...others, ...endsSql(items)].map((sql): Query => [sql])
    await this.#loader.forRequest({ tasks: [], queries: [{ queries }] })
  }

  #loadOf(keys: Uint8Array[]): Load {
    const stamps = this.#layout.hasStamps ? keys.map(key => this.#loader.rowPages.stamp(key)) : []
    if (this.#layout.isClustered || keys.length === 0)
      return { tasks: keys.map(key => this.#loader.rowPages.row(undefined, key)).concat(stamps), queries: [] }
    return { tasks: stamps, queries: inGroups(inlineRows(this.#layout.rows(undefined), keys)) }
  }
}

function after<T>(loading: Promise<void> | undefined, work: () => T): Later<T> {
  return loading ? (loading.then(work) as Later<T>) : work()
}
