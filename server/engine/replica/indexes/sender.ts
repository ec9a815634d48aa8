/**
 * Sends rows to one index partition in log order, exactly once. The receiver stores the position with the rows, and a
 * new leader continues from there (INV-R4). If the receiver is slow or down, rows queue up and then writes wait.
 */

import { doubling } from '../../../base/async/retry.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { PartitionSlice } from '../../../data/model/table.ts'
import type { PartitionLog, Position } from '../../../ports/log/log.ts'
import { decodeEntry, type EntryBody } from '../../partition/entry.ts'
import type { StoreEncryption } from '../../store/encryption.ts'
import { bytesOfRows, FEED_BYTES, type FeedItem, type FeedRow, type IndexPartitions } from './rows.ts'

/** Only a transaction or a very large item makes a call this large. */
const LARGE_FEED_BYTES = 4 * FEED_BYTES
const CATCH_UP_BYTES = 1024 * 1024
export const LEAST_CATCH_UP_BYTES = 32 * 1024
/**
 * Rows that nobody can read yet wait up to `ms` until they amount to `bytes`, which is worth a log entry in the
 * receiver.
 */
const GATHER = { ms: 1000, bytes: 64 * 1024 }
/**
 * How failed calls are repeated, and after what time a warning is logged. While nothing is known to wait, the receiver is
 * usually just being opened, together with hundreds of others.
 */
const URGENT = { pauseMs: doubling(1, 100), warnMs: 5000 }
const IDLE = { pauseMs: doubling(50, 1000), warnMs: 60_000 }

export type IndexSenderDeps = {
  log: PartitionLog
  indexes: IndexPartitions
  clock: Clock
  logger: Logger
  encryption?: Pick<StoreEncryption, 'cipher'>
  /** Returns the last entry whose rows have been pushed to the senders that they concern. */
  pushed(): Position
  /** Limits the reads of the log and the large calls that the senders of one leader have in memory at once. */
  inTurn?<T>(work: () => Promise<T>): Promise<T>
}

/**
 * The entries after `since` up to `start` are read from the log. Later ones are pushed. An earlier sender may have let
 * entries without rows be trimmed. With `isHeld` there was none, so the log must have them all.
 */
export type Past = { since: Position; start: Position; isHeld?: boolean }

/** Returns the rows that an entry has for the partition, or undefined if the entry does not concern the partition. */
export type RowsOf = (entry: EntryBody, position: Position) => FeedRow[] | undefined

type QueuedItem = FeedItem & { bytes: number }

/** One index partition's queue and the loop that empties it. */
export class IndexSender {
  readonly #deps: IndexSenderDeps
  readonly #source: string
  readonly #slice: PartitionSlice
  readonly #rowsOf: RowsOf
  readonly #since: Position
  readonly #start: Position
  readonly #isHeld: boolean
  #queue: QueuedItem[] = []
  #queued = 0
  /** Whether the entries up to `#start` are delivered. */
  #isCaughtUp = false
  /** The queued rows up to this position do not wait for others. */
  #due: Position = 0
  #stopped = false
  #isGathering = false
  /** Ends a wait for rows, or a pause after a failure while nothing was waiting. */
  #wake: (() => void) | undefined
  #waiting: { position: Position; resolve: () => void }[] = []

  constructor(
    deps: IndexSenderDeps,
    source: string,
    slice: PartitionSlice,
    rowsOf: RowsOf,
    { since, start, isHeld = false }: Past,
  ) {
    this.#deps = deps
    this.#source = source
    this.#rowsOf = rowsOf
    this.#slice = slice
    this.#since = since
    this.#start = start
    this.#isHeld = isHeld
    void this.#run()
  }

  get partition(): string {
    return this.#slice.id
  }

  /** The size of the queued rows in bytes. */
  get queued(): number {
    return this.#queued
  }

