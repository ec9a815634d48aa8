import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import test from 'ava'
import type { Sample } from '../../bench/disk/contestant.ts'
import { type Dataset, itemsOf } from '../../bench/disk/dataset.ts'
import { samplesOf } from '../../bench/disk/postgres.ts'
import { type Result, verdictsOf } from '../../bench/disk/report.ts'
import { generate } from '../../bench/disk/requests.ts'
import { speedsOf, type Turn } from '../../bench/disk/turn.ts'

const DATASET: Dataset = { items: 1000, bytes: 200, perKey: 20, order: 'collections' }

test('both load orders have the same items', t => {
  const textsOf = (order: Dataset['order']) => Array.from(itemsOf({ ...DATASET, order }), ({ text }) => text)
  t.is(new Set(textsOf('collections')).size, 1000)
  t.notDeepEqual(textsOf('random'), textsOf('collections'))
  t.deepEqual(textsOf('random'), textsOf('random'))
  t.deepEqual(textsOf('random').sort(), textsOf('collections').sort())
})

test('a request that outlasts the period counts for the latency but not for the rate', t => {
  const samples: Sample[] = [
    { request: 'GetItem', due: 100, ms: 500 },
    { request: 'GetItem', due: 1100, ms: 2 },
    { request: 'GetItem', due: 1200, ms: 4, error: 'status 503' },
    { request: 'GetItem', due: 1400, ms: 900 },
    { request: 'GetItem', due: 1600, ms: 5000 },
  ]
  t.deepEqual(speedsOf(samples, 1000, 1500), {
    GetItem: { perSecond: 2, p50: 4, p99: 900, max: 900, errors: { 'status 503': 1 } },
  })
})

test("pgbench's log gives the request, its due time and its latency", t => {
  t.deepEqual(samplesOf('3 17 2500 1 1700000000 4000 120\n', ['GetItem', 'PutItem']), [
    { request: 'PutItem', due: 1_700_000_000_001.5, ms: 2.5 },
  ])
})

test('rates are compared within each round, and a row with errors misses its target', t => {
  const result = (contestant: string, rates: number[], errors = {}): Result => {
    const turns = rates.map(perSecond => ({ speeds: { GetItem: { perSecond, errors } } }) as Turn)
    return { items: 1000, row: 'get', contestant, turns }
  }
  const verdicts = verdictsOf([
    result('postgres', [100, 200, 400]),
    result('fast', [200, 400, 100]),
    result('slow', [50, 100, 800]),
    result('failing', [200, 400, 800], { unanswered: 1 }),
  ])
  t.deepEqual(
    verdicts.map(({ contestant, value, isMet }) => `${contestant} ${value} ${isMet}`),
    ['fast 2 true', 'slow 0.5 false', 'failing 2 false'],
  )
})

test('the generator counts refusals and empty answers as errors, and reconnects', async t => {
  const enough = Promise.withResolvers<void>()
  let count = 0
  const server = createServer((request, response) => {
    count += 1
    if (count === 2) response.statusCode = 503
    if (count === 3) response.setHeader('Connection', 'close')
    if (count === 5) enough.resolve()
    const body = count === 1 ? '{}' : 'x'.repeat(300_000)
    request.resume().on('end', () => response.end(body))
  }).listen(0, '127.0.0.1')
  t.teardown(() => void server.close())
  await once(server, 'listening')
  const target = { port: (server.address() as AddressInfo).port, dataset: DATASET, isSigned: false }
  const stop = await generate(target, { mix: { GetItem: 100 }, connections: 1 })
  await enough.promise
  const errors = (await stop()).map(({ error }) => error)
  t.deepEqual(errors.slice(0, 4), ['items missing', 'status 503', undefined, undefined])
})
