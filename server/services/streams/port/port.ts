/** The port on which teams read their changes with a NATS client. It accepts connections, and groups them by account. */
import { createServer, type Socket } from 'node:net'
import { createServer as createTlsServer, type Server as TlsServer } from 'node:tls'
import { Periodic } from '../../../base/async/periodic.ts'
import type { Logger } from '../../../base/logger.ts'
import { bind, type HttpsOptions, watchCertificate } from '../../../gateway/http/listener.ts'
import type { NatsPlace } from '../../../ports/nats/link.ts'
import type { AccessDeps } from './access.ts'
import { Account, type Quotas } from './account.ts'
import { Connection } from './connection.ts'
import { Refusal } from './core/errors.ts'
import { ACCOUNT, CONNECTION, GUESTS, UNREAD_BYTES } from './core/limits.ts'
import { Guests } from './guests.ts'
import type { AccountCounts, PortCounts } from './metrics.ts'
import { Upstream } from './upstream.ts'

export type PortDeps = AccessDeps & { logger: Logger }
export type PortSettings = HttpsOptions & Partial<Quotas> & { host: string; port: number; nats: NatsPlace }

type Team = { account: Account; counts: AccountCounts; connections: Set<Connection>; leftAt: number }

const CHECK_MS = 1000
/** An account's limits outlast its connections by this long, so that connecting again gains nothing. */
const LINGER_MS = 60_000
/** Clients choose their requests by the version. This is the oldest NATS on which Tavola publishes. */
const VERSION = '2.12.3'

export class ChangesPort {
  readonly #deps: PortDeps
  readonly #settings: PortSettings
  readonly #listener = createServer({ pauseOnConnect: true }, socket => this.#accept(socket))
  readonly #guests: Guests
  readonly #teams = new Map<string, Team>()
  readonly #counts = new Map<string, AccountCounts>()
  /** The connections whose clients have not read everything. */
  readonly #behind = new Map<Connection, Team>()
  readonly #checks: Periodic
  readonly #id: string
  #tls: TlsServer | undefined
  #unwatch: (() => void) | undefined

  constructor(deps: PortDeps, settings: PortSettings) {
    this.#deps = deps
    this.#settings = settings
    this.#guests = new Guests(deps.clock)
    this.#checks = new Periodic(deps.clock, CHECK_MS, () => this.#check())
    this.#id = deps.random.uuid()
  }

