/** The limits of a trigger's invocations. */
import test from 'ava'
import { Limiter, type Rates } from '../../../server/services/triggers/run/limiter.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'

/** `begin` queues an invocation, and `begun` records the start times. */
function given(rates: Rates) {
  const clock = new ManualClock()
  const limiter = new Limiter(() => rates, clock)
  const begun: number[] = []
  const ends: (() => void)[] = []
  const wait = (ms: number) => new Promise<void>(resolve => clock.after(ms, resolve))
  const begin = async (waiting = wait) => {
    ends.push(await limiter.enter(waiting))
    begun.push(clock.monotonic())
  }
  return { rates, clock, begun, ends, begin }
}

test('a waiting invocation starts as soon as another ends', async t => {
  const { clock, begun, ends, begin } = given({ concurrency: 1 })
  for (let i = 0; i < 3; i++) void begin()
  await clock.advance(1050)
  t.deepEqual(begun, [0])
  for (const count of [2, 3]) {
    ends.at(-1)!()
    await flushTasks()
    t.is(begun.length, count)
  }
})

test('a cancelled waiter does not block others', async t => {
  const { clock, begun, ends, begin } = given({ concurrency: 1 })
  void begin()
  const leaving = begin(() => clock.advance(0).then(() => Promise.reject(new Error('stopped'))))
  void begin()
  await t.throwsAsync(leaving, { message: 'stopped' })
  ends[0]!()
  await flushTasks()
  t.is(begun.length, 2)
})

test('invocations per second are limited', async t => {
  const { clock, begun, begin } = given({ perSecond: 10 })
  for (let i = 0; i < 25; i++) void begin()
  await clock.advance(10_000)
  t.deepEqual(
    begun,
    Array.from({ length: 25 }, (_, i) => i * 100),
  )
})

test('a limit that is raised counts at once', async t => {
  const { rates, clock, begun, begin } = given({ perSecond: 0.1 })
  for (let i = 0; i < 40; i++) void begin()
  await clock.advance(1000)
  t.is(begun.length, 1)
  rates.perSecond = 1000
  await clock.advance(200)
  t.is(begun.length, 40)
})
