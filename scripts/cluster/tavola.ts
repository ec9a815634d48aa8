/** Runs a local cluster of etcd, NATS, storage nodes and API servers as separate processes. */

import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { makePrivateFolder } from '../../server/base/files/filesystem.ts'
import type { Distance } from '../../server/base/network/network-timeouts.ts'
import type { TlsFiles } from '../../server/main/adapters/cluster-adapters.ts'
import { binaries } from './binaries.ts'
import { EtcdCluster } from './etcd.ts'
import { NatsCluster, STORE_MB } from './nats.ts'
import { isFree } from './ports.ts'
import { Server } from './process.ts'
import { nameAt, type Zone, zoneAt } from './zone.ts'

export type TavolaClusterOptions = Distance & {
  /** The port of the first API server. The second uses the next port, and the rest lie within the next hundred. */
  port: number
  /** The folder for all data and logs. */
  folder: string
  storageNodes?: number
  servers?: number
  /** The NATS servers in each zone, up to `MAX_NATS_PER_ZONE`. */
  natsPerZone?: number
  /** Where the partitions' logs are. */
  log?: 'jetstream' | 'etcd'
  /** The size limits of each NATS server and etcd member. */
  limits?: { storeMb?: number; quotaBytes?: number }
  /** Partitions of a new table. */
  partitions?: number
  /** The NATS port of the first API server. The others use the next ports. */
  changesPort?: number
  /** Additional variables for each Tavola process. */
  environment?: NodeJS.ProcessEnv
  /** The start timeout of each process. */
  patienceMs?: number
  /** The `bin/tavola.js` to run. A function chooses it by process name at every start. */
  main?: string | ((process: string) => string)
  /** Three networks; without them, all run on 127.0.0.1. */
  zones?: Zone[]
  /** The networks of the API servers, if they are not those of their zones. */
  serverZones?: Zone[]
  /** One certificate for localhost or the hosts of all networks, with which the processes authenticate each other. */
  tls?: TlsFiles
  /**
   * The cluster encrypts its data with a key that it keeps in its folder. With the file of `credentials`, it verifies
   * signatures. With `httpsPort`, its API servers also serve HTTPS with the certificate of `tls`.
   */
  secured?: { credentials?: string; httpsPort?: number }
}

export type ProcessRecord = {
  role: 'storage' | 'server' | 'etcd' | 'nats'
  name: string
  zone: string
  pid: number | undefined
  address: string
  log: string
}

export const MAIN = fileURLToPath(new URL('../../bin/tavola.js', import.meta.url))
const ZONES = 3
const KEY_FILE = 'key'
/** These are offsets from the port of the first API server. */
const PORTS = { etcd: 10, nats: 20, rpc: 30, status: 50, addedNats: 70 }
/** More would not fit into the cluster's hundred ports. */
export const MAX_NATS_PER_ZONE = 4

type Place = { server: Server; zone: string; address: string }

export class TavolaCluster {
  readonly etcd: EtcdCluster
  /** Undefined if the logs are in etcd. */
  readonly nats: NatsCluster | undefined
  readonly storage: Server[]
  /** An additional storage node, which the caller starts and stops. */
  readonly spare: Server
  readonly servers: Server[]
  /** The URLs of the API servers. */
  readonly endpoints: string[]
  /** The URLs at which the storage nodes serve `/metrics`. */
  readonly statusEndpoints: string[]
  /** The variables that `secured` adds, which administrative commands need too. */
  readonly security: NodeJS.ProcessEnv
  readonly #options: TavolaClusterOptions
  readonly #places: { storage: Place[]; server: Place[] }

  /** Builds etcd and NATS if necessary. */
  static async prepare(options: TavolaClusterOptions, say?: (line: string) => void): Promise<TavolaCluster> {
    if (options.secured) await provideKey(options.folder)
    return new TavolaCluster(options, await binaries(say))
  }

