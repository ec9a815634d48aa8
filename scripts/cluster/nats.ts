/** Runs a local NATS cluster with the JetStream settings that Tavola needs. */

import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Distance } from '../../server/base/network-timeouts.ts'
import type { TlsFiles } from '../../server/main/adapters/cluster-adapters.ts'
import { Server } from './process.ts'
import { type Zone, zoneAt } from './zone.ts'

export type NatsOptions = Distance & {
  /** The program, see `binaries`. */
  binary: string
  folder: string
  /** The first port. Each server takes a client, a route and a monitoring port. */
  port: number
  servers?: number
  maxPayloadMb?: number
  /** JetStream's `max_file_store`. */
  storeMb?: number
  /** JetStream's `sync_interval`: `always` or a duration. */
  sync?: string
  /** The zone of each server. */
  zones?: Zone[]
  /** One certificate for localhost, which clients and routes must present too. */
  tls?: TlsFiles
}

type StreamDetail = { name: string; state: { last_seq: number; num_subjects: number }; cluster: { leader?: string } }

/** The default payload limit in MB. The entry of one transaction can exceed 4 MB. */
const MAX_PAYLOAD = 16
export const STORE_MB = 100 * 1024

export class NatsCluster {
  readonly servers: Server[]
  /** The client URLs. */
  readonly urls: string[]
  readonly #folder: string
  readonly #sync: string
  readonly #maxPayloadMb: number
  readonly #options: NatsOptions

  constructor(options: NatsOptions) {
    const { binary, folder, port, servers = 3, sync = 'always', zones, maxPayloadMb = MAX_PAYLOAD } = options
    this.#options = options
    this.#folder = folder
    this.#sync = sync
    this.#maxPayloadMb = maxPayloadMb
    const ports = Array.from({ length: servers }, (_, i) => port + 3 * i)
    const originOf = (i: number) => (options.tls ? 'tls://localhost' : `nats://${zoneAt(zones, i).front}`)
    this.urls = ports.map((port, i) => `${originOf(i)}:${port}`)
    this.servers = ports.map((port, i) => {
      const { host, enter } = zoneAt(zones, i)
      const name = `nats-${i + 1}`
      const files = { config: join(folder, `${name}.conf`), log: join(folder, `${name}.log`) }
      return new Server({
        name,
        command: [...enter, binary, '--config', files.config],
        log: files.log,
        ready: () => isHealthy(`http://${host}:${port + 2}`),
      })
    })
  }

  /** Starts all servers and waits until JetStream has a leader. */
  async start(): Promise<void> {
    await mkdir(this.#folder, { recursive: true })
    for (const [i, server] of this.servers.entries()) {
      await writeFile(join(this.#folder, `${server.name}.conf`), this.#config(i))
      server.launch()
    }
    await Promise.all(this.servers.map(server => server.serves()))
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
    const routes = this.urls.map(url => `nats://${placeOf(url, 1)}`)
    const server = this.servers[i]!
    return `
server_name: ${server.name}
server_tags: ["az:zone-${i + 1}"]
listen: ${client}
http: ${http}
max_payload: ${this.#maxPayloadMb}MB
ping_interval: "5s"
${tls}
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
