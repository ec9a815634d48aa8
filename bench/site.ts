import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { freePorts } from '../scripts/cluster/ports.ts'
import { TavolaCluster } from '../scripts/cluster/tavola.ts'
import { clusterMetadata } from '../scripts/harness/cluster-metadata.ts'
import { tableKey } from '../server/cluster/state/records.ts'
import { DEFAULT_ACCOUNT } from '../server/data/model/account.ts'
import type { TableRecord } from '../server/data/model/table.ts'
import type { EtcdMetadata } from '../server/ports/metadata/etcd/etcd.ts'
import { SECURED } from './client.ts'
import { TABLE } from './disk/dataset.ts'
import { drop, makeFolder } from './process.ts'

export type Site = {
  port: number
  folder: string
  cluster: TavolaCluster
  metadata: EtcdMetadata
  table(name?: string): Promise<TableRecord>
  stop(): Promise<void>
}
type Setup = {
  storageNodes: number
  servers: number
  partitions?: number
  main?: string
  environment?: Record<string, string>
  hasChangesPorts?: boolean
}

const REALM = { account: DEFAULT_ACCOUNT, region: 'us-east-1' }
/** The servers' NATS ports follow this many ports of the cluster. */
export const PORTS = 100

/** Starts a secured cluster with stores for backups and exports. */
export async function startSite({ hasChangesPorts, ...setup }: Setup): Promise<Site> {
  const [port, folder] = [await freePorts(PORTS + setup.servers), await makeFolder()]
  const urlOf = (name: string) => pathToFileURL(join(folder, name)).href
  const environment = { TAVOLA_BACKUP_STORE: urlOf('store'), TAVOLA_BUCKETS: urlOf('buckets'), ...setup.environment }
  const changesPort = hasChangesPorts ? port + PORTS : undefined
  const options = { port, folder, ...setup, environment, changesPort, secured: SECURED, patienceMs: 180_000 }
  const cluster = await TavolaCluster.prepare(options, console.error)
  await cluster.start()
  const metadata = clusterMetadata(cluster.etcd.urls)
  const table = async (name = TABLE) => JSON.parse((await metadata.get(tableKey(REALM, name)))!.value) as TableRecord
  const stop = async () => {
    await metadata.close()
    await cluster.stop()
    await drop(folder)
  }
  return { port, folder, cluster, metadata, table, stop }
}

export async function withSite<T>(setup: Setup, work: (site: Site) => Promise<T>): Promise<T> {
  const site = await startSite(setup)
  return work(site).finally(site.stop)
}
