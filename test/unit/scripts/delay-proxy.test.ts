/** The campaigns with distant sites are only as good as their proxy. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { routeOf, startDelayProxy } from '../../../scripts/harness/delay-proxy.ts'
import { until } from '../../../scripts/harness/wait.ts'

const ROUND_TRIP_MS = 40

/** Starts an echo server behind a proxy, and connects a client. */
async function open(t: ExecutionContext) {
  const [heard, echoed]: [Buffer[], Buffer[]] = [[], []]
  const server = createServer(socket => socket.on('data', (chunk: Buffer) => heard.push(chunk)).pipe(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const route = routeOf(ROUND_TRIP_MS)
  const proxy = await startDelayProxy({ target: { port: (server.address() as AddressInfo).port }, route })
  const client = connect(proxy.port, '127.0.0.1').on('data', (chunk: Buffer) => echoed.push(chunk))
  t.teardown(() => proxy.close().then(() => void server.close()))
  const received = async (chunks: Buffer[], bytes: number) => {
    await until(() => chunks.reduce((sum, { length }) => sum + length, 0) >= bytes)
    return Buffer.concat(chunks)
  }
  return { route, client, heard, echoed, received }
}

test('bytes arrive in order, after a handshake and a round trip', async t => {
  const start = performance.now()
  const { client, echoed, received } = await open(t)
  const sent = randomBytes(10_000_000)
  client.write(sent)
  await received(echoed, 1)
  t.true(performance.now() - start > 1.75 * ROUND_TRIP_MS)
  t.true(sent.equals(await received(echoed, sent.length)))
})

test('a cut holds back one direction until it is healed', async t => {
  const { route, client, heard, echoed, received } = await open(t)
  client.write('a')
  await received(echoed, 1)
  route.back.cut()
  client.write('b')
  await received(heard, 2)
  await sleep(3 * ROUND_TRIP_MS)
  t.is(Buffer.concat(echoed).toString(), 'a')
  route.back.heal()
  t.is((await received(echoed, 2)).toString(), 'ab')
})
