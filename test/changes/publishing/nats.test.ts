/** Publishing and triggers on real NATS servers. */

import { setTimeout as sleep } from 'node:timers/promises'
import { jetstreamManager } from '@nats-io/jetstream'
import test, { type ExecutionContext } from 'ava'
import { binariesHere } from '../../../scripts/cluster/binaries.ts'
import { NatsCluster } from '../../../scripts/cluster/nats.ts'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { scrape } from '../../../scripts/harness/metrics.ts'
import { until, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import type { StreamRecord } from '../../../server/cluster/state/tables/table-streams.ts'
import { NatsLink } from '../../../server/ports/nats/link.ts'
import { ChannelCleanup, EXPIRY_DELAY_MS } from '../../../server/services/streams/publish/channel-cleanup.ts'
import { NatsBus } from '../../../server/services/streams/publish/nats/bus.ts'
import { channelOf } from '../../../server/services/streams/publish/subjects.ts'
import { BANK, keyOf, SHOP, tableOf, writeCredentials } from '../../api/access.ts'
import { create, makeTable, startOwnApi } from '../../api/api.ts'
import { type Event, Mappings, numbersOf } from '../../api/mappings.ts'
import { shardsOf, streamsClient, withStream } from '../../api/streams.ts'
import { clientOf, RETRYING } from '../../helpers/clients.ts'
import { startNats } from '../../helpers/cluster.ts'
import { makeCluster } from '../../helpers/in-process-cluster.ts'
import { NatsReader, type StoredMessage } from '../../helpers/nats-reader.ts'
import { Receiver } from '../../helpers/receiver.ts'
import { tempFolder } from '../../helpers/temp.ts'

const PATIENCE_MS = 120_000
const ACCOUNT = '123456789012'

type Change = { dynamodb: { Keys: { pk: { S: string } }; NewImage: { n: { N: string } } } }

let nats: Awaited<ReturnType<typeof startNats>>
let reader: NatsReader

test.before(async t => {
  t.timeout(PATIENCE_MS)
  nats = await startNats()
  reader = await NatsReader.connect(nats.urls)
})

test.after.always(async () => {
  await reader?.close()
  await nats?.remove()
})

/** Starts a node that uses NATS for changes and triggers. */
async function start(t: ExecutionContext, prefix: string, more: object = {}) {
  const publish = { servers: nats.urls, prefix, replicas: 1, retentionHours: 24, limitHours: 48 }
  const options = { inMemory: true, partitions: 1, publish, triggerNats: { servers: nats.urls, prefix } }
  const api = await startOwnApi(t, { ...options, triggerHosts: ['127.0.0.1'], ...more })
  const mappings = new Mappings(api.node.endpoint)
  t.teardown(() => mappings.lambda.destroy())
  const table = await makeTable(api.db, { key: 'pk:S', more: withStream() })
  const EventSourceArn = (await api.db.describeTable({ TableName: table })).Table!.LatestStreamArn!
  return { ...api, mappings, table, EventSourceArn }
}

test('batches beyond the limits of NATS are split, and a single oversized record fails like any other', async t => {
  t.timeout(PATIENCE_MS)
  const place = { binary: binariesHere().nats, folder: await tempFolder(t), port: await freePorts(3) }
  const small = new NatsCluster({ ...place, servers: 1, maxPayloadMb: 1 })
  t.teardown(() => small.stop('SIGKILL'))
  await small.start()
  const client = await NatsReader.connect(small.urls)
  t.teardown(() => client.close())
  const { streams } = await jetstreamManager(client.nats)
  for (const name of ['events', 'failures'])
    await streams.add({ name, subjects: [name], allow_direct: true, max_msg_size: 350_000 })
  const options = { publish: undefined, triggerNats: { servers: small.urls, prefix: 'small' } }
  const { docs, mappings, table, EventSourceArn } = await start(t, 'small', options)
  for (let n = 0; n < 10; n++)
    await docs.put({ TableName: table, Item: { pk: `k${n}`, n, text: 'x'.repeat(n === 4 ? 390_000 : 150_000) } })
  const DestinationConfig = { OnFailure: { Destination: 'nats:failures' } }
  await mappings.make(t, { EventSourceArn, FunctionName: 'nats:events', MaximumRetryAttempts: 0, DestinationConfig })
  const delivered = async () => (await client.all('events')).flatMap(({ text }) => numbersOf(JSON.parse(text)))
  await until(async () => (await delivered()).includes(9))
  t.deepEqual(await delivered(), [0, 1, 2, 3, 5, 6, 7, 8, 9])
  const failures = (await client.all('failures')).map(({ text }) => JSON.parse(text))
  t.is(failures.length, 1)
  t.like(failures[0], { responseContext: { statusCode: 413 }, DDBStreamBatchInfo: { batchSize: 1 } })
})

test('equal table names in two accounts have their own placements and subjects', async t => {
  t.timeout(PATIENCE_MS)
  const world = makeCluster()
  t.teardown(world.close)
  const publish = { servers: nats.urls, prefix: 'teams', replicas: 1, retentionHours: 24, limitHours: 48 }
  const keys = { [SHOP]: { account: SHOP }, [BANK]: { account: BANK } }
  const { endpoint } = await world.server({ credentials: await writeCredentials(await tempFolder(t), keys) })
  for (const account of [SHOP, BANK]) {
    const storage = await world.storage(`node-${account}`, { pool: account, publish })
    const placement = { key: `placements/${account}:orders`, value: JSON.stringify({ pool: account }) }
    await world.metadata.commit({ guards: [], puts: [placement] })
    const db = clientOf(endpoint, { credentials: keyOf(account), ...RETRYING })
    t.teardown(() => db.destroy())
    await create(db, tableOf('orders', withStream()))
    await db.putItem({ TableName: 'orders', Item: { pk: { S: account } } })
    const labels = { table: 'orders', account }
    await until(async () => (await scrape(storage.endpoint)).value('tavola_published_changes_total', labels) === 1)
    const changes = await reader.all(`teams-changes-${account}-orders`)
    t.deepEqual(
      changes.map(({ text }) => (JSON.parse(text) as Change).dynamodb.Keys.pk.S),
      [account],
    )
  }
})

test('tables with the longest names publish to streams of their own', async t => {
  t.timeout(PATIENCE_MS)
  const bus = new NatsBus(new NatsLink({ servers: nats.urls }, systemClock), { replicas: 1 })
  t.teardown(() => bus.close())
  const tables = ['a'.repeat(227), 'a'.repeat(228), 'a'.repeat(255), '.'.repeat(255)]
  const channels = tables.map(table => channelOf('longer', { name: table }, 'shard'))
  t.is(channels[0]!.stream, `longer-changes-${ACCOUNT}-${tables[0]}`)
  for (const channel of channels) {
    await until(() =>
      bus.last(channel).then(
        () => true,
        () => false,
      ),
    )
    const messages = ['1', '2'].map(id => ({ id, headers: {}, text: '{}' }))
    // The server of this connection may not know the new stream's subject yet. Nothing has been stored then.
    const retries = ({ message }: Error) => message.startsWith('no responders')
    t.is(await waitForSuccess('the stream takes messages', () => bus.append(channel, messages, 0), { retries }), 2)
  }
})

test('through a split each change is published once, and reaches a function, in the order of its item', async t => {
  t.timeout(PATIENCE_MS)
  const growth = { splitBytes: 12_000, growthMs: 100 }
  const { db, docs, node, mappings, table, EventSourceArn } = await start(t, 'growth', growth)
  const receiver = await Receiver.start(() => ({ waitMs: 5 }))
  t.teardown(() => receiver.close())
  await mappings.make(t, { EventSourceArn, FunctionName: `${receiver.url}/f`, BatchSize: 10 })
  const streams = streamsClient(node.endpoint)
  t.teardown(() => streams.destroy())
  const keys = Array.from({ length: 20 }, (_, i) => `key ${i}`)
  let n = 0
  /** Rewrites all items repeatedly while the table has the given number of partitions. */
  const writeWhile = async (bytes: number, goesOn: (partitions: number) => boolean) => {
    do {
      n += 1
      const text = 'x'.repeat(bytes)
      await Promise.all(keys.map(pk => docs.put({ TableName: table, Item: { pk, n, text } })))
      await sleep(20)
    } while (goesOn((await openShards()).length))
  }
  const openShards = async () =>
    (await shardsOf(streams, EventSourceArn)).filter(
      ({ SequenceNumberRange }) => SequenceNumberRange!.EndingSequenceNumber === undefined,
    )
  await writeWhile(10, () => n < 3)
  await writeWhile(1000, partitions => partitions < 2)
  const last = n + 3
  await writeWhile(1000, () => n < last)
  const shards = await shardsOf(streams, EventSourceArn)
  t.true(shards.length >= 3, 'the first shard and its children')
  const count = n * keys.length
  const name = `growth-changes-${ACCOUNT}-${table}`
  const messages = await published(name, count)
  t.is(messages.length, count)
  t.is(new Set(messages.map(({ id }) => id)).size, count)
  const names = new Set(shards.map(({ ShardId }) => ShardId!))
  const used = new Set(messages.map(({ subject }) => subject.split('.').at(-1)!))
  t.true(used.size >= 3 && used.isSubsetOf(names), [...used].join())
  const all = Array.from({ length: n }, (_, i) => i + 1)
  const changes = messages.map(({ text }) => JSON.parse(text) as Change)
  for (const [pk, numbers] of byKey(changes)) t.deepEqual(numbers, all, `${pk} on NATS`)
  const told = () => receiver.bodies<Event>().flatMap(({ Records }) => Records as unknown as Change[])
  await until(() => told().length >= count)
  for (const [pk, numbers] of byKey(told())) t.deepEqual(numbers, all, `${pk} told to the function`)
  t.is((await db.describeTable({ TableName: table })).Table!.TableStatus, 'ACTIVE')
})

test('a NATS service is called, and its permanent failures reach the failure subject', async t => {
  t.timeout(PATIENCE_MS)
  const { docs, mappings, table, EventSourceArn } = await start(t, 'targets')
  const put = (n: number) => docs.put({ TableName: table, Item: { pk: 'a', n } })
  for (let n = 1; n <= 3; n++) await put(n)
  const id = await mappings.make(t, {
    ...{ EventSourceArn, FunctionName: 'nats:shop.orders', BatchSize: 3, MaximumRetryAttempts: 1 },
    ...{ DestinationConfig: { OnFailure: { Destination: 'nats:failed.orders' } } },
    FunctionResponseTypes: ['ReportBatchItemFailures'],
  })
  // Nobody listens yet: that costs no retry.
  await until(async () => /^PROBLEM/.test((await mappings.show(id)).LastProcessingResult!))
  const asked: number[][] = []
  const ids: string[] = []
  const service = reader.nats.subscribe('shop.orders', {
    callback: (_, message) => {
      const event = message.json<Event>()
      asked.push(numbersOf(event))
      ids.push(message.headers!.get('Tavola-Id'))
      const bad = event.Records.filter(({ dynamodb }) => dynamodb.NewImage!.n!.N === '5')
      message.respond(
        JSON.stringify({ batchItemFailures: bad.map(r => ({ itemIdentifier: r.dynamodb.SequenceNumber })) }),
      )
    },
  })
  t.teardown(() => service.unsubscribe())
  await until(() => asked.length === 1)
  t.deepEqual(asked, [[1, 2, 3]])
  // The shard waits while the failure destination has no subscriber.
  await put(5)
  await until(() => asked.length === 3)
  await put(6)
  await sleep(700)
  t.deepEqual(asked.slice(1), [[5], [5]])
  t.is(ids[1], ids[2], 'the same batch has the same id')
  const manager = await jetstreamManager(reader.nats)
  await manager.streams.add({ name: 'failed', subjects: ['failed.>'], allow_direct: true })
  await until(() => asked.length === 4)
  t.deepEqual(asked[3], [6])
  const [dead, ...more] = await reader.all('failed')
  t.deepEqual(more, [])
  const told = JSON.parse(dead!.text)
  t.is(told.requestContext.condition, 'RetryAttemptsExhausted')
  t.is(told.requestContext.approximateInvokeCount, 2)
  t.like(told.DDBStreamBatchInfo, { batchSize: 1, streamArn: EventSourceArn })
  t.false(dead!.text.includes('NewImage'))
})

test('a JetStream stream is a target, too: it keeps each batch', async t => {
  t.timeout(PATIENCE_MS)
  const { docs, mappings, table, EventSourceArn } = await start(t, 'keeping')
  const manager = await jetstreamManager(reader.nats)
  await manager.streams.add({ name: 'kept-orders', subjects: ['kept.orders'], num_replicas: 3, allow_direct: true })
  await mappings.make(t, { EventSourceArn, FunctionName: 'nats:kept.orders', BatchSize: 1 })
  for (let n = 1; n <= 5; n++) await docs.put({ TableName: table, Item: { pk: 'a', n } })
  const kept = async () => (await reader.all('kept-orders')).map(({ text }) => numbersOf(JSON.parse(text) as Event))
  await until(async () => (await kept()).length === 5)
  t.deepEqual(await kept(), [[1], [2], [3], [4], [5]])
})

test('a foreign message does not block publishing', async t => {
  t.timeout(PATIENCE_MS)
  const { docs, table } = await start(t, 'shared')
  const name = `shared-changes-${ACCOUNT}-${table}`
  const put = (n: number) => docs.put({ TableName: table, Item: { pk: 'a', n } })
  await put(1)
  const [first] = await published(name, 1)
  await reader.nats.request(first!.subject, 'hello')
  await put(2)
  const texts = (await published(name, 3)).map(({ text }) => text)
  t.is(texts[1], 'hello')
  t.deepEqual(
    [texts[0]!, texts[2]!].map(text => (JSON.parse(text) as Change).dynamodb.NewImage.n.N),
    ['1', '2'],
  )
})

test('only the empty stream of a deleted table is removed', async t => {
  t.timeout(PATIENCE_MS)
  const bus = new NatsBus(new NatsLink({ servers: nats.urls }, systemClock), { replicas: 1 })
  t.teardown(() => bus.close())
  const publish = async (table: string) => {
    const channel = channelOf('old', { name: table }, 'shard')
    await bus.last(channel)
    const append = () => bus.append(channel, [{ id: `${table}-1`, headers: {}, text: '{}' }], 0)
    // A new stream may not be known to every server yet.
    await until(() =>
      append().then(
        () => true,
        () => false,
      ),
    )
  }
  const there = async () => (await reader.streams()).filter(name => name.startsWith('old-')).sort()
  let tables = ['lives', 'goes.soon']
  const streams = { list: () => tables.map(name => ({ table: { name } }) as StreamRecord) }
  const deps = { bus, streams, publishesTo: () => false, prefix: 'old', maxBytes: Number.POSITIVE_INFINITY }
  const clock = { ...systemClock, now: () => Date.now() + 2 * EXPIRY_DELAY_MS }
  const clearing = new ChannelCleanup({ ...deps, retentionMs: 0, clock, logger: silent })
  for (const table of tables) await publish(table)
  const manager = await jetstreamManager(reader.nats)
  await manager.streams.add({ name: 'old-others', subjects: ['others.>'] })
  const [lives, goes] = ['lives', 'goes%2Esoon'].map(name => `old-changes-${ACCOUNT}-${name}`)
  tables = ['lives']
  // What can still be read stays.
  await new ChannelCleanup({ ...deps, retentionMs: 60_000, clock, logger: silent }).clear()
  t.is((await manager.streams.info(goes!)).state.messages, 1)
  await clearing.clear()
  t.deepEqual(await there(), [goes, lives, 'old-others'])
  await clearing.clear()
  t.deepEqual(await there(), [lives, 'old-others'])
  // Another node has already removed the stream.
  await t.notThrowsAsync(bus.remove(goes!))
  // A table of that name comes again.
  await publish('goes.soon')
  t.deepEqual(await there(), [goes, lives, 'old-others'])
})

test('the size limit trims the oldest changes, which are not published again', async t => {
  t.timeout(PATIENCE_MS)
  const { docs, table, db } = await start(t, 'much')
  const other = await makeTable(db, { key: 'pk:S', more: withStream() })
  const text = 'x'.repeat(1000)
  for (let n = 1; n <= 100; n++) await docs.put({ TableName: table, Item: { pk: 'a', n, text } })
  await docs.put({ TableName: other, Item: { pk: 'a', n: 1 } })
  const [large, small] = [table, other].map(name => `much-changes-${ACCOUNT}-${name}`)
  await published(large!, 100)
  await published(small!, 1)
  const bus = new NatsBus(new NatsLink({ servers: nats.urls }, systemClock), { replicas: 1 })
  t.teardown(() => bus.close())
  const streams = { list: () => [table, other].map(name => ({ table: { name } }) as StreamRecord) }
  const ports = { bus, streams, prefix: 'much', clock: systemClock, logger: silent }
  const clearing = new ChannelCleanup({ ...ports, publishesTo: () => false, maxBytes: 50_000, retentionMs: 86_400_000 })
  await clearing.clear()
  const numbers = async () =>
    (await reader.all(large!)).map(({ text }) => Number((JSON.parse(text) as Change).dynamodb.NewImage.n.N))
  const left = await numbers()
  t.true(left.length > 10 && left.length < 50, String(left.length))
  t.is(left.at(-1), 100)
  t.is((await reader.all(small!)).length, 1)
  const [first] = await reader.all(large!)
  t.true((await bus.since(large!))! >= first!.time)
  t.is(await bus.since(small!), undefined)
  await docs.put({ TableName: table, Item: { pk: 'a', n: 101 } })
  await until(async () => (await numbers()).at(-1) === 101)
  t.deepEqual(await numbers(), [...left, 101])
})

/** Resolves with all messages once there are so many. */
async function published(stream: string, count: number): Promise<StoredMessage[]> {
  let messages: StoredMessage[] = []
  await until(async () => {
    messages = await reader.all(stream).catch(() => [])
    await sleep(100)
    return messages.length >= count
  })
  return messages
}

function byKey(changes: Change[]): Map<string, number[]> {
  const numbers = new Map<string, number[]>()
  for (const { dynamodb } of changes) {
    const key = dynamodb.Keys.pk.S
    numbers.set(key, [...(numbers.get(key) ?? []), Number(dynamodb.NewImage.n.N)])
  }
  return numbers
}
