/** `npm run bench -- wide [PATTERN]` measures how long one request of 16 MB with very many members delays a GetItem. */
import { setTimeout as sleep } from 'node:timers/promises'
import { ask, Connection, encodeRequest } from './client.ts'
import { launch, stopAll, TAVOLA } from './contestants.ts'
import { peakMb } from './large/flood.ts'
import { load } from './process.ts'
import { table as markdownTable } from './report.ts'
import { keyOf, tableOf } from './workload.ts'

const table = tableOf(1)
const TableName = table.name
const Key = keyOf(0)
const ONE = { N: '1' }

const list = <T>(length: number, element: (i: number) => T) => Array.from({ length }, (_, i) => element(i))
const map = (size: number, value: unknown, prefix = '_') =>
  Object.fromEntries(list(size, i => [prefix + i.toString(36), value]))
const put = (attributes: object): [string, object] => ['PutItem', { TableName, Item: { ...Key, ...attributes } }]
const fullItem = (i: number) => ({ ...keyOf(i), ...map(36_000, ONE) })

const REQUESTS: Record<string, () => [operation: string, input: object]> = {
  attributes: () => put(map(900_000, ONE)),
  'null attributes': () => put(map(1_200_000, null)),
  'one map': () => put({ a: { M: map(900_000, ONE) } }),
  'nine maps': () => put(map(9, { M: map(100_000, ONE) })),
  'narrow maps': () => put(map(4000, { M: map(250, ONE) })),
  'narrow sets': () => put(map(11_000, { NS: list(250, String) })),
  'maps of nulls': () => put(map(6000, { M: map(250, null) })),
  'one list': () => put({ a: { L: list(1_600_000, () => ONE) } }),
  'empty values': () => put({ a: { L: list(5_000_000, () => ({})) } }),
  'number set': () => put({ a: { NS: list(1_700_000, String) } }),
  'binary set': () => put({ a: { BS: list(2_300_000, () => 'AAAA') } }),
  'unknown members': () => ['GetItem', { TableName, Key, ...map(1_600_000, 1) }],
  'expression values': () => [
    'Scan',
    { TableName, FilterExpression: 'a = :0', ExpressionAttributeValues: map(900_000, ONE, ':') },
  ],
  'expression names': () => [
    'Scan',
    { TableName, ProjectionExpression: '#0', ExpressionAttributeNames: map(1_300_000, 'a', '#') },
  ],
  'attributes to get': () => ['GetItem', { TableName, Key, AttributesToGet: list(1_700_000, String) }],
  'attribute updates': () => ['UpdateItem', { TableName, Key, AttributeUpdates: map(570_000, { Value: ONE }) }],
  expectations: () => ['DeleteItem', { TableName, Key, Expected: map(570_000, { Value: ONE }) }],
  'most expectations': () => ['DeleteItem', { TableName, Key, Expected: map(250_000, { Value: ONE }) }],
  'wide entries': () => [
    'TransactGetItems',
    { TransactItems: list(5, () => ({ Get: { TableName, Key, ExpressionAttributeNames: map(250_000, 'a', '#') } })) },
  ],
  tables: () => ['BatchGetItem', { RequestItems: map(500_000, { Keys: [{}] }, 'table') }],
  'write requests': () => ['BatchWriteItem', { RequestItems: { [TableName]: list(5_000_000, () => ({})) } }],
  transaction: () => [
    'TransactWriteItems',
    { TransactItems: list(25, i => ({ Put: { TableName, Item: fullItem(i) } })) },
  ],
  'valid batch': () => [
    'BatchWriteItem',
    { RequestItems: { [TableName]: list(25, i => ({ PutRequest: { Item: fullItem(i) } })) } },
  ],
}

const server = await launch(TAVOLA)
try {
  await load({ kind: 'fill', port: server.port, table })
  const lines: string[][] = []
  for (const [name, build] of Object.entries(REQUESTS))
    if (new RegExp(process.argv[2] ?? '').test(name))
      lines.push([name, ...(await measure(encodeRequest(server.port, ...build())))])
  console.log(markdownTable(['request', 'slowest GetItem, ms', 'answer'], lines))
  console.log(`peak resident memory: ${peakMb(server.process.pid!) ?? 'unknown'} MiB`)
} finally {
  await stopAll([server])
}

async function measure(request: Buffer): Promise<string[]> {
  const connection = await Connection.open(server.port)
  let answer: string | undefined
  connection.send(request).then(
    () => (answer = 'done'),
    error => (answer = error.message.slice(0, 160)),
  )
  let slowestMs = 0
  while (answer === undefined) {
    const start = performance.now()
    await ask(server.port, 'GetItem', { TableName, Key: keyOf(100) })
    slowestMs = Math.max(slowestMs, performance.now() - start)
    await sleep(10)
  }
  connection.close()
  return [slowestMs.toFixed(0), answer]
}
