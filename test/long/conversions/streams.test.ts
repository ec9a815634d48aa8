/**
 * A released version, which is taken from the git history, splits and merges a table with a stream. Its consumers,
 * its trigger and its publishing then continue with this version.
 */
import { pathToFileURL } from 'node:url'
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { ofCommit } from '../../../scripts/harness/builds.ts'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import { type NodeOptions, startNode } from '../../../server/main/embedded.ts'
import { type Event, Mappings } from '../../api/mappings.ts'
import { streamsClient, withStream } from '../../api/streams.ts'
import { clientOf, RETRYING } from '../../helpers/clients.ts'
import { startNats } from '../../helpers/cluster.ts'
import { NatsReader } from '../../helpers/nats-reader.ts'
import { Receiver } from '../../helpers/receiver.ts'
import { type Ask, listShards, StreamConsumer, timeOf } from '../../helpers/stream-consumer.ts'
import { tempFolder } from '../../helpers/temp.ts'

/** The last release that merged tables with a stream. */
const COMMIT = 'b98f5b0'
const TableName = 'orders'
const ITEMS = 24
const SPLIT_BYTES = 20_000

const released = await ofCommit(COMMIT)
test.after.always(() => released.remove())

async function start(t: ExecutionContext, begin: typeof startNode, options: Pick<NodeOptions, 'dataDir' | 'publish'>) {
  const growth = { partitions: 1, splitBytes: SPLIT_BYTES, splitRate: 0, growthMs: 100, idleMs: 0 }
  const place = { host: '127.0.0.1', port: 0, region: 'us-east-1', logger: silent, triggerHosts: ['127.0.0.1'] }
  const node = await begin({ ...place, ...growth, ...options })
  const db = clientOf(node.endpoint, RETRYING)
  const streams = streamsClient(node.endpoint)
  const ask: Ask = (operation, input) => {
    const method = (operation[0]!.toLowerCase() + operation.slice(1)) as 'listStreams'
    return streams[method](input)
  }
  let closing: Promise<void> | undefined
  const close = () => (closing ??= node.close())
  t.teardown(close)
  return { db, ask, mappings: new Mappings(node.endpoint), close }
}

/** Rewrites all items in one request. Each round gives them other contents. */
async function write(db: DynamoDB, round: number, bytes: number): Promise<void> {
  const puts = Array.from({ length: ITEMS }, (_, i) => ({
    PutRequest: { Item: { pk: { S: `item ${i}` }, n: { N: `${round}` }, text: { S: 'x'.repeat(bytes) } } },
  }))
  await db.batchWriteItem({ RequestItems: { [TableName]: puts } })
}

async function upgrade(t: ExecutionContext, publish?: NodeOptions['publish']): Promise<string[]> {
  const options = { dataDir: await tempFolder(t), publish }
  const receiver = await Receiver.start()
  t.teardown(() => receiver.close())
  const triggered = () => receiver.bodies<Event>().flatMap(({ Records }) => Records.map(({ eventID }) => eventID))
  const earlier = await import(new URL('../server/process/embedded.ts', pathToFileURL(released.main)).href)
  let server = await start(t, earlier.startNode, options)
  const { TableDescription } = await server.db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    ...withStream(),
  })
  await until(async () => (await server.db.describeTable({ TableName })).Table!.TableStatus === 'ACTIVE')
  const StreamArn = TableDescription!.LatestStreamArn!
  await server.mappings.make(t, { EventSourceArn: StreamArn, FunctionName: receiver.url })
  const list = async () => (await listShards(server.ask, { StreamArn })).shards
  const open = async () => (await list()).filter(shard => !shard.SequenceNumberRange.EndingSequenceNumber)
  await write(server.db, 1, 1000)
  await until(async () => (await open()).length > 1)
  await write(server.db, 2, 1000)
  await write(server.db, 3, 1)
  // Each of the first shard's children takes part in one merge.
  await until(async () => {
    const shards = await list()
    const children = shards.filter(shard => shard.ParentShardId && shard.ParentShardId === rootOf(shards))
    return shards.length === 2 * children.length && (await open()).length === 1
  })
  await write(server.db, 4, 1)
  const stored = await list()
  const lagging = new StreamConsumer(StreamArn, { hasEarlierIds: true })
  // It has finished the first shard, and has begun the shards that were merged later.
  lagging.remember(stored.filter(({ ShardId }) => ShardId === rootOf(stored)))
  await lagging.poll(server.ask, 1000)
  lagging.remember(stored)
  await lagging.poll(server.ask, 2)
  await until(() => triggered().length >= 4 * ITEMS)
  await server.close()

  server = await start(t, startNode, options)
  const ids = (shards: { ShardId: string }[]) => shards.map(({ ShardId }) => ShardId).sort()
  t.deepEqual(ids(await list()), ids(stored))
  const upgradedAt = Date.now()
  await write(server.db, 5, 1000)
  await until(async () => (await open()).length > 1)
  t.true((await open()).every(({ ShardId }) => timeOf(ShardId) >= upgradedAt))
  await write(server.db, 6, 1000)

  const fresh = new StreamConsumer(StreamArn, { hasEarlierIds: true, pageSize: 2 })
  for (const consumer of [fresh, lagging]) {
    await consumer.catchUp(server.ask, 5)
    await consumer.checkClosedShards(server.ask)
    consumer.checkOrder()
  }
  const events = fresh.records.map(({ eventID }) => eventID).sort()
  t.is(new Set(events).size, 6 * ITEMS)
  t.deepEqual(lagging.records.map(({ eventID }) => eventID).sort(), events)
  await until(() => new Set(triggered()).size === events.length)
  t.deepEqual(triggered().sort(), events)
  return events
}

function rootOf(shards: { ShardId: string; ParentShardId?: string }[]): string {
  return shards.find(({ ParentShardId }) => ParentShardId === undefined)!.ShardId
}

test.serial('consumers and triggers continue in order after an upgrade, without loss or repetition', async t => {
  await upgrade(t)
})

test.serial('publishing continues after an upgrade, without loss or repetition', async t => {
  const nats = await startNats()
  t.teardown(() => nats.remove())
  const reader = await NatsReader.connect(nats.urls)
  t.teardown(() => reader.close())
  const publish = { servers: nats.urls, prefix: 'tavola', replicas: 1, retentionHours: 24, limitHours: 48 }
  const events = await upgrade(t, publish)
  const published = async () => (await reader.all(`tavola-changes-123456789012-${TableName}`)).map(({ id }) => id)
  await until(async () => new Set(await published()).size === events.length)
  t.deepEqual((await published()).sort(), events)
})
