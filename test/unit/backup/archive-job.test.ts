import test from 'ava'
import { Aborted, NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { jobsPrefix } from '../../../server/cluster/jobs/account-jobs.ts'
import { readServiceProblems } from '../../../server/cluster/state/health/service-problems.ts'
import { tableKey } from '../../../server/cluster/state/records.ts'
import { ARCHIVES, EXPORTS, TIME_FLOOR } from '../../../server/ports/metadata/keys.ts'
import { Archives } from '../../../server/services/backup/archives/archives.ts'
import { gapWithin } from '../../../server/services/backup/archives/gaps.ts'
import { HealthJob } from '../../../server/services/backup/backups/health-job.ts'
import { Exports } from '../../../server/services/backup/exports/exports.ts'
import { Damaged } from '../../../server/services/backup/snapshots/verified-objects.ts'
import { backupMetrics } from '../../../server/telemetry/service-metrics.ts'
import { item, put } from '../partition/fixtures.ts'
import { archived, DAYS, live, realm } from './archived.ts'
import { tableRecord } from './fixtures.ts'

const DAY = 24 * 3600 * 1000

test('every time since the first base can be restored', async t => {
  const world = await archived()
  await world.round()
  const first = await world.record()
  const history = await live(world, 8, 1000)
  const { bases, latest } = await world.record()
  t.true(bases.length > 2)
  t.true(latest > history.at(-1)!.time)
  t.is(bases[0]!.time, first.bases[0]!.time)
  for (const { time, rows } of history) t.deepEqual(await world.at(time), rows)
  await t.throwsAsync(world.at(first.bases[0]!.time - 1), { instanceOf: Damaged })
})

test('entries are released only after they are archived', async t => {
  const world = await archived()
  t.is(world.leader.acknowledged(), 0)
  await world.round()
  const before = world.leader.acknowledged()
  await world.leader.write(put(item('a', 1)))
  t.is(world.leader.acknowledged(), before)
  await world.round()
  // The next round knows that the record has them.
  await world.round()
  t.is(world.leader.acknowledged(), world.applier.state.position)
})

test('an archive whose last entries are missing is damaged', async t => {
  const world = await archived()
  await world.round()
  await world.leader.write(put(item('a', 1)))
  await world.round()
  const { latest } = await world.record()
  t.is((await world.at(latest)).length, 1)
  await world.objects.delete((await world.names()).findLast(name => name.includes('/log/'))!)
  await t.throwsAsync(world.at(latest), { instanceOf: Damaged, message: /are missing/ })
})

test('a clock that was ahead for a while hides nothing that was written after it', async t => {
  const world = await archived()
  const { leader, clock } = world
  await world.round()
  await leader.write(put(item('before', 1)))
  clock.time += DAY
  await leader.write(put(item('ahead', 1)))
  clock.time -= DAY
  await leader.write(put(item('after', 1)))
  await leader.write(put(item('later', 1)))
  await world.round()
  await world.round()
  const { id, earlier } = world.tables.get('Plain')!.pointInTimeRecovery!
  t.deepEqual(earlier, ['archive-1'])
  const time = clock.now()
  const names = async () => (await world.at(time, id)).map(json => JSON.parse(json).p.S)
  t.deepEqual(await names(), ['after', 'ahead', 'before', 'later'])
  await live(world, 3, 1000)
  t.deepEqual(await names(), ['after', 'ahead', 'before', 'later'])
})

for (const tellsEnds of [false, true])
  test(`${tellsEnds ? 'an idle' : 'an'} archive begins again after it has run a year ahead`, async t => {
    const world = await archived({ tellsEnds })
    const { leader, clock, tables, metadata, objects } = world
    await leader.write(put(item('before', 1)))
    await world.round()
    const before = clock.now()
    await world.round()
    clock.time += 365 * DAY
    for (let i = 0; i < 3; i++) await world.round()
    clock.time -= 365 * DAY
    for (let i = 0; i < 3; i++) await world.round()
    await leader.write(put(item('after', 1)))
    const after = clock.now()
    await world.round()

    const table = tables.get('Plain')!
    const find = (name: string) => tables.get(name)
    const archives = new Archives({ metadata, objects, clock, tables: { find }, archive() {} })
    t.deepEqual(
      [await archives.earlierAt(table, before), await archives.earlierAt(table, after)],
      ['archive-1', undefined],
    )
    t.is((await world.at(before)).length, 1)
    t.is((await world.at(after, table.pointInTimeRecovery!.id)).length, 2)
    t.true(Number((await metadata.get(TIME_FLOOR))!.value) <= clock.now())
  })

test('an archive loses nothing while the time is not confirmed', async t => {
  const world = await archived()
  await live(world, 3, 1000)
  const { bases } = await world.record()
  t.true(bases.length > 1)
  world.clock.passed = () => 0
  world.clock.time += 365 * DAY
  await world.round()
  t.deepEqual((await world.record()).bases[0], bases[0])
  world.clock.passed = undefined
  await world.round()
  t.notDeepEqual((await world.record()).bases[0], bases[0])
})

test('a round that fails halfway loses nothing', async t => {
  const world = await archived()
  await world.round()
  const { metadata, leader, log } = world
  await leader.write(put(item('a', 1)))
  const time = world.clock.now()
  await leader.write(put(item('a', 2)))
  const { commit } = metadata
  metadata.commit = async () => {
    throw new Error('not now')
  }
  await t.throwsAsync(world.round, { message: 'not now' })
  metadata.commit = commit
  log.trim(leader.acknowledged())
  await world.round()
  t.is((await world.at(time)).length, 1)
  t.is((await world.at((await world.record()).latest)).length, 2)
})

test('only data that the recovery period needs is kept', async t => {
  const world = await archived()
  const history = await live(world, 12, DAY / 2)
  const before = await world.names()
  const { bases } = await world.record()
  const begin = world.clock.time - DAYS * DAY
  t.true(bases[0]!.time <= begin || bases.length < 3)
  t.true(bases[1]!.time > begin - DAY)
  for (const { time, rows } of history) if (time >= bases[0]!.time) t.deepEqual(await world.at(time), rows)
  // The last base before the window stays, and the one that is new.
  world.clock.time += 30 * DAY
  await world.round()
  world.clock.time += 30 * DAY
  await world.round()
  const after = await world.names()
  t.true(after.length < before.length)
  t.is((await world.record()).bases.length, 1)
  t.deepEqual(await world.at(world.clock.time - DAY), history.at(-1)!.rows)
})

test('nothing is swept while a table is restored from the archive', async t => {
  const world = await archived()
  await live(world, 4, DAY)
  const { bases } = await world.record()
  const filling = { kind: 'archive' as const, tableId: 'plain', archive: 'archive-1', tableArn: '', time: 0 }
  world.tables.set('Copy', tableRecord({ id: 'copy', name: 'Copy', status: 'CREATING', filling }))
  world.clock.time += 30 * DAY
  await world.round()
  t.true((await world.record()).bases.length >= bases.length)
  world.tables.delete('Copy')
  world.clock.time += 30 * DAY
  await world.round()
  t.is((await world.record()).bases.length, 1)
})

test('an archive stays as long as an export is written from it', async t => {
  const world = await archived()
  const history = await live(world, 4, DAY)
  const { bases } = await world.record()
  const exports = new Exports({ ...world, random: systemRandom, realm })
  const request = {
    type: undefined,
    time: world.clock.time,
    bucket: 'b',
    sse: 'AES256',
    format: 'ION',
    asked: '',
  } as const
  const archive = { tableId: 'plain', archive: 'archive-1' }
  const record = await exports.create({ tableName: 'Plain', tableArn: '', archive, request }, id => id)
  world.clock.time += 30 * DAY
  await world.round()
  t.true((await world.record()).bases.length >= bases.length)
  const { pointInTimeRecovery: _, ...table } = world.tables.get('Plain')!
  world.tables.set('Plain', table)
  await world.round()
  t.deepEqual(await world.at(history.at(-1)!.time), history.at(-1)!.rows)
  const key = `${jobsPrefix(EXPORTS, realm, 'Plain')}${record.id}`
  await world.metadata.commit({
    guards: [],
    puts: [{ key, value: JSON.stringify({ ...record, status: 'COMPLETED' }) }],
  })
  await world.round()
  t.deepEqual(await world.names(), [])
})

test('an unused archive is removed', async t => {
  const world = await archived()
  await live(world, 2, 1000)
  const { pointInTimeRecovery: _, ...table } = world.tables.get('Plain')!
  world.tables.set('Plain', table)
  // A stopped task leaves the rest to the next controller.
  let looks = 0
  await t.throwsAsync(
    world.round(() => ++looks > 5),
    { instanceOf: Aborted },
  )
  t.true((await world.names()).length > 0)
  await world.round()
  t.deepEqual(await world.names(), [])
  t.deepEqual(await world.metadata.list(ARCHIVES), [])
})

test('an archive stays while the metadata has its table, even if this server does not serve that region', async t => {
  const world = await archived()
  await live(world, 2, 1000)
  const names = await world.names()
  const key = tableKey({ ...realm, region: 'elsewhere' }, 'Plain')
  await world.metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(world.tables.get('Plain')) }] })
  world.tables.clear()
  await world.round()
  t.deepEqual(await world.names(), names)
  await world.metadata.commit({ guards: [], deletes: [key] })
  await world.round()
  t.deepEqual(await world.names(), [])
})

