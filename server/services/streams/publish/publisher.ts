/**
 * Publishes the changes of one shard from its partition's leader.
 *
 * INV-S4  A change is published once, after the earlier changes of its item. The bus itself is the checkpoint: every
 * append names the last message, so a repeated append, or a late one from a deposed leader, is refused.
 */

import { retryUntilAborted } from '../../../base/async/retry.ts'
import { abortedWhen } from '../../../base/async/signal.ts'
import { type Clock, passedTime, sleep } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { isRetired } from '../../../cluster/consumers/lineage.ts'
import { positionAfter } from '../../../cluster/consumers/pages.ts'
import type { StreamRecord } from '../../../cluster/state/tables/table-streams.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { ChangeRow, ChangesPage, ChangesRequest } from '../../../engine/partition/command.ts'
import type { Cipher } from '../../../ports/encryption/data-key.ts'
import type { TableKeys } from '../../../ports/encryption/table-keys.ts'
import { eventNameOf, type RecordContext, recordContext, recordText } from '../record.ts'
import type { Shard } from '../shards.ts'
import type { BusMessage, ChangeBus, Channel } from './bus.ts'
import { type ChangeKeys, encrypted } from './encryption.ts'

/** The part of a local leader that a publisher uses. */
export type PublishedLeader = {
  readonly leads: boolean
  changes: {
    read(request: ChangesRequest): ChangesPage | undefined | Promise<ChangesPage | undefined>
    nextEntry(): Promise<void>
  }
}

/** `from` is the saved position of the first unpublished change. */
export type PublishedShard = { stream: StreamRecord; shard: Shard; channel: Channel; from: bigint }

export type PublisherDeps = {
  bus: ChangeBus
  /** The output key. Without it and `tableKeys`, messages are in clear text. */
  cipher?: Cipher
  /**
   * The tables' keys. They are given if only the NATS port reads the messages, which are then encrypted with their
   * table's key.
   */
  tableKeys?: Pick<TableKeys, 'keyring'>
  region: string
  /** The bus keeps messages this long. */
  retentionMs: number
  clock: Clock
  logger: Logger
  /** Counts changes that are durable on the bus. */
  published(changes: number): void
}

const PAGE = { limit: 500, maxBytes: 512 * 1024 }
const FIRST = { limit: 1, maxBytes: 1 }
/** Appends of few changes start at least this far apart, because each costs the bus a disk sync. */
const PACE_MS = 10
/** A slow append shows that the bus is busy. The next one then waits longer, and has more changes. */
const PACE_FACTOR = 4
const MAX_PACE_MS = 100
const UNPACED_ROWS = 100
const RETRY_MS = 250
const MAX_RETRY_MS = 5000

export class Publisher {
  readonly leader: PublishedLeader
  readonly partition: string
  readonly table: string
  /** The stream on the bus. */
  readonly stream: string
  /** The first change that is not known to be published. */
  from: bigint
  /** True when the shard is closed and fully published. */
  isFinished = false
  /** Epoch milliseconds of the oldest change that is known to wait; undefined for none. */
  waitingSince: number | undefined
  readonly #deps: PublisherDeps
  readonly #label: string
  readonly #channel: Channel
  readonly #context: RecordContext
  readonly #isRetired: boolean
  readonly #keys: ChangeKeys
  /** The place of the last message on the bus, or undefined if it must be looked up. */
  #place: number | undefined
  #stopped = false
  readonly #signal = abortedWhen(() => this.#stopped || this.isFinished || !this.leader.leads)

  constructor(deps: PublisherDeps, leader: PublishedLeader, { stream, shard, channel, from }: PublishedShard) {
    this.#deps = deps
    this.leader = leader
    this.partition = shard.partition
    this.table = qualifiedName(stream.table)
    this.stream = channel.stream
    this.#label = stream.label
    this.#channel = channel
    this.from = from
    this.#keys = { output: deps.cipher }
    this.#isRetired = isRetired(stream.table, shard.partition)
    this.#context = recordContext(stream, shard.partition, deps.region)
    void this.#run()
  }

  stop(): void {
    this.#stopped = true
  }

