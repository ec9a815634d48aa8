/** After any failure, a call ends in time and says whether it may have taken effect. */

import test, { type ExecutionContext } from 'ava'
import { until, untilSuccess } from '../../../scripts/harness/wait.ts'
import { sleep } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { RpcClient } from '../../../server/cluster/rpc/client.ts'
import { remoteLeader } from '../../../server/cluster/rpc/leader.ts'
import { type ConnectionLimits, LIMITS } from '../../../server/cluster/rpc/limits.ts'
import { DynamoError } from '../../../server/data/model/errors.ts'
import { Interrupted, NotLeading } from '../../../server/engine/replica/errors.ts'
import { clock, watch } from '../replica/fakes.ts'
import { fakeLeader, KEY, listen, PUT, upgraded } from './fakes.ts'
import { connect, type WireOptions } from './wire.ts'

const QUICK: Partial<ConnectionLimits> = { connectMs: 60_000, callMs: 1500, quietMs: 250, deadMs: 1200 }
/** Every time limit has passed by then. The clock does not count the stalls of a busy machine. */
const IN_TIME_MS = 10_000

async function wired(t: ExecutionContext, options?: WireOptions) {
  const leader = fakeLeader()
  const wire = await connect(leader, options)
  t.teardown(wire.close)
  return { leader, wire, remote: wire.remote() }
}

function rpcClient(t: ExecutionContext, address: string, limits: Partial<ConnectionLimits> = QUICK) {
  const client = new RpcClient({
    tls: undefined,
    clock,
    tracer: untraced,
    logger: silent,
    limits: { ...LIMITS, ...limits },
  })
  t.teardown(() => client.close())
  return remoteLeader(client, address, 'p')
}

/** The error's name, and how long it took to come. */
async function failure(call: unknown): Promise<{ error: Error; ms: number }> {
  const start = clock.monotonic()
  try {
    await call
  } catch (error) {
    return { error: error as Error, ms: clock.monotonic() - start }
  }
  throw new Error('it did not fail')
}

function isRepeatable(error: Error): boolean {
  return error instanceof NotLeading
}

test.serial('a sent write has an unknown outcome when the client closes', async t => {
  const { leader, wire, remote } = await wired(t)
  const writing = failure(remote.write(PUT))
  await until(() => leader.written === 1)
  wire.client.close()
  const { error } = await writing
  t.true(error instanceof Interrupted)
  t.is(error.message, `write at ${wire.server.address} has no answer: this process is closing`)
  t.true(isRepeatable((await failure(remote.write(PUT))).error))
  leader.finish()
})

test.serial('when the other end is killed, calls fail at once', async t => {
  const sockets: { destroy(): void }[] = []
  const listener = await listen(
    t,
    upgraded(socket => sockets.push(socket)),
  )
  const remote = rpcClient(t, listener.address, {})
  const [write, get] = [failure(remote.write(PUT)), failure(remote.get(KEY))]
  await until(() => sockets.length === 1 && Buffer.concat(listener.received).includes('write'))
  for (const socket of sockets) socket.destroy()
  t.true((await write).error instanceof Interrupted)
  t.true(isRepeatable((await get).error))
  t.true((await write).ms < IN_TIME_MS)
})

test.serial('calls to a silent server time out', async t => {
  const listener = await listen(
    t,
    upgraded(() => {}),
  )
  const remote = rpcClient(t, listener.address, { ...QUICK, callMs: 60_000 })
  const [write, get] = await Promise.all([failure(remote.write(PUT)), failure(remote.get(KEY))])
  t.true(write.error instanceof Interrupted)
  t.true(isRepeatable(get.error))
  t.true(get.ms < IN_TIME_MS)
  t.regex(get.error.message, /it does not answer/)
})

test.serial('an unsent call may be repeated, even a write', async t => {
  const listener = await listen(t, () => {})
  const silence = await failure(rpcClient(t, listener.address, { connectMs: 300 }).write(PUT))
  t.true(isRepeatable(silence.error))
  t.true(silence.ms < IN_TIME_MS)
  await listener.close()
  const nobody = await failure(rpcClient(t, listener.address).write(PUT))
  t.true(isRepeatable(nobody.error))
})

test.serial('another HTTP server is not mistaken for a storage node', async t => {
  const listener = await listen(t, socket => {
    socket.once('data', () => socket.end('HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n'))
  })
  const { error } = await failure(rpcClient(t, listener.address, {}).get(KEY))
  t.true(isRepeatable(error))
  t.regex(error.message, /it answers 404, and is no storage node/)
})

test.serial('a node that comes back is found', async t => {
  const first = await connect(fakeLeader())
  const port = Number(new URL(first.server.address).port)
  const remote = rpcClient(t, first.server.address, {})
  t.is(await remote.get(KEY), undefined)
  await first.close()
  t.true(isRepeatable((await failure(remote.get(KEY))).error))
  const second = await connect(fakeLeader(), { port })
  t.teardown(second.close)
  // For a moment it is not tried again.
  await untilSuccess(async () => (await remote.get(KEY)) === undefined)
})

