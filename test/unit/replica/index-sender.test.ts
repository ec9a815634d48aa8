import { randomBytes } from 'node:crypto'
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { sleep } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { hashOfRow } from '../../../server/data/codec/key.ts'
import type { PartitionSlice } from '../../../server/data/model/table.ts'
import { IndexSender, LEAST_CATCH_UP_BYTES } from '../../../server/engine/replica/indexes/sender.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { expectedRows, texts } from '../partition/expected.ts'
import {
  ALL_HASHES,
  BY_OWNER,
  INDEXED,
  index,
  item,
  key,
  N,
  partitionSchema,
  put,
  remove,
  S,
} from '../partition/fixtures.ts'
import { clock, GatedLog, lead, NotedIndexes, settled, watch } from './fakes.ts'

const slices: PartitionSlice[] = [
  { id: 'low', from: 0, to: 2 ** 31 },
  { id: 'high', from: 2 ** 31, to: 2 ** 32 },
]
const halves = partitionSchema(INDEXED, { [BY_OWNER.id]: slices })
const whole = partitionSchema(INDEXED, { [BY_OWNER.id]: [{ id: 'all', ...ALL_HASHES }] })
const owned = (s: number, owner = `owner ${s}`, more = {}) => item('a', s, { owner: S(owner), date: S('d'), ...more })

test('rows reach the partition of their hash once and in order', async t => {
  const { leader, indexes } = await lead({ schema: halves })
  const items = Array.from({ length: 200 }, (_, s) => owned(s))
  for (let s = 0; s < 200; s += 20) await Promise.all(items.slice(s, s + 20).map(item => leader.write(put(item))))
  await leader.indexCaughtUp(BY_OWNER.id)
  const found = slices.map(({ id }) => indexes.rows(id))
  t.is(found[0]!.size + found[1]!.size, 200)
  for (const [index, { from, to }] of slices.entries()) {
    for (const name of found[index]!.keys()) {
      const hash = hashOfRow(Buffer.from(name, 'hex'))
      t.true(hash >= from && hash < to)
    }
  }
  for (const feeds of indexes.feeds.values()) {
    const positions = feeds.map(({ position }) => position)
    t.deepEqual(
      positions,
      [...new Set(positions)].sort((a, b) => a - b),
    )
  }
  t.deepEqual(texts(found.flatMap(rows => [...rows.values()])), texts(expectedRows(BY_OWNER, items)))
})

test('a row whose key changes moves to the other partition', async t => {
  const { leader, indexes } = await lead({ schema: halves })
  for (let turn = 0; turn < 10; turn++) await leader.write(put(owned(1, `owner ${turn}`)))
  await leader.indexCaughtUp(BY_OWNER.id)
  t.is(
    slices.reduce((sum, { id }) => sum + indexes.rows(id).size, 0),
    1,
  )
  await leader.write(remove(key('a', 1)))
  await leader.indexCaughtUp(BY_OWNER.id)
  t.is(
    slices.reduce((sum, { id }) => sum + indexes.rows(id).size, 0),
    0,
  )
})

test('rows wait for an index partition that is down, and the log is not trimmed', async t => {
  const { leader, indexes, log } = await lead({ schema: whole })
  await leader.write(put(owned(1)))
  await leader.indexCaughtUp(BY_OWNER.id)
  const before = log.end()
  t.is(leader.statistics().indexesLag, undefined)
  indexes.away = true
  await leader.write(put(owned(2)))
  t.true(leader.statistics().indexesLag)
  await leader.write(put(owned(2, 'other')))
  const fed = watch(leader.indexCaughtUp(BY_OWNER.id)!)
  await settled()
  t.is(fed.outcome, 'pending')
  t.is(leader.acknowledged(), before)
  indexes.away = false
  await until(() => fed.outcome === 'done')
  t.is(leader.acknowledged(), log.end())
  t.deepEqual([...indexes.rows('all').values()].map(row => row.owner!.S).sort(), ['other', 'owner 1'])
})

