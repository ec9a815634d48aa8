/**
 * While a log's stream had no leader, version 0.3 acknowledged entries from a spare stream, and named this bypass in the
 * log's claim in etcd. The cluster is killed before the entries have reached the log. The stores lose what they have
 * applied since, as in a power cut, so that only the bypass has those entries.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ExecutionContext } from 'ava'
import type { Server } from '../../../scripts/cluster/process.ts'
import { VERSION_0_3 } from '../../../scripts/harness/builds.ts'
import { allowTimeout, until, waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { replaceFolder } from '../../helpers/temp.ts'
import { type Site, startSite } from './site.ts'
import { contentsOf, create, itemsOf, putAll, read } from './tables.ts'
import { Writers } from './writers.ts'

/** A bypass begins after a second. NATS needs at least four to elect another leader. */
const BYPASS_MS = 3000
/** The entries of a named bypass are acknowledged at once, and more follow in this time. */
const WRITING_MS = 500

export async function openAfterBypass(t: ExecutionContext): Promise<void> {
  const site = await startSite(t, { commit: VERSION_0_3, isSecured: false })
  const { db, cluster } = site
  await create(db, 'orders', [])
  const writers = new Writers(t, cluster.endpoints, 'orders')
  await until(() => writers.acknowledged > 20)
  const stores = cluster.storage.map(({ name }) => join(site.folder, name))
  for (const node of cluster.storage) node.freeze()
  for (const store of stores) await replaceFolder(`${store}-synced`, store)
  for (const node of cluster.storage) node.resume()
  let turn = 0
  await waitFor('a log is bypassed', () => freezeDuringBypass(site, cluster.nats!.servers[turn++ % 3]!))
  writers.stop()
  await Promise.all(cluster.storage.map(node => node.kill()))
  for (const store of stores) await replaceFolder(store, `${store}-synced`)

  await site.upgrade()
  const later = itemsOf('later', 20)
  await waitForSuccess('the table takes writes', () => putAll(db, 'orders', later))
  const found = await read(db, 'orders')
  t.like(found, { ...writers.expected({}), ...contentsOf(later) })
}

/** Returns false if no log of the table needed a bypass without this server. Otherwise the API servers and nodes stay frozen. */
async function freezeDuringBypass({ records, processes }: Site, server: Server): Promise<boolean> {
  const [table] = await records<{ partitions: { id: string }[] }>('tables/')
  const claims = () => Promise.all(table!.partitions.map(({ id }) => records<{ bypass?: object }>(`log-claims/${id}`)))
  const isBypassed = async () => (await claims()).flat().some(({ bypass }) => bypass)
  await server.kill()
  if (await until(isBypassed, BYPASS_MS).catch(allowTimeout)) {
    await sleep(WRITING_MS)
    for (const process of processes) process.freeze()
    if (await isBypassed()) return true
    for (const process of processes) process.resume()
  }
  await server.start()
  return false
}