test.serial('a call that takes too long ends; the others, and the connection, go on', async t => {
  const { leader, wire, remote } = await wired(t, { limits: { ...QUICK, deadMs: 60_000 } })
  const slow = await failure(remote.write(PUT))
  t.true(slow.error instanceof Interrupted)
  t.regex(slow.error.message, /it took too long/)
  t.true(slow.ms > 1400 && slow.ms < IN_TIME_MS)
  leader.finish()
  t.is(await remote.get(KEY), undefined)
  t.is(wire.server.connections(), 1)
})

test.serial('a slow server that answers pings is waited for', async t => {
  const { leader, remote } = await wired(t, { limits: { ...QUICK, callMs: 60_000 } })
  const writing = watch(remote.write(PUT))
  await sleep(clock, 2500)
  t.is(writing.outcome, 'pending')
  leader.finish()
  await until(() => writing.outcome === 'done')
  t.pass()
})

for (const [side, options] of [
  ['asks', { limits: { calls: 3 }, serverLimits: {} }],
  ['answers', { limits: {}, serverLimits: { calls: 3 } }],
] as const)
  test.serial(`too many calls at once are throttled by who ${side}`, async t => {
    const { leader, remote } = await wired(t, options)
    const writes = [1, 2, 3].map(() => remote.write(PUT))
    await until(() => leader.written === 3)
    const error = await t.throwsAsync<DynamoError>(remote.write(PUT), { instanceOf: DynamoError })
    t.is(error.code, 'ThrottlingException')
    for (const _ of writes) leader.finish()
    await Promise.all(writes)
    const more = remote.write(PUT)
    await until(() => leader.written === 4)
    leader.finish()
    await t.notThrowsAsync(more)
  })

test.serial('a missing partition fails with NotLeading', async t => {
  const { wire } = await wired(t)
  const { error } = await failure(wire.remote('q').write(PUT))
  t.true(isRepeatable(error))
  t.is(error.message, 'partition q is not led here')
})

test.serial('an unknown method fails only its own call', async t => {
  const { wire, remote } = await wired(t)
  const nothing = { write() {}, read() {} }
  const unknown = { name: 'divide', repeatable: true, ask: nothing, answer: nothing, call: () => undefined }
  await t.throwsAsync(wire.client.ask(wire.server.address, unknown, 'p', undefined), {
    name: 'RemoteError',
    message: 'RemoteError: this version of Tavola knows no divide',
  })
  t.is(await remote.get(KEY), undefined)
})

test.serial('an oversized frame fails only its own call', async t => {
  const { wire, leader, remote } = await wired(t, { limits: { frame: 2000 } })
  await t.throwsAsync(async () => remote.get(Buffer.alloc(3000)), { name: 'FrameTooLarge' })
  leader.get = () => ({ json: 'x'.repeat(3000), size: 1 })
  await t.throwsAsync(async () => remote.get(KEY), { name: 'RemoteError', message: /3\d{3} bytes/ })
  leader.get = () => undefined
  t.is(await remote.get(KEY), undefined)
  t.is(wire.server.connections(), 1)
})

test.serial('unexpected errors arrive as RemoteError', async t => {
  const { leader, remote } = await wired(t)
  for (const error of [new RangeError('a defect'), Object.assign(new Error('b'), { name: 'InvariantViolation' })]) {
    const writing = remote.write(PUT)
    await until(() => leader.written > 0)
    leader.written = 0
    leader.finish(error)
    await t.throwsAsync(writing, { name: 'RemoteError', message: `${error.name}: ${error.message}` })
  }
})

test.serial('calls to a closing node may be repeated', async t => {
  const { leader, wire, remote } = await wired(t)
  const outcomes: Promise<Error | undefined>[] = []
  const ask = () => {
    leader.finish()
    outcomes.push(
      remote.write(PUT).then(
        () => undefined,
        error => error,
      ),
    )
  }
  ask()
  await until(() => leader.written === 1)
  const closing = wire.server.close()
  for (let i = 0; i < 20; i++) {
    ask()
    await new Promise(resolve => setImmediate(resolve))
  }
  while (leader.written > 0 && outcomes.length < 100) ask()
  await closing
  const errors = (await Promise.all(outcomes)).filter(error => error !== undefined)
  t.true(errors.length > 10)
  t.true(errors.every(isRepeatable))
})

test.serial('a closing node answers its pending calls and gets no new ones', async t => {
  const { leader, wire, remote } = await wired(t)
  const writing = remote.write(PUT)
  await until(() => leader.written === 1)
  const closing = wire.server.close()
  const late = await failure(remote.write(PUT))
  t.true(isRepeatable(late.error))
  leader.finish()
  await t.notThrowsAsync(writing)
  await closing
  t.is(leader.written, 1)
})
