/** The lean path is compared with node:http, which is the reference for parsing and for responses. */
import { createServer, type IncomingMessage } from 'node:http'
import { connect } from 'node:net'
import { Duplex } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import test from 'ava'
import { parseHead } from '../../../server/gateway/http/lean/parse-head.ts'
import { RunQueue } from '../../../server/gateway/http/lean/run-queue.ts'
import fc from '../../helpers/fast-check.ts'
import { type Harness, requestText, start } from './harness.ts'

const SEED = Number(process.env.TAVOLA_FUZZ_SEED ?? 1)
const SCALE = Number(process.env.TAVOLA_FUZZ_SCALE ?? 1)
const LAST = requestText('Text', '{}', 'Connection: close\r\n')

const AMBIGUOUS = [
  ...['Content-Length: 2', 'content-length:0', 'Content-Length : 2', 'Content_Length: 2', 'Host: y', ': x'],
  ...['Transfer-Encoding: chunked', 'tRANSFER-eNCODING:identity', 'Transfer-Encoding\t: chunked', ' folded'],
  ...['Connection: close', 'Connection: keep-alive, close', 'Proxy-Connection: close', 'Upgrade: h2c'],
  ...['Expect: 100-continue', 'Set-Cookie: a', 'constructor: x', '__proto__: x', 'A: b\nC: d', 'A: b\rC: d', 'A: \0'],
]
const PLAIN = ['Connection: Keep-Alive ', 'A:', 'b:  c d ', 'Cookie: a=b', 'TE: trailers', 'Trailer: x', '1: :']

test('ambiguous heads are left to node:http', t => {
  const kindOf = (text: string) => parseHead(Buffer.from(text, 'latin1'))
  for (const line of AMBIGUOUS) t.is(kindOf(requestText('Empty', '{}', `${line}\r\n`)), 'unusual', line)
  for (const length of ['+2', '02', '2,2', '2 2', '0x2', '2e0', '-1', '', '16777217'])
    t.is(kindOf(`POST / HTTP/1.1\r\nHost: x\r\nContent-Length: ${length}\r\n\r\n`), 'unusual', length)
  t.is(kindOf(`POST / HTTP/1.1\r\nA: ${'a'.repeat(9000)}`), 'unusual')
  const head = requestText('Empty', '')
  for (let length = 1; length < head.length; length++) t.is(kindOf(head.slice(0, length)), 'incomplete')
})

const character = fc.oneof(
  fc.constantFrom('', '\r', '\n', '\r\n', ' ', '\t', ':', '0', ','),
  fc.nat(255).map(code => String.fromCharCode(code)),
)
const mutatedHead = fc
  .tuple(
    fc.array(fc.oneof(fc.constantFrom(...PLAIN), fc.constantFrom(...PLAIN, ...AMBIGUOUS)), { maxLength: 3 }),
    fc.array(fc.tuple(fc.nat(1000), fc.nat(1), character), { maxLength: 2 }),
  )
  .map(([lines, edits]) => {
    let text = `${['POST / HTTP/1.1', 'Host: x', 'Content-Length: 12', ...lines].join('\r\n')}\r\n\r\n`
    for (const [place, removed, added] of edits)
      text = text.slice(0, place % text.length) + added + text.slice((place % text.length) + removed)
    return Buffer.from(text, 'latin1')
  })

test('node:http reads every accepted head in the same way and finds the next request in the same place', async t => {
  let seen: IncomingMessage[] = []
  let accepted = 0
  const reference = createServer(request => void seen.push(request))
  for (const bytes of fc.sample(mutatedHead, { seed: SEED, numRuns: 8000 * SCALE })) {
    const head = parseHead(bytes)
    if (typeof head === 'string') continue
    accepted += 1
    seen = []
    const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() })
    reference.emit('connection', socket)
    const next = Buffer.from('GET /next HTTP/1.1\r\nHost: x\r\n\r\n')
    socket.push(Buffer.concat([bytes.subarray(0, head.length), Buffer.alloc(head.bodyLength, '.'), next]))
    await nextTurn()
    const [first, second] = seen
    t.is(
      JSON.stringify([
        first?.method,
        first?.url,
        first?.headers,
        first?.rawHeaders,
        first?.readableLength,
        second?.url,
      ]),
      JSON.stringify(['POST', '/', head.headers, head.rawHeaders, head.bodyLength, '/next']),
      JSON.stringify(bytes.toString('latin1')),
    )
    socket.destroy()
  }
  t.true(accepted > 1000 * SCALE)
})

