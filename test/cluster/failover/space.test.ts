/** Storage nodes whose disks or log service report little space. `npm run campaign -- space` fills real ones. */

import { mkdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { eventually, until } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { type FileSystem, reserveOf, systemFiles } from '../../../server/base/files/filesystem.ts'
import { silent } from '../../../server/base/logger.ts'
import { DeletedTables } from '../../../server/cluster/controller/deleted-tables.ts'
import { spaceProblems } from '../../../server/cluster/controller/space-problems.ts'
import { ClusterState } from '../../../server/cluster/state/cluster-state.ts'
import { readShortages } from '../../../server/cluster/state/health/shortages.ts'
import { receiveCopy } from '../../../server/cluster/storage-node/copies/copy-transfer.ts'
import { PartitionStores } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import { accountOf } from '../../../server/data/model/account.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { Throttled } from '../../../server/data/model/throttling.ts'
import { SpaceAdmission } from '../../../server/gateway/admission/space.ts'
import { Nodes } from '../../helpers/nodes.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { item, key, put, remove } from '../../unit/partition/fixtures.ts'
import { request } from './clients.ts'

const SIZE = 100 * 1024 ** 3
const FULL = 0.9 * reserveOf(SIZE)
const ALL = ['n0', 'n1', 'n2']
const noSpace = () => Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })

async function start(t: ExecutionContext, partitionsPerTable = 1) {
  const root = await tempFolder(t)
  const free = new Map<string, number>()
  const fileSystem: FileSystem = {
    ...systemFiles,
    space: async folder => ({ size: SIZE, free: free.get(basename(folder)) ?? SIZE }),
    write: (path, chunks) => (free.get('n0') === 0 ? Promise.reject(noSpace()) : systemFiles.write(path, chunks)),
  }
  const folder = (node: string) => mkdirSync(join(root, node), { recursive: true }) ?? join(root, node)
  const nodes = await Nodes.start(t, { folder, fileSystem, partitionsPerTable, ttl: 10_000 })
  t.teardown(async () => {
    for (const name of ALL) await nodes.stop(name)
  })
  const table = await nodes.table('T')
  const becomes = async (read: () => Promise<string>, expected: string) => {
    t.is(await eventually(read, expected), expected)
  }
  const outcome = (work: Promise<unknown>) =>
    work.then(
      () => 'done',
      error => (error instanceof Throttled ? error.reason : Promise.reject(error)),
    )
  const puts = (into = table) => outcome(request(nodes, into, 'k', { kind: 'put', value: 'v' }))
  const deletes = () => outcome(request(nodes, table, 'k', { kind: 'delete' }))
  const status = async () => {
    const problems = spaceProblems(await readShortages(nodes.metadata), await ClusterState.read(nodes.metadata))
    return problems.map(({ reason, level }) => `${reason} ${level}`).join()
  }
  /** Makes all disks refuse writes, and waits until the tables have no leaders. */
  const exhaust = async (...tables: TableRecord[]) => {
    for (const name of ALL) free.set(name, 0)
    for (const name of ALL) nodes.node(name).host.reportDiskError(noSpace())
    const ids = tables.flatMap(({ partitions }) => partitions.map(({ id }) => id))
    for (const id of ids) nodes.leader(id)?.break(noSpace())
    await until(() => ids.every(id => !nodes.leading(id)))
  }
  return { root, nodes, table, free, becomes, outcome, puts, deletes, status, exhaust }
}

test('most disks being full refuses growth but not deletes, until there is space', async t => {
  const { nodes, table, free, becomes, outcome, puts, deletes, status } = await start(t)
  const [first, second] = ALL.filter(name => name !== nodes.leading(table.partitions[0]!.id)!.name)
  free.set(first!, FULL)
  await becomes(status, 'DiskFull risk')
  t.is(await puts(), 'done')
  free.set(second!, FULL)
  await becomes(puts, 'StorageDiskFull')
  t.deepEqual([await status(), await deletes()], ['DiskFull down', 'done'])
  t.is(await outcome(nodes.transactions.write([{ table, command: put(item('a', 1)) }])), 'StorageDiskFull')
  t.is(await outcome(nodes.transactions.write([{ table, command: remove(key('a', 1)) }])), 'done')
  const admission = new SpaceAdmission(nodes.metadata, systemClock)
  await t.throwsAsync(admission.admit('CreateTable')!, { name: 'LimitExceededException' })
  t.is(admission.admit('DeleteTable'), undefined)
  free.clear()
  await becomes(puts, 'done')
  await becomes(status, '')
})

