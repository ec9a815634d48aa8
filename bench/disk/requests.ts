/**
 * The requests of a dataset's traffic. Each is made when it is due. A pool of prepared requests would not do, because the
 * second request for a key finds it cached.
 */
import { randomUUID } from 'node:crypto'
import { Generator } from '../../server/tools/bench/generator/generator.ts'
import { askJson, encodeRequest, type Remote } from '../client.ts'
import { BATCH } from '../workload.ts'
import { lotteryOf, type Request, type StopTraffic, type Traffic } from './contestant.ts'
import {
  anyPlace,
  below,
  type Dataset,
  HOT_ITEMS,
  hotStride,
  itemText,
  KEY_PREFIX,
  keyText,
  LARGE,
  LARGE_TABLE,
  NEW_KEYS,
  newPlace,
  placeOf,
  QUERY_ITEMS,
  TABLE,
} from './dataset.ts'
import { ASSIGNEE_INDEX, anyAssignee, anyTwoTickets, TICKET_TABLE, TICKETS, ticketText } from './tickets.ts'

/**
 * Unless `isSigned`, all requests of an operation carry the same signature, which an open server does not verify. With
 * `ca`, the port serves HTTPS.
 */
export type Target = Remote & { dataset: Dataset; isSigned: boolean }

/** A successful response has at least as many bytes as its `items`. */
type Shape = {
  operation: string
  items: number
  dataset?: Dataset
  body(dataset: Dataset, iterators: string[]): string
}

/** A page of Query ends at about this size. */
const PAGE_BYTES = 1_000_000
const SCAN_ITEMS = 200
const TRANSACT_GETS = 4
const RECORDS = 100

const put = (item: string, table = TABLE) => `{"TableName":"${table}","Item":${item}}`
const keyed = (place: [collection: number, sk: number], table = TABLE) =>
  `"TableName":"${table}","Key":{${keyText(...place)}}`
/** Adds members to the text of an object. */
const withMembers = (members: string, body: string) => `{${members},${body.slice(1)}`

export function getItemBody(dataset: Dataset, index: number): string {
  return `{"TableName":"${TABLE}","Key":{${keyText(...placeOf(dataset, index))}}}`
}

/** Returns the keys of different items. */
function anyPlaces(dataset: Dataset, count = BATCH): [collection: number, sk: number][] {
  const indexes = new Set<number>()
  while (indexes.size < count) indexes.add(below(dataset.items))
  return Array.from(indexes, index => placeOf(dataset, index))
}

function batchGetBody(dataset: Dataset): string {
  const keys = anyPlaces(dataset).map(place => `{${keyText(...place)}}`)
  return `{"RequestItems":{"${TABLE}":{"ConsistentRead":true,"Keys":[${keys}]}}}`
}

function batchWriteBody(dataset: Dataset): string {
  const item = () => itemText(dataset, ...newPlace(dataset), below(NEW_KEYS))
  return `{"RequestItems":{"${TABLE}":[${Array.from({ length: BATCH }, () => `{"PutRequest":{"Item":${item()}}}`)}]}}`
}

/** The items are new, so that transactions do not conflict. */
function transactionBody(dataset: Dataset): string {
  const action = () => `{"Put":${put(itemText(dataset, ...newPlace(dataset), below(NEW_KEYS)))}}`
  return `{"TransactItems":[${action()},${action()}]}`
}

/** The page begins at a random item. The last items of the table make a shorter one. */
function scanBody(dataset: Dataset): string {
  return `{"TableName":"${TABLE}","Limit":${SCAN_ITEMS},"ExclusiveStartKey":{${keyText(...anyPlace(dataset))}}}`
}

function queryBody(dataset: Dataset): string {
  const pk = `":pk":{"S":"${KEY_PREFIX}${anyPlace(dataset)[0]}"}`
  const start = `{"TableName":"${TABLE}","KeyConditionExpression":"pk = :pk`
  if (dataset.perKey === QUERY_ITEMS) return `${start}","ExpressionAttributeValues":{${pk}}}`
  const sk = `":sk":{"N":"${below(dataset.perKey - QUERY_ITEMS + 1)}"}`
  return `${start} AND sk >= :sk","Limit":${QUERY_ITEMS},"ExpressionAttributeValues":{${pk},${sk}}}`
}

