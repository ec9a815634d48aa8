/** The processes of the marker campaign: a whole cluster, or one Tavola with a NATS server. */
import { cp, mkdir } from 'node:fs/promises'
import { binariesHere } from '../../../scripts/cluster/binaries.ts'
import { NatsCluster } from '../../../scripts/cluster/nats.ts'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { Server } from '../../../scripts/cluster/process.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { clusterMetadata } from '../../../scripts/harness/cluster-metadata.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import type { Metadata } from '../../../server/ports/metadata/metadata.ts'

export type LogKind = 'local' | 'jetstream' | 'etcd'

/** The processes write only into `folder`. The campaign keeps its own files, such as the keys, in `outside`. */
export type Site = { folder: string; outside: string; log: LogKind; main: string; environment: NodeJS.ProcessEnv }

export type Deployment = {
  endpoint: string
  /** This is undefined if changes are not published. */
  nats: string[] | undefined
  /** The processes by kind. Each kind is killed in turn. */
  groups: Server[][]
  start(): Promise<unknown>
  /** The metadata of a single process is a copy, so changes to it have no effect. */
  openMetadata(): Promise<Metadata>
}

export async function deploy(site: Site): Promise<Deployment> {
  const deployment = await (site.log === 'local' ? oneProcess(site) : cluster(site, site.log))
  for (const server of deployment.groups.flat()) {
    server.variables.TMPDIR = `${site.folder}/tmp/${server.name}`
    await mkdir(server.variables.TMPDIR, { recursive: true })
  }
  return deployment
}

async function cluster({ folder, main, environment }: Site, log: 'jetstream' | 'etcd'): Promise<Deployment> {
  const cluster = await TavolaCluster.prepare({ port: await freePorts(60), folder, log, main, environment, servers: 1 })
  return {
    endpoint: cluster.endpoints[0]!,
    nats: cluster.nats?.urls,
    groups: [cluster.storage, cluster.servers, [...cluster.etcd.members, ...(cluster.nats?.servers ?? [])]],
    start: () => cluster.start(),
    openMetadata: async () => clusterMetadata(cluster.etcd.urls),
  }
}

async function oneProcess({ folder, outside, main, environment }: Site): Promise<Deployment> {
  const port = await freePorts(5)
  const nats = new NatsCluster({ binary: binariesHere().nats, folder: `${folder}/nats`, port: port + 1, servers: 1 })
  const endpoint = `http://127.0.0.1:${port}`
  const tavola = new Server({
    name: 'tavola',
    command: [process.execPath, main, `--port=${port}`, `--data-dir=${folder}/data`, `--nats=${nats.urls}`],
    environment,
    log: `${folder}/tavola.log`,
    ready: async () => (await fetch(`${endpoint}/readyz`, { signal: AbortSignal.timeout(1000) })).ok,
  })
  async function openMetadata(): Promise<Metadata> {
    for (const name of ['metadata.db', 'metadata.db-wal']) await cp(`${folder}/data/${name}`, `${outside}/${name}`)
    const metadata = new LocalMetadata(`${outside}/metadata.db`, systemRandom)
    await metadata.opened
    return metadata
  }
  const start = () => nats.start().then(() => tavola.start())
  return { endpoint, nats: nats.urls, groups: [[tavola], nats.servers], start, openMetadata }
}
