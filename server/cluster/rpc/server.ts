/** The RPC server of a storage node. */

import { once } from 'node:events'
import type { IncomingMessage, Server } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { FatalError } from '../../base/fatal-error.ts'
import { randomlyNumbered } from './chunked-responses.ts'
import { PROTOCOL, REVISION_HEADER } from './frames.ts'
import { type ConnectionLimits, LIMITS } from './limits.ts'
import { OlderCallers, type OlderCallersDeps, type Permit } from './older-callers.ts'
import { confirmPreface, type Divert, divertPrefaces } from './process-preface.ts'
import { ServerConnection, type ServerConnectionDeps } from './server-connection.ts'
import { type Tls, tlsOptions } from './tls.ts'

const KEEP_ALIVE_MS = 10_000
const DRAIN_MS = 5000
/** Failed handshakes are logged at most once in this time, because a client can repeat them endlessly. */
const LOG_INTERVAL_MS = 10_000
const REFUSED = 'refusing a process of an earlier version; it must be upgraded, unless this node cannot use etcd now'

type EndpointOptions = Omit<ServerConnectionDeps, 'limits' | 'sendings'> &
  OlderCallersDeps & {
    tls: Tls | undefined
    limits?: ConnectionLimits
  }

export type RpcServerOptions = EndpointOptions & {
  host: string
  /** 0 selects a free port. */
  port: number
  /** It is set if the node can have several processes. */
  divert?: Divert
}

export type RpcServer = {
  /** The address on which it listens, for example `http://127.0.0.1:9101`. */
  address: string
  /** How many other processes are connected. */
  connections(): number
  /** Refuses new calls and waits a few seconds for the pending ones. */
  close(): Promise<void>
}

type Endpoint = Omit<RpcServer, 'address'>

/** Errors: FatalError if it can't listen there. */
export async function startRpcServer({ host, port, divert, ...options }: RpcServerOptions): Promise<RpcServer> {
  const { server, connections, close } = createEndpoint(options)
  const silent = divert ? divertPrefaces(server, divert) : []
  await listen(server, host, port)
  const end = () => {
    for (const socket of silent) socket.destroy()
    return close()
  }
  return { address: addressOf(server, options.tls !== undefined), connections, close: end }
}

/** Creates the server of an additional process, which gets its sockets from the main process. */
export function createChildRpcServer(options: EndpointOptions): Endpoint & { accept(socket: Socket): void } {
  const { server, ...endpoint } = createEndpoint(options)
  // This event starts the timeouts for handshakes.
  server.emit('listening')
  const accept = (socket: Socket) => {
    confirmPreface(socket)
    server.emit('connection', socket)
  }
  return { ...endpoint, accept }
}

function createEndpoint({ tls, ...options }: EndpointOptions): Endpoint & { server: Server } {
  const sendings = randomlyNumbered(options.clock)
  const deps: ServerConnectionDeps = { limits: LIMITS, sendings, ...options }
  const connections = new Map<Socket, ServerConnection>()
  const olderCallers = new OlderCallers(options)
  const server = createServer(tls)
  let isClosing = false
  server.on('request', (_request, response) => {
    response.writeHead(426, { Connection: 'Upgrade', Upgrade: PROTOCOL }).end(`This is for Tavola's own processes.\n`)
  })
  server.on('upgrade', (request: IncomingMessage, duplex: Duplex, head: Buffer) => {
    const socket = duplex as Socket
    socket.on('error', error => deps.logger.debug({ err: error }, 'a connection of another process failed'))
    if (request.headers.upgrade !== PROTOCOL) return void socket.end('HTTP/1.1 426 Upgrade Required\r\n\r\n')
    // A caller that names no revision counts as the oldest.
    const revision = Number(request.headers[REVISION_HEADER] ?? 0)
    void olderCallers.admit(revision).then(permit => {
      if (permit) return accept(socket, head, permit)
      if (isLogDue()) deps.logger.warn({ peer: socket.remoteAddress, revision }, REFUSED)
      socket.end('HTTP/1.1 426 Upgrade Required\r\n\r\n')
    })
  })
  function accept(socket: Socket, head: Buffer, permit: Permit): void {
    if (socket.destroyed || isClosing) {
      permit.release()
      return void socket.destroy()
    }
    socket.setNoDelay(true)
    socket.setKeepAlive(true, KEEP_ALIVE_MS)
    socket.write(`HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${PROTOCOL}\r\n\r\n`)
    socket.once('close', () => connections.delete(socket))
    connections.set(socket, new ServerConnection(deps, socket, head, permit))
  }
  let lastLogged = Number.NEGATIVE_INFINITY
  function isLogDue(): boolean {
    if (deps.clock.monotonic() - lastLogged < LOG_INTERVAL_MS) return false
    lastLogged = deps.clock.monotonic()
    return true
  }
  server.on('tlsClientError', (error: Error, { remoteAddress: peer }: Socket) => {
    if (!isLogDue()) return
    deps.logger.error(
      { err: error, peer },
      'the TLS handshake with a client failed; check --tls-ca, --tls-cert and --tls-key on both sides',
    )
  })
  const end = async () => {
    isClosing = true
    await close(server, connections)
    sendings.closeAll()
  }
  return { server, connections: () => connections.size, close: end }
}

// An `import` of these modules would also load their lazy exports, which slows the start.
function createServer(tls: Tls | undefined): Server {
  if (!tls) return process.getBuiltinModule('node:http').createServer()
  const options = { ...tlsOptions(tls), requestCert: true, rejectUnauthorized: true }
  const server = process.getBuiltinModule('node:https').createServer(options)
  let shown = tls.certificate
  // This must run before the server's own listener, which begins the handshake.
  server.prependListener('connection', () => {
    if (shown === tls.certificate) return
    shown = tls.certificate
    server.setSecureContext(tlsOptions(tls))
  })
  return server
}

async function listen(server: Server, host: string, port: number): Promise<void> {
  try {
    await once(server.listen(port, host), 'listening')
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const lacksIpv6 = code === 'EAFNOSUPPORT' || code === 'EADDRNOTAVAIL'
    if (host === '::' && lacksIpv6) return listen(server, '0.0.0.0', port)
    throw new FatalError(`Cannot listen for other nodes on ${host} port ${port}: ${message}.`)
  }
}

function addressOf(server: Server, isSecure: boolean): string {
  const { address, family, port } = server.address() as AddressInfo
  return `${isSecure ? 'https' : 'http'}://${family === 'IPv6' ? `[${address}]` : address}:${port}`
}

async function close(server: Server, connections: Map<Socket, ServerConnection>): Promise<void> {
  const closed = new Promise<void>(resolve => server.close(() => resolve()))
  const deadline = setTimeout(() => {
    for (const socket of connections.keys()) socket.destroy()
  }, DRAIN_MS)
  await Promise.all([...connections.values()].map(connection => connection.close()))
  server.closeAllConnections()
  await closed
  clearTimeout(deadline)
}
