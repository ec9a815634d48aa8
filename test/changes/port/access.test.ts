/** IAM decides what a client of the port reads, and nothing else on NATS can be reached (INV-S10). */
import { AckPolicy } from '@nats-io/jetstream'
import test from 'ava'
import { eventually, until, untilSuccess } from '../../../scripts/harness/wait.ts'
import { RawClient } from './raw-client.ts'
import { allow, BANK, KEYS, keyIn, keyOf, loginOf, SHOP, startSite, streamedTable, streamOf, write } from './site.ts'

const ORDERS = streamOf('orders')
const streamsOf = (table: string) => `arn:aws:dynamodb:us-east-1:${SHOP}:table/${table}/stream/*`
/** The port promises five seconds. The credentials file takes up to one of them. */
const REVOKED_WITHIN_MS = 5000

test.serial('a login needs the password, a valid key and a permitted address', async t => {
  const site = await startSite(t)
  await site.setKeys([...KEYS, keyOf('far', SHOP, { sourceNetworks: ['192.0.2.0/24'] }), keyOf('near', SHOP)])
  await untilSuccess(() => site.as('near'))
  const logins = [{}, { user: 'shop', pass: 'secret of shop' }, { ...loginOf('bank'), user: 'shop' }, loginOf('nobody')]
  for (const login of logins) await t.throwsAsync(site.open(login), { message: /Authorization Violation/ })
  t.regex((await RawClient.open(site.port, 'far')).text, /not authorized to send requests from the address 127.0.0.1/)
  const early = await RawClient.open(site.port)
  early.publish('$JS.API.STREAM.NAMES', '', 'inbox')
  await early.closed
  t.regex(early.text, /Authorization Violation/)
  const entry = await until(async () => (await site.audit()).find(({ accessKeyId }) => accessKeyId === 'far'))
  t.like(entry, { operation: 'NatsConnect', result: 'unauthenticated', reason: 'AccessDeniedException' })
})

test.serial('a narrowed policy or a removed key ends a waiting consumer, and says why', async t => {
  const site = await startSite(t)
  await streamedTable(site.shop, 'orders', { Tags: [{ Key: 'team', Value: 'sales' }] })
  await streamedTable(site.shop, 'salaries')
  const sales = {
    Condition: { StringEquals: { 'aws:ResourceTag/team': 'sales' }, IpAddress: { 'aws:SourceIp': '127.0.0.0/8' } },
  }
  await site.setKeys([...KEYS, keyOf('reader', SHOP, { policy: allow('*', sales) })])
  const { consumer, manager, connection } = await untilSuccess(() => site.as('reader'))
  t.deepEqual(await Array.fromAsync(manager.streams.names()), [ORDERS])
  const denial =
    /user\/reader is not authorized to perform: dynamodb:GetRecords on resource: \S+table\/(salaries|orders)\/stream/i
  await t.throwsAsync(consumer(streamOf('salaries')), { message: denial })
  const keys: string[] = []
  const reading = (async () => {
    for await (const message of await (await consumer(ORDERS)).consume()) keys.push(keyIn(message))
  })()
  await write(site.shop, 'orders', ['allowed'])
  await until(() => keys.length === 1)

  let changedAt = performance.now()
  await site.setKeys([...KEYS, keyOf('reader', SHOP, { policy: allow(streamsOf('salaries')) })])
  await t.throwsAsync(reading, { message: denial })
  t.true(performance.now() - changedAt < REVOKED_WITHIN_MS)
  t.truthy(await consumer(streamOf('salaries')))
  changedAt = performance.now()
  await site.setKeys(KEYS)
  t.regex(String(await connection.closed()), /Authorization Violation/)
  t.true(performance.now() - changedAt < REVOKED_WITHIN_MS)
  const results = async () => (await site.audit()).map(({ operation, result }) => `${operation} ${result}`)
  await until(async () => (await results()).at(-1) === 'NatsConnect unauthenticated')
  for (const entry of ['NatsCreateConsumer denied', 'NatsCreateConsumer allowed', 'NatsPull denied'])
    t.true((await results()).includes(entry), entry)
})

test.serial('the permission for a new table does not open the changes of its predecessor', async t => {
  const site = await startSite(t)
  await streamedTable(site.shop, 'orders')
  await write(site.shop, 'orders', ['of the predecessor'])
  const direct = await site.direct()
  await eventually(async () => (await direct.manager.streams.info(ORDERS).catch(() => undefined))?.state.messages, 1)
  await site.shop.deleteTable({ TableName: 'orders' })
  const arn = await untilSuccess(() => streamedTable(site.shop, 'orders'))
  const lonely = await streamedTable(site.shop, 'lonely')
  await site.setKeys([...KEYS, keyOf('reader', SHOP, { policy: allow([arn, lonely]) })])
  const reader = await untilSuccess(() => site.as('reader'))
  await t.throwsAsync(reader.consumer(ORDERS), { message: /not authorized/ })
  t.is(keyIn((await (await (await site.as('shop')).consumer(ORDERS)).next())!), 'of the predecessor')

  // NATS can keep a change for longer than its stream is listed.
  const mine = await reader.consumer(streamOf('lonely'))
  const shard = `shardId-${String(Date.now() - 3 * 86_400_000).padStart(20, '0')}-0123456789abcdef`
  await direct.connection.request(`tavola.changes.${SHOP}.lonely.${shard}`, '{"old":true}')
  await t.throwsAsync(mine.next(), { message: /not authorized .*table\/lonely\/stream\/\*/ })
  t.deepEqual((await (await (await site.as('shop')).consumer(streamOf('lonely'), 'all')).next())!.json(), { old: true })
})

