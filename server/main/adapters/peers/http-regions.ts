/** Calls the regions of `--peers` with signed requests, and explains every failure. */
import type { Agent } from 'node:http'
import { PEER_TARGET, PeerError, type Regions, unlistedRegion } from '../../../cluster/state/regions.ts'
import { watchFiles } from '../../../gateway/access/watched-files.ts'
import { MAX_BODY_BYTES } from '../../../gateway/http/limits.ts'
import {
  type HttpResponse,
  isDamaged,
  jsonOf,
  jsonRequest,
  keepAliveAgent,
  refusalOf,
  sendSigned,
} from '../../../gateway/http/signed-client.ts'
import type { Common } from '../../../gateway/service.ts'
import type { Credentials } from '../../../gateway/signing/sign.ts'
import { isExposed, type PeerEntry, parsePeers } from './peers-file.ts'

type Connected = PeerEntry & { agent: Agent }

/** A peer without a key must be open, and accepts any signature. */
const NO_KEY: Credentials = { accessKeyId: 'peer', secretAccessKey: 'peer' }
/** An idle connection is closed before a load balancer would do so. */
const IDLE_MS = 30_000
const MAX_CODE_LENGTH = 100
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

  isExposed(region: string): boolean {
    const peer = this.#peers.get(region)
    return peer !== undefined && isExposed(new URL(peer.endpoint))
  }

  async call(region: string, operation: string, input: object, timeoutMs: number): Promise<unknown> {
    const peer = this.#peers.get(region)
    if (!peer) throw unlistedRegion(region)
    const failure = (what: string, code?: string) =>
      new PeerError(`The region ${region} at ${peer.endpoint} ${what}${what.endsWith('.') ? '' : '.'}`, code)
    const request = jsonRequest(peer.endpoint, `${PEER_TARGET}.${operation}`, Buffer.from(JSON.stringify(input)))
    const signer = { credentials: peer.key ?? NO_KEY, region, service: 'dynamodb', now: this.#deps.clock.now() }
    const timeout = new AbortController()
    const cancel = this.#deps.clock.after(timeoutMs, () => timeout.abort())
    let response: HttpResponse
    try {
      response = await sendSigned(request, signer, {
        agent: peer.agent,
        signal: timeout.signal,
        maxBytes: MAX_BODY_BYTES,
      })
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

function agentOf({ endpoint, ca }: PeerEntry): Agent {
  return keepAliveAgent(endpoint, { timeout: IDLE_MS, ca })
}

function answerOf(response: HttpResponse, failure: (what: string, code?: string) => PeerError): object {
  const { status } = response
  if (isDamaged(response)) throw failure('could not be called: its answer was damaged on the way')
  const answer = status === 200 ? jsonOf(response) : undefined
  if (answer) return answer
  const refusal = refusalOf(response)
  if (!refusal)
    throw failure(`answered with HTTP status ${status}, and not as Tavola does. Check its endpoint in --peers`)
  const code = refusal.code.slice(0, MAX_CODE_LENGTH)
  if (code === 'UnknownOperationException') throw failure('is not a version of Tavola that has global tables')
  throw failure(`answered ${code}: ${refusal.message.slice(0, MAX_MESSAGE_LENGTH)}`, status < 500 ? code : undefined)
}
