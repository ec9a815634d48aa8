/** The parts of `tavola bench`: its ledger, search, stalls, checks of itself, and load generator. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import test, { type ExecutionContext } from 'ava'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { randomOf } from '../../scripts/harness/random.ts'
import { until } from '../../scripts/harness/wait.ts'
import { Generator } from '../../server/tools/bench/generator/generator.ts'
import { ResponseReader } from '../../server/tools/bench/generator/response-reader.ts'
import { now } from '../../server/tools/bench/generator/sample.ts'
import { FIRST_REVISION, Ledger, type Write } from '../../server/tools/bench/ledger.ts'
import { limitOf, measurePeriod } from '../../server/tools/bench/period.ts'
import { summaryOf } from '../../server/tools/bench/report.ts'
import { searchRate } from '../../server/tools/bench/search.ts'
import { Stalls } from '../../server/tools/bench/stalls.ts'
import { Tally } from '../../server/tools/bench/tally.ts'
import { refuseAws } from '../../server/tools/bench/target.ts'

const MESSAGE = 'POST / HTTP/1.1\r\nhost: here\r\ncontent-length: 0\r\n\r\n'

async function listen(t: ExecutionContext, port: number): Promise<void> {
  const server = createServer((_, response) => response.end('{}')).listen(port, '127.0.0.1')
  t.teardown(() => server.close().closeAllConnections())
  await once(server, 'listening')
}

test('among concurrent, unanswered and late writes, the ledger finds exactly the planted loss', async t => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = randomOf(seed, 0)
    const [ledger, stored] = [new Ledger(5), Array<number>(5).fill(FIRST_REVISION)]
    const [inFlight, late]: [Write[], Write[]] = [[], []]
    const takeAny = (writes: Write[]) => writes.splice(random.below(writes.length), 1)[0]!
    const apply = ({ index, revision }: Write) => {
      const isMet = [revision - 1, revision].includes(stored[index]!)
      if (isMet) stored[index] = revision
      return isMet
    }
    let planted = 0
    for (let step = 0; step < 200; step++) {
      while (inFlight.length < 3) inFlight.push(ledger.begin(random.below(5)))
      if (late.length > 0 && random.below(8) === 0) apply(takeAny(late))
      const write = takeAny(inFlight)
      // An unanswered write of the same revision would make up for the loss.
      const isOnlyWrite = stored[write.index]! < write.revision && !late.some(({ index }) => index === write.index)
      if (seed % 2 === 0 && planted === 0 && step > 20 && isOnlyWrite) {
        planted++
        ledger.end(write, true)
      } else if (random.below(8) === 0) {
        late.push(write)
        ledger.end(write, false)
      } else ledger.end(write, apply(write))
    }
    const verdict = await ledger.check(async found => {
      for (const [index, revision] of stored.entries()) found({ index, revision })
    })
    t.like(verdict, { lostWrites: seed % 2 === 0 ? 1 : 0, unexpectedItems: 0 }, `seed ${seed}`)
  }
})

test('missing items are lost, and foreign items and revisions are unexpected', async t => {
  const verdict = await new Ledger(2).check(async found => {
    found({ index: 1, revision: 3 })
    found({ index: 7, revision: 1 })
  })
  t.like(verdict, { acknowledgedWrites: 2, lostWrites: 1, unexpectedItems: 2 })
})

test('the search ends within a tenth of the highest rate, despite one slow step', async t => {
  for (const [highest, symptom] of [
    [1234, { ms: 11 }],
    [60, { ms: 11 }],
    [5000, { ms: 1, error: 'ThrottlingException' }],
  ] as const) {
    let steps = 0
    const { best, beyond } = await searchRate({ p99: 10, maxRate: 100_000 }, async rate => {
      const tally = new Tally()
      const isBad = rate > highest || ++steps === 2
      for (let i = 0; i < 100; i++) tally.add({ request: 'get', due: 0, ms: 1, ...(isBad && i < 5 && symptom) })
      return { rate, total: tally.counts() }
    })
    t.true(best!.rate <= highest && beyond!.rate > highest && beyond!.rate <= 1.1 * best!.rate, `${highest}`)
  }
})

test('writes that fail quickly are one stall, although reads succeed meanwhile', t => {
  const stalls = new Stalls()
  for (let due = 0; due <= 5000; due += 100) {
    stalls.add({ request: { kind: 'put' }, due, ms: 2, error: due >= 1000 && due < 4000 ? 'status 503' : undefined })
    stalls.add({ request: { kind: 'get' }, due, ms: 50 })
  }
  t.deepEqual(stalls.longest(), { kind: 'put', ms: 3002, began: '1970-01-01T00:00:01.000Z' })
})

test('the generator is the limit if it lacks CPU, or connections to a quick server', t => {
  const idle = { busy: 0.2, lateP99: 1, connectionsBusy: 0.1 }
  t.is(limitOf(idle, 1.5, true), null)
  t.is(limitOf({ ...idle, busy: 0.95 }, 5, true), 'cpu')
  t.is(limitOf({ ...idle, lateP99: 20 }, 25, true), 'cpu')
  t.is(limitOf({ ...idle, lateP99: 20 }, 500, false), null)
  t.is(limitOf({ ...idle, connectionsBusy: 1 }, 500, true), 'connections')
  t.is(limitOf({ ...idle, connectionsBusy: 1 }, 500, false), null)
})

test.serial('a generator that cannot keep its rate says so', async t => {
  const port = await freePorts(1)
  await listen(t, port)
  const choose = () => {
    // Each request takes nearly all of its interval, and sending it takes the rest.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)
    return { kind: 'get' as const, noticed: now() }
  }
  const workload = { choose, encode: () => MESSAGE, leastBytes: () => 0, end() {} }
  const [mix, signal] = [{ get: 1 }, new AbortController().signal]
  const load = { rate: 100, seconds: 0.3, connections: 2, timeout: 60, p99: 10 }
  const result = await measurePeriod({ ...load, mix, address: { port }, workload, signal })
  const setup = { api: '', table: { name: '', items: 1, itemBytes: 100 }, mix, connections: 2, interrupted: false }
  const summary = summaryOf({ ...setup, result, search: null, longestStall: null, readBack: null })
  t.regex(summary, /The generator was the limit, because it lacked CPU/)
})

test('during an outage, due requests time out instead of piling up, and the load resumes afterwards', async t => {
  const port = await freePorts(1)
  const [outcomes, causes] = [new Set<string | undefined>(), new Set<string | undefined>()]
  const load = { port, connections: 2, rate: 200, timeoutMs: 200, choose: () => 'any', encode: () => MESSAGE }
  await t.throwsAsync(Generator.start(load), { code: 'ECONNREFUSED' })
  const generator = await Generator.start({
    ...load,
    onEnd: ({ error }) => outcomes.add(error),
    onConnectionError: ({ code }) => causes.add(code),
  })
  t.teardown(async () => void (await generator.stop()))
  await until(() => outcomes.has('unsent'))
  await listen(t, port)
  await until(() => outcomes.has(undefined))
  t.true(causes.has('ECONNREFUSED'))
  t.deepEqual(generator.take(), [])
})

test('a response is read in pieces of any size, with a length or in chunks', t => {
  const heads = [
    'Content-Length: 7\r\n\r\n{"a":1}',
    'transfer-encoding: chunked\r\n\r\n3\r\n{"a\r\n4\r\n":1}\r\n0\r\n\r\n',
  ]
  for (const bytes of heads.map(rest => Buffer.from(`HTTP/1.1 400 Bad Request\r\n${rest}`)))
    for (let size = 1; size <= bytes.length; size++) {
      const reader = new ResponseReader()
      for (let at = 0; at < bytes.length; at += size)
        t.is(reader.read(bytes.subarray(at, at + size)), at + size >= bytes.length)
      t.like(reader, { status: 400, body: '{"a":1}', bodyBytes: 7 })
    }
  t.throws(() => new ResponseReader().read(Buffer.from('INFO {}\r\n\r\n')), { message: 'invalid response' })
})

test('the hosts of AWS need --aws, and other hosts do not', async t => {
  const hosts = ['dynamodb.eu-west-1.amazonaws.com', 'dynamodb.eu-west-1.amazonaws.com.', 'dynamodb.us-east-1.api.aws']
  for (const host of hosts) {
    await t.throwsAsync(refuseAws(`https://${host}`), { message: /costs money\. Add --aws/ })
    await refuseAws(`https://${host}`, true)
  }
  await refuseAws('https://dynamodb.team.example.com')
})
