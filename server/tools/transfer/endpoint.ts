/**
 * A client of any DynamoDB endpoint. Items stay in the JSON of the wire, so no number or binary value is converted.
 * It repeats requests whose outcome is unknown, so callers must send only requests that are safe to repeat.
 */

import type { Agent } from 'node:http'
import { doubling, retry } from '../../base/async/retry.ts'
import { keepAliveClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import { readPem } from '../../base/files/text-file.ts'
import { usesProxy } from '../../base/network/proxy.ts'
import {
  type HttpResponse,
  isDamaged,
  jsonOf,
  jsonRequest,
  keepAliveAgent,
  refusalOf,
  sendSigned,
  type Transport,
} from '../../gateway/http/signed-client.ts'
import { awsAddressOf, type Service, serviceUrl } from './address.ts'
import { type CredentialOptions, CredentialSource, RenewalFailed } from './credentials.ts'
import { ServerClock } from './server-clock.ts'

export type EndpointOptions = CredentialOptions & {
  /** The region in signatures. The URL of an AWS endpoint overrides it. */
  region?: string
  /** The URL of DynamoDB Streams, if it does not follow from `url`. */
  streams?: string
  /** The file of the CA that signed the server's certificate. */
  ca?: string
  /** How long a request is repeated while the server fails or is unreachable. Throttling is waited out for ever. */
  retrySeconds?: number
  /** It is told why a request is repeated. */
  onRetry?(reason: string): void
  /** It ends all requests, which then reject with its reason. */
  signal?: AbortSignal
  /** It replaces the network, for a server in this process. */
  exchange?: Transport['exchange']
}

export type CallOptions = {
  service?: Service
  /** Lambda has a REST API. A GET of this path is sent in place of the input. */
  path?: string
  /** It is called for each attempt that failed in such a way that the server may still carry it out. */
  onUnknownOutcome?(): void
}

export type Endpoint = {
  url: string
  /** Returns the server's time in epoch milliseconds. */
  now(): number
  /** `input` is an object or its JSON text. Errors: ApiError if the server refuses; otherwise FatalError. */
  call<T>(operation: string, input: object | string, options?: CallOptions): Promise<T>
}

/** An error response. `code` is its type without the namespace, such as `ResourceNotFoundException`. */
export class ApiError extends FatalError {
  readonly code: string
  readonly status: number
  /** The server's own message. */
  readonly reason: string

  constructor(request: string, status: number, code: string, reason: string) {
    super(`${request} failed with ${code}${reason && `: ${reason}`}${KEY_ERRORS.test(code) ? KEY_HINT : ''}`)
    this.code = code
    this.status = status
    this.reason = reason
  }
}

export function hasCode(error: unknown, ...codes: string[]): error is ApiError {
  return error instanceof ApiError && codes.includes(error.code)
}

const PROTOCOLS = {
  dynamodb: { target: 'DynamoDB_20120810', signingName: 'dynamodb', version: '1.0' },
  streams: { target: 'DynamoDBStreams_20120810', signingName: 'dynamodb', version: '1.0' },
  scaling: { target: 'AnyScaleFrontendService', signingName: 'application-autoscaling', version: '1.1' },
  lambda: { target: '', signingName: 'lambda', version: '' },
}

const KEY_ERRORS = /^(UnrecognizedClient|InvalidSignature|MissingAuthenticationToken)/
const KEY_HINT = '\nCheck the profile or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and the region.'
export const THROTTLING = /^(ProvisionedThroughputExceeded|Throttling|RequestLimitExceeded|TooManyRequests)/
/** These refusals are temporary, but can also mean that a quota is used up. */
const BUSY = /^(LimitExceeded|TransactionConflict|ReplicatedWriteConflict|ConcurrentUpdate)/
const BROKEN_CONNECTION = ['ECONNRESET', 'EPIPE']

const EXPIRED_TOKEN = ['ExpiredToken', 'ExpiredTokenException']
/** A request is signed again if its response has corrected the clock by this much. */
const CORRECTION_MS = 60_000

const SILENCE_MS = 30_000
const DEFAULT_RETRY_SECONDS = 120
const longestPauseMs = doubling(25, 5000)

/** The pauses between the attempts of a request. */
export const BACKOFF = { pauseMs: (failures: number) => longestPauseMs(failures) * (0.5 + Math.random() / 2) }

/** The way to one host. */
type Route = { url: string; region: string; agent: Agent; hasAnswered: boolean }

/** Sends nothing until the first call. Idle connections do not keep the process alive. */
export function connect(options: EndpointOptions): Endpoint {
  const { url, signal, retrySeconds = DEFAULT_RETRY_SECONDS } = options
  const credentialSource = new CredentialSource(options)
  const clock = new ServerClock()
  const urls: Partial<Record<Service, string>> = { streams: options.streams }
  const routes = new Map<string, Promise<Route>>()
  let hasSucceeded = false

  async function routeTo(service: Service): Promise<Route> {
    const address = (urls[service] ??= await serviceUrl(url, service))
    const route = routes.get(address) ?? openRoute(address, options)
    routes.set(address, route)
    return route
  }

  async function attempt<T>(operation: string, body: Buffer, how: CallOptions, route: Route): Promise<T> {
    const { service = 'dynamodb', path } = how
    const { target, signingName, version } = PROTOCOLS[service]
    const { url, region, agent } = route
    const request =
      path === undefined
        ? jsonRequest(url, `${target}.${operation}`, body, version)
        : { method: 'GET', url: url.replace(/\/$/, '') + path }
    const transport = { agent, silenceMs: SILENCE_MS, exchange: options.exchange }
    const credentials = await credentialSource.get(region)
    const send = async (now: number) => {
      signal?.throwIfAborted()
      const response = await sendSigned(request, { credentials, region, service: signingName, now }, transport)
      route.hasAnswered = true
      await clock.observe(response.status, response.headers)
      const output = outputOf<T>(`${operation} at ${url}`, response)
      hasSucceeded = true
      return output
    }
    const signedAt = clock.now()
    return send(signedAt).catch(error => {
      const wasCorrected = Math.abs(clock.now() - signedAt) > CORRECTION_MS
      if (wasCorrected && hasCode(error, 'InvalidSignatureException')) return send(clock.now())
      if (!hasSucceeded || !hasCode(error, ...EXPIRED_TOKEN)) throw error
      credentialSource.expired(credentials)
      throw new RenewalFailed(`The credentials for ${url} have expired. Log in again.`, { cause: error })
    })
  }

  async function call<T>(operation: string, input: object | string, how: CallOptions = {}): Promise<T> {
    const { service = 'dynamodb' } = how
    const body = Buffer.from(typeof input === 'string' ? input : JSON.stringify(input))
    const route = await routeTo(service)
    let failingSince: number | undefined
    const retryIf = (error: NodeJS.ErrnoException, failures: number): undefined => {
      signal?.throwIfAborted()
      const kind = kindOf(error)
      if (kind === 'unknown') how.onUnknownOutcome?.()
      failingSince = kind === 'throttled' ? undefined : (failingSince ?? performance.now())
      const isOverdue = failingSince !== undefined && performance.now() - failingSince >= retrySeconds * 1000
      // A wrong address or certificate is reported at once.
      const isWrongAddress = !route.hasAnswered && (failures > 5 || !BROKEN_CONNECTION.includes(error.code ?? ''))
      if (kind === 'refused' || isOverdue || isWrongAddress) throw explained(error, route.url)
      options.onRetry?.(`${route.url}: ${error instanceof ApiError ? error.code : error.message || error.code}`)
    }
    return await retry(keepAliveClock, { ...BACKOFF, signal, retryIf }, () => attempt<T>(operation, body, how, route))
  }

  return { url, now: clock.now, call }
}

function kindOf(error: Error): 'throttled' | 'busy' | 'unknown' | 'refused' {
  if (error instanceof RenewalFailed) return 'busy'
  if (!(error instanceof ApiError)) return error instanceof FatalError ? 'refused' : 'unknown'
  if (error.status === 429 || THROTTLING.test(error.code)) return 'throttled'
  if (error.status >= 500) return 'unknown'
  return BUSY.test(error.code) ? 'busy' : 'refused'
}

function explained(cause: NodeJS.ErrnoException, url: string): FatalError {
  if (cause instanceof FatalError) return cause
  const advice = 'Check the URL and the CA, and that the server runs.'
  return new FatalError(`The request to ${url} failed: ${cause.message || cause.code}. ${advice}`, { cause })
}

async function openRoute(url: string, options: EndpointOptions): Promise<Route> {
  const aws = await awsAddressOf(options.url)
  const ca = options.ca === undefined ? undefined : await readPem(options.ca).catch(refuseFile)
  // Other servers are usually in the own network.
  const proxyEnv = aws || usesProxy(options.proxyEnv ?? {}) ? options.proxyEnv : undefined
  const agent = keepAliveAgent(url, { proxyEnv, ca })
  options.signal?.addEventListener('abort', () => agent.destroy(), { once: true })
  return { url, region: aws?.Region ?? options.region ?? 'us-east-1', agent, hasAnswered: false }
}

function refuseFile(cause: Error): never {
  throw new FatalError(`The CA certificate cannot be read: ${cause.message}`, { cause })
}

function outputOf<T>(request: string, response: HttpResponse): T {
  const { status, body } = response
  if (status === 200) {
    if (isDamaged(response)) throw new Error('the response was damaged on its way')
    const output = body.length === 0 ? {} : jsonOf(response)
    if (output) return output as T
  }
  const refusal = refusalOf(response)
  if (refusal) throw new ApiError(request, status, refusal.code, refusal.message)
  const restType = response.headers['x-amzn-errortype']
  if (typeof restType === 'string') {
    const { message, Message }: { message?: string; Message?: string } = jsonOf(response) ?? {}
    throw new ApiError(request, status, restType, message ?? Message ?? '')
  }
  throw new ApiError(request, status, `HTTP status ${status}`, 'The response is not one of the DynamoDB API.')
}
