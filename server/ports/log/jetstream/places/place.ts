/**
 * Where a log's entries are: in its own stream, in a shared one, or in both after a move. The methods send their requests
 * once, and the caller repeats them.
 *
 * INV-L4  A log is appended to in a shared stream only after its own stream is fenced and the directory names the shared
 * one. The own stream is deleted only after that, when all its entries are trimmed.
 *
 * A move cannot split the log. The fence is appended with the same check as an entry, so it takes the position that any
 * append to the own stream would need, and no process counts it as the log's end. Whoever meets it learns the shared
 * stream and the last position from it, so all processes write the same marker and record. ../../README.md has an example.
 */
import { invariant } from '../../../../base/invariant.ts'
import { type LoggedEntry, LogLost, type Position } from '../../log.ts'
import type { Extent } from '../../remote-log.ts'
import type { AppendOutcome, Transport } from '../appender.ts'
import type { NatsStreams } from '../streams.ts'
import { type Directory, OWN, type StreamId } from './directory.ts'
import { LogMoved, OwnStream } from './own-stream.ts'
import { SharedSubject } from './shared-subject.ts'

/** What this process knows of the log. It advances through these states in their order, and may skip some. */
type Location =
  /** The own stream takes the appends, unless another process has moved the log. */
  | { state: 'own'; streamId: StreamId; subject?: undefined }
  /** A shared stream takes the appends. It is not known yet whether an own stream has earlier entries. */
  | { state: 'found'; streamId: StreamId; subject: SharedSubject }
  /** The entries up to `ownEnd` are in the fenced own stream, and the later ones in the shared stream. */
  | { state: 'moved'; streamId: StreamId; subject: SharedSubject; ownEnd: Position }
  /** The own stream is deleted, or has never existed. */
  | { state: 'shared'; streamId: StreamId; subject: SharedSubject }

