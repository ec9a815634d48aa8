/** Tests a short soak and the detection of drift. `npm run campaign -- soak` runs the long one. */
import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import { checkContents } from '../../campaigns/soak/check.ts'
import { judge, tailRatio, type Window } from '../../campaigns/soak/judge.ts'
import { askOf, CREATE_TABLES, fillOf } from '../../campaigns/soak/mix.ts'
import { openDriver } from '../../campaigns/soak/pace.ts'
import { runSoak } from '../../campaigns/soak/soak.ts'
import { startTestNode } from '../../helpers/node.ts'

/** Speed and drift depend on the machine's load, so only `npm run campaign -- soak` judges them. */
test('a short soak loses no acknowledged write', async t => {
  const seed = 3
  const { windows } = await runSoak({
    items: 1000,
    bytes: 1000,
    seconds: 4,
    windowSeconds: 1,
    capacitySeconds: 2,
    seed,
    progress: line => t.log(line),
  })
  t.is(windows.length, 4)
})

test('a lost update, and only that, is noticed', async t => {
  const node = await startTestNode({ inMemory: true })
  t.teardown(node.close)
  const size = { items: 100, bytes: 10 }
  const random = randomOf(1, 0)
  const driver = await openDriver(Number(new URL(node.endpoint).port), 4, () => askOf(size, random))
  t.teardown(() => driver.close())
  for (const body of CREATE_TABLES) await driver.sendAll([{ operation: 'CreateTable', body }])
  await driver.sendAll(fillOf(size, random))
  await driver.sendAll(Array.from({ length: 500 }, () => askOf(size, random)))
  t.true(driver.counted() > 0)
  await checkContents(node.endpoint, driver.counted())
  await t.throwsAsync(() => checkContents(node.endpoint, driver.counted() + 1), { message: /acknowledged/ })
})

const PER_SECOND = 100

/** Returns thirty equal windows of ten seconds, modified by `change`. */
function windowsWith(change: (number: number) => Partial<Window> = () => ({})): Window[] {
  return Array.from({ length: 30 }, (_, number) => ({
    at: 10 * (number + 1),
    requests: 10 * PER_SECOND,
    throttled: 0,
    p50: 1,
    p99: 5,
    rssMb: 300,
    logMb: number % 5 === 0 ? 32 : 80,
    dataMb: 500,
    ...change(number),
  }))
}

function failuresOf(windows: Window[]): string[] {
  return judge(windows, PER_SECOND)
    .filter(({ holds }) => !holds)
    .map(({ what }) => what)
}

test('a steady soak passes', t => {
  t.deepEqual(failuresOf(windowsWith()), [])
  t.deepEqual(failuresOf(windowsWith(number => (number < 10 ? { p99: 50, rssMb: 200 } : {}))), [])
})

test('each drift fails its own verdict', t => {
  const fails = (change: (number: number) => Partial<Window>, what: string) =>
    t.deepEqual(failuresOf(windowsWith(change)), [what])
  fails(number => ({ p50: 4, p99: 1 + number }), 'p99 does not drift')
  fails(number => ({ rssMb: 300 + 10 * number }), 'memory does not grow')
  fails(number => ({ dataMb: 500 + 20 * number }), 'data on disk does not grow')
  fails(number => ({ logMb: 10 * number }), 'the log stays short')
  fails(() => ({ requests: 9.8 * PER_SECOND }), 'the pace is kept')
  fails(number => ({ throttled: number === 3 ? 1 : 0 }), 'the pace is kept')
})

test('a faster median raises the reported ratio of p99 to it, and fails nothing', t => {
  const faster = windowsWith(number => (number < 10 ? {} : { p50: 0.25 }))
  t.deepEqual([tailRatio(windowsWith()), tailRatio(faster)], [5, 20])
  t.deepEqual(failuresOf(faster), [])
})

test('a soak with too few windows is rejected', t => {
  t.throws(() => judge(windowsWith().slice(0, 5), PER_SECOND))
})
