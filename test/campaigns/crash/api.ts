import { until } from '../../../scripts/harness/wait.ts'
import type { AttributeValue, Item } from '../../../server/data/model/item.ts'
import type { OutgoingRequest } from '../../../server/gateway/signing/sign.ts'

const CREATE_MS = 60_000

export const TABLE = 'Crash'
export const COUNTER = { pk: { S: 'counter' }, sk: { N: '0' } }

/** The connection was lost, so the outcome of the write is unknown. */
export class CutOff extends Error {}

export class ApiError extends Error {
  readonly type: string
  constructor(body: { __type: string; message?: string }) {
    super(`${body.__type}: ${body.message}`)
    this.type = body.__type.split('#')[1]!
  }
}

/** Whether a request has failed only because a process was away or overloaded. */
export function isOutage(error: unknown): boolean {
  if (error instanceof ApiError) return /InternalServerError|Unavailable|Throttling/.test(error.type)
  return error instanceof CutOff
}

export type Api = (operation: string, input: object) => Promise<Record<string, never>>

/** Operations of the service of streams. */
export const STREAMS = ['ListStreams', 'DescribeStream', 'GetShardIterator', 'GetRecords']

export const HEADERS = {
  'content-type': 'application/x-amz-json-1.0',
  'x-amz-date': '20260101T000000Z',
  authorization:
    'AWS4-HMAC-SHA256 Credential=crash/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
}

/** Returns the headers with which a request is sent. */
export type Sign = (request: OutgoingRequest) => Record<string, string>

/** Errors: CutOff; ApiError for whatever the server refuses. Without `sign`, the server must accept any key. */
export function apiOf(endpoint: string, sign: Sign = ({ headers }) => ({ ...HEADERS, ...headers })): Api {
  return async (operation, input) => {
    const service = STREAMS.includes(operation) ? 'DynamoDBStreams_20120810' : 'DynamoDB_20120810'
    const headers = { 'content-type': HEADERS['content-type'], 'x-amz-target': `${service}.${operation}` }
    const request = { method: 'POST', url: endpoint, headers, body: JSON.stringify(input) }
    let status: number
    let text: string
    try {
      const response = await fetch(endpoint, { ...request, headers: sign(request) })
      status = response.status
      text = await response.text()
    } catch (error) {
      throw new CutOff((error as Error).message)
    }
    if (status !== 200) throw new ApiError(JSON.parse(text))
    return JSON.parse(text)
  }
}

/** All rows of the table or an index. */
export async function scanAll(api: Api, index?: string): Promise<Item[]> {
  const items: Item[] = []
  let start: Record<string, AttributeValue> | undefined
  do {
    const page = (await api('Scan', {
      TableName: TABLE,
      IndexName: index,
      ConsistentRead: index === undefined || index === 'Local',
      ExclusiveStartKey: start,
    })) as unknown as { Items: Item[]; LastEvaluatedKey?: Item }
    items.push(...page.Items)
    start = page.LastEvaluatedKey
  } while (start)
  return items
}

/** Creates a table and waits until it is active, because a busy server may answer earlier. Returns the answer. */
export async function createTable<T extends { TableName?: string }>(api: Api, request: T): ReturnType<Api> {
  const answer = await api('CreateTable', request)
  const { TableName } = request
  await until(async () => {
    const { Table } = (await api('DescribeTable', { TableName })) as { Table?: { TableStatus?: string } }
    return Table?.TableStatus === 'ACTIVE'
  }, CREATE_MS)
  return answer
}
