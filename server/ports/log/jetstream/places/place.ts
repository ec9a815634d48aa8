/**
 * Where a log's entries are: in its own stream, in a shared one, or in two streams after a move. The methods send their
 * requests once, and the caller repeats them.
 *
 * INV-L4  A log is appended to in another stream only after its previous one is fenced and the directory has named the
 * new one. The entries in the previous stream are deleted only when they are trimmed.
 *
 * A move cannot split the log. The fence is appended with the same check as an entry, so it takes the position that any
 * append to that stream would need, and no process counts it as the log's end. Whoever meets it learns the next stream
 * and the last position from it, so all processes write the same marker and record. A slow process can put an outdated
 * record back, but the fences lead from there to the present stream. ../../README.md has an example.
 */
import { invariant } from '../../../../base/invariant.ts'
import { type LoggedEntry, LogLost, type Position } from '../../log.ts'
import type { Extent } from '../../remote-log.ts'
import type { AppendOutcome, Transport } from '../appender.ts'
import type { NatsStreams } from '../streams.ts'
import { type Directory, OWN, type StreamId } from './directory.ts'
import { LogMoved, OwnStream } from './own-stream.ts'
import { SharedSubject } from './shared-subject.ts'

type Part = OwnStream | SharedSubject
type Stay = { streamId: StreamId; subject: SharedSubject }

export class LogPlace implements Transport {
  readonly #log: string
  readonly #streams: NatsStreams
  readonly #directory: Directory
  readonly #own: OwnStream
  /** The shared stream that takes the appends, unless another process has moved the log. At first, the own one does. */
  #stay: Stay | undefined
  /** The fenced stream that still has the entries up to `end`, if one is known. */
  #earlier: { part: Part; end: Position } | undefined
  /** Answers can arrive out of order. These two positions only grow, and show which answers are outdated. */
  #movedAfter: Position = -1
  #goneUpTo: Position = -1
  /** A move and an append wait for each other. */
  #sending: Promise<unknown> | undefined
  #moving: Promise<unknown> | undefined
  #isLooking = false

  constructor(log: string, streams: NatsStreams, directory: Directory) {
    this.#log = log
    this.#streams = streams
    this.#directory = directory
    this.#own = new OwnStream(streams, directory.address(OWN, log))
  }

