/** Calls the regions of `--peers` with signed requests, and explains every failure. */
import { once } from 'node:events'
import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from 'node:http'
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https'
import { crc32 } from 'node:zlib'
import { PEER_TARGET, PeerError, type Regions, unlistedRegion } from '../../../cluster/state/regions.ts'
import { parseJson } from '../../../data/model/json.ts'
import { watchFiles } from '../../../gateway/access/watched-files.ts'
import { MAX_BODY_BYTES } from '../../../gateway/http/limits.ts'
import type { Common } from '../../../gateway/service.ts'
import { type Credentials, signRequest } from '../../../gateway/signing/sign.ts'
import { type PeerEntry, parsePeers } from './peers-file.ts'

type Connected = PeerEntry & { agent: HttpAgent }
type Response = { status: number; body: Buffer }

/** A peer without a key must be open, and accepts any signature. */
const NO_KEY: Credentials = { accessKeyId: 'peer', secretAccessKey: 'peer' }
/** An idle connection is closed before a load balancer would do so. */
const IDLE_MS = 30_000
const MAX_MESSAGE_LENGTH = 1000

const CAUSES: [RegExp, string][] = [
  [/^ECONNREFUSED/, 'refuses connections. Check its endpoint in --peers, and that it runs'],
  [/^(ENOTFOUND|EAI_AGAIN)/, 'has a host name that cannot be resolved. Check its endpoint in --peers'],
  [/^E(HOST|NET)UNREACH|^ETIMEDOUT/, 'cannot be reached over the network'],
  [/ALTNAME/, 'has a certificate for another host name. Check its endpoint in --peers'],
  [/CERT_HAS_EXPIRED|CERT_NOT_YET_VALID/, 'has a certificate that has expired or is not yet valid'],
  [/CERTIFICATE_REQUIRED/, 'requires a client certificate, which peers do not present'],
  [/CERT|SELF_SIGNED|UNABLE_TO_/, 'has a certificate that is not trusted. Check its ca in --peers'],
  [/^EPROTO|^ERR_SSL/, 'does not speak TLS on this port. Check its endpoint in --peers'],
  [/^(ECONNRESET|EPIPE)/, 'has closed the connection. If that repeats, check whether it expects https://'],
  [/^HPE_/, 'does not speak HTTP on this port. Check its endpoint in --peers'],
]

export class HttpRegions implements Regions {
  readonly #deps: Common
  readonly #file: string
  #peers = new Map<string, Connected>()
  #unwatch = () => {}

  constructor(deps: Common, file: string) {
    this.#deps = deps
    this.#file = file
  }

  /** Errors: FatalError. */
  async start(): Promise<void> {
    this.#unwatch = await watchFiles(this.#deps, [this.#file], ([text]) => {
      const entries = parsePeers(text!, this.#file, this.#deps.realm.region)
      this.#disconnect()
      this.#peers = new Map(entries.map(entry => [entry.region, { ...entry, agent: agentOf(entry) }]))
    })
  }

  stop(): void {
    this.#unwatch()
    this.#disconnect()
    this.#peers.clear()
  }

  #disconnect(): void {
    for (const { agent } of this.#peers.values()) agent.destroy()
  }

  names(): string[] {
    return [...this.#peers.keys()]
  }

  keyOf(region: string): Credentials | undefined {
    return this.#peers.get(region)?.key
  }

  async call(region: string, operation: string, input: object, timeoutMs: number): Promise<unknown> {
    const peer = this.#peers.get(region)
    if (!peer) throw unlistedRegion(region)
    const failure = (what: string, code?: string) =>
      new PeerError(`The region ${region} at ${peer.endpoint} ${what}${what.endsWith('.') ? '' : '.'}`, code)
    const body = Buffer.from(JSON.stringify(input))
    const unsigned = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `${PEER_TARGET}.${operation}` }
    const headers = signRequest(
      { method: 'POST', url: peer.endpoint, headers: unsigned, body },
      { credentials: peer.key ?? NO_KEY, region, service: 'dynamodb', now: this.#deps.clock.now() },
    )
    const timeout = new AbortController()
    const cancel = this.#deps.clock.after(timeoutMs, () => timeout.abort())
    let response: Response
    try {
      response = await exchange(peer, headers, body, timeout.signal)
    } catch (error) {
      if (timeout.signal.aborted) throw failure(`did not answer within ${timeoutMs / 1000} seconds`)
      const { code = '', message } = error as NodeJS.ErrnoException
      throw failure(CAUSES.find(([codes]) => codes.test(code))?.[1] ?? `could not be called: ${message}`)
    } finally {
      cancel()
    }
    return answerOf(response, failure)
  }
}

function agentOf({ endpoint, ca }: PeerEntry): HttpAgent {
  const options = { keepAlive: true, timeout: IDLE_MS }
  return endpoint.startsWith('https:') ? new HttpsAgent({ ...options, ca }) : new HttpAgent(options)
}

async function exchange(
  { endpoint, agent }: Connected,
  headers: Record<string, string>,
  body: Buffer,
  signal: AbortSignal,
): Promise<Response> {
  const send = endpoint.startsWith('https:') ? httpsRequest : httpRequest
  const request = send(endpoint, { method: 'POST', agent, headers, signal }).end(body)
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  request.on('error', error => response.destroy(error))
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes > MAX_BODY_BYTES) throw new Error('its answer is larger than 16 MB')
    chunks.push(chunk)
  }
  const whole = Buffer.concat(chunks)
  const checksum = response.headers['x-amz-crc32']
  if (checksum !== undefined && Number(checksum) !== crc32(whole)) throw new Error('its answer was damaged on the way')
  return { status: response.statusCode!, body: whole }
}

function answerOf({ status, body }: Response, failure: (what: string, code?: string) => PeerError): unknown {
  let answer: { __type?: unknown; message?: unknown; Message?: unknown } | undefined
  try {
    answer = parseJson(body.toString())
  } catch {
    answer = undefined
  }
  if (status === 200 && typeof answer === 'object' && answer !== null) return answer
  if (typeof answer?.__type !== 'string')
    throw failure(`answered with HTTP status ${status}, and not as Tavola does. Check its endpoint in --peers`)
  const code = answer.__type.split('#').at(-1)!.slice(0, 100)
  if (code === 'UnknownOperationException') throw failure('is not a version of Tavola that has global tables')
  const message = String(answer.message ?? answer.Message ?? '').slice(0, MAX_MESSAGE_LENGTH)
  throw failure(`answered ${code}: ${message}`, status < 500 ? code : undefined)
}
