/** One partition's log: a stream of its own, whose sequence numbers are the positions. */

import type { Subscription } from '@nats-io/transport-node'
import { type Clock, keepAliveClock } from '../../../base/clock.ts'
import { poll, Retries } from '../../../base/retry.ts'
import {
  type LoggedEntry,
  LogLost,
  LogUnavailable,
  type PartitionLog,
  type Position,
  PositionConflict,
} from '../log.ts'
import { type Extent, NOWHERE, RemoteLog } from '../remote-log.ts'
import { decodeNotice, encodeNotice, ReceivedEntries } from './append-notices.ts'
import { Appender } from './appender.ts'
import type { JetStream } from './connection.ts'
import { LeaderPull } from './leader-pull.ts'

/** A stream gets this long to catch up with the applied position. */
const CATCH_UP_MS = 5000
const RETRY_MS = 50
/** The number of attempts to read an entry that must exist. */
const TRIES = 40

/** `news` is the subject of append notices. */
export type LogNames = { stream: string; subject: string; news: string }

export class JetStreamLog extends RemoteLog implements PartitionLog {
  readonly #jetstream: JetStream
  readonly #stream: string
  readonly #appender: Appender
  readonly #received = new ReceivedEntries()
  readonly #noticeSubject: string
  /** The subscription exists while a follower reads the log. */
  #subscription: Subscription | undefined

  constructor(jetstream: JetStream, { stream, subject, news }: LogNames, clock: Clock, roundTripMs = 0) {
    super()
    this.#jetstream = jetstream
    this.#stream = stream
    const pull = roundTripMs > 0 ? new LeaderPull(jetstream.leadership(stream), clock, roundTripMs) : undefined
    const send = (position: Position, bytes: Uint8Array) => jetstream.send(subject, position, bytes)
    const transport = {
      send: pull ? (position: Position, bytes: Uint8Array) => pull.around(() => send(position, bytes)) : send,
      stored: (position: Position) => jetstream.entry(stream, position),
    }
    this.#appender = new Appender(transport, clock)
    this.#noticeSubject = news
  }

  async append(bytes: Uint8Array, expected: Position): Promise<void> {
    if (this.over) throw this.over
    if (expected !== this.tail)
      throw new PositionConflict(`${this.#stream}: expected ${expected}, the log ends at ${this.end()}`)
    const position = ++this.tail
    try {
      await this.#appender.append(position, bytes)
    } catch (error) {
      // New appends need a `refresh`.
      this.tail = NOWHERE
      this.isSilent ||= error instanceof LogUnavailable
      throw error
    }
    this.appended(position, bytes.length)
    if (!this.#jetstream.nats.isClosed())
      this.#jetstream.nats.publish(this.#noticeSubject, encodeNotice({ position, bytes }))
  }

  #listen(): void {
    if (this.#subscription || this.over) return
    this.#subscription = this.#jetstream.nats.subscribe(this.#noticeSubject, {
      callback: (error, message) => {
        if (!error) this.#onNotice(message.data)
      },
    })
    // Notices are missed until the subscription has reached all servers.
    void this.poll().catch(() => {})
  }

  #onNotice(message: Uint8Array): void {
    const news = decodeNotice(message)
    this.#received.add(news)
    this.reaches(news.position)
    if (this.#received.isFull) this.#unsubscribe()
  }

  /** Ends the subscription. The next `wait` renews it. */
  #unsubscribe(): void {
    this.#subscription?.unsubscribe()
    this.#subscription = undefined
    this.#received.clear()
  }

  async read(after: Position, maxBytes: number): Promise<LoggedEntry[]> {
    const received = this.#received.after(after, maxBytes)
    for (const { position, bytes } of received) this.appended(position, bytes.length)
    if (received.length > 0) return received
    const found: LoggedEntry[] = []
    let bytes = 0
    let next = Math.max(after + 1, this.start())
    while (bytes < maxBytes && next <= this.end()) {
      for (const entry of await this.#page(next, maxBytes - bytes)) {
        if (bytes >= maxBytes) break
        found.push(entry)
        bytes += entry.bytes.length
        next = entry.position + 1
        // The entry may be beyond the cached end.
        this.appended(entry.position, entry.bytes.length)
      }
    }
    return found
  }

  async refresh(): Promise<void> {
    if (this.over) throw this.over
    // The buffer may contain entries that the stream has since lost.
    this.#received.clear()
    await this.poll()
    // Pending appends keep their expected positions; the stream refuses them if those are wrong.
    if (!this.#appender.isBusy) this.tail = this.end()
  }

  resume(end: Position): boolean {
    if (this.over || this.#appender.isBusy) return false
    this.reaches(end)
    if (this.end() !== end) return false
    this.tail = end
    return true
  }

  override async wait(after: Position, signal?: AbortSignal): Promise<void> {
    this.#received.forget(after)
    this.#listen()
    await super.wait(after, signal)
  }

  /** Updates the cached extent, waiting briefly for the stream to reach `least`. Errors: LogUnavailable. */
  async poll(least: Position = 0): Promise<void> {
    await this.find(() => this.#extent(least))
  }

  protected purge(upTo: Position): Promise<void> {
    // The last entry is never purged, because it is the only durable record of the stream's end. An empty stream cannot
    // elect a leader after all its servers lose power.
    return this.#jetstream.purge(this.#stream, Math.min(upTo + 1, this.end()))
  }

  async #extent(least: Position): Promise<Extent> {
    const retries = new Retries(keepAliveClock, { pauseMs: RETRY_MS, limitMs: CATCH_UP_MS })
    for (; ; await retries.pause()) {
      const state = await this.#jetstream.state(this.#stream)
      if (!state) throw new LogLost(`there is no stream ${this.#stream}`)
      const { messages, first_seq, last_seq } = state
      if (last_seq >= least || !retries.allowAnother())
        return { first: messages === 0 ? last_seq + 1 : first_seq, end: last_seq }
    }
  }

  async close(reason: string): Promise<void> {
    this.#unsubscribe()
    this.finish(reason)
    await this.#appender.stop(new LogUnavailable(reason))
  }

  /** Returns at least one entry. Errors: LogUnavailable. */
  async #page(first: Position, maxBytes: number): Promise<LoggedEntry[]> {
    const entries = await poll(keepAliveClock, { pauseMs: RETRY_MS, attempts: TRIES }, async () => {
      const page = await this.#jetstream.page(this.#stream, first, maxBytes)
      if (page.length > 0) return page
      // The replica that answered is lagging, so ask the stream's leader.
      const bytes = await this.#jetstream.entry(this.#stream, first)
      return bytes && [{ position: first, bytes }]
    })
    if (entries) return entries
    throw new LogUnavailable(`${this.#stream}: entry ${first} is not there`)
  }
}