export class LogPlace implements Transport {
  readonly #log: string
  readonly #streams: NatsStreams
  readonly #directory: Directory
  readonly #own: OwnStream
  #location: Location = { state: 'own', streamId: OWN }
  /** A move and an append to the own stream wait for each other. */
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
    return this.#location.subject
  }

  /** The stream that takes the appends. */
  get stream(): string {
    return (this.#shared ?? this.#own).address.stream
  }

  get streamId(): StreamId {
    return this.#location.streamId
  }

  get isShared(): boolean {
    return this.#shared !== undefined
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
    if (streamId === OWN) return this.#streams.create({ ...this.#own.address, replicas, first: base + 1 })
    if (streamId !== wanted) await this.#directory.ensure(streamId)
    await this.#subjectIn(streamId).begin('start', base)
  }

  /** Fences the own stream between two appends, and continues in a shared one. `isShared` shows whether it has. */
  async move(streamId: StreamId): Promise<void> {
    const move = async () => {
      await this.#sending
      await this.#own.fence(streamId)
      await this.extent()
    }
    const moving = move()
    // Appends only wait for the move. Its error goes to the caller.
    this.#moving = moving.catch(() => {}).finally(() => (this.#moving = undefined))
    await moving
  }

  /** Records what a notice says about an entry. Only those of a shared stream have a sequence. */
  noticed(position: Position, sequence: number | undefined): void {
    if (sequence === undefined) this.#own.noticed(position)
    else if (sequence > 0) this.#shared?.sequences.set(position, sequence)
  }

  trimmed(first: Position): void {
    this.#shared?.sequences.forgetBefore(first - 1)
  }

  /** Returns the sequence of an entry in the shared stream, or 0 if it is not known. */
  sequenceOf(position: Position): number {
    return this.#shared?.sequences.get(position) ?? 0
  }

  send(position: Position, bytes: Uint8Array): Promise<AppendOutcome> {
    return this.#shared?.send(position, bytes) ?? this.#sendToOwn(position, bytes)
  }

  async #sendToOwn(position: Position, bytes: Uint8Array): Promise<AppendOutcome> {
    if (this.#moving) return this.#moving.then(() => this.send(position, bytes))
    const sending = this.#own.send(position, bytes)
    this.#sending = sending
    const outcome = await sending
    // A stream that was deleted after a move is as silent as one without a leader.
    if (outcome.kind === 'unknown') this.lookForMove()
    return outcome
  }

  /** Finds out in the background whether another process has moved the log. Each failed request calls it again. */
  lookForMove(): void {
    if (this.#shared || this.#isLooking) return
    this.#isLooking = true
    void this.extent()
      .catch(() => {})
      .finally(() => (this.#isLooking = false))
  }

  /** Returns undefined if the log has no entry at the position. */
  entry(position: Position): Promise<Uint8Array | undefined> {
    return this.#at(position, part => part.entry(position))
  }

  /** Also returns undefined if NATS does not answer. Its callers try again, and report a lasting failure. */
  stored(position: Position): Promise<Uint8Array | undefined> {
    return this.entry(position).catch(() => undefined)
  }

  async page(first: Position, maxBytes: number): Promise<LoggedEntry[]> {
    let entries: LoggedEntry[] = []
    try {
      entries = await this.#at(first, part => part.page(first, maxBytes))
      return entries
    } finally {
      // A read after the fence finds nothing, and a deleted stream does not answer.
      if (entries.length === 0) this.lookForMove()
    }
  }

  /** Errors: LogLost. */
  async extent(): Promise<Extent> {
    let shared = this.#shared
    if (!shared) {
      try {
        return await this.#own.extent()
      } catch (error) {
        shared = await this.#follow(error)
      }
    }
    const { first, end, isContinuation } = await shared.extent()
    const mayHaveOwn = isContinuation && this.#location.state !== 'shared'
    const ownFirst = mayHaveOwn ? await this.#own.first() : undefined
    if (ownFirst === undefined) this.#ownIsGone()
    else this.#ownEndsAt(first - 1)
    return { first: Math.min(first, ownFirst ?? first), end }
  }

  /**
   * Deletes the entries up to `upTo`, and returns the first position that is left. The last message is kept, because it
   * is the only durable record of the log's end.
   */
  async purge(upTo: Position, end: Position): Promise<Position> {
    const first = Math.min(upTo + 1, end)
    // The marker must not be purged while it is the only sign of an own stream.
    if (this.#location.state === 'found') await this.extent()
    const location = this.#location
    if (location.state === 'own' || (location.state === 'moved' && upTo < location.ownEnd)) {
      await this.#own.purge(first)
      return first
    }
    invariant(location.state !== 'found', 'INV-L4: the marker would be purged before the own stream is known')
    if (location.state === 'moved') await this.#own.delete()
    this.#ownIsGone()
    await location.subject.purge(first)
    return Math.max(first, location.state === 'moved' ? location.ownEnd + 1 : 1)
  }

  /** Reads from the stream that has a position. */
  async #at<T>(position: Position, read: (part: OwnStream | SharedSubject) => Promise<T>): Promise<T> {
    const location = this.#location
    const ownEnd = location.state === 'moved' ? location.ownEnd : 0
    if (location.subject && position > ownEnd) return read(location.subject)
    try {
      return await read(this.#own)
    } catch (error) {
      return read(await this.#follow(error))
    }
  }

  /**
   * Switches to the shared stream if `error` shows that the own one is fenced or deleted. Errors: `error` otherwise, and
   * if the own stream is gone without a move.
   */
  async #follow(error: unknown): Promise<SharedSubject> {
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
    if (error instanceof LogMoved) this.#ownEndsAt(error.end)
    return shared
  }

  /** Switches to the shared stream that the directory names, and returns whether there is one. */
  async #useRecord(): Promise<boolean> {
    const streamId = await this.#directory.find(this.#log)
    if (streamId === undefined || streamId === OWN) return false
    this.#use(streamId)
    return true
  }

  #use(streamId: StreamId): SharedSubject {
    const location = this.#location
    const subject = this.#subjectIn(streamId)
    this.#location =
      location.state === 'own' ? { state: 'found', streamId, subject } : { ...location, streamId, subject }
    return subject
  }

  /** An answer from before the deletion of the own stream can arrive after it, and is then ignored. */
  #ownEndsAt(ownEnd: Position): void {
    const { state, streamId, subject } = this.#location
    invariant(state !== 'own', 'INV-L4: the own stream has ended, but the log has no shared stream')
    if (state !== 'shared') this.#location = { state: 'moved', streamId, subject, ownEnd }
  }

  #ownIsGone(): void {
    const { state, streamId, subject } = this.#location
    invariant(state !== 'own', 'INV-L4: the own stream is gone, but the log has no shared stream')
    this.#location = { state: 'shared', streamId, subject }
  }

  #subjectIn(streamId: StreamId): SharedSubject {
    return new SharedSubject(this.#streams, this.#directory.address(streamId, this.#log))
  }
}
