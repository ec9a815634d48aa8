/**
 * One partition's log in JetStream, with the notices that its leader sends and its followers receive.
 *
 * An append passes through four parts: `Appender` repeats it until its outcome is known, `AppendGuard` checks what
 * precedes it, `AppendGroups` sends it with the appends of other logs, and `LogPlace` knows its stream.
 *
 * Notices only save reads. They are sent after the entry is stored, so a follower never gets one that the log lacks.
 */

import { poll } from '../../../base/async/retry.ts'
import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import { type LoggedEntry, LogUnavailable, type PartitionLog, type Position, PositionConflict } from '../log.ts'
import { NOWHERE, RemoteLog } from '../remote-log.ts'
import { AppendGuard, type GuardDeps } from './append-guard.ts'
import { Appender } from './appender.ts'
import { decodeNotice, encodeNotice, type NoticedEntry, type NoticeSchedule, noticeOf } from './notices.ts'
import type { StreamId } from './places/directory.ts'
import type { LogPlace } from './places/place.ts'
import { ReceivedEntries } from './received-entries.ts'
import { LogLoad } from './sets/log-load.ts'
import { untilAnswered } from './streams.ts'
import { WakeSchedule } from './wake-schedule.ts'

const RETRY_MS = 50
/**
 * NATS sends some reads to a dead server until its route is closed. If only a few entries are left, as in an election,
 * the stream's leader is asked for the first one after this time.
 */
const PAGE_MS = 200
const FEW_ENTRIES = 16
/** The number of attempts to read an entry that must exist. */
const TRIES = 40
/** A notice is sent at once at this many entries, so that a leadership transfer can carry all that a follower lacks. */
const MAX_UNANNOUNCED = 4

export type LogDeps = GuardDeps & { notices: NoticeSchedule; clock: Clock }

/**
 * A process is the `appender` from a successful append until one fails, or until it waits for the entries of others.
 * Only the appender repeats notices and moves the log. The role grants nothing: NATS checks every append (INV-L1).
 */
type Role = 'reader' | 'appender'

export class JetStreamLog extends RemoteLog implements PartitionLog {
  readonly load = new LogLoad()
  readonly #place: LogPlace
  readonly #noticeSubject: string
  readonly #deps: LogDeps
  readonly #appender: Appender
  readonly #received = new ReceivedEntries()
  readonly #wakes: WakeSchedule
  #unannounced: NoticedEntry[] = []
  /** The first position after the last purge of this process. */
  #purgedBefore: Position = 1
  #role: Role = 'reader'
  /** It is set while a follower reads the log. */
  #unlisten: (() => void) | undefined

  constructor(log: string, place: LogPlace, noticeSubject: string, deps: LogDeps) {
    super(deps.clock)
    this.#place = place
    this.#noticeSubject = noticeSubject
    this.#deps = deps
    this.#appender = new Appender(new AppendGuard(log, place, deps), deps.clock)
    this.#wakes = new WakeSchedule(deps.clock, () => this.waiters.wake(this.end()))
  }

  override get group(): string {
    return this.#place.stream
  }

  get streamId(): StreamId {
    return this.#place.streamId
  }

  /** The notices of a shared stream announce trims, and are repeated until every follower has the entries. */
  override get needsPoll(): boolean {
    return false
  }

  override get isInUse(): boolean {
    return this.#role === 'appender' || super.isInUse
  }

  get isLed(): boolean {
    return this.#role === 'appender' && !this.over
  }

  get isMovable(): boolean {
    return this.isLed && !this.isSilent && !this.#place.hasEarlierPart
  }

  async append(bytes: Uint8Array, expected: Position, previous?: string): Promise<void> {
    if (this.over) throw this.over
    if (expected !== this.tail) {
      const state = expected === this.end() ? 'an earlier append is pending or has failed' : `it ends at ${this.end()}`
      throw new PositionConflict(`${this.#place.stream}: the log cannot continue after ${expected}, because ${state}`)
    }
    const position = ++this.tail
    this.#deps.notices.appendStarted()
    const begunAt = this.#deps.clock.monotonic()
    try {
      await this.#appender.append(position, bytes, previous)
      this.load.record(bytes.length, this.#deps.clock.monotonic() - begunAt)
      this.#role = 'appender'
      this.appended(position, bytes.length)
      this.#queueNotice(position, bytes)
    } catch (error) {
      // New appends need a `refresh`.
      this.tail = NOWHERE
      this.#role = 'reader'
      this.isSilent ||= error instanceof LogUnavailable
      throw error
    } finally {
      this.#deps.notices.appendEnded(this.#announceEntries)
    }
  }

  #queueNotice(position: Position, bytes: Uint8Array): void {
    if (!this.#place.isShared) {
      this.#deps.streams.notify(this.#noticeSubject, encodeNotice({ entries: [noticeOf(position, undefined, bytes)] }))
      return
    }
    const count = this.#unannounced.push(noticeOf(position, undefined, bytes))
    if (count >= MAX_UNANNOUNCED) this.#announce()
  }

  readonly #announceEntries = (): void => {
    if (this.#unannounced.length > 0) this.#announce()
  }

