/** Saved publishing positions. */
import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { Publishers } from '../../../server/services/streams/publish/publishers.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { Bus, Leader, STREAM } from './fixtures.ts'

const HOUR_MS = 3_600_000

/** Starts a node that publishes one shard. `next` starts its replacement. */
async function given(t: ExecutionContext) {
  const [clock, bus] = [new ManualClock(), new Bus()]
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const leader = new Leader(clock)
  let streams = [STREAM]
  const next = async () => {
    const publishing = new Publishers({
      ...{ metadata, bus, clock, logger: silent, prefix: 'tavola', retentionMs: HOUR_MS },
      ...{ realm: { region: 'r' }, streams: { list: () => streams }, leader: () => leader },
    })
    await publishing.start()
    await clock.advance(1000)
    return publishing
  }
  const positions = async () => (await metadata.list('publishing/')).map(({ value }) => value)
  return { clock, bus, leader, next, positions, forget: () => void (streams = []) }
}

test('after all messages have expired, only new changes are published', async t => {
  const { clock, bus, leader, next } = await given(t)
  const first = await next()
  leader.write()
  leader.write()
  await clock.advance(1000)
  t.is(bus.messages.length, 2)
  await first.stop()
  leader.write()
  await clock.advance(2 * HOUR_MS)
  bus.messages = []
  const second = await next()
  t.deepEqual(
    bus.messages.map(({ headers }) => headers['Tavola-Sequence-Number']!.slice(0, 21)),
    ['100000000000000000003'],
  )
  await second.stop()
})

test('positions are saved rarely and removed with their stream', async t => {
  const { clock, leader, next, positions, forget } = await given(t)
  const publishing = await next()
  leader.write()
  await clock.advance(20_000)
  t.deepEqual(await positions(), [])
  await clock.advance(10_000)
  t.deepEqual(await positions(), ['{"from":"2"}'])
  leader.write()
  await clock.advance(20_000)
  t.deepEqual(await positions(), ['{"from":"2"}'])
  await clock.advance(11_000)
  t.deepEqual(await positions(), ['{"from":"3"}'])
  forget()
  await clock.advance(31_000)
  t.deepEqual(await positions(), [])
  await publishing.stop()
})
