/** Meets the disk before the request thread does, so that any waiting happens elsewhere. See README.md. */
import { utimes } from 'node:fs/promises'
import { Thread } from '../base/thread.ts'
import { type Prefetch, type Query, readMethods } from './thread-methods.ts'

/** Bounds the calls that queue up behind a disk that does not answer. */
const MAX_BACKLOG = 8192
/** A WAL sync that takes longer than this shows that the device is not keeping up. */
const SLOW_SYNC_MS = 1000

/** Each lane is a thread, so that requests queue neither behind background tasks nor behind writes. */
export type Lane = 'requests' | 'background' | 'writes'

/** A duration is that of the slowest query, or 0 after an error, which the work that follows reports. */
export interface Disk {
  /** Reads pages into the system's cache and returns the duration. It rejects only when overloaded. */
  prefetch(path: string, pages: Prefetch, lane: Lane): Promise<number>
  /** Runs statements under the write lock, rolls them back, and returns the duration. */
  rehearse(path: string, queries: Query[]): Promise<number>
  /** Resolves when the file system has just accepted or refused a write. It never rejects. */
  probe(path: string): Promise<void>
}

const newLane = () => ({ thread: new Thread(readMethods), paths: new Set<string>() })

export class DiskThreads implements Disk {
  readonly #lanes = { requests: newLane(), background: newLane(), writes: newLane() }
  #probe: Promise<void> | undefined
  #lastSync: { startedAt: number; done: Promise<void> } | undefined

  async prefetch(path: string, pages: Prefetch, lane: Lane): Promise<number> {
    const { thread, paths } = this.#lanes[lane]
    if (thread.backlog >= MAX_BACKLOG) throw new Error('too many reads are waiting for the disk')
    paths.add(path)
    return thread.call('prefetch', path, { ...pages, queries: pages.queries.map(detached) }).catch(() => 0)
  }

  rehearse(path: string, queries: Query[]): Promise<number> {
    const { thread, paths } = this.#lanes.writes
    paths.add(path)
    return thread.call('rehearse', path, queries.map(detached)).catch(() => 0)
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
    await utimes(path, now, now).catch(() => {})
  }

  /** Makes probes wait for `sync` if it is slow. Otherwise dirty pages pile up until the kernel blocks a commit. */
  watchSync(sync: Promise<void>): Promise<void> {
    this.#lastSync = { startedAt: performance.now(), done: sync.catch(() => {}) }
    return sync
  }

  /** Closes the threads' connections to a file, after the calls that were made so far. */
  async release(path: string): Promise<void> {
    for (const { thread, paths } of Object.values(this.#lanes)) if (paths.delete(path)) await thread.call('close', path)
  }

  async close(): Promise<void> {
    await Promise.all(Object.values(this.#lanes).map(({ thread }) => thread.close()))
  }
}

/** Copies byte arrays, because a view would be sent to the thread with its whole buffer. */
function detached(query: Query): Query {
  return query.map(value => (value instanceof Uint8Array ? new Uint8Array(value) : value)) as Query
}
