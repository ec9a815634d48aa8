/**
 * Ends the bypasses of version 0.3. While a log's stream had no leader, that version acknowledged entries from a subject
 * in a spare stream. It named this bypass in the log's claim, which is a key in the metadata.
 *
 * INV-L5  The entries of a bypass are copied to the log before anything else is appended.
 */
import { systemClock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import { logOf, parsePartition, partitionKey, partitionOfLog } from '../cluster/state/records.ts'
import { JetStream, type NatsOptions } from '../ports/log/jetstream/connection.ts'
import { Directory, type DirectoryOptions, type StreamId } from '../ports/log/jetstream/places/directory.ts'
import { LogPlace } from '../ports/log/jetstream/places/place.ts'
import { type Address, type NatsStreams, untilAnswered } from '../ports/log/jetstream/streams.ts'
import { LogDiverged, type LoggedEntry, LogLost, type Position } from '../ports/log/log.ts'
import type { Metadata } from '../ports/metadata/metadata.ts'

export type NatsLogs = NatsOptions & DirectoryOptions

const CLAIMS = 'log-claims/'
/** The subject of a bypass is that of its log with this prefix. */
const SPARE = '-'

type Bypass = { spare: StreamId; attempt: string }

/** A message has the UUID of an attempt, a position and the entry. An empty message is a fence. */
const ID_BYTES = 36
const HEAD_BYTES = ID_BYTES + 8

/** Errors: LogUnavailable; MetadataUnavailable. */
export async function endBypasses(metadata: Metadata, nats: NatsLogs, logger: Logger): Promise<void> {
  const streams = await JetStream.connect(nats)
  try {
    const bypasses = new Bypasses(streams, new Directory(streams, nats), metadata, logger)
    for (const { key } of await metadata.list(CLAIMS))
      await untilAnswered(streams, systemClock, () => bypasses.end(key.slice(CLAIMS.length)))
    await untilAnswered(streams, systemClock, () => bypasses.purgeUnclaimed())
  } finally {
    await streams.close()
  }
}

class Bypasses {
  readonly #streams: NatsStreams
  readonly #directory: Directory
  readonly #metadata: Metadata
  readonly #logger: Logger

  constructor(streams: NatsStreams, directory: Directory, metadata: Metadata, logger: Logger) {
    this.#streams = streams
    this.#directory = directory
    this.#metadata = metadata
    this.#logger = logger
  }

  /** Copies the log's bypass, if it has one. Its claim is deleted only then, so an interrupted copy is repeated. */
  async end(log: string): Promise<void> {
    const key = CLAIMS + log
    const claim = await this.#metadata.get(key)
    if (!claim) return
    const { bypass } = JSON.parse(claim.value) as { bypass?: Bypass }
    try {
      if (bypass) {
        const spare = this.#directory.address(bypass.spare, SPARE + log)
        const place = new LogPlace(log, this.#streams, this.#directory)
        await place.locate()
        await this.#copy(spare, bypass.attempt, await this.#fence(spare), place)
      }
    } catch (error) {
      // Another process may have ended the bypass and purged it.
      if (!(await this.#metadata.get(key))) return
      if (error instanceof LogLost || error instanceof LogDiverged) return this.#halt(log, error)
      throw error
    }
    await this.#metadata.commit({ guards: [], deletes: [key] })
  }

  /** Deletes the copies of entries that bypasses have left, because they would outlive their tables. */
  async purgeUnclaimed(): Promise<void> {
    for (const streamId of await this.#directory.shared()) {
      const { stream, subject: prefix } = this.#directory.address(streamId, SPARE)
      for (const subject of await this.#streams.subjects(stream)) {
        const log = subject.startsWith(prefix) ? subject.slice(prefix.length) : ''
        if (log !== '' && !(await this.#metadata.get(CLAIMS + log))) await this.#streams.purge(stream, { subject })
      }
    }
  }

  /** The log may lack acknowledged entries, so its partition must not serve until an administrator decides (INV-R10). */
  async #halt(log: string, err: Error): Promise<void> {
    const entry = await this.#metadata.get(partitionKey(partitionOfLog(log)))
    const record = entry && parsePartition(entry.value)
    if (!entry || !record || logOf(record) !== log) return
    const halted = 'the entries that version 0.3 acknowledged from a bypass cannot be added to its log'
    const puts = [{ key: entry.key, value: JSON.stringify({ ...record, halted }) }]
    if (!(await this.#metadata.commit({ guards: [{ key: entry.key, version: entry.version }], puts })))
      return this.#halt(log, err)
    this.#logger.error(
      { err, partition: record.id },
      `a partition is halted, because ${halted}; run \`tavola recover\``,
    )
  }

  /** Returns the fence's sequence. */
  async #fence(spare: Address): Promise<number> {
    if (!(await this.#streams.state(spare.stream))) throw lost(spare)
    const receipt = await this.#streams.publish(spare, { data: new Uint8Array() })
    if (receipt.kind !== 'stored') throw new Error(`the bypass ${spare.subject} cannot be fenced`)
    return receipt.sequence
  }

  async #copy(spare: Address, attempt: string, fence: number, place: LogPlace): Promise<void> {
    let last: Position | undefined
    for await (const { position, bytes } of this.#entries(spare, attempt, fence)) {
      const outcome = await place.send(position, bytes)
      if (outcome.kind === 'unknown') throw new Error(outcome.reason)
      // An entry that reached the log earlier may be trimmed already.
      const stored = outcome.kind === 'taken' ? await place.entry(position) : undefined
      if (stored && Buffer.compare(stored, bytes) !== 0)
        throw new LogDiverged(`Entry ${position} of the log differs from that of the bypass ${spare.subject}.`)
      last = position
    }
    // A bypass was named only after its first entry had been stored.
    if (last === undefined) throw lost(spare)
  }

  /** Yields the entries of an attempt. It fails unless it reaches the fence, because a server can lag. */
  async *#entries(spare: Address, attempt: string, fence: number): AsyncIterable<LoggedEntry> {
    for (let from = 1; ; ) {
      const message = await this.#streams.next(spare, from)
      if (!message) throw new Error('the fence of the bypass cannot be read')
      if (message.sequence >= fence) return
      const data = Buffer.from(message.data)
      if (data.toString('latin1', 0, ID_BYTES) === attempt)
        yield { position: data.readDoubleLE(ID_BYTES), bytes: data.subarray(HEAD_BYTES) }
      from = message.sequence + 1
    }
  }
}

function lost({ subject }: Address): LogLost {
  return new LogLost(`the entries that version 0.3 acknowledged from ${subject} are gone from NATS`)
}
