/** A minimal DynamoDB client for requests whose answers are needed. Load comes from the generator of `tavola bench`. */

import { hash } from 'node:crypto'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { fileURLToPath } from 'node:url'
import { quickCanonicalHash } from '../server/gateway/signing/canonical-request.ts'
import { SecretKey } from '../server/gateway/signing/secret-key.ts'
import { ALGORITHM, basicDate, parseScope } from '../server/gateway/signing/signature.ts'
import { ResponseReader } from '../server/tools/bench/generator/response-reader.ts'
import { targetOf } from './workload.ts'

/** A cluster with this as its option `secured` accepts the keys of the benchmarks. */
export const SECURED = { credentials: fileURLToPath(new URL('credentials.yaml', import.meta.url)) }
export const NEIGHBOUR_KEY = 'neighbour'
/** This is the secret of all keys in credentials.yaml. */
const KEY = new SecretKey('bench')
const SIGNED_HEADERS = 'content-type;host;x-amz-date;x-amz-target'
const EXPECTED: Record<string, string> = { BatchWriteItem: '"UnprocessedItems":{}', GetItem: '"Item"' }

/** Another server than Tavola has keys of its own, and may serve only HTTPS. */
export type Remote = { port: number; ca?: Buffer; credentials?: { keyId: string; key: SecretKey } }

/** A number is a plain port that accepts the keys of the benchmarks. */
export type Endpoint = number | Remote

export function remoteOf(endpoint: Endpoint): Remote {
  return typeof endpoint === 'number' ? { port: endpoint } : endpoint
}

export type Request = [operation: string, body: object | string]

/** An answer other than 200. `code` is DynamoDB's name of the error, or the status if there is none. */
export class Refusal extends Error {
  readonly status: number
  readonly code: string

  constructor(status: number, body: string) {
    super(`${status}: ${body.slice(0, 500)}`)
    this.status = status
    this.code = /"__type"\s*:\s*"(?:[^"#]*#)?([^"]+)"/.exec(body)?.[1] ?? String(status)
  }
}

/** Returns a signed request, which can be sent repeatedly for 15 minutes. A string is sent as it is. */
export function encodeRequest(
  endpoint: Endpoint,
  operation: string,
  body: object | string,
  region = 'us-east-1',
  keyId = 'bench',
): Buffer {
  const { port, credentials = { keyId, key: KEY } } = remoteOf(endpoint)
  const text = typeof body === 'string' ? body : JSON.stringify(body)
  const date = basicDate(Date.now())
  const headers = {
    'content-type': 'application/x-amz-json-1.0',
    host: `127.0.0.1:${port}`,
    'x-amz-date': date,
    'x-amz-target': targetOf(operation),
  }
  const credential = `${credentials.keyId}/${date.slice(0, 8)}/${region}/dynamodb/aws4_request`
  const scope = parseScope(credential, SIGNED_HEADERS)
  const digest = quickCanonicalHash({ method: 'POST', url: '/', headers, body: text }, scope, hash('sha256', text))
  const signature = credentials.key.sign(scope, date, digest)
  const head = [
    'POST / HTTP/1.1',
    ...Object.entries(headers).map(([name, value]) => `${name}: ${value}`),
    `Authorization: ${ALGORITHM} Credential=${credential}, SignedHeaders=${SIGNED_HEADERS}, Signature=${signature}`,
    `Content-Length: ${Buffer.byteLength(text)}`,
  ]
  return Buffer.from(`${head.join('\r\n')}\r\n\r\n${text}`)
}

/** One keep-alive connection, one request at a time. It reconnects only after `Connection: close`, as SDKs do. */
export class Connection {
  readonly #remote: Remote
  #socket: Socket
  #response = new ResponseReader()
  #waiting: { resolve: (body: Buffer) => void; reject: (error: Error) => void } | undefined

  static async open(endpoint: Endpoint): Promise<Connection> {
    const connection = new Connection(remoteOf(endpoint))
    await once(connection.#socket, 'connect')
    return connection
  }

  private constructor(remote: Remote) {
    this.#remote = remote
    this.#socket = this.#connect()
  }

  #connect(): Socket {
    const { port, ca } = this.#remote
    const address = { host: '127.0.0.1', port }
    const socket = (ca ? connectTls({ ...address, ca }) : connect(address)).setNoDelay()
    const lost = (error?: Error) => {
      if (socket === this.#socket) this.#waiting?.reject(error ?? new Error('the connection was closed'))
    }
    socket.on('data', chunk => this.#receive(chunk))
    return socket.on('error', lost).on('close', () => lost())
  }

  /** The answer's body. Errors: Refusal for any answer but 200; the connection is lost. */
  send(request: Buffer): Promise<Buffer> {
    if (this.#response.isClosing) {
      this.close()
      this.#socket = this.#connect()
    }
    this.#response = new ResponseReader(Number.POSITIVE_INFINITY)
    return new Promise((resolve, reject) => {
      if (this.#socket.destroyed) return reject(new Error('the connection was closed'))
      this.#waiting = { resolve, reject }
      this.#socket.write(request)
    })
  }

  get localPort(): number | undefined {
    return this.#socket.localPort
  }

  close(): void {
    this.#waiting = undefined
    this.#response.isClosing = false
    this.#socket.destroy()
  }

  #receive(chunk: Buffer): void {
    try {
      if (!this.#response.read(chunk)) return
    } catch (error) {
      return void this.#socket.destroy(error as Error)
    }
    const body = Buffer.from(this.#response.body, 'latin1')
    if (this.#response.status === 200) this.#waiting?.resolve(body)
    else this.#waiting?.reject(new Refusal(this.#response.status, body.toString()))
  }
}

/** Runs `work` on a new connection. Errors: those of `work`; the connection is refused. */
export async function onConnection<T>(endpoint: Endpoint, work: (connection: Connection) => Promise<T>): Promise<T> {
  const connection = await Connection.open(endpoint)
  return work(connection).finally(() => connection.close())
}

/** Sends one request on a new connection. */
export function ask(endpoint: Endpoint, operation: string, body: object, keyId?: string): Promise<Buffer> {
  return onConnection(endpoint, connection =>
    connection.send(encodeRequest(endpoint, operation, body, undefined, keyId)),
  )
}

/** Returns the parsed answer to one request. */
export async function askJson(endpoint: Endpoint, operation: string, body: object, keyId?: string) {
  return JSON.parse(String(await ask(endpoint, operation, body, keyId)))
}

/** Visits the values in their order. Each connection takes the next value when it has finished the previous one. */
export async function visitAll<T>(
  endpoint: Endpoint,
  connections: number,
  values: Iterable<T>,
  visit: (connection: Connection, value: T) => Promise<unknown>,
): Promise<void> {
  const remaining = Iterator.from(values)
  const work = async (connection: Connection) => {
    for (const value of remaining) await visit(connection, value)
  }
  await Promise.all(Array.from({ length: connections }, () => onConnection(endpoint, work)))
}

/** Sends requests that prepare a measurement. Errors: a request fails, a batch is incomplete, or an item is missing. */
export function sendAll(endpoint: Endpoint, connections: number, requests: Iterable<Request>): Promise<void> {
  return visitAll(endpoint, connections, requests, async (connection, [operation, body]) => {
    const answer = await connection.send(encodeRequest(endpoint, operation, body))
    if (!answer.includes(EXPECTED[operation] ?? '')) throw new Error(`${operation} returned ${answer.subarray(0, 200)}`)
  })
}
