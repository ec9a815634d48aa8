/** A replica that is seconds behind leaves eventually consistent reads to the leader. */
import test, { type ExecutionContext } from 'ava'
import { eventLoopOf } from '../../../server/base/load/event-loop-meter.ts'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { Replica } from '../../../server/engine/replica/replica.ts'
import { memoryEngine } from '../../../server/engine/store/engines/memory.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { Waiters } from '../../../server/ports/log/waiters.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'
import { item, put } from '../partition/fixtures.ts'
import { alone, GatedLog, lead, NotedIndexes } from './fakes.ts'

/** This log learns of entries, answers questions and returns entries only when the test lets it. */
class SlowLog extends GatedLog {
  readonly questions: (() => void)[] = []
  readonly #reads: (() => void)[] = []
  readonly #waiters = new Waiters()
  #end = this.inner.end()
  isSlow = false

  override end = () => this.#end
  override wait = (after: number, signal?: AbortSignal) => this.#waiters.wait(after, this.#end, signal)
  override refresh = async () => {
    if (this.isSlow) await new Promise<void>(resolve => this.questions.push(resolve))
    await this.hear()
  }
  override read = async (after: number, maxBytes: number) => {
    if (this.isSlow) await new Promise<void>(resolve => this.#reads.push(resolve))
    return (await this.inner.read(after, maxBytes)).slice(0, 1)
  }

  async hear(): Promise<void> {
    this.#end = this.inner.end()
    this.#waiters.wake(this.#end)
    await flushTasks()
  }

  async answer(): Promise<void> {
    this.questions.shift()!()
    await flushTasks()
  }

  async deliverOne(): Promise<void> {
    this.#reads.shift()!()
    await flushTasks()
  }
}

const itemOf = (value: number) => ({ ...item('a', 0), v: { N: `${value}` } })

const BEHIND = { instanceOf: NotLeading, message: 'the replica is behind its log' }

/** Returns a follower that has applied the value 0. */
async function given(t: ExecutionContext) {
  const led = await lead({ partition: 'p' })
  const write = (value: number) => led.leader.write(put(itemOf(value)))
  await write(0)
  const log = new SlowLog(led.log)
  const logs = Object.assign(new MemoryLogStore(), { open: async () => log })
  const timers = new ManualClock()
  let pausedMs = 0
  const clock = { ...timers, monotonic: () => timers.monotonic() + pausedMs }
  eventLoopOf(clock).start()
  const ports = { node: 'n', logs, indexes: new NotedIndexes(), peers: alone, engine: memoryEngine }
  const view = { isLed: true }
  const deps = { ...ports, clock, tracer: untraced, logger: silent }
  const replica = await Replica.open('p', 'p', deps, { isLed: () => view.isLed })
  t.teardown(() => replica.close('the test is over'))
  t.teardown(() => led.leader.stop('the test is over'))
  replica.follow('another node leads', error => t.fail(error.message))
  log.isSlow = true
  const read = async () => JSON.parse((await replica.get(put(itemOf(0)).key))!.json)
  return { replica, log, timers, view, write, read, pause: (ms: number) => (pausedMs += ms) }
}

test('a follower refuses reads when it has lacked an entry for seconds, unless no leader is known', async t => {
  const { log, timers, view, write, read } = await given(t)
  await write(1)
  await log.hear()
  await timers.advance(2000)
  t.deepEqual(await read(), itemOf(0))
  await timers.advance(1000)
  await t.throwsAsync(read(), BEHIND)
  view.isLed = false
  t.deepEqual(await read(), itemOf(0))
  view.isLed = true
  await log.deliverOne()
  t.deepEqual(await read(), itemOf(1))
})

test('a follower that has been held up refuses reads until it has applied the whole backlog', async t => {
  const { log, timers, write, read } = await given(t)
  for (const value of [1, 2]) await write(value).then(() => log.hear())
  await timers.advance(30_000)
  await log.deliverOne()
  await t.throwsAsync(read(), BEHIND)
  await log.deliverOne()
  t.deepEqual(await read(), itemOf(2))
})

test('a follower that always lacks the newest entry keeps answering', async t => {
  const { log, timers, write, read } = await given(t)
  await write(1)
  for (let value = 1; value <= 10; value++) {
    await write(value + 1).then(() => log.hear())
    await timers.advance(500)
    await log.deliverOne()
    t.deepEqual(await read(), itemOf(value))
  }
})

test('after a pause, a follower refuses reads until it has asked for the end once and reached it', async t => {
  const { log, write, read, pause } = await given(t)
  await write(1)
  // A notice from the beginning of the pause proves nothing.
  await log.hear()
  await write(2)
  pause(30_000)
  await log.deliverOne()
  await t.throwsAsync(read(), BEHIND)
  await log.answer()
  await t.throwsAsync(read(), BEHIND)
  await log.deliverOne()
  t.deepEqual(await read(), itemOf(2))
  t.is(log.questions.length, 0)
  pause(30_000)
  await t.throwsAsync(read(), BEHIND)
})

test('a short pause does not keep a follower from answering', async t => {
  const { log, read, pause } = await given(t)
  pause(1500)
  t.deepEqual(await read(), itemOf(0))
  t.is(log.questions.length, 0)
})

test('after a pause, a read waits for a follower that knows no leader', async t => {
  const { log, view, write, read, pause } = await given(t)
  await write(1)
  pause(30_000)
  view.isLed = false
  const reading = read()
  await log.answer()
  await log.deliverOne()
  t.deepEqual(await reading, itemOf(1))
})

test('that follower answers after a second if its log does not', async t => {
  const { timers, view, write, read, pause } = await given(t)
  await write(1)
  pause(30_000)
  view.isLed = false
  const reading = read()
  await timers.advance(1000)
  t.deepEqual(await reading, itemOf(0))
})

test('after a pause, a leader answers only if its lease has lasted', async t => {
  const { replica, log, read, pause } = await given(t)
  log.isSlow = false
  await replica.lead({ validUntil: () => 40_000 }, error => t.fail(error.message))
  log.isSlow = true
  pause(30_000)
  t.deepEqual(await read(), itemOf(0))
  pause(30_000)
  await t.throwsAsync(read(), BEHIND)
})
