/**
 * Reads the source's stream and queues the keys that have changed. The replay reads their current items, so neither the
 * order of the records nor their view type matters, no shard waits for its parent, and repeating a record is harmless.
 * Only a missed record does harm. Whenever one may have been missed, the capture starts anew and asks for a repair.
 */
import { forEachAtOnce } from '../../../base/async/concurrency.ts'
import { FatalError } from '../../../base/fatal-error.ts'
import { keyOf } from '../item-key.ts'
import type { Side } from '../item-reader.ts'
import { formatCount } from '../progress.ts'
import { describeTable } from '../tables.ts'
import { newComparison } from './compare.ts'
import type { Context } from './context.ts'
import { ShardReader, StreamGap, timeOf } from './shard-reader.ts'
import type { CopyState } from './state.ts'
import { disableStream, enableStream, isClosed, listShards, streamOf } from './stream.ts'

/** Records are kept for 24 hours. */
const SAFE_AGE_MS = 23 * 3600_000
/** A round over all shards takes about this many requests in a row, within the bounds of the concurrency. */
const SHARDS_PER_READER = 4
const CONCURRENCY = { min: 16, max: 256 }
/** A shard that is behind gives way to the others after this many pages. */
const PAGES_PER_ROUND = 20
/** The source is quiet only after this many rounds without a write, however long they took. */
const QUIET_ROUNDS = 10
/** The child of a shard that has ended is expected within this time. */
const CHILD_WAIT_MS = 60_000

export class Capture {
  readonly #context: Context
  readonly #source: Side
  readonly #state: CopyState
  readonly #readers = new Map<string, ShardReader>()
  /** The shards that have ended and have no known child yet, with the times of their ends. */
  readonly #childless = new Map<string, number>()
  /** The shards that were listed as closed. Until they are read to their ends, changes are missing. */
  #closed = new Set<string>()
  #arn = ''
  #listedAt = 0
  #isDisabled = false
  #mode: 'following' | 'draining' | 'ending' | 'stopped' = 'following'
  #quiet = { rounds: 0, since: 0 }
  #running: Promise<void> | undefined
  /** The number of records so far, without deletions by the time to live. */
  writes = 0
  /** The duration of the last round in which no shard was behind. */
  roundMs = 0

  constructor(context: Context, source: Side, state: CopyState) {
    this.#context = context
    this.#source = source
    this.#state = state
  }

  /** The time up to which changes have been queued. */
  get readAt(): number {
    return this.#state.record.stream?.readAt ?? 0
  }

