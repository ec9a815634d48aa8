/** The ways to run out of space, each with what clients and administrators must be told, and with its way out. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { EtcdClient } from '../../../server/ports/etcd/client.ts'
import type { Setup, Site } from './site.ts'

const MIB = 1024 * 1024
const DISKS_FULL = /storage disks of this table are full/
const LOG_HELD = /log of this table has reached its size limit/
const ON_DISK = new RegExp(`${DISKS_FULL.source}|${LOG_HELD.source}`)
const TableName = 'Hog'

export const CASES: Record<string, { setup: Setup; play(site: Site): Promise<void> }> = {
  'single-process': { setup: { isSingle: true, diskMb: 200 }, play: fillDisks },
  // The disks need room for about ten open stores, each of which preallocates over 5 MiB.
  disks: { setup: { diskMb: 200 }, play: fillDisks },
  'foreign-files': { setup: { diskMb: 200 }, play: useUpReserves },
  'stuck-archive': { setup: { limits: { storeMb: 100 } }, play: breakBackupStore },
  'lost-followers': { setup: { limits: { storeMb: 100 } }, play: stopFollowers },
  'shared-blocks': { setup: { limits: { storeMb: 100 } }, play: shareBlocks },
  nats: { setup: { limits: { storeMb: 100 } }, play: fillNats },
  etcd: { setup: { limits: { quotaBytes: 32 * MIB } }, play: fillEtcd },
  'etcd-log': {
    setup: { log: 'etcd', limits: { quotaBytes: 128 * MIB } },
    async play(site) {
      await site.fill('Hog', /size limit|etcd, which stores/, 160)
      assertOnlyRefusals(site)
    },
  },
}

function assertOnlyRefusals({ neighbourErrors }: Site): void {
  assert.deepEqual(
    [...neighbourErrors].filter(name => name !== 'ThrottlingException'),
    [],
  )
}

async function fillDisks(site: Site): Promise<void> {
  const { client } = site
  const key = (id: string) => ({ TableName, Key: { id: { S: id } } })
  await site.create('Second')
  await client.putItem({ TableName, Item: { id: { S: 'old' }, expires: { N: `${Math.floor(Date.now() / 1000)}` } } })
  await site.fill('Hog', ON_DISK)
  await site.expect('DiskFull', 'down')
  await assert.rejects(site.create('Third'), { name: 'LimitExceededException', message: /disks are full/ })
  await client.updateTimeToLive({ TableName, TimeToLiveSpecification: { AttributeName: 'expires', Enabled: true } })
  await site.reaches('TTL has deleted an item', async () => assert.ok(!(await client.getItem(key('old'))).Item))
  await client.transactWriteItems({ TransactItems: [{ Delete: key('a') }, { Delete: key('b') }] })
  await site.deleteItems('Hog')
  site.say('the items of Hog are deleted, so another table can use their space')
  await site.fill('Second', ON_DISK, 5)
  await site.fill('Second', ON_DISK)
  await site.drop('Second')
  assertOnlyRefusals(site)
}

/** Other files take the last byte of every disk, so no partition keeps a leader. */
async function useUpReserves(site: Site): Promise<void> {
  await site.fill('Hog', ON_DISK, 35)
  await site.reaches('a delete fails and names the disks', async () => {
    for (const disk of site.disks) disk.fill()
    const [id] = site.keys.get(TableName)!
    site.keys.get(TableName)!.delete(id!)
    await assert.rejects(site.client.deleteItem({ TableName, Key: { id: { S: id! } } }), /storage disks are full/)
  })
  await site.expect('DiskFull', 'down', /reserve is used up/)
  await site.drop('Hog')
}

async function breakBackupStore(site: Site): Promise<void> {
  const { client } = site
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
  await client.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification })
  const restore = { SourceTableName: TableName, TargetTableName: 'Restored' }
  const restoreStore = await stallArchives(site, [TableName])
  await site.fill('Hog', LOG_HELD, 110)
  const RestoreDateTime = new Date()
  await site.expect('ArchiveGap', 'risk')
  restoreStore()
  await site.expect('ArchiveGap', 'note')
  const refusal = { name: 'InvalidRestoreTimeException', message: /has a gap between/ }
  await assert.rejects(client.restoreTableToPointInTime({ ...restore, RestoreDateTime }), refusal)
  assert.deepEqual([...site.neighbourErrors], [])
}

