/** What the logs in etcd and JetStream share. It caches the first and last position, and wakes readers when it grows. */

import { retryUntilAborted } from '../../base/async/retry.ts'
import { abortedWhen } from '../../base/async/signal.ts'
import { type Clock, systemClock } from '../../base/clock.ts'
import { EntrySizes } from './entry-sizes.ts'
import { LogLost, LogUnavailable, type Position } from './log.ts'
import { Waiters } from './waiters.ts'

const TRIM_RETRY_MS = 1000
/** No append matches this position. */
export const NOWHERE = -1

export type Extent = { first: Position; end: Position }

export abstract class RemoteLog {
  readonly depth = 1
  readonly sizes = new EntrySizes()
  readonly waiters = new Waiters()
  /** See `PartitionLog`. */
  isSilent = false
  isMissing = false
  /** The highest position observed during each pending query. */
  readonly #queries = new Set<{ end: Position }>()
  /** The position of the last durable or pending append. Only `refresh`, `resume` and local appends move it. */
  protected tail: Position = NOWHERE
  readonly #clock: Clock
  #first: Position = 1
  #end: Position = 0
  #trimmed: Position = 0
  #trimming: Promise<void> | undefined
  #over: LogUnavailable | undefined

  constructor(clock: Clock = systemClock) {
    this.#clock = clock
  }

  /** Updates the cached extent. Errors: LogUnavailable. */
  abstract poll(): Promise<void>
  /** Resolves when pending appends have succeeded or failed. */
  abstract close(reason: string): Promise<void>
  /** Deletes the entries up to and including a position. */
  protected abstract purge(upTo: Position): Promise<void>

  /** The logs of one group become unavailable together. */
  get group(): string {
    return ''
  }

  /** Whether a reader must poll to learn of changes. By default it hears of all appends, but of no trim. */
  get needsPoll(): boolean {
    return this.#first <= this.#end
  }

  /** Whether a replica of this process leads or follows the log. Other logs are not polled. */
  get isInUse(): boolean {
    return this.waiters.size > 0
  }

  start(): Position {
    return this.#first
  }

  end(): Position {
    return this.#end
  }

  bytesAfter(position: Position): number {
    return this.sizes.after(Math.max(position, this.#first - 1))
  }

  get isTrimming(): boolean {
    return this.#trimming !== undefined
  }

  /** The reason why the log was closed, if it was. */
  get over(): LogUnavailable | undefined {
    return this.#over
  }

  wait(after: Position, signal?: AbortSignal): Promise<void> {
    return this.waiters.wait(after, this.#end, signal)
  }

  /** Queries the log's extent. A position observed meanwhile wins if it is newer than the answer. */
  async find<E extends Extent>(ask: () => Promise<E>): Promise<E> {
    const observed = { end: 0 }
    this.#queries.add(observed)
    try {
      const extent = await ask()
      this.found(extent.first, Math.max(extent.end, observed.end))
      return extent
    } catch (error) {
      this.isSilent = true
      this.isMissing = error instanceof LogLost
      throw error
    } finally {
      this.#queries.delete(observed)
    }
  }

  /** Records the extent that the log reported. */
  found(first: Position, end: Position): void {
    this.isSilent = this.isMissing = false
    // A shorter log may have another history. An earlier trim must not hide the entries that show this (INV-R10).
    if (end < this.#end) this.#trimmed = 0
    this.#end = end
    this.#first = Math.max(first, this.#trimmed + 1)
    this.sizes.trim(this.#first - 1)
    this.waiters.wake(end)
  }

  /** Records a durable entry. */
  appended(position: Position, size: number): void {
    this.sizes.set(position, size)
    this.reaches(position)
  }

  /** Records that the log reaches at least to `end`. */
  reaches(end: Position): void {
    if (this.extendTo(end)) this.waiters.wake(end)
  }

  /** Works like `reaches`, but wakes no reader. Returns whether the log has grown. */
  protected extendTo(end: Position): boolean {
    this.isSilent = this.isMissing = false
    for (const observed of this.#queries) observed.end = Math.max(observed.end, end)
    if (end <= this.#end) return false
    this.#end = end
    return true
  }

  /** Hides the entries immediately and deletes them in the background. */
  trim(upTo: Position): void {
    const last = Math.min(upTo, this.#end)
    if (last < this.#first) return
    this.#first = last + 1
    this.#trimmed = last
    this.sizes.trim(last)
    this.#trimming ??= this.#deleteTrimmed().finally(() => (this.#trimming = undefined))
  }

  /** Closes the log in this process and fails all waits. */
  finish(reason: string): void {
    this.#over ??= new LogUnavailable(reason)
    this.waiters.end(this.#over)
  }

  /** Runs one deletion at a time, always up to the latest trimmed position. */
  async #deleteTrimmed(): Promise<void> {
    const policy = { pauseMs: TRIM_RETRY_MS, signal: abortedWhen(() => this.#over !== undefined) }
    await retryUntilAborted(this.#clock, policy, async () => {
      for (let upTo = 0; upTo < this.#trimmed && !this.#over; ) await this.purge((upTo = this.#trimmed))
    })
  }
}
