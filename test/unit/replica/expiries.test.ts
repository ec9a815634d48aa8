/** Tests TTL deletion on the leader. */

import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import type { Item } from '../../../server/data/model/item.ts'
import { expired, expiryOf } from '../../../server/engine/partition/expiry.ts'
import { readPage } from '../../helpers/stores.ts'
import { ALL_HASHES, BY_PHASE, item, key, N, PLAIN, partitionSchema, put, remove, S } from '../partition/fixtures.ts'
import { movableClock } from '../transactions/partition-group.ts'
import { type LedPartition, lead, neverOverdue, settled } from './fakes.ts'
import { sweepAll } from './steps.ts'

const TABLE = { ...PLAIN, timeToLive: 'at', stream: { label: 's', viewType: 'NEW_AND_OLD_IMAGES' as const } }
const WITH = partitionSchema(TABLE)

const now = () => Math.floor(Date.now() / 1000)
const write = (name: string, at?: number) => put(item(name, 1, at === undefined ? {} : { at: N(at) }))

async function ledWith(t: ExecutionContext, options: Parameters<typeof lead>[0] = {}): Promise<LedPartition> {
  const led = await lead({ schema: WITH, ...options })
  t.teardown(() => led.leader.stop('the test is over'))
  return led
}

const left = ({ store }: LedPartition) => {
  const page = readPage(store)
  return page.rows.map(({ json }) => (JSON.parse(json) as Item).p!.S).sort()
}

const sweep = ({ leader }: LedPartition) => sweepAll(leader)

test('when an item expires', t => {
  const of = (value: Item[string]) => expiryOf({ at: value }, 'at')
  t.is(of(N(100)), 100)
  t.is(of({ N: '100.9' }), 100)
  t.is(of({ N: '-0.5' }), -1)
  for (const value of [S('100'), { N: '1E100' }, { L: [N(1)] }, { NS: ['1'] }, { BOOL: true }])
    t.is(of(value), undefined)
  t.is(expiryOf({}, 'at'), undefined)
  t.is(expiryOf({}, '__proto__'), undefined)
  t.is(expiryOf({}, 'constructor'), undefined)
  const { from, before } = expired(1_700_000_000_999)
  t.is(before, 1_700_000_000, 'the second must be over')
  t.is(before - from, 5 * 365 * 86_400)
})

test('only expired items are deleted, once and as service deletions', async t => {
  const led = await ledWith(t)
  const { leader } = led
  for (let i = 0; i < 130; i++) void leader.write(write(`over ${i}`, now() - 10 - i))
  void leader.write(write('later', now() + 100))
  void leader.write(write('ancient', 1000))
  await leader.write(write('never'))
  t.is(await sweep(led), 130)
  t.deepEqual(left(led), ['ancient', 'later', 'never'])
  t.is(await sweep(led), 0)
  const { rows } = (await leader.changes.read({ label: 's', from: 0n, limit: 1000, maxBytes: 1e9 }))!
  const removed = rows.filter(({ after }) => after === undefined)
  t.deepEqual([removed.length, removed.every(({ byService }) => byService)], [130, true])
  t.true(rows.filter(({ after }) => after !== undefined).every(({ byService }) => !byService))
})

test('items expire by the time that most clocks have passed, and not at all without one', async t => {
  const { clock, advance } = movableClock()
  let passed = 0
  const led = await ledWith(t, { clock: { ...clock, passed: () => passed } })
  for (const [name, at] of Object.entries({ over: now() - 10, later: now() + 3600, negative: -1 }))
    await led.leader.write(write(name, at))
  advance(86_400_000)
  t.deepEqual([led.leader.expiries.mayBeDue, await sweep(led)], [false, 0])
  passed = Date.now()
  t.is(await sweep(led), 1)
  t.deepEqual(left(led), ['later', 'negative'])
})

