/** Carries out the frames of a client that has logged in. */
import pLimit from 'p-limit'
import { BoundedCache } from '../../../base/collections/bounded-cache.ts'
import type { Logger } from '../../../base/logger.ts'
import { KeyUnavailable, NotAuthentic } from '../../../ports/encryption/errors.ts'
import type { TableKeys } from '../../../ports/encryption/table-keys.ts'
import { MetadataUnavailable } from '../../../ports/metadata/metadata.ts'
import { Denial } from './access.ts'
import { answer, type Client } from './answers.ts'
import { Refusal } from './core/errors.ts'
import { headOf, type Message, messageFrame, violationFrame } from './core/frames.ts'
import { ACCOUNT } from './core/limits.ts'
import type { Frame } from './core/parser.ts'
import { type AckRequest, formOf, type PullRequest, parseRequest } from './core/requests.ts'
import { RoundSize } from './core/round-size.ts'
import { Subscriptions } from './core/subscriptions.ts'
import type { AccountCounts } from './metrics.ts'
import { Pull } from './pull.ts'
import type { Wire } from './wire.ts'

export type SessionDeps = Client & {
  wire: Wire
  /** A client that has not announced headers gets none. */
  hasHeaders: boolean
  counts: AccountCounts
  encryption?: TableKeys
  logger: Logger
}

/** A message of the client, and the subscription that gets the answer. */
type Asked = { subject: string; reply: string | undefined; sid: string | undefined }

export class Session {
  readonly #deps: SessionDeps
  readonly #subscriptions: Subscriptions
  readonly #inOrder = pLimit(1)
  readonly #pulls = new Map<Pull, Asked>()
  readonly #sizes = new BoundedCache<RoundSize>(ACCOUNT.pulls)

  constructor(deps: SessionDeps) {
    this.#deps = deps
    this.#subscriptions = new Subscriptions(deps.prefix)
  }

  handle(frame: Extract<Frame, { op: 'SUB' | 'UNSUB' | 'PUB' }>): void {
    if (frame.op === 'SUB') this.#subscribe(frame.sid, frame.subject)
    else if (frame.op === 'UNSUB') {
      this.#subscriptions.remove(frame.sid, frame.max)
      this.#stopUnheard()
    } else {
      const { subject, reply, body } = frame
      const asked = { subject, reply, sid: reply === undefined ? undefined : this.#subscriptions.find(reply) }
      try {
        this.#request(asked, body).catch(error => this.#refuse(asked, error))
      } catch (error) {
        this.#refuse(asked, error as Error)
      }
    }
  }

  /** Ends the waiting pulls that the key may no longer make. Errors: those of `Access.renew`. */
  renew(): void {
    this.#deps.access.renew()
    for (const [pull, asked] of this.#pulls) {
      try {
        this.#deps.access.grant(pull.request.stream, 'Pull')
      } catch (error) {
        this.#refuse(asked, error as Error, pull)
      }
    }
  }

  /** The client gets `status` for each pull, if it is given. */
  stop(status?: string): void {
    for (const pull of this.#pulls.keys()) pull.stop(status)
  }

  #subscribe(sid: string, subject: string): void {
    try {
      this.#subscriptions.add(sid, subject)
    } catch (error) {
      const { message } = this.#record('Subscribe', subject, error as Error)
      this.#deps.wire.send(violationFrame('Subscription', subject, message))
    }
  }

  /** A refusal that needs no waiting is thrown at once, so that it pauses the connection before the next frame. */
  #request(asked: Asked, body: string): Promise<void> {
    const request = parseRequest(asked.subject, body)
    if (request.kind === 'Ack') return this.#acknowledge(asked, request)
    // As on NATS, a request whose answer nobody would get is not carried out.
    if (asked.sid === undefined) throw new Refusal(400, 'the request has no reply subject with a subscription')
    if (request.kind === 'Pull') return this.#pull(asked, request)
    return answer(this.#deps, request).then(json => this.#answer(asked, json))
  }

  #pull(asked: Asked, request: PullRequest): Promise<void> {
    const { access, account, wire, counts } = this.#deps
    access.grant(request.stream, request.kind)
    if (account.pulls >= ACCOUNT.pulls) throw new Refusal(429, `the account has ${ACCOUNT.pulls} waiting pulls`)
    const send = (message: Partial<Message>) => {
      if (message.subject !== undefined) counts.changes += 1
      this.#send(asked, message)
    }
    const key = `${request.stream}.${request.consumer}`
    const size = this.#sizes.get(key) ?? this.#sizes.put(key, new RoundSize())
    const pull = new Pull(
      { ...this.#deps, size, send, inOrder: this.#inOrder, drained: signal => wire.drained(signal) },
      request,
    )
    this.#pulls.set(pull, asked)
    account.pulls += 1
    return pull
      .run()
      .catch(error => this.#refuse(asked, error, pull))
      .finally(() => {
        this.#pulls.delete(pull)
        account.pulls -= 1
      })
  }

  #acknowledge(asked: Asked, request: AckRequest): Promise<void> {
    const { access, account } = this.#deps
    const grant = access.grant(request.stream, request.kind)
    return account.acknowledgements.send(grant, request, asked.sid !== undefined).then(
      () => this.#send(asked, {}),
      error => {
        if (!(error instanceof Refusal && error.status === 503)) throw error
        // NATS delivers the change again, as after any lost acknowledgement. A client that waits is told so.
        this.#send(asked, { head: headOf([], '503') })
      },
    )
  }

  #answer(asked: Asked, json: object): void {
    this.#send(asked, { body: Buffer.from(JSON.stringify(json)) })
  }

