/**
 * Keeps the inner pages of trees and the depths of trees for a few seconds, which saves most of the system calls of a
 * lookup. An entry may be outdated by a checkpoint, but the pages that this has changed are still in memory.
 */

const MAX_PAGES = 2048
const KEEP_MS = 5000

class InnerPages {
  readonly pages = new Map<number, Buffer>()
  /** The number of inner levels, by root page. */
  readonly depths = new Map<number, number>()
  #clearAt = 0

  /** Call this before a lookup. */
  expire(): void {
    const now = performance.now()
    if (now < this.#clearAt) return
    this.#clearAt = now + KEEP_MS
    this.pages.clear()
    this.depths.clear()
  }

  add(key: number, page: Buffer): void {
    if (this.pages.size < MAX_PAGES) this.pages.set(key, Buffer.from(page))
  }
}

/** The files of a process share it. A key combines the number of a file's opening with that of a page. */
export const innerPages = new InnerPages()
