import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { sleep } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { SMALL_PAGE } from '../../../server/base/scheduler/policy.ts'
import { Scheduler } from '../../../server/base/scheduler/scheduler.ts'
import type { Item } from '../../../server/data/model/item.ts'
import { decodeEntry } from '../../../server/engine/partition/entry.ts'
import type { PartitionSchema } from '../../../server/engine/partition/schema.ts'
import { BACKFILL_PAGES } from '../../../server/engine/replica/backfill/backfill.ts'
import { MADE_PAGES } from '../../../server/engine/replica/indexes/index-build.ts'
import { LogUnavailable } from '../../../server/ports/log/log.ts'
import { readPage } from '../../helpers/stores.ts'
import { expectedRows, texts } from '../partition/expected.ts'
import {
  ALL_HASHES,
  BY_OWNER,
  INDEXED,
  item,
  key,
  N,
  partitionSchema,
  put,
  remove,
  S,
  update,
} from '../partition/fixtures.ts'
import { clock, GatedLog, type LedPartition, lead, NotedIndexes, settled, watch } from './fakes.ts'

const WITHOUT = partitionSchema({ ...INDEXED, indexes: INDEXED.indexes.filter(index => index !== BY_OWNER) })
const WITH = partitionSchema(
  INDEXED,
  { [BY_OWNER.id]: [{ id: 'all', ...ALL_HASHES }] },
  { version: 2, backfill: [BY_OWNER.id] },
)
const owned = (s: number, more: Item = {}) => item('a', s, { owner: S(`owner ${s % 7}`), date: S('d'), ...more })

const PAGE_ROWS = BACKFILL_PAGES * SMALL_PAGE.limit
const besideRequests = () => new Scheduler({ clock, logger: silent, requests: { exist: true } })
/** Each of these items has its own partition key. */
const spread = (i: number) => put(item(`p${i}`, i, { owner: S(`owner ${i}`), date: S('d') }))
const fedRows = ({ feeds }: NotedIndexes) =>
  [...feeds].flatMap(([id, calls]) => (id === 'child' ? [] : calls.flatMap(({ rows }) => rows))).length

/** The partition forks, and leaves its backfill to the child. */
const CHILDREN = [{ id: 'child', ...ALL_HASHES }]
const HANDING: PartitionSchema = {
  ...WITH,
  ...{ version: 3, handing: 'split', pausesBuilds: true, fork: { id: 'split', children: CHILDREN } },
  routes: { ...WITH.routes, split: CHILDREN },
  backfill: [BY_OWNER.id, 'split'],
}

/** Begins a build, and resolves when its unconfirmed pages wait for the index, which takes them after `release`. */
async function stalledBuild(count: number) {
  const partition = await lead({ schema: WITHOUT, scheduler: besideRequests() })
  const { leader, log, indexes } = partition
  await Promise.all(Array.from({ length: count }, (_, i) => leader.write(spread(i))))
  const { promise, resolve: release } = Promise.withResolvers<void>()
  indexes.slow = promise
  await leader.adopt(WITH)
  const end = log.end() + Math.min(MADE_PAGES, Math.ceil(count / PAGE_ROWS))
  const building = leader.build()
  await until(() => partition.applier.state.position === end)
  return { ...partition, building, release }
}

/** Starts the next leader. The calls that its predecessor has begun stay on their way. */
function succeed({ leader, log, store, indexes }: LedPartition): Promise<LedPartition> {
  leader.stop('gone')
  indexes.slow = undefined
  return lead({ log: new GatedLog(log.inner), store, indexes })
}

function items({ store }: Pick<LedPartition, 'store'>): Item[] {
  const page = readPage(store)
  return page.rows.map(({ json }) => JSON.parse(json))
}

function isEqual({ store, indexes }: LedPartition): boolean {
  return String(texts(indexes.rows('all').values())) === String(texts(expectedRows(BY_OWNER, items({ store }))))
}

async function fill(partition: LedPartition, count: number, more: Item = {}, step = 500): Promise<void> {
  for (let s = 0; s < count; s += step)
    await Promise.all(Array.from({ length: step }, (_, i) => partition.leader.write(put(owned(s + i, more)))))
}

test('a new index receives the existing rows', async t => {
  const partition = await lead({ schema: WITHOUT })
  await fill(partition, 1500)
  await partition.leader.adopt(WITH)
  t.deepEqual(await partition.leader.build(), [BY_OWNER.id])
  t.is(partition.indexes.rows('all').size, 1500)
  t.true(isEqual(partition))
  const logged = (await partition.log.read(0, 1e9)).map(({ bytes }) => decodeEntry(bytes))
  t.deepEqual(
    logged.flatMap(entry => (entry.kind === 'backfill' ? entry.rows : [])),
    [],
    'only the index logs the rows',
  )
  const before = partition.log.end()
  await partition.leader.build()
  t.is(partition.log.end(), before, 'nothing is done twice')
})

