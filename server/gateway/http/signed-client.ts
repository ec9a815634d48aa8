/**
 * Sends one signed request, for the client tools, the operator and the calls to other regions. It never repeats a
 * request, because only the caller knows whether that is safe.
 */
import { Agent as HttpAgent, request as httpRequest, type IncomingHttpHeaders } from 'node:http'
import { type AgentOptions, Agent as HttpsAgent, request as httpsRequest } from 'node:https'
import { crc32 } from 'node:zlib'
import { readPem } from '../../base/files/text-file.ts'
import { parseJson } from '../../data/model/json.ts'
import { ACCOUNT_HEADER } from '../access/records.ts'
import { type OutgoingRequest, type SigningOptions, signRequest } from '../signing/sign.ts'

export type HttpResponse = { status: number; headers: IncomingHttpHeaders; body: Buffer }

export type SignedRequest = OutgoingRequest & { headers: Record<string, string> }

/** The paths of PEM files. They are read for each request, so that renewals take effect. */
export type TlsPaths = { ca?: string; cert?: string; key?: string }

/** With `account`, an administrator's key acts in that account. */
export type Signer = SigningOptions & { account?: string }

export type Transport = {
  /** By default, this is the agent of the process, which may use a proxy (base/network/proxy.ts). */
  agent?: HttpAgent
  tls?: TlsPaths
  /** It ends the request, also while the response arrives. */
  signal?: AbortSignal
  /** The request fails if the connection is silent for this long. */
  silenceMs?: number
  /** The request fails if the body of the response is larger. */
  maxBytes?: number
  /** It replaces the network, for a server in this process. */
  exchange?(request: SignedRequest): Promise<HttpResponse>
}

/** Returns an agent that keeps its connections to `url` open. Idle ones do not keep the process alive. */
export function keepAliveAgent(url: string, options: AgentOptions): HttpAgent {
  const Agent = isSecure(url) ? HttpsAgent : HttpAgent
  return new Agent({ ...options, keepAlive: true })
}

/** Returns a request of AWS's JSON protocol. `target` is like `DynamoDB_20120810.GetItem`. */
export function jsonRequest(url: string, target: string, body: string | Buffer, version = '1.0'): OutgoingRequest {
  const headers = { 'content-type': `application/x-amz-json-${version}`, 'x-amz-target': target }
  return { method: 'POST', url, headers, body }
}

/** Resolves with a response of any status. Errors: those of the TLS files and the connection, with Node's codes. */
export async function sendSigned(
  request: OutgoingRequest,
  signer: Signer,
  transport: Transport,
): Promise<HttpResponse> {
  const headers = signer.account ? { ...request.headers, [ACCOUNT_HEADER]: signer.account } : request.headers
  const signed = { ...request, headers: signRequest({ ...request, headers }, signer) }
  if (transport.exchange) return transport.exchange(signed)
  const pems = transport.tls && (await readPems(transport.tls))
  return exchange(signed, transport, pems)
}

type Pems = Pick<AgentOptions, 'ca' | 'cert' | 'key'>

async function readPems(paths: TlsPaths): Promise<Pems> {
  const [ca, cert, key] = await Promise.all([paths.ca, paths.cert, paths.key].map(path => path && readPem(path)))
  return { ca, cert, key }
}

function exchange(
  { method, url, headers, body }: SignedRequest,
  { agent, signal, silenceMs, maxBytes = Number.POSITIVE_INFINITY }: Transport,
  pems: Pems | undefined,
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const send = isSecure(url) ? httpsRequest : httpRequest
    const request = send(url, { ...pems, method, headers, agent, signal, timeout: silenceMs })
    const fail = (reason: string) => {
      reject(new Error(reason))
      request.destroy()
    }
    request.on('response', response => {
      const chunks: Buffer[] = []
      let bytes = 0
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length
        if (bytes > maxBytes) fail(`its answer is larger than ${maxBytes / 2 ** 20} MB`)
        else chunks.push(chunk)
      })
      response.on('error', reject)
      response.on('end', () =>
        resolve({ status: response.statusCode!, headers: response.headers, body: Buffer.concat(chunks) }),
      )
    })
    // An agent's timeout for idle connections raises this event too, and must not end a long call.
    if (silenceMs !== undefined) request.on('timeout', () => fail(`no answer for ${silenceMs / 1000} seconds`))
    request.on('error', reject).end(body)
  })
}

function isSecure(url: string): boolean {
  return url.startsWith('https:')
}

/** Tells whether the response has a checksum that does not match its body. */
export function isDamaged({ headers, body }: HttpResponse): boolean {
  const checksum = headers['x-amz-crc32']
  return checksum !== undefined && Number(checksum) !== crc32(body)
}

/** Returns undefined if the body is not a JSON object, like the error page of a proxy. */
export function jsonOf({ body }: HttpResponse): object | undefined {
  try {
    const value: unknown = parseJson(body.toString())
    return typeof value === 'object' && value !== null ? value : undefined
  } catch {
    return undefined
  }
}

/** `code` is the type of an error without its namespace, such as `ResourceNotFoundException`. */
export type Refusal = { code: string; message: string }

/** Reads the error in a response. Returns undefined if it is not an error of AWS's JSON protocol. */
export function refusalOf(response: HttpResponse): Refusal | undefined {
  const body: { __type?: unknown; message?: unknown; Message?: unknown } = jsonOf(response) ?? {}
  const type = body.__type
  if (typeof type !== 'string') return undefined
  return { code: type.slice(type.lastIndexOf('#') + 1), message: String(body.message ?? body.Message ?? '') }
}
