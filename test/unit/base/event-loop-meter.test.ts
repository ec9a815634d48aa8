import test from 'ava'
import type { Clock } from '../../../server/base/clock.ts'
import { eventLoopOf } from '../../../server/base/load/event-loop-meter.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

/** Returns the meter of a process whose pauses, busy time and timers the test controls. */
function metered() {
  const time = new ManualClock()
  const state = { pausedMs: 0, busyMs: 0, wakeUps: 0, timers: new Set<object>() }
  const clock: Clock = {
    ...time,
    monotonic: () => time.monotonic() + state.pausedMs,
    busyMs: () => state.busyMs,
    after(ms, task) {
      const cancel = time.after(ms, () => {
        state.timers.delete(cancel)
        state.wakeUps++
        task()
      })
      state.timers.add(cancel)
      return () => {
        state.timers.delete(cancel)
        cancel()
      }
    },
  }
  return { time, state, clock, meter: eventLoopOf(clock) }
}

test('all listeners of a process share one timer, which ends with the last of them', async t => {
  const { time, state, clock, meter } = metered()
  const ticks = { fast: 0, slow: 0 }
  meter.start()
  eventLoopOf(clock).watch(10, () => ++ticks.fast < 50)
  eventLoopOf(clock).watch(20, () => ++ticks.slow < 50)
  t.is(state.timers.size, 1)
  await time.advance(500)
  t.deepEqual([ticks, state.wakeUps], [{ fast: 50, slow: 25 }, 50])
  meter.stop()
  await time.advance(5000)
  t.deepEqual([ticks, state.wakeUps, state.timers.size], [{ fast: 50, slow: 50 }, 75, 0])
})

test('an idle process wakes four times per second, and not at all after the stop', async t => {
  const { time, state, meter } = metered()
  meter.start()
  meter.start()
  await time.advance(1000)
  meter.stop()
  await time.advance(1000)
  t.is(state.wakeUps, 4)
})

test('a pause counts once and only after the start, and other listeners do not change its length', async t => {
  const { time, state, meter } = metered()
  const seen: number[] = []
  meter.watch(10, lateMs => seen.push(lateMs) > 0)
  state.pausedMs += 2000
  await time.advance(20)
  t.deepEqual([seen, meter.lateMs()], [[2000, 0], 0])
  meter.start()
  state.pausedMs += 1250
  t.deepEqual([meter.lateMs(), meter.hasStalled], [1000, true], 'the overdue timer has not run yet')
  await time.advance(4100)
  t.deepEqual([seen[2], meter.lateMs(), meter.hasStalled], [1250, 1000, false])
})

test('each reader of the utilization has its own period', async t => {
  const { time, state, meter } = metered()
  const [often, seldom] = [meter.utilization(), meter.utilization(1500)]
  const shares = []
  for (const busyMs of [200, 800, 0]) {
    state.busyMs += busyMs
    await time.advance(1000)
    shares.push([often(), seldom()])
  }
  t.deepEqual(shares, [
    [0.2, undefined],
    [0.8, 0.5],
    [0, 0.5],
  ])
  t.is(state.wakeUps, 0)
  t.is(eventLoopOf(time).utilization()(), undefined, 'work takes no time on this clock')
})
