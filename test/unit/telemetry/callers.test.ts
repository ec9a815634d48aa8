/** The figures of callers: their sums over processes and servers, their bounds, and their text in the terminal. */

import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { dynamo } from '../../../server/data/model/errors.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { overloaded } from '../../../server/data/model/throttling.ts'
import { type Caller, callerName } from '../../../server/gateway/access/caller.ts'
import { HISTORY_ANSWERS, RUNNERS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { CallerHistory, MAX_ROWS } from '../../../server/telemetry/callers/caller-history.ts'
import { emptyRow, LISTED_CALLERS, OTHERS } from '../../../server/telemetry/callers/rows.ts'
import { MAX_CALLERS } from '../../../server/telemetry/callers/tally.ts'
import { ClusterHistory } from '../../../server/telemetry/history/cluster-history.ts'
import { RequestHistory } from '../../../server/telemetry/history/request-history.ts'
import { STEP_MS, StepSampler } from '../../../server/telemetry/history/sampler.ts'
import { Telemetry } from '../../../server/telemetry/telemetry.ts'
import { callersText } from '../../../server/tools/admin/callers.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

const account = '111111111111'
const tableOf = (name: string, owner = account) =>
  ({ id: `${owner}:${name}`, name, account: owner, globalIndexes: [] }) as unknown as TableRecord
const ORDERS = tableOf('orders')

async function clusterOf(t: ExecutionContext) {
  const clock = new ManualClock()
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  async function register() {
    const lease = await metadata.lease()
    await metadata.commit({ guards: [], puts: [{ key: RUNNERS + lease.id, value: '{}', lease }] })
    return lease
  }
  async function join() {
    const own = new RequestHistory(clock)
    const leaseKeeper = { lease: await register() }
    const history = new ClusterHistory({ metadata, clock, leaseKeeper, logger: silent }, own)
    await history.start()
    const telemetry = new Telemetry({ find: id => ({ id }) as TableRecord }, silent)
    telemetry.sampler = new StepSampler(clock, step => own.record(step))
    function begin(caller: string, operation: string, table = ORDERS, FilterExpression?: string) {
      const meter = telemetry.begin(operation, 'R', {})
      meter.attribute(caller, { FilterExpression })
      meter.touched(table)
      return meter
    }
    function scan(caller: string, units: number, table = ORDERS, filter = 'colour = :c') {
      const meter = begin(caller, 'Scan', table, filter)
      meter.consumedRead(table, { table: units, indexes: {} })
      meter.returned(table, 1, 100)
      meter.succeeded()
    }
    return { read: history.readCallers, begin, scan }
  }
  return { clock, metadata, register, join }
}

test('the servers add up the callers of one account, and the metadata sees none of it', async t => {
  const { clock, metadata, join } = await clusterOf(t)
  const [first, second] = [await join(), await join()]
  const written: string[] = []
  await metadata.watch(HISTORY_ANSWERS, changes => written.push(...changes.flatMap(({ entry }) => entry?.value ?? [])))
  first.scan('report', 100)
  for (const units of [1, 128, 2, 3, 4]) second.scan('report', units)
  second.scan('report', 7, tableOf('other'))
  second.scan('stranger', 999, tableOf('orders', '222222222222'))
  const refusal = overloaded('server-queue')
  second.begin('web', 'GetItem').failed(refusal, refusal)
  await clock.advance(STEP_MS)

  const report = await first.read({ account, table: ORDERS.id })
  t.like(report, { servers: 2, answered: 2, isPartial: false })
  t.deepEqual(
    report.callers.map(row => [row.caller, row.requests, row.throttled, row.readUnits, row.scanned, row.returned]),
    [
      ['report', 6, 0, 238, 600, 6],
      ['web', 1, 1, 0, 0, 0],
    ],
  )
  t.like(report.costliest, [{ readUnits: 128, expression: 'filter: colour = :c' }, { readUnits: 100 }])
  t.deepEqual(
    (await first.read({ account })).callers.map(({ caller, table }) => `${caller} ${table}`),
    ['report orders', 'report other', 'web orders'],
  )
  t.is(written.length, 2)
  t.notRegex(written.join() + Buffer.from(JSON.parse(written[0]!).sealed, 'base64'), /colour|report|orders/)
  await clock.advance(6 * 60_000)
  t.deepEqual((await first.read({ account })).callers, [])
})

test('the text says that a server has not answered', async t => {
  const { clock, register, join } = await clusterOf(t)
  await register()
  const reading = (await join()).read({ account })
  await clock.advance(2000)
  t.regex(callersText({ ...(await reading), account }), /^Only 1 of 2 API servers answered/)
})

test('a request counts for each of its tables, and a failed condition costs units', async t => {
  const { clock, join } = await clusterOf(t)
  const { begin, read } = await join()
  const batch = begin('web', 'BatchWriteItem')
  batch.consumedWrite(tableOf('other'), { table: 2, indexes: { byDay: 3 } })
  batch.consumedWrite(ORDERS, { table: 4, indexes: {} })
  batch.succeeded()
  const error = Object.assign(dynamo('ConditionalCheckFailedException', 'failed'), { consumed: 1 })
  begin('web', 'PutItem').failed(error, error)
  await clock.advance(STEP_MS)
  t.deepEqual(
    (await read({ account })).callers.map(row => `${row.operation} ${row.table} ${row.writeUnits}`),
    ['BatchWriteItem other 5', 'BatchWriteItem orders 4', 'PutItem orders 1'],
  )
})

test('many callers share a row, which loses no units and hides no expensive request', async t => {
  const { clock, join } = await clusterOf(t)
  const { scan, read } = await join()
  for (let i = 0; i < 3 * MAX_CALLERS; i++) scan(`caller${i}`, 1)
  scan('late', 500)
  await clock.advance(STEP_MS)
  const { callers, costliest } = await read({ account })
  t.is(callers.length, LISTED_CALLERS + 1)
  t.is(
    callers.reduce((sum, row) => sum + row.readUnits, 0),
    3 * MAX_CALLERS + 500,
  )
  t.like([callers[0], costliest[0]], [{ caller: OTHERS }, { caller: 'late' }])
})

test('an account with very many tables loses its quietest ones, and displaces no other account', t => {
  const clock = new ManualClock()
  const history = new CallerHistory(clock)
  const table = (account: string, id: string, readUnits: number) => ({
    account,
    id,
    rows: [{ ...emptyRow('web', 'GetItem', id), readUnits }],
  })
  const many = Array.from({ length: MAX_ROWS }, (_, i) => table(account, `t${i}`, i + 1))
  history.record(clock.now(), [table('small', 'only', 0.5), ...many])
  t.like(history.answer({ account: 'small' }), { isPartial: false, callers: [{ table: 'only' }] })
  t.like(history.answer({ account }), { isPartial: true, callers: [{ readUnits: MAX_ROWS }] })
  t.deepEqual(history.answer({ account, table: 't0' }).callers, [])
})

test('sessions count for their role, and the identities of other accounts stay hidden', t => {
  const arn = `arn:aws:iam::${account}:role/worker`
  const session = { credential: { identity: { account, arn }, principal: { arn: 'session' } } } as Caller
  t.is(callerName(session, account), arn)
  t.is(callerName(session, '222222222222'), `account ${account}`)
  t.is(callerName({ ...session, isActing: true }, '222222222222'), 'administrator')
  t.is(callerName({ accessKeyId: 'k'.repeat(9000) } as Caller, account), `key ${'k'.repeat(128)}`)
})

test('the terminal gets rounded numbers, and no control characters', async t => {
  const { clock, join } = await clusterOf(t)
  const { scan, read } = await join()
  scan('key \u001b[2J\u202e', 34.599755052051435)
  await clock.advance(STEP_MS)
  const text = callersText({ ...(await read({ account })), account })
  t.regex(text, /key \\u\{1b\}\[2J\\u\{202e\} +Scan +orders +34\.6 \(100%\) +0 +1 +0 +100 +1\n/)
  t.notRegex(text.replaceAll('\n', ''), /\p{C}/u)
})
