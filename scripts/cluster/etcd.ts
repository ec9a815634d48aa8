/** Runs a local etcd cluster with the settings that Tavola needs. */

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { join } from 'node:path'
import { type Distance, etcdTimeouts } from '../../server/base/network/network-timeouts.ts'
import type { TlsFiles } from '../../server/main/adapters/cluster-adapters.ts'
import { Server } from './process.ts'
import { nameAt, type Zone, zoneAt } from './zone.ts'

export type EtcdOptions = Distance & {
  /** The program, see `binaries`. */
  binary: string
  folder: string
  /** The first port. Each member takes a client port and a peer port. */
  port: number
  members?: number
  quotaBytes?: number
  /** The zone of each member. */
  zones?: Zone[]
  /** One certificate for all hosts, which clients and peers must present too. `replace` and `leadFrom` lack it. */
  tls?: TlsFiles
}

/** A log entry must fit in one request. */
const MAX_REQUEST_BYTES = 16 * 1024 * 1024
const TRANSFER_MS = 5000
const TRANSFER_ATTEMPTS = 12

type Place = { name: string; client: string; peer: string; host: string; enter: string[] }
type Member = { ID: string; peerURLs: string[] }

export class EtcdCluster {
  readonly members: Server[]
  /** The client URLs. */
  readonly urls: string[]
  readonly #options: EtcdOptions
  readonly #places: Place[]

  constructor(options: EtcdOptions) {
    this.#options = options
    this.#places = Array.from({ length: options.members ?? 3 }, (_, i) => {
      const { host, enter } = zoneAt(options.zones, i)
      const origin = `${options.tls ? 'https' : 'http'}://${nameAt(options.zones, i, !!options.tls)}`
      const [client, peer] = [0, 1].map(offset => `${origin}:${options.port + 2 * i + offset}`) as [string, string]
      return { name: `etcd-${i + 1}`, client, peer, host, enter }
    })
    this.urls = this.#places.map(({ client }) => client)
    this.members = this.#places.map(place => this.#member(place, 'new'))
  }

  /** Starts all members and waits until they have a leader. */
  async start(): Promise<void> {
    await mkdir(this.#options.folder, { recursive: true })
    for (const member of this.members) member.launch()
    await Promise.all(this.members.map(member => member.serves()))
  }

  /** Replaces a stopped member with a new, empty one, as etcd requires after the loss of a disk. */
  async replace(index: number): Promise<Server> {
    const place = this.#places[index]!
    await rm(this.disk(this.members[index]!), { recursive: true, force: true })
    const { members } = (await this.#ask('member/list', {})) as { members: Member[] }
    const old = members.find(({ peerURLs }) => peerURLs.includes(place.peer))
    if (old) await this.#ask('member/remove', { ID: old.ID })
    await this.#ask('member/add', { peerURLs: [place.peer] })
    const member = this.#member(place, 'existing')
    this.members[index] = member
    await member.start()
    return member
  }

  /** Makes a member the leader. Its loss then takes longest, because a new leader renews all leases. */
  async leadFrom(index: number): Promise<void> {
    // Raft abandons a transfer to a member that lags. etcd then never answers, so the transfer is repeated.
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#transferLeadership(index, AbortSignal.timeout(TRANSFER_MS))
      } catch (error) {
        if (attempt === TRANSFER_ATTEMPTS || (error as Error).name !== 'TimeoutError') throw error
      }
    }
  }

  async #transferLeadership(index: number, signal: AbortSignal): Promise<void> {
    const { urls } = this
    const ask = async (url: string, path: string, body = {}) => {
      const options = { method: 'POST', body: JSON.stringify(body), signal }
      const response = await fetch(`${url}/v3/maintenance/${path}`, options)
      if (!response.ok) throw new Error(`etcd refuses ${path}: ${await response.text()}`)
      return (await response.json()) as { header: { member_id: string }; leader: string }
    }
    const states = await Promise.all(urls.map(url => ask(url, 'status')))
    const leader = states.findIndex(({ header, leader }) => header.member_id === leader)
    if (leader !== index) await ask(urls[leader]!, 'transfer-leadership', { targetID: states[index]!.header.member_id })
  }

  /** The folder of a member's data. */
  disk(member: Server): string {
    return join(this.#options.folder, member.name)
  }

  async stop(signal?: NodeJS.Signals): Promise<void> {
    await Promise.all(this.members.map(member => member.stop(signal)))
  }

  #member({ name, client, peer, host, enter }: Place, state: 'new' | 'existing'): Server {
    const { binary, folder, tls } = this.#options
    const { heartbeatMs, electionMs } = etcdTimeouts(this.#options)
    const own = (url: string) => `${new URL(url).protocol}//${host}:${new URL(url).port}`
    const flags = {
      name,
      'data-dir': join(folder, name),
      'listen-client-urls': own(client),
      'advertise-client-urls': client,
      'listen-peer-urls': own(peer),
      'initial-advertise-peer-urls': peer,
      'initial-cluster': this.#places.map(({ name, peer }) => `${name}=${peer}`).join(),
      'initial-cluster-state': state,
      // With these timeouts, an election is shorter than a lease.
      'heartbeat-interval': heartbeatMs,
      'election-timeout': electionMs,
      'max-request-bytes': MAX_REQUEST_BYTES,
      'max-txn-ops': 10_000,
      'quota-backend-bytes': this.#options.quotaBytes ?? 8 * 1024 ** 3,
      'auto-compaction-mode': 'revision',
      'auto-compaction-retention': 1000,
      // A member whose data differs from its peers' refuses to start.
      'feature-gates': 'InitialCorruptCheck=true',
      'log-level': 'warn',
      ...(tls && { ...tlsFlags('', tls), ...tlsFlags('peer-', tls) }),
    }
    const command = [...enter, binary, ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)]
    return new Server({ name, command, log: join(folder, `${name}.log`), ready: () => isHealthy(own(client), tls) })
  }

  /** Asks any member that answers, over etcd's HTTP gateway. */
  async #ask(path: string, body: object): Promise<unknown> {
    let failure: unknown
    // etcd refuses membership changes until its members have been connected for some seconds.
    for (let attempt = 0; attempt < 75; attempt++) {
      const url = `${this.urls[attempt % this.urls.length]}/v3/cluster/${path}`
      try {
        const options = { method: 'POST', body: JSON.stringify(body), signal: AbortSignal.timeout(3000) }
        const response = await fetch(url, options)
        if (response.ok) return await response.json()
        failure = new Error(await response.text())
      } catch (error) {
        failure = error
      }
      await new Promise(resolve => setTimeout(resolve, 200))
    }
    throw failure
  }
}

function tlsFlags(prefix: string, { ca, certificate, key }: TlsFiles): object {
  const flags = { 'cert-file': certificate, 'key-file': key, 'trusted-ca-file': ca, 'client-cert-auth': true }
  return Object.fromEntries(Object.entries(flags).map(([flag, value]) => [prefix + flag, value]))
}

/** A healthy member answers linearizable reads. */
async function isHealthy(url: string, tls?: TlsFiles): Promise<boolean> {
  const signal = AbortSignal.timeout(1000)
  if (!tls) return (await fetch(`${url}/health`, { signal })).ok
  const [ca, cert, key] = [tls.ca, tls.certificate, tls.key].map(path => readFileSync(path))
  const [response] = await once(get(`${url}/health`, { ca, cert, key, signal, agent: false }), 'response')
  return (response as IncomingMessage).resume().statusCode === 200
}
