/**
 * A TCP proxy on loopback that behaves like a long line. It delays bytes, and each direction can be cut silently.
 *
 *     const route = routeOf(60)
 *     const proxy = await startDelayProxy({ target: { port: 8000 }, route })
 *     route.back.cut()
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

const LOOPBACK = '127.0.0.1'
/** A sender is paused while this many of its bytes are on their way. */
const WINDOW_BYTES = 4 * 1024 * 1024

/** One direction of a line. Any number of connections and proxies can share it. */
export class Link {
  readonly #delayMs: number
  /** The deliveries that wait for the end of a cut. It is undefined while the link works. */
  #held: (() => void)[] | undefined

  constructor(delayMs: number) {
    this.#delayMs = delayMs
  }

  /** Nothing arrives until `heal`, not even the end of a connection. TCP then delivers what was sent meanwhile. */
  cut(): void {
    this.#held ??= []
  }

  heal(): void {
    const held = this.#held ?? []
    this.#held = undefined
    for (const deliver of held) deliver()
  }

  /** Calls `deliver` after the delay, in the order of the calls. */
  carry(deliver: () => void): void {
    const arrive = () => (this.#held ? this.#held.push(deliver) : deliver())
    if (this.#delayMs === 0) arrive()
    else setTimeout(arrive, this.#delayMs)
  }
}

/** `out` leads from the client to the target. */
export type Route = { out: Link; back: Link }

export function routeOf(roundTripMs: number): Route {
  return { out: new Link(roundTripMs / 2), back: new Link(roundTripMs / 2) }
}

type Address = { host?: string; port: number }

export type DelayProxyOptions = {
  target: Address
  /** By default, the proxy listens on a free port of 127.0.0.1. */
  listen?: Address
  /** A function chooses the route of each connection. If it rejects, the connection is closed. */
  route: Route | ((client: Socket) => Promise<Route>)
}

export type DelayProxy = { port: number; close(): Promise<void> }

export async function startDelayProxy({ target, listen, route }: DelayProxyOptions): Promise<DelayProxy> {
  const sockets = new Set<Socket>()
  const track = (socket: Socket) => {
    sockets.add(socket)
    return socket.on('error', () => {}).once('close', () => sockets.delete(socket))
  }
  const serve = async (client: Socket) => {
    const { out, back } = typeof route === 'function' ? await route(client) : route
    // The handshake takes a round trip. What a client wrote is never sent if it gives up before that.
    const early: Buffer[] = []
    const keep = (chunk: Buffer) => early.push(chunk)
    client.on('data', keep)
    await new Promise<void>(resolve => out.carry(() => back.carry(resolve)))
    if (!client.writable) return
    const server = track(connect({ host: LOOPBACK, ...target, noDelay: true }))
    client.off('data', keep)
    forward(client, server, out, early)
    forward(server, client, back, [])
  }
  const listener = createServer({ noDelay: true }, client => void serve(track(client)).catch(() => client.destroy()))
  await once(listener.listen(listen?.port ?? 0, listen?.host ?? LOOPBACK), 'listening')
  const close = async () => {
    listener.close()
    for (const socket of sockets) socket.destroy()
    await once(listener, 'close')
  }
  return { port: (listener.address() as AddressInfo).port, close }
}

function forward(from: Socket, to: Socket, link: Link, early: Buffer[]): void {
  let bytes = 0
  const send = (chunk: Buffer) => {
    bytes += chunk.length
    if (bytes > WINDOW_BYTES) from.pause()
    const written = () => {
      bytes -= chunk.length
      if (bytes <= WINDOW_BYTES) from.resume()
    }
    link.carry(() => (to.writable ? to.write(chunk, written) : written()))
  }
  for (const chunk of early) send(chunk)
  from.on('data', send)
  from.once('close', () => link.carry(() => to.destroySoon()))
}