test('a sender asks seldom and does not warn while no row waits, and at once when one does', async t => {
  const clock = new ManualClock()
  const indexes = new NotedIndexes()
  const warnings: string[] = []
  const logger = { ...silent, warn: (_: object, message: string) => warnings.push(message) }
  let calls = 0
  const consumed = (partition: string) => {
    calls += 1
    return indexes.consumed(partition)
  }
  const { log } = await lead()
  const deps = { log, indexes: { consumed, feed: indexes.feed.bind(indexes) }, clock, logger }
  const row = { key: Buffer.from('0123'), image: undefined }
  const start = () =>
    new IndexSender({ ...deps, pushed: () => 1 }, 'source', { id: 'all', ...ALL_HASHES }, () => [], {
      since: 0,
      start: 0,
    })
  indexes.away = true
  const [opened, down] = [start(), start()]
  await clock.advance(30_000)
  t.true(calls < 80)
  t.deepEqual(warnings, [])
  down.push(1, [row])
  await clock.advance(5200)
  t.is(warnings.length, 1)
  down.stop()
  opened.push(1, [row])
  await clock.advance(2)
  indexes.away = false
  await clock.advance(2)
  t.is(opened.acknowledged, 1)
})

test('rows that may wait do so for a second, also behind a call, and delay nobody who needs earlier rows', async t => {
  const clock = new ManualClock()
  const indexes = new NotedIndexes()
  const { log } = await lead()
  const deps = { log, indexes, clock, logger: silent, pushed: () => 9 }
  const sender = new IndexSender(deps, 'source', { id: 'all', ...ALL_HASHES }, () => [], { since: 0, start: 0 })
  const row = { key: Buffer.from('0123'), image: undefined }
  const call = Promise.withResolvers<void>()
  indexes.slow = call.promise
  sender.push(1, [row], true)
  const reached = sender.reached(2)
  await clock.advance(1)
  sender.push(5, [row], true)
  sender.push(6, [row], true)
  call.resolve()
  await reached
  await clock.advance(900)
  t.is(sender.acknowledged, 4)
  await clock.advance(200)
  t.is(sender.acknowledged, 9)
  t.deepEqual(
    indexes.feeds.get('all')!.map(({ position }) => position),
    [1, 6],
  )
})

for (const [when, waitingBytes, pages] of [
  ['small pages', 0, 6],
  ['larger pages if many new rows wait', 4 * LEAST_CATCH_UP_BYTES, 2],
] as const)
  test(`the child of a fork gets the earlier entries in ${when}`, async t => {
    const { leader, log, indexes } = await lead()
    const since = log.end()
    // Three entries fill the smallest page. Random text is not compressed.
    const text = () => S(randomBytes(0.3 * LEAST_CATCH_UP_BYTES).toString('base64'))
    for (let s = 0; s < 16; s++) await leader.write(put(item('a', s, { v: text() })))
    const start = log.end()
    const deps = { log, indexes, clock, logger: silent, pushed: () => start + 1 }
    const rowsOf = (_: unknown, position: number) => [{ key: Buffer.from(`key ${position}`), image: undefined }]
    const sender = new IndexSender(deps, 'source', { id: 'all', ...ALL_HASHES }, rowsOf, { since, start, isHeld: true })
    sender.push(start + 1, [
      { key: Buffer.from('last'), image: { json: `"${'x'.repeat(waitingBytes)}"`, size: waitingBytes } },
    ])
    await sender.reached(start + 1)
    const earlier = indexes.feeds.get('all')!.filter(({ position }) => position <= start)
    t.deepEqual([earlier.length, earlier.flatMap(({ rows }) => rows).length], [pages, 16])
  })

test('entries without index rows are acknowledged too', async t => {
  const { leader, log } = await lead({ schema: whole })
  await leader.write(put(item('a', 1)))
  await until(() => leader.acknowledged() === log.end())
  t.is(leader.indexCaughtUp(BY_OWNER.id), undefined)
})

test('a new leader continues from the received position and repeats nothing', async t => {
  const indexes = new NotedIndexes()
  const first = await lead({ schema: whole, indexes })
  await first.leader.write(put(owned(1)))
  await first.leader.indexCaughtUp(BY_OWNER.id)
  indexes.away = true
  await first.leader.write(put(owned(2)))
  await first.leader.write(put(owned(1, 'other')))
  first.leader.stop('gone')
  indexes.away = false
  const log = new GatedLog(first.log.inner)
  const second = await lead({ log, store: first.store, indexes })
  await second.leader.write(put(owned(3)))
  await second.leader.indexCaughtUp(BY_OWNER.id)
  const fed = indexes.feeds.get('all')!
  const rows = fed.flatMap(({ position, rows }) => rows.map(() => position))
  t.is(rows.length, 5, 'one, two, one removed and put again, three')
  t.deepEqual([...indexes.rows('all').values()].map(row => row.owner!.S).sort(), ['other', 'owner 2', 'owner 3'])
})