  get #shared(): SharedSubject | undefined {
    return this.#stay?.subject
  }

  /** The stream that takes the appends. */
  get stream(): string {
    return (this.#shared ?? this.#own).address.stream
  }

  get streamId(): StreamId {
    return this.#stay?.streamId ?? OWN
  }

  get isShared(): boolean {
    return this.#shared !== undefined
  }

  /** Whether the entries from before the last move are still kept. The log does not move again meanwhile. */
  get hasEarlierPart(): boolean {
    return this.#earlier !== undefined
  }

  /** Finds the log and returns its extent. Errors: LogLost. */
  async locate(): Promise<Extent> {
    if (await this.#useRecord()) return this.extent()
    const extent = await this.extent()
    // The own stream could be one that a slow process created again after the log had moved.
    return !this.#shared && (await this.#useRecord()) ? this.extent() : extent
  }

  /** Creates the log unless it exists. Another process may have chosen another kind of stream. */
  async create(base: Position, wanted: StreamId, replicas: number): Promise<void> {
    const streamId = await this.#directory.claim(this.#log, wanted)
    if (streamId === OWN) {
      const { address } = this.#own
      return this.#streams.create({ ...address, replicas, first: base + 1, tags: this.#directory.tagsOf(address) })
    }
    if (streamId !== wanted) await this.#directory.ensure(streamId)
    await this.#subjectIn(streamId).begin('start', base)
  }

  /** Fences the present stream between two appends, and continues in an existing one. `streamId` shows whether it has. */
  async move(streamId: StreamId): Promise<void> {
    const move = async () => {
      await this.#sending
      if (streamId !== this.streamId) await (this.#shared ?? this.#own).fence(streamId)
      await this.extent()
    }
    const moving = move()
    // Appends only wait for the move. Its error goes to the caller.
    this.#moving = moving.catch(() => {}).finally(() => (this.#moving = undefined))
    await moving
  }

  /**
   * Records what a notice says about an entry. Only those of a shared stream have a sequence. It counts only if the notice
   * names this stream, because in another it could be the sequence of a fence (INV-L4).
   */
  noticed(position: Position, sequence: number | undefined, streamId: StreamId | undefined): void {
    if (sequence === undefined) this.#own.noticed(position)
    else if (sequence > 0 && streamId === this.streamId) this.#shared?.sequences.set(position, sequence)
  }

  trimmed(first: Position): void {
    this.#shared?.sequences.forgetBefore(first - 1)
  }

  /** Returns the sequence of an entry in the shared stream, or 0 if it is not known. */
  sequenceOf(position: Position): number {
    return this.#shared?.sequences.get(position) ?? 0
  }

  send(position: Position, bytes: Uint8Array): Promise<AppendOutcome> {
    if (this.#moving) return this.#moving.then(() => this.send(position, bytes))
    const sending = this.#shared?.send(position, bytes) ?? this.#sendToOwn(position, bytes)
    this.#sending = sending
    return sending
  }

  async #sendToOwn(position: Position, bytes: Uint8Array): Promise<AppendOutcome> {
    const outcome = await this.#own.send(position, bytes)
    // A stream that was deleted after a move is as silent as one without a leader.
    if (outcome.kind === 'unknown' && !this.#shared) this.lookForMove()
    return outcome
  }

  /** Finds out in the background whether another process has moved the log. Each failed request calls it again. */
  lookForMove(): void {
    if (this.#isLooking) return
    this.#isLooking = true
    void this.extent()
      .catch(() => {})
      .finally(() => (this.#isLooking = false))
  }

  /** Returns undefined if the log has no entry at the position. */
  entry(position: Position): Promise<Uint8Array | undefined> {
    return this.#at(position, part => part.entry(position), Boolean)
  }

  /** Also returns undefined if NATS does not answer. Its callers try again, and report a lasting failure. */
  stored(position: Position): Promise<Uint8Array | undefined> {
    return this.entry(position).catch(() => undefined)
  }

  async page(first: Position, maxBytes: number): Promise<LoggedEntry[]> {
    let entries: LoggedEntry[] = []
    const hasFirst = (page: LoggedEntry[]) => page[0]?.position === first
    try {
      entries = await this.#at(first, part => part.page(first, maxBytes), hasFirst)
      return entries
    } finally {
      // A read after the fence finds nothing, and a deleted stream does not answer.
      if (entries.length === 0 && !this.#shared) this.lookForMove()
    }
  }

  /** Follows the log to its present stream. Errors: LogLost. */
  async extent(): Promise<Extent> {
    while (true) {
      const stay = this.#stay
      try {
        return await (stay ? this.#extentFrom(stay.subject) : this.#own.extent())
      } catch (error) {
        await (stay ? this.#followFence(error, stay) : this.#leaveOwn(error))
      }
    }
  }

  /** Errors: LogMoved; LogLost. */
  async #extentFrom(subject: SharedSubject): Promise<Extent> {
    const { first, end, continues } = await subject.extent()
    const earlierEnd = first - 1
    if (continues !== undefined && earlierEnd > this.#goneUpTo) {
      const part = continues === '' ? this.#own : this.#subjectIn(continues)
      const earlierFirst = await part.first(earlierEnd)
      if (earlierFirst !== undefined) {
        this.#keep(part, earlierEnd)
        return { first: Math.min(first, earlierFirst), end }
      }
    }
    this.#forget(earlierEnd)
    return { first, end }
  }

  /**
   * Deletes the entries up to `upTo`, and returns the first position that is left. The last message is kept, because it
   * is the only durable record of the log's end.
   */
  async purge(upTo: Position, end: Position): Promise<Position> {
    const first = Math.min(upTo + 1, end)
    // A marker must not be purged while it is the only sign of an earlier stream.
    if (this.#shared) await this.extent()
    const [present, earlier] = [this.#shared ?? this.#own, this.#earlier]
    if (earlier && upTo < earlier.end) {
      await earlier.part.purge(first)
      return first
    }
    if (earlier) {
      invariant(earlier.part !== present, 'INV-L4: the stream that takes the appends would be deleted')
      await earlier.part.delete(earlier.end)
      this.#forget(earlier.end)
    }
    await present.purge(first)
    return Math.max(first, (earlier?.end ?? 0) + 1)
  }

  /** Reads from the stream that has a position. If the entry is not there, the log may have moved unnoticed. */
  async #at<T>(position: Position, read: (part: Part) => Promise<T>, isFound: (result: T) => boolean): Promise<T> {
    let part = this.#partAt(position)
    if (part === this.#own) {
      try {
        return await read(part)
      } catch (error) {
        part = await this.#leaveOwn(error)
      }
    }
    const result = await read(part)
    if (isFound(result)) return result
    await this.extent()
    return this.#partAt(position) === part ? result : read(this.#partAt(position))
  }

  #partAt(position: Position): Part {
    return this.#earlier && position <= this.#earlier.end ? this.#earlier.part : (this.#shared ?? this.#own)
  }

  /**
   * Switches to the shared stream if `error` shows that the own one is fenced or deleted. Errors: `error` otherwise, and
   * if the own stream is gone without a move.
   */
  async #leaveOwn(error: unknown): Promise<SharedSubject> {
    if (!(error instanceof LogMoved || error instanceof LogLost)) throw error
    let streamId = (await this.#directory.find(this.#log)) ?? OWN
    if (streamId === OWN) {
      if (!(error instanceof LogMoved)) throw error
      // The move is not complete. The marker comes first, because a recorded subject without messages is a lost log.
      streamId = error.to
      await this.#subjectIn(streamId).begin('continuation', error.end)
      await this.#directory.record(this.#log, streamId)
    }
    const shared = this.#shared ?? this.#use(streamId)
    if (error instanceof LogMoved) this.#keep(this.#own, error.end)
    return shared
  }

  /** Completes the move whose fence `error` reports, and switches to its stream. Errors: `error` if it is another. */
  async #followFence(error: unknown, from: Stay): Promise<void> {
    if (!(error instanceof LogMoved)) throw error
    if (this.#stay !== from) return
    const { to, end } = error
    // A server that lags can answer with the fence of an earlier stay in this stream.
    if (end <= this.#movedAfter) throw new Error(`the end of the log in ${this.stream} cannot be read`)
    const isRecorded = (await this.#directory.find(this.#log)) === to
    await this.#subjectIn(to).continueFrom(from.streamId, end, isRecorded)
    if (!isRecorded) await this.#directory.record(this.#log, to)
    if (this.#stay !== from) return
    this.#movedAfter = end
    this.#use(to)
    this.#keep(from.subject, end)
  }

  /** Switches to the shared stream that the directory names, and returns whether there is one. */
  async #useRecord(): Promise<boolean> {
    const streamId = await this.#directory.find(this.#log)
    if (streamId === undefined || streamId === OWN) return false
    this.#use(streamId)
    return true
  }

  #use(streamId: StreamId): SharedSubject {
    this.#stay = { streamId, subject: this.#subjectIn(streamId) }
    return this.#stay.subject
  }

  #keep(part: Part, end: Position): void {
    if (end > this.#goneUpTo && end > (this.#earlier?.end ?? -1)) this.#earlier = { part, end }
  }

  #forget(upTo: Position): void {
    this.#goneUpTo = Math.max(this.#goneUpTo, upTo)
    if (this.#earlier && this.#earlier.end <= upTo) this.#earlier = undefined
  }

  #subjectIn(streamId: StreamId): SharedSubject {
    return new SharedSubject(this.#streams, this.#directory.address(streamId, this.#log), () => this.lookForMove())
  }
}
