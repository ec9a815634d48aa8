/** Runs a local NATS cluster with the JetStream settings that Tavola needs. */

import { existsSync } from 'node:fs'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Distance } from '../../server/base/network/network-timeouts.ts'
import type { TlsFiles } from '../../server/main/adapters/cluster-adapters.ts'
import { ADDED_TAG, SET_SIZE, tagsOfSet } from '../../server/ports/log/jetstream/sets/layout.ts'
import { REMOVER } from '../../server/ports/log/jetstream/sets/membership.ts'
import { Server } from './process.ts'
import { nameAt, type Zone, zoneAt } from './zone.ts'

export type NatsOptions = Distance & {
  /** The program, see `binaries`. */
  binary: string
  folder: string
  /** The first port. Each server takes a client, a route and a monitoring port. */
  port: number
  servers?: number
  /** The number of sets of three servers, each with one server per zone. */
  perZone?: number
  /** The first port of the added sets. By default, it follows those of the first. */
  addedPort?: number
  maxPayloadMb?: number
  /** JetStream's `max_file_store`. */
  storeMb?: number
  /** JetStream's `sync_interval`: `always` or a duration. */
  sync?: string
  /** The zone of each server. */
  zones?: Zone[]
  /** One certificate for all hosts, which clients and routes must present too. */
  tls?: TlsFiles
}

type StreamDetail = { name: string; state: { last_seq: number; num_subjects: number }; cluster: { leader?: string } }

/** The default payload limit in MB. The entry of one transaction can exceed 4 MB. */
const MAX_PAYLOAD = 16
export const STORE_MB = 100 * 1024

const REMOVER_ACCOUNT = `accounts { $SYS { users: [{ user: ${REMOVER}, permissions: { publish: ["$JS.API.SERVER.REMOVE", "$JS.API.META.LEADER.STEPDOWN"], subscribe: "${REMOVER}.>" } }] } }`

export class NatsCluster {
  readonly servers: Server[] = []
  /** The client URLs. */
  readonly urls: string[] = []
  readonly #folder: string
  readonly #sync: string
  readonly #maxPayloadMb: number
  readonly #options: NatsOptions

  constructor(options: NatsOptions) {
    const { folder, servers = SET_SIZE, perZone = 1, sync = 'always', maxPayloadMb = MAX_PAYLOAD } = options
    this.#options = options
    this.#folder = folder
    this.#sync = sync
    this.#maxPayloadMb = maxPayloadMb
    for (let i = 0; i < servers * perZone; i++) this.#define(i)
  }

  /** The URLs of the monitoring ports. */
  get monitors(): string[] {
    return this.urls.map((url, i) => `http://${placeOf(url, 2, zoneAt(this.#options.zones, i).host)}`)
  }

