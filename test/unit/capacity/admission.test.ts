import test from 'ava'
import { mean, simulate, type Trace } from '../../../bench/capacity/simulate.ts'
import { daily, movingHotKey, spiky } from '../../../bench/capacity/traces.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import type { Items, TableChange, Tables } from '../../../server/cluster/state/database.ts'
import { CapacityLedger } from '../../../server/data/capacity/ledger.ts'
import { CapacityLimiter } from '../../../server/data/capacity/limiter.ts'
import { GROWTH_MS, provisionedLimit } from '../../../server/data/capacity/limits.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import type { Throttled } from '../../../server/data/model/throttling.ts'
import { Enforcer } from '../../../server/gateway/admission/enforcer.ts'
import { reportPublisher } from '../../../server/gateway/admission/exchange.ts'
import { MeteredItems } from '../../../server/gateway/admission/metered.ts'
import { quotaKey } from '../../../server/gateway/admission/quota-record.ts'
import { QuotaTables } from '../../../server/gateway/admission/quota-tables.ts'
import { AccountQuotas } from '../../../server/gateway/admission/quotas.ts'
import { CAPACITY_REPORTS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'

const isNear = (value: number, expected: number) => Math.abs(value / expected - 1) <= 0.05

const run = (trace: Partial<Trace>) =>
  simulate({
    seconds: 80,
    units: 1,
    limit: provisionedLimit(100, 1),
    offered: () => 300,
    weights: () => [3, 2, 1],
    ...trace,
  })

for (const [name, trace] of Object.entries<Partial<Trace>>({
  'in one process': { weights: () => [1] },
  'in 24 processes with uneven load': { weights: () => Array.from({ length: 24 }, (_, i) => i) },
  'for requests that cost more than a second': { units: 128, seconds: 200 },
  'just above the limit': { offered: () => 115 },
  'while a process dies and returns': { weights: second => [second >= 30 && second < 50 ? undefined : 3, 2, 1] },
  'while the load moves between processes': { weights: second => (second % 20 < 10 ? [1, 0] : [0, 1]) },
  'while reports are lost': { isCutOff: second => second > 30 },
})) {
  test(`a limit holds within 5 % ${name}`, t => {
    const admitted = mean(run(trace).slice(20))
    t.true(isNear(admitted, 100), String(admitted))
  })
}

test('all processes together get one burst, and a new process gets no second one', t => {
  const samples = run({ limit: provisionedLimit(10, 300), weights: second => [1, 1, second > 50 ? 1 : undefined] })
  t.true(isNear(mean(samples) * 80, 3000 + 80 * 10))
  t.true(isNear(mean(samples.slice(40)), 10))
})

test('a changed limit takes effect although reports still name the old one', t => {
  const trace: Trace = {
    ...{ seconds: 90, units: 1, weights: () => [1, 1, 1] },
    offered(second) {
      trace.limit = provisionedLimit(second >= 30 && second < 60 ? 200 : 100, 1)
      return 300
    },
  }
  const samples = simulate(trace)
  t.true(isNear(mean(samples.slice(35, 60)), 200))
  t.true(isNear(mean(samples.slice(65)), 100))
})

test('load below the limit and spikes within the burst are never throttled', t => {
  for (const trace of [
    { limit: provisionedLimit(200, 1), offered: (second: number) => daily(second * 200) },
    { limit: provisionedLimit(100, 300), offered: spiky },
    { offered: () => 80, weights: (second: number) => (second % 10 < 5 ? [1, 0, 0] : [0, 0, 1]) },
  ]) {
    const samples = run({ ...trace, seconds: 400 })
    t.is(mean(samples), mean(samples, 'offered'))
  }
})

test('a moving hot key gets 1,000 write units, and the other keys get all they ask for', t => {
  const samples = run({ limit: undefined, units: 5, seconds: 120, offered: () => 4000, range: movingHotKey })
  t.true(isNear(mean(samples), 1000 + 2000))
})

test('reports are bounded, lose no units, and idle buckets are forgotten', t => {
  const ledger = new CapacityLedger(0)
  ledger.receive('peer', [])
  for (let i = 0; i < 1200; i++)
    new CapacityLimiter(ledger, { id: String(i), access: 'write', limit: provisionedLimit(10, 300) }).charge(
      undefined,
      100,
    )
  const reports = Array.from({ length: 30 }, (_, i) => ledger.settle((i + 1) * 1000))
  t.deepEqual(
    reports.slice(0, 4).map(({ length }) => length),
    [500, 500, 200, 0],
  )
  t.true(reports.flat().every(({ consumed }) => consumed === 100))
  t.is(ledger.size, 0)
})

const TABLE = {
  ...{ id: 'id', name: 'T', status: 'ACTIVE', billingMode: 'PAY_PER_REQUEST', localIndexes: [], globalIndexes: [] },
  ...{ throughput: { read: 0, write: 0 }, warmThroughput: { read: 12_000, write: 4000 } },
} as unknown as TableRecord

/** Returns one table and a function that starts a server for it. Each write costs 400 units, also in the index `G`. */
function world(settings: object = {}) {
  const [clock, metadata] = [new ManualClock(), new LocalMetadata(':memory:', systemRandom)]
  let table = { ...TABLE, ...settings }
  const tables = { find: () => table, change: async (_: string, change: TableChange) => (table = change(table, 0)) }
  const noQuotas = {}
  const deps = { clock, metadata, logger: silent, random: systemRandom, tablesOf: () => tables }
  const store = { write: async () => ({ units: { table: 400, indexes: { G: 400 } } }) } as unknown as Items
  const server = async (ended?: Promise<void>) => {
    const publish = reportPublisher({ metadata, leaseKeeper: { lease: await metadata.lease() } }, ended)
    const enforcer = new Enforcer({ ...deps, publish, quotas: { of: () => noQuotas } })
    await enforcer.start()
    void ended?.then(() => enforcer.stop())
    const items = new MeteredItems({ enforcer, clock }, store)
    return (key: number, g = 'g') =>
      items.write(table, { kind: 'put', key: Buffer.from([key, 0, 0, 0]), item: { g: { S: g } }, size: 1 }).then(
        () => 'done',
        ({ cause, reason }: Throttled) => `${cause} ${reason}`,
      )
  }
  return { clock, metadata, tables, server }
}

test("servers learn each other's debts, write nothing while idle, and remove the reports of ended processes", async t => {
  const { clock, metadata, server } = world({ billingMode: 'PROVISIONED', throughput: { read: 1, write: 1 } })
  const end = Promise.withResolvers<void>()
  const [first, second] = [await server(end.promise), await server()]
  t.is(await first(1), 'done')
  await clock.advance(2000)
  t.is(await second(2), 'provisioned TableWriteProvisionedThroughputExceeded')
  await clock.advance(20_000)
  const idle = await metadata.list(CAPACITY_REPORTS)
  await clock.advance(90_000)
  t.deepEqual(await metadata.list(CAPACITY_REPORTS), idle)
  t.is(await second(2), 'done')
  end.resolve()
  await flushTasks()
  t.deepEqual([idle.length, (await metadata.list(CAPACITY_REPORTS)).length], [2, 1])
})

test('a hot key of a table or of an index is refused, and other keys are not', async t => {
  const keySchema = [{ AttributeName: 'g', KeyType: 'HASH' }]
  const write = await world({ globalIndexes: [{ ...TABLE, id: 'index', name: 'G', keySchema }] }).server()
  for (let i = 0; i < 3; i++) t.is(await write(1), 'done')
  t.is(await write(1, 'other'), 'key-range TableWriteKeyRangeThroughputExceeded')
  t.is(await write(2), 'key-range IndexWriteKeyRangeThroughputExceeded')
  t.is(await write(2, 'other'), 'done')
})

test('an on-demand table serves twice its peak after half an hour', async t => {
  const { clock, tables, server } = world()
  const write = await server()
  for (let second = 0; second < 15; second++) {
    for (let key = 0; key < 10; key++) t.is(await write(key), 'done')
    t.is(await write(10), 'on-demand-growth TableWriteKeyRangeThroughputExceeded')
    await clock.advance(1000)
  }
  await clock.advance(GROWTH_MS - 20_000)
  t.is(tables.find().warmThroughput.write, 4000)
  await clock.advance(20_000)
  t.deepEqual(tables.find().warmThroughput, { read: 12_000, write: 8000 })
  for (let key = 0; key < 20; key++) t.is(await write(key), 'done')
})

test("an account's record overrides the flags for bytes and tables, on all servers together", async t => {
  const { clock, metadata } = world()
  const records = new Map([['T', TABLE]])
  let bytes = 60
  const tables = {
    list: () => [...records.keys()],
    find: (name: string) => records.get(name),
    create: (record: TableRecord) => flushTasks().then(() => records.set(record.name, record)),
    statistics: async () => ({ table: { bytes }, indexes: { G: { bytes } } }),
  } as unknown as Tables
  const quotas = new AccountQuotas({ metadata, clock, tablesOf: () => tables }, { quotaBytes: 1000, quotaTables: 9 })
  const puts = [
    { key: quotaKey('a'), value: '{"bytes":100,"tables":2}' },
    { key: quotaKey('b'), value: 'damaged' },
  ]
  await metadata.commit({ guards: [], puts })
  await quotas.start()
  t.like(quotas.of('b'), { bytes: 1000, tables: 9 })
  await t.throwsAsync(quotas.checkBytes('a'), { message: /stores 120 bytes, and its quota is 100/ })
  bytes = 10
  await clock.advance(10_000)
  const onNewServer = (name: string) =>
    new QuotaTables({ metadata, clock, quotas, random: systemRandom }, 'a', tables).create({ ...TABLE, name })
  await Promise.allSettled(['U', 'V', 'W'].map(onNewServer))
  t.is(records.size, 2)
})
