/** What kube-proxy does, in this process: it listens on the address of each service, and passes connections on to ready pods. */
import { connect, createServer, type Server, type Socket } from 'node:net'
import type { Service } from '../objects.ts'
import { type Family, familyOf } from './addresses.ts'
import type { Endpoints } from './endpoints.ts'

const CONNECT_MS = 3000

export class Services {
  readonly #listening = new Map<string, Server>()
  /** Set before any connection can come. */
  endpoints: Endpoints | undefined

  changed(service: Service): void {
    for (const { place, address, port, name } of listenersOf(service)) {
      if (this.#listening.has(place)) continue
      const server = createServer(socket => this.#pass(socket, service, name, familyOf(address)))
      server.on('error', error => console.error(`service ${service.metadata.name}: ${error.message}`))
      server.listen(port, address)
      this.#listening.set(place, server)
    }
  }

  gone(service: Service): void {
    for (const { place } of listenersOf(service)) {
      this.#listening.get(place)?.close()
      this.#listening.delete(place)
    }
  }

  /** Like kube-proxy, this never translates between IP families. */
  #pass(socket: Socket, { metadata }: Service, portName: string | undefined, family: Family): void {
    const targets = (this.endpoints?.ready(metadata.namespace, metadata.name) ?? [])
      .filter(({ address }) => familyOf(address) === family)
      .flatMap(({ address, ports }) =>
        ports.filter(port => (port.name ?? '') === (portName ?? '')).map(({ port }) => ({ address, port })),
      )
    const { address, port } = targets[Math.floor(Math.random() * targets.length)] ?? {}
    if (address === undefined || port === undefined) socket.resetAndDestroy()
    else join(socket, connectToPod(port, address))
  }
}

/** The client is already connected to this proxy, so its own connection timeout cannot detect a dead pod. */
function connectToPod(port: number, host: string): Socket {
  const socket = connect({ port, host, timeout: CONNECT_MS }, () => socket.setTimeout(0))
  return socket.once('timeout', () => {
    console.error(`the endpoint ${host} does not answer`)
    socket.destroy()
  })
}

function listenersOf({ spec: { clusterIPs = [], ports = [] } }: Service) {
  const tcp = ports.filter(({ protocol }) => protocol === 'TCP')
  return clusterIPs
    .filter(address => address !== 'None')
    .flatMap(address => tcp.map(({ name, port }) => ({ place: `${address}:${port}`, address, port, name })))
}

/** Bytes go both ways until either side ends or breaks. */
export function join(one: Socket, other: Socket): void {
  for (const [from, to] of [[one, other] as const, [other, one] as const]) {
    from.pipe(to)
    from.on('error', () => to.destroy())
    from.on('close', () => to.destroy())
  }
}
