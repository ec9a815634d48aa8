/** The port refuses exactly the consumers that lose changes to the limits of size and age. */

import type { Consumer, ConsumerConfig } from '@nats-io/jetstream'
import test from 'ava'
import { eventually, until } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import type { StreamRecord } from '../../../server/cluster/state/tables/table-streams.ts'
import { NatsLink } from '../../../server/ports/nats/link.ts'
import { ChannelCleanup, EXPIRY_DELAY_MS } from '../../../server/services/streams/publish/channel-cleanup.ts'
import { NatsBus } from '../../../server/services/streams/publish/nats/bus.ts'
import { firstPlace } from '../../../server/services/streams/publish/nats/removal.ts'
import { numbered, SHOP, startSite, streamedTable, streamOf, write } from './site.ts'

const MISSED = { message: /has missed changes.* delete it, create it again/ }
const fetch = async (consumer: Consumer, max_messages: number) =>
  Array.fromAsync(await consumer.fetch({ max_messages }))

test('a consumer is refused until it is created again if it has lost a change, and otherwise never', async t => {
  const site = await startSite(t, ['--quota-changes=100000'])
  const bus = new NatsBus(new NatsLink({ servers: site.nats.urls }, systemClock), { replicas: 1 })
  t.teardown(() => bus.close())
  const [{ consumer, manager }, direct] = [await site.as('shop'), await site.direct()]
  const streams = { list: () => ['large', 'old'].map(name => ({ table: { name, account: SHOP } }) as StreamRecord) }
  const deps = { bus, streams, publishesTo: () => true, prefix: 'tavola', logger: silent }
  const stateOf = async (stream: string) => (await direct.manager.streams.info(stream).catch(() => undefined))?.state
  const fill = async (table: string, total: number) => {
    await write(site.shop, table, numbered(20), `${total}`.repeat(500))
    await eventually(async () => (await stateOf(streamOf(table)))?.last_seq, total)
  }
  const reader = async (stream: string, name: string, acked: number, config: Partial<ConsumerConfig> = {}) => {
    const made = await consumer(stream, name, { ack_wait: 600e9, ...config })
    if (acked > 0) await Promise.all((await fetch(made, acked)).map(message => message.ackAck()))
    return made
  }

  const LARGE = streamOf('large')
  await streamedTable(site.shop, 'large')
  await fill('large', 20)
  const [behind, ahead] = [await reader(LARGE, 'behind', 1), await reader(LARGE, 'ahead', 10)]
  const skipping = await reader(LARGE, 'skipping', 1, { metadata: { 'tavola.gaps': 'skip' } })
  await reader(LARGE, 'other-shard', 0, { filter_subject: `tavola.changes.${SHOP}.large.none` })
  await reader(LARGE, 'same-shard', 1, { filter_subjects: [`tavola.changes.${SHOP}.large.*`] })
  await reader(LARGE, 'new', 0, { deliver_policy: 'new' })
  await reader(LARGE, 'latest', 0, { deliver_policy: 'last_per_subject', filter_subject: '>' })
  await direct.consumer(LARGE, 'platform')
  const [working, crashed] = [await reader(LARGE, 'working', 4), await reader(LARGE, 'crashed', 6)]
  const [work] = [await fetch(working, 8), await fetch(crashed, 6)]
  // This reader has a round that waits on NATS, and which the removal of its open change would wake.
  const slow = await reader(LARGE, 'slow', 0, { max_ack_pending: 1 })
  const got: number[] = []
  const reading = await slow.consume({ expires: 2000 })
  const ended = t.throwsAsync(async () => {
    for await (const { seq } of reading) got.push(seq)
  }, MISSED)
  await until(() => got.length > 0)

  const maxBytes = (await stateOf(LARGE))!.bytes * 0.51
  const bySize = new ChannelCleanup({ ...deps, maxBytes, retentionMs: 86_400_000, clock: systemClock })
  await bySize.clear()
  // The changes on which a consumer is working stay until the next cleanup.
  t.is((await stateOf(LARGE))!.first_seq, 5)
  t.deepEqual(bySize.gaps.get(LARGE)!.sort(), ['behind', 'same-shard', 'slow'])
  await Promise.all(work.map(message => message.ackAck()))
  await bySize.clear()
  t.is((await stateOf(LARGE))!.first_seq, 11)
  t.deepEqual(bySize.gaps.get(LARGE)!.sort(), ['behind', 'crashed', 'same-shard', 'slow'])
  t.deepEqual(await Promise.all([ahead, skipping, working].map(async each => (await each.next())!.seq)), [11, 11, 13])
  await t.throwsAsync(crashed.next(), MISSED)
  await ended
  t.deepEqual(got, [1])

  // Nothing but a new consumer ends the refusal.
  await reader(LARGE, 'behind', 0)
  await t.throwsAsync(manager.consumers.update(LARGE, 'behind', { description: 'edited' }), MISSED)
  await t.throwsAsync(manager.consumers.resume(LARGE, 'behind'), MISSED)
  await t.throwsAsync(fetch(behind, 5), MISSED)
  await behind.delete()
  const from = (opt_start_seq: number) =>
    reader(LARGE, 'behind', 0, { deliver_policy: 'by_start_sequence', opt_start_seq })
  await t.throwsAsync(from(10), { message: /changes before 11 were removed/ })
  t.is((await (await from(11)).next())!.seq, 11)
  await bySize.clear()
  t.deepEqual(bySize.gaps.get(LARGE)!.sort(), ['crashed', 'same-shard', 'slow'])

  const OLD = streamOf('old')
  await direct.manager.streams.delete(LARGE)
  await streamedTable(site.shop, 'old')
  await fill('old', 20)
  // Version 0.7 left the age limit to NATS.
  await direct.manager.streams.update(OLD, { max_age: 86_400e9 })
  const [away, done] = [await reader(OLD, 'away', 19), await reader(OLD, 'done', 20)]
  const clock = { ...systemClock, now: () => Date.now() + 2 * EXPIRY_DELAY_MS }
  const byAge = new ChannelCleanup({ ...deps, maxBytes: Number.POSITIVE_INFINITY, retentionMs: 0, clock })
  const { subject } = (await direct.manager.streams.getMessage(OLD, { seq: 1 }))!
  await byAge.clear()
  t.like(await direct.manager.streams.info(OLD), { config: { max_age: 0 }, state: { messages: 0 } })
  // The publisher has a longer retention, and would send the removed changes again.
  await direct.js.publish(subject)
  await t.throwsAsync(away.next(), MISSED)
  t.is((await done.next())!.seq, 21)
  t.deepEqual([...byAge.gaps], [[OLD, ['away']]])
  // The changes of the last minutes stay, wherever the first of them is.
  t.is(await bus.firstKept(OLD, { bytes: 1e9, ageMs: 600_000 }), undefined)
  const { time } = (await direct.manager.streams.getMessage(OLD, { seq: 21 }))!
  await until(() => Date.now() > time.getTime() + 1)
  const start_time = new Date().toISOString()
  await direct.js.publish(subject)
  t.is(await firstPlace(direct.manager.streams, OLD, { start_time }), 22)
})
