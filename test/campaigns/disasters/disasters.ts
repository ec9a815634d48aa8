/** The disasters. Each strikes under load, follows docs/operate/disaster-recovery.md, and says what it may have lost. */
import assert from 'node:assert/strict'
import { cp, readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { waitForSuccess } from '../../../scripts/harness/wait.ts'
import { type Allowance, LAST_MOMENTS_MS, NO_LOSS, tornIn } from './load.ts'
import type { Site } from './site.ts'
import { makeTable } from './tables.ts'

const ARCHIVE_LOSS_MS = 30_000

async function etcd(site: Site): Promise<Allowance> {
  await site.replaceEtcd()
  // One node meets the empty etcd while it starts.
  const [node] = site.cluster.storage
  await node!.stop()
  node!.launch()
  await site.untilStatus(/tavola recover/)
  assert.doesNotMatch(await site.recover(), /the last writes/)
  return NO_LOSS
}

async function etcdSnapshot(site: Site): Promise<Allowance> {
  const { db, docs } = site.load.api
  const saved = join(site.folder, 'snapshot')
  await makeTable(db, 'deleted')
  await site.cluster.etcd.stop('SIGKILL')
  await cp(join(site.folder, 'etcd'), saved, { recursive: true })
  await site.cluster.etcd.start()
  await site.load.progress(50)
  await makeTable(db, 'later')
  await docs.put({ TableName: 'later', Item: { id: 'kept' } })
  await db.deleteTable({ TableName: 'deleted' })
  const isDeleted = () =>
    assert.rejects(db.describeTable({ TableName: 'deleted' }), { name: 'ResourceNotFoundException' })
  await waitForSuccess('the table is deleted', isDeleted)
  await site.replaceEtcd(folder => cp(saved, folder, { recursive: true }))
  await site.untilStatus(/tavola recover/)
  assert.match(await site.recover(), /etcd is older than/)
  await waitForSuccess('the later table serves', async () =>
    assert.deepEqual(await site.load.scan('later'), [{ id: 'kept' }]),
  )
  await isDeleted()
  return NO_LOSS
}

async function nats(site: Site): Promise<Allowance> {
  await site.replaceLogs()
  await site.untilStatus(/tavola recover/)
  assert.doesNotMatch(await site.recover(), /may be lost/)
  return NO_LOSS
}

async function natsAndRestart(site: Site): Promise<Allowance> {
  const { load, cluster } = site
  const known = (await load.scan('orders')).length
  await site.replaceLogs()
  const reads = () =>
    waitForSuccess('reads work', async () => (await load.scan('orders', undefined, false)).length >= known)
  await reads()
  await Promise.all(cluster.storage.map(node => node.stop().then(() => node.start())))
  await reads()
  await site.untilStatus(/tavola recover/)
  assert.doesNotMatch(await site.recover(), /may be lost/)
  return NO_LOSS
}

async function natsAndCrash(site: Site): Promise<Allowance> {
  const { storage } = site.cluster
  const after = Date.now() - LAST_MOMENTS_MS
  await Promise.all([...storage.map(node => node.kill()), site.replaceLogs()])
  await Promise.all(storage.map(node => node.start()))
  const plan = await site.recover()
  assert.match(plan, /Acknowledged writes may be lost, because storage-1 has crashed/)
  return { after, torn: tornIn(plan) }
}

async function zones(site: Site): Promise<Allowance> {
  const { cluster, load, folder } = site
  const lost = cluster.storage.slice(1)
  const after = Date.now() - LAST_MOMENTS_MS
  await Promise.all([...lost.map(node => node.kill()), site.replaceEtcd(), cluster.nats && site.replaceLogs()])
  const refusal = await site.tavola(['recover', '--yes'])
  assert.equal(refusal.code, 1)
  assert.match(refusal.output, /add --without storage-2,storage-3/)
  const plan = await site.recover('--without=storage-2,storage-3')
  await load.progress(50)

  // The old volumes return against the advice. Their files are kept, and replaced with the survivor's.
  await Promise.all(lost.map(node => node.start()))
  await site.untilWhole()
  assert.ok((await readdir(join(folder, 'storage-2/partitions'))).some(file => file.includes('.replaced-')))
  return { after, torn: tornIn(plan) }
}

async function everything(site: Site): Promise<Allowance> {
  const { cluster, load, environment } = site
  const store = environment.TAVOLA_BACKUP_STORE!
  const objects = async () => {
    const names = await readdir(fileURLToPath(store), { recursive: true })
    return Promise.all(names.sort().map(async name => [name, (await stat(join(fileURLToPath(store), name))).mtimeMs]))
  }
  await sleep(ARCHIVE_LOSS_MS)
  const struck = Date.now()
  await Promise.all([site.destroy(), load.stop()])

  const before = await objects()
  environment.TAVOLA_BACKUP_STORE = `${store}-of-the-rehearsal`
  await cluster.start()
  assert.match(await site.succeeds('recover', `--from-store=${store}`, '--yes'), /only reads the store/)
  const rehearsed = await load.scan('orders')
  assert.deepEqual(await objects(), before)
  await site.destroy()

  environment.TAVOLA_BACKUP_STORE = store
  await cluster.start()
  await assert.rejects(makeTable(load.api.db, 'orders'), /tavola recover/)
  await site.untilStatus(/tavola recover/)
  await sleep(Math.max(0, struck + ARCHIVE_LOSS_MS - Date.now()))
  await site.recover()
  assert.deepEqual(await load.scan('orders'), rehearsed)

  // The archive of the lost installation still serves earlier times.
  const RestoreDateTime = new Date(struck - 25_000)
  await load.api.db.restoreTableToPointInTime({
    SourceTableName: 'orders',
    TargetTableName: 'earlier',
    RestoreDateTime,
  })
  await waitForSuccess('the earlier state is restored', async () => {
    const { length } = await load.scan('earlier')
    return length > 0 && length < rehearsed.length
  })
  load.start()
  return { after: struck - ARCHIVE_LOSS_MS, torn: 0, hasNewStream: true }
}

export const DISASTERS: Record<string, (site: Site) => Promise<Allowance>> = {
  etcd,
  snapshot: etcdSnapshot,
  nats,
  'nats-and-restart': natsAndRestart,
  'nats-and-crash': natsAndCrash,
  zones,
  everything,
}
