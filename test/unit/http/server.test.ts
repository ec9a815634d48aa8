/** Tests malformed HTTP, time-outs, draining and TLS. */

import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ConnectionOptions, connect as connectTls } from 'node:tls'
import test from 'ava'
import { Connection } from '../../../bench/client.ts'
import { until } from '../../../scripts/harness/wait.ts'
import { issue, read } from '../../helpers/certificates.ts'
import { AUTHORIZATION, Harness, requestText, start } from './harness.ts'

const HEAD = `POST / HTTP/1.1\r\nHost: x\r\nX-Amz-Target: DynamoDB_20120810.Empty\r\nContent-Type: application/json\r\nAuthorization: ${AUTHORIZATION}\r\nX-Amz-Date: 20000101T000000Z\r\n`

const BROKEN: [name: string, bytes: string, status?: number][] = [
  ['no HTTP at all', 'hello\r\n\r\n'],
  ['TLS', '\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03'],
  ['a header without a colon', 'POST / HTTP/1.1\r\nHost x\r\n\r\n'],
  ['no Host', 'POST / HTTP/1.1\r\n\r\n'],
  ['two lengths', `${HEAD}Content-Length: 1\r\nContent-Length: 2\r\n\r\n{}`],
  ['a length and chunks', `${HEAD}Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n{}`],
  ['a length that is no number', `${HEAD}Content-Length: x\r\n\r\n{}`],
  ['a chunk without a size', `${HEAD}Transfer-Encoding: chunked\r\n\r\nzz\r\n{}\r\n`],
  ['headers of 20 KB', `POST / HTTP/1.1\r\nHost: x\r\nX: ${'x'.repeat(20_000)}\r\n\r\n`],
  ['a request line of 20 KB', `POST /${'x'.repeat(20_000)} HTTP/1.1\r\nHost: x\r\n\r\n`],
  ['CONNECT', 'CONNECT x:1 HTTP/1.1\r\nHost: x\r\n\r\n', 404],
]

for (const [name, bytes, status = 400] of BROKEN)
  test(`one clean answer to ${name}`, async t => {
    const harness = await start(t)
    const answer = await harness.raw(Buffer.from(bytes, 'latin1'))
    t.is(answer.slice(0, 12), `HTTP/1.1 ${status}`)
    t.is(answer.split('HTTP/1.1 ').length, 2, answer)
    t.is((await harness.send('Empty')).status, 200)
  })

test('URLs that no parser likes', async t => {
  const harness = await start(t)
  for (const url of ['http://[', 'http://[::1', '//x', '/%zz', 'x', '*', '/?%zz=%', 'http://a:b:c/']) {
    const answer = await harness.raw(HEAD.replace('POST / ', `POST ${url} `).concat('Connection: close\r\n\r\n'))
    t.regex(answer, /^HTTP\/1\.1 4/, url)
  }
  const absolute = await harness.raw(
    HEAD.replace('POST / ', 'POST http://host:1/ ').concat('Connection: close\r\nContent-Length: 2\r\n\r\n{}'),
  )
  t.regex(absolute, /^HTTP\/1\.1 200/)
  t.deepEqual(
    harness.logged.filter(line => line.level === 'error'),
    [],
  )
})

test('a client that leaves in the middle of its body disturbs nobody', async t => {
  const harness = await start(t)
  const socket = connect(harness.port)
  socket.write(`${HEAD}Content-Length: 100\r\n\r\n{"a":`)
  await until(() => harness.telemetry.inFlight === 1)
  socket.destroy()
  await until(() => harness.telemetry.inFlight === 0)
  t.is((await harness.send('Empty')).status, 200)
  t.deepEqual(
    harness.logged.filter(line => line.level === 'error'),
    [],
  )
})

test('closing lets requests finish and idle connections go', async t => {
  const harness = await start(t)
  const idle = connect(harness.port)
  await once(idle, 'connect')
  idle.write(`${HEAD}Content-Length: 2\r\n\r\n{}`)
  await once(idle, 'data')
  const slow = harness.send('Slow', { headers: { Connection: 'keep-alive' } })
  await until(() => harness.telemetry.inFlight + harness.telemetry.served === 2)
  const idleClosed = once(idle, 'close')
  const { port } = harness
  const closed = harness.server.close(3_600_000)
  t.is((await slow).body.toString(), '{"done":true}')
  await Promise.all([closed, idleClosed])
  const [error] = await once(connect(port), 'error').catch(refused => [refused])
  t.is(error.code, 'ECONNREFUSED')
})