test.serial('no subject, reply subject, header or setting reaches another account, a log or the platform', async t => {
  const site = await startSite(t)
  await Promise.all([streamedTable(site.shop, 'orders'), streamedTable(site.bank, 'money')])
  await Promise.all([write(site.shop, 'orders', ['a', 'b', 'c', 'd', 'e', 'f']), write(site.bank, 'money', ['hidden'])])
  const [MONEY, LOG] = [streamOf('money', BANK), 'tavola-log']
  const { manager } = await site.direct()
  await manager.streams.add({ name: LOG, subjects: ['logs.>'] })
  await eventually(async () => (await manager.streams.info(MONEY).catch(() => undefined))?.state.messages, 1)
  const bank = await (await site.as('bank')).consumer(MONEY)
  const shop = await site.as('shop')
  await shop.consumer(ORDERS)
  await manager.consumers.add(ORDERS, { durable_name: 'platform', ack_policy: AckPolicy.Explicit })
  const raw = await RawClient.open(site.port, 'shop')
  t.teardown(() => raw.socket.destroy())

  for (const stream of [MONEY, LOG, '*', '>', `${ORDERS}%2E`.replace(SHOP, BANK)])
    for (const verb of [
      `STREAM.INFO.${stream}`,
      `CONSUMER.LIST.${stream}`,
      `CONSUMER.CREATE.${stream}.mine`,
      `CONSUMER.MSG.NEXT.${stream}.mine`,
    ])
      t.regex(await raw.ask(`$JS.API.${verb}`), /is not a change stream of the account 111111111111/)
  for (const verb of [
    'STREAM.DELETE',
    'STREAM.PURGE',
    'STREAM.UPDATE',
    'STREAM.MSG.GET',
    'STREAM.SNAPSHOT',
    'DIRECT.GET',
    'CONSUMER.CREATE',
  ])
    t.regex(await raw.ask(`$JS.API.${verb}.${ORDERS}`), /"code":403/)
  for (const field of ['deliver_subject', 'Deliver_Subject', 'sourcing', 'direct', 'sample_freq', '__proto__'])
    t.regex(await raw.ask(`$JS.API.CONSUMER.CREATE.${ORDERS}.x`, `{"config":{"${field}":"logs.1"}}`), /does not allow/)
  t.regex(await raw.ask(`$JS.API.CONSUMER.CREATE.${ORDERS}.x`, { stream_name: MONEY, config: {} }), /"code":400/)
  t.regex(await raw.ask(`$JS.API.CONSUMER.CREATE.${ORDERS}.x`, { config: { durable_name: 'platform' } }), /"code":400/)
  t.regex(await raw.ask(`$JS.API.CONSUMER.DELETE.${ORDERS}.platform`), /consumer not found/)
  t.regex(await raw.ask(`$JS.API.CONSUMER.MSG.NEXT.${ORDERS}.platform`), /503 Consumer Not Found/)
  t.like(JSON.parse(await raw.ask(`$JS.API.CONSUMER.NAMES.${ORDERS}`)), { total: 1, consumers: ['mine'] })
  t.like(JSON.parse(await raw.ask('$JS.API.STREAM.NAMES', { subject: '>' })), { total: 1, streams: [ORDERS] })

  const foreign = `tavola.changes.${BANK}.money.x`
  raw.socket.write(`SUB > 2\r\nSUB ${foreign} 3\r\nSUB _INBOX.> 4\r\nSUB logs.1 5\r\n`)
  for (const subject of ['logs.1', foreign]) {
    raw.publish(subject, 'forged')
    raw.publish(`$JS.API.CONSUMER.MSG.NEXT.${ORDERS}.mine`, '2', subject)
    raw.publish(`$JS.API.STREAM.INFO.${ORDERS}`, '', subject)
    raw.publish(`$JS.ACK.${ORDERS}.mine.1.1.1.1.1`, '+NXT', subject)
  }
  const head = 'NATS/1.0\r\nNats-Trace-Dest: logs.1\r\n\r\n'
  raw.socket.write(`HPUB $JS.API.STREAM.INFO.${ORDERS} inbox.x ${head.length} ${head.length}\r\n${head}\r\n`)
  const hidden = (await bank.next())!
  raw.publish(`$JS.ACK.${MONEY}.mine.1.1.1.1.0`, '+ACK')
  raw.publish(`$JS.ACK.${ORDERS}.mine.1.999999.1.1.0`, '+ACK')
  await Promise.all(
    [/MSG inbox.x/, /Subscription to ">"/, /no such message/, /\.orders\.shardId\S+ 5 /].map(text =>
      raw.receives(text),
    ),
  )
  await shop.manager.streams.info(ORDERS)

  t.is(keyIn(hidden), 'hidden')
  t.notRegex(raw.text, /hidden|MSG \S+ [234] /)
  const counts = [LOG, MONEY, ORDERS].map(async name => (await manager.streams.info(name)).state.messages)
  t.deepEqual(await Promise.all(counts), [0, 1, 6])
  t.is((await bank.info()).num_ack_pending, 1)
  t.like(await manager.consumers.info(ORDERS, 'platform'), { num_pending: 6 })
  t.true(
    await until(async () =>
      (await site.audit()).some(entry => entry.resource === 'logs.1' && entry.result === 'denied'),
    ),
  )
})
