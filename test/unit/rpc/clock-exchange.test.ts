/** Processes compare their clocks, and go by the majority. */

import test, { type ExecutionContext } from 'ava'
import { atEndOfTurn } from '../../../server/base/async/end-of-turn.ts'
import { type Clock, passedTime, sleep, systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import type { RpcCaller } from '../../../server/cluster/rpc/client.ts'
import { ClockExchange } from '../../../server/cluster/rpc/clock-exchange.ts'
import type { NodeRecord } from '../../../server/cluster/state/records.ts'
import { ClusterClock } from '../../../server/cluster/state/time/cluster-clock.ts'
import { FORMAT } from '../../../server/engine/store/format.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { settled } from '../replica/fakes.ts'

const EPOCH = 1_800_000_000_000
const DAY = 86_400_000

/** The names of storage nodes begin with `n`. `holders` have replicas, whether they run or not. */
function cluster(t: ExecutionContext, holders: string[] = []) {
  const time = new ManualClock()
  const nodes = new Map<string, NodeRecord>()
  const exchanges = new Map<string, ClockExchange>()
  const network = { answerMs: 0, asked: new Set<string>() }
  const ask = async (address: string, _: unknown, partition: string, told: unknown) => {
    network.asked.add(address)
    const answer = exchanges.get(address)!.method.call(undefined as never, partition, told)
    if (network.answerMs > 0) await sleep(time, network.answerMs)
    return answer
  }
  const register = (node: string) =>
    nodes.set(node, { node, address: node, zone: '', pool: '', role: 'storage', format: FORMAT })

  async function start(name: string, aheadMs = 0, machine = name, childNumber?: number) {
    const own = { aheadMs }
    const origin = 1000 * exchanges.size
    const local: Clock = {
      now: () => EPOCH + time.monotonic() + own.aheadMs,
      monotonic: () => origin + time.monotonic(),
      after: (ms, task) => time.after(ms, task),
      soon: task => time.soon(task),
    }
    const isNode = name.startsWith('n')
    const clock = new ClusterClock(local, { name, machine, isNode })
    const directory = { nodes, replicas: new Map([['partition', holders]]) }
    const exchange = new ClockExchange({ clock, client: { ask } as RpcCaller, directory, logger: silent, childNumber })
    if (!childNumber) exchanges.set(name, exchange)
    t.teardown(() => exchange.stop())
    await exchange.start()
    if (isNode) register(name)
    const truth = () => EPOCH + time.monotonic()
    /** Returns the errors of the two times. The second is undefined while nothing may expire. */
    const errors = () => [clock.now() - truth(), passedTime(clock) === 0 ? undefined : passedTime(clock) - truth()]
    return { own, clock, errors }
  }
  return { time, nodes, network, start, register }
}

for (const aheadMs of [DAY, 365 * DAY, -DAY, -2000])
  for (const name of ['n2', 'server'])
    test(`${name} goes by the others from its start if its clock is ${aheadMs} ms ahead`, async t => {
      const { time, start } = cluster(t)
      const others = [await start('n0'), await start('n1')]
      const wrong = await start(name, aheadMs)
      t.deepEqual([wrong.errors(), wrong.clock.fault], [[0, 0], { aheadMs, rival: undefined }])
      await time.advance(12_000)
      for (const { errors, clock } of others) t.deepEqual([errors(), clock.fault], [[0, 0], undefined])
      wrong.own.aheadMs = 0
      t.deepEqual([wrong.errors(), wrong.clock.fault], [[0, 0], undefined])
    })

test('a small difference is kept, but makes nothing expire early', async t => {
  const { start } = cluster(t)
  await start('n0')
  await start('n1')
  const { errors, clock } = await start('n2', 500)
  t.deepEqual([errors(), clock.fault], [[500, 0], undefined])
})

test('a jump has no effect before the next comparison, nor while the other nodes are away', async t => {
  const { time, nodes, start } = cluster(t, ['n0', 'n1', 'n2'])
  await start('n0')
  await start('n1')
  const { own, errors } = await start('n2')
  own.aheadMs = DAY
  t.deepEqual(errors(), [0, 0])
  nodes.clear()
  await time.advance(60_000)
  t.deepEqual(errors(), [0, 0])
})

test('a server that is alone after a tie keeps the last confirmed time', async t => {
  const { time, nodes, start } = cluster(t, ['n0', 'n1'])
  await start('n0')
  await start('n1')
  const { own, errors } = await start('server')
  nodes.delete('n1')
  own.aheadMs = -365 * DAY
  await time.advance(6000)
  t.deepEqual(errors(), [0, undefined])
  nodes.clear()
  await time.advance(6000)
  t.deepEqual(errors(), [0, undefined])
})

for (const aheadMs of [365 * DAY, -365 * DAY]) {
  test(`processes that start during a tie take the confirmed time over: ${aheadMs}`, async t => {
    const { time, nodes, start } = cluster(t, ['n0', 'n1', 'n2'])
    await start('n0', aheadMs)
    for (const name of ['n1', 'n2']) await start(name)
    await time.advance(6000)
    nodes.delete('n1')
    await time.advance(6000)
    for (const late of [await start('a', 0, 'n2'), await start('b', aheadMs, 'n0'), await start('n0', aheadMs)])
      t.deepEqual([late.errors(), late.clock.isReliable], [[0, undefined], true])
  })

  test(`one machine with half of the nodes does not overrule the confirmed time: ${aheadMs}`, async t => {
    const { time, nodes, start } = cluster(t, ['n0', 'n1'])
    const all = [await start('n0'), await start('server', 0, 'n0')]
    await start('n1')
    await time.advance(6000)
    nodes.delete('n1')
    for (const { own } of all) own.aheadMs = aheadMs
    await time.advance(12_000)
    for (const { errors } of [...all, await start('late', aheadMs, 'n0')]) t.is(errors()[0], 0)
  })
}

test('the first machine of a new cluster does not pass its time on to the second', async t => {
  const { time, start } = cluster(t)
  const first = [await start('n0', DAY), await start('server', DAY, 'n0')]
  const second = await start('n1')
  await time.advance(6000)
  t.deepEqual(second.errors(), [0, undefined])
  for (const { clock } of [...first, second]) t.false(clock.isReliable)
})

test('a jump of all clocks is followed', async t => {
  const { time, start } = cluster(t)
  const all = [await start('n0'), await start('n1'), await start('n2'), await start('server')]
  for (const { own } of all) own.aheadMs = DAY
  await time.advance(2000)
  for (const { errors } of all) t.deepEqual(errors(), [DAY, DAY])
})

test('the first node of a restarting cluster lets nothing expire until most clocks agree', async t => {
  const { time, start } = cluster(t, ['n0', 'n1', 'n2'])
  const first = await start('n0', DAY)
  t.deepEqual(first.errors(), [DAY, undefined])
  const second = await start('n1')
  await time.advance(1000)
  t.deepEqual([first.errors()[1], second.errors()[1]], [undefined, undefined])
  t.deepEqual(first.clock.fault, { aheadMs: DAY, rival: 'n1' })
  await start('n2')
  await time.advance(1000)
  for (const { errors } of [first, second]) t.deepEqual(errors(), [0, 0])
})

test('an API server that starts beside a single node, and a day behind it, dates nothing early', async t => {
  const { time, start } = cluster(t, ['n0'])
  const all = [await start('n0'), await start('server', -DAY)]
  await time.advance(6000)
  for (const { errors } of all) t.deepEqual(errors(), [0, undefined])
})

test('API servers outvote the only storage node, also in its additional processes', async t => {
  const { time, start } = cluster(t)
  const all = [await start('n0', DAY)]
  await time.advance(6000)
  t.deepEqual(all[0]!.errors(), [DAY, undefined])
  all.push(await start('server 1'), await start('server 2'))
  all.push(await start('n0', DAY, 'n0', 1))
  await time.advance(6000)
  for (const { errors } of all) t.deepEqual(errors(), [0, 0])
})

test('the processes of one machine have one vote', async t => {
  const { time, start } = cluster(t)
  const all = [await start('n0'), await start('n1')]
  for (const name of ['n2', 'n3', 'server']) all.push(await start(name, DAY, 'wrong machine'))
  await time.advance(12_000)
  for (const { errors } of all) t.deepEqual(errors(), [0, 0])
})

test('slow answers do not move a correct clock', async t => {
  const { time, network, start } = cluster(t)
  const all = [await start('n0'), await start('n1'), await start('n2'), await start('server')]
  network.answerMs = 1900
  await time.advance(30_000)
  for (const { errors } of all) t.deepEqual(errors(), [0, 0])
})

test("the tasks of a cluster's clock and of its machine's clock share the end of a turn", async t => {
  const clock = new ClusterClock(systemClock, { name: 'n0', machine: 'm', isNode: true })
  const order: string[] = []
  atEndOfTurn(clock, () => queueMicrotask(() => order.push('write to the socket')))
  atEndOfTurn(systemClock, () => order.push('second message'))
  await settled()
  t.deepEqual(order, ['second message', 'write to the socket'])
})

test('a process asks seven nodes of a large cluster', async t => {
  const { network, start } = cluster(t)
  for (let i = 0; i < 30; i++) await start(`n${i}`)
  network.asked.clear()
  t.deepEqual([(await start('server', DAY)).errors(), network.asked.size], [[0, 0], 7])
})
