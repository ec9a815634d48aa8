/** The table `orders` with 50,000 items. Scenarios share it, so they must leave it as they found it. */
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import type { ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { db, type Item, node, open } from '../setup.ts'

export const ORDERS = 'orders'
export const ORDER_COUNT = 50_000
/** Only this order has the status `lost` and the city Berlin. */
export const RARE_ORDER = 33_333

const BATCH_SIZE = 25
const WRITERS = 8
const ORDERS_PER_CUSTOMER = 50

/** The keys are `customer` and `id`. The global index `byStatus` has the keys `status` and `total`. */
export function order(i: number): Item {
  const isRare = i === RARE_ORDER
  return {
    customer: { S: `customer-${Math.floor(i / ORDERS_PER_CUSTOMER)}` },
    id: { S: `order-${String(i).padStart(5, '0')}` },
    status: { S: isRare ? 'lost' : ['open', 'packed', 'shipped', 'delivered'][i % 4]! },
    total: { N: String((1990 + ((i * 7919) % 40_000)) / 100) },
    paid: { BOOL: i % 4 !== 0 },
    address: { M: { city: { S: isRare ? 'Berlin' : ['Turin', 'Lyon', 'Graz'][i % 3]! }, zip: { N: `${1000 + i}` } } },
    'app.version': { S: `1.${i % 7}` },
    expires: { N: String(4_102_444_800 + i) },
    ...(i % 10 === 0 && { [`coupon${(i / 10) % 20}`]: { S: 'spring' } }),
  }
}

let filled: Promise<void> | undefined

/** Creates and fills the table on the first call. It then has time to live and an empty stream. */
export function fillOrders(): Promise<void> {
  return (filled ??= (async () => {
    const TableName = ORDERS
    await createOrders(db)
    await putAll(ORDERS, ORDER_COUNT, order)
    await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } })
    await db.updateTable({
      TableName,
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
    })
    await untilActive(db)
  })())
}

/** Returns an order of the customer `extra`, which is deleted when the scenario ends. */
export async function extraOrder(t: ExecutionContext, id = 'a') {
  await fillOrders()
  const Key = { customer: { S: 'extra' }, id: { S: id } }
  t.teardown(() => db.deleteItem({ TableName: ORDERS, Key }))
  return {
    Key,
    put: (attributes: Item) => db.putItem({ TableName: ORDERS, Item: { ...attributes, ...Key } }),
    stored: async () => (await db.getItem({ TableName: ORDERS, Key, ConsistentRead: true })).Item,
    show: () => open(ORDERS, 'items', 'mode=Query&key1.value=extra'),
  }
}

export async function createOrders(db: DynamoDB): Promise<void> {
  const keys = (hash: string, range: string) => [
    { AttributeName: hash, KeyType: 'HASH' as const },
    { AttributeName: range, KeyType: 'RANGE' as const },
  ]
  await db.createTable({
    TableName: ORDERS,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: keys('customer', 'id'),
    AttributeDefinitions: ['customer', 'id', 'status', 'total'].map(AttributeName => ({
      AttributeName,
      AttributeType: AttributeName === 'total' ? 'N' : 'S',
    })),
    GlobalSecondaryIndexes: [
      { IndexName: 'byStatus', KeySchema: keys('status', 'total'), Projection: { ProjectionType: 'KEYS_ONLY' } },
    ],
  })
  await untilActive(db)
}

function untilActive(db: DynamoDB): Promise<true> {
  return until(async () => (await db.describeTable({ TableName: ORDERS })).Table!.TableStatus === 'ACTIVE')
}

/** Sends a request without the SDK, which would need more time than the server. */
export async function call<T>(operation: string, input: object): Promise<T> {
  const response = await fetch(node.endpoint, {
    method: 'POST',
    headers: {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `DynamoDB_20120810.${operation}`,
      'x-amz-date': '20260101T000000Z',
      authorization:
        'AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
    },
    body: JSON.stringify(input),
  })
  if (!response.ok) throw new Error(await response.text())
  return (await response.json()) as T
}

async function putAll(table: string, count: number, itemOf: (i: number) => Item): Promise<void> {
  let next = 0
  async function write(): Promise<void> {
    while (next < count) {
      const length = Math.min(BATCH_SIZE, count - next)
      let RequestItems = { [table]: Array.from({ length }, () => ({ PutRequest: { Item: itemOf(next++) } })) }
      while (RequestItems[table])
        RequestItems = (await call<{ UnprocessedItems: typeof RequestItems }>('BatchWriteItem', { RequestItems }))
          .UnprocessedItems
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, write))
}
