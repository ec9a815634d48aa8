/** The limits for published changes. */
import test from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { ChannelCleanup } from '../../../server/services/streams/publish/channel-cleanup.ts'
import { clock } from '../replica/fakes.ts'
import { Bus, STREAM } from './fixtures.ts'

const DEPS = { prefix: 'p', retentionMs: 1000, publishesTo: () => true, clock, logger: silent }

test('the largest streams are trimmed to the same size, and small ones are kept', async t => {
  const sizes = new Map(Object.entries({ small: 1, large: 60, medium: 10, huge: 100 }))
  const bus = new Bus()
  bus.sizes = async () => [...sizes].map(([stream, bytes]) => ({ stream, bytes, messages: 1 }))
  bus.firstKept = async (stream, { bytes }) => sizes.get(stream)! - bytes
  bus.trim = async (stream, before) => void sizes.set(stream, sizes.get(stream)! - before)
  const ports = { ...DEPS, bus, streams: { list: () => [] } }
  const clear = (maxBytes: number) => new ChannelCleanup({ ...ports, maxBytes }).clear()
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
  await new ChannelCleanup({ ...DEPS, bus, streams, maxBytes: 1 }).clear()
  t.deepEqual([...names], ['p-changes-222222222222-orders'])
})

test('while consumers cannot be marked, expired changes stay, and those above the size limit stay for five cleanups', async t => {
  const [bus, trimmed] = [new Bus(), [] as string[]]
  bus.sizes = async () => [
    { stream: 'old', bytes: 1, messages: 1, oldestAt: -1e12 },
    { stream: 'large', bytes: 100, messages: 9 },
  ]
  bus.firstKept = async () => 2
  bus.markGaps = () => Promise.reject(new Error('a consumer has no leader'))
  bus.trim = async stream => void trimmed.push(stream)
  const cleanup = new ChannelCleanup({ ...DEPS, bus, streams: { list: () => [] }, maxBytes: 50 })
  for (let i = 0; i < 4; i++) await cleanup.clear()
  t.deepEqual(trimmed, [])
  await cleanup.clear()
  t.deepEqual(trimmed, ['large'])
})
