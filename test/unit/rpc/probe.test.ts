/** API servers measure how long calls wait in a storage process, and learn which tables it serves. */
import test from 'ava'
import { WaitMeter } from '../../../server/cluster/rpc/wait-meter.ts'
import { ServedTables } from '../../../server/cluster/storage-node/calls/served-tables.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { fakeLeader, KEY } from './fakes.ts'
import { connect } from './wire.ts'

test('probes name the tables of the last second in turn, and end with their connection', async t => {
  const clock = new ManualClock()
  const servedTables = new ServedTables(clock, partition => ({ tableId: `table of ${partition}` }))
  const wire = await connect(undefined, { node: { servedTables, leader: fakeLeader } })
  for (const partition of ['p', 'q']) await wire.remote(partition).get(KEY)
  const storage = wire.client.lastAnswering!
  const named = async () => (await storage.probe())!.table
  t.deepEqual([await named(), await named()].sort(), ['table of p', 'table of q'])
  await clock.advance(1500)
  t.is(await named(), undefined)
  const pending = storage.probe()
  await wire.close()
  t.deepEqual([await pending, await storage.probe()], [undefined, undefined])
})

test('a longer route stops counting as a wait, but a standing queue does not', async t => {
  let now = 0
  const meter = new WaitMeter({ ...new ManualClock(), monotonic: () => now }, { roundTripMs: 40 })
  const waitAfter = async (probes: number, roundTripMs: number): Promise<number> => {
    const answer = meter.measure(() => {})
    now += roundTripMs
    meter.answered({ table: undefined })
    const { waitMs } = (await answer)!
    return probes === 1 ? Math.round(waitMs) : waitAfter(probes - 1, roundTripMs)
  }
  t.deepEqual([await waitAfter(1, 20), await waitAfter(1, 40), await waitAfter(500, 40)], [0, 15, 0])
  t.is(await waitAfter(2000, 100), 50)
})
