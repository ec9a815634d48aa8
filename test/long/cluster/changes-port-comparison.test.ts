/** The same seeded calls of the JavaScript client have the same results through the port and directly on NATS. */

import { AckPolicy, type ConsumerConfig, type JsMsg } from '@nats-io/jetstream'
import test from 'ava'
import { eventually } from '../../../scripts/harness/wait.ts'
import { RawClient } from '../../changes/port/raw-client.ts'
import { type clientsOf, numbered, startSite, streamedTable, streamOf, write } from '../../changes/port/site.ts'
import fc from '../../helpers/fast-check.ts'

type Clients = Awaited<ReturnType<typeof clientsOf>>
type Call = [name: 'fetch' | 'ack' | 'nak' | 'term' | 'crash' | 'add' | 'update' | 'pause', number: number]

const ORDERS = streamOf('orders')
/** The counts and sizes of the changes. */
const CHANGES = [
  [60, 5000],
  [3, 300_000],
  [110, 10],
  [10, 100_000],
  [40, 10],
] as const
const TOTAL = CHANGES.reduce((sum, [count]) => sum + count, 0)
const LONG = { ack_wait: 600e9, max_ack_pending: 200 }
const VARIANTS: Partial<ConsumerConfig>[] = [{}, { max_deliver: -1, max_waiting: 512 }, { description: 'edited' }]

const names = fc.constantFrom<Call[0]>(
  'fetch',
  'fetch',
  'fetch',
  'ack',
  'nak',
  'nak',
  'term',
  'crash',
  'add',
  'update',
  'pause',
)
const sequences = fc.array(fc.tuple(names, fc.integer({ min: 1, max: 120 })), { minLength: 14, maxLength: 14 })

/** Returns what a program would see. No call depends on how long another one takes. */
async function resultsOf(open: () => Promise<Clients>, name: string, calls: Call[]): Promise<unknown[]> {
  let clients = await open()
  let consumer = await clients.consumer(ORDERS, name, LONG)
  const held: JsMsg[] = []
  let returned = 0
  const fetch = async (max_messages: number) => {
    const messages = max_messages > 0 ? await Array.fromAsync(await consumer.fetch({ max_messages })) : []
    held.push(...messages)
    return messages.map(({ seq, data, info }) => `${seq}, delivery ${info.deliveryCount}, ${data.length} bytes`)
  }
  const answer = (count: number, verdict: string) => {
    const replies = held.splice(0, count).map(message => (message as unknown as { msg: { reply: string } }).msg.reply)
    if (verdict === '-NAK') returned += replies.length
    return Promise.all(
      replies.map(async reply => (await clients.connection.request(reply, verdict, { timeout: 30_000 })).data),
    )
  }
  const update = (config: Partial<ConsumerConfig>) => clients.manager.consumers.update(ORDERS, name, config)
  const actions: Record<Call[0], (number: number) => Promise<unknown>> = {
    async fetch(wanted) {
      const { num_pending, num_ack_pending } = await consumer.info()
      const count = Math.min(wanted, returned + Math.min(num_pending, LONG.max_ack_pending - num_ack_pending))
      returned = Math.max(0, returned - count)
      return fetch(count)
    },
    ack: count => answer(count, '+ACK'),
    nak: count => answer(count, '-NAK'),
    term: count => answer(count, '+TERM'),
    /** The program starts again, and gets its unacknowledged changes when their wait is over. */
    async crash() {
      const before = await fetch(returned)
      const { length: count } = held.splice(0)
      returned = 0
      await clients.connection.close()
      clients = await open()
      consumer = await clients.js.consumers.get(ORDERS, name)
      if (count === 0) return before
      await update({ ack_wait: 1e8, max_ack_pending: count })
      const repeated = await fetch(count)
      await answer(count, '+ACK')
      await update(LONG)
      return [before, repeated]
    },
    async add(number) {
      const config = { ...VARIANTS[number % 3], ...LONG, ack_policy: AckPolicy.Explicit, durable_name: name }
      return clients.manager.consumers.add(ORDERS, config).then(
        () => 'accepted',
        ({ message }) => message,
      )
    },
    update: async number => (await update({ description: number % 2 ? 'edited' : '' })).config.description,
    async pause() {
      await clients.manager.consumers.pause(ORDERS, name, new Date(Date.now() + 3_600_000))
      return [(await consumer.info()).paused, (await clients.manager.consumers.resume(ORDERS, name)).paused]
    },
  }
  const results: unknown[] = []
  for (const [call, number] of calls) {
    const result = await actions[call](number)
    const { num_pending, num_ack_pending, delivered } = await consumer.info()
    results.push({ call, result, num_pending, num_ack_pending, delivered: delivered.stream_seq })
  }
  return results
}

test('the port answers as NATS does, also with repeated and large changes', async t => {
  const site = await startSite(t, ['--quota-changes=1000000'])
  await streamedTable(site.shop, 'orders')
  for (const [count, bytes] of CHANGES) await write(site.shop, 'orders', numbered(count), `${count}`.padEnd(bytes))
  const { manager } = await site.direct()
  await eventually(async () => (await manager.streams.info(ORDERS).catch(() => undefined))?.state.messages, TOTAL)
  const known: Call[] = [
    ['fetch', 60],
    ['crash', 1],
    ['add', 1],
    ['update', 1],
    ['add', 2],
    ['add', 3],
    ['pause', 1],
  ]
  // The sequences are few, because the port allows only two updates of consumers per second.
  for (const [i, calls] of [known, ...fc.sample(sequences, { numRuns: 4, seed: 1 })].entries()) {
    const [port, direct] = await Promise.all([
      resultsOf(() => site.as('shop'), `port${i}`, calls),
      resultsOf(site.direct, `direct${i}`, calls),
    ])
    t.deepEqual(port, direct, JSON.stringify(calls))
  }

  // NATS leaves this pull waiting, and the port ends it without claiming an outage.
  await (await site.as('shop')).consumer(ORDERS, 'single', { max_ack_pending: 1 })
  const raw = await RawClient.open(site.port, 'shop')
  t.teardown(() => raw.socket.destroy())
  const status = await raw.ask(`$JS.API.CONSUMER.MSG.NEXT.${ORDERS}.single`, { batch: 3, no_wait: true })
  t.is(status, 'NATS/1.0 408 Request Timeout')
  t.regex(raw.text, /Nats-Pending-Messages: 2\r/)
})
