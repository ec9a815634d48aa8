import test from 'ava'
import { doubling, poll, retry, type Schedule } from '../../../server/base/async/retry.ts'
import { Aborted, abortedWhen } from '../../../server/base/async/signal.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'

/** Returns the times of the attempts of work that always fails. */
async function attemptsOf(schedule: Schedule): Promise<number[]> {
  const clock = new ManualClock()
  const times: number[] = []
  const fail = () => {
    times.push(clock.monotonic())
    throw new Error('failed')
  }
  await Promise.all([retry(clock, schedule, fail).catch(() => {}), clock.advance(1000)])
  return times
}

test('a schedule ends after its attempts or its time, but not before its fewest attempts', async t => {
  t.deepEqual(await attemptsOf({ pauseMs: doubling(10, 30), attempts: 5 }), [0, 10, 30, 60, 90])
  t.deepEqual(await attemptsOf({ pauseMs: 10, limitMs: 20 }), [0, 10, 20])
  t.deepEqual(await attemptsOf({ pauseMs: 10, limitMs: 5, minAttempts: 4 }), [0, 10, 20, 30])
})

test('an abort ends a pause at once, also through a derived signal', async t => {
  const [clock, controller] = [new ManualClock(), new AbortController()]
  const wait = (signal: Schedule['signal']) => poll(clock, { pauseMs: 1000, signal }, () => false)
  const own = t.throwsAsync(wait(controller.signal), { message: 'stopped' })
  const derived = t.throwsAsync(wait(abortedWhen(() => false, controller.signal)), { instanceOf: Aborted })
  await flushTasks()
  controller.abort(new Error('stopped'))
  await Promise.all([own, derived])
})
