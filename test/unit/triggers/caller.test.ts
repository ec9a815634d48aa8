/** The classification of calls as answered, failed or busy. */
import { readFile } from 'node:fs/promises'
import { createServer as createSecureServer } from 'node:https'
import { type AddressInfo, createServer } from 'node:net'
import test, { type ExecutionContext } from 'ava'
import { systemClock } from '../../../server/base/clock.ts'
import {
  type CallOutcome,
  type Messenger,
  TargetClient,
  type TargetClientOptions,
} from '../../../server/services/triggers/call/caller.ts'
import { hmacSignature } from '../../../server/services/triggers/call/signing.ts'
import { parseTarget } from '../../../server/services/triggers/targets.ts'
import { issue } from '../../helpers/certificates.ts'
import { type Answered, Receiver } from '../../helpers/receiver.ts'
import { tempFolder } from '../../helpers/temp.ts'

const HOSTS = ['127.0.0.1', 'localhost']

function call(target: string, options: Partial<TargetClientOptions> = {}, messenger?: Messenger, timeoutMs = 10_000) {
  const caller = new TargetClient({ hosts: HOSTS, region: 'us-east-1', ...options }, messenger, systemClock)
  const { signal } = new AbortController()
  const more = { id: 'id', source: 'arn', subject: 'shard', timeoutMs, signal }
  return caller.invoke({ target: parseTarget(target)!, body: '{"Records":[]}', ...more })
}

async function invoked(t: ExecutionContext, answer: Answered) {
  const endpoint = await Receiver.start(() => answer)
  t.teardown(() => endpoint.close())
  return call('fn', { functionEndpoint: endpoint.url })
}

const thrown = JSON.stringify({ errorMessage: 'no', errorType: 'Error', trace: [] })

const ANSWERS: [name: string, answer: Answered, kind: CallOutcome['kind']][] = [
  ['an answer', { body: '{"batchItemFailures":[]}' }, 'answered'],
  ['no body', {}, 'answered'],
  ['a text about errors', { body: '"errorType"' }, 'answered'],
  ["an error, by Lambda's header", { headers: { 'x-amz-function-error': 'Unhandled' } }, 'failed'],
  ['an error that the emulator tells in the body alone', { body: thrown }, 'failed'],
  ['an end of the process, told by the emulator', { status: 502, body: thrown }, 'failed'],
  ['a time-out, told by the emulator', { body: 'Task timed out after 3.00 seconds' }, 'failed'],
  ['no function there', { status: 404, body: '{"Type":"User","Message":"Function not found"}' }, 'busy'],
  ['that the event is too large', { status: 413 }, 'failed'],
  ['too many requests', { status: 429 }, 'busy'],
]

for (const [name, answer, kind] of ANSWERS)
  test(`the Invoke API says ${name}`, async t => t.is((await invoked(t, answer)).kind, kind))