test('an idle table is archived again after all pending entries were lost', async t => {
  const world = await archived()
  await world.round()
  await world.leader.write(put(item('lost', 1)))
  world.log.trim(world.applier.state.position)
  await world.round()
  t.is((await world.at((await world.record()).latest)).length, 1)
})

test('after lost entries, the archive continues from a new base', async t => {
  const world = await archived()
  await world.round()
  const history = await live(world, 2, 1000)
  for (let i = 0; i < 5; i++) await world.leader.write(put(item('lost', i)))
  world.log.trim(world.applier.state.position - 2)
  const inGap = world.clock.now()
  await world.round()
  const later = world.clock.now()
  await world.leader.write(put(item('later', 1)))
  await world.round()
  t.deepEqual(await world.at(history[0]!.time), history[0]!.rows)
  await t.throwsAsync(world.at(inGap), { instanceOf: Damaged })
  t.is((await world.at(later)).length, 8)
  const window = { earliest: 0, ...(await world.record()) }
  const periods = [[history[0]!.time], [inGap], [later], [history[0]!.time, later]]
  t.deepEqual(
    periods.map(([from, to]) => Boolean(gapWithin(window, from!, to))),
    [false, true, false, true],
  )
  t.like(await readServiceProblems(world.metadata, later), [{ reason: 'ArchiveGap', level: 'note' }])
})