function updateBody(dataset: Dataset): string {
  const update = '"UpdateExpression":"ADD visits :one","ConditionExpression":"attribute_exists(pk)"'
  return `{${keyed(anyPlace(dataset))},${update},"ExpressionAttributeValues":{":one":{"N":"1"}}}`
}

function statementBody(start: string, dataset: Dataset): string {
  const [collection, sk] = anyPlace(dataset)
  const Parameters = [{ S: `${KEY_PREFIX}${collection}` }, { N: String(sk) }]
  return JSON.stringify({ Statement: `${start} WHERE pk = ? AND sk = ?`, Parameters })
}

function listBody(): string {
  return JSON.stringify({
    TableName: TICKET_TABLE,
    IndexName: ASSIGNEE_INDEX,
    KeyConditionExpression: 'assignee = :assignee',
    ExpressionAttributeValues: { ':assignee': { N: String(anyAssignee()) } },
    Limit: QUERY_ITEMS,
  })
}

function openBody(): string {
  const item = ticketText(itemText(TICKETS, ...newPlace(TICKETS), below(NEW_KEYS)))
  return `{"TableName":"${TICKET_TABLE}","ConditionExpression":"attribute_not_exists(pk)","Item":${item}}`
}

function assignBody(place: [collection: number, sk: number]): string {
  const update =
    '"UpdateExpression":"SET assignee = :assignee ADD revision :one","ConditionExpression":"revision >= :one"'
  const values = `"ExpressionAttributeValues":{":assignee":{"N":"${anyAssignee()}"},":one":{"N":"1"}}`
  return `{"TableName":"${TICKET_TABLE}","Key":{${keyText(...place)}},${update},${values}}`
}

/** One payload in 64 begins with this letter. */
const FEW_PASS =
  '"FilterExpression":"begins_with(#d, :a)","ExpressionAttributeNames":{"#d":"data"},"ExpressionAttributeValues":{":a":{"S":"a"}}'

