import test from 'ava'
import { sleep } from '../../../server/base/clock.ts'
import { type Logger, silent } from '../../../server/base/logger.ts'
import type { Job } from '../../../server/base/scheduler/job.ts'
import { Scheduler } from '../../../server/base/scheduler/scheduler.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'

type Part = { partition: string; left: number }

const FOREVER = new Promise<never>(() => {})

/** `left` is the number of steps that each partition needs. */
function given(...left: number[]) {
  const clock = new ManualClock()
  const warnings: unknown[] = []
  const logger: Logger = { ...silent, warn: (_: unknown, message?: string) => void warnings.push(message) }
  const scheduler = new Scheduler({ clock, logger })
  const parts = left.map((left, i) => ({ partition: `p${i}`, left }))
  const open = new Set(parts)
  const steps: string[] = []
  function add(name: string, job: Partial<Job<Part>> = {}, wait?: (part: Part) => Promise<void> | undefined) {
    const step = async (part: Part) => {
      steps.push(`${name} ${part.partition}`)
      await wait?.(part)
      return { more: --part.left > 0, bytes: 100 }
    }
    const whole: Job<Part> = { name, priority: 'normal', everyMs: 1000, isDue: ({ left }) => left > 0, step, ...job }
    return scheduler.add(whole, { all: () => open, has: part => open.has(part) })
  }
  scheduler.start()
  return { clock, scheduler, parts, open, steps, warnings, add }
}

test('the partitions that are due take turns until they are done', async t => {
  const { clock, scheduler, steps, add } = given(2, 0, 3)
  add('a')
  await clock.advance(1000)
  t.deepEqual(steps, ['a p0', 'a p2', 'a p0', 'a p2', 'a p2'])
  t.deepEqual(scheduler.statistics.get('a'), { tasks: 0, steps: 5, failures: 0, bytes: 500, delayMs: 0 })
})

test('a step that waits delays no other partition, and is not started twice', async t => {
  const { clock, steps, add } = given(1, 2)
  add('a', {}, ({ partition }) => (partition === 'p0' ? FOREVER : undefined))
  await clock.advance(1002)
  t.deepEqual(steps, ['a p0', 'a p1', 'a p1'])
  await clock.advance(5000)
  t.is(steps.length, 3)
})

test('a mutex runs one task at a time, its jobs take turns, and other jobs pass it', async t => {
  const { clock, steps, add } = given(99, 99)
  const step = (name: string) => async (part: Part) => {
    steps.push(`${name} ${part.partition}`)
    await sleep(clock, 100)
    return { more: false }
  }
  for (const name of ['a', 'b']) add(name, { mutex: 'disk', step: step(name) })
  add('free', { step: step('free') })
  await clock.advance(1099)
  t.deepEqual(steps.splice(0), ['a p0', 'free p0', 'free p1'])
  await clock.advance(400)
  t.deepEqual(steps, ['b p0', 'a p1', 'b p1'])
})

test('a rate limits a job across its partitions', async t => {
  const { clock, steps, add } = given(3, 100)
  add('a', { mutex: 'a', rate: 1000 })
  await clock.advance(1450)
  t.deepEqual(steps, ['a p0', 'a p0', 'a p0', 'a p1', 'a p1'])
})

test('a failure is logged, frees the mutex, and pauses only its partition', async t => {
  const { clock, scheduler, parts, steps, warnings, add } = given(1, 1)
  const fail = ({ partition }: Part) => (partition === 'p0' ? Promise.reject(new Error('no room')) : undefined)
  const wake = add('a', { mutex: 'a', retryMs: 5000, warning: 'it failed' }, fail)
  await clock.advance(5500)
  wake(parts[0]!)
  await flushTasks()
  t.deepEqual([steps, warnings], [['a p0', 'a p1'], ['it failed']])
  await clock.advance(500)
  t.is(scheduler.statistics.get('a')!.failures, 2)
})