  #announce(): void {
    // The sequences must be those of the stream that is named, and the log may have moved since the appends.
    for (const entry of this.#unannounced) entry.sequence = this.#place.sequenceOf(entry.position)
    const notice = { first: this.#purgedBefore, stream: this.streamId, entries: this.#unannounced }
    this.#unannounced = []
    this.#deps.streams.notify(this.#noticeSubject, encodeNotice(notice))
  }

  /** Announces the end again while the log has entries. It is trimmed to its end once all followers have them. */
  remind(): void {
    const position = this.end()
    if (this.#role !== 'appender' || !this.#place.isShared || this.start() > position || this.#appender.isBusy) return
    if (this.#unannounced.length === 0) this.#unannounced.push({ position, bytes: undefined })
    this.#announce()
  }

  /** Moves the log to a shared stream. Returns false if another attempt is needed. */
  async move(streamId: StreamId): Promise<boolean> {
    await this.#place.move(streamId)
    if (this.streamId !== streamId) return false
    this.#announce()
    // No trim follows if the log is idle.
    if (this.start() > this.end()) await this.purge(this.end())
    return true
  }

  #listen(): void {
    if (this.#unlisten || this.over) return
    this.#unlisten = this.#deps.streams.listen(this.#noticeSubject, data => this.#onNotice(data))
    // Notices are missed until the subscription has reached all servers. A failure marks the log as silent.
    void this.poll().catch(() => {})
  }

  #onNotice(data: Uint8Array): void {
    const { first, stream, entries } = decodeNotice(data)
    const isElsewhere = stream === undefined ? !this.#place.isShared : stream !== this.streamId
    if (first !== undefined && isElsewhere) this.#place.lookForMove()
    for (const entry of entries) {
      this.#place.noticed(entry.position, entry.sequence, stream)
      this.#received.add(entry)
      this.extendTo(entry.position)
    }
    this.#wakes.noticed(entries)
    if (first !== undefined && first > this.start()) {
      this.found(first, Math.max(this.end(), first - 1))
      this.#place.trimmed(first)
    }
    if (this.#received.isFull) this.#unsubscribe()
  }

  /** Ends the subscription. The next `wait` renews it. */
  #unsubscribe(): void {
    this.#unlisten?.()
    this.#unlisten = undefined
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
        // A trim during the read must not leave a gap in its result.
        if (bytes >= maxBytes || (found.length > 0 && entry.position !== next)) return found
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
    // The log has become shorter, so the append in flight could only be repeated until its time limit.
    if ((this.#appender.sending ?? 0) > this.end() + 1)
      await this.#appender.stop(new LogUnavailable(`the log ends at ${this.end()}`))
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
    this.#role = 'reader'
    this.#received.forget(after)
    this.#listen()
    await super.wait(after, signal)
  }

  hurry(): boolean {
    return this.#wakes.hurry()
  }

  /** Updates the cached extent. Errors: LogLost; LogUnavailable. */
  async poll(): Promise<void> {
    const { first } = await this.find(() => this.#ask(() => this.#place.extent()))
    this.#place.trimmed(first)
  }

  async storedEnd(): Promise<Position> {
    return (await this.#ask(() => this.#place.extent())).end
  }

  protected async purge(upTo: Position): Promise<void> {
    this.#purgedBefore = await this.#ask(() => this.#place.purge(upTo, this.end()))
    if (this.#place.isShared) this.#announce()
  }

  async close(reason: string): Promise<void> {
    this.#unsubscribe()
    this.finish(reason)
    await this.#appender.stop(new LogUnavailable(reason))
  }

  /** Returns at least one entry. Errors: LogUnavailable. */
  async #page(first: Position, maxBytes: number): Promise<LoggedEntry[]> {
    const entries = await poll(this.#deps.clock, { pauseMs: RETRY_MS, attempts: TRIES }, () =>
      this.#tryPage(first, maxBytes),
    )
    if (entries) return entries
    throw new LogUnavailable(`${this.#place.stream}: entry ${first} is not there`)
  }

  /** Asks any replica of the stream. That may be lagging, damaged or dead, so the stream's leader is asked next. */
  async #tryPage(first: Position, maxBytes: number): Promise<LoggedEntry[] | undefined> {
    let answer: LoggedEntry[] = []
    const hasFirst = () => answer[0]?.position === first
    const asking = this.#ask(() => this.#place.page(first, maxBytes)).then(page => (answer = page))
    const isShort = this.end() - first < FEW_ENTRIES
    // An error of the read is thrown below, unless the stream's leader has the entry.
    await (isShort ? withTimeout(this.#deps.clock, PAGE_MS, asking).catch(() => {}) : asking)
    if (!hasFirst()) {
      const bytes = await this.#place.stored(first)
      // The page may have arrived meanwhile.
      if (bytes && !hasFirst()) return [{ position: first, bytes }]
    }
    const page = await asking
    return page.length > 0 ? page : undefined
  }

  #ask<T>(ask: () => Promise<T>): Promise<T> {
    return untilAnswered(this.#deps.streams, this.#deps.clock, ask)
  }
}