  /** Starts all servers and waits until JetStream has a leader. */
  async start(): Promise<void> {
    // NATS deletes this folder when a server is removed.
    const next = `nats-${this.servers.length + 1}`
    if (existsSync(join(this.#folder, next, 'jetstream', '$SYS', '_js_', '_meta_')))
      throw new Error(
        `${next} is still a member of NATS: start with more servers per zone, and run \`tavola remove-nats\` first`,
      )
    await mkdir(this.#folder, { recursive: true })
    await this.#launch(this.servers)
  }

  /** Starts one more server in each zone, and returns them. */
  async addSet(): Promise<Server[]> {
    const added = Array.from({ length: SET_SIZE }, () => this.#define(this.servers.length))
    await this.#launch(added)
    return added
  }

  /** Stops the last set, which must have been removed from JetStream, and throws away its disks. */
  async dropSet(): Promise<void> {
    this.urls.splice(-SET_SIZE)
    for (const server of this.servers.splice(-SET_SIZE)) await server.stop().then(() => this.wipe(server))
    await this.#configure()
  }

  #define(i: number): Server {
    const { binary, zones, tls, port: firstPort, addedPort = firstPort + 3 * SET_SIZE } = this.#options
    const { host, enter } = zoneAt(zones, i)
    const port = i < SET_SIZE ? firstPort + 3 * i : addedPort + 3 * (i - SET_SIZE)
    const name = `nats-${i + 1}`
    const server = new Server({
      name,
      command: [...enter, binary, '--config', join(this.#folder, `${name}.conf`)],
      log: join(this.#folder, `${name}.log`),
      ready: () => isHealthy(`http://${host}:${port + 2}`),
    })
    this.urls.push(`${tls ? 'tls' : 'nats'}://${nameAt(zones, i, !!tls)}:${port}`)
    this.servers.push(server)
    return server
  }

  async #configure(): Promise<void> {
    for (const [i, { name }] of this.servers.entries())
      await writeFile(join(this.#folder, `${name}.conf`), this.#config(i))
  }

  async #launch(servers: Server[]): Promise<void> {
    await this.#configure()
    for (const server of servers) server.launch()
    await Promise.all(servers.map(server => server.serves()))
  }

  /** Throws away the disk of a server that is stopped. */
  async wipe(server: Server): Promise<void> {
    await rm(this.disk(server), { recursive: true, force: true })
  }

  /** Returns the streams as the first server knows them. */
  async streams(): Promise<StreamDetail[]> {
    const answer = await fetch(`http://${placeOf(this.urls[0]!, 2)}/jsz?accounts=true&streams=true`)
    const { account_details = [] } = (await answer.json()) as { account_details?: { stream_detail?: StreamDetail[] }[] }
    return account_details.flatMap(({ stream_detail = [] }) => stream_detail)
  }

  /** The folder of a server's data. */
  disk(server: Server): string {
    return join(this.#folder, server.name)
  }

  async stop(signal?: NodeJS.Signals): Promise<void> {
    await Promise.all(this.servers.map(server => server.stop(signal)))
  }

  #config(i: number): string {
    const { host, front } = zoneAt(this.#options.zones, i)
    const url = this.urls[i]!
    const [client, route, http] = [0, 1, 2].map(offset => placeOf(url, offset, host))
    const tls = this.#options.tls ? [tlsBlock(this.#options.tls)] : []
    const cluster = [
      ...tls,
      ...(front === host ? [] : [`advertise: "${placeOf(url, 1)}"`, 'no_advertise: true']),
      ...(this.#options.roundTripMs ? ['ping_interval: "1s"', 'ping_max: 2'] : []),
      'pool_size: 3',
    ]
    const set = Math.floor(i / SET_SIZE) + 1
    const tags = [`az:zone-${(i % SET_SIZE) + 1}`, ...(set > 1 ? [ADDED_TAG, ...tagsOfSet(set)] : [])]
    // With fewer routes than servers, empty servers could elect a leader of their own.
    const routes = this.urls.map(url => `nats://${placeOf(url, 1)}`)
    const server = this.servers[i]!
    return `
server_name: ${server.name}
server_tags: ${JSON.stringify(tags)}
listen: ${client}
http: ${http}
max_payload: ${this.#maxPayloadMb}MB
ping_interval: "5s"
${tls}
${set > 1 ? REMOVER_ACCOUNT : ''}
jetstream {
  store_dir: ${JSON.stringify(this.disk(server))}
  sync_interval: ${JSON.stringify(this.#sync)}
  unique_tag: "az:"
  max_memory_store: 256MB
  max_file_store: ${this.#options.storeMb ?? STORE_MB}MB
}
${
  this.servers.length === 1
    ? ''
    : `cluster { name: tavola, listen: ${route}, routes: ${JSON.stringify(routes)}, ${cluster.join(', ')} }`
}
`
  }
}

function tlsBlock({ ca, certificate, key }: TlsFiles): string {
  return `tls ${JSON.stringify({ ca_file: ca, cert_file: certificate, key_file: key, verify: true })}`
}

/** Returns `host:port` for a port at an offset from the client port. */
function placeOf(url: string, offset: number, host = new URL(url).hostname): string {
  return `${host}:${Number(new URL(url).port) + offset}`
}

async function isHealthy(url: string): Promise<boolean> {
  return (await fetch(`${url}/healthz`, { signal: AbortSignal.timeout(1000) })).ok
}
