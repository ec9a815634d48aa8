import test from 'ava'
import { eventually, until } from '../../../scripts/harness/wait.ts'
import { Aborted, abortedWhen, NEVER_ABORTED, type Signal } from '../../../server/base/async/signal.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { PARTS_AT_ONCE } from '../../../server/cluster/jobs/parallel/part-worker.ts'
import type { Part } from '../../../server/cluster/jobs/parallel/records.ts'
import { listParallelJobs } from '../../../server/cluster/state/parallel-jobs.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { BucketMissing } from '../../../server/ports/objects/objects.ts'
import { parallelJobs, quickClock, startServer } from './parallelism.ts'

type TestPart = Part<string, string>

function given() {
  const [metadata, clock] = [new LocalMetadata(':memory:', systemRandom), quickClock()]
  const jobs = parallelJobs(metadata, clock)
  /** The plan is the job's ID. */
  const run = (
    id: string,
    weights: number[],
    { controller = jobs, isLocal = false, signal = NEVER_ABORTED as Signal } = {},
  ) =>
    controller.run({ id, kind: 'backup', table: 't', tableId: 'id' }, isLocal, async job => {
      if (!job.step) await job.advance({ name: 'step', plan: id, weights, span: [0, 0.5] })
      return job.runParts<string>(signal)
    })
  return { metadata, clock, jobs, run }
}

test('the controller runs parts only if it is alone, or if they need its own folders', async t => {
  const { metadata, run } = given()
  await startServer(t, metadata, async () => 'controller', true)
  t.deepEqual(await run('alone', [1, 1]), ['controller', 'controller'])
  await startServer(t, metadata, async () => 'other')
  t.deepEqual(new Set(await run('parallel', Array(10).fill(1))), new Set(['other']))
  t.deepEqual(await run('local', [1], { isLocal: true }), ['controller'])
})

test('a part continues from its checkpoint on another server, and the former one saves nothing more', async t => {
  const { metadata, run } = given()
  const paused = Promise.withResolvers<TestPart>()
  const resumed = Promise.withResolvers<void>()
  const lease = await startServer(t, metadata, async (part: TestPart) => {
    await part.save('half', 0.5)
    paused.resolve(part)
    return resumed.promise
  })
  const result = run('job', [1])
  const former = await paused.promise
  await lease.revoke()
  await startServer(t, metadata, async ({ state }: TestPart) => `${state} and the rest`)
  t.deepEqual(await result, ['half and the rest'])
  await t.throwsAsync(former.save('late', 0.6), { instanceOf: Aborted })
  resumed.resolve()
  t.deepEqual(await run('job', [1]), ['half and the rest'])
})

test('an error keeps its class, and only its part is repeated', async t => {
  const { metadata, run } = given()
  const runs = [0, 0]
  await startServer(t, metadata, async ({ number, state, save }: TestPart) => {
    if (++runs[number]! > 1 || number === 0) return state ?? 'at once'
    await save('saved', 0.1)
    throw new BucketMissing('no bucket')
  })
  await t.throwsAsync(run('job', [1, 1]), { instanceOf: BucketMissing, message: 'no bucket' })
  t.deepEqual(await run('job', [1, 1]), ['at once', 'saved'])
  t.deepEqual(runs, [1, 2])
})

test('a new controller continues a job, and shows its progress by the weights of its parts', async t => {
  const { metadata, clock, run } = given()
  const rest = Promise.withResolvers<string>()
  const begun: number[] = []
  await startServer(t, metadata, async ({ number }: TestPart) =>
    begun.push(number) && number === 0 ? 'first' : rest.promise,
  )
  const deposed = abortedWhen(() => begun.length === 2)
  await t.throwsAsync(run('job', [3, 1], { signal: deposed }), { instanceOf: Aborted })
  const result = run('job', [3, 1], { controller: parallelJobs(metadata, clock) })
  const progress = async () => {
    clock.skipped += 2000
    return (await listParallelJobs(metadata)).map(({ progress }) => progress)
  }
  await eventually(progress, [0.375])
  rest.resolve('second')
  t.deepEqual(await result, ['first', 'second'])
  t.deepEqual(begun, [0, 1])
})