  #send({ reply, sid }: Asked, message: Partial<Message>): void {
    if (sid === undefined || !this.#subscriptions.receive(sid)) return
    const head = this.#deps.hasHeaders ? message.head : undefined
    this.#deps.wire.send(messageFrame(sid, { subject: reply!, ...message, head }))
    if (!this.#subscriptions.has(sid)) this.#stopUnheard()
  }

  #stopUnheard(): void {
    for (const [pull, { sid }] of this.#pulls) if (!this.#subscriptions.has(sid!)) pull.stop()
  }

  /**
   * Tells the client why a request was refused, in the form that its library shows. For a pull, the JavaScript client
   * throws only after a 400, and the Go client shows only the text of an `-ERR`. After a 409, both try again later.
   */
  #refuse(asked: Asked, error: Error, pull?: Pull): void {
    const refusal = this.#record('Request', asked.subject, error)
    const form = asked.sid === undefined ? 'error' : formOf(asked.subject)
    const isLasting = refusal.status < 429
    const status = `${isLasting ? 400 : 409} ${refusal.message}`
    if (form === 'json') this.#answer(asked, refusal.answer)
    else if (pull) pull.stop(status)
    else if (form === 'status') this.#send(asked, { head: headOf([], status) })
    if (form === 'error' || (form === 'status' && isLasting))
      this.#deps.wire.send(violationFrame('Publish', asked.subject, refusal.message))
  }

  /** Counts, audits and charges a refusal. Any other error is logged, and becomes a refusal. */
  #record(operation: string, subject: string, error: Error): Refusal {
    const { access, account, wire, counts, logger } = this.#deps
    wire.pause(account.refused())
    if (error instanceof Refusal) {
      const isRefused = error.status !== 503 && error.status !== 404
      if (isRefused) counts.refusals[error.status === 429 ? 'limit' : 'request'] += 1
      if (isRefused && !(error instanceof Denial)) access.auditRefusal(operation, subject, error.message)
      return error
    }
    const isOutage = error instanceof MetadataUnavailable || error instanceof KeyUnavailable
    logger[isOutage ? 'warn' : 'error']({ err: error, account: account.id }, 'cannot serve a request of the NATS port')
    if (error instanceof NotAuthentic) return new Refusal(503, 'a change on NATS is damaged')
    return new Refusal(503, isOutage ? error.message : 'internal error')
  }
}