  /** Says what must happen before `readAt` advances. */
  get goal(): string {
    const stream = `the stream of ${this.#source.table.TableName}`
    if (this.#childless.size > 0)
      return `${stream} lists the successors of ${formatCount(this.#childless.size, 'shard')}`
    const readers = this.#unfinished()
    const behind = readers.filter(({ id, isBehind }) => isBehind || this.#closed.has(id))
    return `${stream} is read (behind in ${formatCount(behind.length)} of ${formatCount(readers.length, 'shard')})`
  }

  /** Resolves when all later changes will be captured. */
  async start(): Promise<void> {
    const { stream } = this.#state.record
    if (!stream) await this.#begin()
    else if (stream.arn !== streamOf(this.#source.table)) await this.#recover('The stream was disabled or replaced')
    else {
      this.#arn = stream.arn
      for (const shard of this.#state.shards()) this.#add(shard.id, shard.after, shard.isFinished)
    }
    this.#running = this.#run()
    this.#context.background(this.#running)
  }

  /** Starts to watch for the end of the writes. */
  drain(): void {
    this.#mode = 'draining'
    this.#resetQuiet()
  }

  get isQuiet(): boolean {
    const { rounds, since } = this.#quiet
    return rounds >= QUIET_ROUNDS && this.#context.now() - since >= this.#context.options.quietSeconds * 1000
  }

  /** A stream that only the copy uses is disabled and read to its end, which proves that no record is left. */
  async stop(): Promise<void> {
    this.#mode = this.#state.record.ownsStream ? 'ending' : 'stopped'
    if (this.#mode === 'ending') await disableStream(this.#source)
    await this.#running
  }

  /** Whether the stopped capture is known to have every change. Silence is no proof, because records can be late. */
  get isComplete(): boolean {
    if (this.#mode === 'ending') return true
    const readers = this.#unfinished()
    return readers.length > 0 && this.#childless.size === 0 && readers.every(reader => reader.hasReachedEnd)
  }

  async #begin(): Promise<void> {
    const { endpoint, table } = this.#source
    const state = this.#state
    const existing = streamOf(await describeTable(endpoint, table.TableName))
    // A stream that has replaced the known one belongs to somebody else.
    const ownsStream = !existing || (state.record.ownsStream && state.record.stream?.arn === existing)
    this.#arn = await this.#context.waitUntil(
      `the stream of ${table.TableName} is enabled`,
      enableStream(this.#source, 'KEYS_ONLY'),
    )
    const readAt = this.#context.now()
    this.#readers.clear()
    this.#childless.clear()
    // The scan that follows sees all changes in closed shards, and all that precede the ends of the open ones.
    for (const shard of (await listShards(endpoint, this.#arn)).shards)
      this.#add(shard.ShardId, undefined, isClosed(shard))
    await forEachShard(this.#unfinished(), reader => reader.skipToEnd())
    state.atomically(() => {
      state.forgetShards()
      for (const reader of this.#readers.values()) state.saveShard(reader)
      const repair = state.record.hasItems ? newComparison(this.#context.options.segments) : undefined
      state.update({ stream: { arn: this.#arn, readAt }, ownsStream, repair })
    })
  }

  async #recover(reason: string): Promise<void> {
    const name = this.#source.table.TableName
    if (this.#mode === 'ending' || this.#mode === 'stopped')
      throw new FatalError(`${name}: ${reason}. Nothing was switched. Run the command again.`)
    this.#context.say(`${name}: ${reason}. The tables will be compared, and the differences copied.`)
    this.#resetQuiet()
    await this.#begin()
  }

  async #run(): Promise<void> {
    const context = this.#context
    while (this.#mode !== 'stopped') {
      const start = context.now()
      try {
        await this.#round(start)
      } catch (error) {
        if (!(error instanceof StreamGap)) throw error
        await this.#recover(error.message)
      }
      const unfinished = this.#unfinished()
      if (this.#isDisabled && unfinished.length === 0) return
      const isBehind = unfinished.some(reader => reader.isBehind && !reader.isMissing)
      const { pollMs } = context.timing
      await context.pause(isBehind ? 0 : Math.min(pollMs, start + pollMs - context.now()))
    }
  }

  async #round(start: number): Promise<void> {
    const writes = this.writes
    const quiet = this.#quiet
    if (this.#needsListing(start)) await this.#list(start)
    const readers = this.#unfinished()
    const wasBehind = readers.some(reader => reader.isBehind)
    await forEachShard(readers, reader => this.#read(reader))
    if (!wasBehind) this.roundMs = this.#context.now() - start
    // A shard that is opened at its oldest record does not tell whether older ones have expired.
    if (this.#context.now() - this.readAt > SAFE_AGE_MS) throw new StreamGap('The stream was not read for almost a day')
    const isComplete =
      this.#childless.size === 0 && readers.every(({ id, isFinished }) => isFinished || !this.#closed.has(id))
    const readAt = readers.reduce((oldest, reader) => Math.min(oldest, reader.readAt), start)
    if (isComplete && readAt > this.readAt)
      this.#state.atomically(() => this.#state.update({ stream: { arn: this.#arn, readAt } }))
    if (isComplete && this.writes === writes && !readers.some(reader => reader.isBehind)) quiet.rounds++
    else this.#resetQuiet()
  }

  #needsListing(now: number): boolean {
    if (this.#mode === 'ending' || this.#childless.size > 0) return true
    if (this.#mode === 'draining' && this.#quiet.rounds % (QUIET_ROUNDS / 2) === 0) return true
    return Math.abs(now - this.#listedAt) >= this.#context.timing.listMs
  }

  async #list(now: number): Promise<void> {
    const { endpoint, table } = this.#source
    const { status, shards } = await listShards(endpoint, this.#arn)
    if (status.startsWith('DISABL') && this.#mode !== 'ending')
      throw new FatalError(`The stream of ${table.TableName} was disabled. Run the command again to enable a new one.`)
    this.#isDisabled = status === 'DISABLED'
    this.#listedAt = now
    this.#closed = new Set(shards.filter(isClosed).map(shard => shard.ShardId))
    const listed = new Set(shards.map(shard => shard.ShardId))
    const parents = new Set(shards.map(shard => shard.ParentShardId))
    for (const [id, endedAt] of this.#childless)
      if (parents.has(id) || now - endedAt > CHILD_WAIT_MS) this.#childless.delete(id)
    this.#state.atomically(() => {
      for (const id of listed) if (!this.#readers.has(id)) this.#state.saveShard(this.#add(id, undefined, false))
      for (const { id, isFinished } of this.#readers.values()) {
        if (!isFinished || listed.has(id)) continue
        this.#readers.delete(id)
        this.#state.forgetShard(id)
      }
    })
  }

  async #read(reader: ShardReader): Promise<void> {
    const state = this.#state
    if (this.#mode === 'draining') await reader.markEnd()
    for (let pages = 0; pages < PAGES_PER_ROUND; pages++) {
      const records = await reader.read()
      const now = this.#context.now()
      this.writes += records.filter(record => !record.userIdentity).length
      if (records.length > 0 || reader.isFinished)
        state.atomically(() => {
          for (const record of records)
            state.enqueue(keyOf(this.#source.table.KeySchema, record.dynamodb.Keys), timeOf(record, this.#context))
          state.saveShard(reader)
        })
      if (reader.isFinished) this.#childless.set(reader.id, now)
      if (!reader.isBehind || reader.isMissing) return
    }
  }

  #add(id: string, after: string | undefined, isFinished: boolean): ShardReader {
    const reader = new ShardReader(this.#context, this.#arn, { id, after, isFinished })
    this.#readers.set(id, reader)
    return reader
  }

  #unfinished(): ShardReader[] {
    return [...this.#readers.values()].filter(reader => !reader.isFinished)
  }

  #resetQuiet(): void {
    this.#quiet = { rounds: 0, since: this.#context.now() }
  }
}

function forEachShard(readers: ShardReader[], work: (reader: ShardReader) => Promise<void>): Promise<void> {
  const wanted = Math.ceil(readers.length / SHARDS_PER_READER)
  return forEachAtOnce(readers, Math.min(Math.max(wanted, CONCURRENCY.min), CONCURRENCY.max), work)
}
