/** The archive of a table without writes advances without rounds, and never claims a write that it lacks. */
import test from 'ava'
import { ARCHIVE_TIMES, ARCHIVES } from '../../../server/ports/metadata/keys.ts'
import type { Commit } from '../../../server/ports/metadata/metadata.ts'
import { listArchives, readArchive } from '../../../server/services/backup/archives/latest-time.ts'
import { item, put } from '../partition/fixtures.ts'
import { archived, DAYS, live } from './archived.ts'

async function idle() {
  const world = await archived({ tellsEnds: true })
  await world.leader.write(put(item('a', 1)))
  for (let i = 0; i < 4; i++) await world.round()
  const [entry] = await world.metadata.list(ARCHIVES)
  const latest = async () => (await readArchive(world.metadata, entry!.key))!.record.latest
  return { ...world, entry: entry!, latest }
}

test('an idle archive has released its log, and advances without calls to its partition', async t => {
  const { entry, latest, round, leaders, leader, applier, metadata, clock } = await idle()
  t.is(leader.acknowledged(), applier.state.position)
  leaders.find = () => t.fail()
  const before = clock.now()
  await round()
  t.true((await latest()) > before)
  t.is((await listArchives(metadata)).get(entry.key)!.latest, await latest())
  t.deepEqual(await metadata.get(entry.key), entry)
})

test('a write ends the idle time, even if its round fails', async t => {
  const { latest, round, leader, objects, at } = await idle()
  const before = await latest()
  await leader.write(put(item('b', 1)))
  const { put: store } = objects
  objects.put = () => Promise.reject(new Error('the store is down'))
  for (let i = 0; i < 2; i++) await t.throwsAsync(round())
  t.is(await latest(), before)
  objects.put = store
  await round()
  t.is((await at(await latest())).length, 2)
})

test('whichever commit fails, with or without effect, the archive has all writes up to its latest time', async t => {
  for (let failing = 0; failing < 24; failing++) {
    const { latest, round, leader, metadata, at, was } = await idle()
    const commit = metadata.commit.bind(metadata)
    let count = 0
    metadata.commit = async (change: Commit) => {
      if (count++ !== failing >> 1) return commit(change)
      if (failing % 2) await commit(change)
      throw new Error('etcd does not answer')
    }
    for (let step = 0; step < 12; step++) {
      if (step % 5 === 1) await leader.write(put(item('b', step)))
      await round().catch(() => {})
      const time = await latest()
      t.deepEqual(await at(time), [...(await was(written => written <= time)).values()].sort())
    }
    t.true(count > failing >> 1)
  }
})

test('an archive does not advance while its partition has no leader', async t => {
  const { latest, round, leader } = await idle()
  const before = await latest()
  leader.stop('the lease is lost')
  await t.throwsAsync(round())
  t.is(await latest(), before)
})

test('a new controller continues from the shared time, and deletes its key', async t => {
  const { latest, round, restart, metadata, record } = await idle()
  const [old] = await metadata.list(ARCHIVE_TIMES)
  restart()
  for (let i = 0; i < 4; i++) {
    const before = await latest()
    await round()
    t.true((await latest()) > before)
  }
  const keys = (await metadata.list(ARCHIVE_TIMES)).map(({ key }) => key)
  t.deepEqual(keys, [ARCHIVE_TIMES + (await record()).idleIn])
  t.not(keys[0], old!.key)
})

test('an idle archive still removes what is older than its period', async t => {
  const world = await idle()
  await live(world, 4, 1000)
  for (let i = 0; i < 3; i++) await world.round()
  t.truthy((await world.record()).idleIn)
  t.true((await world.record()).bases.length > 1)
  world.clock.time += (DAYS + 1) * 86_400_000
  await world.round()
  t.is((await world.record()).bases.length, 1)
})
