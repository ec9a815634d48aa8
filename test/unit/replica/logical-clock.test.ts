/** The times of entries follow their causes, whatever the wall clocks show. */
import test, { type ExecutionContext } from 'ava'
import type { Clock } from '../../../server/base/clock.ts'
import { decodeEntry } from '../../../server/engine/partition/entry.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { item, PLAIN, partitionSchema, put } from '../partition/fixtures.ts'
import { commitOf } from '../transactions/partition-group.ts'
import { clock, GatedLog, type LedPartition, lead } from './fakes.ts'

const NOW = 1_800_000_000_000
const YEAR = 365 * 86_400_000
const write = put(item('a', 1))

const clockAt = (time: number, more: Partial<Clock> = {}): Clock => ({ ...clock, now: () => time, ...more })

async function leadAt(t: ExecutionContext, time: number | Clock, options: Parameters<typeof lead>[0] = {}) {
  const led = await lead({ ...options, clock: typeof time === 'number' ? clockAt(time) : time })
  t.teardown(() => led.leader.stop('the test is over'))
  return led
}

/** Elects another leader, which has only the log. */
function succeed(t: ExecutionContext, { leader, log }: LedPartition, time: number | Clock, floor = 0) {
  leader.stop('deposed')
  return leadAt(t, time, { log: new GatedLog(log.inner), timeFloor: async () => floor })
}

async function timesOf({ log }: LedPartition): Promise<number[]> {
  const entries = (await log.read(0, 1e9)).map(({ bytes }) => decodeEntry(bytes))
  return entries.flatMap(entry => (entry.kind === 'write' ? entry.time - NOW : []))
}

test('a leader with a slow clock continues from the last entry, also after a restart from the store', async t => {
  const first = await leadAt(t, NOW + 2000)
  await first.leader.write(write)
  const second = await succeed(t, first, NOW)
  await second.leader.write(write)
  second.leader.stop('restarted')
  const third = await leadAt(t, NOW - 1000, { log: new GatedLog(second.log.inner), store: second.store })
  await third.leader.write(write)
  t.deepEqual(await timesOf(third), [2000, 2000, 2000])
})

test('a decision is not dated before its votes, nor a resolution before its decision', async t => {
  const [fast, home, slow] = [await leadAt(t, NOW + 500), await leadAt(t, NOW), await leadAt(t, NOW - 2000)]
  const prepare = ({ leader }: LedPartition) =>
    leader.transactions.prepare({ transaction: 't', home: 'home', actions: [write] })
  const votes = [await prepare(fast), await prepare(slow)]
  const participants = votes.map(({ ticket }, i) => ({ partition: `p${i}`, ticket: ticket! }))
  const votedAt = Math.max(...votes.map(({ time }) => time!))
  const answer = await home.leader.transactions.commit(commitOf('t', [write], { began: NOW, participants, votedAt }))
  t.like(answer, { kind: 'committed', time: NOW + 500 })
  await slow.leader.transactions.resolve({ transaction: 't', ticket: votes[1]!.ticket! }, { committed: NOW + 500 })
  await slow.leader.write(write)
  t.deepEqual(await timesOf(slow), [-2000, 500, 500])
})

test('a vote that is a year ahead aborts its transaction, and does not move the deciding partition', async t => {
  const home = await leadAt(t, NOW)
  const participants = [{ partition: 'p', ticket: '1.1.1' }]
  const request = commitOf('t', [write], { began: NOW, participants, votedAt: NOW + YEAR })
  t.deepEqual(await home.leader.transactions.commit(request), { kind: 'aborted' })
  await home.leader.write(write)
  t.deepEqual(await timesOf(home), [0, 0])
})

test('a settled time adds no entry, and precedes the writes of this leader and of the next', async t => {
  const first = await leadAt(t, NOW)
  const end = first.log.end()
  t.like(await first.leader.history.settled(NOW + 700), { position: end })
  t.is(first.leader.settledEnd(NOW + 800), end)
  t.is(first.log.end(), end)
  await first.leader.write(write)
  const second = await succeed(t, first, NOW, NOW + 900)
  await second.leader.write(write)
  t.deepEqual(await timesOf(second), [801, 901])
  await t.throwsAsync(second.leader.history.settled(NOW + YEAR), { instanceOf: NotLeading })
})

test('the child of a split or merge reads the floor when it takes over', async t => {
  let floor = 0
  const schema = partitionSchema(PLAIN, {}, { filling: true })
  const child = await leadAt(t, NOW, { schema, timeFloor: async () => floor })
  floor = NOW + 600
  await child.leader.adopt({ ...partitionSchema(PLAIN), version: schema.version + 1 })
  await child.leader.write(write)
  t.deepEqual(await timesOf(child), [601])
})

test('a time that is a year ahead is given up once the true time is confirmed, and the log shows where', async t => {
  const wrong = await leadAt(t, NOW + YEAR)
  await wrong.leader.write(write)
  const doubting = await succeed(t, wrong, clockAt(NOW, { isReliable: false }))
  t.like(await doubting.leader.history.settled(0), { time: NOW + YEAR, steppedBackAt: undefined })
  const right = await succeed(t, doubting, NOW, NOW + YEAR)
  t.deepEqual(await right.leader.history.settled(0), {
    position: right.log.end(),
    time: NOW,
    steppedBackAt: right.log.end(),
  })
  await right.leader.write(write)
  t.deepEqual(await timesOf(right), [YEAR, 0, 0])
})
