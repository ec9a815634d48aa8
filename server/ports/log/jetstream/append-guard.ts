/**
 * The checks that precede an append when this process cannot know what the log holds. A leader that appends steadily
 * over one connection makes none.
 *
 * INV-L6  An entry is appended only after the entry that it names as its predecessor.
 *
 * NATS compares sequence numbers, not content. That is enough within one history. But NATS can be started on other
 * volumes, where the log has the same length and another last entry. Such a start ends every connection, so the last
 * entry is read and compared once per connection, and again after each attempt that has failed.
 */
import { chainHash } from '../chain.ts'
import { LogDiverged, type Position } from '../log.ts'
import type { AppendGroups } from './append-groups.ts'
import type { AppendOutcome, Transport } from './appender.ts'
import type { LogPlace } from './places/place.ts'
import { type NatsStreams, unknown } from './streams.ts'

export type GuardDeps = { streams: NatsStreams; groups: AppendGroups }

export class AppendGuard implements Transport {
  readonly #log: string
  readonly #place: LogPlace
  readonly #deps: GuardDeps
  /** The connection over which the last attempt was stored. It is undefined if that attempt failed. */
  #trustedConnection: number | undefined

  constructor(log: string, place: LogPlace, deps: GuardDeps) {
    this.#log = log
    this.#place = place
    this.#deps = deps
  }

  async send(position: Position, bytes: Uint8Array, previous?: string): Promise<AppendOutcome> {
    const { streams, groups } = this.#deps
    const { connection } = streams
    // 1. Check what precedes the entry, unless this process has just stored its predecessor.
    try {
      if (this.#trustedConnection !== connection) await this.#checkEntry(position - 1, previous)
    } catch (error) {
      if (error instanceof LogDiverged) throw error
      return unknown((error as Error).message)
    }
    // 2. Send it.
    const sent = await groups.join(this.#place.stream, () => this.#place.send(position, bytes))
    // 3. Believe the answer only if the checks were made over the same connection. Otherwise the next attempt checks
    // the predecessor again, and finds the entry if it was stored.
    const outcome = streams.connection === connection ? sent : unknown('the connection was lost')
    this.#trustedConnection = outcome.kind === 'stored' ? connection : undefined
    return outcome
  }

  stored(position: Position): Promise<Uint8Array | undefined> {
    return this.#place.stored(position)
  }

  /** Without an entry at the position, the log either begins there or refuses the append. */
  async #checkEntry(position: Position, hash: string | undefined): Promise<void> {
    const stored = hash === undefined || position === 0 ? undefined : await this.#place.entry(position)
    if (stored && chainHash(stored) !== hash)
      throw new LogDiverged(`Entry ${position} of the log ${this.#log} is not the one that this replica has applied.`)
  }
}
