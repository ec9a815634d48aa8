/**
 * Reads what may be on the disk without blocking the request thread, and limits the wait. Loading cannot change an
 * answer: if it fails, the keyspace reads the same rows itself, and reports the error.
 */

import { withTimeout } from '../../../base/async/timeout.ts'
import { type Clock, systemClock } from '../../../base/clock.ts'
import type { Extent, Key, Later, Priority, Row } from '../engines/engine.ts'
import { stalledError } from '../failure.ts'
import { type Fetched, isResident, type Keyspace } from './keyspace.ts'

/** Together with the wait for index senders this stays below the RPC deadline, so no abandoned write is executed. */
export const LOAD_TIMEOUT_MS = 4000
const LATE_ANSWER_MS = 200

export type DiskAccess = {
  clock: Clock
  /** Returns the error for a read that was not done, because the disk is too slow or the store is being closed. */
  refusal(message: string): Error
}

/** Yields the rows of a span as they are when it is called. */
export type LoadedSpan = () => Iterable<Row>

/** All methods may fail with the refusal of `DiskAccess`, and with the error of a damaged store. */
export class Loader {
  /** Is called when the disk has answered no request for two timeouts in a row. */
  onStall: (error: Error) => void = () => {}
  access: DiskAccess = { clock: systemClock, refusal: message => new Error(message) }
  readonly #path: string
  readonly #keyspace: Keyspace
  #isClosed = false
  /** The time of the first timeout since the disk last answered. */
  #timedOutAt: number | undefined

  constructor(path: string, keyspace: Keyspace) {
    this.#path = path
    this.#keyspace = keyspace
  }

  /** Refuses all further reads. */
  close(): void {
    this.#isClosed = true
    this.#keyspace.leaveBudget()
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Runs `work` when the files are open. */
  whenOpen<T>(work: () => Later<T>, priority: Priority = 'requests'): Later<T> {
    const { database } = this.#keyspace
    this.#checkOpen()
    if (!database.isSuspended) return work()
    this.#keyspace.wasUsed = true
    const resuming = database.resume().catch(error => {
      this.#keyspace.failed(error)
      this.#keyspace.check()
      throw this.access.refusal(`${this.#path} cannot be opened now: ${error.message}`)
    })
    return this.#after(resuming, priority, () => this.whenOpen(work, priority))
  }

  /** Runs `work` when the keyspace can get these keys, and those that `further` finds in their values, without waiting. */
  with<T>(keys: Key[], work: () => T, priority: Priority, further?: (key: Key, value: Buffer) => Key[]): Later<T> {
    return this.whenOpen(() => {
      const fetched: Fetched = { since: this.#keyspace.oldest, values: new Map() }
      const use = () => this.#keyspace.using(fetched, work)
      const loading = this.#fetch(keys, fetched, priority, further)
      return loading ? this.#after(loading, priority, () => this.whenOpen(use, priority)) : use()
    }, priority)
  }

  #fetch(
    keys: Key[],
    fetched: Fetched,
    priority: Priority,
    further?: (key: Key, value: Buffer) => Key[],
  ): Promise<unknown> | undefined {
    const keyspace = this.#keyspace
    const take = (key: Key, value: Buffer | undefined) => {
      fetched.values.set(key, value)
      const more = value && further?.(key, value)
      return more?.length && !keyspace.database.isSuspended ? this.#fetch(more, fetched, priority) : undefined
    }
    let waiting: Promise<unknown>[] | undefined
    for (const key of keys) {
      if (isResident(key) || keyspace.isChanged(key)) continue
      if (!waiting) this.#admit(priority)
      const value = keyspace.database.fetch(key)
      const loading =
        value instanceof Promise
          ? value.then(
              value => take(key, value),
              () => {},
            )
          : take(key, value)
      if (loading) (waiting ??= []).push(loading)
    }
    return waiting && (waiting.length === 1 ? waiting[0] : Promise.all(waiting))
  }

  /** Runs `use` when the rows of the extent can be read without waiting. Later rows are read from the disk. */
  span<T>(extent: Extent, priority: Priority, use: (rows: LoadedSpan) => T): Later<T> {
    const keyspace = this.#keyspace
    const direct = () => use(() => keyspace.range(extent, priority))
    if (isResident(extent.from) || extent.from >= extent.to) return direct()
    return this.whenOpen(() => {
      this.#admit(priority)
      const since = keyspace.oldest
      const loading = keyspace.database.readAhead(extent, priority)?.catch(() => undefined)
      if (!loading) return direct()
      return this.#after(loading, priority, ahead =>
        this.whenOpen(() => use(() => keyspace.range(extent, priority, ahead, since)), priority),
      )
    }, priority)
  }

  /** Only requests give up. Other callers limit their own wait. Every uncached read passes here, so it allocates little. */
  #after<V, T>(loading: Promise<V>, priority: Priority, work: (value: V) => Later<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      let hasGivenUp = false
      const giveUp = () => {
        hasGivenUp = true
        reject(this.#timedOut(loading))
      }
      const cancel =
        priority === 'requests' || priority === 'scans' ? this.access.clock.after(LOAD_TIMEOUT_MS, giveUp) : undefined
      const fail = (error: unknown) => {
        cancel?.()
        reject(error)
      }
      loading.then(value => {
        if (hasGivenUp) return
        cancel?.()
        this.#timedOutAt = undefined
        try {
          resolve(work(value))
        } catch (error) {
          reject(error)
        }
      }, fail)
    })
  }

  /** Notes a read that was given up, and returns its refusal. */
  #timedOut(loading: Promise<unknown>): Error {
    const { clock } = this.access
    if (this.#keyspace.database.holdup === 'queue')
      return this.access.refusal(`${this.#path} cannot be opened yet: many other partitions are being opened or closed`)
    this.#timedOutAt ??= clock.monotonic()
    if (clock.monotonic() - this.#timedOutAt >= LOAD_TIMEOUT_MS)
      this.onStall(stalledError(`${this.#path} cannot be read: its disk is stalled`))
    // After a pause of the process, the timer fires just before the answer arrives. That says nothing about the disk.
    withTimeout(clock, LATE_ANSWER_MS, Promise.allSettled([loading])).then(
      () => (this.#timedOutAt = undefined),
      () => {},
    )
    return this.#tooSlow(`no answer within ${LOAD_TIMEOUT_MS} ms`)
  }

  #admit(priority: Priority): void {
    if (this.#keyspace.database.isOverloaded(priority)) throw this.#tooSlow('too many reads are waiting')
  }

  #checkOpen(): void {
    if (this.#isClosed) throw this.access.refusal('the replica is closed')
    this.#keyspace.check()
  }

  #tooSlow(reason: string): Error {
    return this.access.refusal(`the disk is too slow to read ${this.#path}: ${reason}`)
  }
}