test('while there are requests, a backfill has small pages', async t => {
  const partition = await lead({ schema: WITHOUT, scheduler: besideRequests() })
  await fill(partition, 500)
  await partition.leader.adopt(WITH)
  const before = partition.log.end()
  await partition.leader.build()
  t.is(partition.log.end() - before, Math.ceil(500 / PAGE_ROWS) + 1)
  t.true(isEqual(partition))
})

test('an empty table is done at once', async t => {
  const { leader, indexes } = await lead({ schema: WITHOUT })
  await leader.adopt(WITH)
  await leader.build()
  t.is(indexes.feeds.get('all'), undefined)
})

test('writes during a backfill reach the index', async t => {
  const partition = await lead({ schema: WITHOUT })
  const { leader } = partition
  await fill(partition, 1000)
  let building = true
  const writer = async (first: number) => {
    for (let turn = 0; building; turn++) {
      const s = (first + turn * 13) % 1100
      if (turn % 4 === 0) await leader.write(remove(key('a', s)))
      else if (turn % 4 === 1) await leader.write(put(owned(s, { owner: S('new') })))
      else
        await leader.write(
          update(key('a', s), { UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': N(1) } }),
        )
    }
  }
  const writers = [0, 100, 350, 600, 999].map(writer)
  await settled()
  await leader.adopt(WITH)
  await leader.build()
  building = false
  await Promise.all(writers)
  await leader.indexCaughtUp(BY_OWNER.id)
  t.true(isEqual(partition))
})

test('writes do not wait for a slow backfill', async t => {
  const partition = await lead({ schema: WITHOUT })
  const { leader, log, indexes } = partition
  await fill(partition, 200, { x: S('x'.repeat(190_000)) }, 20)
  let release = () => {}
  indexes.slow = new Promise(resolve => (release = resolve))
  await leader.adopt(WITH)
  const building = leader.build()
  for (let end = 0; end < log.end(); await sleep(clock, 200)) end = log.end()
  const write = watch(leader.write(put(owned(1))))
  await settled()
  t.is(write.outcome, 'done')
  release()
  await building
  await leader.indexCaughtUp(BY_OWNER.id)
  t.true(isEqual(partition))
})

test('a backfill progresses although writes keep the index queue long', async t => {
  const partition = await lead({ schema: WITHOUT })
  const { leader, log, indexes } = partition
  await fill(partition, 500)
  let release = () => {}
  indexes.slow = new Promise(resolve => (release = resolve))
  await leader.adopt(WITH)
  await fill(partition, 60, { x: S('x'.repeat(190_000)) }, 20)
  const written = log.end()
  const building = leader.build()
  await until(() => log.end() > written)
  release()
  await building
  t.true(isEqual(partition))
})

test('a write evaluated before the index was added appears in it', async t => {
  const partition = await lead({ schema: WITHOUT })
  const { leader, log } = partition
  log.close()
  const adopted = leader.adopt(WITH)
  const early = leader.write(put(owned(1)))
  await settled()
  await log.pass(1)
  await adopted
  const built = leader.build()
  await settled()
  await log.pass()
  await early
  await built
  await leader.indexCaughtUp(BY_OWNER.id)
  t.is(partition.indexes.rows('all').size, 1)
  t.true(isEqual(partition))
})

test('a new leader continues the backfill from its cursor', async t => {
  const first = await lead({ schema: WITHOUT, scheduler: besideRequests() })
  const { indexes } = first
  await fill(first, 5000)
  await first.leader.adopt(WITH)
  watch(first.leader.build())
  await until(() => fedRows(indexes) >= 3000)
  const second = await succeed(first)
  t.true(indexes.rows('all').size < 5000)
  await second.leader.build()
  t.true(isEqual(second))
  t.true(fedRows(indexes) <= 5000 + MADE_PAGES * PAGE_ROWS, 'only unconfirmed pages were made twice')
})

test('a new leader reads the pages again that the index has not confirmed', async t => {
  const first = await stalledBuild(500)
  const second = await succeed(first)
  await second.leader.write(remove(key('p1', 1)))
  t.deepEqual(await second.leader.build(), [BY_OWNER.id])
  first.release()
  await settled()
  t.is(second.indexes.rows('all').size, 499)
  t.true(isEqual(second))
})

test('the children of an index partition get the pages that their parent has not taken', async t => {
  const { leader, indexes, building } = await stalledBuild(500)
  indexes.slow = undefined
  const halves = [
    { id: 'low', from: 0, to: 2 ** 31 },
    { id: 'high', from: 2 ** 31, to: 2 ** 32 },
  ]
  await leader.adopt({ ...WITH, version: 3, routes: { [BY_OWNER.id]: halves } })
  t.deepEqual(await building, [BY_OWNER.id])
  t.is(indexes.rows('low').size + indexes.rows('high').size, 500)
})

test('an index with many partitions gets the rows of several pages in one call', async t => {
  const { leader, indexes } = await lead({
    schema: WITHOUT,
    scheduler: besideRequests(),
    clock: { ...clock, after: () => () => {} },
  })
  await Promise.all(Array.from({ length: 1000 }, (_, i) => leader.write(spread(i))))
  const slices = Array.from({ length: 16 }, (_, i) => ({ id: `i${i}`, from: i * 2 ** 28, to: (i + 1) * 2 ** 28 }))
  await leader.adopt({ ...WITH, routes: { [BY_OWNER.id]: slices } })
  await leader.build()
  t.deepEqual([fedRows(indexes), [...indexes.feeds.values()].flat().length], [1000, 16])
})

test('the rows of writes wait for the next page, but only until the backfill ends', async t => {
  const scheduler = besideRequests()
  const partition = await lead({ schema: WITHOUT, scheduler, clock: { ...clock, after: () => () => {} } })
  const { leader, indexes } = partition
  await Promise.all(Array.from({ length: 2 * PAGE_ROWS }, (_, i) => leader.write(spread(i))))
  await leader.adopt(WITH)
  const run = scheduler.run.bind(scheduler)
  scheduler.run = (kind, task) =>
    run(kind, {
      ...task,
      async step(page) {
        const result = await task.step(page)
        for (let s = 0; s < 10; s++) await leader.write(put(owned(s)))
        return result
      },
    })
  await leader.build()
  t.is(indexes.feeds.get('all')!.length, 1)
  await leader.write(put(owned(11)))
  await until(() => isEqual(partition))
})

test('a parent pauses its backfill, and a child continues at the hash that it has reached', async t => {
  const parent = await stalledBuild(3000)
  const { leader, indexes } = parent
  await leader.adopt(HANDING)
  parent.release()
  t.deepEqual(await parent.building, [])
  t.deepEqual(await leader.build(), ['split'])
  t.is(fedRows(indexes), MADE_PAGES * PAGE_ROWS)
  await leader.adopt({ ...HANDING, version: 4, sealed: true })
  const { builtBelow } = (await leader.handedOver())!

  const child = await lead({ schema: WITHOUT })
  await Promise.all(Array.from({ length: 3000 }, (_, i) => child.leader.write(spread(i))))
  await child.leader.adopt({ ...WITH, builtBelow })
  t.deepEqual(await child.leader.build(), [BY_OWNER.id])
  t.is(new Set([...indexes.rows('all').keys(), ...child.indexes.rows('all').keys()]).size, 3000)
  t.is(fedRows(indexes) + fedRows(child.indexes), 3001, 'only the last partition key is read again')
})

test('a parent continues its backfill when the split is given up', async t => {
  const parent = await stalledBuild(3000)
  await parent.leader.adopt(HANDING)
  parent.release()
  await parent.building
  await parent.leader.adopt({ ...WITH, version: 4 })
  t.deepEqual(await parent.leader.build(), [BY_OWNER.id])
  t.is(fedRows(parent.indexes), 3000)
  t.true(isEqual(parent))
})

test('a parent finishes its backfill if an earlier version has begun the split', async t => {
  const parent = await stalledBuild(3000)
  await parent.leader.adopt({ ...HANDING, pausesBuilds: undefined })
  parent.release()
  t.deepEqual(await parent.building, [BY_OWNER.id])
})

test("an earlier leader's page is ignored once the parent is ready to hand over", async t => {
  const first = await stalledBuild(3000)
  const second = await succeed(first)
  await second.leader.adopt(HANDING)
  t.deepEqual(await second.leader.build(), ['split'])
  first.release()
  await settled()
  t.is(fedRows(second.indexes), 0)
})

test('writes that are lost with the leader do not reach the index', async t => {
  const indexes = new NotedIndexes()
  const turns: (() => void)[] = []
  let manual = false
  // Batches close when the test says so.
  const slow = { ...clock, soon: (task: () => void) => (manual ? void turns.push(task) : clock.soon(task)) }
  const first = await lead({
    schema: WITHOUT,
    indexes,
    clock: slow,
    scheduler: besideRequests(),
  })
  await Promise.all(Array.from({ length: 300 }, (_, s) => first.leader.write(put(owned(s)))))
  await first.leader.adopt(WITH)
  first.log.close()
  const building = watch(first.leader.build())
  await until(() => first.log.held === 1)
  // This write is evaluated but not proposed when the backfill reads its second page.
  manual = true
  const write = watch(first.leader.write(put(owned(250, { owner: S('lost') }))))
  await first.log.pass(1)
  await until(() => first.log.held > 0)
  for (const turn of turns.splice(0)) turn()
  await settled()
  // The write becomes durable, but the page does not.
  t.is(first.log.held, 2)
  await first.log.pass(1)
  await first.log.lose(new LogUnavailable('power cut'))
  await until(() => building.outcome !== 'pending')
  const second = await lead({ log: new GatedLog(first.log.inner), store: first.store, indexes })
  await second.leader.build()
  await second.leader.indexCaughtUp(BY_OWNER.id)
  t.true(isEqual({ ...second, indexes }), `the write: ${write.outcome}`)
})

test('a backfill ends when its index is deleted', async t => {
  const partition = await lead({ schema: WITHOUT })
  await fill(partition, 1000)
  await partition.leader.adopt(WITH)
  const building = partition.leader.build()
  await settled()
  await partition.leader.adopt({ ...WITHOUT, version: 3 })
  await building
  t.true(partition.indexes.rows('all').size < 1000)
})