test('a partition that cannot say whether it is due hides no other', async t => {
  const { clock, steps, warnings, add } = given(1, 1)
  function isDue({ partition }: Part): boolean {
    if (partition === 'p0') throw new Error('unreadable')
    return true
  }
  add('a', { isDue, warning: 'it failed' })
  await clock.advance(1000)
  t.deepEqual([steps, warnings], [['a p1'], ['it failed']])
})

test('a job can be woken at once, also during its last step', async t => {
  const { clock, parts, steps, add } = given(1)
  const wake = add('a', { isDue: () => true }, () => sleep(clock, 10))
  wake(parts[0]!)
  await flushTasks()
  t.is(steps.length, 1)
  wake(parts[0]!)
  await clock.advance(100)
  t.is(steps.length, 2)
})

test('no step follows when a partition is closed or the scheduler is stopped', async t => {
  const { clock, scheduler, parts, open, steps, add } = given(99, 99)
  add('a', {}, () => sleep(clock, 100))
  await clock.advance(1050)
  open.delete(parts[0]!)
  await clock.advance(100)
  scheduler.stop()
  await clock.advance(5000)
  t.deepEqual(steps, ['a p0', 'a p1', 'a p1'])
})

/** Returns a scheduler beside requests, whose timers and disk are late by the given times. */
function beside({ lateMs = 0, diskMs = 0 }) {
  const clock = new ManualClock()
  const after = (ms: number, task: () => void) => clock.after(ms + lateMs, task)
  const deps = { logger: silent, requests: { exist: true }, diskWaitMs: () => diskMs }
  return { clock, scheduler: new Scheduler({ ...deps, clock: { ...clock, after, busyMs: () => 0 } }) }
}

test('a job keeps a fifth of the time while requests wait briefly or for the disk, less in a crowd, and else all', async t => {
  const counts = []
  for (const waits of [{ lateMs: 2 }, { diskMs: 3 }, { lateMs: 10 }, {}]) {
    const { clock, scheduler } = beside(waits)
    const step = () => sleep(clock, 100).then(() => ({ more: true }))
    void scheduler.run({ name: 'a', priority: 'high', cost: 'time' }, { partition: 'p', step })
    await clock.advance(2000)
    const before = scheduler.statistics.get('a')!.steps
    await clock.advance(2000)
    counts.push(scheduler.statistics.get('a')!.steps - before)
  }
  t.deepEqual(counts, [4, 4, 1, 20])
})

test('a step can become urgent while it waits', async t => {
  const { clock, scheduler } = beside({ diskMs: 100 })
  const task = { partition: 'p', step: async () => ({ more: false }), isUrgent: () => clock.monotonic() > 100 }
  for (let i = 0; i < 10; i++) void scheduler.run({ name: 'a', priority: 'low', cost: 100 }, task)
  await clock.advance(100)
  t.is(scheduler.statistics.get('a')!.tasks, 9)
  await clock.advance(60)
  t.is(scheduler.statistics.get('a')!.tasks, 0)
})

test('the caller of a task gets its error', async t => {
  const task = { partition: 'p', step: () => Promise.reject(new Error('not leading')) }
  await t.throwsAsync(given().scheduler.run({ name: 'a', priority: 'high' }, task), { message: 'not leading' })
})

test('a long task reports its progress and remaining time, also if each page is a task', async t => {
  for (const isPaged of [false, true]) {
    const { clock, scheduler } = given()
    let done = 50
    const step = () => sleep(clock, 500).then(() => ({ more: !isPaged && done < 99, progress: ++done / 100 }))
    void (async () => {
      while (done < 100) await scheduler.run({ name: 'a', priority: 'high' }, { partition: 'p', step })
    })()
    await clock.advance(500)
    t.deepEqual(scheduler.reports(), [])
    await clock.advance(4500)
    t.deepEqual(scheduler.reports(), [
      { job: 'a', partition: 'p', runningMs: 5000, progress: 0.6, remainingMs: 20_000 },
    ])
    await clock.advance(20_000)
    t.deepEqual(scheduler.reports(), [])
  }
})
