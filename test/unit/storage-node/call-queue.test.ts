import test from 'ava'
import { ServedTables } from '../../../server/cluster/storage-node/calls/served-tables.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { fakeLeader, KEY, PUT } from '../rpc/fakes.ts'
import { connect } from '../rpc/wire.ts'

/** A partition is named like its table, and a table begins with the letter of its account. */
function given() {
  const thread = { now: 0, turns: [] as (() => void)[] }
  const soon = (task: () => void) => void thread.turns.push(task)
  const served = new ServedTables({ ...new ManualClock(), monotonic: () => thread.now, soon }, tableId => ({ tableId }))
  served.catalog = { records: () => ['a1', 'a2', 'b1'].map(id => ({ id, name: id, account: id[0] })) }
  return { thread, served }
}

test('accounts get equal time, and so do the tables of one account, in short slices', t => {
  const { thread, served } = given()
  const used: Record<string, number> = { a1: 0, a2: 0, b1: 0 }
  for (const [table, ms] of Object.entries({ a1: 1, a2: 0.25, b1: 0.5 }))
    for (let i = 0; i < 1000; i++)
      served.inTurn(table, () => {
        thread.now += ms
        used[table]! += ms
      })
  for (let before = 0; thread.now < 400; thread.turns.shift()!()) {
    t.true(thread.now - before <= 4)
    before = thread.now
  }
  t.deepEqual(
    Object.values(used).map(ms => Math.round(ms / 10)),
    [10, 10, 20],
  )
  while (thread.turns.length > 0) thread.turns.shift()!()
  t.deepEqual(used, { a1: 1000, a2: 250, b1: 500 })
})

test('the step of a transaction overtakes waiting calls, and a probe does not', async t => {
  const { thread, served } = given()
  const leader = Object.assign(fakeLeader(), { transactions: { abandon() {} } })
  const wire = await connect(undefined, { node: { servedTables: served, leader: () => leader } })
  const remote = wire.remote('a1')
  await remote.get(KEY)
  served.inTurn('a1', () => (thread.now += 10))
  let isProbed = false
  const waiting = [remote.write(PUT), wire.client.lastAnswering!.probe().then(() => (isProbed = true))]
  await remote.transactions.abandon('t')
  t.deepEqual([leader.written, isProbed], [0, false])
  thread.turns.shift()!()
  leader.finish()
  await Promise.all(waiting)
  t.is(leader.written, 1)
  await wire.close()
})