const SHAPES: Record<Request, Shape> = {
  GetItem: { operation: 'GetItem', items: 1, body: dataset => getItemBody(dataset, below(dataset.items)) },
  'consistent GetItem': {
    operation: 'GetItem',
    items: 1,
    body: dataset => `{"ConsistentRead":true,${getItemBody(dataset, below(dataset.items)).slice(1)}`,
  },
  'hot GetItem': {
    operation: 'GetItem',
    items: 1,
    body: dataset => getItemBody(dataset, below(HOT_ITEMS) * hotStride(dataset)),
  },
  Query: { operation: 'Query', items: QUERY_ITEMS, body: queryBody },
  'filtered Query': {
    operation: 'Query',
    items: 0,
    body: dataset => withMembers('"FilterExpression":"attribute_exists(absent)"', queryBody(dataset)),
  },
  'projected Query': {
    operation: 'Query',
    items: 0,
    body: dataset => withMembers('"ProjectionExpression":"pk, sk"', queryBody(dataset)),
  },
  'counting Query': {
    operation: 'Query',
    items: 0,
    body: dataset => withMembers('"Select":"COUNT"', queryBody(dataset)),
  },
  Scan: { operation: 'Scan', items: 0, body: scanBody },
  'filtered Scan': { operation: 'Scan', items: 0, body: dataset => withMembers(FEW_PASS, scanBody(dataset)) },
  BatchGetItem: { operation: 'BatchGetItem', items: BATCH, body: batchGetBody },
  BatchWriteItem: { operation: 'BatchWriteItem', items: 0, body: batchWriteBody },
  UpdateItem: { operation: 'UpdateItem', items: 0, body: updateBody },
  DeleteItem: { operation: 'DeleteItem', items: 0, body: dataset => `{${keyed(anyPlace(dataset))}}` },
  // Every SDK sends a token.
  transaction: {
    operation: 'TransactWriteItems',
    items: 0,
    body: dataset => withMembers(`"ClientRequestToken":"${randomUUID()}"`, transactionBody(dataset)),
  },
  'transaction without token': { operation: 'TransactWriteItems', items: 0, body: transactionBody },
  TransactGetItems: {
    operation: 'TransactGetItems',
    items: TRANSACT_GETS,
    body: dataset =>
      `{"TransactItems":[${anyPlaces(dataset, TRANSACT_GETS).map(place => `{"Get":{${keyed(place)}}}`)}]}`,
  },
  SELECT: {
    operation: 'ExecuteStatement',
    items: 1,
    body: dataset => statementBody(`SELECT * FROM "${TABLE}"`, dataset),
  },
  UPDATE: {
    operation: 'ExecuteStatement',
    items: 0,
    body: dataset => statementBody(`UPDATE "${TABLE}" SET visits = ${below(NEW_KEYS)}`, dataset),
  },
  'large GetItem': {
    operation: 'GetItem',
    items: 1,
    dataset: LARGE,
    body: () => `{${keyed(anyPlace(LARGE), LARGE_TABLE)}}`,
  },
  'large PutItem': {
    operation: 'PutItem',
    items: 0,
    body: () => put(itemText(LARGE, ...anyPlace(LARGE), below(NEW_KEYS)), LARGE_TABLE),
  },
  GetRecords: {
    operation: 'GetRecords',
    items: RECORDS,
    dataset: TICKETS,
    body: (_, iterators) => JSON.stringify({ ShardIterator: iterators[below(iterators.length)], Limit: RECORDS }),
  },
  PutItem: {
    operation: 'PutItem',
    items: 0,
    body: dataset => put(itemText(dataset, ...anyPlace(dataset), below(NEW_KEYS))),
  },
  'new PutItem': {
    operation: 'PutItem',
    items: 0,
    body: dataset => put(itemText(dataset, ...newPlace(dataset), below(NEW_KEYS))),
  },
  'read ticket': {
    operation: 'GetItem',
    items: 1,
    dataset: TICKETS,
    body: () => `{"TableName":"${TICKET_TABLE}","ConsistentRead":true,"Key":{${keyText(...anyPlace(TICKETS))}}}`,
  },
  'list tickets': { operation: 'Query', items: 0, body: listBody },
  'open ticket': { operation: 'PutItem', items: 0, body: openBody },
  'assign ticket': { operation: 'UpdateItem', items: 0, body: () => assignBody(anyPlace(TICKETS)) },
  'assign two tickets': {
    operation: 'TransactWriteItems',
    items: 0,
    body: () => `{"TransactItems":[${anyTwoTickets().map(place => `{"Update":${assignBody(place)}}`)}]}`,
  },
}

/** Returns an iterator at the start of each shard of the tickets' stream. */
async function firstIterators(remote: Remote): Promise<string[]> {
  const StreamArn = (await askJson(remote, 'DescribeTable', { TableName: TICKET_TABLE })).Table.LatestStreamArn
  const shards: { ShardId: string }[] = (await askJson(remote, 'DescribeStream', { StreamArn })).StreamDescription
    .Shards
  const requests = shards.map(({ ShardId }) => ({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' }))
  return Promise.all(requests.map(async request => (await askJson(remote, 'GetShardIterator', request)).ShardIterator))
}

export async function generate(target: Target, traffic: Traffic): Promise<StopTraffic> {
  const { port, ca, dataset, isSigned } = target
  const iterators = traffic.mix.GetRecords ? await firstIterators(target) : []
  const heads = new Map<string, string>()

  function encode(request: Request): string | Buffer {
    const { operation, body } = SHAPES[request]
    const text = body(dataset, iterators)
    if (isSigned) return encodeRequest(target, operation, text)
    if (!heads.has(operation))
      heads.set(operation, encodeRequest(port, operation, {}).toString().split('Content-Length')[0]!)
    return `${heads.get(operation)}Content-Length: ${text.length}\r\n\r\n${text}`
  }

  const { mix, connections, rate } = traffic
  function leastBytes(request: Request): number {
    const { operation, items, dataset: { bytes } = dataset } = SHAPES[request]
    return bytes * (operation === 'Query' ? Math.min(items, Math.floor(PAGE_BYTES / bytes)) : items)
  }
  const choose = lotteryOf(mix)
  const generator = await Generator.start({ port, ca, connections, rate, isRandom: true, choose, encode, leastBytes })
  return () => generator.stop()
}
