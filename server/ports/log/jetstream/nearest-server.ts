/** Keeps a connection at the nearest NATS server, because every append to another site's costs a round trip more. */
import { jetstreamManager } from '@nats-io/jetstream'
import { type ConnectionOptions, connect, type NatsConnection, type Server } from '@nats-io/transport-node'

/** A server that answers within this time is in the same site. */
const NEAR_MS = 3
/** The fastest of several pings is not distorted by a busy moment. */
const PINGS = 3

export class NearestServer {
  readonly #servers: string[]
  readonly #options: ConnectionOptions
  /** The `host:port` that the next attempt to connect goes to. */
  #next: string | undefined

  constructor(servers: string[], options: ConnectionOptions) {
    this.#servers = servers
    this.#options = options
  }

  /** The client's `reconnectToServer`. If the chosen server fails, the client tries all in turn. */
  readonly choose = (pool: readonly Server[]): Server | null => {
    const chosen = pool.find(({ listen }) => listen === this.#next)
    this.#next = undefined
    return chosen ?? null
  }

  /** Moves the connection if another server is at most half as far away. Requests in flight time out then. */
  async approach(nats: NatsConnection): Promise<void> {
    const currentMs = await roundTripOf(nats)
    if (currentMs <= NEAR_MS) return
    const others = this.#servers.map(server => this.#measure(server, nats, currentMs / 2))
    // All measurements reject if no server is nearer.
    this.#next = await Promise.any(others).catch(() => undefined)
    if (this.#next === undefined) return
    await nats.reconnect()
    for await (const { type } of nats.status()) if (type === 'reconnect') return
  }

  /** Returns the server's `host:port`. It rejects if the server is too far away or not of use. */
  async #measure(server: string, current: NatsConnection, limitMs: number): Promise<string> {
    const probe = await connect({ ...this.#options, servers: [server], reconnect: false })
    try {
      const isOther = probe.info?.server_id !== current.info?.server_id
      if (!isOther || (await roundTripOf(probe)) > limitMs) throw new Error(`${server} is not nearer`)
      // This fails while the server is starting, or is cut off from the others.
      await jetstreamManager(probe, { timeout: this.#options.timeout, checkAPI: true })
      return probe.getServer()
    } finally {
      await probe.close()
    }
  }
}

async function roundTripOf(nats: NatsConnection): Promise<number> {
  let least = Number.POSITIVE_INFINITY
  for (let i = 0; i < PINGS && least > NEAR_MS; i++) least = Math.min(least, await nats.rtt())
  return least
}
