import test from 'ava'
import { NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import type { TableChange, Tables } from '../../../server/cluster/state/database.ts'
import { readServiceProblems } from '../../../server/cluster/state/health/service-problems.ts'
import { itemSize } from '../../../server/data/model/size.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { TIME_FLOOR } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { BucketDenied, NO_STORE } from '../../../server/ports/objects/objects.ts'
import { ArchiveJob } from '../../../server/services/backup/archives/archive-job.ts'
import { Archives } from '../../../server/services/backup/archives/archives.ts'
import { BackupJob } from '../../../server/services/backup/backups/backup-job.ts'
import { Backups } from '../../../server/services/backup/backups/backups.ts'
import { momentOf } from '../../../server/services/backup/restores/restore-source.ts'
import { RestoreSources } from '../../../server/services/backup/restores/sources.ts'
import { readManifest } from '../../../server/services/backup/snapshots/manifest.ts'
import { AwkwardStore } from '../../helpers/awkward-objects.ts'
import { parallelismOn } from '../jobs/parallelism.ts'
import { item, put } from '../partition/fixtures.ts'
import { archived, live, realm } from './archived.ts'
import { all, given, tableRecord, textsAt } from './fixtures.ts'

/** Registers a backup of one item. Writing the manifest fails while `world.failure` is set. */
async function begun() {
  const { leader, leaders, clock } = await given()
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const objects = new AwkwardStore()
  const world: { failure?: Error; table?: TableRecord } = { failure: new Error('not today'), table: tableRecord() }
  const write = objects.put.bind(objects)
  objects.put = async (name, bytes) => {
    if (world.failure && name.endsWith('manifest.zst')) throw world.failure
    await write(name, bytes)
  }
  const tables = {
    list: () => ['Plain'],
    find: () => world.table,
    change: async (_: string, change: TableChange) => (world.table = change(world.table!, 0)),
    latest: async () => world.table,
    // The partition has no leader when the backup is requested.
    statistics: async () => ({ table: { items: 0, bytes: 0 }, indexes: {} }),
  } as Partial<Tables> as Tables
  const parallelism = parallelismOn(metadata)
  const deps = { metadata, parallelism, objects, tables, leaders, clock, random: systemRandom, realm, logger: silent }
  await leader.write(put(item('a', 1)))
  const backups = new Backups(deps)
  const { id } = await backups.create(tableRecord(), 'one')
  const job = new BackupJob(deps)
  const round = async () => {
    for (const { run } of await job.tasks()) await run(NEVER_ABORTED, () => {})
  }
  const problems = () => readServiceProblems(metadata, clock.now())
  return { world, clock, deps, problems, objects, round, record: () => backups.find('Plain', id) }
}

test('a failed backup is retried and its first attempt is removed', async t => {
  const { world, objects, round, record } = await begun()
  await t.throwsAsync(round, { message: 'not today' })
  t.is((await record())!.status, 'CREATING')
  world.failure = undefined
  await round()
  const { status, manifest: ref } = (await record())!
  t.is(status, 'AVAILABLE')
  const manifest = await readManifest(objects, ref!)
  t.deepEqual(await textsAt({ objects, manifest, time: manifest.time }), [JSON.stringify(item('a', 1))])
  const folder = ref!.name.slice(0, -'manifest.zst'.length)
  for (const { name } of await all(objects.list(''))) t.true(name.startsWith(folder))
})

test('a finished backup reports its own totals, and not those of its request', async t => {
  const { world, round, record } = await begun()
  t.deepEqual((await record())!.statistics, { items: 0, bytes: 0 })
  world.failure = undefined
  await round()
  t.deepEqual((await record())!.statistics, { items: 1, bytes: itemSize(item('a', 1)) })
})

test('a backup is given up when its table has gone, when it is denied from the start, and after hours', async t => {
  const [gone, denied, old] = [await begun(), await begun(), await begun()]
  gone.world.table = undefined
  denied.objects.refuses = method => method === 'put'
  // The backup may have been dated by a clock that was behind, so its first failure is never its last.
  old.clock.time += 6 * 3600 * 1000
  await t.throwsAsync(old.round, { message: 'not today' })
  old.clock.time += 10 * 60_000
  for (const { round, record, objects, problems } of [gone, denied, old]) {
    await round()
    t.like(await problems(), [{ reason: 'BackupFailed', table: 'Plain' }])
    t.is(await record(), undefined)
    await round()
    t.deepEqual(await all(objects.list('')), [])
  }
})

test('a deletion waits six hours for its final backup, which is then reported as missing for a day', async t => {
  const { world, clock, round, problems } = await begun()
  world.table = tableRecord({ status: 'DELETING', farewell: { backup: 'final', time: clock.now() } })
  for (let i = 0; i < 6; i++) {
    await t.throwsAsync(round, { message: 'not today' })
    t.truthy(world.table.farewell)
    clock.time += 3_600_000
  }
  await round()
  t.is(world.table.farewell, undefined)
  t.is((await problems()).at(-1)!.what, 'the table Plain was deleted without a final backup: not today')
  clock.time += 24 * 3_600_000
  t.deepEqual(await problems(), [])
})

test('on full disks, a deletion waits only ten minutes for its final backup', async t => {
  const { world, clock, round, deps } = await begun()
  world.table = tableRecord({ status: 'DELETING', farewell: { backup: 'final', time: clock.now() } })
  const puts = [
    { key: 'shortages/n/0', value: JSON.stringify({ node: 'n', disk: 'full' }) },
    { key: 'partitions/p', value: JSON.stringify({ id: 'p', tableId: world.table.id, replicas: ['n'] }) },
  ]
  await deps.metadata.commit({ guards: [], puts })
  await t.throwsAsync(round, { message: 'not today' })
  clock.time += 600_000
  await round()
  t.is(world.table.farewell, undefined)
})

test('an overdue final backup is still retried after a restart', async t => {
  const { world, round, deps } = await begun()
  world.table = tableRecord({ status: 'DELETING', farewell: { backup: 'final', time: 0 } })
  await t.throwsAsync(round, { message: 'not today' })
  world.failure = undefined
  await round()
  t.like(await new Backups(deps).find('Plain', 'final'), { type: 'SYSTEM', status: 'AVAILABLE' })
})

test('without a store, a deletion does not wait for a final backup', async t => {
  const { world, clock, deps, problems } = await begun()
  world.table = tableRecord({ status: 'DELETING', farewell: { backup: 'final', time: clock.now() } })
  for (const { run } of await new BackupJob({ ...deps, objects: NO_STORE }).tasks()) await run(NEVER_ABORTED, () => {})
  t.is(world.table.farewell, undefined)
  t.regex((await problems()).at(-1)!.what, /without a final backup: No backup store is configured/)
})

test('a backup keeps its objects if the commit that completes it only seems to fail', async t => {
  const { world, deps, round, record } = await begun()
  world.failure = undefined
  const commit = deps.metadata.commit.bind(deps.metadata)
  deps.metadata.commit = change =>
    commit(change).then(done => (change.puts?.[0]?.key === TIME_FLOOR ? done : Promise.reject(new Error('no answer'))))
  await t.throwsAsync(round, { message: 'no answer' })
  t.is((await record())!.status, 'AVAILABLE')
  await t.notThrowsAsync(new Backups(deps).check((await record())!))
})

test('a backup that has stored something outlasts refusals for 15 minutes', async t => {
  for (const passes of [true, false]) {
    const { world, clock, objects, round, record } = await begun()
    world.failure = undefined
    objects.refuses = (_, name) => name.endsWith('manifest.zst')
    for (let i = 0; i < 3; i++) {
      await t.throwsAsync(round, { instanceOf: BucketDenied })
      objects.refuses = () => true
      clock.time += 5 * 60_000
    }
    objects.refuses = () => !passes
    await round()
    t.is((await record())?.status, passes ? 'AVAILABLE' : undefined)
  }
})

test('the archive of a deleted table stands in for a final backup that has failed, and ends with it', async t => {
  const world = await archived()
  const { clock, tables, objects, deps } = world
  const { rows } = (await live(world, 3, 1000)).at(-1)!
  const { latest } = await world.record()
  const [table] = tables.values()
  tables.set(table!.name, { ...table!, status: 'DELETING', farewell: { backup: 'final', time: clock.now() } })
  deps.tables.statistics = async () => ({ table: { items: 3, bytes: 30 }, indexes: {} })
  const job = new BackupJob(deps)
  async function round() {
    for (const { run } of await job.tasks()) await run(NEVER_ABORTED, () => {})
    await world.round()
  }
  objects.refuses = method => method === 'put'
  await t.throwsAsync(round)
  clock.time += 6 * 3_600_000
  await round()
  t.is(tables.get(table!.name)!.farewell, undefined)
  t.regex((await readServiceProblems(deps.metadata, clock.now())).at(-1)!.what, /its archive up to .* is kept/)
  tables.clear()
  objects.refuses = () => false

  clock.time += 34 * 24 * 3_600_000
  await round()
  const backups = new Backups(deps)
  const backup = (await backups.find(table!.name, 'final'))!
  t.like(backup, { type: 'SYSTEM', status: 'AVAILABLE', createdAt: latest })
  await backups.check(backup)
  const filling = { kind: 'backup' as const, key: backups.key(backup), backupArn: '', tableArn: '', time: latest }
  t.deepEqual((await textsAt(await momentOf(filling, deps, NEVER_ABORTED))).sort(), rows)

  clock.time += 24 * 3_600_000
  for (let i = 0; i < 3; i++) await round()
  t.deepEqual(await world.names(), [])
})

test('the archive of a deleted table has its last writes, and lives as long as its final backup', async t => {
  const world = await archived()
  const { clock, tables, deps, leader } = world
  const [, earlier] = await live(world, 3, 1000)
  const earliest = (await world.record()).bases[0]!.time
  await leader.write(put(item('last', 1)))
  const deletedAt = (clock.time += 1000)
  const [table] = tables.values()
  tables.set(table!.name, { ...table!, status: 'DELETING', deletedAt, farewell: { backup: 'final', time: deletedAt } })
  deps.tables.statistics = async () => ({ table: { items: 4, bytes: 40 }, indexes: {} })
  const archiveJob = new ArchiveJob(deps)
  const job = new BackupJob({ ...deps, finishArchive: (table, signal) => archiveJob.finish(table, signal) })
  async function round() {
    for (const { run } of await job.tasks()) await run(NEVER_ABORTED, () => {})
    await world.round()
  }
  await round()
  tables.clear()
  clock.time += 34 * 24 * 3_600_000
  await round()
  const backups = new Backups(deps)
  const backup = (await backups.find(table!.name, 'final'))!
  t.like(await new Archives({ ...deps, archive() {} }).lastWindow(backup), { earliest, latest: deletedAt })
  t.deepEqual(await world.at(earlier!.time), earlier!.rows)
  t.true((await world.at(deletedAt)).includes(JSON.stringify(item('last', 1))))

  const sources = new RestoreSources(deps)
  t.false(sources.isRead(backup))
  const filling = { kind: 'archive' as const, tableId: table!.id, archive: 'archive-1', tableArn: '', time: deletedAt }
  tables.set('copy', tableRecord({ account: '222222222222', filling }))
  t.true(sources.isRead(backup))
  tables.clear()

  await backups.delete(backup)
  for (let i = 0; i < 2; i++) await round()
  t.deepEqual(await world.names(), [])
})
