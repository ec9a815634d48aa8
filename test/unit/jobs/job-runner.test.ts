import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { JobRunner, type JobSource } from '../../../server/cluster/jobs/job-runner.ts'
import { readProcessProblems } from '../../../server/cluster/state/health/process-problems.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { clock, settled } from '../replica/fakes.ts'

function world(source: JobSource) {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const runner = new JobRunner({ metadata, clock, logger: silent }, 'backup', [{ ...source, watched: ['watched/'] }])
  const put = (key: string) => metadata.commit({ guards: [], puts: [{ key, value: '' }] })
  return { runner, put }
}

test('a change starts due tasks, but not one that is running', async t => {
  let polls = 0
  let runs = 0
  let finish = () => {}
  const run = () => {
    runs += 1
    return new Promise<void>(resolve => (finish = resolve))
  }
  const { runner, put } = world({
    async tasks() {
      polls += 1
      return [{ key: 'task', run }]
    },
  })
  await runner.start()
  await until(() => runs === 1)
  const before = polls
  await put('elsewhere/x')
  await settled()
  t.is(polls, before)
  await put('watched/x')
  await until(() => polls > before)
  t.is(runs, 1)
  finish()
  await settled()
  await put('watched/x')
  await until(() => runs === 2)
  finish()
  await runner.stop()
})

test('a failed task is retried and does not block others', async t => {
  const done: string[] = []
  const { runner } = world({
    tasks: async () => [
      {
        key: 'bad',
        async run() {
          done.push('bad')
          throw new Error('not today')
        },
      },
      { key: 'good', run: async () => void done.push('good') },
    ],
  })
  await runner.start()
  await until(() => done.length === 2)
  await runner.poll()
  await until(() => done.length === 4)
  t.deepEqual(done, ['bad', 'good', 'bad', 'good'])
  await runner.stop()
})

test('stopping interrupts running tasks and starts no new ones', async t => {
  let runs = 0
  const { runner, put } = world({
    tasks: async () => [
      {
        key: 'long',
        async run(signal) {
          runs += 1
          for (;;) {
            signal.throwIfAborted()
            await settled()
          }
        },
      },
    ],
  })
  await runner.start()
  await until(() => runs === 1)
  await runner.stop()
  await put('watched/x')
  await runner.poll()
  await settled()
  t.is(runs, 1)
})

test('a job that keeps failing is reported with its error, unless it advances', async t => {
  const [metadata, clock] = [new LocalMetadata(':memory:', systemRandom), new ManualClock()]
  let [reached, isDue] = [0, true]
  const failing = (table: string, items: () => number) => ({
    key: table,
    job: { kind: 'restore', table },
    async run(_: unknown, count: (items: number) => void) {
      count(items())
      throw new Error('the key is unavailable')
    },
  })
  const tasks = async () => (isDue ? [failing('stuck', () => 5), failing('slow', () => ++reached)] : [])
  const runner = new JobRunner({ metadata, clock, logger: silent }, 'backup', [{ tasks }])
  const problemsAfter = (ms: number) => clock.advance(ms).then(() => readProcessProblems(metadata, clock.now()))
  await runner.start()
  t.deepEqual(await problemsAfter(290_000), [])
  const [problem, ...others] = await problemsAfter(20_000)
  t.like(problem, { reason: 'OperationStalled', table: 'stuck' })
  t.regex(problem!.what, /makes no progress: the key is unavailable$/)
  t.deepEqual(others, [])
  isDue = false
  t.deepEqual(await problemsAfter(4000), [])
  await runner.stop()
})
