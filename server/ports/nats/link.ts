/** A NATS connection that connects in the background and reconnects indefinitely. */

import { connect, type NatsConnection } from '@nats-io/transport-node'
import type { Clock } from '../../base/clock.ts'
import { natsTlsOption } from '../../base/nats-tls.ts'
import { retryUntilAborted } from '../../base/retry.ts'
import { abortedWhen } from '../../base/signal.ts'

export type NatsPlace = {
  servers: string[]
  /** Paths of PEM files. */
  tls?: { caFile: string; certFile?: string; keyFile?: string }
}

const CONNECT_TIMEOUT_MS = 5000
const RETRY_MS = 500
const OPTIONS = {
  timeout: CONNECT_TIMEOUT_MS,
  maxReconnectAttempts: -1,
  reconnectTimeWait: RETRY_MS,
  pingInterval: 2000,
  maxPingOut: 2,
  // Async traces would capture two stacks per request.
  noAsyncTraces: true,
}

export class NatsLink {
  readonly #place: NatsPlace
  readonly #clock: Clock
  readonly #opening: Promise<NatsConnection>
  #connection: NatsConnection | undefined
  #isUp = false
  #closed = false

  constructor(place: NatsPlace, clock: Clock) {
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

  /** Waits for the first connection. It rejects if the link is closed before that. */
  opened(): Promise<NatsConnection> {
    return this.#opening
  }

  async close(): Promise<void> {
    this.#closed = true
    await this.#connection?.close()
  }

  async #open(): Promise<NatsConnection> {
    const { servers, tls } = this.#place
    const policy = { pauseMs: RETRY_MS, signal: abortedWhen(() => this.#closed) }
    const options = { servers, ...natsTlsOption(servers, tls), ...OPTIONS }
    const opened = await retryUntilAborted(this.#clock, policy, () => connect(options))
    if (!opened || this.#closed) {
      await opened?.close()
      throw new Error('the connection to NATS is closed')
    }
    this.#isUp = true
    void this.#follow(opened)
    return (this.#connection = opened)
  }

  async #follow(connection: NatsConnection): Promise<void> {
    for await (const { type } of connection.status()) {
      if (type === 'disconnect') this.#isUp = false
      else if (type === 'reconnect') this.#isUp = true
    }
  }
}
