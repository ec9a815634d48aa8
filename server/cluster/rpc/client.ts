/** Keeps one connection to each storage node. It is opened on first use and again after it was lost. */

import type { ClientRequest, IncomingMessage, RequestOptions } from 'node:http'
import { isIP, type Socket } from 'node:net'
import type { PeerCertificate } from 'node:tls'
import type { Logger } from '../../base/logger.ts'
import { networkTimeouts } from '../../base/network/network-timeouts.ts'
import { PROTOCOL as REVISION } from '../state/protocol.ts'
import { Connection, type ConnectionDeps } from './connection.ts'
import { PROTOCOL, REVISION_HEADER } from './frames.ts'
import { type ConnectionLimits, LIMITS } from './limits.ts'
import type { Method } from './method.ts'
import { connectToNode, connectToProcess } from './process-preface.ts'
import { checkIdentity, type Tls, tlsOptions } from './tls.ts'

const KEEP_ALIVE_MS = 10_000
/** A node counts as slow for this long after a failed attempt to connect. */
const DOWN_MS = 1000
/** After a failed attempt to connect, calls fail for this long without a new attempt. */
const RECONNECT_MS = 100

export type RpcClientOptions = Omit<ConnectionDeps, 'limits'> & {
  tls: Tls | undefined
  logger: Logger
  limits?: ConnectionLimits
}

/** Carries a call to another process. */
export type RpcCaller = Pick<RpcClient, 'ask' | 'isSlow'> & Partial<Pick<RpcClient, 'suspect' | 'lastAnswering'>>

export class RpcClient {
  lastAnswering: Connection | undefined
  readonly #deps: ConnectionDeps & { tls: Tls | undefined; logger: Logger }
  readonly #connections = new Map<string, Connection>()
  /** The time of the last failed attempt, by address. */
  readonly #unreachable = new Map<string, number>()
  /** The addresses for which a certificate error has been logged. */
  readonly #distrusted = new Set<string>()
  /** A node also counts as slow if it has been silent for this long while calls wait. */
  readonly #slowMs: number
  #closed = false

  constructor({ limits, roundTripMs, ...options }: RpcClientOptions) {
    const { slowNodeMs, nodeCallMs } = networkTimeouts({ roundTripMs })
    const onAnswer = (connection: Connection) => void (this.lastAnswering = connection)
    this.#deps = { ...options, roundTripMs, onAnswer, limits: limits ?? { ...LIMITS, callMs: nodeCallMs } }
    this.#slowMs = slowNodeMs
  }

  /** The number of calls without an answer. */
  get calls(): number {
    let sum = 0
    for (const { calls } of this.#connections.values()) sum += calls
    return sum
  }

  /** Tells whether another replica should be preferred. */
  isSlow(address: string): boolean {
    if (this.#unreachable.size > 0 && this.#failedWithin(address, DOWN_MS)) return true
    return (this.#connections.get(address)?.silence ?? 0) > this.#slowMs
  }

  /** See `Connection.ask`. The address is `http://host:port`, `https://host:port` or a `processAddress`. */
  ask<A, R>(address: string, method: Method<A, R>, partition: string, request: A): Promise<R> {
    let connection = this.#connections.get(address)
    if (!connection || connection.closed) connection = this.#connect(address)
    return connection.ask(method, partition, request)
  }

  /** Calls `Connection.suspect` for all processes of the node at this address. */
  suspect(address: string): void {
    for (const [each, connection] of this.#connections)
      if (each === address || each.startsWith(`${address}/`)) connection.suspect()
  }

  /** Fails the pending calls and all later ones. */
  close(): void {
    this.#closed = true
    for (const connection of this.#connections.values()) connection.close('this process is closing')
  }

  /** An unreachable node is routine. A certificate problem needs manual action, so it is logged once as an error. */
  #logFailure(address: string, error: Error): void {
    const { logger } = this.#deps
    const isTrust = address.startsWith('https:') && isTrustFailure(error)
    if (isTrust && !this.#distrusted.has(address)) {
      this.#distrusted.add(address)
      logger.error(
        { err: error, address },
        'the TLS handshake with a storage node failed; check --tls-ca, --tls-cert and --tls-key on both sides',
      )
    } else logger.debug({ err: error, address }, 'another process cannot be reached')
  }

  #failedWithin(address: string, ms: number): boolean {
    return this.#deps.clock.monotonic() - (this.#unreachable.get(address) ?? Number.NEGATIVE_INFINITY) < ms
  }

  #connect(address: string): Connection {
    const { clock, limits } = this.#deps
    const connection = new Connection(this.#deps, address)
    if (this.#closed || this.#failedWithin(address, RECONNECT_MS)) {
      connection.close('it could not be reached just now')
      return connection
    }
    this.#connections.set(address, connection)
    const failed = (error: Error) => {
      this.#logFailure(address, error)
      this.#unreachable.set(address, clock.monotonic())
      connection.close(error.message)
    }
    let tcp: Socket
    const request = upgrade(new URL(address), this.#deps.tls, limits.connectMs, socket => (tcp = socket))
    const cancel = clock.after(limits.connectMs, () => request.destroy(new Error('it does not answer')))
    request.once('upgrade', (_response: IncomingMessage, socket: Socket, head: Buffer) => {
      cancel()
      this.#unreachable.delete(address)
      this.#distrusted.delete(address)
      socket.setNoDelay(true)
      socket.setKeepAlive(true, KEEP_ALIVE_MS)
      connection.open(socket, head, () => tcp.resetAndDestroy())
      // This measures the round trip before the connection has any load.
      void connection.probe()
    })
    request.once('response', response => {
      cancel()
      response.destroy()
      failed(new Error(`it answers ${response.statusCode}, and is no storage node of this version of Tavola`))
    })
    request.on('error', error => {
      cancel()
      failed(error)
    })
    request.end()
    return connection
  }
}

function isTrustFailure({ code = '', message }: NodeJS.ErrnoException): boolean {
  return /CERT|TLS|SSL|SIGNATURE|ISSUER|EPROTO/.test(code) || /alert|certificate/i.test(message)
}

/** `onSocket` gets the TCP socket, which lies below that of TLS. */
function upgrade(url: URL, tls: Tls | undefined, connectMs: number, onSocket: (tcp: Socket) => void): ClientRequest {
  const isSecure = url.protocol === 'https:'
  const secured = tls && {
    ...tlsOptions(tls),
    checkServerIdentity: (host: string, peer: PeerCertificate) => checkIdentity(tls, host, peer),
  }
  const wrap = (socket: Socket, host: string) => {
    onSocket(socket)
    const servername = isIP(host) ? undefined : host
    return isSecure ? process.getBuiltinModule('node:tls').connect({ ...secured, socket, host, servername }) : socket
  }
  const createConnection: RequestOptions['createConnection'] = ({ host }, done) =>
    url.pathname === '/'
      ? wrap(connectToNode(url), host!)
      : void connectToProcess(url, connectMs, (error, socket) => done(error, error ? socket : wrap(socket, host!)))
  const headers = { Connection: 'Upgrade', Upgrade: PROTOCOL, [REVISION_HEADER]: REVISION }
  const options = { headers, createConnection }
  return (isSecure ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http')).request(
    url,
    options,
  )
}
