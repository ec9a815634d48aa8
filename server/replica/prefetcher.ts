/**
 * Has a thread read the pages of some work first. The work then runs as usual and finds them in the system's cache.
 * The thread's rows are never used, so prefetching cannot change an answer. The caller must check its state afterwards.
 */
import type { Clock } from '../base/clock.ts'
import { withTimeout } from '../base/timeout.ts'
import type { Disk } from '../store/disk-threads.ts'
import { lockedError } from '../store/failure.ts'
import { keysPrefetch, type RowTable, rangePrefetch } from '../store/reader.ts'
import type { RowRange } from '../store/rows.ts'
import type { Store } from '../store/store.ts'
import type { Prefetch } from '../store/thread-methods.ts'
import { NotLeading } from './errors.ts'

/** Together with the wait for index senders this stays below the RPC deadline, so no abandoned write is executed. */
const TIMEOUT_MS = 4000

/** All methods reject with NotLeading if the disk is too slow or the replica was closed meanwhile. */
export class Prefetcher {
  /** Is called when the disk has answered no request for two timeouts in a row. */
  onStall: (error: Error) => void = () => {}
  readonly #store: Store
  readonly #disk: Disk | undefined
  readonly #clock: Clock
  #isClosed = false
  /** The time of the first timeout since the disk last answered. */
  #timedOutAt: number | undefined

  constructor(store: Store, disk: Disk | undefined, clock: Clock) {
    this.#store = store
    this.#disk = disk
    this.#clock = clock
  }

  /** Whether requests must call `keys`, `range` or `request` first. */
  get isNeeded(): boolean {
    return this.#store.connection.slowReads.isCold && this.#disk !== undefined && !this.#isClosed
  }

  keys(keys: Uint8Array[]): Promise<void> {
    return this.request(keysPrefetch(keys))
  }

  range(table: RowTable, range: RowRange): Promise<void> {
    return this.request(rangePrefetch(table, range))
  }

  async request(pages: Prefetch): Promise<void> {
    const { path, connection } = this.#store
    const reading = this.#disk!.prefetch(path, pages, 'requests').then(ms => {
      this.#timedOutAt = undefined
      connection.slowReads.observePrefetch(ms)
    })
    await withTimeout(this.#clock, TIMEOUT_MS, reading).catch(error => {
      connection.slowReads.markCold()
      this.#timedOutAt ??= this.#clock.monotonic()
      if (this.#clock.monotonic() - this.#timedOutAt >= TIMEOUT_MS)
        this.onStall(lockedError(`${path} cannot be read: its disk is stalled`))
      throw this.#tooSlow(error)
    })
    this.#checkOpen()
  }

  /**
   * Prefetches for a bulk reader, which meets uncached pages even in a warm file. Resolves with the duration. Returns
   * undefined if the file is small and warm.
   */
  background(pages: Prefetch): Promise<number> | undefined {
    if (!this.#disk || this.#isClosed || !(this.isNeeded || this.#store.isLarge)) return undefined
    return this.#disk.prefetch(this.#store.path, pages, 'background').then(
      ms => {
        this.#checkOpen()
        return ms
      },
      error => Promise.reject(this.#tooSlow(error)),
    )
  }

  close(): void {
    this.#isClosed = true
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new NotLeading('the replica is closed')
  }

  #tooSlow({ message }: Error): NotLeading {
    return new NotLeading(`the disk is too slow to read ${this.#store.path}: ${message}`)
  }
}
