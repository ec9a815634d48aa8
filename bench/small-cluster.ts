/** Starts single storage nodes and API servers on a shared etcd. Each prefix is a cluster of its own. */
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { binaries } from '../scripts/cluster/binaries.ts'
import { EtcdCluster } from '../scripts/cluster/etcd.ts'
import { freePorts } from '../scripts/cluster/ports.ts'
import { Server } from '../scripts/cluster/process.ts'
import { makeFolder, onServerCores } from './process.ts'

const MAIN = fileURLToPath(new URL('../bin/tavola.js', import.meta.url))

export type Site = { folder: string; etcd: EtcdCluster }
/** `port` is that of the API server. */
export type SmallCluster = { storage: Server; server: Server; port: number; prefix: string }

export async function startSite(): Promise<Site> {
  const folder = await makeFolder()
  const etcd = new EtcdCluster({ binary: (await binaries()).etcd, folder, port: await freePorts(2), members: 1 })
  await etcd.start()
  return { folder, etcd }
}

/** Starts a storage node with `--processes`, and an API server that gives each table eight partitions. */
export async function startSmallCluster(site: Site, processes: string): Promise<SmallCluster> {
  const [prefix, port] = [`bench-${processes}`, await freePorts(3)]
  const flags = ['--node=one', '--log=etcd', `--rpc-port=${port + 2}`, `--processes=${processes}`]
  const storage = await start(site, 'storage', prefix, port + 1, flags)
  const server = await start(site, 'server', prefix, port, ['--partitions=8', '--processes=1'])
  return { storage, server, port, prefix }
}

async function start(
  { folder, etcd }: Site,
  role: string,
  prefix: string,
  port: number,
  flags: string[],
): Promise<Server> {
  const name = `${prefix}-${role}`
  const common = [`--etcd=${etcd.urls}`, `--prefix=${prefix}`, `--port=${port}`, `--data-dir=${join(folder, name)}`]
  const command = onServerCores([process.execPath, MAIN, role, ...common, ...flags])
  const ready = async () => (await fetch(`http://127.0.0.1:${port}/readyz`)).ok
  const server = new Server({ name, command, log: join(folder, `${name}.log`), ready })
  await server.start()
  return server
}