test('a missing log is an error only while its table exists', async t => {
  const { round, leader, tables } = await archived()
  await round()
  leader.history.entries = () => Promise.reject(new Error('the log is gone'))
  await t.throwsAsync(round, { message: 'the log is gone' })
  leader.history.entries = () => {
    tables.clear()
    return Promise.reject(new Error('the log is gone'))
  }
  await t.notThrowsAsync(round)
})

test('an unavailable store and a late archive are problems and metrics until they recover', async t => {
  const { round, metadata, clock, objects, names, ...world } = await archived()
  const tables = { list: () => [...world.tables.keys()], find: (name: string) => world.tables.get(name) }
  const job = new HealthJob({ metadata, clock, tables, probedStore: objects, random: systemRandom, logger: silent })
  let elapsed = 0
  const check = async () => {
    elapsed += 30_000
    clock.monotonic = () => elapsed
    for (const task of await job.tasks()) await task.run(NEVER_ABORTED, () => {})
    const values = []
    for (const metric of backupMetrics(() => job.health))
      for (const { value } of await metric.read()) values.push(Math.floor(value as number))
    return { values, reasons: (await readServiceProblems(metadata, clock.now())).map(({ reason }) => reason) }
  }
  await round()
  t.deepEqual(await check(), { values: [1, 0, 0], reasons: [] })
  const { list } = objects
  objects.list = () => {
    throw new Error('ECONNREFUSED')
  }
  clock.time += 400_000
  t.deepEqual(await check(), { values: [0, 0, 400], reasons: ['ArchiveLate', 'BackupStoreUnavailable'] })
  objects.list = list
  await round()
  t.deepEqual(await check(), { values: [1, 0, 0], reasons: [] })
  t.false((await names()).some(name => name.startsWith('probes/')))
})