test('successors receive only the rows that their predecessors did not', async t => {
  const { leader, indexes } = await lead({ schema: whole })
  const names = (s: number) => Array.from({ length: 20 }, (_, i) => `owner ${s} ${i}`)
  const write = (s: number) => Promise.all(names(s).map((owner, i) => leader.write(put(owned(100 * s + i, owner)))))
  await write(1)
  await leader.indexCaughtUp(BY_OWNER.id)
  indexes.away = true
  await write(2)
  await leader.adopt({ ...halves, version: whole.version + 1 })
  await write(3)
  indexes.away = false
  await leader.indexCaughtUp(BY_OWNER.id)
  const owners = slices.flatMap(({ id }) => [...indexes.rows(id).values()].map(row => row.owner!.S!))
  t.deepEqual(owners.sort(), [...names(2), ...names(3)].sort())
  for (const { id } of slices) t.true(indexes.rows(id).size > 0)
})

test('a new index receives no earlier entries, because the backfill covers them', async t => {
  const { leader, indexes } = await lead({ schema: partitionSchema(INDEXED, {}) })
  await leader.write(put(owned(1)))
  await leader.adopt({ ...whole, version: whole.version + 1 })
  await leader.write(put(owned(2)))
  await leader.indexCaughtUp(BY_OWNER.id)
  t.deepEqual(
    [...indexes.rows('all').values()].map(row => row.owner!.S),
    ['owner 2'],
  )
})

test('a stopped leader sends nothing', async t => {
  const { leader, indexes } = await lead({ schema: whole })
  indexes.away = true
  await leader.write(put(owned(1)))
  const fed = leader.indexCaughtUp(BY_OWNER.id)
  leader.stop('gone')
  await fed
  indexes.away = false
  await sleep(clock, 150)
  t.is(indexes.rows('all').size, 0)
})

test('writes wait for a slow index and resume when it has caught up', async t => {
  const { leader, indexes } = await lead({ schema: whole })
  let release = () => {}
  indexes.slow = new Promise(resolve => (release = resolve))
  const big = { x: S('x'.repeat(190_000)) }
  let written = 0
  const writer = async (first: number) => {
    for (let s = first; s < 260; s += 10) {
      await leader.write(put(owned(s, 'owner', big)))
      written += 1
    }
  }
  const writers = Array.from({ length: 10 }, (_, first) => writer(first))
  await until(() => written > 150)
  await sleep(clock, 200)
  t.true(written < 230, `${written} of 260 were let in`)
  release()
  await Promise.all(writers)
  await leader.indexCaughtUp(BY_OWNER.id)
  t.is(indexes.rows('all').size, 260)
  t.true(
    indexes.feeds.get('all')!.every(({ rows }) => rows.length <= 10),
    'no feed of more bytes than it should have',
  )
})

/** Returns a partition with a full index queue. `patience` replaces the five-second timeout. */
async function crowded(patience: number) {
  const times = new Map([
    [5000, patience],
    [5, 200],
  ])
  const odd = { ...clock, after: (ms: number, task: () => void) => clock.after(times.get(ms) ?? ms, task) }
  const partition = await lead({ schema: whole, clock: odd })
  let release = () => {}
  partition.indexes.slow = new Promise(resolve => (release = resolve))
  const big = { x: S('x'.repeat(190_000)) }
  for (let s = 0; s < 180; s += 20)
    await Promise.all(Array.from({ length: 20 }, (_, i) => partition.leader.write(put(owned(s + i, 'owner', big)))))
  return { ...partition, release }
}

test('a write that waits too long for an index is throttled and never executed', async t => {
  const { leader, store, release } = await crowded(500)
  const throttled = { name: 'ThrottlingException' }
  const late = put(item('late', 1))
  const commit = { transaction: 't', began: Date.now(), actions: [late], participants: [], token: undefined }
  await Promise.all([
    t.throwsAsync(leader.write(late), throttled),
    t.throwsAsync(leader.transactions.commit(commit), throttled),
  ])
  release()
  await leader.indexCaughtUp(BY_OWNER.id)
  await leader.write(put(item('new', 1)))
  t.is(store.reader.get(late.key), undefined)
})

