/** Disks and files that fail: full, truncated and stalled. */

import { execFileSync } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  CreateTableCommand,
  DeleteTableCommand,
  GetItemCommand,
  PutItemCommand,
  ScanCommand,
  waitUntilTableExists,
  waitUntilTableNotExists,
} from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import { silent } from '../../server/base/logger.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import type { Database } from '../../server/engine/store/engines/engine.ts'
import { lockFolder } from '../../server/main/storage/folder-lock.ts'
import { Clients, request } from '../cluster/failover/clients.ts'
import { startTestNode } from '../helpers/node.ts'
import { Nodes } from '../helpers/nodes.ts'
import { tempFolder } from '../helpers/temp.ts'

/** RocksDB reserves 13 MB for each store that takes writes, so a smaller disk would stay full without the ballast. */
const SIZE = 96 * 1024 * 1024

function mount(folder: string): void {
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${SIZE}`, 'tmpfs', folder], { stdio: 'ignore' })
}

const unmount = (folder: string) => void execFileSync('umount', ['-l', folder])

/** Mounts a small file system for the test. */
function mounted(t: ExecutionContext, folder: string): string {
  mkdirSync(folder, { recursive: true })
  mount(folder)
  t.teardown(() => unmount(folder))
  return folder
}

function fill(folder: string): () => void {
  const ballast = join(folder, 'ballast')
  const { bavail, bsize } = statfsSync(folder)
  writeFileSync(ballast, Buffer.alloc(bavail * bsize))
  return () => rmSync(ballast)
}

test.serial('on a full disk others lead, nothing is lost, and the node recovers when there is space', async t => {
  const root = await tempFolder(t)
  const small = mounted(t, join(root, 'n0'))
  const folder = (node: string) => {
    mkdirSync(join(root, node), { recursive: true })
    return join(root, node)
  }
  const nodes = await Nodes.start(t, { folder, partitionsPerTable: 2, ttl: 2000 })
  const table = await nodes.table('T')
  const ids = table.partitions.map(({ id }) => id)
  const { host } = nodes.node('n0')
  const isLedByOthers = () => ids.every(id => nodes.leader(id) && nodes.leading(id)!.name !== 'n0')
  await until(() => ids.some(id => nodes.leading(id)?.name === 'n0'))
  const clients = new Clients(t, nodes, table, 6)
  const value = 'v'.repeat(20_000)
  const put = (i: number) => request(nodes, table, `big${i}`, { kind: 'put', value: `${i} ${value}` })

  const empty = fill(small)
  // Rows are committed a few hundred at a time.
  for (let i = 0; !host.isDiskFailing && i < 3000; i++) await put(i).catch(() => {})
  t.true(host.isDiskFailing)
  await until(isLedByOthers)
  for (let i = 0; i < 20; i++) await put(i)
  t.deepEqual(host.stopped(), [])
  const { epoch } = nodes.leader(ids[0]!)!
  await t.throwsAsync(
    host.succeed(ids[0]!, { epoch, applied: { position: 1, chain: '' } }),
    undefined,
    'it leads nothing',
  )

  empty()
  await until(() => !host.isDiskFailing)
  const isThere = (id: string) =>
    host.replica(id)!.progress.applied >= nodes.leading(id)!.host.replica(id)!.progress.applied
  await until(() => ids.every(isThere))
  for (const name of ['n1', 'n2']) await nodes.node(name).host.leave()
  await until(() => ids.every(id => nodes.leading(id)?.name === 'n0' && nodes.leader(id)))
  for (let i = 0; i < 20; i++)
    t.deepEqual(await request(nodes, table, `big${i}`, { kind: 'get' }), { kind: 'value', value: `${i} ${value}` })
  await clients.verify(t)
})

test.serial('a data folder is locked on a full disk, and can be used if not even the lock can be created', async t => {
  const folder = { dataDir: mounted(t, await tempFolder(t)), logger: silent }
  const inUse = { message: /is in use/ }
  fill(folder.dataDir)
  const unlock = await lockFolder(folder)
  await t.throwsAsync(lockFolder(folder), inUse)
  unlock()

  const { files, ffree } = statfsSync(folder.dataDir)
  execFileSync('mount', ['-o', `remount,nr_inodes=${files - ffree}`, folder.dataDir])
  const unlockAgain = await lockFolder(folder)
  await t.throwsAsync(lockFolder(folder), inUse)
  unlockAgain()

  renameSync(join(folder.dataDir, 'lock'), join(folder.dataDir, 'other'))
  const warnings: string[] = []
  await lockFolder({ ...folder, logger: { ...silent, warn: (_, message) => void warnings.push(message) } })
  t.regex(warnings.join(), /cannot create the lock/)
})

const LARGE = 'v'.repeat(20_000)

function truncateLargest(folder: string): void {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(name => join(folder, name))
  const [largest] = files.sort((a, b) => statSync(b).size - statSync(a).size)
  truncateSync(largest!, Math.floor(statSync(largest!).size / 2))
}

/** Starts nodes with two tables of one partition each. The faults hit the leader of `table`. */
async function twoTables(t: ExecutionContext, count: number) {
  const root = await tempFolder(t)
  const folder = (node: string) => {
    mkdirSync(join(root, node), { recursive: true })
    return join(root, node)
  }
  const nodes = await Nodes.start(t, { nodes: count, folder, partitionsPerTable: 1, ttl: 10_000 })
  // The lease of a killed node would keep the process alive until it expires.
  t.teardown(async () => {
    for (const name of [...nodes.running.keys()]) await nodes.stop(name)
  })
  const databases = new Map<string, Database>()
  const open = nodes.engine.open.bind(nodes.engine)
  nodes.engine.open = async (path, partition) => {
    const opened = await open(path, partition)
    databases.set(path, opened.database)
    return opened
  }
  const [table, other] = [await nodes.table('T'), await nodes.table('Other')]
  const { id } = table.partitions[0]!
  const { name, host } = nodes.leading(id)!
  const put = (into: TableRecord, key: string, value: string) => request(nodes, into, key, { kind: 'put', value })
  const has = async (from: TableRecord, key: string, value: string) =>
    t.deepEqual(await request(nodes, from, key, { kind: 'get' }), { kind: 'value', value })
  const path = join(root, name, id)
  return { nodes, host, table, other, id, put, has, path, replica: host.replica(id)!, database: databases.get(path)! }
}

test('a truncated file stops one replica, another one answers, and the replica is rebuilt', async t => {
  const { host, table, other, id, put, has, replica, path } = await twoTables(t, 3)
  for (let i = 0; i < 40; i++) await put(table, `k${i}`, LARGE)
  await replica.checkpoint()
  await replica.space.compact(true)
  truncateLargest(path)
  for (let i = 0; i < 40; i++) await has(table, `k${i}`, LARGE)
  t.regex(replica.damage!.message, /cannot be read/)
  t.truthy(host.replica(other.partitions[0]!.id))
  await until(() => existsSync(`${path}.stopped`) && host.replica(id) !== undefined)
  const page = await host.replica(id)!.range({ from: Buffer.of(0), to: Buffer.alloc(5, 255), maxBytes: 1e9 })
  t.is(page.rows.length, 40)
})

test('a truncated file of a single process stops one table, which can be deleted after a restart', async t => {
  const dataDir = await tempFolder(t)
  let node = await startTestNode({ dataDir, partitions: 1 })
  t.teardown(() => node.close())
  const restart = async () => {
    await node.close()
    node = await startTestNode({ dataDir })
  }
  const item = (i: number) => ({ p: { N: `${i}` }, v: { S: LARGE } })
  const put = (TableName: string, i: number) => node.client().send(new PutItemCommand({ TableName, Item: item(i) }))
  for (const TableName of ['Damaged', 'Other']) {
    const KeySchema = [{ AttributeName: 'p', KeyType: 'HASH' as const }]
    const AttributeDefinitions = [{ AttributeName: 'p', AttributeType: 'N' as const }]
    await node
      .client()
      .send(new CreateTableCommand({ TableName, KeySchema, AttributeDefinitions, BillingMode: 'PAY_PER_REQUEST' }))
    await waitUntilTableExists({ client: node.client(), minDelay: 0.05, maxDelay: 0.5, maxWaitTime: 60 }, { TableName })
  }
  for (let i = 0; i < 30; i++) await put('Damaged', i)
  await restart()
  truncateLargest(join(dataDir, 'partitions'))
  await t.throwsAsync(node.client().send(new ScanCommand({ TableName: 'Damaged' })), { name: 'InternalServerError' })
  await put('Other', 1)
  await restart()
  const { Item } = await node.client().send(new GetItemCommand({ TableName: 'Other', Key: { p: { N: '1' } } }))
  t.deepEqual(Item, item(1))
  await node.client().send(new DeleteTableCommand({ TableName: 'Damaged' }))
  const waiter = { client: node.client(), minDelay: 0.05, maxDelay: 0.5, maxWaitTime: 30 }
  await waitUntilTableNotExists(waiter, { TableName: 'Damaged' })
})

/** Makes the calls of a method wait until `recover` is called. */
function stall(t: ExecutionContext, database: Database, method: 'write' | 'checkpoint') {
  const original = database[method].bind(database) as (...parameters: unknown[]) => Promise<void>
  const [stalled, recovered] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  t.teardown(() => recovered.resolve())
  database[method] = async (...parameters: unknown[]) => {
    stalled.resolve()
    await recovered.promise
    return original(...parameters)
  }
  return { stalled: stalled.promise, recover: recovered.resolve }
}

for (const count of [1, 3])
  test(`stalled commits delay only their own writes, and a logged write succeeds (${count} nodes)`, async t => {
    const { table, other, put, has, replica, database } = await twoTables(t, count)
    const { recover } = stall(t, database, 'write')
    const value = 'v'.repeat(300_000)
    let written = 0
    // Writes wait when the changes in memory have reached their limit.
    while (true) {
      const write = put(table, `k${written++}`, value).then(() => true)
      const isWaiting = () => replica.lag > 0 || replica.leader === undefined
      if (await Promise.race([write, sleep(500).then(() => !isWaiting() && write)])) continue
      await put(other, 'k', 'other')
      await has(other, 'k', 'other')
      await write
      break
    }
    // Another replica takes over while the stall lasts. A single one has to wait for its end.
    if (count === 1) recover()
    for (let i = 0; i < written; i++) await has(table, `k${i}`, value)
  })

for (const step of ['write', 'checkpoint'] as const)
  test(`a checkpoint that stalls in ${step} fails no write and leaves other tables alone`, async t => {
    const { table, other, put, has, replica, database } = await twoTables(t, 1)
    const { stalled, recover } = stall(t, database, step)
    const checkpoint = replica.checkpoint()
    await stalled
    await put(table, 'k', 'stalled')
    await put(other, 'k', 'other')
    await has(other, 'k', 'other')
    recover()
    await checkpoint
    await has(table, 'k', 'stalled')
  })
