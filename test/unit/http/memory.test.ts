/** The memory budget for large requests and responses. */
import { connect, type Socket } from 'node:net'
import { gzipSync } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { BytePool } from '../../../server/gateway/http/byte-pool.ts'
import { MIB } from '../../../server/gateway/http/limits.ts'
import { Allocation, MemoryBudget } from '../../../server/gateway/http/memory-budget.ts'
import { type Harness, requestText, start } from './harness.ts'

const NEVER = 3_600_000
const THROTTLED = /ThrottlingException.*RequestMemoryLimitExceeded/
const LARGE = JSON.stringify({ Unknown: 'x'.repeat(300_000) })
const FORMS = [
  { body: LARGE },
  { body: '{}'.padEnd(65_537) },
  { body: LARGE, headers: { 'Content-Length': undefined, 'Transfer-Encoding': 'chunked' } },
  { body: gzipSync(LARGE), headers: { 'Content-Encoding': 'gzip' } },
]
const STALLED = requestText('Empty', ' '.repeat(100_000), '', 16 * MIB)
const ONE_AT_A_TIME = { arrivingBytes: 0, reservedBytes: 16 * MIB, processingBytes: 16 * MIB, maxWaitMs: NEVER }

function open(t: ExecutionContext, harness: Harness, text: string): Socket {
  const socket = connect(harness.port).on('error', () => {})
  t.teardown(() => void socket.destroy())
  socket.write(text)
  return socket
}

test('a smaller request overtakes a larger one in the queue', async t => {
  const pool = new BytePool(0, NEVER)
  const order: number[] = []
  const waits = [1000 * MIB, MIB].map(bytes => pool.take(bytes).then(() => order.push(bytes)))
  pool.release(1001 * MIB)
  await Promise.all(waits)
  t.deepEqual(order, [MIB, 1000 * MIB])
  t.false(pool.tryTake(1))
})

test('an account that holds much memory is overtaken, but not one whose key is only claimed', async t => {
  for (const isAuthenticated of [true, false]) {
    const budget = new MemoryBudget({ processingBytes: 2 * MIB, maxWaitMs: NEVER })
    const take = async (key: string) => {
      const memory = new Allocation(budget, `AWS4-HMAC-SHA256 Credential=${key}/20270101/us-east-1`)
      await memory.moveTo(budget.processing, MIB)
      if (isAuthenticated) memory.chargeTo(`account of ${key}`)
      return { key, memory }
    }
    const [first] = [await take('LOUD'), await take('LOUD')]
    const next = Promise.race([take('LOUD'), take('QUIET')])
    first.memory.release()
    t.is((await next).key, isAuthenticated ? 'QUIET' : 'LOUD')
  }
})

test('without memory, large bodies of every form are throttled and small ones pass', async t => {
  for (const pools of [{}, { arrivingBytes: 0, reservedBytes: 0 }]) {
    const harness = await start(t, { memoryLimits: { ...pools, processingBytes: 0, maxWaitMs: 5 } })
    for (const form of FORMS) t.regex((await harness.send('Empty', form)).body.toString(), THROTTLED)
    t.is((await harness.send('Empty')).status, 200)
    t.is((await harness.send('Empty', { body: gzipSync('{}'), headers: { 'Content-Encoding': 'gzip' } })).status, 200)
  }
})

test('memory is returned after successes, errors and disconnections', async t => {
  const harness = await start(t, { memoryLimits: { ...ONE_AT_A_TIME, progressMs: NEVER } })
  const senders = [STALLED, STALLED, STALLED.replace('POST /', 'POST /?koa')].map(text => open(t, harness, text))
  await until(() => harness.telemetry.inFlight === senders.length)
  for (const socket of senders) socket.destroy()
  for (const [name, status] of [['Refuse', 400] as const, ['Crash', 500] as const, ['Empty', 200] as const])
    for (const reply of await Promise.all(FORMS.map(form => harness.send(name, form)))) t.is(reply.status, status)
  await until(() => harness.telemetry.inFlight === 0)
})

test('stalled senders occupy only what they have sent', async t => {
  const harness = await start(t, { memoryLimits: { progressMs: NEVER } })
  for (let i = 0; i < 50; i++) open(t, harness, STALLED)
  await until(() => harness.telemetry.inFlight === 50)
  for (const form of FORMS) t.is((await harness.send('Empty', form)).status, 200)
})

test('a stalled sender loses its reservation when another one waits', async t => {
  const harness = await start(t, { memoryLimits: { ...ONE_AT_A_TIME, progressMs: 50 } })
  t.regex(await Promise.race([harness.raw(STALLED), harness.raw(STALLED)]), THROTTLED)
  t.is((await harness.send('Empty', FORMS[0])).status, 200)
})

test('unread responses throttle large reads until their clients are disconnected', async t => {
  const body = '{"Text":"x","Times":100000}'
  for (const maxUnsentMs of [NEVER, 0]) {
    const harness = await start(t, { memoryLimits: { unsentBytes: MIB, maxUnsentMs } })
    open(t, harness, requestText('Scan', '{"Text":"x","Times":30000000}'))
    await until(() => harness.telemetry.served === 1)
    t.is(THROTTLED.test((await harness.send('Scan', { body })).body.toString()), maxUnsentMs === NEVER)
    t.is((await harness.send('Echo', { body })).status, 200, 'an operation that may have written is not throttled')
  }
})
