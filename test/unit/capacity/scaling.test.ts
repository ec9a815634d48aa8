/** Tests scaling decisions, schedules and the usage ledger. */
import test from 'ava'
import {
  simulatePool,
  simulateTable,
  simulateVolume,
  summarize,
  TARGET,
  TRACES,
} from '../../../bench/scaling/simulate.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { type Commit, MetadataUnavailable } from '../../../server/ports/metadata/metadata.ts'
import type { ScalableTarget, TrackingConfiguration } from '../../../server/services/autoscaling/records.ts'
import { nextRun, runDueActions } from '../../../server/services/autoscaling/schedule.ts'
import { decideCapacity, type Settings } from '../../../server/services/autoscaling/target-tracking.ts'
import { collectUsage } from '../../../server/services/usage/collect.ts'
import { Consumption } from '../../../server/services/usage/consumption.ts'
import { bookReports, pruneLedger, type UsageLedger } from '../../../server/services/usage/ledger.ts'
import { UsageMeter } from '../../../server/services/usage/meter.ts'
import { parseQuery, queryUsage } from '../../../server/services/usage/query.ts'
import { TableSeries } from '../../../server/telemetry/series.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { recordOf } from '../operator/tables.ts'

const time = (text: string) => Date.parse(`${text}Z`)

test('target tracking waits for 2 high or 15 low periods, and obeys bounds, cooldowns and suspension', t => {
  const decide = (
    rates: number[],
    more: Partial<Settings> = {},
    tracking: Partial<TrackingConfiguration> = {},
    steadyPeriods = 15,
  ) => {
    const policy = { ...TARGET.policy!, configuration: { TargetValue: 70, ...tracking } }
    return decideCapacity({ ...TARGET, policy, ...more }, { capacity: 100, rates, steadyPeriods, now: 30_000 })
      ?.capacity
  }
  const low = Array(15).fill(49)
  const lastScaling = { direction: 'in', capacity: 100, at: 0 } as const
  const suspended = { ...TARGET.suspended, DynamicScalingInSuspended: true, DynamicScalingOutSuspended: true }
  t.is(decide([71, 150], { lastScaling }, { ScaleInCooldown: 60 }), 215)
  t.is(decide([71, 150], { max: 120 }), 120)
  t.is(decide(low, { lastScaling }, { ScaleInCooldown: 30 }), 70)
  t.is(decide([], { suspended, min: 101 }), 101)
  t.is(decide([70, 150]), undefined)
  t.is(decide([...low, 50]), undefined)
  t.is(decide(low, {}, {}, 14), undefined)
  t.is(decide(low, { lastScaling }, { ScaleInCooldown: 31 }), undefined)
  t.is(decide(low, {}, { DisableScaleIn: true }), undefined)
  t.is(decide(low, { suspended }) ?? decide([150, 150], { suspended }), undefined)
})

test('simulated scaling settles under constant load, follows a day, and never fills a volume', t => {
  for (const simulate of [simulateTable, simulatePool]) {
    t.is(summarize(simulate(TRACES.steady, 24)).changes, 1)
    t.is(summarize(simulate(TRACES['moving hot key'], 24)).changes, 1)
    const day = simulate(TRACES.daily, 24)
    t.is(summarize(day).unserved, 0)
    t.true(day.at(-1)!.supply <= day[720]!.supply / 3)
  }
  t.true(summarize(simulatePool(TRACES.spiky, 24)).changes <= 3)
  for (const trace of Object.values(TRACES))
    t.true(simulateVolume(trace, 24).every(({ demand, supply }) => demand < supply))
})

test('schedules follow the calendar of Application Auto Scaling', t => {
  const friday = time('2027-01-01T12:00')
  const cases: [string, string | undefined, object?][] = [
    ['rate(5 minutes)', '2027-01-01T12:05'],
    ['rate(1day)', '2027-02-01T00:00', { start: time('2027-02-01T00:00') }],
    ['rate(2 hours)', undefined, { end: friday + 1 }],
    ['at(2027-07-01T08:00:00)', '2027-07-01T06:00', { timeZone: 'Europe/Rome' }],
    ['at(2020-01-01T00:00:00)', undefined],
    ['cron(0/10 * * * ? *)', '2027-01-01T12:10'],
    ['cron(0 8 ? * 1 *)', '2027-01-03T08:00'],
    ['cron(0 8 ? * SUN-TUE *)', '2027-01-03T08:00'],
    ['cron(0 8 ? * SAT-SUN *)', '2027-01-02T08:00'],
    ['cron(0 8 ? * MON-FRI *)', '2027-01-04T07:00', { timeZone: 'Europe/Rome' }],
    ['cron(0 22-2 * * ? *)', '2027-01-01T22:00'],
    ['cron(0 8 ? * 3#2 *)', '2027-01-12T08:00'],
    ['cron(0 8 ? * 6L *)', '2027-01-29T08:00'],
    ['cron(0 8 3W * ? *)', '2027-01-04T08:00'],
    ['cron(0 8 L FEB ? 2028)', '2028-02-29T08:00'],
    ['cron(0 8 30 2 ? *)', undefined],
  ]
  for (const [expression, expected, more] of cases)
    t.is(
      nextRun({ expression, createdAt: friday, ...more }, friday),
      expected === undefined ? undefined : time(expected),
      expression,
    )
  for (const expression of [
    'rate(0 days)',
    'at(2027-02-30T00:00:00)',
    'cron(0 8 * * * *)',
    'cron(61 8 * * ? *)',
    'cron(0 8 ? * XYZ *)',
    'cron(0 99999999999-1 * * ? *)',
  ])
    t.throws(() => nextRun({ expression, createdAt: 0 }, friday), { name: 'ValidationException' })
})