test('a target with an untrusted certificate counts as not reached', async t => {
  const { certificate, key } = await issue(await tempFolder(t), 'unknown')
  const server = createSecureServer({ cert: await readFile(certificate), key: await readFile(key) }, () =>
    t.fail('the request was sent'),
  )
  const port = await listening(t, server)
  t.like(await call(`https://127.0.0.1:${port}/`), { kind: 'busy', reason: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE' })
})

test('a target without TLS counts as not reached', async t => {
  const port = await listening(
    t,
    createServer(socket => socket.on('error', () => {}).end('what?\n')),
  )
  t.is((await call(`https://127.0.0.1:${port}/`)).kind, 'busy')
})

test('a timeout is a failure only after the connection was established', async t => {
  const mute = await listening(
    t,
    createServer(socket => socket.on('error', () => {}).resume()),
  )
  t.is((await call(`http://127.0.0.1:${mute}/`, {}, undefined, 2000)).kind, 'failed')
  // A handshake without an end.
  t.is((await call(`https://127.0.0.1:${mute}/`, {}, undefined, 2000)).kind, 'busy')
})

test('a broken connection is a failure, and a failed connection is not', async t => {
  const receiver = await Receiver.start(() => 'reset')
  t.teardown(() => receiver.close())
  t.is((await call(`${receiver.url}/`)).kind, 'failed')
  receiver.answer = () => ({})
  t.is((await call(`${receiver.url}/`)).kind, 'answered')
  receiver.answer = () => 'reset'
  t.is((await call(`${receiver.url}/`)).kind, 'failed', 'on a connection that was there')
  const { url } = receiver
  await receiver.close()
  t.like(await call(url), { kind: 'busy' })
})

/** A messenger that echoes its request. */
const echo: Messenger = { ask: async (subject, body, headers) => JSON.stringify({ subject, body, headers }) }

test('a request over NATS is signed, as others are', async t => {
  const credentials = { keyId: 'key', secret: 'secret' }
  const outcome = await call('nats:orders.changed', { credentials }, echo)
  const { subject, body, headers } = JSON.parse(outcome.kind === 'answered' ? outcome.body : '{}')
  const [, time = ''] = /^t=(\d+),/.exec(headers['Tavola-Signature']) ?? []
  t.is(headers['Tavola-Signature'], hmacSignature('secret', body, Number(time) * 1000))
  t.is(subject, 'orders.changed')
})

test('nothing is sent to a reserved subject', async t => {
  for (const target of ['nats:shop.log.1', 'nats:tavola.changes.1.t.s', 'nats:$SYS.REQ'])
    t.deepEqual(await call(target, { prefix: 'shop' }, echo), {
      kind: 'busy',
      reason: 'its subject is reserved',
      isThrottled: false,
    })
})

async function listening(t: ExecutionContext, server: ReturnType<typeof createServer>): Promise<number> {
  const sockets = new Set<{ destroy(): void }>()
  server.on('connection', socket => sockets.add(socket))
  t.teardown(() => {
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return (server.address() as AddressInfo).port
}

test('the emulator is called under its fixed function name', async t => {
  const emulator = await Receiver.start(({ path }) =>
    path === '/2015-03-31/functions/function/invocations'
      ? { body: 'done' }
      : { status: 404, body: '404 page not found\n' },
  )
  t.teardown(() => emulator.close())
  t.like(await call('resize', { functionEndpoint: emulator.url }), { kind: 'answered', body: 'done' })
  emulator.answer = () => ({ status: 404, body: '404 page not found\n' })
  t.is((await call('resize', { functionEndpoint: emulator.url })).kind, 'busy')
})

test('an account can call only its own functions and subjects', async t => {
  const options = { hosts: HOSTS, region: 'r', functionEndpoint: 'http://localhost:9001' }
  const own = ['f-222222222222', 'nats:222222222222.orders']
  const ofDefault = ['f', 'arn:aws:lambda:us-east-1:222222222222:function:f', 'nats:orders']
  const targets = [...own, ...ofDefault, 'http://localhost:9001/2015-03-31/functions/f/invocations']
  const allowed = async (account?: string) => {
    const caller = new TargetClient({ ...options, account }, { ask: async () => '' }, systemClock)
    const refusals = await Promise.all(targets.map(target => caller.refusal(parseTarget(target)!)))
    return targets.filter((_, i) => refusals[i] === undefined)
  }
  t.deepEqual(await allowed('222222222222'), own)
  t.deepEqual(await allowed('123456789012'), ofDefault)
  t.deepEqual(await allowed(), targets)
})

test("the server's secret signs only the webhooks of the default account", async t => {
  const receiver = await Receiver.start()
  t.teardown(() => receiver.close())
  for (const account of ['123456789012', '222222222222'])
    await call(receiver.url, { account, credentials: { keyId: 'id', secret: 'secret' } })
  t.deepEqual(
    receiver.received.map(({ headers }) => 'tavola-signature' in headers),
    [true, false],
  )
})