/** The only running replica must keep its whole log. */
async function stopFollowers(site: Site): Promise<void> {
  const followers = site.cluster.storage.slice(1)
  for (const node of followers) await node.stop()
  await site.fill('Hog', LOG_HELD)
  await site.expect('LogHeld', 'down', /Hog .* the replica on storage-/)
  await site.deleteItems('Hog', 10)
  await followers[0]!.start()
  await site.fill('Hog', LOG_HELD, 20)
  await followers[1]!.start()
  assert.deepEqual([...site.neighbourErrors], [])
}

/** NATS keeps the trimmed entries of one log on its disk while they share blocks with more entries of a held one. */
async function shareBlocks(site: Site): Promise<void> {
  const { client, cluster } = site
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
  // With more tables than zones, some logs share a stream.
  const held = ['Held1', 'Held2', 'Held3']
  const trimmed = ['Trimmed1', 'Trimmed2', 'Trimmed3']
  for (const name of [...held, ...trimmed]) await site.create(name)
  for (const TableName of held) await client.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification })
  const restoreStore = await stallArchives(site, held)
  const disk = cluster.nats!.disk(cluster.nats!.servers[0]!)
  const sizeOf = (file: string) => statSync(join(disk, file), { throwIfNoEntry: false })?.size ?? 0
  let peak = 0
  for (let written = 0; written < 150 * MIB; written += 3 * 200_000) {
    const put = (bytes: number) => (name: string) => site.reaches('', () => site.put(name, bytes))
    await Promise.all([...held.map(put(112_000)), ...trimmed.map(put(88_000))])
    // NATS may remove a folder while it is being listed.
    const listed = await site.reaches('', async () => readdirSync(disk, { recursive: true, encoding: 'utf8' }))
    const files = listed.filter(file => file.includes('/streams/'))
    peak = Math.max(
      peak,
      files.map(sizeOf).reduce((sum, size) => sum + size, 0),
    )
  }
  site.say(`the streams of one NATS server took up to ${Math.ceil(peak / MIB)} MiB of its disk`)
  assert.ok(peak > 0 && peak < 100 * MIB)
  restoreStore()
  assertOnlyRefusals(site)
}

/** Breaks the backup store when the tables' archives have begun, and returns the function that repairs it. */
async function stallArchives(site: Site, tables: string[]): Promise<() => void> {
  for (const SourceTableName of tables) {
    const restore = { SourceTableName, TargetTableName: `Empty${SourceTableName}`, UseLatestRestorableTime: true }
    await site.reaches('the archive has begun', () => site.client.restoreTableToPointInTime(restore))
  }
  const store = join(site.folder, 'backups')
  renameSync(store, `${store}.away`)
  writeFileSync(store, '')
  return () => {
    rmSync(store)
    renameSync(`${store}.away`, store)
  }
}

async function fillNats(site: Site): Promise<void> {
  for (let i = 0; i < 10; i++) await site.put('Hog', 100)
  const connection = await connect({ servers: site.cluster.nats!.urls })
  const { streams } = await jetstreamManager(connection)
  await streams.add({ name: 'other', subjects: ['other'], num_replicas: 3 })
  const publish = async (mebibytes: number) => {
    for (let i = 0; i < mebibytes; i++) await connection.request('other', randomBytes(MIB), { timeout: 30_000 })
  }
  await publish(82)
  await site.expect('NatsAlmostFull', 'risk')
  await publish(9)
  await site.expect('NatsFull', 'down')
  await site.fill('Hog', /NATS, which stores/)
  await site.deleteItems('Hog', 10)
  await site.drop('Hog')
  await streams.delete('other')
  await connection.close()
  assertOnlyRefusals(site)
}

async function fillEtcd(site: Site): Promise<void> {
  const etcd = new EtcdClient({ endpoints: site.cluster.etcd.urls })
  const used = async () => Number((await etcd.repeat(member => member.maintenance.status())).dbSize)
  for (let i = 0; (await used()) < 0.905 * 32 * MIB; i++) {
    await etcd.repeat(member => member.put(`other/${i}`).value(randomBytes(50_000)).exec())
    // etcd counts a write only when it has committed its batch.
    if (i > 400) await new Promise(resolve => setTimeout(resolve, 150))
  }
  await site.expect('EtcdFull', 'down', /new tables/)
  await assert.rejects(site.create('Second'), { name: 'LimitExceededException', message: /etcd is full/ })
  await site.fill('Hog', LOG_HELD, 2)
  await site.drop('Hog')
  await etcd.repeat(member => member.delete().prefix('other/').exec())
  etcd.close()
  await site.reaches('tables can be created again', () => site.create('Second'))
  assert.deepEqual([...site.neighbourErrors], [])
}
