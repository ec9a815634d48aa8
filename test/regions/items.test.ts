/** The items of a global table converge. */
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams'
import test, { type ExecutionContext } from 'ava'
import { scrape } from '../../scripts/harness/metrics.ts'
import { eventually } from '../../scripts/harness/wait.ts'
import { fill, makeTable, type Plain, type TableSpec } from '../api/api.ts'
import { clientConfig, RETRYING } from '../helpers/clients.ts'
import { tempFolder } from '../helpers/temp.ts'
import {
  itemsOf,
  type Region,
  type RegionsOptions,
  removeByForce,
  replicate,
  settled,
  startRegions,
  statusOf,
} from './regions.ts'

async function globalTable(t: ExecutionContext, count: number, options?: RegionsOptions, spec?: Partial<TableSpec>) {
  const world = await startRegions(count, options)
  t.teardown(world.close)
  const TableName = await makeTable(world.regions[0]!.db, { key: 'pk:S', ...spec })
  const converged = async (expected: Plain[], regions = world.regions, index?: string) => {
    for (const region of regions)
      t.deepEqual(await eventually(() => itemsOf(region, TableName, index), expected), expected, region.name)
  }
  const put = ({ docs }: Region, Item: Plain) => docs.put({ TableName, Item })
  const remove = ({ docs }: Region, pk: string) => docs.delete({ TableName, Key: { pk } })
  return { ...world, TableName, converged, put, remove }
}

/** Returns the event name and the identity of every record in the table's stream. */
async function recordsOf({ db, node, name }: Region, TableName: string): Promise<string[]> {
  const streams = new DynamoDBStreams(clientConfig(node.endpoint, { region: name, ...RETRYING }))
  const StreamArn = (await db.describeTable({ TableName })).Table!.LatestStreamArn
  const records: string[] = []
  for (const { ShardId } of (await streams.describeStream({ StreamArn })).StreamDescription!.Shards!) {
    const { ShardIterator } = await streams.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' })
    for (const { eventName, userIdentity } of (await streams.getRecords({ ShardIterator })).Records!)
      records.push(userIdentity ? `${eventName} by ${userIdentity.Type}` : eventName!)
  }
  streams.destroy()
  return records
}

test.serial('a new replica gets the items and indexes of a table, and all regions can write', async t => {
  const spec = { key: 'pk:S | sk:N', local: { near: { key: 'pk:S | n:N' } }, global: { far: { key: 'n:N' } } }
  const node = (name: string) => ({ partitions: name === 'us-east-1' ? 1 : 3 })
  const { regions, TableName, converged, put } = await globalTable(t, 3, { node }, spec)
  const items: Plain[] = Array.from({ length: 1200 }, (_, n) => ({ pk: `a${1000 + n}`, sk: n, n }))
  for (const item of items.slice(0, 8)) item.text = 'ü\u0000"'.repeat(45_000)
  await fill(regions[0]!.docs, TableName, items)
  await replicate(regions, TableName)
  for (const region of regions) t.deepEqual(await itemsOf(region, TableName), items)
  for (const [n, region] of regions.entries()) {
    items.push({ pk: `b${n}`, sk: 0.5, n, bytes: new Uint8Array([0, n]), set: new Set(['x']) })
    await put(region, items.at(-1)!)
  }
  for (const index of [undefined, 'near', 'far']) await converged(items, regions, index)
})

test.serial('the last writer wins, also with a write that changes nothing in its own region', async t => {
  const { regions, isolate, TableName, converged, put, remove } = await globalTable(t, 2)
  const [east, west] = regions as [Region, Region]
  await replicate(regions, TableName)
  const keys = ['deleted', 'equal', 'put', 'transaction', 'unchanged']
  for (const pk of keys) await put(east, { pk, v: 0 })
  await converged(keys.map(pk => ({ pk, v: 0 })))

  const reconnect = isolate(west)
  for (const pk of [...keys, 'missing']) await put(east, { pk, v: 1 })
  await remove(east, 'put')
  await sleep(2)
  await remove(west, 'deleted')
  await remove(west, 'missing')
  await put(west, { pk: 'equal', v: 0 })
  await put(west, { pk: 'put', v: 2 })
  const zero = { UpdateExpression: 'SET v = :v', ExpressionAttributeValues: { ':v': 0 } }
  await west.docs.update({ TableName, Key: { pk: 'unchanged' }, ...zero })
  await west.docs.transactWrite({ TransactItems: [{ Put: { TableName, Item: { pk: 'transaction', v: 2 } } }] })
  reconnect()
  await converged([
    { pk: 'equal', v: 0 },
    { pk: 'put', v: 2 },
    { pk: 'transaction', v: 2 },
    { pk: 'unchanged', v: 0 },
  ])
})