  async #run(): Promise<void> {
    const { clock, logger } = this.#deps
    const signal = this.#signal
    const pauseMs = (attempts: number) => Math.min(RETRY_MS * attempts, MAX_RETRY_MS)
    const onError = (err: Error, attempts: number) => {
      if (attempts === 10 && !signal.aborted)
        logger.warn({ err, stream: this.#channel.stream }, 'cannot publish changes to NATS; keeping them and retrying')
    }
    while (!signal.aborted) await retryUntilAborted(clock, { pauseMs, signal, onError }, () => this.#step())
  }

  async #step(): Promise<void> {
    try {
      if (this.#place === undefined) await this.#locate()
      await this.#publish()
    } catch (error) {
      this.#place = undefined
      if (this.#signal.aborted) return
      // This fails if leadership was lost, and the new leader then reports the lag.
      const oldest = await this.#first(this.from).catch(() => ({ time: this.waitingSince }))
      this.waitingSince = oldest?.time
      throw error
    }
  }

  /** Continues after the last message on the bus. */
  async #locate(): Promise<void> {
    const { bus, tableKeys, logger } = this.#deps
    const { id } = this.#context.stream.table
    if (tableKeys) this.#keys.table ??= { id, keyring: await tableKeys.keyring(id) }
    const last = await bus.last(this.#channel)
    const sequence = last && this.#context.names.sequenceOf(last.id)
    if (sequence !== undefined) this.from = sequence + 1n
    else if (!last) this.from = await this.#firstKept(await bus.since(this.#channel.stream))
    else logger.error({ ...this.#channel, ...last }, 'skipping a foreign message on a Tavola subject')
    this.#place = last?.place ?? 0
  }

  /**
   * Finds the start for an empty channel. Published changes are sent again, unless they are older than the retention or
   * were trimmed before `since`.
   */
  async #firstKept(since = 0): Promise<bigint> {
    const { clock, retentionMs } = this.#deps
    const expired = Math.max(passedTime(clock) - retentionMs, since)
    let [from, until] = [0n, this.from]
    while (from < until) {
      const middle = (from + until) / 2n
      const row = await this.#first(middle)
      if (row && row.sequence < until && row.time <= expired) from = row.sequence + 1n
      else until = middle
    }
    return from
  }

  async #publish(): Promise<void> {
    const { clock } = this.#deps
    const begin = clock.monotonic()
    const nextEntry = this.leader.changes.nextEntry()
    const page = await this.leader.changes.read({ label: this.#label, from: this.from, ...PAGE })
    if (this.#signal.aborted) return
    const rows = page?.rows ?? []
    this.waitingSince = rows[0]?.time
    if (rows.length > 0) {
      const messages = rows.map(row => this.#messageOf(row))
      // The expected place fences an append that arrives after a new leader's (INV-S4).
      this.#place = await this.#deps.bus.append(this.#channel, messages, this.#place!)
      this.#deps.published(rows.length)
      this.waitingSince = undefined
    }
    const { next, isLast } = positionAfter(this.from, page, this.#isRetired)
    this.from = next
    this.isFinished = isLast
    if (isLast) return
    if (rows.length === 0) await nextEntry
    else if (rows.length < UNPACED_ROWS) await sleep(clock, pauseAfter(clock.monotonic() - begin))
  }

  #messageOf(row: ChangeRow): BusMessage {
    const { bus } = this.#deps
    const { names } = this.#context
    const headers: Record<string, string> = {
      'Tavola-Event-Name': eventNameOf(row),
      'Tavola-Sequence-Number': names.sequence(row.sequence),
      'Tavola-Time': String(row.time),
    }
    if (row.trace !== undefined) headers.traceparent = row.trace
    const id = names.eventId(row.sequence)
    const encoded = (text: string) => encrypted({ id, headers, text }, this.#channel.subject, this.#keys)
    const message = encoded(recordText(row, this.#context))
    if (bus.maxBytes === undefined || message.text.length * 3 < bus.maxBytes) return message
    if (Buffer.byteLength(message.text) <= bus.maxBytes) return message
    headers['Tavola-Images'] = 'omitted'
    return encoded(recordText(row, this.#context, false))
  }

  /** Returns the first change at or after `from`. */
  async #first(from: bigint): Promise<ChangeRow | undefined> {
    return (await this.leader.changes.read({ label: this.#label, from, ...FIRST }))?.rows[0]
  }
}

function pauseAfter(appendMs: number): number {
  return Math.max(0, Math.min(MAX_PACE_MS, Math.max(PACE_MS, PACE_FACTOR * appendMs)) - appendMs)
}