const ORDINARY = [
  requestText('Empty'),
  requestText('Empty', ''),
  requestText('Refuse', '{}', 'Origin: http://x\r\n'),
  requestText('Crash'),
  requestText('Nope'),
  requestText('Echo', '{"Text":"häh€😀"}'),
  requestText('Echo', '{"Text":"é","Times":40000}'),
  requestText('Echo', '{"Text":"x","Times":5000}', 'Accept-Encoding: gzip\r\n'),
  requestText('Echo', JSON.stringify({ Text: 'x'.repeat(150_000) })),
  requestText('Empty', requestText('Text')),
  requestText('Empty', requestText('Text')).replace('application/json', 'text/plain'),
]
const UNUSUAL = [
  'GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n',
  `\r\n${requestText('Empty')}`,
  requestText('Empty', '{}', 'Expect: 100-continue\r\n'),
  requestText('Echo', JSON.stringify({ Text: 'y'.repeat(150_000) }), 'A: 1\r\nA: 2\r\n'),
  requestText('Text', '2\r\n{}\r\n0\r\n\r\n').replace(/Content-Length: \d+/, 'Transfer-Encoding: chunked'),
]

/** Sends the text in pieces and returns the responses without the values that differ each time. */
async function converse(harness: Harness, text: string, pieces: number[] = []): Promise<string> {
  const socket = connect({ port: harness.port, host: '127.0.0.1', noDelay: true }).setEncoding('latin1')
  const received = socket.toArray()
  let rest = Buffer.from(text)
  for (const length of [...pieces, rest.length]) {
    if (rest.length > 0) socket.write(rest.subarray(0, length))
    rest = rest.subarray(length)
    await nextTurn()
  }
  return (await received).join('').replace(/(RequestId: )\w{52}|(Date: ).{25} GMT/g, '$1$2')
}

test('ordinary requests do not reach Koa', async t => {
  const harness = await start(t)
  const responses = await converse(harness, ORDINARY.join('') + LAST)
  t.is(responses.split('HTTP/1.1 ').length - 1, ORDINARY.length + 1)
  t.is(harness.koaRequests, 1)
  t.is(harness.telemetry.inFlight, 0)
})

test('both paths send the same bytes, however requests are pipelined and split', async t => {
  const [lean, koa] = [await start(t), await start(t, { koaOnly: true })]
  const conversation = fc.tuple(
    fc.array(fc.constantFrom(...ORDINARY, ...ORDINARY, ...UNUSUAL), { maxLength: 6 }),
    fc.array(fc.oneof(fc.nat(5), fc.nat(400)), { maxLength: 20, size: 'max' }),
  )
  for (const [requests, pieces] of fc.sample(conversation, { seed: SEED, numRuns: 60 * SCALE })) {
    const text = requests.join('') + LAST
    t.is(await converse(lean, text, pieces), await converse(koa, text))
  }
})

test('queued requests wait for a burst of new connections, but not forever', async t => {
  const queue = new RunQueue()
  let hasRun = false
  let turns = 0
  queue.add({ run: () => (hasRun = true) })
  for (; !hasRun; turns++) {
    queue.connectionAccepted()
    await nextTurn()
  }
  t.true(turns > 1)
})

test('requests of low priority start after the others, and slow ones one in each turn', async t => {
  const [queue, started] = [new RunQueue(), [] as string[]]
  const slow = (name: string) => ({
    run() {
      started.push(name)
      for (const end = performance.now() + 1; performance.now() < end; );
    },
  })
  queue.add(slow('first search'), true)
  queue.add(slow('second search'), true)
  queue.add(slow('read'))
  await nextTurn()
  t.deepEqual(started, ['read', 'first search'])
  await nextTurn()
  t.is(started.at(-1), 'second search')
})

test('a pipelined request gets 100 Continue before the head of its binary response', async t => {
  const second = requestText('Echo', '{"Text":"x","Times":5000}', 'Accept-Encoding: gzip\r\nExpect: 100-continue\r\n')
  const responses = await converse(await start(t, { koaOnly: true }), requestText('Slow') + second + LAST)
  t.regex(responses, /Content-Encoding: gzip/)
  t.deepEqual(responses.match(/(?<=HTTP\/1\.1 )\d+/g), ['200', '100', '200', '200'])
})
