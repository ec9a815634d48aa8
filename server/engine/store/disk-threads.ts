/** Meets the disk before the request thread does, so that any waiting happens elsewhere. See README.md. */
import { utimes } from 'node:fs/promises'
import { PageReader, type ReadPriority } from './loading/pages/page-reader.ts'
import type { Queries, Query, Scan, ScannedRow } from './loading/query-methods.ts'
import { QueryThreads } from './loading/query-threads.ts'
import { type Recent, RecentReads } from './loading/recent-reads.ts'
import { ScanPace } from './loading/scan-pace.ts'

/** Bounds the reads that queue up behind a disk that does not answer. */
const MAX_BACKLOG = 8192
/** A WAL sync that takes longer than this shows that the device is not keeping up. */
const SLOW_SYNC_MS = 1000

/**
 * No method rejects. If a read fails, the request thread meets the same error and reports it. A number is the time for
 * which a read has waited for a device, or 0.
 */
export interface Disk {
  readonly recent: Recent
  /** Whether so many reads are waiting that further ones should be refused. */
  isOverloaded(priority: ReadPriority): boolean
  /** Reads consecutive pages into the system's cache. */
  loadPages(path: string, first: number, count: number, priority: ReadPriority): Promise<number>
  /** Returns a loaded page in a buffer that the next call reuses. Errors: those of the disk. */
  peekPage(path: string, page: number): Buffer | undefined
  /** Runs queries, which read their pages into the system's cache. */
  query(path: string, queries: Queries, priority: ReadPriority): Promise<number>
  scan(path: string, scan: Scan): Promise<ScannedRow[] | undefined>
  /** Resolves when a background task may scan its next page. */
  pace?(): Promise<void>
  /** Resolves when the file system has just accepted or refused a write. */
  probe(path: string): Promise<void>
}

export class DiskThreads implements Disk {
  readonly recent = new RecentReads()
  readonly #pages = new PageReader()
  readonly #pace = new ScanPace()
  readonly #priorities: Record<ReadPriority, QueryThreads> = {
    writes: new QueryThreads(4),
    requests: new QueryThreads(8),
    scans: new QueryThreads(2),
    background: new QueryThreads(1),
  }
  #probe: Promise<void> | undefined
  #lastSync: { startedAt: number; done: Promise<void> } | undefined

  isOverloaded(priority: ReadPriority): boolean {
    return this.#pages.backlog(priority) + this.#priorities[priority].backlog >= MAX_BACKLOG
  }

  loadPages(path: string, first: number, count: number, priority: ReadPriority): Promise<number> {
    if (priority === 'requests') this.#pace.noteRequest()
    return this.#pages.load(path, first, count, priority)
  }

  peekPage(path: string, page: number): Buffer | undefined {
    return this.#pages.peek(path, page)
  }

  query(path: string, { queries, ...limits }: Queries, priority: ReadPriority): Promise<number> {
    const copies = queries.map(query => query.map(detached) as Query)
    return this.#priorities[priority].run(path, { ...limits, queries: copies }).catch(() => 0)
  }

  scan(path: string, scan: Scan): Promise<ScannedRow[] | undefined> {
    const bounds = { from: detached(scan.from), to: detached(scan.to) }
    return this.#priorities.background.scan(path, { ...scan, ...bounds }).catch(() => undefined)
  }

  pace(): Promise<void> {
    return this.#pace.pause()
  }

  /** All files are in one folder and share a probe, so that a stalled disk takes only one thread of Node's pool. */
  probe(path: string): Promise<void> {
    this.#probe ??= this.#touch(`${path}-wal`).finally(() => (this.#probe = undefined))
    return this.#probe
  }

  /** Like a write, changing a file's time waits for a frozen file system and for its journal. */
  async #touch(path: string): Promise<void> {
    if (this.#lastSync && performance.now() - this.#lastSync.startedAt > SLOW_SYNC_MS) await this.#lastSync.done
    const now = new Date()
    // Only the wait matters. The commit that follows reports a disk that refuses writes.
    await utimes(path, now, now).catch(() => {})
  }

  /** Makes probes wait for `sync` if it is slow. Otherwise dirty pages pile up until the kernel blocks a commit. */
  watchSync(sync: Promise<void>): Promise<void> {
    // The caller receives the error.
    this.#lastSync = { startedAt: performance.now(), done: sync.catch(() => {}) }
    return sync
  }

  /** Ends the reads of a file, and closes the threads' connections to it. */
  async release(path: string): Promise<void> {
    await this.#pages.drain(path)
    for (const threads of Object.values(this.#priorities)) await threads.release(path)
  }

  /** Call this after SQLite has closed the file. */
  closed(path: string): Promise<void> {
    return this.#pages.close(path)
  }

  /** Works like `closed` for a file that SQLite may open again at any moment. */
  suspended(path: string): void {
    this.#pages.closeNow(path)
  }

  async close(): Promise<void> {
    await Promise.all(Object.values(this.#priorities).map(threads => threads.close()))
    await this.#pages.closeAll()
  }
}

/** Copies a byte array, because a view would be sent to the thread with its whole buffer. */
function detached<T>(value: T): T {
  return value instanceof Uint8Array ? (new Uint8Array(value) as T) : value
}
