import test from 'ava'
import type { FeedRow } from '../../../server/engine/replica/indexes/rows.ts'
import { Applier } from '../../../server/engine/replica/log/applier.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { memoryStore } from '../../helpers/stores.ts'
import { ALL_HASHES, PLAIN, partitionSchema } from '../partition/fixtures.ts'
import { lead, NotedIndexes, settled, watch } from './fakes.ts'

/** Every row key begins with a hash. */
const key = (name: string) => Buffer.concat([Buffer.alloc(4), Buffer.from(name)])
const row = (name: string, value?: string): FeedRow => ({
  key: key(name),
  image: value === undefined ? undefined : { json: JSON.stringify({ v: { S: value } }), size: value.length + 1 },
})

test('rows are stored with their position and never received twice', async t => {
  const { leader, log, store } = await lead()
  await leader.feed('s', 5, [row('a', '1'), row('b', '1')])
  t.is(leader.consumed('s'), 5)
  const before = log.end()
  await leader.feed('s', 5, [row('a', 'again')])
  await leader.feed('s', 4, [row('a', 'older')])
  t.is(log.end(), before)
  await leader.feed('s', 6, [row('a', '2'), row('b')])
  t.is(store.reader.get(key('a'))!.json, '{"v":{"S":"2"}}')
  t.is(store.reader.get(key('b')), undefined)
  t.like(leader.statistics(), { items: 1, bytes: 2, local: {} })
})

test('the last change of a row in one call wins', async t => {
  const { leader, store } = await lead()
  await leader.feed('s', 1, [row('a', 'x'), row('a'), row('a', 'last'), row('b', 'x'), row('b')])
  t.is(store.reader.get(key('a'))!.json, '{"v":{"S":"last"}}')
  t.is(store.reader.get(key('b')), undefined)
  t.like(leader.statistics(), { items: 1, bytes: 5, local: {} })
})

test('deleting a missing row changes no statistics', async t => {
  const { leader } = await lead()
  await leader.feed('s', 1, [row('a')])
  t.like(leader.statistics(), { items: 0, bytes: 0, local: {} })
  t.is(leader.consumed('s'), 1)
})

test('sources have positions of their own, and do not wait for each other', async t => {
  const { leader, log } = await lead()
  log.close()
  const feeds = [watch(leader.feed('s', 10, [row('a', '1')])), watch(leader.feed('t', 3, [row('b', '1')]))]
  await settled()
  t.is(log.held, 2)
  t.deepEqual([leader.consumed('s'), leader.consumed('t')], [0, 0], 'not before it is durable')
  await log.pass()
  t.deepEqual(
    feeds.map(({ outcome }) => outcome),
    ['done', 'done'],
  )
  t.deepEqual([leader.consumed('s'), leader.consumed('t')], [10, 3])
})

test('a call repeated while the first is running is applied once', async t => {
  const { leader, log } = await lead()
  log.close()
  const first = watch(leader.feed('s', 1, [row('a', '1')]))
  await settled()
  const again = watch(leader.feed('s', 1, [row('a', '1')]))
  await settled()
  t.is(log.held, 1)
  await log.pass()
  await settled()
  t.deepEqual([first.outcome, again.outcome], ['done', 'done'])
  t.like(leader.statistics(), { items: 1, bytes: 2, local: {} })
})

test('overlapping calls from two leaders of a source are applied one at a time', async t => {
  const { leader, log, store } = await lead()
  log.close()
  const feeds = [watch(leader.feed('s', 1, [row('b', '1')]))]
  await settled()
  feeds.push(watch(leader.feed('s', 2, [row('b'), row('a', '2')])))
  feeds.push(watch(leader.feed('s', 3, [row('b'), row('a', '2'), row('a')])))
  for (let i = 0; i < 3; i++) {
    await settled()
    t.is(log.held, 1)
    await log.pass(1)
  }
  await settled()
  t.deepEqual(
    feeds.map(({ outcome }) => outcome),
    ['done', 'done', 'done'],
  )
  t.is(leader.consumed('s'), 3)
  t.deepEqual([store.reader.get(key('a')), store.reader.get(key('b'))], [undefined, undefined])
})

