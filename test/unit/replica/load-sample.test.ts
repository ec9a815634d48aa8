/** The load that a leader reports for automatic splits. */
import test from 'ava'
import { LoadSampler } from '../../../server/engine/replica/load/load-sample.ts'
import { item, put, S } from '../partition/fixtures.ts'
import { commitOf } from '../transactions/partition-group.ts'
import { lead } from './fakes.ts'

test('transactions count by their items, and reads by how much they read', async t => {
  const { leader } = await lead()
  const requests = () => leader.statistics().heat.requests
  const actions = [1, 2].map(s => put(item('a', s, { x: S('x'.repeat(100_000)) })))
  for (let i = 0; i < 50; i++) await leader.transactions.commit(commitOf(`t${i}`, actions))
  t.is(requests(), 100)
  const keys = actions.map(({ key }) => key)
  leader.transactions.read(keys, false)
  t.is(requests(), 102)
  leader.range({ from: Buffer.of(0), to: Buffer.alloc(5, 255), maxBytes: 1e6 })
  t.is(requests(), 115, '200 KB are worth twelve more')
  await leader.get(keys[0]!)
  t.is(requests(), 122)
})

test('the split point is the median of the load', t => {
  const heat = new LoadSampler()
  for (let i = 0; i < 2048; i++) heat.count(Buffer.of(0, 0, 0, 1))
  t.is(heat.read().middle, 1)
  for (let i = 0; i < 20; i++) heat.count(Buffer.of(0, 0, 0, 9), 1e6)
  t.is(heat.read().middle, 9)
})
