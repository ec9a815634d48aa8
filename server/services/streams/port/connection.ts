/** The life of one connection: its login, the pings, and the repeated check of its key. */
import type { Socket } from 'node:net'
import type { Logger } from '../../../base/logger.ts'
import { DynamoError } from '../../../data/model/errors.ts'
import { Access, type AccessDeps, Denial } from './access.ts'
import type { Account } from './account.ts'
import { ProtocolError, Refusal } from './core/errors.ts'
import { parseObject } from './core/fields.ts'
import { CONNECTION } from './core/limits.ts'
import type { Frame } from './core/parser.ts'
import type { AccountCounts } from './metrics.ts'
import { Session } from './session.ts'
import { Wire } from './wire.ts'

export type ConnectionDeps = AccessDeps & {
  logger: Logger
  /** Counts the connection for its account from now on. Errors: Refusal, if the account has too many. */
  join(account: string): { account: Account; counts: AccountCounts }
  /** The connection has written, so the unread data may have grown. */
  written(): void
  /** The socket has closed, and the client's last acknowledgements are handled. */
  finished(): void
}

const [OK, PING, PONG] = ['+OK', 'PING', 'PONG'].map(op => Buffer.from(`${op}\r\n`)) as [Buffer, Buffer, Buffer]

export class Connection {
  readonly wire: Wire
  readonly #deps: ConnectionDeps
  readonly #socket: Socket
  #joined: { session: Session; account: Account } | undefined
  #isVerbose = false
  #heardAt: number
  #pingedAt = 0

  constructor(deps: ConnectionDeps, socket: Socket) {
    this.#deps = deps
    this.#socket = socket
    this.#heardAt = deps.clock.monotonic()
    this.wire = new Wire(socket, deps.clock, {
      received: bytes => this.#received(bytes),
      frame: frame => this.#handle(frame),
      failed: error => this.#fail(error),
      written: deps.written,
      finished: deps.finished,
    })
    socket.once('close', () => this.#joined?.session.stop())
  }

  /**
   * Pings a quiet client, closes a silent connection, and checks the key again. It is called every second after the
   * login.
   */
  check(): void {
    const { clock, metadata } = this.#deps
    const now = clock.monotonic()
    if (metadata.isLost?.() || now - this.#heardAt > CONNECTION.silentMs) this.close()
    if (now - Math.max(this.#heardAt, this.#pingedAt) > CONNECTION.pingAfterMs) {
      this.#pingedAt = now
      this.wire.send(PING)
    }
    try {
      this.#joined?.session.renew()
    } catch (error) {
      this.#fail(error as Error)
    }
  }

  /** Closes the connection. The client connects again, and then repeats its pulls. */
  close(): void {
    this.#joined?.session.stop('409 Server Shutdown')
    this.#joined = undefined
    this.wire.end()
  }

  /** Closes the connection because the server stops. The acknowledgements that have arrived wait no longer. */
  shutDown(): void {
    try {
      for (const frame of this.wire.rest()) this.#handleLast(frame)
    } catch (error) {
      this.#fail(error as Error)
    }
    this.close()
  }

  /** Only an acknowledgement is of use when the client can get no answer. */
  #handleLast(frame: Frame): void {
    if (frame.op === 'PUB' && frame.subject.startsWith('$JS.ACK.')) this.#joined?.session.handle(frame)
  }

  #received(bytes: number): void {
    this.#heardAt = this.#deps.clock.monotonic()
    // Even a chunk of one byte costs a system call.
    this.wire.pause(this.#joined?.account.received(0.1, bytes) ?? 0)
  }

  #handle(frame: Frame): void {
    const joined = this.#joined
    this.wire.pause(joined?.account.received(1, 0) ?? 0)
    // A server on an emptied etcd knows no key. It closes the connection instead of refusing the login, because a
    // refused client would give up.
    if (this.#deps.metadata.isLost?.()) this.close()
    else if (this.wire.isClosed) this.#handleLast(frame)
    else if (!joined) this.#logIn(frame)
    else if (frame.op === 'CONNECT') throw new ProtocolError('Parser Error: the client has already logged in')
    else if (frame.op === 'PING') this.wire.send(PONG)
    else if (frame.op === 'SUB' || frame.op === 'UNSUB' || frame.op === 'PUB') {
      if (this.#isVerbose) this.wire.send(OK)
      joined.session.handle(frame)
    }
  }

  #logIn(frame: Frame): void {
    const deps = this.#deps
    if (frame.op !== 'CONNECT') throw new ProtocolError('Authorization Violation: the first frame must be CONNECT')
    const { user, pass, verbose, headers } = parseObject(frame.json)
    const access = new Access(deps, {
      user: typeof user === 'string' ? user : undefined,
      password: typeof pass === 'string' ? pass : undefined,
      sourceIp: (this.#socket.remoteAddress ?? '').replace(/^::ffff:/, ''),
      isSecure: 'encrypted' in this.#socket,
    })
    try {
      const { account, counts } = deps.join(access.account)
      const session = new Session({ ...deps, access, account, counts, wire: this.wire, hasHeaders: headers === true })
      this.#joined = { session, account }
    } catch (error) {
      if (error instanceof Refusal) access.auditRefusal('Connect', '*', error.message)
      throw error
    }
    this.#isVerbose = verbose === true
    if (this.#isVerbose) this.wire.send(OK)
  }

  #fail(error: Error): void {
    this.#joined?.session.stop()
    this.#joined = undefined
    if (error instanceof DynamoError || error instanceof Denial)
      this.wire.end(`Authorization Violation: ${error.message}`)
    else if (error instanceof ProtocolError || error instanceof Refusal) this.wire.end(error.message)
    else {
      this.#deps.logger.error({ err: error }, 'a connection of the NATS port has failed')
      this.wire.end()
    }
  }
}
