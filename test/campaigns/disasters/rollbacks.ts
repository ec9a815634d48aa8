/**
 * Stores that go back in time under load: NATS, etcd and storage volumes start empty or from an older copy, and then get
 * their original volumes back.
 */
import assert from 'node:assert/strict'
import { cp, readdir, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitForSuccess } from '../../../scripts/harness/wait.ts'
import { EtcdClient } from '../../../server/ports/etcd/client.ts'
import { LOG_ENDS } from '../../../server/ports/metadata/keys.ts'
import { type Allowance, LAST_MOMENTS_MS, NO_LOSS, tornIn } from './load.ts'
import type { Site } from './site.ts'
import { makeTable } from './tables.ts'

type Store = { folder: string; stop(): Promise<void>; start(): Promise<void> }

/** This covers a round of every background task that could create something in the wrong store. */
const WATCH_MS = 12_000
/** After this time, a checkpoint has trimmed the logs, and the replicas have given up the trimmed entries. */
const TRIMMED_MS = 130_000

function natsOf({ cluster: { nats } }: Site): Store {
  assert.ok(nats, 'this disaster needs --log jetstream')
  return { folder: 'nats', stop: () => nats.stop('SIGKILL'), start: () => nats.start() }
}

function etcdOf({ cluster: { etcd } }: Site): Store {
  return { folder: 'etcd', stop: () => etcd.stop('SIGKILL'), start: () => etcd.start() }
}

function volumeOf({ cluster }: Site, index: number): Store {
  const node = cluster.storage[index]!
  return { folder: node.name, stop: () => node.stop(), start: async () => node.launch() }
}

/** Copies the volumes of a store while it is stopped. */
async function copyVolumes(site: Site, store: Store): Promise<void> {
  await store.stop()
  await site.remove(`${store.folder}.older`)
  await cp(join(site.folder, store.folder), join(site.folder, `${store.folder}.older`), { recursive: true })
  await store.start()
}

/** Starts a store on other volumes. The present ones become the `original`, unless that returns. */
async function swap(site: Site, store: Store, to: 'empty' | 'older' | 'original'): Promise<void> {
  const path = join(site.folder, store.folder)
  await store.stop()
  await site.remove(to === 'original' ? store.folder : `${store.folder}.original`)
  if (to !== 'original') await rename(path, `${path}.original`)
  if (to !== 'empty') await rename(`${path}.${to}`, path)
  await store.start()
}

async function acknowledgesNothing({ load }: Site, meanwhile: () => Promise<unknown>): Promise<void> {
  const since = Date.now()
  await Promise.all([sleep(WATCH_MS), meanwhile()])
  assert.ok(load.lastAcknowledgedSentAt < since, 'a write was acknowledged')
}

/** Runs `tavola recover` for as long as the status asks for it. Returns what it has printed. */
async function followAdvice(site: Site): Promise<string> {
  let printed = ''
  await waitForSuccess('all replicas are healthy', async () => {
    if (/tavola recover/.test(await site.succeeds('status'))) printed += await site.succeeds('recover', '--yes')
    await sleep(WATCH_MS)
    return site.isWhole()
  })
  return printed
}

let rounds = 0

/** One node is away while the volumes return. In turn, it has stopped or is frozen. */
async function natsEmptyAndBack(site: Site): Promise<Allowance> {
  const { cluster, load } = site
  const round = rounds++
  const node = cluster.storage[round % cluster.storage.length]!
  const TableName = `meanwhile-${round}`
  await swap(site, natsOf(site), 'empty')
  const creating = makeTable(load.api.db, TableName)
  await acknowledgesNothing(site, () => site.untilStatus(/tavola recover/))
  assert.deepEqual(
    (await cluster.nats!.streams()).filter(({ name }) => name.startsWith('tavola-log-')),
    [],
  )
  if (round % 2 === 0) node.freeze()
  else await node.stop()
  await swap(site, natsOf(site), 'original')
  await load.progress(20)
  if (round % 2 === 0) node.resume()
  else await node.start()
  await creating
  await load.api.db.deleteTable({ TableName })
  await site.untilWhole()
  return NO_LOSS
}

async function natsRecoveredAndBack(site: Site): Promise<Allowance> {
  for (const volumes of ['empty', 'original'] as const) {
    await swap(site, natsOf(site), volumes)
    await acknowledgesNothing(site, () => site.untilStatus(/tavola recover/))
    assert.doesNotMatch(await site.recover(), /may be lost/)
    await site.load.progress(100)
  }
  return NO_LOSS
}

