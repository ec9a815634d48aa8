/**
 * One account's connection to NATS. If NATS drops it as a slow consumer, no other account and no log notices.
 *
 * INV-S10  Only this file writes to NATS for a client. Every subject consists of fixed words, a granted stream, the
 * stored name of a consumer and digits. Every reply subject is an inbox that this connection has made up.
 */

import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Random } from '../../../base/random.ts'
import { NatsLink, type NatsPlace } from '../../../ports/nats/link.ts'
import type { Grant } from './access.ts'
import { storedName } from './core/consumers.ts'
import { Refusal } from './core/errors.ts'
import type { Json } from './core/fields.ts'
import type { Round } from './core/pull-progress.ts'
import type { AckRequest } from './core/requests.ts'

type Connection = Awaited<ReturnType<NatsLink['opened']>>
/** The client library has `size`, with which its own consumers count as NATS does, but does not declare it. */
export type StoredMessage = Awaited<ReturnType<Connection['request']>> & { size(): number }

/** A stream that a key may read, or that NATS has listed for the account. */
export type Stream = Pick<Grant, 'stream'>

/** Clients give up after five seconds, and should learn why before that. */
const REQUEST_MS = 4000
const CONNECT_MS = 2000
const FLUSH_MS = 1000

export class Upstream {
  readonly #link: NatsLink
  readonly #clock: Clock
  readonly #random: Random

  constructor({ clock, random, logger }: { clock: Clock; random: Random; logger: Logger }, place: NatsPlace) {
    this.#link = new NatsLink(place, clock, err => logger.warn({ err }, 'cannot connect to the NATS of the changes'))
    this.#clock = clock
    this.#random = random
  }

  /** Returns NATS's answer, which may be an error. Errors: Refusal, if there is none. */
  listStreams(subject: string, offset: number): Promise<Json> {
    return this.#ask('STREAM.LIST', { subject, offset })
  }

  askStream(verb: 'STREAM.INFO' | 'CONSUMER.NAMES' | 'CONSUMER.LIST', { stream }: Stream, body: Json): Promise<Json> {
    return this.#ask(`${verb}.${stream}`, body)
  }

  askConsumer(
    verb: 'INFO' | 'CREATE' | 'PAUSE' | 'DELETE',
    { stream }: Grant,
    consumer: string,
    body?: Json,
  ): Promise<Json> {
    return this.#ask(`CONSUMER.${verb}.${stream}.${storedName(consumer)}`, body)
  }

  /** Passes the changes and statuses of a round to `receive`. Returns a function that ends it. Errors: Refusal. */
  async pull({ stream }: Grant, consumer: string, round: Round, receive: (message: StoredMessage) => void) {
    const nats = await this.#connection()
    const reply = `_INBOX.${this.#random.uuid()}`
    const inbox = nats.subscribe(reply, {
      callback: (error, message) => void (error || receive(message as StoredMessage)),
    })
    nats.publish(`$JS.API.CONSUMER.MSG.NEXT.${stream}.${storedName(consumer)}`, JSON.stringify(round), { reply })
    return () => inbox.unsubscribe()
  }

  /** With `isConfirmed`, it resolves when NATS has stored the acknowledgement. Errors: Refusal. */
  async acknowledge({ stream }: Grant, { consumer, numbers, verdict }: AckRequest, isConfirmed: boolean) {
    const nats = await this.#connection()
    const subject = `$JS.ACK.${stream}.${storedName(consumer)}.${numbers}`
    if (isConfirmed) await nats.request(subject, verdict, { timeout: REQUEST_MS }).catch(unavailable)
    else nats.publish(subject, verdict)
  }

  /** Errors: the last acknowledgements may not have arrived. */
  async close(): Promise<void> {
    try {
      if (this.#link.isUp) await withTimeout(this.#clock, FLUSH_MS, this.#link.connection!.flush())
    } finally {
      await this.#link.close()
    }
  }

  async #ask(subject: string, body: Json | undefined): Promise<Json> {
    const nats = await this.#connection()
    const answer = nats.request(`$JS.API.${subject}`, body && JSON.stringify(body), { timeout: REQUEST_MS })
    return (await answer.catch(unavailable)).json<Json>()
  }

  /**
   * Refuses while the connection is down, because the client library would buffer without a limit while it reconnects.
   */
  async #connection(): Promise<Connection> {
    const nats = this.#link.connection ?? (await this.#firstConnection())
    if (!this.#link.isUp || nats.isClosed()) unavailable(new Error('the connection is lost'))
    return nats
  }

  #firstConnection(): Promise<Connection> {
    const explain = () => unavailable(this.#link.failure ?? new Error('it has not been reached'))
    return this.#link.failure ? explain() : withTimeout(this.#clock, CONNECT_MS, this.#link.opened()).catch(explain)
  }
}

function unavailable({ message }: Error): never {
  throw new Refusal(503, `the NATS of the changes is unavailable: ${message}`)
}
