/** Calls a trigger's target and classifies the result. Retries are left to the delivery. */
import type { Clock } from '../../../base/clock.ts'
import { DEFAULT_ACCOUNT } from '../../../data/model/account.ts'
import type { Signing } from '../records.ts'
import { type HostRule, isAllowedUrl, isReserved, ownerOf, type TriggerTarget } from '../targets.ts'
import { FunctionEndpoint, type Resolver, systemResolver } from './function-endpoint.ts'
import { type Answer, post, type Request } from './http.ts'
import { awsSignature, hmacSignature } from './signing.ts'

export type Invocation = {
  target: TriggerTarget
  /** The event as JSON. */
  body: string
  /** The id of the batch, which stays the same on retries. */
  id: string
  /** `source` is the stream's ARN, and `subject` is the shard id. */
  source: string
  subject: string
  timeoutMs: number
  /** The W3C trace context of the write that caused the call. */
  traceparent?: string
  /** These credentials replace the server's default ones. */
  signing?: Signing
  signal: AbortSignal
}

/** `failed` counts as an attempt. `busy` does not, because the function did not run. */
export type CallOutcome =
  | { kind: 'answered'; body: string; status: number }
  | { kind: 'failed'; reason: string; status: number; isTooLarge?: boolean }
  | { kind: 'busy'; reason: string; isThrottled: boolean }

/** Sends a NATS request and waits for one reply. */
export interface Messenger {
  ask(subject: string, body: string, headers: Record<string, string>, timeoutMs: number): Promise<string>
}

export type TargetClientOptions = {
  /** The URL of a Lambda Invoke API. */
  functionEndpoint?: string
  /** The hosts that webhooks may use. */
  hosts: HostRule[]
  /** Subjects under this prefix are reserved for the cluster. */
  prefix?: string
  /** The default credentials for signing calls. */
  credentials?: Signing
  region: string
  /** Restricts the caller to this account's functions and subjects. */
  account?: string
  resolver?: Resolver
}

const CALL_BY_NAME = 'functions at the function endpoint must be called by name'
const TOO_LARGE = 413
/** JetStream answers with this code when a message exceeds the `max_msg_size` of its stream. */
const EXCEEDS_STREAM_LIMIT = /"err_code":10054\b/
/** The Lambda runtime interface emulator serves its one function under this name. */
const EMULATOR_FUNCTION = 'function'

export class TargetClient {
  readonly #options: TargetClientOptions
  readonly #messenger: Messenger | undefined
  readonly #clock: Clock
  /** It is set if webhooks must stay away from the function endpoint, where they could call any account's functions. */
  readonly #endpoint: FunctionEndpoint | undefined

  constructor(options: TargetClientOptions, messenger: Messenger | undefined, clock: Clock) {
    this.#options = options
    this.#messenger = messenger
    this.#clock = clock
    const { account, functionEndpoint = '', resolver = systemResolver } = options
    const url = account === undefined ? null : URL.parse(functionEndpoint)
    this.#endpoint = url ? new FunctionEndpoint(url, resolver) : undefined
  }

  /** Returns the reason why a target cannot be called, if there is one. */
  async refusal(target: TriggerTarget): Promise<string | undefined> {
    const refusal = this.#refusalByName(target)
    if (refusal !== undefined || !('url' in target)) return refusal
    // A name that cannot be resolved yet is accepted, because every call checks its connection.
    const isEndpoint = await this.#endpoint?.isBehind(new URL(target.url)).catch(() => false)
    return isEndpoint ? CALL_BY_NAME : undefined
  }