  private constructor(options: TavolaClusterOptions, programs: { etcd: string; nats: string }) {
    const { port, folder, storageNodes = 3, servers = 2, log = 'jetstream', zones, roundTripMs } = options
    this.#options = options
    this.security = securityOf(options)
    const sites = { zones, roundTripMs, tls: options.tls, ...options.limits }
    this.etcd = new EtcdCluster({
      binary: programs.etcd,
      folder: join(folder, 'etcd'),
      port: port + PORTS.etcd,
      ...sites,
    })
    const natsPlaces = { port: port + PORTS.nats, addedPort: port + PORTS.addedNats, perZone: options.natsPerZone }
    this.nats =
      log === 'etcd'
        ? undefined
        : new NatsCluster({ binary: programs.nats, folder: join(folder, 'nats'), ...natsPlaces, ...sites })
    const storage = Array.from({ length: storageNodes }, (_, i) => this.#storageNode(i))
    const server = Array.from({ length: servers }, (_, i) => this.#server(i))
    this.#places = { storage, server }
    this.storage = storage.map(place => place.server)
    this.spare = this.#storageNode(storageNodes).server
    this.servers = server.map(place => place.server)
    this.endpoints = server.map(place => place.address)
    this.statusEndpoints = storage.map((_, i) => `http://${zoneAt(zones, i).host}:${port + PORTS.status + i}`)
  }

  /** Starts all processes and waits until the API servers are ready. */
  async start(): Promise<void> {
    await this.startStores()
    await Promise.all(this.storage.map(node => node.start()))
    await Promise.all(this.servers.map(server => server.start()))
  }

  /** Starts etcd and NATS. */
  async startStores(): Promise<void> {
    await this.#claimFolder()
    for (const { name, address } of this.processes()) {
      const port = Number(new URL(address).port)
      if (!(await isFree(port))) throw new Error(`port ${port} is in use, and ${name} needs it: choose another --port`)
    }
    await Promise.all([this.etcd.start(), this.nats?.start()])
  }

  /** Stops all processes in dependency order. */
  async stop(): Promise<void> {
    await Promise.all(this.servers.map(server => server.stop()))
    await Promise.all(this.storage.map(node => node.stop()))
    // Acknowledged data is already on disk, and a graceful stop of etcd would wait seconds for departed members.
    await Promise.all([this.nats?.stop(), this.etcd.stop('SIGKILL')])
  }

  processes(): ProcessRecord[] {
    const tavola = (['storage', 'server'] as const).flatMap(role =>
      this.#places[role].map(({ server: { name, pid, log }, zone, address }) => ({
        role,
        name,
        zone,
        pid,
        address,
        log,
      })),
    )
    const record = (role: 'etcd' | 'nats', urls: string[]) => (server: Server, i: number) => {
      return { role, name: server.name, zone: zoneOf(i), pid: server.pid, address: urls[i]!, log: server.log }
    }
    const etcd = this.etcd.members.map(record('etcd', this.etcd.urls))
    const nats = this.nats?.servers.map(record('nats', this.nats.urls)) ?? []
    return [...tavola, ...etcd, ...nats]
  }

  #storageNode(i: number): Place {
    const { port, folder, log = 'jetstream', zones } = this.#options
    const { host, front } = zoneAt(zones, i)
    const name = `storage-${i + 1}`
    const [rpc, status] = [port + PORTS.rpc + i, port + PORTS.status + i]
    const flags = {
      ...{ node: name, 'data-dir': join(folder, name), host, 'rpc-host': host, 'rpc-port': rpc, port: status, log },
      ...(front !== host && { advertise: front }),
      ...(this.#options.tls && { advertise: nameAt(zones, i, true) }),
    }
    return { ...this.#process('storage', name, i, flags), address: `http://${host}:${rpc}` }
  }

  #server(i: number): Place {
    const { port, folder, partitions = 1, changesPort } = this.#options
    const { host } = this.#networkOf('server', i)
    const own = port + i
    const flags = { host, port: own, partitions, 'data-dir': join(folder, 'shared'), 'trigger-hosts': '127.0.0.1' }
    const all = { ...flags, ...(changesPort && { 'changes-port': changesPort + i }) }
    return { ...this.#process('server', `server-${i + 1}`, i, all), address: `http://${host}:${own}` }
  }

  #networkOf(role: string, i: number): Zone {
    const { zones, serverZones = zones } = this.#options
    return zoneAt(role === 'server' ? serverZones : zones, i)
  }

  /** Defines a process that serves its readiness probe on `flags.port`. */
  #process(role: string, name: string, i: number, flags: Record<string, string | number>) {
    const { folder, environment, limits, patienceMs, main = MAIN, roundTripMs, tls } = this.#options
    const { enter } = this.#networkOf(role, i)
    const zone = zoneOf(i)
    const all = {
      ...{ ...flags, zone, etcd: this.etcd.urls.join() },
      ...(roundTripMs && { 'round-trip-ms': roundTripMs }),
      ...(tls && { 'tls-ca': tls.ca, 'tls-cert': tls.certificate, 'tls-key': tls.key }),
    }
    // NATS servers may be added or dropped between two starts.
    const words = () =>
      Object.entries({ ...all, ...(this.nats && { nats: this.nats.urls.join() }) }).map(
        ([flag, value]) => `--${flag}=${value}`,
      )
    const monitors = () => this.nats?.monitors.join()
    const { security } = this
    const program = {
      name,
      get command() {
        return [...enter, process.execPath, typeof main === 'string' ? main : main(name), role, ...words()]
      },
      log: join(folder, `${name}.log`),
      ready: () => isReady(`http://${flags.host}:${flags.port}`),
      // A campaign may change its variables between two starts.
      get environment() {
        // Earlier versions would refuse these settings as flags.
        return {
          TAVOLA_NATS_STORE_MB: `${limits?.storeMb ?? STORE_MB}`,
          TAVOLA_NATS_MONITORS: monitors(),
          ...security,
          ...environment,
        }
      },
      patienceMs,
    }
    return { server: new Server(program), zone }
  }

  /** Ties the folder to its port, because etcd members store the addresses of their peers. */
  async #claimFolder(): Promise<void> {
    const { folder, port } = this.#options
    await makePrivateFolder(folder)
    const path = join(folder, 'port')
    const before = existsSync(path) ? Number(await readFile(path, 'utf8')) : port
    if (before !== port)
      throw new Error(
        `the cluster in ${folder} was created with --port ${before}: use that port or choose another folder`,
      )
    await writeFile(path, `${port}\n`, { flush: true })
  }
}

