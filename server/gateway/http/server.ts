/** The HTTP server owns the connections: it accepts them, terminates TLS, enforces time-outs and drains. */
import { createServer as createNetServer, type Server, type Socket } from 'node:net'
import { Periodic } from '../../base/async/periodic.ts'
import { systemClock } from '../../base/clock.ts'
import { type AgeClock, ConnectionAge } from './connection-age.ts'
import type { KoaServer } from './koa-server.ts'
import { LeanConnection, type LeanDeps } from './lean/connection.ts'
import { RunQueue } from './lean/run-queue.ts'
import { TIMEOUTS, type Timeouts } from './limits.ts'
import type { App } from './message.ts'

/** All values are PEM. With `clientCa`, every client must present a certificate that this authority has signed. */
export type HttpsSettings = { cert: string | Buffer; key: string | Buffer; clientCa?: string | Buffer }

/** With `httpsPort`, only connections to that port and to `consolePort` use TLS. */
export type ServerOptions = {
  https?: HttpsSettings
  httpsPort?: number
  consolePort?: number
  timeouts?: Partial<Timeouts>
  /** This clock measures the age of connections. */
  ageClock?: AgeClock
}

/** While the server drains, it looks for idle connections this often. */
const DRAIN_INTERVAL_MS = 25

export function createServer(app: App, options: ServerOptions = {}): HttpServer {
  return new HttpServer(app, options)
}

export class HttpServer {
  /** The listening socket. A server that only gets connections through `accept` does not use it. */
  readonly node: Server
  /** Sees each accepted socket before anything is read from it. It returns true if it has taken the socket. */
  divert: ((socket: Socket) => boolean) | undefined
  /** It is called when the server begins to close. */
  onClose: (() => void) | undefined
  readonly #tlsPorts: (number | undefined)[] | undefined
  readonly #app: App
  readonly #timeouts: Timeouts
  readonly #ageClock: AgeClock
  readonly #leanDeps: LeanDeps | undefined
  readonly #sockets = new Set<Socket>()
  readonly #lean = new Map<Socket, LeanConnection>()
  readonly #sweeper: Periodic
  #koa: KoaServer | undefined
  #tls: Server | undefined
  #toShed = 0
  #drained: PromiseWithResolvers<void> | undefined

  constructor(app: App, { https, httpsPort, consolePort, timeouts, ageClock = systemClock }: ServerOptions) {
    const queue = new RunQueue()
    this.#app = app
    this.#tlsPorts = httpsPort === undefined ? undefined : [httpsPort, consolePort]
    this.#timeouts = { ...TIMEOUTS, ...timeouts }
    this.#ageClock = ageClock
    this.#leanDeps = app.api && {
      api: app.api,
      now: app.now ?? Date.now,
      queue,
      timeouts: this.#timeouts,
      closesNext: () => this.#closesNext(),
      handOver: (socket, age) => this.#handOver(socket, age),
      onError: error => app.onError?.(error),
    }
    const interval = () => (this.#drained ? DRAIN_INTERVAL_MS : this.#timeouts.connectionsCheckingInterval)
    this.#sweeper = new Periodic(systemClock, interval, () => this.#sweep())
    this.node = createNetServer({ pauseOnConnect: true }, socket => {
      queue.connectionAccepted()
      if (!this.divert?.(socket)) this.accept(socket)
    })
    if (https) this.setHttps(https)
  }

  get scheme(): 'http' | 'https' {
    return this.#tls && this.#tlsPorts === undefined ? 'https' : 'http'
  }

  /** Serves a socket from which nothing has been read. */
  accept(socket: Socket): void {
    if (socket.destroyed) return
    this.#sockets.add(socket)
    this.#sweeper.start()
    const tls = this.#tlsPorts === undefined || this.#tlsPorts.includes(socket.localPort) ? this.#tls : undefined
    socket.allowHalfOpen = tls === undefined
    socket.setNoDelay(true).on('error', ignore)
    socket.once('close', () => {
      this.#sockets.delete(socket)
      if (this.#sockets.size > 0) return
      this.#sweeper.stop()
      this.#drained?.resolve()
    })
    if (tls) tls.emit('connection', socket)
    else this.#serve(socket)
  }

  /** Sets the certificates for new connections. Errors: they cannot be used; the previous ones then stay. */
  setHttps({ cert, key, clientCa }: HttpsSettings): void {
    const clients = { ca: clientCa, requestCert: clientCa !== undefined, rejectUnauthorized: true }
    const protocol = { ALPNProtocols: ['http/1.1'], handshakeTimeout: this.#timeouts.headersTimeout }
    this.#tls = process
      .getBuiltinModule('node:tls')
      .createServer({ cert, key, ...clients, ...protocol }, socket => this.#serve(socket.on('error', ignore)))
      .on('tlsClientError', (error, socket) => {
        this.#app.onError?.(error)
        socket.destroy()
      })
  }

  /** Makes the next `count` responses close their connections, so that those clients connect again. */
  shed(count: number): void {
    this.#toShed = count
  }

  /** Returns the number of open connections. */
  async connections(): Promise<number> {
    return this.#sockets.size
  }

  /**
   * Stops accepting, lets requests in flight finish and closes idle connections. After `timeoutMs` it closes all.
   * It resolves once no connection is left.
   */
  async close(timeoutMs = 10_000): Promise<void> {
    this.#drained ??= Promise.withResolvers()
    this.node.close()
    this.onClose?.()
    this.#sweeper.runAfter(0)
    const deadline = setTimeout(() => {
      for (const socket of this.#sockets) socket.destroy()
    }, timeoutMs)
    if (this.#sockets.size > 0) await this.#drained.promise
    clearTimeout(deadline)
    this.#koa?.stop()
  }

  #serve(socket: Socket): void {
    socket.allowHalfOpen = true
    const age = new ConnectionAge(this.#ageClock)
    if (this.#leanDeps) {
      this.#lean.set(socket, new LeanConnection(socket, age, this.#leanDeps))
      socket.once('close', () => this.#lean.delete(socket))
    } else this.#handOver(socket, age)
  }

  #handOver(socket: Socket, age: ConnectionAge): void {
    this.#lean.delete(socket)
    if (this.#koa) this.#koa.serve(socket, age)
    else void this.#loadKoaFor(socket, age)
  }

  async #loadKoaFor(socket: Socket, age: ConnectionAge): Promise<void> {
    try {
      const { KoaServer } = await import('./koa-server.ts')
      this.#koa ??= new KoaServer(this.#app, this.#timeouts, () => this.#closesNext())
      this.#koa.serve(socket, age)
    } catch (error) {
      this.#app.onError?.(error as Error)
      socket.destroy()
    }
  }

  #closesNext(): boolean {
    if (this.#toShed <= 0) return this.#drained !== undefined
    this.#toShed -= 1
    return true
  }

  #sweep(): void {
    const now = performance.now()
    const isDraining = this.#drained !== undefined
    for (const connection of this.#lean.values()) connection.expire(now, isDraining)
    if (isDraining) this.#koa?.closeIdleConnections()
  }
}

/** A socket error is followed by `close`, which does the cleanup. */
function ignore(): void {}
