/**
 * The lines between three sites on one machine. The processes listen on one loopback address and reach each other at
 * another, where a proxy finds out which site is calling. It needs Linux, for that address and for /proc.
 */
import { readdirSync, readlinkSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import type { Socket } from 'node:net'
import type { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import type { Zone } from '../../../scripts/cluster/zone.ts'
import { type DelayProxy, Link, type Route, routeOf, startDelayProxy } from '../../../scripts/harness/delay-proxy.ts'

export const SITES = [0, 1, 2]
export const ZONE = { host: '127.0.0.1', front: '127.0.0.2', enter: [] } satisfies Zone

const DIRECT = routeOf(0)

export class Lines {
  readonly #cluster: TavolaCluster
  /** The links by the sending and the receiving site. */
  readonly #links: Link[][]
  readonly #proxies: DelayProxy[] = []

  constructor(cluster: TavolaCluster, roundTripMs: number) {
    this.#cluster = cluster
    this.#links = SITES.map(from => SITES.map(to => new Link(from === to ? 0 : roundTripMs / 2)))
  }

  /** Clients reach the API servers directly, as if each were in its server's site. */
  async open(): Promise<void> {
    for (const { role, zone, address } of this.#cluster.processes()) {
      const first = Number(new URL(address).port)
      // etcd and NATS talk to their peers on the next port.
      const ports = { server: [], storage: [first], etcd: [first, first + 1], nats: [first, first + 1] }[role]
      const route = (client: Socket) => this.#route(client, siteOf(zone))
      for (const port of ports)
        this.#proxies.push(await startDelayProxy({ listen: { host: ZONE.front, port }, target: { port }, route }))
    }
  }

  cut(from: number, to: number): void {
    this.#links[from]![to]!.cut()
  }

  heal(): void {
    for (const link of this.#links.flat()) link.heal()
  }

  async close(): Promise<void> {
    await Promise.all(this.#proxies.map(proxy => proxy.close()))
  }

  async #route(client: Socket, to: number): Promise<Route> {
    const socket = await otherEndOf(client)
    const caller = this.#cluster.processes().find(({ pid }) => pid !== undefined && owns(pid, socket))
    if (!caller && owns(process.pid, socket)) return DIRECT
    if (!caller) throw new Error('the caller is gone')
    const from = siteOf(caller.zone)
    return { out: this.#links[from]![to]!, back: this.#links[to]![from]! }
  }
}

function siteOf(zone: string): number {
  return Number(zone.at(-1)) - 1
}

/** Returns the name that the client's socket has among the open files of its process. */
async function otherEndOf({ remotePort = 0, localPort = 0 }: Socket): Promise<string> {
  const [from, to] = [remotePort, localPort].map(port => port.toString(16).toUpperCase().padStart(4, '0'))
  const established = new RegExp(`:${from} \\w+:${to} 01(?: +\\S+){5} +(\\d+)`)
  // The table is not read atomically, so a line can be missed while other sockets come and go.
  for (let attempt = 0; attempt < 3; attempt++) {
    const inode = established.exec(await readFile('/proc/net/tcp', 'latin1'))?.[1]
    if (inode) return `socket:[${inode}]`
  }
  throw new Error('the caller is gone')
}

function owns(pid: number, socket: string): boolean {
  const descriptors = unlessGone(() => readdirSync(`/proc/${pid}/fd`)) ?? []
  return descriptors.some(fd => unlessGone(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) === socket)
}

function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