  #refusalByName(target: TriggerTarget): string | undefined {
    return this.#serverRefusal(target) ?? this.#accountRefusal(target)
  }

  #accountRefusal(target: TriggerTarget): string | undefined {
    const { account } = this.#options
    if (account === undefined) return undefined
    if ('url' in target) return this.#endpoint?.isNamedBy(new URL(target.url)) ? CALL_BY_NAME : undefined
    if (ownerOf(target) === account) return undefined
    return target.kind === 'lambda'
      ? `the function belongs to another account; use a name that ends with -${account}`
      : `the subject belongs to another account; use one whose first token is ${account}`
  }

  #serverRefusal(target: TriggerTarget): string | undefined {
    if (target.kind === 'lambda')
      return this.#options.functionEndpoint === undefined ? 'no function endpoint is configured' : undefined
    if (target.kind === 'nats') {
      if (!this.#messenger) return 'no NATS is configured'
      return isReserved(target.subject, this.#options.prefix) ? 'its subject is reserved' : undefined
    }
    return isAllowedUrl(target.url, this.#options.hosts)
      ? undefined
      : `${new URL(target.url).host} is not an allowed host`
  }

  /** Never rejects. */
  async invoke(invocation: Invocation): Promise<CallOutcome> {
    const { target } = invocation
    const refusal = this.#refusalByName(target)
    if (refusal !== undefined) return { kind: 'busy', reason: refusal, isThrottled: false }
    if (target.kind === 'nats') return this.#ask(target.subject, invocation)
    const answer = await this.#post(target, invocation)
    if ('status' in answer && answer.status === TOO_LARGE) return tooLarge(`status ${TOO_LARGE}`)
    if (target.kind !== 'lambda') return webhookOutcome(answer)
    if (!isUnknownToEmulator(answer) || target.name === EMULATOR_FUNCTION) return invokeOutcome(answer)
    return this.invoke({ ...invocation, target: { ...target, name: EMULATOR_FUNCTION } })
  }

  #post(target: Exclude<TriggerTarget, { kind: 'nats' }>, invocation: Invocation): Promise<Answer> {
    const request = this.#requestOf(target, invocation)
    const checkPeer = 'url' in target ? (address: string) => this.#checkPeer(new URL(target.url), address) : undefined
    return post({ ...request, headers: { ...request.headers, ...traceOf(invocation) }, checkPeer })
  }

  /** A name can change its addresses at any time, so only the address of the connection counts. */
  async #checkPeer(url: URL, address: string): Promise<void> {
    const isEndpoint = await this.#endpoint?.isReachedAt(url, address).catch(() => {
      throw new Error('the function endpoint has the same port, and its address cannot be resolved')
    })
    if (isEndpoint) throw new Error(CALL_BY_NAME)
  }

  #requestOf(
    target: Exclude<TriggerTarget, { kind: 'nats' }>,
    { body, id, source, subject, timeoutMs, signing, signal }: Invocation,
  ): Request {
    const now = this.#clock.now()
    const { region, functionEndpoint, credentials } = this.#options
    const request = { body, timeoutMs, signal }
    if (target.kind === 'lambda') {
      const signer = signing ?? credentials
      const query = target.qualifier === undefined ? '' : `?Qualifier=${encodeURIComponent(target.qualifier)}`
      const base = functionEndpoint!.replace(/\/$/, '')
      const url = `${base}/2015-03-31/functions/${encodeURIComponent(target.name)}/invocations${query}`
      const signed = signer ? awsSignature(signer, { url, body, region, now }) : {}
      const headers = { 'content-type': 'application/json', 'x-amz-invocation-type': 'RequestResponse', ...signed }
      return { url, headers, ...request }
    }
    const sign = (text: string) => this.#sign(text, signing)
    if (target.kind === 'webhook')
      return {
        url: target.url,
        headers: { 'content-type': 'application/json', 'tavola-id': id, ...sign(body) },
        ...request,
      }
    const attributes = {
      specversion: '1.0',
      id,
      source,
      type: 'dev.tavola.changes',
      subject,
      time: new Date(now).toISOString(),
    }
    if (!target.binary) {
      const text = `${JSON.stringify({ ...attributes, datacontenttype: 'application/json' }).slice(0, -1)},"data":${body}}`
      const headers = { 'content-type': 'application/cloudevents+json; charset=utf-8', ...sign(text) }
      return { url: target.url, headers, ...request, body: text }
    }
    const named = Object.fromEntries(Object.entries(attributes).map(([name, value]) => [`ce-${name}`, value]))
    return { url: target.url, headers: { 'content-type': 'application/json', ...named, ...sign(body) }, ...request }
  }

  /**
   * Returns the signature header for `text`, if there are credentials. The server's own secret signs only for the
   * default account, or else any account could send trusted events to the webhooks of another.
   */
  #sign(text: string, own: Signing | undefined): Record<string, string> {
    const { account = DEFAULT_ACCOUNT, credentials } = this.#options
    const signing = own ?? (account === DEFAULT_ACCOUNT ? credentials : undefined)
    return signing ? { 'Tavola-Signature': hmacSignature(signing.secret, text, this.#clock.now()) } : {}
  }

  async #ask(subject: string, invocation: Invocation): Promise<CallOutcome> {
    const { body, id, timeoutMs, signing } = invocation
    const headers = { 'Tavola-Id': id, ...this.#sign(body, signing), ...traceOf(invocation) }
    try {
      const answer = await this.#messenger!.ask(subject, body, headers, timeoutMs)
      // JetStream answers like this when it cannot store the message.
      const error = /^\{"error":/.test(answer)
      if (error && EXCEEDS_STREAM_LIMIT.test(answer)) return tooLarge('max_msg_size of the stream')
      return error ? { kind: 'failed', reason: answer, status: 500 } : { kind: 'answered', body: answer, status: 200 }
    } catch (error) {
      const { name, message } = error as Error
      if (message.includes('max_payload')) return tooLarge('max_payload of NATS')
      if (name === 'TimeoutError') return { kind: 'failed', reason: 'no answer in time', status: 0 }
      return { kind: 'busy', reason: message, isThrottled: false }
    }
  }
}

function tooLarge(limit: string): CallOutcome {
  return { kind: 'failed', reason: `the event is too large (${limit})`, status: TOO_LARGE, isTooLarge: true }
}

/** The emulator answers other function names with this plain text. Lambda reports a missing function in JSON. */
function isUnknownToEmulator(answer: Answer): boolean {
  return 'status' in answer && answer.status === 404 && answer.body.trim() === '404 page not found'
}

function traceOf({ traceparent }: Invocation): Record<string, string> {
  return traceparent === undefined ? {} : { traceparent }
}

/** The Lambda Invoke API reports a function's error with status 200 and a header. */
function invokeOutcome(answer: Answer): CallOutcome {
  if ('reason' in answer) return failure(answer)
  const { status, body, headers } = answer
  const error = headers['x-amz-function-error'] ?? emulatedError(body)
  if (error !== undefined) return { kind: 'failed', reason: String(error), status }
  if (status >= 200 && status < 300) return { kind: 'answered', body, status }
  return { kind: 'busy', reason: `status ${status}`, isThrottled: status === 429 }
}

/** The runtime interface emulator reports a function's error only in the body. */
function emulatedError(body: string): string | undefined {
  const [timeout] = /^Task timed out after [\d.]+ seconds$/.exec(body) ?? []
  if (timeout !== undefined || !body.includes('"errorType"')) return timeout
  try {
    const { errorType, errorMessage } = (JSON.parse(body) ?? {}) as { errorType?: unknown; errorMessage?: unknown }
    return typeof errorType === 'string' && typeof errorMessage === 'string' ? 'Unhandled' : undefined
  } catch {
    return undefined
  }
}

function webhookOutcome(answer: Answer): CallOutcome {
  if ('reason' in answer) return failure(answer)
  const { status, body } = answer
  if (status >= 200 && status < 300) return { kind: 'answered', body, status }
  if (status === 429 || status === 503) return { kind: 'busy', reason: `status ${status}`, isThrottled: status === 429 }
  return { kind: 'failed', reason: `status ${status}`, status }
}

function failure({ reason, wasReached }: Extract<Answer, { reason: string }>): CallOutcome {
  return wasReached ? { kind: 'failed', reason, status: 0 } : { kind: 'busy', reason, isThrottled: false }
}
