/** The unchanged JavaScript client reads through the port. */

import { randomBytes } from 'node:crypto'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { headers } from '@nats-io/transport-node'
import test from 'ava'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { scrape } from '../../../scripts/harness/metrics.ts'
import { eventually, untilSuccess } from '../../../scripts/harness/wait.ts'
import { launch } from '../../../scripts/process.ts'
import { issue } from '../../helpers/certificates.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { RawClient } from './raw-client.ts'
import { dbOf, keyIn, loginOf, numbered, SHOP, startSite, streamedTable, streamOf, write } from './site.ts'

const ORDERS = streamOf('orders')
const EXAMPLE = fileURLToPath(new URL('../../../docs/examples/orders/nats-consumer.ts', import.meta.url))

test.serial('a team creates a consumer, reads, acknowledges, and lists and deletes what it has made', async t => {
  const site = await startSite(t)
  await streamedTable(site.shop, 'orders')
  const { consumer, manager, js } = await site.as('shop')
  // The `nats` command always sends this time.
  const mine = await consumer(ORDERS, 'mine', { pause_until: '0001-01-01T00:00:00Z' })
  await write(site.shop, 'orders', numbered(250))
  const keys: string[] = []
  for await (const message of await mine.fetch({ max_messages: 250 })) {
    keys.push(keyIn(message))
    t.like(message.info, { stream: ORDERS, consumer: 'mine', streamSequence: keys.length })
    if (keys.length < 250) message.ack()
    else message.nak()
  }
  t.deepEqual(keys.toSorted(), numbered(250).sort())
  const again = (await mine.next())!
  t.like(again.info, { streamSequence: 250, deliveryCount: 2 })
  t.is(again.headers!.get('Tavola-Event-Name'), 'INSERT')
  t.true(await again.ackAck())
  t.like(await mine.info(), { name: 'mine', num_pending: 0, num_ack_pending: 0, config: { durable_name: 'mine' } })
  t.is(await mine.next({ expires: 1000 }), null)

  const ordered = await js.consumers.get(ORDERS)
  t.is((await ordered.next())!.seq, 1)
  await ordered.delete()
  t.deepEqual(await Array.fromAsync(manager.streams.names()), [ORDERS])
  t.is(await manager.streams.find(`tavola.changes.${SHOP}.orders.*`), ORDERS)
  t.like(await Array.fromAsync(manager.streams.list()), [{ state: { messages: 250 } }])
  const { subjects } = (await manager.streams.info(ORDERS, { subjects_filter: '>' })).state
  t.deepEqual(Object.values(subjects!), [250])
  await manager.consumers.update(ORDERS, 'mine', { description: 'edited' })
  t.like(await Array.fromAsync(manager.consumers.list(ORDERS)), [{ name: 'mine', config: { description: 'edited' } }])
  t.true(await manager.consumers.delete(ORDERS, 'mine'))
  t.deepEqual(await Array.fromAsync(manager.consumers.list(ORDERS)), [])
  await t.throwsAsync(mine.next(), { message: /consumer not found/i })
})

test.serial('changes arrive in their order also if a client has several pulls at once', async t => {
  const site = await startSite(t)
  await streamedTable(site.shop, 'orders')
  await write(site.shop, 'orders', numbered(1000))
  const mine = await (await site.as('shop')).consumer(ORDERS)
  await eventually(async () => (await mine.info()).num_pending, 1000)
  const raw = await RawClient.open(site.port, 'shop')
  t.teardown(() => raw.socket.destroy())
  for (let i = 0; i < 40; i++) raw.publish(`$JS.API.CONSUMER.MSG.NEXT.${ORDERS}.mine`, i % 2 ? '1' : '49', 'inbox.1')
  const places = () => Array.from(raw.text.matchAll(/\.mine\.1\.(\d+)\./g), ([, place]) => Number(place))
  await eventually(() => places().length, 1000)
  t.true(places().every((place, i) => place === i + 1))
})

test.serial('a pull ends as it does on NATS, also with limits on bytes and with large changes', async t => {
  const site = await startSite(t)
  await streamedTable(site.shop, 'orders')
  await write(site.shop, 'orders', numbered(5))
  await write(site.shop, 'orders', numbered(3), 'x'.repeat(300_000))
  await write(site.shop, 'orders', numbered(5), 'other text')
  const { consumer } = await site.as('shop')
  const sizes: number[] = []
  for await (const message of await (await consumer(ORDERS)).consume({ max_bytes: 2_000_000 }))
    if (sizes.push(message.data.length) === 13) break
  t.deepEqual(
    sizes.map(size => size > 300_000),
    [...Array(5).fill(false), true, true, true, ...Array(5).fill(false)],
  )

  await consumer(ORDERS, 'raw', { deliver_policy: 'by_start_sequence', opt_start_seq: 5 })
  const raw = await RawClient.open(site.port, 'shop')
  const pull = (body: object) => raw.ask(`$JS.API.CONSUMER.MSG.NEXT.${ORDERS}.raw`, body)
  t.is(await pull({ batch: 9, max_bytes: 10_000, expires: 5e9 }), 'NATS/1.0 408 Request Timeout')
  t.regex(raw.text, /Nats-Pending-Messages: 8\r\nNats-Pending-Bytes: 9\d{3}\r/)
  t.is(await pull({ batch: 9, max_bytes: 200_000, expires: 5e9 }), 'NATS/1.0 409 Message Size Exceeds MaxBytes')
  t.is(await pull({ batch: 20, no_wait: true }), 'NATS/1.0 408 Request Timeout')
  t.regex(raw.text, /Nats-Pending-Messages: 12\r/)
  t.is(await pull({ batch: 1, no_wait: true }), 'NATS/1.0 404 No Messages')
  t.is(await pull({ batch: 1, expires: 5e9, idle_heartbeat: 1e8 }), 'NATS/1.0 100 Idle Heartbeat')
  raw.socket.destroy()
})

