/** The size limit for published changes. */
import test from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { ChannelCleanup } from '../../../server/services/streams/publish/channel-cleanup.ts'
import { clock } from '../replica/fakes.ts'
import { Bus, STREAM } from './fixtures.ts'

test('the largest streams are trimmed to the same size, and small ones are kept', async t => {
  const sizes = new Map(Object.entries({ small: 1, large: 60, medium: 10, huge: 100 }))
  const bus = new Bus()
  bus.sizes = async () => [...sizes].map(([stream, bytes]) => ({ stream, bytes, messages: 1 }))
  bus.trim = async (stream, bytes) => void sizes.set(stream, bytes)
  const ports = { bus, streams: { list: () => [] }, prefix: 'p', clock }
  const clear = (maxBytes: number) => new ChannelCleanup({ ...ports, maxBytes, logger: silent }).clear()
  const before = new Map(sizes)
  for (const enough of [Number.POSITIVE_INFINITY, 171]) await clear(enough)
  t.deepEqual(sizes, before)
  await clear(51)
  t.deepEqual(Object.fromEntries(sizes), { small: 1, large: 20, medium: 10, huge: 20 })
})

test("an empty stream is kept only for its own account's table", async t => {
  const names = new Set(['p-changes-123456789012-orders', 'p-changes-222222222222-orders'])
  const bus = new Bus()
  bus.sizes = async () => [...names].map(stream => ({ stream, bytes: 0, messages: 0 }))
  bus.remove = async (stream?: string) => void names.delete(stream!)
  const streams = { list: () => [{ ...STREAM, table: { ...STREAM.table, name: 'orders', account: '222222222222' } }] }
  await new ChannelCleanup({ bus, streams, prefix: 'p', maxBytes: 1, clock, logger: silent }).clear()
  t.deepEqual([...names], ['p-changes-222222222222-orders'])
})
