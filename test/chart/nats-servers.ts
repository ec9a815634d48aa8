/** Runs nats-server with the configurations and probes that a chart renders. Only addresses and paths are changed. */
import { spawnSync } from 'node:child_process'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { binariesHere } from '../../scripts/cluster/binaries.ts'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { Server } from '../../scripts/cluster/process.ts'
import type { Probe } from '../kubernetes/objects.ts'
import { CHART, helm, type Manifest, manifestsOf, OPEN, only } from './chart.ts'

const MAX_SERVERS = 9
const PORTS = [4222, 6222, 8222]

const setNameOf = (i: number) => (i < 3 ? 'tavola-nats' : `tavola-nats-set${Math.floor(i / 3) + 1}`)

export class ChartNats {
  readonly #all: Server[]
  readonly #folder: string
  readonly #port: number
  #manifests: Manifest[] = []
  #sets = 0

  static async create(folder: string): Promise<ChartNats> {
    return new ChartNats(folder, await freePorts(PORTS.length * MAX_SERVERS))
  }

  private constructor(folder: string, port: number) {
    this.#folder = folder
    this.#port = port
    this.#all = Array.from({ length: MAX_SERVERS }, (_, i) => {
      const name = `${setNameOf(i)}-${i % 3}`
      return new Server({
        name,
        command: [binariesHere().nats, '--config', join(folder, `${name}.conf`)],
        environment: { POD_NAME: name, ZONE_TAG: `az:zone-${(i % 3) + 1}` },
        log: join(folder, `${name}.log`),
        ready: () => this.passes(this.#all[i]!, 'startupProbe'),
        patienceMs: 120_000,
      })
    })
  }

  get servers(): Server[] {
    return this.#all.slice(0, 3 * this.#sets)
  }

  get urls(): string[] {
    return this.servers.map(server => `nats://${this.#address(server, 4222)}`)
  }

  get monitors(): string[] {
    return this.servers.map(server => `http://${this.#address(server, 8222)}`)
  }

  sets(...numbers: number[]): Server[] {
    return numbers.flatMap(set => this.#all.slice(3 * set - 3, 3 * set))
  }

  disk({ name }: Server): string {
    return join(this.#folder, name)
  }

  /** Writes the configurations, and restarts no server. */
  async configure(sets: number, chart = CHART): Promise<void> {
    const command = ['template', 'tavola', chart, '--kube-version', '1.36.0']
    this.#manifests = manifestsOf(await helm(command, [OPEN, `nats.serversPerZone=${sets},crds.install=false`]))
    this.#sets = sets
    for (const [i, server] of this.servers.entries()) {
      const config = only(this.#manifests, 'ConfigMap', setNameOf(i)).data!['nats.conf']!
      await writeFile(join(this.#folder, `${server.name}.conf`), this.#localize(config, server))
    }
  }

  /** Starts or resumes the servers that do not run, and waits for the startup probes of all. */
  async start(): Promise<void> {
    for (const server of this.servers) {
      if (server.pid) server.resume()
      else server.launch()
    }
    for (const server of this.servers) await server.serves()
  }

  async wipe(servers: Server[]): Promise<void> {
    await Promise.all(servers.map(server => server.kill()))
    for (const server of servers) await rm(this.disk(server), { recursive: true })
  }

  async stop(): Promise<void> {
    await Promise.all(this.#all.map(server => server.kill()))
  }

  async passes(server: Server, probe: `${'startup' | 'liveness' | 'readiness'}Probe`): Promise<boolean> {
    const { spec } = only(this.#manifests, 'StatefulSet', setNameOf(this.#all.indexOf(server)))
    const { exec, httpGet }: Probe = spec.template.spec.containers[0][probe]
    if (!exec) return (await this.#get(server, httpGet!.path!)).ok
    const [program, ...args] = exec.command.map(word => this.#localize(word, server))
    return spawnSync(program!, args, { timeout: 5000 }).status === 0
  }

  /** Returns a server's state in the Raft group of JetStream's metadata. */
  async raft(server: Server): Promise<{ size: number; term: number; leader?: string }> {
    return JSON.parse(await (await this.#get(server, '/raftz?group=_meta_')).text()).$SYS._meta_
  }

  #get(server: Server, path: string): Promise<Response> {
    return fetch(`http://${this.#address(server, 8222)}${path}`, { signal: AbortSignal.timeout(5000) })
  }

  #address(server: Server, port: number): string {
    return `127.0.0.1:${this.#port + PORTS.length * this.#all.indexOf(server) + PORTS.indexOf(port)}`
  }

  #localize(text: string, own: Server): string {
    const serverAt = (host: string) => this.#all.find(({ name }) => host.startsWith(`${name}.`)) ?? own
    return text
      .replace(/([\w.-]+):([468]222)/g, (_, host, port) => this.#address(serverAt(host), Number(port)))
      .replace('/data', this.disk(own))
  }
}
