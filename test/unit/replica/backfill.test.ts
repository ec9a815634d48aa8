import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import { SMALL_PAGE } from '../../../server/base/scheduler/policy.ts'
import { Scheduler } from '../../../server/base/scheduler/scheduler.ts'
import type { Item } from '../../../server/data/model/item.ts'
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
  const before = partition.log.end()
  await partition.leader.build()
  t.is(partition.log.end(), before, 'nothing is done twice')
})

test('while there are requests, a backfill has small pages', async t => {
  const scheduler = new Scheduler({ clock, logger: silent, requests: { exist: true } })
  const partition = await lead({ schema: WITHOUT, scheduler })
  await fill(partition, 500)
  await partition.leader.adopt(WITH)
  const before = partition.log.end()
  await partition.leader.build()
  t.is(partition.log.end() - before, Math.ceil(500 / SMALL_PAGE.limit))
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
  for (let end = 0; end < log.end(); await new Promise(resolve => setTimeout(resolve, 200))) end = log.end()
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
  const indexes = new NotedIndexes()
  const first = await lead({ schema: WITHOUT, indexes })
  await fill(first, 1500)
  await first.leader.adopt(WITH)
  const building = watch(first.leader.build())
  await until(() => (indexes.rows('all').size ?? 0) >= 400)
  first.leader.stop('gone')
  await until(() => building.outcome !== 'pending')
  const done = indexes.rows('all').size
  t.true(done < 1500)
  const second = await lead({ log: new GatedLog(first.log.inner), store: first.store, indexes })
  await second.leader.build()
  t.true(isEqual({ ...second, indexes }))
  const fed = indexes.feeds.get('all')!.reduce((sum, { rows }) => sum + rows.length, 0)
  t.is(fed, 1500, 'no row was made twice')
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
    scheduler: new Scheduler({ clock, logger: silent }),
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
