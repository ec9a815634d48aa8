// `helm test` creates a table, writes an item, reads it back and deletes the table.
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { parse } from 'yaml'
import { signRequest } from './server/gateway/signing/sign.ts'

const { TAVOLA_API: url, TAVOLA_REGION: region, TAVOLA_API_CA, TAVOLA_API_CERT, TAVOLA_API_KEY } = process.env
const { request } = await import(url.startsWith('https:') ? 'node:https' : 'node:http')
const read = path => path && readFileSync(path, 'utf8')
const tls = { ca: read(TAVOLA_API_CA), cert: read(TAVOLA_API_CERT), key: read(TAVOLA_API_KEY) }
const credentials = existsSync('/admin/credentials.yaml')
  ? parse(read('/admin/credentials.yaml')).accessKeys[0]
  : { accessKeyId: 'test', secretAccessKey: 'test' }
const table = `helm-test-${Date.now()}`
const item = { id: { S: 'one' }, value: { N: '42' } }

/** Storage nodes may still be starting, so server errors are retried, as an SDK would. */
async function call(operation, input) {
  for (const end = Date.now() + 120_000; ; await sleep(1000)) {
    const { status, answer } = await send(operation, input)
    if (status === 200) return answer
    if (status < 500 || Date.now() > end) throw new Error(`${operation}: ${status} ${JSON.stringify(answer)}`)
  }
}

async function send(operation, input) {
  const body = JSON.stringify({ TableName: table, ...input })
  const unsigned = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `DynamoDB_20120810.${operation}` }
  const signing = { credentials, region, service: 'dynamodb', now: Date.now() }
  const headers = signRequest({ method: 'POST', url, headers: unsigned, body }, signing)
  const [response] = await once(request(url, { method: 'POST', headers, ...tls }).end(body), 'response')
  return { status: response.statusCode, answer: await json(response) }
}

await call('CreateTable', {
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  BillingMode: 'PAY_PER_REQUEST',
})
for (let seconds = 0; (await call('DescribeTable', {})).Table.TableStatus !== 'ACTIVE'; seconds++) {
  if (seconds === 60) throw new Error('the table is not ACTIVE within a minute')
  await sleep(1000)
}
await call('PutItem', { Item: item })
const { Item } = await call('GetItem', { Key: { id: item.id }, ConsistentRead: true })
await call('DeleteTable', {})
if (Item?.value?.N !== '42') throw new Error(`read ${JSON.stringify(Item)} instead of ${JSON.stringify(item)}`)
console.log(`wrote an item to ${table}, and read it back`)
