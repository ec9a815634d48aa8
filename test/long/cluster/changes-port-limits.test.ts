/** One account reaches each limit of the port, in a process with a small heap. The other account is still served. */

import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import test, { type ExecutionContext } from 'ava'
import { scrape } from '../../../scripts/harness/metrics.ts'
import { until, untilSuccess, waitFor } from '../../../scripts/harness/wait.ts'
import { ACCOUNT, CONNECTION, GUESTS } from '../../../server/services/streams/port/core/limits.ts'
import { RawClient } from '../../changes/port/raw-client.ts'
import { BANK, keyIn, numbered, SHOP, startSite, streamedTable, streamOf, write } from '../../changes/port/site.ts'

const ORDERS = streamOf('orders')
const PULL = `$JS.API.CONSUMER.MSG.NEXT.${ORDERS}.mine`
const MB = 1024 * 1024

async function start(t: ExecutionContext, ...args: string[]) {
  const site = await startSite(t, args, { NODE_OPTIONS: '--max-old-space-size=128' })
  await Promise.all([streamedTable(site.shop, 'orders'), streamedTable(site.bank, 'money')])
  const bank = await (await site.as('bank')).consumer(streamOf('money', BANK), 'mine', { ack_policy: 'none' })
  const clients: RawClient[] = []
  t.teardown(() => clients.forEach(({ socket }) => void socket.destroy()))
  let writes = 0
  return {
    ...site,
    async raw(user?: string, from?: string) {
      const client = await RawClient.open(site.port, user, from)
      clients.push(client)
      return client
    },
    async servesOthers() {
      await write(site.bank, 'money', [`${++writes}`])
      t.is(keyIn((await bank.next())!), `${writes}`)
    },
    /** Buffers lie outside the heap, whose limit therefore does not show them. */
    residentMb: async () =>
      Number(/VmRSS:\s+(\d+)/.exec(await readFile(`/proc/${site.tavola.pid}/status`, 'utf8'))![1]) / 1024,
  }
}

/** Sends `text` again and again for `ms`, as fast as the port takes it. Returns the bytes that it took. */
async function flood({ socket, closed }: RawClient, text: string, ms: number): Promise<number> {
  const chunk = Buffer.from(text.repeat(Math.ceil(65_536 / text.length)))
  const signal = AbortSignal.timeout(ms)
  while (!signal.aborted && !socket.destroyed)
    if (!socket.write(chunk)) await Promise.race([once(socket, 'drain', { signal }).catch(() => {}), closed])
  return socket.bytesWritten - socket.writableLength
}

test.serial('oversized and endless input is refused or slowed down, before and after the login', async t => {
  const site = await start(t)
  const before = await site.residentMb()
  for (const user of [undefined, 'shop']) {
    const [line, body] = [await site.raw(user), await site.raw(user)]
    line.socket.write('x'.repeat(CONNECTION.lineBytes))
    body.socket.write(`PUB a ${CONNECTION.payloadBytes + 1}\r\n`)
    await Promise.all([line.receives(/Maximum Control Line Exceeded/), body.receives(/Maximum Payload Violation/)])
    for (const endless of ['x', 'CONNECT {', '\r\n']) {
      const client = await site.raw(user)
      await flood(client, endless, 20_000)
      t.true(client.socket.destroyed)
    }
  }
  const deep = await site.raw('shop')
  t.regex(
    await deep.ask(
      `$JS.API.CONSUMER.CREATE.${ORDERS}.x`,
      `{"config":{"backoff":${'['.repeat(8000)}${']'.repeat(8000)}}}`,
    ),
    /"code":400/,
  )

  const large = `PUB $JS.API.INFO inbox.1 16000\r\n${' '.repeat(16_000)}\r\n`
  const floods = [
    'PING\r\n',
    'SUB a 2\r\nUNSUB 2\r\n',
    'PUB logs.1 0\r\n\r\n',
    large,
    `PUB $JS.API.STREAM.LIST inbox.1 0\r\n\r\n`,
  ]
  const flooders = await Promise.all(floods.map(() => site.raw('shop')))
  const flooding = Promise.all(flooders.map((client, i) => flood(client, floods[i]!, 3000)))
  await site.servesOthers()
  await flooding
  const pongs = flooders[0]!.text.split('PONG').length
  t.true(pongs < 10 * ACCOUNT.framesPerChange * ACCOUNT.changesPerSecond, `${pongs} pongs`)
  t.true((await site.audit()).length < 1000)
  t.true((await site.residentMb()) - before < 100)
  await site.servesOthers()
})

