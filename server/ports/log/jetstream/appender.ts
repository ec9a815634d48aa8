/**
 * Sends the appends of a log one at a time. Pipelining would defeat fencing: if another leader takes the position of the
 * first append, the second finds exactly the sequence that it expects.
 *
 * An append without a response is sent again with the same expected sequence. If its position is taken, the stored
 * bytes show whether an earlier attempt succeeded.
 */

import { doubling, Retries } from '../../../base/async/retry.ts'
import type { Clock } from '../../../base/clock.ts'
import { invariant } from '../../../base/invariant.ts'
import { LogUnavailable, type Position, PositionConflict } from '../log.ts'
import { RETRY_LIMIT_MS, type Unknown } from './streams.ts'

/** The result of one attempt. `taken` means that the log has already reached the position. */
export type AppendOutcome = { kind: 'stored' } | { kind: 'taken' } | Unknown

export type Transport = {
  /** Tries to store the entry at exactly this position. It has a short timeout, and rejects only if no retry can help. */
  send(position: Position, bytes: Uint8Array, previous?: string): Promise<AppendOutcome>
  /** Returns the entry at the position, or undefined if it cannot be read. It never rejects. */
  stored(position: Position): Promise<Uint8Array | undefined>
}

type Append = {
  position: Position
  bytes: Uint8Array
  previous: string | undefined
  resolve: () => void
  reject: (error: Error) => void
}

/** The first pause is short, because a shared stream can refuse an append just after it has acknowledged the last. */
const RETRIES = { pauseMs: doubling(1, 50), limitMs: RETRY_LIMIT_MS }

export class Appender {
  readonly #transport: Transport
  readonly #clock: Clock
  #queue: Append[] = []
  #working: Promise<void> | undefined
  #sending: Position | undefined
  /** The pending appends are not retried, and fail with this error. */
  #interruption: LogUnavailable | undefined

  constructor(transport: Transport, clock: Clock) {
    this.#transport = transport
    this.#clock = clock
  }

  get isBusy(): boolean {
    return this.#working !== undefined
  }

  /** The position of the append that is in flight. */
  get sending(): Position | undefined {
    return this.#sending
  }

  /** Positions must be consecutive. If an append fails, the queued ones fail too. */
  append(position: Position, bytes: Uint8Array, previous?: string): Promise<void> {
    return new Promise((resolve, reject) => {
      const last = this.#queue.at(-1)?.position ?? this.#sending
      invariant(last === undefined || position === last + 1, 'INV-L3: an append does not follow the pending one')
      this.#queue.push({ position, bytes, previous, resolve, reject })
      this.#working ??= this.#work()
    })
  }

  /** Waits for pending appends. Those that would need a retry fail with `error`. */
  async stop(error: LogUnavailable): Promise<void> {
    if (this.#working) this.#interruption ??= error
    await this.#working
  }

  async #work(): Promise<void> {
    for (let append = this.#queue.shift(); append; append = this.#queue.shift()) {
      this.#sending = append.position
      try {
        await this.#store(append)
        append.resolve()
      } catch (error) {
        for (const { reject } of [append, ...this.#queue.splice(0)]) reject(error as Error)
      }
    }
    this.#working = undefined
    this.#sending = undefined
    this.#interruption = undefined
  }

  /** Errors: PositionConflict; LogUnavailable; those of the transport. */
  async #store(append: Append): Promise<void> {
    const { position } = append
    const start = this.#clock.monotonic()
    let retries: Retries | undefined
    while (true) {
      const outcome = await this.#try(append)
      if (outcome.kind === 'stored') return
      if (outcome.kind === 'taken') throw new PositionConflict(`position ${position} was taken by another process`)
      if (this.#interruption) throw this.#interruption
      retries ??= new Retries(this.#clock, RETRIES, start)
      if (outcome.final || !retries.allowAnother()) throw new LogUnavailable(outcome.reason)
      await retries.pause()
    }
  }

  async #try({ position, bytes, previous }: Append): Promise<AppendOutcome> {
    const outcome = await this.#transport.send(position, bytes, previous)
    if (outcome.kind !== 'taken') return outcome
    const stored = await this.#transport.stored(position)
    if (!stored) return { kind: 'unknown', reason: `the entry at position ${position} can't be read` }
    return Buffer.compare(stored, bytes) === 0 ? { kind: 'stored' } : outcome
  }
}
