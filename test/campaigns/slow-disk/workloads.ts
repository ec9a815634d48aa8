import { randomOf } from '../../../scripts/harness/random.ts'
import { eventually } from '../../../scripts/harness/wait.ts'

type Answer = {
  Table: { TableStatus: string; LatestStreamArn: string }
  StreamDescription: { Shards: { ShardId: string }[] }
  ShardIterator: string
  NextShardIterator: string
}
export type Call = (operation: string, input: object) => Promise<Answer>
/** `start` runs once, and several clients repeat `step`. */
export type Workload = { start?(call: Call): Promise<unknown>; step?(call: Call): Promise<unknown> }

const ITEMS = 30_000
const TableName = 'slow'
const AUTHORIZATION =
  'AWS4-HMAC-SHA256 Credential=local/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0'
const random = randomOf(1, 0)

export function callerOf(endpoint: string): Call {
  return async (operation, input) => {
    const service = /Stream|Shard|Records/.test(operation) ? 'DynamoDBStreams' : 'DynamoDB'
    const response = await fetch(endpoint, {
      method: 'POST',
      headers: {
        authorization: AUTHORIZATION,
        'content-type': 'application/x-amz-json-1.0',
        'x-amz-date': '20260101T000000Z',
        'x-amz-target': `${service}_20120810.${operation}`,
      },
      body: JSON.stringify(input),
      signal: AbortSignal.timeout(30_000),
    })
    if (!response.ok) throw new Error(`${operation}: ${await response.text()}`)
    return (await response.json()) as Answer
  }
}

const keyOf = (n = random.below(ITEMS)) => ({ p: { S: `p${n % 1000}` }, s: { S: `s${n}` } })
const itemOf = (n?: number) => ({
  ...keyOf(n),
  rank: { S: String(random.below(ITEMS)) },
  expires: { N: String(Math.floor(Date.now() / 1000) - random.below(1000)) },
  text: { S: 'x'.repeat(random.between(200, 1500)) },
})
const schemaOf = (...names: string[]) =>
  names.map((AttributeName, at) => ({ AttributeName, KeyType: at === 0 ? 'HASH' : 'RANGE' }))
const indexOf = (IndexName: string, ...names: string[]) => ({
  IndexName,
  KeySchema: schemaOf(...names),
  Projection: { ProjectionType: 'KEYS_ONLY' },
})
const AttributeDefinitions = ['p', 's', 'rank'].map(AttributeName => ({ AttributeName, AttributeType: 'S' }))

export async function fill(call: Call): Promise<void> {
  await call('CreateTable', {
    TableName,
    AttributeDefinitions,
    KeySchema: schemaOf('p', 's'),
    LocalSecondaryIndexes: [indexOf('local', 'p', 'rank')],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
    BillingMode: 'PAY_PER_REQUEST',
  })
  await eventually(async () => (await call('DescribeTable', { TableName })).Table.TableStatus, 'ACTIVE')
  for (let n = 0; n < ITEMS; n += 25) {
    const puts = Array.from({ length: 25 }, (_, at) => ({ PutRequest: { Item: itemOf(n + at) } }))
    await call('BatchWriteItem', { RequestItems: { [TableName]: puts } })
  }
}

function streamReader(): Workload {
  let ShardIterator = ''
  return {
    async start(call) {
      const StreamArn = (await call('DescribeTable', { TableName })).Table.LatestStreamArn
      const { ShardId } = (await call('DescribeStream', { StreamArn })).StreamDescription.Shards[0]!
      const shard = { StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' }
      ShardIterator = (await call('GetShardIterator', shard)).ShardIterator
    },
    async step(call) {
      ShardIterator = (await call('GetRecords', { ShardIterator, Limit: 200 })).NextShardIterator
    },
  }
}

export const getItem = (call: Call) => call('GetItem', { TableName, Key: keyOf() })
export const putItem = (call: Call) => call('PutItem', { TableName, Item: itemOf() })

function tenOf(action: (n: number) => object): { TransactItems: object[] } {
  const first = random.below(ITEMS - 10)
  return { TransactItems: Array.from({ length: 10 }, (_, at) => action(first + at)) }
}

const BY_KEY = { TableName, KeyConditionExpression: 'p = :p' }
const NEW_INDEX = { AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create: indexOf('global', 'rank') }] }
const TTL = { TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } }

export const WORKLOADS: Record<string, Workload> = {
  get: { step: getItem },
  query: { step: call => call('Query', { ...BY_KEY, ExpressionAttributeValues: { ':p': keyOf().p } }) },
  put: { step: putItem },
  delete: { step: call => call('DeleteItem', { TableName, Key: keyOf() }) },
  'transact-get': {
    step: call =>
      call(
        'TransactGetItems',
        tenOf(n => ({ Get: { TableName, Key: keyOf(n) } })),
      ),
  },
  'transact-write': {
    step: call =>
      call(
        'TransactWriteItems',
        tenOf(n => ({ Put: { TableName, Item: itemOf(n) } })),
      ),
  },
  stream: streamReader(),
  backup: { start: call => call('CreateBackup', { TableName, BackupName: 'backup' }) },
  backfill: { start: call => call('UpdateTable', { TableName, ...NEW_INDEX }) },
  ttl: { start: call => call('UpdateTimeToLive', { TableName, ...TTL }) },
}
