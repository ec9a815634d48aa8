/** A secured cluster with one table, and a view of its metadata. */
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../scripts/cluster/tavola.ts'
import { systemClock } from '../../server/base/clock.ts'
import { tableKey } from '../../server/cluster/state/records.ts'
import { DEFAULT_ACCOUNT } from '../../server/data/model/account.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import { EtcdMetadata } from '../../server/ports/metadata/etcd/etcd.ts'
import { TABLE } from '../disk/dataset.ts'
import { CREDENTIALS } from '../disk/tavola.ts'
import { drop, makeFolder } from '../process.ts'

export type Site = {
  port: number
  folder: string
  keyFile: string
  cluster: TavolaCluster
  metadata: EtcdMetadata
  table(): Promise<TableRecord>
}

const REALM = { account: DEFAULT_ACCOUNT, region: 'us-east-1' }

export async function withSite<T>(storageNodes: number, work: (site: Site) => Promise<T>): Promise<T> {
  const [port, folder] = [await freePorts(60), await makeFolder()]
  const keyFile = join(folder, 'key')
  await writeFile(keyFile, randomBytes(32).toString('base64'))
  const environment = { TAVOLA_CREDENTIALS: CREDENTIALS, TAVOLA_ENCRYPTION_KEY_FILE: keyFile }
  const options = { port, folder, storageNodes, servers: 1, environment, patienceMs: 180_000 }
  const cluster = await TavolaCluster.prepare(options, console.error)
  await cluster.start()
  const metadata = new EtcdMetadata({
    endpoints: cluster.etcd.urls,
    prefix: 'tavola/',
    leaseSeconds: 5,
    clock: systemClock,
  })
  const table = async () => JSON.parse((await metadata.get(tableKey(REALM, TABLE)))!.value) as TableRecord
  try {
    return await work({ port, folder, keyFile, cluster, metadata, table })
  } finally {
    await metadata.close()
    await cluster.stop()
    await drop(folder)
  }
}