/** The replicas complete the copy. The original may then end with an entry that was never acknowledged. */
async function natsRecentAndBack(site: Site): Promise<Allowance> {
  await copyVolumes(site, natsOf(site))
  for (const volumes of ['older', 'original'] as const) {
    await site.load.progress(100)
    await swap(site, natsOf(site), volumes)
    assert.doesNotMatch(await followAdvice(site), /may be lost/)
  }
  return NO_LOSS
}

/** The replicas no longer have the entries that the copy lacks. It is replaced once, and recovered once. */
async function natsOldAndBack(site: Site): Promise<Allowance> {
  const nats = natsOf(site)
  await copyVolumes(site, nats)
  await cp(join(site.folder, 'nats.older'), join(site.folder, 'nats.again'), { recursive: true })
  await sleep(TRIMMED_MS)
  await swap(site, nats, 'older')
  await acknowledgesNothing(site, () => site.untilStatus(/does not keep it any more/))
  await swap(site, nats, 'original')
  await site.load.progress(100)
  await site.untilWhole()
  await rename(join(site.folder, 'nats.again'), join(site.folder, 'nats.older'))
  await swap(site, nats, 'older')
  await site.untilStatus(/tavola recover/)
  assert.doesNotMatch(await site.recover(), /may be lost/)
  return NO_LOSS
}

/** The files lack their last writes, so only the original has them. */
async function natsOlderAndCrash(site: Site): Promise<Allowance> {
  const { storage } = site.cluster
  await copyVolumes(site, natsOf(site))
  await site.load.progress(300)
  await Promise.all(storage.map(node => node.kill()))
  await swap(site, natsOf(site), 'older')
  await Promise.all(storage.map(node => node.start()))
  await acknowledgesNothing(site, () => site.untilStatus(/may have lost its last ones/))
  await swap(site, natsOf(site), 'original')
  await site.untilWhole()
  return NO_LOSS
}

/** Only the first node has the entries that NATS loses, and it is away. The others wait for it. */
async function natsOlderAndAway(site: Site): Promise<Allowance> {
  const [first, ...others] = site.cluster.storage
  await Promise.all(others.map(node => node.stop()))
  await copyVolumes(site, natsOf(site))
  await growRecorded(site)
  await first!.stop()
  await swap(site, natsOf(site), 'older')
  await Promise.all(others.map(node => node.start()))
  await acknowledgesNothing(site, () => site.untilStatus(/no running replica has them/))
  await first!.start()
  assert.doesNotMatch(await followAdvice(site), /may be lost/)
  return NO_LOSS
}

/** NATS and all storage volumes go back together, so only etcd knows better. */
async function natsAndVolumes(site: Site): Promise<Allowance> {
  const nats = natsOf(site)
  const volumes = site.cluster.storage.map((_, i) => volumeOf(site, i))
  const withAllStopped = async (change: (store: Store) => Promise<void>) => {
    await Promise.all(volumes.map(volume => volume.stop()))
    await change(nats)
    await Promise.all(volumes.map(change))
  }
  await withAllStopped(store => copyVolumes(site, store))
  await growRecorded(site)
  await withAllStopped(store => swap(site, store, 'older'))
  await acknowledgesNothing(site, () => site.untilStatus(/no running replica has them/))
  assert.match(await site.succeeds('recover'), /may be lost, because no replica that answers has the last entries/)
  await withAllStopped(store => swap(site, store, 'original'))
  await site.untilWhole()
  return NO_LOSS
}

/** Lets the logs grow, and gives their leaders the time to record that in etcd. */
async function growRecorded({ load }: Site): Promise<void> {
  await load.progress(100)
  await sleep(WATCH_MS)
}

/** As `natsOlderAndAway`, but the entries are too recent to be recorded in etcd. The others continue without them. */
async function divergence(site: Site): Promise<Allowance> {
  const { cluster, load, folder } = site
  const [first, ...others] = cluster.storage
  await Promise.all(others.map(node => node.stop()))
  const after = Date.now() - LAST_MOMENTS_MS
  await copyVolumes(site, natsOf(site))
  await load.progress(100)
  // Otherwise the answer to a transaction of the first history could arrive at any later time.
  await load.stop()
  await first!.stop()
  const before = Date.now()
  const etcd = new EtcdClient({ endpoints: cluster.etcd.urls })
  await etcd.repeat(member => member.delete().prefix(`tavola/${LOG_ENDS}`).exec())
  etcd.close()
  load.start()
  await swap(site, natsOf(site), 'older')
  await Promise.all(others.map(node => node.start()))
  await load.progress(100)
  await first!.start()
  await site.untilStatus(/halted/)
  await acknowledgesNothing(site, async () => {})
  load.excuseTrigger()
  const plan = await site.recover()
  assert.match(plan, /storage-1 has another history/)
  await site.untilWhole()
  assert.ok((await readdir(join(folder, 'storage-1/partitions'))).some(file => file.includes('.replaced-')))
  return { after, before, torn: tornIn(plan) }
}