test('after an outage, the action that was due last decides the bounds', t => {
  const action = (hour: number, min: number) => ({
    name: `${hour}`,
    expression: `cron(0 ${hour} * * ? *)`,
    createdAt: 0,
    min,
    nextRun: time(`2027-01-01T${hour}:00`),
  })
  const target = { ...TARGET, actions: [action(10, 500), action(20, 50)] } as ScalableTarget
  const run = (given: ScalableTarget) => runDueActions(given, time('2027-01-05T12:00'), () => {})
  t.like(run(target), {
    min: 500,
    actions: [{ nextRun: time('2027-01-06T10:00') }, { nextRun: time('2027-01-05T20:00') }],
  })
  t.is(run({ ...target, max: 100 }).min, 50)
  t.is(run({ ...target, suspended: { ...TARGET.suspended, ScheduledScalingSuspended: true } }).min, TARGET.min)
})

const newLedger = () => ({ metadata: new LocalMetadata(':memory:', systemRandom), region: 'r', months: 2 })
const rowsOf = (ledger: UsageLedger, query: string) => queryUsage(ledger, parseQuery(new URLSearchParams(query), 0))

test('the units of several processes count once, although commits and their answers are lost', async t => {
  const [ledger, clock, table] = [newLedger(), new ManualClock(), recordOf('orders')]
  const consumption = new Consumption(clock, 'r', 10_000)
  await consumption.start(ledger.metadata)
  let faults = 0
  const commit = async (commit: Commit) => {
    if (faults === 0) return ledger.metadata.commit(commit)
    if (faults-- % 2 === 0) await ledger.metadata.commit(commit)
    throw new MetadataUnavailable()
  }
  const deps = {
    metadata: { get: (key: string) => ledger.metadata.get(key), commit },
    tables: { find: () => table },
    region: 'r',
    clock,
    random: systemRandom,
    logger: silent,
  }
  const processes = [1, 2, 3].map(() => {
    const [meter, series] = [new UsageMeter(deps, 10_000), new TableSeries(table.id, table.name)]
    meter.track(series, table)
    meter.start()
    return series
  })
  const first = clock.now() / 10_000
  for (faults of [0, 3, 3, 3, 0]) {
    for (const series of processes) series.written.table += 100
    await clock.advance(10_000)
    await Promise.all([bookReports(ledger), bookReports(ledger)])
  }
  t.like(await rowsOf(ledger, 'to=2023-11'), [{ period: '2023-11-14', writeUnits: 1500, onDemandWriteUnits: 1500 }])
  for (let i = 0; i < 5; i++) t.is(consumption.rate(first + i, 'orders', undefined, 'write'), 30)
})

test('storage and provisioned capacity are added up by day, month and namespace, and expire', async t => {
  const ledger = newLedger()
  const throughput = { read: 12, write: 24 }
  const many = Array.from({ length: 600 }, (_, i) => recordOf(`t${i}`, { throughput, account: '222222222222' }))
  const tables = { records: () => [recordOf('orders', { throughput }), ...many] }
  const sizes = { sample: async () => async () => 6 * 2 ** 30 }
  const puts = [
    { key: 'claims/orders', value: '{"namespace":"shop"}' },
    { key: 'access/namespaces/bank', value: '{"account":"222222222222"}' },
  ]
  await ledger.metadata.commit({ guards: [], puts })
  for (const at of ['01-30T12:00', '01-31T23:55', '01-31T23:56', '02-01T00:00', '02-01T00:05'])
    await collectUsage(ledger, { tables, sizes }, time(`2027-${at}`))
  const days = async () =>
    (await rowsOf(ledger, 'from=2027-01-31&to=2027-02&namespace=shop')).map(
      row => `${row.period} ${row.table} ${row.provisionedReadUnitHours}`,
    )
  t.deepEqual(await days(), ['2027-01-31 orders 2', '2027-02-01 orders 1'])
  t.like(await rowsOf(ledger, 'to=2027-01&period=month&by=namespace'), [
    { period: '2027-01', namespace: 'bank', provisionedWriteUnitHours: 3600, storageGibHours: 900 },
    { period: '2027-01', namespace: 'shop', provisionedWriteUnitHours: 6, storageGibHours: 1.5 },
  ])
  await pruneLedger(ledger, time('2027-03-01T00:00'))
  t.deepEqual(await days(), ['2027-02-01 orders 1'])
})