test('calls wait for a limited time while successors are unreachable', async t => {
  const clock = new ManualClock()
  const indexes = new NotedIndexes()
  indexes.away = true
  const schema = partitionSchema(PLAIN, { heirs: [{ id: 'heir', ...ALL_HASHES }] }, { handing: 'heirs' })
  const { leader, log } = await lead({ schema, indexes, clock })
  t.teardown(() => leader.stop('the test is over'))
  await leader.feed('s', 1, [row('a', 'x'.repeat(33 * 1024 * 1024))])
  const end = log.end()
  const late = watch(leader.feed('s', 2, [row('b', '1')]))
  await clock.advance(4999)
  t.deepEqual([late.outcome, log.end()], ['pending', end])
  await clock.advance(1)
  t.is((late.outcome as Error).name, 'ThrottlingException')
  const next = watch(leader.feed('s', 2, [row('b', '1')]))
  indexes.away = false
  await clock.advance(4999)
  t.deepEqual([next.outcome, indexes.rows('heir').size, leader.consumed('s')], ['done', 2, 2])
})

/**
 * Lets each source send five calls, one after the other, to a receiver whose log takes one append at a time, as NATS
 * does. Returns the number of appends, and the most that any call has waited for.
 */
async function feedFromMany(sources: number) {
  const led = await lead({ store: memoryStore('p') })
  const { leader, log } = led
  log.depth = 1
  log.close()
  let [appends, longestWait] = [0, 0]
  async function send(source: string) {
    for (let position = 1; position <= 5; position++) {
      const sentAt = appends
      await leader.feed(source, position, [row(source, `${position}`), row(`${source}/${position}`, 'x')])
      longestWait = Math.max(longestWait, appends - sentAt)
    }
  }
  const sent = watch(Promise.all(Array.from({ length: sources }, (_, i) => send(`source ${i}`))))
  await settled()
  while (sent.outcome === 'pending') {
    appends += 1
    await log.pass(1)
  }
  if (sent.outcome !== 'done') throw sent.outcome
  return { ...led, appends, longestWait }
}

test('the rows of 500 sources wait for at most two appends', async t => {
  const { store, log, appends, longestWait } = await feedFromMany(500)
  t.deepEqual({ appends, longestWait }, { appends: 10, longestWait: 2 })
  const follower = memoryStore()
  await new Applier(follower).replayNext(await log.read(0, 1e9))
  for (const { reader } of [store, follower]) {
    t.deepEqual(Object.values(reader.allConsumed()), Array(500).fill(5))
    t.is(reader.get(key('source 499'))!.json, '{"v":{"S":"5"}}')
    t.is(reader.state().items, 3000)
  }
})

test('calls share an entry only up to its size', async t => {
  const { leader, log } = await lead()
  log.depth = 1
  const before = log.end()
  await Promise.all([...'abcde'].map(source => leader.feed(source, 1, [row(source, 'x'.repeat(200_000))])))
  t.is(log.end() - before, 3)
})

test('waiting calls are refused once the partition is sealed, or its leader has failed', async t => {
  for (const end of ['sealed', 'failed']) {
    const { leader, log, store } = await lead()
    log.depth = 1
    log.close()
    const feeds = [...'abc'].map(source => watch(leader.feed(source, 1, [row(source, '1')])))
    await settled()
    if (end === 'failed') await log.lose(new Error('lost'))
    else {
      const sealing = leader.adopt({ ...partitionSchema(PLAIN), version: 9, sealed: true })
      await settled()
      await Promise.all([log.pass(), sealing])
    }
    t.deepEqual(
      feeds.map(({ outcome }) => (outcome as Error).name ?? outcome),
      [end === 'sealed' ? 'done' : 'Interrupted', 'NotLeading', 'NotLeading'],
    )
    t.deepEqual(store.reader.allConsumed(), end === 'sealed' ? { a: 1 } : {})
  }
})