test('closing does not wait for ever', async t => {
  const harness = await start(t)
  const socket = connect(harness.port)
  socket.on('error', () => {})
  socket.write(`${HEAD}Content-Length: 100\r\n\r\n{`)
  await until(() => harness.telemetry.inFlight === 1)
  const socketClosed = once(socket, 'close')
  await harness.server.close(100)
  await socketClosed
  t.false(harness.server.node.listening)
})

for (const koaOnly of [false, true]) {
  const path = koaOnly ? 'Koa' : 'lean path'

  test(`${path}: stalled requests and idle connections time out`, async t => {
    const check = { connectionsCheckingInterval: 10 }
    const strict = await start(t, { koaOnly, timeouts: { ...check, headersTimeout: 30, requestTimeout: 60 } })
    for (const text of ['', HEAD, requestText('Empty', '{', '', 2)]) t.regex(await strict.raw(text), /^HTTP\/1\.1 408 /)
    await until(() => strict.telemetry.inFlight === 0)
    const idle = await start(t, { koaOnly, timeouts: { ...check, keepAliveTimeout: 20, keepAliveTimeoutBuffer: 0 } })
    t.regex(await idle.raw(requestText('Slow')), /keep-alive.*\{"done":true\}$/s)
  })

  test(`${path}: a server that never listens serves diverted sockets and sheds them`, async t => {
    const front = await start(t)
    const back = new Harness({ koaOnly })
    front.server.divert = socket => {
      back.server.accept(socket)
      return true
    }
    back.server.shed(1)
    t.is((await front.send('Empty')).headers.connection, 'close')
    t.is((await front.send('Empty')).headers.connection, 'keep-alive')
    t.deepEqual([await front.server.connections(), back.telemetry.served], [0, 2])
    await back.server.close(3_600_000)
    t.is(await back.server.connections(), 0)
  })
}

test('the load generator follows a connection that is shed', async t => {
  const harness = await start(t)
  const connection = await Connection.open(harness.port)
  t.teardown(() => connection.close())
  harness.server.shed(2)
  for (let i = 0; i < 4; i++) await connection.send(Buffer.from(requestText('Empty')))
  t.is(harness.telemetry.served, 4)
})

test('a client that closes its side after a request still gets the response', async t => {
  const harness = await start(t)
  const chunks = await connect(harness.port).end(requestText('Slow')).toArray()
  t.regex(chunks.join(''), /\{"done":true\}$/)
})

test('a response that waits in a full socket is not overwritten by later ones', async t => {
  const harness = await start(t)
  const accepted = once(harness.server.node, 'connection')
  const reader = connect(harness.port).end(requestText('Echo', '{"Text":"a","Times":60000}').repeat(400))
  const [socket] = await accepted
  await until(() => socket.writableLength > 0)
  await harness.send('Echo', { body: '{"Text":"~","Times":60000}' })
  const received = Buffer.concat(await reader.toArray())
  t.false(received.includes('~'))
  t.is(received.toString().split('HTTP/1.1 200').length, 401)
})

test('TLS uses the lean path, can require client certificates, and is renewed at run time', async t => {
  const folder = await mkdtemp(join(tmpdir(), 'tavola-https-'))
  t.teardown(() => rm(folder, { recursive: true }))
  const [one, two] = [await read(await issue(folder, 'one')), await read(await issue(folder, 'two'))]
  const pair = ({ certificate, key }: typeof one) => ({ cert: certificate, key })
  const harness = await start(t, { https: pair(one) })
  const large = requestText('Echo', JSON.stringify({ Text: 'x'.repeat(200_000) }))
  const successes = async (options: ConnectionOptions) => {
    const socket = connectTls({ host: '127.0.0.1', port: harness.port, ...options })
    socket.write(requestText('Empty') + large + requestText('Empty', '{}', 'Connection: close\r\n'))
    return (await socket.toArray().catch(() => [])).join('').split('HTTP/1.1 200').length - 1
  }
  t.is(await successes({ ca: one.ca }), 3)
  t.is(harness.koaRequests, 1)
  t.notRegex(await harness.raw(requestText('Empty')), /HTTP/)
  harness.server.setHttps({ ...pair(two), clientCa: one.ca })
  t.throws(() => harness.server.setHttps({ cert: one.certificate, key: two.key }))
  t.is(await successes({ ca: two.ca, ...pair(one) }), 3)
  t.is(await successes({ ca: two.ca, ...pair(two) }), 0)
  t.is(await successes({ ca: two.ca }), 0)
  await until(async () => (await harness.server.connections()) === 0)
})
