/** Rewrites the items that are stored in pieces as single rows, a page at a time. Their bytes stay the same. */

import { following } from './ranges.ts'
import type { StoreParts } from './store-parts.ts'
import { DENSITY, type RowTable } from './tables/item-table.ts'

/** Requests wait while a page is rewritten, so pages are small. */
const PAGE_ROWS = 128
const PAGE_BYTES = 256 * 1024

/** The last key that was rewritten in a table. */
type Cursor = { table: RowTable; after?: Buffer }

export class PieceJoiner {
  readonly #parts: StoreParts
  /**
   * The cursor is kept only in memory. The last release may open the store in between, and write pieces before the
   * cursor. Nothing would delete those once the density is 0.
   */
  #cursor: Cursor = { table: undefined }

  constructor(parts: StoreParts) {
    this.#parts = parts
  }

  get isDue(): boolean {
    return (this.#parts.tables.settings.get<number>(DENSITY) ?? 0) > 0
  }

  /**
   * Loads the next page, and returns a function that rewrites it and returns the number of bytes read. Call that within
   * a transaction. Errors: those of `Loader`.
   */
  async loadPage(): Promise<() => number> {
    const { tables, loader } = this.#parts
    const { table, after } = this.#cursor
    const items = tables.items(table)
    const extent = items.extentOf({ from: after && following(after) }, PAGE_ROWS, PAGE_BYTES)
    const rows = await loader.span(extent, 'background', rows => rows)
    return () => {
      const page = []
      let bytes = 0
      for (const item of items.items(rows())) {
        bytes += item.size
        if (page.push(item) >= PAGE_ROWS || bytes >= PAGE_BYTES) break
      }
      for (const { at, bytes, size, isInPieces } of page)
        if (isInPieces) items.put(items.itemKey(at), bytes, size, size)
      if (page.length > 0) this.#cursor = { table, after: items.itemKey(page.at(-1)!.at) }
      else this.#finish(table)
      return bytes
    }
  }

  /** The local indexes follow the items, in the order of their numbers. */
  #finish(table: RowTable): void {
    const { tables } = this.#parts
    const [next] = tables.get('local_statistics').rows({ from: [(table ?? -1) + 1] })
    if (next) this.#cursor = { table: next[0] }
    else tables.settings.set(DENSITY, 0)
  }
}