test('a filling NATS is reported, then refuses growth, and at last deletes', async t => {
  const { nodes, becomes, puts, deletes, status } = await start(t)
  const all = async () => [await status(), await puts(), await deletes()].join()
  for (const [usedBytes, expected] of [
    [85e8, 'NatsAlmostFull risk,done,done'],
    [92e8, 'NatsFull down,NatsFull,done'],
    [98e8, 'NatsFull down,NatsFull,NatsFull'],
    [10e8, ',done,done'],
  ] as const) {
    for (const name of ALL) nodes.node(name).host.space.log = { service: 'nats', usedBytes, limitBytes: 1e10 }
    await becomes(all, expected)
  }
})

test('a tight disk gets the space of deleted items back', async t => {
  const { root, nodes, table, free } = await start(t)
  const { id } = table.partitions[0]!
  const value = 'v'.repeat(150_000)
  for (let i = 0; i < 30; i++) await request(nodes, table, `k${i}`, { kind: 'put', value })
  for (let i = 1; i < 30; i++) await request(nodes, table, `k${i}`, { kind: 'delete' })
  const { name, host } = nodes.leading(id)!
  await host.replica(id)!.checkpoint()
  const size = async () => (await systemFiles.size(join(root, name, id)))!
  const before = await size()
  t.true(host.space.reusableBytes > 4e6)
  free.set(name, FULL)
  await until(async () => (await size()) < before - 4e6)
  t.deepEqual(await request(nodes, table, 'k0', { kind: 'get' }), { kind: 'value', value })
})

test('a table is deleted although no disk accepts writes', async t => {
  const { nodes, table, exhaust } = await start(t, 2)
  await nodes.transactions.write(Array.from({ length: 20 }, (_, i) => ({ table, command: put(item(`${i}`, 1)) })))
  await exhaust(table)
  await nodes.catalog.delete('T', () => {})
  await until(() => nodes.catalog.find('T') === undefined)
  t.true(ALL.every(name => nodes.node(name).host.isDiskFailing))
})

test('that deletion waits while another table may need the outcome of a transaction', async t => {
  const { nodes, table, free, exhaust } = await start(t)
  const [other, plain] = [await nodes.table('Other'), await nodes.table('Plain')]
  await nodes.transactions.write([table, other].map(table => ({ table, command: put(item('a', 1)) })))
  await exhaust(table, other, plain)
  for (const name of ['T', 'Plain']) await nodes.catalog.delete(name, () => {})
  await until(() => nodes.catalog.find('Plain') === undefined)
  t.true(await nodes.exists(table.partitions[0]!.id))
  free.clear()
  await until(() => nodes.catalog.find('T') === undefined)
})

test('a node with a full disk still sends copies, but receives none', async t => {
  const { root, nodes, table, free } = await start(t)
  const { id } = table.partitions[0]!
  await until(() => nodes.node('n1').host.replica(id) !== undefined)
  for (const name of ['n1', 'n3']) free.set(name, reserveOf(SIZE) / 2)
  const folder = join(root, 'n3')
  mkdirSync(folder)
  const files = new PartitionStores(folder, nodes.metadata, 'n3', nodes.engine, nodes.options.fileSystem)
  const receive = () => receiveCopy(id, nodes.node('n1').host.copyStore(id), files)
  await t.throwsAsync(receive(), { message: /too little room/ })
  t.deepEqual(await systemFiles.list(folder), [])
  free.delete('n3')
  await receive()
  t.deepEqual(await systemFiles.list(folder), [id])
})

test('a deleted table keeps its files for its stream only while the disks have room', async t => {
  const { nodes, table, free, becomes, status } = await start(t)
  const stream = { stream: { viewType: 'KEYS_ONLY' as const }, latestStreamLabel: '2024-01-01T00:00:00.000' }
  await nodes.catalog.change('T', current => ({ ...current, ...stream }))
  await nodes.catalog.delete('T', () => {})
  const deleted = new DeletedTables(nodes.metadata, { region: 'test' }, systemClock, silent)
  await deleted.start()
  await until(() => deleted.list(accountOf(table)).length > 0)
  const isKept = () => deleted.clear().then(() => nodes.exists(table.partitions[0]!.id))
  t.true(await isKept())
  for (const name of ALL) free.set(name, FULL)
  await becomes(status, 'DiskFull down')
  t.false(await isKept())
})