/** Returns the file of the folder's encryption key, which it creates unless an earlier cluster has. */
export async function provideKey(folder: string): Promise<string> {
  const path = join(folder, KEY_FILE)
  await makePrivateFolder(folder)
  if (!existsSync(path)) await writeFile(path, randomBytes(32).toString('base64'), { flush: true, mode: 0o600 })
  return path
}

function securityOf({ secured, folder, tls }: TavolaClusterOptions): NodeJS.ProcessEnv {
  if (!secured) return {}
  const { credentials, httpsPort } = secured
  if (httpsPort && !tls) throw new Error('HTTPS needs the certificate of the option tls')
  return {
    TAVOLA_ENCRYPTION_KEY_FILE: join(folder, KEY_FILE),
    ...(credentials && { TAVOLA_CREDENTIALS: credentials }),
    ...(httpsPort && {
      TAVOLA_HTTPS_CERT: tls!.certificate,
      TAVOLA_HTTPS_KEY: tls!.key,
      TAVOLA_HTTPS_PORT: `${httpsPort}`,
    }),
  }
}

function zoneOf(i: number): string {
  return `zone-${(i % ZONES) + 1}`
}

async function isReady(url: string): Promise<boolean> {
  return (await fetch(`${url}/readyz`, { signal: AbortSignal.timeout(1000) })).ok
}
