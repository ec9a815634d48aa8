/** Publishing to a bus that loses messages or is unreachable. */

import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { type Clock, sleep } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { Publisher } from '../../../server/services/streams/publish/publisher.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { clock } from '../replica/fakes.ts'
import { Bus, Leader, PARTITION, STREAM } from './fixtures.ts'

const HOUR_MS = 3_600_000

/** `from` is the saved position. */
function start(prepare = (_bus: Bus, _leader: Leader) => {}, from = 0n, time: Clock = clock) {
  const [bus, leader] = [new Bus(), new Leader(time)]
  prepare(bus, leader)
  const errors: string[] = []
  const logger = { ...silent, error: (_: object, message: string) => void errors.push(message) }
  const ports = { bus, region: 'r', retentionMs: HOUR_MS, clock: time, logger, published: () => {} }
  const channel = { stream: 's', subject: 's.1', subjects: 's.*' }
  const shard = { id: 'shard', partition: PARTITION }
  const publisher = new Publisher(ports, leader, { stream: STREAM, shard, channel, from })
  return { bus, leader, publisher, errors }
}

/** Returns the sequence numbers on the bus, in order. */
const numbers = ({ messages }: Bus) => messages.map(({ id }) => Number(`0x${id.slice(16)}`))

test('a change carries the trace of the request that made it, if that had one', async t => {
  const { bus, leader, publisher } = start()
  leader.write({ trace: '00-a-b-01' })
  leader.write()
  await until(() => bus.messages.length === 2)
  t.deepEqual(
    bus.messages.map(({ headers }) => headers.traceparent),
    ['00-a-b-01', undefined],
  )
  t.false(bus.messages[1]!.text.includes('trace'))
  publisher.stop()
})

test('a change that is applied during an empty read is published without a later one', async t => {
  const { bus, publisher } = start((_, leader) => {
    const { read } = leader.changes
    leader.changes.read = request => {
      const page = read(request)
      if (leader.rows.length === 0) leader.write()
      return page
    }
  })
  await until(() => bus.messages.length === 1)
  t.deepEqual(numbers(bus), [1])
  publisher.stop()
})

test('changes are published again when the bus has lost them', async t => {
  const { bus, leader, publisher } = start()
  for (let n = 1; n <= 3; n++) leader.write()
  await until(() => bus.messages.length === 3)
  const before = bus.messages.splice(0)
  leader.write()
  await until(() => bus.messages.length === 4)
  t.deepEqual(bus.messages.slice(0, 3), before)
  publisher.stop()
})

test('an empty bus gets deleted and unpublished changes, but no expired ones', async t => {
  const old = Date.now() - 30 * HOUR_MS
  const publishing = (from: bigint, times: number[]) =>
    start((_, leader) => {
      for (const time of times) leader.write({ time })
    }, from)
  const expired = publishing(4n, [old, old, old, old, old, Date.now()])
  await until(() => expired.bus.messages.length === 3)
  t.deepEqual(numbers(expired.bus), [4, 5, 6])
  const deleted = publishing(5n, [old, old, Date.now(), Date.now(), old, Date.now()])
  await until(() => deleted.bus.messages.length === 4)
  t.deepEqual(numbers(deleted.bus), [3, 4, 5, 6])
  const never = publishing(0n, [old, old])
  await until(() => never.bus.messages.length === 2)
  for (const { publisher } of [expired, deleted, never]) publisher.stop()
})

test('trimmed changes are not published again', async t => {
  const ago = (minutes: number) => Date.now() - minutes * 60_000
  const { bus, publisher } = start((bus, leader) => {
    bus.since = async () => ago(15)
    for (const minutes of [30, 20, 10, 0]) leader.write({ time: ago(minutes) })
  }, 4n)
  await until(() => bus.messages.length === 2)
  t.deepEqual(numbers(bus), [3, 4])
  publisher.stop()
})

test('unpublished changes older than the retention are published', async t => {
  const { bus, leader, publisher } = start()
  leader.write()
  await until(() => bus.messages.length === 1)
  bus.isAway = true
  leader.write({ time: Date.now() - 2 * HOUR_MS })
  await until(() => publisher.waitingSince !== undefined)
  leader.rows[0]!.time -= 3 * HOUR_MS
  bus.messages = []
  bus.isAway = false
  await until(() => bus.messages.length === 1)
  t.deepEqual(numbers(bus), [2])
  publisher.stop()
})

test('a foreign message is logged and skipped', async t => {
  const { bus, leader, publisher, errors } = start()
  leader.write()
  await until(() => bus.messages.length === 1)
  for (const id of ['', 'mine', '0123456789abcdefx']) {
    bus.messages.push({ id, headers: {}, text: 'hello' })
    leader.write()
    await until(() => numbers(bus).at(-1) === leader.rows.length)
  }
  t.is(errors.length, 3)
  t.is(bus.messages.length, 7)
  publisher.stop()
})

test('changes wait and show as lag while the bus has never been reached', async t => {
  const { bus, leader, publisher } = start((bus, leader) => {
    bus.isAway = true
    leader.write({ time: 1 })
    leader.write({ time: 2 })
  }, 2n)
  await until(() => publisher.waitingSince !== undefined)
  t.is(publisher.waitingSince, 2)
  t.is(publisher.from, 2n)
  bus.isAway = false
  await until(() => bus.messages.length === 1)
  await until(() => publisher.waitingSince === undefined)
  t.is(publisher.from, 3n)
  t.is(leader.rows.length, 2)
  publisher.stop()
})

test('changes that come one by one are published together', async t => {
  const time = new ManualClock()
  const { bus, leader, publisher } = start(undefined, 0n, time)
  for (let n = 1; n <= 60; n++) {
    await time.advance(1)
    leader.write()
  }
  await time.advance(100)
  t.is(bus.messages.length, 60)
  t.true(bus.appends <= 7, `${bus.appends} appends`)
  publisher.stop()
})

test('a slow bus gets fewer appends', async t => {
  const time = new ManualClock()
  const starts: number[] = []
  const slowDown = (bus: Bus, leader: Leader) => {
    const { append } = bus
    bus.append = async (...parameters) => {
      starts.push(time.monotonic())
      await sleep(time, 20)
      leader.write()
      return append(...parameters)
    }
  }
  const { leader, publisher } = start(slowDown, 0n, time)
  leader.write()
  await time.advance(200)
  t.true(starts[1]! - starts[0]! > 60)
  publisher.stop()
})