test.serial('replicated writes appear in streams and metrics, and only the deleting region shows TTL', async t => {
  const { regions, TableName, converged, put } = await globalTable(t, 2, { node: () => ({ sweepMs: 50 }) })
  const [east, west] = regions as [Region, Region]
  await east.db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } })
  await replicate(regions, TableName)
  for (const v of [1, 1, 2]) {
    await put(east, { pk: 'a', v })
    await converged([{ pk: 'a', v }])
  }
  await put(east, { pk: 'a', ttl: Math.floor(Date.now() / 1000) + 1 })
  await converged([])
  t.deepEqual(await recordsOf(east, TableName), ['INSERT', 'MODIFY', 'MODIFY', 'REMOVE by Service'])
  t.deepEqual(await recordsOf(west, TableName), ['INSERT', 'MODIFY', 'MODIFY', 'REMOVE'])
  const { samples } = await scrape(west.node.endpoint)
  const metric = (name: string) =>
    samples.find(sample => sample.name === name && sample.labels.table === TableName)?.value
  t.true(metric('tavola_replicated_write_units_total')! >= 4)
  t.is(metric('tavola_replication_backlog'), 0)
})

test.serial('an extension of an item beats its expiry in another region', async t => {
  const { regions, isolate, TableName, converged, put } = await globalTable(t, 2, { node: () => ({ sweepMs: 50 }) })
  const [east, west] = regions as [Region, Region]
  await east.db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } })
  await replicate(regions, TableName)
  const ttl = Math.floor(Date.now() / 1000) + 2
  await put(east, { pk: 'a', ttl })
  await converged([{ pk: 'a', ttl }])
  const reconnect = isolate(west)
  await put(west, { pk: 'a', ttl: ttl + 3600 })
  await converged([], [east])
  reconnect()
  await converged([{ pk: 'a', ttl: ttl + 3600 }])
})

test.serial('regions with different keys share hidden partition keys and vector indexes', async t => {
  const folder = await tempFolder(t)
  for (const name of ['us-east-1', 'eu-west-1']) await writeFile(join(folder, name), randomBytes(32).toString('base64'))
  const index = { IndexName: 'near', VectorAttribute: { AttributeName: 'v' }, Dimensions: 2 }
  const more = {
    VectorIndexes: [
      { ...index, DistanceFunction: 'EUCLIDEAN' as const, Projection: { ProjectionType: 'ALL' as const } },
    ],
  }
  const node = (name: string) => ({ encryptionKeyFile: join(folder, name) })
  const { regions, TableName, converged, put, remove } = await globalTable(t, 2, { node }, { more })
  const [east, west] = regions as [Region, Region]
  for (const pk of ['a', 'b']) await put(east, { pk, v: [1, 0] })
  await replicate(regions, TableName)
  await remove(west, 'a')
  await put(east, { pk: 'c', v: [0, 1] })
  await converged([
    { pk: 'b', v: [1, 0] },
    { pk: 'c', v: [0, 1] },
  ])
  const search = { TableName, IndexName: 'near', SearchVector: [{ N: '0' }, { N: '1' }], TopK: 3 }
  const found = async () => (await west.db.searchVectors(search)).SearchResults!.map(({ Item }) => Item!.pk!.S)
  t.deepEqual(await eventually(found, ['c', 'b']), ['c', 'b'])
})

test.serial('a region that was away for longer than the outbox lasts copies anew, without deleted items', async t => {
  const timing = { outboxMs: 1, collectMs: 20, windowMs: 2000 }
  const { regions, isolate, TableName, converged, put, remove } = await globalTable(t, 2, { timing })
  const [east, west] = regions as [Region, Region]
  await replicate(regions, TableName)
  await put(west, { pk: 'old' })
  await converged([{ pk: 'old' }])
  const reconnect = isolate(west)
  await put(east, { pk: 'a' })
  await remove(east, 'old')
  for (const pk of ['b', 'c']) await put(east, { pk })
  await put(west, { pk: 'd' })
  await sleep(200)
  reconnect()
  await converged(['a', 'b', 'c', 'd'].map(pk => ({ pk })))
})

test.serial('a region that is away beyond the limit leaves the group, and keeps its items', async t => {
  const { regions, isolate, TableName, converged, put, remove } = await globalTable(t, 3, {
    timing: { awayMs: 3000, timeoutMs: 2000 },
  })
  const [east, west, south] = regions as [Region, Region, Region]
  await replicate(regions, TableName)
  await put(east, { pk: 'old' })
  await converged([{ pk: 'old' }])
  const reconnect = isolate(south)
  await remove(east, 'old')
  await put(south, { pk: 'own' })
  await settled([east, west], TableName)
  t.is(await eventually(() => statusOf(south.db, TableName), 'ACTIVE'), 'ACTIVE')
  reconnect()
  await put(west, { pk: 'new' })
  await converged([{ pk: 'new' }], [east, west])
  await converged([{ pk: 'old' }, { pk: 'own' }], [south])
})

test.serial('a replica that is removed by force learns of it, and can be added again', async t => {
  const { regions, isolate, TableName, converged, put } = await globalTable(t, 2)
  const [east, west] = regions as [Region, Region]
  await replicate(regions, TableName)
  const reconnect = isolate(east)
  t.is(await removeByForce(west, TableName, east.name), 'done')
  t.is(await statusOf(west.db, TableName), 'ACTIVE')
  await put(east, { pk: 'lost' })
  await put(west, { pk: 'kept' })
  reconnect()
  await settled([east], TableName)
  await converged([{ pk: 'lost' }], [east])
  await east.db.deleteTable({ TableName })
  await eventually(() => statusOf(east.db, TableName), 'missing')
  await replicate([west, east], TableName)
  await converged([{ pk: 'kept' }])
})
