/**
 * Divides one page cache budget among the open files of a process. SQLite's `soft_heap_limit` cannot do that, because
 * Node builds SQLite without memory statistics.
 */

export type PageCache = { setCacheBytes(bytes: number): void }

class CacheBudget {
  readonly #bytes: number
  readonly #caches = new Set<PageCache>()
  #share = 0

  constructor(bytes: number) {
    this.#bytes = bytes
  }

  add(cache: PageCache): void {
    this.#caches.add(cache)
    if (!this.#divide()) cache.setCacheBytes(this.#share)
  }

  remove(cache: PageCache): void {
    if (this.#caches.delete(cache)) this.#divide()
  }

  /** Returns whether the share changed. It only halves or doubles, so opening n files takes O(n) resizes. */
  #divide(): boolean {
    const share = this.#bytes / 2 ** Math.ceil(Math.log2(Math.max(2, this.#caches.size)))
    if (share === this.#share) return false
    this.#share = share
    for (const cache of this.#caches) cache.setCacheBytes(share)
    return true
  }
}

export const processCacheBudget = new CacheBudget(128 * 1024 * 1024)