test.serial(
  'changes on NATS are encrypted for the port, or for the output key, and are read across a rotation',
  async t => {
    const folder = await tempFolder(t)
    const [key, output] = [join(folder, 'key'), join(folder, 'output')]
    for (const file of [key, output]) await writeFile(file, randomBytes(32).toString('base64'))
    const keys = [
      `--encryption-key-file=${key}`,
      `--encryption-output-key-file=${output}`,
      '--encryption-check-seconds=1',
    ]
    const site = await startSite(t, keys)
    await streamedTable(site.shop, 'orders')
    const isPublished = async (count: number) => {
      const { manager } = await site.direct()
      await eventually(async () => (await manager.streams.info(ORDERS).catch(() => undefined))?.state.messages, count)
      return (await manager.streams.getMessage(ORDERS, { seq: count }))!
    }
    await write(site.shop, 'orders', ['for the output key'], 'MARKER')
    t.false((await isPublished(1)).header.has('Tavola-Table-Id'))
    await site.tavola.kill()
    const shop = dbOf((await site.start([...keys, '--changes-encrypt'])).endpoint, 'shop')
    await write(shop, 'orders', ['for the port'], 'MARKER')
    const first = await isPublished(2)
    const mine = await (await site.as('shop')).consumer(ORDERS)
    const next = async () => {
      const message = (await mine.next())!
      t.false(message.headers!.has('Tavola-Encryption'))
      t.true(message.string().includes('MARKER'))
      return keyIn(message)
    }
    t.deepEqual([await next(), await next()], ['for the output key', 'for the port'])

    await writeFile(key, `${randomBytes(32).toString('base64')}\n${await readFile(key, 'utf8')}`)
    let count = 2
    await untilSuccess(async () => {
      await write(shop, 'orders', [`change ${++count}`], 'MARKER')
      return Buffer.compare((await isPublished(count)).data.subarray(1, 5), first.data.subarray(1, 5)) !== 0
    })
    for (let i = 3; i <= count; i++) t.is(await next(), `change ${i}`)
    const files = await readdir(site.at('nats'), { recursive: true, withFileTypes: true })
    const contents = await Promise.all(
      files.filter(file => file.isFile()).map(file => readFile(join(file.parentPath, file.name))),
    )
    t.true(contents.some(bytes => bytes.includes('Tavola-Event-Name')))
    t.false(contents.some(bytes => bytes.includes('MARKER') || bytes.includes('for the port')))

    const { connection, manager } = await site.direct()
    await streamedTable(shop, 'other')
    await untilSuccess(() => manager.streams.info(streamOf('other')))
    const moved = headers()
    for (const name of ['Nats-Msg-Id', 'Tavola-Encryption', 'Tavola-Table-Id']) moved.set(name, first.header.get(name))
    await connection.request(first.subject.replace('.orders.', '.other.'), first.data, {
      headers: moved,
      timeout: 10_000,
    })
    const other = await (await site.as('shop')).consumer(streamOf('other'))
    const raw = await RawClient.open(site.port, 'shop')
    t.regex(
      await raw.ask(`$JS.API.CONSUMER.MSG.NEXT.${streamOf('other')}.${(await other.info()).name}`),
      /409 .* is damaged/,
    )
    raw.socket.destroy()
  },
)

test.serial('the port has the certificate of the API, and the example reads with the entries of a Secret', async t => {
  const folder = await tempFolder(t)
  const [api, clients] = [await issue(folder, 'api'), await issue(folder, 'clients')]
  const https = [`--https-cert=${api.certificate}`, `--https-key=${api.key}`, `--https-port=${await freePorts(1)}`]
  const site = await startSite(t, https)
  await streamedTable(site.shop, 'orders')
  await write(site.shop, 'orders', ['first'])
  const { user, pass } = loginOf('shop')
  const secret = { NATS_URL: `tls://localhost:${site.port}`, NATS_USER: user, NATS_PASSWORD: pass }
  const env = { ...process.env, ...secret, NATS_CA: api.ca, AWS_ACCOUNT_ID: SHOP }
  const example = launch([process.execPath, EXAMPLE], { env })
  t.teardown(() => example.kill())
  await example.prints(/INSERT {"pk":{"S":"first"}}/)

  const plain = await RawClient.open(site.port)
  plain.socket.write(`CONNECT ${JSON.stringify({ user, pass })}\r\nPING\r\n`)
  await plain.closed
  t.notRegex(plain.text, /PONG/)

  await site.tavola.kill()
  await site.start([...https, `--https-client-ca=${clients.ca}`])
  const tls = (own?: typeof api) => ({ tls: { caFile: api.ca, certFile: own?.certificate, keyFile: own?.key } })
  for (const refused of [tls(), tls(api)]) await t.throwsAsync(site.as('shop', refused))
  t.truthy(await (await site.as('shop', tls(clients))).manager.streams.info(ORDERS))
})

test.serial('without authentication, any client reads the default account', async t => {
  const site = await startSite(t, ['--auth=open'])
  await streamedTable(site.shop, 'orders')
  await write(site.shop, 'orders', ['first'])
  const { consumer } = await site.open({})
  t.is(keyIn((await (await consumer(streamOf('orders', '123456789012'))).next())!), 'first')
  const metrics = await scrape(site.tavola.endpoint)
  t.is(metrics.value('tavola_changes_port_delivered_total', { account: '123456789012' }), 1)
})
