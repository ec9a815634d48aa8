/** A process with a small heap survives large requests. */
import test from 'ava'
import { ask, askJson } from '../../bench/client.ts'
import { areActive } from '../../bench/table-status.ts'
import { batchOf, tableOf } from '../../bench/workload.ts'
import { spawnTavola } from '../../scripts/harness/process.ts'
import { until } from '../../scripts/harness/wait.ts'
import { MIB } from '../../server/gateway/http/limits.ts'
import { flood, peakMb } from '../helpers/flood.ts'

test.serial('400 large requests fit in limited memory, and small ones are answered meanwhile', async t => {
  const env = { NODE_OPTIONS: '--max-old-space-size=192' }
  const server = await spawnTavola(['--in-memory', '--processes', '1'], { env })
  t.teardown(async () => void (await server.kill()))
  const table = tableOf(1)
  // The padding is received and parsed but not stored, which keeps the test short.
  const batch = { ...batchOf(table, 0, 1), Padding: 'x'.repeat(2 * MIB) }
  const { outcomes, smallMs } = await flood(Number(new URL(server.endpoint).port), table, batch, 400)
  const { done = 0, ThrottlingException = 0, disconnected = 0 } = outcomes
  const peak = peakMb(server.pid) ?? 0
  t.log({ outcomes, peak, small: smallMs.length })
  t.is(done + ThrottlingException + disconnected, 400)
  t.true(done > 10 && smallMs.length > 3)
  t.true(peak < 700, `800 MiB of requests took ${peak} MiB`)
})

test.serial('an item with a million attributes is refused in limited memory', async t => {
  const env = { NODE_OPTIONS: '--max-old-space-size=128' }
  const server = await spawnTavola(['--in-memory', '--processes', '1'], { env })
  t.teardown(async () => void (await server.kill()))
  const attributes = Array.from({ length: 1_000_000 }, (_, i) => `"a${i}":{}`)
  const response = await fetch(server.endpoint, {
    method: 'POST',
    headers: { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.PutItem' },
    body: `{"TableName":"wide","Item":{${attributes}}}`,
  })
  t.like(await response.json(), { message: 'Item size has exceeded the maximum allowed size' })
})

test.serial('the widest transactions fit in half the heap of a default storage pod', async t => {
  const env = { NODE_OPTIONS: '--max-old-space-size=1024' }
  const server = await spawnTavola(['--in-memory', '--processes', '1'], { env })
  t.teardown(async () => void (await server.kill()))
  const port = Number(new URL(server.endpoint).port)
  const TableName = 'wide'
  await ask(port, 'CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    AttributeDefinitions: ['pk', 'g'].map(AttributeName => ({ AttributeName, AttributeType: 'S' })),
    GlobalSecondaryIndexes: Array.from({ length: 20 }, (_, i) => ({
      IndexName: `index${i}`,
      KeySchema: [{ AttributeName: 'g', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'INCLUDE', NonKeyAttributes: ['l'] },
    })),
  })
  await areActive(port, [TableName])
  // Empty strings make the longest JSON, and one character beyond Latin-1 doubles its size in memory.
  const l = { L: [{ S: '€' }, ...Array(390_000).fill({ S: '' })] }
  const keys = Array.from({ length: 20 }, (_, i) => ({ pk: { S: `${i}` } }))
  for (const key of keys) await ask(port, 'PutItem', { TableName, Item: { ...key, l } })
  const transact = (kind: string, count: number, more = {}) => {
    const TransactItems = keys.slice(0, count).map(Key => ({ [kind]: { TableName, Key, ...more } }))
    return ask(port, 'TransactWriteItems', { TransactItems })
  }
  await t.throwsAsync(transact('Delete', 20), { message: /None, ValidationError\]/ })
  await transact('Update', 10, { UpdateExpression: 'SET g = :g', ExpressionAttributeValues: { ':g': { S: 'g' } } })
  await until(async () => {
    const { Table } = await askJson(port, 'DescribeTable', { TableName })
    return Table.GlobalSecondaryIndexes.every(({ ItemCount }: { ItemCount: number }) => ItemCount === 10)
  })
  const peak = peakMb(server.pid) ?? 0
  t.log({ peak })
  t.true(peak < 3072, `the transactions took ${peak} MiB`)
})
