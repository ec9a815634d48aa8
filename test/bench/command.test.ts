/** `tavola bench` runs against a server behind a proxy, which changes the fate of its requests. */
import { setTimeout as sleep } from 'node:timers/promises'
import { CreateTableCommand, ListTablesCommand } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { eventually } from '../../scripts/harness/wait.ts'
import type { BenchOptions } from '../../server/tools/bench/options.ts'
import { type Report, summaryOf } from '../../server/tools/bench/report.ts'
import { cleanUp, runBench } from '../../server/tools/bench/run.ts'
import { answerOf, type Exchange, type Interceptor, refusalOf, startApiProxy } from '../helpers/api-proxy.ts'
import { startTestNode } from '../helpers/node.ts'

const node = await startTestNode({ inMemory: true })
const db = node.client()
test.after.always(() => node.close())

const SMALL = { items: 40, itemBytes: 200, connections: 4, rate: 100, seconds: 0.3, warmup: 0, timeout: 60 }
const USUAL = { ...SMALL, mix: { get: 1, put: 1 }, p99: 10, maxRate: 1000 }
/** Such a run lasts until the test stops it, however slow the machine is. */
const WRITING = { mix: { put: 1 }, seconds: 600 }

type Stops = { load: AbortController; check: AbortController }

async function bench(
  t: ExecutionContext,
  options: Partial<BenchOptions>,
  intercept: (exchange: Exchange, stops: Stops) => ReturnType<Interceptor> = () => undefined,
) {
  const stops = { load: new AbortController(), check: new AbortController() }
  const proxy = await startApiProxy(node.endpoint, exchange => intercept(exchange, stops))
  t.teardown(() => proxy.close())
  const [reports, lines]: [Report[], string[]] = [[], []]
  const say = (line: string) => void lines.push(line)
  const signals = { stopLoad: stops.load.signal, stopCheck: stops.check.signal }
  const terminal = { ...signals, progress: say, warn: say, report: (report: Report) => void reports.push(report) }
  const code = await runBench({ ...USUAL, endpoint: { url: proxy.url, retrySeconds: 5 }, ...options }, terminal)
  const [report] = reports as [Report]
  return { code, report, output: [...lines, ...reports.map(summaryOf)].join('\n') }
}

/** Decides the fate of each PutItem by its number, and stops the load after `count` of them. */
function onPuts(count: number, fate: (number: number, exchange: Exchange) => ReturnType<Interceptor>) {
  let puts = 0
  return (exchange: Exchange, { load }: Stops) => {
    if (exchange.operation !== 'PutItem') return undefined
    if (++puts === count) load.abort()
    return fate(puts, exchange)
  }
}

const exists = async (name: string) => (await db.send(new ListTablesCommand())).TableNames!.includes(name)

function createOther(TableName: string) {
  const AttributeDefinitions = [{ AttributeName: 'id', AttributeType: 'S' as const }]
  const KeySchema = [{ AttributeName: 'id', KeyType: 'HASH' as const }]
  return db.send(new CreateTableCommand({ TableName, AttributeDefinitions, KeySchema, BillingMode: 'PAY_PER_REQUEST' }))
}

test('a run sends its mix to its own table only, shows each second, and deletes the table', async t => {
  const [tables, requests] = [new Set<string>(), new Set<string>()]
  const mix = { get: 1, 'eventual-get': 1, query: 1, put: 1 }
  const { code, report, output } = await bench(t, { mix, rate: 300, warmup: 0.1 }, ({ operation, input }) => {
    for (const name of input.TableName ? [input.TableName] : Object.keys(input.RequestItems)) tables.add(name)
    requests.add(`${operation} ${input.ConsistentRead}`)
  })
  t.is(code, 0)
  t.deepEqual([...tables], [report.table.name])
  for (const request of ['GetItem true', 'GetItem false', 'Query true', 'PutItem undefined', 'Scan true'])
    t.true(requests.has(request), request)
  t.like(report, { result: { total: { throttled: 0, failed: 0 } }, readBack: { lostWrites: 0, unexpectedItems: 0 } })
  t.true(report.readBack!.acknowledgedWrites >= SMALL.items + report.result!.kinds.put!.succeeded)
  t.regex(output, /^second .* p99 ms .*\n1 +\d+ +0 +0 /m)
  await eventually(() => exists(report.table.name), false)
})

test('an existing table is neither used nor cleaned up', async t => {
  await createOther('tavola-bench-taken')
  await t.throwsAsync(bench(t, { id: 'taken' }), { message: /already exists/ })
  await t.throwsAsync(cleanUp({ endpoint: { url: node.endpoint } }, 'taken'), { message: /not created by tavola/ })
  t.true(await exists('tavola-bench-taken'))
})

test('a table that could not be deleted is named, and --clean-up deletes it', async t => {
  const { code, output } = await bench(t, { id: 'left', seconds: 0.05 }, ({ operation }) =>
    operation === 'DeleteTable' ? refusalOf('AccessDeniedException') : undefined,
  )
  t.is(code, 1)
  t.regex(output, /--clean-up --id left/)
  t.regex(await cleanUp({ endpoint: { url: node.endpoint } }, 'left'), /is deleted/)
  await eventually(() => exists('tavola-bench-left'), false)
})