test('writes that waited for an index precede newer ones', async t => {
  const { leader, store, release } = await crowded(5000)
  const old = leader.write(put(item('a', 1, { x: S('old') })))
  release()
  await settled()
  await Promise.all([old, leader.write(put(item('a', 1, { x: S('new') })))])
  t.deepEqual(JSON.parse(store.reader.get(put(item('a', 1)).key)!.json), item('a', 1, { x: S('new') }))
})

test('a deleted index receives nothing and delays nothing', async t => {
  const { leader, indexes, log } = await lead({ schema: whole })
  indexes.away = true
  await leader.write(put(owned(1)))
  await leader.adopt({ ...partitionSchema(INDEXED), version: 2 })
  await leader.write(put(owned(2, 'x', { y: N(1) })))
  await settled()
  t.true(leader.acknowledged() >= log.end())
  t.is(leader.indexCaughtUp(BY_OWNER.id), undefined)
})

test('derived routes change without an entry, and a new leader holds the log until it has them', async t => {
  const logged = partitionSchema(INDEXED, { [BY_OWNER.id]: [] })
  const first = await lead({ schema: { ...logged, sharedRoutes: whole.routes } })
  const { log, store, indexes } = first
  await first.leader.write(put(owned(1)))
  await first.leader.indexCaughtUp(BY_OWNER.id)
  t.deepEqual([indexes.rows('all').size, first.applier.schema], [1, logged])
  const halvesHave = () => indexes.rows('low').size + indexes.rows('high').size

  indexes.away = true
  await first.leader.write(put(owned(2)))
  const end = log.end()
  await first.leader.adopt({ ...logged, sharedRoutes: halves.routes })
  indexes.away = false
  await first.leader.indexCaughtUp(BY_OWNER.id)
  t.deepEqual([log.end(), indexes.rows('all').size, halvesHave()], [end, 1, 1])
  first.leader.stop('another one leads')

  const { leader } = await lead({ schema: logged, log, store, indexes })
  await leader.write(put(owned(3)))
  const fed = watch(leader.indexCaughtUp(BY_OWNER.id)!)
  await settled()
  t.deepEqual([leader.acknowledged(), leader.statistics().indexesLag, fed.outcome], [0, true, 'pending'])
  await leader.adopt({ ...logged, sharedRoutes: halves.routes })
  await until(() => fed.outcome === 'done')
  t.deepEqual([leader.acknowledged(), halvesHave() >= 2], [log.end(), true])
})

test('a leader sends two large calls at a time, and small ones without waiting for them', async t => {
  const wide = [0, 1, 2, 3, 4].map(i => index('GLOBAL', `wide${i}`, ['owner:S'], [], { type: 'ALL' }))
  const all = [...wide, index('GLOBAL', 'keys', ['owner:S'], [], { type: 'KEYS_ONLY' })]
  const routes = Object.fromEntries(all.map(({ id, name }) => [id, [{ id: name, ...ALL_HASHES }]]))
  const { leader, indexes } = await lead({ schema: partitionSchema({ ...INDEXED, indexes: all }, routes) })
  const delivered = () => Promise.all(all.map(({ id }) => leader.indexCaughtUp(id)))
  await leader.write(put(owned(0)))
  await delivered()
  const called: string[] = []
  const feed = indexes.feed.bind(indexes)
  indexes.feed = (partition, ...rest) => {
    called.push(partition)
    return feed(partition, ...rest)
  }
  const { promise, resolve } = Promise.withResolvers<void>()
  indexes.slow = promise
  const actions = Array.from({ length: 10 }, (_, s) => put(owned(s, 'other', { v: S('\u0001'.repeat(100_000)) })))
  await leader.transactions.commit({
    transaction: 't',
    began: clock.now(),
    actions,
    participants: [],
    token: undefined,
  })
  await until(() => called.includes('keys') && called.length >= 3)
  await settled()
  t.is(called.length, 3)
  resolve()
  await delivered()
  for (const { name } of all) t.is(indexes.rows(name).size, 10)
})
