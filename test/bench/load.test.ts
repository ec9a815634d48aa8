import { execFile } from 'node:child_process'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import type { LoadResult, RunTask } from '../../bench/load.ts'
import { tableOf } from '../../bench/workload.ts'
import { until } from '../../scripts/harness/wait.ts'
import { startArrivals } from '../../server/tools/bench/generator/arrivals.ts'
import { now } from '../../server/tools/bench/generator/sample.ts'

const LOAD = fileURLToPath(new URL('../../bench/load.ts', import.meta.url))

/**
 * Runs the load generator against a server that cycles through the given responses. If a busy machine lets it complete
 * only a few requests, it runs again for twice as long.
 */
async function loadOn(
  t: ExecutionContext,
  answers: [status: number, body: string][],
  more: Partial<RunTask> = {},
): Promise<LoadResult & { seconds: number }> {
  let count = 0
  const server = createServer((_, response) => {
    const [status, body] = answers[count++ % answers.length]!
    response.writeHead(status, { 'content-length': body.length }).end(body)
  }).listen(0, '127.0.0.1')
  t.teardown(() => server.close())
  await new Promise(resolve => server.once('listening', resolve))
  const { port } = server.address() as AddressInfo
  const shared = { kind: 'run', table: tableOf(100), operation: 'GetItem', connections: 4, seconds: 0.3, warmup: 0 }
  const task = { ...shared, port, ...more }
  const { stdout } = await promisify(execFile)(process.execPath, [LOAD, JSON.stringify(task)])
  const result = JSON.parse(stdout) as LoadResult
  if (result.requests <= 5 && task.seconds < 10) return loadOn(t, answers, { ...more, seconds: 2 * task.seconds })
  return { ...result, seconds: task.seconds }
}

const throttle = '{"__type":"com.amazonaws.dynamodb.v20120810#ProvisionedThroughputExceededException","message":"m"}'

test('answers are counted and timed', async t => {
  const { requests, perSecond, p50, p99, errors, seconds } = await loadOn(t, [[200, '{}']])
  t.true(requests > 0 && p50 > 0 && p99 >= p50)
  t.is(Math.round(perSecond), Math.round(requests / seconds))
  t.deepEqual(errors, {})
})

test('a fixed rate is not exceeded', async t => {
  const began = performance.now()
  const { requests } = await loadOn(t, [[200, '{}']], { rate: 50, seconds: 1 })
  // After a pause, the generator catches up, so the measured second can include requests that were due before it.
  const seconds = (performance.now() - began) / 1000
  t.true(requests > 5 && requests <= 50 * seconds + 1, `${requests} requests in ${seconds} s`)
})

test('requests of a fixed rate are due at even intervals', async t => {
  const dueTimes: number[] = []
  const before = now()
  t.teardown(startArrivals({ rate: 125 }, times => dueTimes.push(...times)))
  const after = now()
  await until(() => dueTimes.length >= 20)
  // A request is due at the timer's next tick, which is at most one millisecond after its turn.
  const isOffSchedule = (due: number, index: number) => due < before + 8 * index || due > after + 8 * index + 1
  t.deepEqual(dueTimes.filter(isOffSchedule), [])
})

test('refusals for overload are counted apart', async t => {
  const { requests, errors } = await loadOn(t, [
    [200, '{}'],
    [400, throttle],
    [503, ''],
  ])
  t.true(requests > 0)
  t.deepEqual(Object.keys(errors).sort(), ['ProvisionedThroughputExceededException', 'status 503'])
})

test('any other refusal ends the load loudly', async t => {
  const broken: [number, string] = [500, '{"__type":"com.amazonaws.dynamodb.v20120810#InternalServerError"}']
  const error = await t.throwsAsync(() => loadOn(t, [[200, '{}'], broken]))
  t.regex(error!.message, /InternalServerError/)
})
