/** Reads the pages that changes will need, so that applying them does not wait for the disk. */

import type { FileParts } from '../file-parts.ts'
import { PAGE_SIZE, type RowTable } from '../layout/keyed-rows.ts'
import type { LogTail } from '../log-tail.ts'
import type { TransactionRows } from '../rows.ts'
import { type Obsolete, obsoleteRows } from '../stamps.ts'
import { inGroups, inlineNeighbours, inlineRows } from './inline-queries.ts'
import type { Load } from './loader.ts'
import type { Queries, Query } from './query-methods.ts'

/** What a change is going to touch. Rows that it appends need no entry, because the ends of tables are in memory. */
export type Touched =
  /**
   * `length` is that of the new image, and undefined for a deletion. `isResized` is true if the row is added, grows or
   * is deleted, because rows may then move between pages.
   */
  | { kind: 'row'; table: RowTable; key: Uint8Array; length: number | undefined; isResized: boolean }
  /** `time` is null if the item no longer expires. */
  | { kind: 'expiry'; key: Uint8Array; time: number | null }
  | { kind: 'allExpiries' }
  | { kind: 'stamp'; key: Uint8Array }
  | { kind: 'allStamps' }
  | ({ kind: 'obsoleteStamps' } & Obsolete)
  | { kind: 'changes'; upTo: bigint }
  | ({ kind: 'transaction' } & TransactionRows)

export class WritePages {
  readonly #parts: FileParts
  readonly #tail: LogTail | undefined

  constructor(parts: FileParts, tail: LogTail | undefined) {
    this.#parts = parts
    this.#tail = tail
  }

  /**
   * Resolves when the pages are in memory, or returns undefined if they already are. It never rejects. `isBulk` means
   * that no request has used the rows lately. `entryBytes` is what the change adds to the log tail.
   */
  load(touched: () => Touched[], isBulk: boolean, entryBytes: number): Promise<unknown> | undefined {
    const { loader, layout } = this.#parts
    if (loader.mustResume) {
      // After a failure, applying the change meets the same error and handles it.
      const resumed = () => this.load(touched, isBulk, entryBytes)
      return loader
        .resume()
        .then(resumed)
        .catch(() => {})
    }
    if (loader.isClosed || !(isBulk ? loader.hasColdRows : loader.isCold)) return undefined
    const load: Load = { tasks: [], queries: this.#tail?.pagesToAdd(entryBytes) ?? [] }
    const lookups: Query[] = []
    for (const one of touched()) {
      if (one.kind === 'row') this.#addRow(one, load, lookups)
      else if (one.kind === 'expiry') load.tasks.push(loader.rowPages.expiry(one.key, one.time))
      else if (one.kind === 'transaction') load.tasks.push(...loader.rowPages.transaction(one))
      else if (one.kind === 'changes') load.queries.push(...trimmedPages(one.upTo))
      else if (one.kind === 'allExpiries') load.queries.push(...ALL_EXPIRIES)
      else if (!layout.hasStamps) continue
      else if (one.kind === 'stamp') load.tasks.push(loader.rowPages.stamp(one.key, true))
      else load.queries.push({ queries: one.kind === 'allStamps' ? ALL_STAMPS : obsoleteRows(one) })
    }
    return loader.forWrites({ ...load, queries: load.queries.concat(inGroups(lookups)) })
  }

  #addRow({ table, key, length, isResized }: Touched & { kind: 'row' }, load: Load, lookups: Query[]): void {
    const { loader, layout } = this.#parts
    if (!isResized && table === undefined && loader.isRecent(key)) return
    if (layout.isClustered) {
      load.tasks.push(isResized ? loader.rowPages.change(table, key, length) : loader.rowPages.row(table, key))
    } else {
      lookups.push(...inlineRows(layout.rows(table), [key]))
      if (isResized) load.queries.push(...inlineNeighbours(layout.rows(table), key))
    }
  }
}

const ALL_EXPIRIES = ['NOT INDEXED', 'INDEXED BY expiry_time'].map(
  (tree): Queries => ({ queries: [[`SELECT max(time + 0) FROM expiry ${tree}`]] }),
)

const ALL_STAMPS = ['stamp', 'outbox'].map((table): Query => [`SELECT max(time + 0) FROM ${table}`])

/** Returns the oldest stream records, and the pages after them, with which a nearly empty page is merged. */
function trimmedPages(upTo: bigint): Queries[] {
  return ['change', 'changed_entry'].flatMap(table => [
    { queries: [[`SELECT * FROM ${table} WHERE rowid <= ?`, upTo]] },
    { queries: [[`SELECT * FROM ${table} WHERE rowid > ?`, upTo]], maxBytes: 2 * PAGE_SIZE, minRows: 16 },
  ])
}
