/** Deletes tables and indexes while they are in use. */
import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  CreateTableCommand,
  DeleteTableCommand,
  type DynamoDBClient,
  GetItemCommand,
  PutItemCommand,
  QueryCommand,
  ScanCommand,
  UpdateItemCommand,
  waitUntilTableExists,
} from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { eventually, until } from '../../../scripts/harness/wait.ts'
import { startTestNode } from '../../helpers/node.ts'
import { tempFolder } from '../../helpers/temp.ts'

const TableName = 'Table'

async function createTable(client: DynamoDBClient): Promise<void> {
  await client.send(
    new CreateTableCommand({
      TableName,
      AttributeDefinitions: ['id', 'g'].map(AttributeName => ({ AttributeName, AttributeType: 'S' as const })),
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      BillingMode: 'PAY_PER_REQUEST',
      GlobalSecondaryIndexes: [
        {
          IndexName: 'byG',
          KeySchema: [{ AttributeName: 'g', KeyType: 'HASH' }],
          Projection: { ProjectionType: 'ALL' },
        },
      ],
    }),
  )
  await waitUntilTableExists({ client, minDelay: 0.05, maxDelay: 0.5, maxWaitTime: 60 }, { TableName })
}

const values = { ':g': { S: 'x' } }
const REQUESTS: ((client: DynamoDBClient, id: string) => Promise<unknown>)[] = [
  (client, id) => client.send(new PutItemCommand({ TableName, Item: { id: { S: id }, g: { S: 'x' } } })),
  client => client.send(new ScanCommand({ TableName })),
  client =>
    client.send(
      new QueryCommand({
        TableName,
        IndexName: 'byG',
        KeyConditionExpression: 'g = :g',
        ExpressionAttributeValues: values,
      }),
    ),
  (client, id) => client.send(new GetItemCommand({ TableName, Key: { id: { S: id } } })),
  (client, id) =>
    client.send(
      new UpdateItemCommand({
        TableName,
        Key: { id: { S: id } },
        UpdateExpression: 'SET x = :g',
        ExpressionAttributeValues: values,
      }),
    ),
]

test('requests to a table that is being deleted get ResourceNotFoundException', async t => {
  const node = await startTestNode({ inMemory: true, partitions: 3 })
  t.teardown(node.close)
  const client = node.client()
  const errors = new Set<string>()
  for (let round = 0; round < 4; round++) {
    await createTable(client)
    let [going, answers] = [true, 0]
    const writers = Array.from({ length: 10 }, async (_, writer) => {
      for (let turn = 0; going; turn++) {
        const request = REQUESTS[(turn + writer) % REQUESTS.length]!
        await request(client, `${turn % 50}`).catch(error => errors.add(error.name))
        answers += 1
      }
    })
    await until(() => answers > 20)
    await client.send(new DeleteTableCommand({ TableName }))
    going = false
    await Promise.all(writers)
  }
  t.deepEqual([...errors], ['ResourceNotFoundException'])
})

test('a deleted table leaves no files, and files unknown to the metadata are kept', async t => {
  const dataDir = join(await tempFolder(t), 'data')
  let node = await startTestNode({ dataDir, partitions: 2 })
  t.teardown(() => node.close())
  const client = node.client()
  await createTable(client)
  const files = () => readdir(join(dataDir, 'partitions'))
  t.is((await files()).length, 4)
  const unknown = `${'0'.repeat(8)}-0000-0000-0000-${'0'.repeat(12)}`
  await client.send(new DeleteTableCommand({ TableName }))
  t.deepEqual(await eventually(files, []), [])
  await mkdir(join(dataDir, 'partitions', unknown))
  await writeFile(join(dataDir, 'partitions', 'mine.txt'), '')
  await node.close()
  node = await startTestNode({ dataDir, partitions: 2 })
  t.deepEqual(await readdir(join(dataDir, 'partitions')), [unknown, 'mine.txt'])
})
