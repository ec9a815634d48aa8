/**
 * Chooses the size of the pages in which a backfill or a backup reads a partition, and the rest after each.
 *
 * A request that arrives during a page waits for it, so pages are small while the process serves requests. A page uses
 * the same thread, disk and log as the requests, so its duration rises with their latency. The job rests for a multiple
 * of that duration. Under overload, it stops yielding before it would fall below a full page in SLOWEST_MS, or behind
 * the partition's growth.
 */
import { type Clock, sleep } from '../../base/clock.ts'
import { Pacer } from '../../base/pacer.ts'
import type { RowStatistics } from '../store/rows.ts'
import type { RecentRequests } from './recent-requests.ts'

export type PageSize = { limit: number; maxBytes: number }

export type BackgroundPagesDeps = {
  clock: Clock
  requests: RecentRequests
  /** Returns the current size of the partition. */
  size(): RowStatistics
}

/** The smallest page, as a share of a full one. Each page also costs entries, whatever its size. */
const LEAST_SHARE = 0.2
const SLOWEST_MS = 500
/** With this many rows for each new one, a partition grows by at most two thirds during the job. */
const ROWS_PER_NEW_ROW = 2

export class BackgroundPages {
  readonly #full: PageSize
  readonly #restFactor: number
  readonly #deps: BackgroundPagesDeps
  /** Its units are milliseconds. */
  readonly #pacer: Pacer
  #pageBegunAt: number | undefined
  /** The partition's size in full pages when it was last read. */
  #seen: { at: number; pages: number } | undefined

  /** `full` is the size of a page while there are no requests. A rest lasts `restFactor` times as long as its page. */
  constructor(full: PageSize, restFactor: number, deps: BackgroundPagesDeps) {
    this.#full = full
    this.#restFactor = restFactor
    this.#deps = deps
    this.#pacer = new Pacer(deps.clock, 1000)
  }

  /** Waits until the next page may begin, and returns its size. Call it when the previous page is done. */
  async next(): Promise<PageSize> {
    const { clock, requests } = this.#deps
    const now = clock.monotonic()
    const slowestMs = this.#slowestMs(now)
    let share = 1
    if (requests.exist) {
      const workedMs = now - (this.#pageBegunAt ?? now)
      const costMs = Math.min((1 + this.#restFactor) * workedMs, slowestMs)
      const restMs = this.#pacer.charge(costMs, workedMs)
      if (restMs > 0) await sleep(clock, restMs)
      share = Math.min(1, Math.max(LEAST_SHARE, (workedMs + restMs) / slowestMs))
    }
    this.#pageBegunAt = clock.monotonic()
    return { limit: Math.ceil(share * this.#full.limit), maxBytes: Math.ceil(share * this.#full.maxBytes) }
  }

  /** Returns the longest time that the rows of a full page may take, given the growth since the last call. */
  #slowestMs(now: number): number {
    const { items, bytes } = this.#deps.size()
    const pages = Math.max(items / this.#full.limit, bytes / this.#full.maxBytes)
    const before = this.#seen
    this.#seen = { at: now, pages }
    if (!before || pages <= before.pages) return SLOWEST_MS
    const msPerNewPage = Math.max(1, now - before.at) / (pages - before.pages)
    return Math.min(SLOWEST_MS, msPerNewPage / ROWS_PER_NEW_ROW)
  }
}