test('an item stays if a pending write has changed its expiry time', async t => {
  const led = await ledWith(t)
  const { leader, log } = led
  for (const name of ['moved', 'gone', 'cleared', 'over']) await leader.write(write(name, now() - 10))
  log.close()
  const writes = [
    leader.write(write('moved', now() + 100)),
    leader.write(remove(key('gone', 1))),
    leader.write(write('cleared')),
  ]
  const sweeping = sweep(led)
  await settled()
  await log.pass()
  t.is(await sweeping, 1)
  await Promise.all(writes)
  t.deepEqual(left(led), ['cleared', 'moved'])
})

test('an item that a transaction holds stays until it is released', async t => {
  const led = await ledWith(t, { clock: neverOverdue })
  const { leader } = led
  for (const name of ['held', 'over']) await leader.write(write(name, now() - 10))
  const { ticket } = await leader.transactions.prepare({
    transaction: 't',
    home: 'h',
    actions: [write('held', now() + 100)],
  })
  t.is(await sweep(led), 1)
  t.deepEqual(left(led), ['held'])
  await leader.transactions.resolve({ transaction: 't', ticket: ticket! }, { committed: 1 })
  t.is(await sweep(led), 0)
  t.deepEqual(left(led), ['held'])
})

test('items expire as the clock advances', async t => {
  const { clock, advance } = movableClock()
  const led = await ledWith(t, { clock })
  await led.leader.write(write('a', now() + 1000))
  t.is(await sweep(led), 0)
  advance(1_002_000)
  t.is(await sweep(led), 1)
})

test('index rows of expired items are deleted', async t => {
  const routes = { [BY_PHASE.id]: [{ id: 'target', ...ALL_HASHES }] }
  const led = await ledWith(t, { schema: partitionSchema({ ...TABLE, indexes: [BY_PHASE] }, routes) })
  await led.leader.write(put(item('a', 1, { at: N(now() - 5), phase: S('x') })))
  await until(() => led.indexes.rows('target').size === 1)
  await sweep(led)
  await until(() => led.indexes.rows('target').size === 0)
  t.pass()
})

test('the expiry backfill runs beside writes and resumes on a new leader', async t => {
  const led = await ledWith(t, { schema: partitionSchema(PLAIN) })
  const { leader, log, store } = led
  for (let i = 0; i < 700; i++) void leader.write(write(`${i}`, now() + (i % 2 ? -10 : 100)))
  await leader.write(write('x'))
  await leader.adopt(partitionSchema(TABLE, {}, { version: 2 }))
  const building = leader.build()
  for (let i = 0; i < 700; i += 7) void leader.write(write(`${i}`, now() + (i % 2 ? 100 : -10)))
  await until(() => store.reader.document('expiries') !== undefined)
  leader.stop('moved')
  await building.catch(() => {})
  const next = await lead({ log, store, schema: partitionSchema(TABLE, {}, { version: 2 }) })
  t.teardown(() => next.leader.stop('the test is over'))
  await next.leader.build()
  t.deepEqual(store.reader.document('expiries'), { done: true })
  await sweep(next)
  const items = left(next)
  const page = readPage(store)
  t.true(page.rows.every(({ json }) => Number((JSON.parse(json) as Item).at?.N ?? now() + 1) > now()))
  t.true(items.length >= 300 && items.length <= 402)
  const other = partitionSchema({ ...TABLE, timeToLive: 'other' }, {}, { version: 3 })
  await next.leader.adopt(other)
  t.is(store.reader.document('expiries'), undefined)
  t.deepEqual((await store.expiries.due({ key: Buffer.alloc(0), expires: 0 }, 2 ** 40, 1000)).items, [])
})

test('a page ends early if its items are much larger than the average, and the sweep continues', async t => {
  const led = await ledWith(t)
  const v = S('\u0001'.repeat(400_000))
  for (let i = 0; i < 5; i++) await led.leader.write(put(item('large', i, { at: N(now() - 10), v })))
  const pages: number[] = []
  const next = () => led.leader.expiries.sweep({ limit: 100, maxBytes: 1e9 }, count => pages.push(count))
  for (let more = true; more; ) ({ more } = await next())
  t.deepEqual(pages, [2, 2, 1])
  t.deepEqual(left(led), [])
})