async function etcdAndBack(site: Site, volumes: 'empty' | 'older', recovers: boolean): Promise<Allowance> {
  const { db } = site.load.api
  const etcd = etcdOf(site)
  const TableName = `deleted-${rounds++}`
  const describe = () => db.describeTable({ TableName })
  const isDeleted = () => assert.rejects(describe(), { name: 'ResourceNotFoundException' })
  const isRefused = async () => {
    await assert.rejects(describe())
    await site.untilStatus(/tavola recover/)
    await acknowledgesNothing(site, () => assert.rejects(db.deleteTable({ TableName: 'orders' }), /tavola recover/))
  }
  await makeTable(db, TableName)
  if (volumes === 'older') await copyVolumes(site, etcd)
  await waitForSuccess('the deletion begins', () => db.deleteTable({ TableName }))
  await waitForSuccess('the table is deleted', isDeleted)
  await swap(site, etcd, volumes)
  await isRefused()
  if (recovers) {
    await site.recover()
    await site.load.progress(100)
  }
  await swap(site, etcd, 'original')
  if (recovers) {
    await isRefused()
    assert.match(await site.recover(), /etcd is older than/)
  }
  await waitForSuccess('the table is still deleted', isDeleted)
  return NO_LOSS
}

/** The API server starts on an etcd snapshot before any storage node can see it. */
async function etcdOlderAtStart(site: Site): Promise<Allowance> {
  const { db } = site.load.api
  const { servers, storage } = site.cluster
  const TableName = `deleted-${rounds++}`
  const isDeleted = () => assert.rejects(db.describeTable({ TableName }), { name: 'ResourceNotFoundException' })
  await makeTable(db, TableName)
  await copyVolumes(site, etcdOf(site))
  await waitForSuccess('the deletion begins', () => db.deleteTable({ TableName }))
  await waitForSuccess('the table is deleted', isDeleted)
  await Promise.all([...servers, ...storage].map(each => each.stop()))
  await swap(site, etcdOf(site), 'older')
  await Promise.all(servers.map(server => server.start()))
  await assert.rejects(db.describeTable({ TableName }), /No storage node has confirmed/)
  for (const node of storage) node.launch()
  await site.untilStatus(/tavola recover/)
  await acknowledgesNothing(site, () => assert.rejects(db.deleteTable({ TableName: 'orders' }), /tavola recover/))
  await swap(site, etcdOf(site), 'original')
  await waitForSuccess('the table is still deleted', isDeleted)
  return NO_LOSS
}

/** One node catches up from the others. With all volumes outdated, nothing is served until they are back. */
async function volumes(site: Site): Promise<Allowance> {
  const { load, cluster } = site
  const all = cluster.storage.map((_, i) => volumeOf(site, i))
  for (const volume of all) {
    await copyVolumes(site, volume)
    await site.untilWhole()
  }
  await cp(join(site.folder, 'storage-1.older'), join(site.folder, 'storage-1.again'), { recursive: true })
  await sleep(TRIMMED_MS)
  for (const to of ['empty', 'original', 'older', 'original'] as const) {
    await swap(site, all[0]!, to)
    await load.progress(100)
    await site.untilWhole()
  }
  await rename(join(site.folder, 'storage-1.again'), join(site.folder, 'storage-1.older'))
  for (const to of ['older', 'empty'] as const) {
    await Promise.all(all.map(volume => volume.stop()))
    await Promise.all(all.map(volume => swap(site, volume, to)))
    await site.untilStatus(/current volumes/)
    await acknowledgesNothing(site, () => assert.rejects(load.scan('orders', undefined, false)))
    await Promise.all(all.map(volume => swap(site, volume, 'original')))
    await load.progress(100)
    await site.untilWhole()
  }
  return NO_LOSS
}

export const ROLLBACKS: Record<string, (site: Site) => Promise<Allowance>> = {
  'nats-empty-and-back': natsEmptyAndBack,
  'nats-recovered-and-back': natsRecoveredAndBack,
  'nats-recent-and-back': natsRecentAndBack,
  'nats-old-and-back': natsOldAndBack,
  'nats-older-and-crash': natsOlderAndCrash,
  'nats-older-and-away': natsOlderAndAway,
  'nats-and-volumes': natsAndVolumes,
  'etcd-older-at-start': etcdOlderAtStart,
  'etcd-empty-and-back': site => etcdAndBack(site, 'empty', false),
  'etcd-older-and-back': site => etcdAndBack(site, 'older', false),
  'etcd-recovered-and-back': site => etcdAndBack(site, 'older', true),
  volumes,
  divergence,
}
