import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import type { TableSchema } from '../../../server/data/model/schema.ts'
import { Replica } from '../../../server/engine/replica/replica.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { HeldDatabase } from '../../helpers/held-database.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { BY_DATE, item, N, PLAIN, partitionSchema, put, S } from '../partition/fixtures.ts'
import { alone, endless, NotedIndexes, type Outcome, settled, watch } from './fakes.ts'
import { sweepAll, trimAll } from './steps.ts'

const FULL_FEATURED: TableSchema = {
  ...PLAIN,
  indexes: [BY_DATE],
  timeToLive: 'at',
  stream: { label: 's', viewType: 'NEW_AND_OLD_IMAGES' },
}

/** Starts a leader whose disk answers at once until the test holds it up. */
async function given(t: ExecutionContext, table = PLAIN) {
  const database = new HeldDatabase()
  const clock = new ManualClock()
  const failures: Error[] = []
  const others = { indexes: new NotedIndexes(), peers: alone, tracer: untraced, logger: silent, node: 'n', clock }
  const deps = { ...others, logs: new MemoryLogStore(), engine: database.engine }
  const replica = await Replica.open('p', ':memory:', deps, { tailBytes: 1e6 })
  t.teardown(() => replica.close('done'))
  const leader = await replica.lead(endless, error => failures.push(error))
  await leader.adopt(partitionSchema(table))
  return { database, clock, failures, replica, leader }
}

test('writes continue during a stalled checkpoint, and do not count as durable', async t => {
  const { database, replica, leader } = await given(t)
  const thaw = Promise.withResolvers<void>()
  database.beforeCheckpoint = () => thaw.promise
  const { applied } = replica.progress
  const saving = replica.checkpoint()
  await settled()
  await leader.write(put(item('a', 1)))
  t.is(replica.progress.durable, 0)
  thaw.resolve()
  await saving
  t.deepEqual(replica.progress, { applied: applied + 1, durable: applied })
  t.false(replica.checkpoints.isSaved)
})

test('a failed checkpoint reports its error and does not affect the next one', async t => {
  const { database, replica } = await given(t)
  database.beforeCheckpoint = () => Promise.reject(new Error('no room'))
  await t.throwsAsync(replica.checkpoint(), { message: 'no room' })
  t.is(replica.progress.durable, 0)
  database.beforeCheckpoint = () => {}
  await replica.checkpoint()
  t.is(replica.progress.durable, replica.progress.applied)
  t.true(replica.checkpoints.isSaved)
})

/** Commits, and lists the kinds of slow reads of `work`. It fails if the request thread reads a range itself. */
async function loadsOf({ database, replica }: Awaited<ReturnType<typeof given>>, work: () => unknown) {
  await replica.checkpoints.flush()
  database.afterRead = () => {}
  database.range = ({ from }) => {
    throw new Error(`${work} waits for the disk to read table ${from[0]}`)
  }
  database.loads.clear()
  try {
    await work()
  } finally {
    Reflect.deleteProperty(database, 'range')
  }
  return [...database.loads].sort()
}

test('on a slow disk, requests read through threads, and answers include uncommitted rows', async t => {
  const led = await given(t, FULL_FEATURED)
  const { replica, leader } = led
  const written = item('a', 1, { date: S('today'), at: N(1) })
  const { key } = put(written)
  const all = { from: Buffer.of(0), to: Buffer.alloc(5, 255), maxBytes: 1e6 }
  const one = { from: key, to: Buffer.concat([key, key]), maxBytes: 1e6 }
  const writeAndRead = async () => {
    await leader.write(put(written))
    t.is((await leader.range(all)).rows.length, 1)
  }
  t.deepEqual(await loadsOf(led, writeAndRead), ['key', 'scans'])
  for (const reader of [leader, replica]) {
    t.deepEqual(await loadsOf(led, async () => t.deepEqual(JSON.parse((await reader.get(key))!.json), written)), [
      'key',
    ])
    t.deepEqual(await loadsOf(led, async () => t.is((await reader.range(all)).rows.length, 1)), ['scans'])
    t.deepEqual(await loadsOf(led, async () => t.is((await reader.range(one)).rows.length, 1)), ['requests'])
  }
  t.deepEqual(await loadsOf(led, () => leader.transactions.read([key], false)), ['key'])
  t.deepEqual(await loadsOf(led, () => leader.transactions.token({ token: 't', request: 'r' })), ['key'])
})

test('on a slow disk, bulk work reads through the threads of the background', async t => {
  const led = await given(t, FULL_FEATURED)
  const { clock, replica, leader } = led
  for (let n = 0; n < 4; n++) await leader.write(put(item('a', n, { at: N(4e9) })))
  for (const read of [
    () => leader.history.rows(undefined),
    () => leader.changes.read({ label: 's', from: 0n, limit: 10, maxBytes: 1e6 }),
    () => sweepAll(leader),
    () => replica.digest({ position: replica.progress.applied, maxBytes: 1e9 }),
  ])
    t.deepEqual(await loadsOf(led, read), ['background'], String(read))
  const build = () => Promise.all([leader.expiries.build(), clock.advance(1000)])
  t.deepEqual(await loadsOf(led, build), ['background', 'key'])
  await replica.checkpoints.flush()
  led.database.loads.clear()
  await Promise.all([trimAll(leader, clock.now() + 1000), clock.advance(1000)])
  t.deepEqual([...led.database.loads], ['background', 'writes'])
})

test('while the disk takes no commits, changes pile up to a limit, then writes wait and reads continue', async t => {
  const { database, clock, replica, leader } = await given(t)
  const thaw = Promise.withResolvers<void>()
  database.beforeWrite = () => thaw.promise
  const writes: { outcome: Outcome }[] = []
  do {
    writes.push(watch(leader.write(put(item('a', writes.length, { text: S('x'.repeat(300_000)) })))))
    await clock.advance(10)
    await settled()
  } while (writes.at(-1)!.outcome === 'done' && writes.length < 100)
  t.true(writes.length > 10 && writes.length < 40, `${writes.length} writes`)
  const waiting = [writes.at(-1)!, watch(replica.checkpoint())]
  await clock.advance(100)
  t.true(waiting.every(({ outcome }) => outcome === 'pending'))
  t.truthy(await leader.get(put(item('a', 1)).key))
  thaw.resolve()
  await t.notThrowsAsync(until(() => waiting.every(({ outcome }) => outcome === 'done')))
})

test('a leader whose disk answers no reads steps down, and a late read serves nothing', async t => {
  const { database, clock, failures, leader } = await given(t)
  const answer = Promise.withResolvers<void>()
  database.afterRead = () => answer.promise
  const read = async () => leader.transactions.read([put(item('a', 1)).key], false)
  await Promise.all([t.throwsAsync(read, { message: /too slow/ }), clock.advance(4000)])
  t.true(leader.leads)
  const second = t.throwsAsync(read, { message: /too slow/ })
  await clock.advance(2000)
  const late = t.throwsAsync(read, { message: /lease/ })
  await clock.advance(2000)
  t.regex(failures.join(), /its disk is stalled/)
  answer.resolve()
  await Promise.all([second, late])
})