  /** The position up to which all rows are durable in the index partition. */
  get acknowledged(): Position {
    if (!this.#isCaughtUp) return 0
    return this.#queue[0] ? this.#queue[0].position - 1 : this.#deps.pushed()
  }

  /** The number of entries after `acknowledged`. */
  get lag(): number {
    return this.#deps.pushed() - this.acknowledged
  }

  /** Queues the rows that an entry has for this partition. They are sent in one call. */
  push(position: Position, rows: FeedRow[], mayWait = false): void {
    const bytes = bytesOfRows(rows)
    this.#queue.push({ position, rows, bytes })
    this.#queued += bytes
    if (mayWait && this.#queued < GATHER.bytes) this.#gather()
    else this.#release()
  }

  /** Ends the wait of all queued rows. */
  #release(): void {
    this.#due = this.#queue.at(-1)?.position ?? this.#due
    this.#wake?.()
  }

  #gather(): void {
    if (this.#isGathering) return
    this.#isGathering = true
    this.#deps.clock.after(GATHER.ms, () => {
      this.#isGathering = false
      this.#release()
    })
  }

  /** Resolves when `position` is acknowledged or the sender stops. Returns undefined if that is already so. */
  reached(position: Position): Promise<void> | undefined {
    if (this.#stopped || this.acknowledged >= position) return undefined
    this.#release()
    return new Promise(resolve => this.#waiting.push({ position, resolve }))
  }

  stop(): void {
    this.#stopped = true
    this.#wake?.()
    for (const { resolve } of this.#waiting.splice(0)) resolve()
  }

  async #run(): Promise<void> {
    await this.#untilDone(() => this.#catchUp())
    while (!this.#stopped) {
      const first = this.#queue[0]
      if (first && first.position <= this.#due) await this.#untilDone(() => this.#sendQueue())
      else await new Promise<void>(resolve => (this.#wake = resolve))
    }
  }

  async #catchUp(): Promise<void> {
    let after = Math.max(this.#since, await this.#deps.indexes.consumed(this.#slice.id, this.#source))
    while (after < this.#start) {
      const { items, last } = await this.#inTurn(() => this.#readPage(after))
      await this.#send(items)
      after = last
    }
    this.#isCaughtUp = true
    this.#wakeWaiting()
  }

  async #readPage(after: Position): Promise<{ items: FeedItem[]; last: Position }> {
    const { log, encryption } = this.#deps
    const entries = await log.read(after, this.#catchUpBytes)
    if (this.#isHeld && entries[0]?.position !== after + 1) throw new Error(`the log no longer has entry ${after + 1}`)
    const items = entries
      .filter(({ position }) => position <= this.#start)
      .flatMap(({ position, bytes }) => {
        const rows = this.#rowsOf(decodeEntry(bytes, encryption?.cipher), position)
        return rows ? { position, rows } : []
      })
    return { items, last: entries.at(-1)?.position ?? this.#start }
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    return this.#deps.inTurn ? this.#deps.inTurn(work) : work()
  }

  /**
   * All children of a fork are sent several seconds of the log at once, and requests wait while a page is decoded. Their
   * pages are therefore small. They grow with the queue, so that the catch-up does not lose against many new writes.
   */
  get #catchUpBytes(): number {
    return this.#isHeld ? Math.min(CATCH_UP_BYTES, Math.max(LEAST_CATCH_UP_BYTES, this.#queued)) : CATCH_UP_BYTES
  }

  async #sendQueue(): Promise<void> {
    let bytes = 0
    let count = 0
    while (count < this.#queue.length && bytes < FEED_BYTES) bytes += this.#queue[count++]!.bytes
    const items = this.#queue.slice(0, count)
    await this.#send(items)
    this.#queue.splice(0, count)
    this.#queued -= bytes
    this.#wakeWaiting()
  }

  #wakeWaiting(): void {
    const { acknowledged } = this
    const reached = this.#waiting.filter(waiting => waiting.position <= acknowledged)
    this.#waiting = this.#waiting.filter(waiting => waiting.position > acknowledged)
    for (const { resolve } of reached) resolve()
  }

  async #send(items: FeedItem[]): Promise<void> {
    if (items.length === 0) return
    const rows = items.flatMap(item => item.rows)
    const feed = () => this.#deps.indexes.feed(this.#slice.id, this.#source, items.at(-1)!.position, rows)
    await (bytesOfRows(rows) > LARGE_FEED_BYTES ? this.#inTurn(feed) : feed())
  }

  /** Retries until `work` succeeds or the sender stops, because the receiver may be starting or moving. */
  async #untilDone(work: () => Promise<void>): Promise<void> {
    const { clock, logger } = this.#deps
    let failures: { pace: typeof URGENT; count: number; warnAt: number } | undefined
    while (!this.#stopped) {
      try {
        return await work()
      } catch (err) {
        if (this.#stopped) return
        const pace = this.#queue.length > 0 || this.#waiting.length > 0 ? URGENT : IDLE
        const now = clock.monotonic()
        if (failures?.pace !== pace) failures = { pace, count: 0, warnAt: now + pace.warnMs }
        if (now >= failures.warnAt) {
          failures.warnAt = now + pace.warnMs
          logger.warn({ err, index: this.#slice.id }, 'a global index partition cannot be reached; its rows wait')
        }
        await this.#pause(pace.pauseMs(++failures.count), pace === IDLE)
      }
    }
  }

  #pause(ms: number, mayEndEarly: boolean): Promise<void> {
    return new Promise(resolve => {
      const cancel = this.#deps.clock.after(ms, resolve)
      if (!mayEndEarly) return
      this.#wake = () => {
        cancel()
        resolve()
      }
    })
  }
}