test('the table is deleted if the command is stopped in any phase, or fails', async t => {
  for (const id of ['CreateTable', 'BatchWriteItem', 'Scan']) {
    const { code, report } = await bench(t, { id, seconds: 0.05 }, ({ operation }, { load, check }) => {
      if (operation === id) for (const stop of [load, check]) stop.abort()
    })
    t.is(code, 130, id)
    t.falsy(report?.readBack)
    await eventually(() => exists(`tavola-bench-${id}`), false)
  }
  const refuse: Interceptor = ({ operation }) => (operation === 'BatchWriteItem' ? refusalOf('Denied') : undefined)
  await t.throwsAsync(bench(t, { id: 'failed' }, refuse), { message: /Denied/ })
  await eventually(() => exists('tavola-bench-failed'), false)
})

test('a planted loss is found, although its item is written again', async t => {
  let writesToItem = 0
  const { code, report, output } = await bench(t, { ...WRITING, items: 4 }, ({ operation, input }, { load }) => {
    if (operation !== 'PutItem' || input.Item.benchIndex.N !== '2') return undefined
    if (++writesToItem === 5) load.abort()
    return writesToItem === 2 ? answerOf({}) : undefined
  })
  t.is(code, 2)
  t.like(report.readBack, { lostWrites: 1, examples: [{ index: 2, acknowledged: 3, found: 2 }] })
  t.regex(output, /WRITES WERE LOST: 1 of/)
})

test('writes that are unanswered, or arrive after later ones, are no loss', async t => {
  const late: Exchange[] = []
  const fates = onPuts(60, async (number, exchange) => {
    if (number % 5 === 0) await exchange.forward()
    if (number % 5 === 1) late.push(exchange)
    return number % 5 < 2 ? 'drop' : undefined
  })
  const { report } = await bench(t, { ...WRITING, items: 4, rate: 300 }, async (exchange, stops) => {
    if (exchange.operation === 'Scan') await Promise.all(late.map(({ forward }) => forward()))
    return fates(exchange, stops)
  })
  t.true(report.result!.total.errors['connection lost']! >= 24)
  t.deepEqual(Object.keys(report.result!.total.errors), ['connection lost'])
  t.like(report.readBack, { lostWrites: 0, unexpectedItems: 0 })
})

test('an unanswered batch of the fill that arrives late is no loss', async t => {
  let late: Exchange | undefined
  const stop = onPuts(30, () => undefined)
  const { report } = await bench(t, { ...WRITING, rate: 300 }, async (exchange, stops) => {
    if (exchange.operation === 'Scan') await late!.forward()
    if (exchange.operation !== 'BatchWriteItem' || late) return stop(exchange, stops)
    late = exchange
    return 'drop'
  })
  t.like(report.readBack, { lostWrites: 0, unexpectedItems: 0 })
})

test('throttling is counted apart from errors', async t => {
  const refusals = [
    refusalOf('ProvisionedThroughputExceededException'),
    refusalOf('ThrottlingException'),
    refusalOf('InternalServerError', '', 500),
  ]
  const { report, output } = await bench(
    t,
    WRITING,
    onPuts(5, number => refusals[number - 1]),
  )
  t.like(report.result!.total, { throttled: 2, failed: 1 })
  t.regex(output, /Requests failed: InternalServerError \(1\)\./)
})

test('latency counts from when a request was due, so a stall shows in all that waited', async t => {
  const hold = onPuts(2, number => (number === 1 ? sleep(600, undefined) : undefined))
  const { report, output } = await bench(t, { ...WRITING, connections: 1 }, hold)
  // Only one request was slow at the server. About sixty others waited behind it, for 300 ms on average.
  t.true(report.result!.total.succeeded > 30 && report.result!.total.p50! > 200)
  t.true(report.longestStall!.ms >= 590)
  t.regex(output, /The longest stall took [\d,]+ ms\. It hit put at 20/)
})

test('a request without an answer is given up after the timeout', async t => {
  const silence = onPuts(1, () => new Promise(() => {}))
  const { report } = await bench(t, { ...WRITING, timeout: 0.5 }, silence)
  t.true(report.result!.total.errors.unanswered! >= 1)
  t.true(report.result!.total.max! >= 490)
  t.is(report.readBack!.lostWrites, 0)
})

test('without a rate, the command searches for one', async t => {
  const search = { rate: undefined, seconds: 0.1, p99: 60_000, maxRate: 300 }
  const { code, report, output } = await bench(t, search)
  t.is(code, 0)
  t.deepEqual([...new Set(report.search!.steps.map(({ rate }) => rate))], [100, 200, 300])
  t.regex(output, /The highest rate with a p99 under 60000 ms is 300 requests per second\. --max-rate/)

  const throttled = await bench(t, { ...search, mix: { get: 1 }, maxRate: 40 }, ({ operation }) =>
    operation === 'GetItem' ? refusalOf('ThrottlingException') : undefined,
  )
  t.is(throttled.code, 1)
  t.regex(throttled.output, /No rate had a p99 under/)
})
