/**
 * The requests that wait for a stream's leader. They end as soon as the stream has another leader or the connection is
 * new, because they will then never be answered, and their senders can try again at once.
 */
import { createInbox, type Msg, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node'
import { TransientMap } from '../../../base/collections/transient-map.ts'

type Pending = { stream: string; resolve(answer: Msg): void; reject(error: Error): void }

const ELECTED = '$JS.EVENT.ADVISORY.STREAM.LEADER_ELECTED.'
const NO_RESPONDERS = 503

export class Requests {
  readonly #nats: NatsConnection
  readonly #timeoutMs: number
  readonly #inbox = `${createInbox()}.`
  readonly #pending = new TransientMap<number, Pending>()
  #count = 0

  constructor(nats: NatsConnection, timeoutMs: number) {
    this.#nats = nats
    this.#timeoutMs = timeoutMs
    this.#subscribe(this.#inbox, (id, answer) => {
      const pending = this.#pending.get(Number(id))
      if (answer.headers?.code === NO_RESPONDERS) pending?.reject(new Error('the stream has no leader'))
      else pending?.resolve(answer)
    })
    this.#subscribe(ELECTED, stream => this.abandon('the stream has a new leader', stream))
  }

  /** Replaces the client's `request` for appends, because that one creates an error with a stack for every answer. */
  send(stream: string, subject: string, data: Uint8Array, headers: MsgHdrs): Promise<Msg> {
    const id = ++this.#count
    return new Promise((resolve, reject) => {
      this.#nats.publish(subject, data, { reply: this.#inbox + id, headers })
      const timer = setTimeout(() => pending.reject(new Error('timeout')), this.#timeoutMs)
      const end = () => {
        clearTimeout(timer)
        this.#pending.delete(id)
      }
      const pending: Pending = {
        stream,
        resolve(answer) {
          end()
          resolve(answer)
        },
        reject(error) {
          end()
          reject(error)
        },
      }
      this.#pending.set(id, pending)
    })
  }

  /** Settles like a request of the client, unless it is abandoned first. */
  track<T>(stream: string, request: Promise<T>): Promise<T> {
    const id = ++this.#count
    return new Promise<T>((resolve, reject) => {
      this.#pending.set(id, { stream, resolve: () => {}, reject })
      request.then(resolve, reject)
    }).finally(() => this.#pending.delete(id))
  }

  /** Fails the requests to one stream, or to all. */
  abandon(reason: string, stream?: string): void {
    for (const pending of this.#pending.values())
      if (stream === undefined || pending.stream === stream) pending.reject(new Error(reason))
  }

  #subscribe(prefix: string, receive: (token: string, message: Msg) => void): void {
    this.#nats.subscribe(`${prefix}*`, {
      callback: (error, message) => {
        if (!error) receive(message.subject.slice(prefix.length), message)
      },
    })
  }
}