  get counts(): PortCounts {
    return { accounts: this.#counts, droppedGuests: this.#guests.dropped }
  }

  /** Errors: FatalError. */
  async start(): Promise<void> {
    const { logger } = this.#deps
    this.#unwatch = await watchCertificate({ ...this.#settings, logger }, ({ cert, key, clientCa }) => {
      const clients = { ca: clientCa, requestCert: clientCa !== undefined, rejectUnauthorized: true }
      this.#tls = createTlsServer({ cert, key, ...clients, handshakeTimeout: GUESTS.loginMs }, socket =>
        this.#serve(socket),
      )
      this.#tls.on('tlsClientError', (err, socket) => {
        logger.debug({ err }, 'a TLS handshake at the NATS port has failed')
        socket.destroy()
      })
    })
    await bind(this.#listener, this.#settings.host, this.#settings.port, '--changes-port')
    this.#listener.on('error', err => logger.warn({ err }, 'the NATS port cannot accept a connection'))
    this.#checks.start()
  }

  async stop(): Promise<void> {
    this.#checks.stop()
    this.#unwatch?.()
    this.#listener.close()
    this.#guests.closeAll()
    const connections = [...this.#teams.values()].flatMap(team => [...team.connections])
    for (const connection of connections) connection.shutDown()
    await Promise.all([...this.#teams.values()].map(team => this.#remove(team)))
    for (const { wire } of connections) wire.destroy()
  }

  /** A NATS client reads the server's `INFO` in clear text, and then begins TLS. */
  #accept(socket: Socket): void {
    socket.setNoDelay(true).on('error', ignore)
    if (!this.#guests.admit(socket)) return
    const info = {
      ...{ server_id: this.#id, server_name: 'tavola', version: VERSION, proto: 1, go: '', host: '', port: 0 },
      ...{ headers: true, jetstream: true, max_payload: CONNECTION.payloadBytes },
      auth_required: this.#deps.access.mode !== 'open',
      tls_required: this.#tls !== undefined,
      tls_verify: this.#settings.httpsClientCa !== undefined,
    }
    socket.write(`INFO ${JSON.stringify(info)}\r\n`, error => {
      if (error) return
      if (this.#tls) this.#tls.emit('connection', socket)
      else this.#serve(socket)
    })
  }

  #serve(socket: Socket): void {
    let team: Team | undefined
    const join = (account: string) => (team = this.#join(account, connection, socket))
    const written = () => team && this.#written(connection, team)
    const finished = () => team && this.#leave(connection, team)
    const connection: Connection = new Connection({ ...this.#deps, join, written, finished }, socket)
    socket.on('error', ignore).resume()
  }

  #join(id: string, connection: Connection, socket: Socket): Team {
    const team = this.#teams.get(id) ?? this.#newTeam(id)
    const { connections, counts } = team
    if (connections.size >= ACCOUNT.connections) {
      counts.refusals.limit += 1
      throw new Refusal(429, `maximum account active connections exceeded: the limit is ${ACCOUNT.connections}`)
    }
    this.#guests.release(socket)
    counts.connections = connections.add(connection).size
    return team
  }

  #leave(connection: Connection, team: Team): void {
    this.#behind.delete(connection)
    team.connections.delete(connection)
    team.counts.connections = team.connections.size
    team.leftAt = this.#deps.clock.monotonic()
  }

  #newTeam(id: string): Team {
    const { changesPerSecond = ACCOUNT.changesPerSecond, consumers = ACCOUNT.consumers, nats } = this.#settings
    const account = new Account(this.#deps.clock, id, new Upstream(this.#deps, nats), { changesPerSecond, consumers })
    const counts = this.#counts.get(id) ?? { connections: 0, changes: 0, refusals: { request: 0, limit: 0, unread: 0 } }
    const team = { account, counts, connections: new Set<Connection>(), leftAt: 0 }
    this.#counts.set(id, counts)
    this.#teams.set(id, team)
    return team
  }

  /** Above a limit, the client with the most unread data is disconnected. NATS delivers its changes again. */
  #written(connection: Connection, team: Team): void {
    if (connection.wire.unreadBytes === 0) return
    this.#behind.set(connection, team)
    this.#limitUnread([...team.connections], ACCOUNT.unreadBytes)
    this.#limitUnread([...this.#behind.keys()], UNREAD_BYTES)
  }

  #limitUnread(connections: Connection[], limit: number): void {
    if (connections.reduce((sum, { wire }) => sum + wire.unreadBytes, 0) <= limit) return
    this.#dropUnread(connections.reduce((a, b) => (b.wire.unreadBytes > a.wire.unreadBytes ? b : a)))
    this.#limitUnread(connections, limit)
  }

  #dropUnread(connection: Connection): void {
    const { account, counts } = this.#behind.get(connection)!
    counts.refusals.unread += 1
    this.#deps.logger.info(
      { account: account.id },
      'a client of the NATS port is disconnected because it does not read',
    )
    connection.wire.destroy()
  }

  #check(): void {
    for (const connection of this.#behind.keys()) {
      if (connection.wire.stalledMs > CONNECTION.stalledMs) this.#dropUnread(connection)
      if (connection.wire.unreadBytes === 0) this.#behind.delete(connection)
    }
    for (const team of this.#teams.values()) {
      for (const connection of team.connections) connection.check()
      if (team.connections.size === 0 && this.#deps.clock.monotonic() - team.leftAt > LINGER_MS) void this.#remove(team)
    }
  }

  async #remove({ account }: Team): Promise<void> {
    this.#teams.delete(account.id)
    await account.acknowledgements.flush()
    await account.upstream
      .close()
      .catch(err => this.#deps.logger.debug({ err }, 'the last acknowledgements may not have reached NATS'))
  }
}

/** A socket's error is followed by its `close`, and concerns only its client. */
function ignore(): void {}