test('the next free place goes to the job with the fewest running parts', async t => {
  const { metadata, run } = given()
  const waiting: (() => void)[] = []
  let isOpen = false
  await startServer(t, metadata, async ({ plan }: TestPart) => {
    if (plan === 'large' && !isOpen) await new Promise<void>(resolve => waiting.push(resolve))
    return plan
  })
  const large = run('large', Array(50).fill(1))
  await until(() => waiting.length === PARTS_AT_ONCE)
  const small = run('small', [1])
  await until(async () => (await metadata.list('job-steps/')).length === 2)
  waiting.shift()!()
  t.deepEqual(await small, ['small'])
  isOpen = true
  for (const resume of waiting) resume()
  t.is((await large).length, 50)
})

test('a part of the next step begins when its own predecessors are done, and outlasts the change of steps', async t => {
  const { metadata, jobs } = given()
  const [slow, advanced] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const begun: string[] = []
  let failures = 0
  const load = async ({ number }: TestPart) => {
    if (number === 1 && failures++ === 0) throw new BucketMissing('no bucket')
    if (number === 1) await slow.promise
    return 'loaded'
  }
  const read = async ({ number, plan, save }: TestPart) => {
    begun.push(`${number} in ${plan}`)
    await save('begun', 0.1)
    await advanced.promise
    await save('continued', 0.5)
    return 'read'
  }
  await startServer(t, metadata, { load, read })
  await jobs.run({ id: 'job', kind: 'restore', table: 't', tableId: 'id' }, false, async job => {
    const next = { name: 'read', weights: [1, 1], span: [0.5, 1] as [number, number] }
    const ahead = { ...next, groups: [0, 1], after: [[0], [0, 1]] }
    await job.advance({ name: 'load', plan: 'load', weights: [1, 1], span: [0, 0.5], ahead })
    await eventually(async () => begun, ['0 in load'])
    await t.throwsAsync(job.runParts(NEVER_ABORTED), { instanceOf: BucketMissing })
    t.deepEqual(begun, ['0 in load'], 'a failed predecessor is not done')
    slow.resolve()
    await job.runParts(NEVER_ABORTED)
    await until(async () => (await metadata.list(`job-parts/${job.attempt}/read/`)).length === 2)
    await job.advance({ ...next, plan: 'read' })
    advanced.resolve()
    t.deepEqual(await job.runParts(NEVER_ABORTED), ['read', 'read'])
  })
  t.deepEqual(begun, ['0 in load', '1 in load'])
})

test('inline parts need no server and no record, and report their checkpoints', async t => {
  const { metadata, jobs } = given()
  metadata.commit = () => t.fail()
  const seen: string[] = []
  const inline = ({ number, plan, save }: TestPart) => save('half', 0.5).then(() => `${plan} ${number}`)
  await jobs.run({ id: 'job', kind: 'export', table: 't', tableId: 'id' }, false, async job => {
    await job.advance({ name: 'step', plan: 'part', weights: [1, 1], span: [0, 1], inline })
    t.deepEqual(await job.runParts(NEVER_ABORTED, states => seen.push(states.join())), ['part 0', 'part 1'])
  })
  await jobs.end('job')
  t.deepEqual(seen, ['half', 'part 0', 'part 0,half', 'part 0,part 1'])
})

test('a job that no task has run for two minutes is removed with all its records', async t => {
  const { metadata, clock, jobs, run } = given()
  await startServer(t, metadata, async () => 'done')
  await run('job', [1, 1])
  t.deepEqual(await jobs.tasks(), [])
  clock.skipped += 121_000
  for (const task of await jobs.tasks()) await task.run(NEVER_ABORTED, () => {})
  await eventually(async () => [...(await metadata.list('job-')), ...(await listParallelJobs(metadata))], [])
  t.is(await jobs.find('job'), undefined)
})