test.serial('sockets that never log in are closed, and keep nobody out', async t => {
  const site = await start(t)
  const idle = await Promise.all(Array.from({ length: GUESTS.perAddress + 20 }, () => site.raw(undefined, '127.0.0.2')))
  await until(() => idle.filter(({ socket }) => socket.destroyed).length >= 20)
  t.regex((await site.raw('shop')).text, /PONG/)
  await Promise.all(idle.map(({ closed }) => closed))
})

test.serial('an account has a limited number of connections, subscriptions, pulls and consumers', async t => {
  const site = await start(t, '--quota-consumers=3', '--quota-changes=100000')
  await streamedTable(site.shop, 'other')
  const { consumer, manager, connection } = await site.as('shop')
  const direct = await site.direct()
  await Promise.all([consumer(ORDERS), consumer(streamOf('other'))])
  await direct.consumer(ORDERS, 'platform')
  const results = await Promise.allSettled(['a', 'b', 'c'].map(name => consumer(ORDERS, name)))
  t.deepEqual(
    results.flatMap(result => (result.status === 'rejected' ? result.reason.message : [])),
    Array(2).fill('the account has its maximum of 3 consumers'),
  )
  for (let i = 0; i < 50; i++) await consumer(ORDERS)
  await manager.consumers.delete(streamOf('other'), 'mine')
  await consumer(ORDERS, 'd')
  await connection.close()

  const raw = await site.raw('shop')
  for (let i = 0; i < ACCOUNT.pulls; i++) raw.publish(PULL, '1', 'inbox.waiting')
  t.regex(await raw.ask(PULL), /409 the account has 256 waiting pulls/)
  raw.socket.write('UNSUB 1\r\nSUB inbox.* 1\r\n')
  await untilSuccess(async () => /404/.test(await raw.ask(PULL, { no_wait: true })))
  for (let i = 0; i < CONNECTION.subscriptions; i++) raw.socket.write(`SUB s.${i} s${i}\r\n`)
  await raw.receives(/Subscription to "s.255": a connection has at most 256/)
  const others = await Promise.all(Array.from({ length: ACCOUNT.connections }, () => site.raw('shop')))
  t.is(others.filter(({ text }) => text.includes('maximum account active connections')).length, 1)
  await site.servesOthers()
})

test.serial('a pull of any size keeps to the rate of its account', async t => {
  const site = await start(t, '--quota-changes=200')
  await write(site.shop, 'orders', numbered(1000))
  await (await site.as('shop')).consumer(ORDERS, 'mine', { ack_policy: 'none' })
  const raw = await site.raw('shop')
  t.regex(await raw.ask(PULL, { batch: 1_000_000, expires: 2e9 }), /408/)
  const delivered = raw.text.split('"eventID"').length - 1
  t.true(delivered >= 100 && delivered <= 2 * 200 + 50 + 100, `${delivered} changes`)
})

test.serial('a client that does not read gets no further round, and is disconnected if it holds too much', async t => {
  const site = await start(t, '--quota-changes=100000', '--auth=permissive')
  const [count, bytes] = [80, 300_000]
  await write(site.shop, 'orders', numbered(count), 'x'.repeat(bytes))
  const { consumer } = await site.as('shop')
  const mine = await consumer(ORDERS, 'mine', { ack_policy: 'none' })
  const pending = async () => (await mine.info()).num_pending
  await waitFor('all changes are published', async () => (await pending()) === count)
  const slow = await site.raw('shop')
  slow.socket.pause()
  slow.publish(PULL, { batch: count }, 'inbox.1')
  await waitFor('the pull has begun', async () => (await pending()) < count)
  await site.servesOthers()
  // The buffers of the kernel take a few MB.
  t.true((await pending()) > count - (16 * MB) / bytes)
  slow.socket.resume()
  await waitFor('the client has all changes', async () => (await pending()) === 0)

  const greedy = await site.raw('shop')
  greedy.socket.pause()
  // Unlike changes, these answers do not wait for the client. The flood ends before it would count as stalled.
  await flood(greedy, `PUB $JS.API.INFO inbox.${'x'.repeat(1000)} 0\r\n\r\n`, CONNECTION.stalledMs - 1000)
  const labels = { account: SHOP, reason: 'unread' }
  const dropped = async () => (await scrape(site.tavola.endpoint)).value('tavola_changes_port_refusals_total', labels)
  t.is(await dropped(), 1)
  await site.servesOthers()
})
