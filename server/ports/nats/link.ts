/** A NATS connection that connects in the background and reconnects indefinitely. */

import { readFileSync } from 'node:fs'
import { getCACertificates } from 'node:tls'
import { type Authenticator, connect, credsAuthenticator, type NatsConnection } from '@nats-io/transport-node'
import { retryUntilAborted } from '../../base/async/retry.ts'
import { abortedWhen } from '../../base/async/signal.ts'
import type { Clock } from '../../base/clock.ts'
import { natsTlsOption } from '../../base/network/nats-tls.ts'

export type NatsPlace = {
  servers: string[]
  /** Paths of PEM files. */
  tls?: { caFile: string; certFile?: string; keyFile?: string }
  /** With a login, the authorities of the system are trusted too, unless `tls` has only a `caFile`. */
  login?: NatsLogin
}

/** The files are read for each attempt to connect, so they can be renewed. */
export type NatsLogin =
  | { user: string; password: string }
  | { user: string; passwordFile: string }
  | { credentialsFile: string }

const CONNECT_TIMEOUT_MS = 5000
const RETRY_MS = 500
const OPTIONS = {
  timeout: CONNECT_TIMEOUT_MS,
  maxReconnectAttempts: -1,
  reconnectTimeWait: RETRY_MS,
  pingInterval: 2000,
  maxPingOut: 2,
  // The client keeps trying after a refused login, because the server and the files do not get a new password at the
  // same moment.
  ignoreAuthErrorAbort: true,
  // Async traces would capture two stacks per request.
  noAsyncTraces: true,
}

export class NatsLink {
  readonly #place: NatsPlace
  readonly #clock: Clock
  readonly #opening: Promise<NatsConnection>
  readonly #onFailure: (error: Error) => void
  #failure: Error | undefined
  #connection: NatsConnection | undefined
  #isUp = false
  #closed = false

  /** `onFailure` gets the reason why the link cannot connect, whenever that reason changes. */
  constructor(place: NatsPlace, clock: Clock, onFailure: (error: Error) => void = () => {}) {
    this.#onFailure = onFailure
    this.#place = place
    this.#clock = clock
    this.#opening = this.#open()
    // It rejects only after `close`, and callers of `opened` still get that error.
    this.#opening.catch(() => {})
  }

  /** The connection is undefined until it has been established once. */
  get connection(): NatsConnection | undefined {
    return this.#connection
  }

  get isUp(): boolean {
    return this.#isUp
  }

  /** The latest error since the link was last up. */
  get failure(): Error | undefined {
    return this.#failure
  }

  /** Waits for the first connection. It rejects if the link is closed before that. */
  opened(): Promise<NatsConnection> {
    return this.#opening
  }

  async close(): Promise<void> {
    this.#closed = true
    await this.#connection?.close()
  }

  async #open(): Promise<NatsConnection> {
    const onError = (error: Error) => this.#failed(error)
    const policy = { pauseMs: RETRY_MS, signal: abortedWhen(() => this.#closed), onError }
    const opened = await retryUntilAborted(this.#clock, policy, () => connect(optionsOf(this.#place)))
    if (!opened || this.#closed) {
      await opened?.close()
      throw new Error('the connection to NATS is closed')
    }
    this.#isUp = true
    this.#failure = undefined
    void this.#follow(opened)
    return (this.#connection = opened)
  }

  async #follow(connection: NatsConnection): Promise<void> {
    for await (const status of connection.status()) {
      if (status.type === 'disconnect') this.#isUp = false
      else if (status.type === 'error') this.#failed(status.error)
      else if (status.type === 'reconnect') {
        this.#isUp = true
        this.#failure = undefined
      }
    }
  }

  #failed(error: Error): void {
    if (error.message !== this.#failure?.message) this.#onFailure(error)
    this.#failure = error
  }
}

function optionsOf({ servers, tls, login }: NatsPlace) {
  if (!login) return { servers, ...natsTlsOption(servers, tls), ...OPTIONS }
  const { caFile, ...identity } = tls ?? {}
  const both = tls?.certFile && { ...identity, ca: [...getCACertificates(), readFileSync(caFile!, 'utf8')].join('\n') }
  return { servers, ...natsTlsOption(servers, both || tls), authenticator: authenticatorOf(login), ...OPTIONS }
}

function authenticatorOf(login: NatsLogin): Authenticator {
  if ('credentialsFile' in login) return credsAuthenticator(() => readFileSync(login.credentialsFile))
  const read = () =>
    'password' in login ? login.password : readFileSync(login.passwordFile, 'utf8').replace(/\r?\n$/, '')
  return () => ({ user: login.user, pass: read() })
}
