/**
 * Compares an upload in the console with the AWS SDK's BatchWriteItem. It needs Chromium and the packages of `test/`.
 * Both start from the same file. The console's time runs from choosing it to the last write, and includes its check.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { openPage } from './chromium.ts'
import { ask } from './client.ts'
import { launch, stopAll, tavola } from './contestants.ts'
import { unpin } from './process.ts'
import { table as printed } from './report.ts'
import { median } from './statistics.ts'
import { areActive } from './table-status.ts'

const CONNECTION = { region: 'us-east-1', credentials: { accessKeyId: 'any', secretAccessKey: 'any' } }
const { DynamoDB } = createRequire(new URL('../test/package.json', import.meta.url))('@aws-sdk/client-dynamodb')

const { values } = parseArgs({
  options: {
    items: { type: 'string', default: '50000' },
    rounds: { type: 'string', default: '3' },
    /** The number of batches that the SDK has under way. */
    connections: { type: 'string', default: '8' },
  },
})
const items = Array.from({ length: Number(values.items) }, (_, i) => ({
  id: { S: `order-${i}` },
  customer: { S: `customer-${i % 1000}` },
  total: { N: String((i * 7919) % 40_000) },
  paid: { BOOL: i % 4 !== 0 },
  address: { M: { city: { S: 'Turin' }, zip: { N: String(10_000 + i) } } },
  note: { S: 'Leave the parcel at the door. '.repeat(3) },
}))

unpin()
const server = await launch(tavola())
const endpoint = `http://127.0.0.1:${server.port}`
const file = join(server.folder, 'items.jsonl')

const METHODS: Record<string, (table: string) => Promise<number>> = {
  SDK: table => secondsOf(async () => writeInBatches(table, await readItems())),
  'console, overwriting': table => uploadSeconds(table, true),
  'console, skipping': table => uploadSeconds(table, false),
}

try {
  await writeFile(file, items.map(Item => `${JSON.stringify({ Item })}\n`).join(''))
  const seconds = new Map(Object.keys(METHODS).map(method => [method, [] as number[]]))
  let tables = 0
  for (let round = 0; round < Number(values.rounds); round++)
    for (const [method, times] of seconds) {
      const table = `upload-${++tables}`
      await createTable(table)
      times.push(await METHODS[method]!(table))
      console.log(`round ${round + 1}, ${method}: ${times[round]!.toFixed(1)} s`)
      if ((await countItems(table)) !== items.length) throw new Error(`Items are missing after: ${method}`)
    }
  const rows = [...seconds].map(([method, times]) => [
    method,
    median(times).toFixed(1),
    median(times.map((time, round) => time / seconds.get('SDK')![round]!)).toFixed(2),
  ])
  console.log(printed([`${items.length} items`, 'seconds', 'ratio'], rows))
} finally {
  await stopAll([server])
}

async function readItems(): Promise<typeof items> {
  return (await readFile(file, 'utf8')).split('\n', items.length).map(line => JSON.parse(line).Item)
}

async function uploadSeconds(table: string, overwrites: boolean): Promise<number> {
  const page = await openPage(`${endpoint}/console/#/tables/${table}/transfer`)
  try {
    await page.find('[type=file]')
    return await secondsOf(async () => {
      await page.chooseFile('[type=file]', file)
      if (overwrites) await page.click('dialog [type=checkbox]')
      await page.click('dialog .primary[aria-disabled=false]')
      await page.find('dialog .primary', 'Done')
    })
  } finally {
    await page.close()
  }
}

async function secondsOf(work: () => Promise<void>): Promise<number> {
  const start = performance.now()
  await work()
  return (performance.now() - start) / 1000
}

async function createTable(TableName: string): Promise<void> {
  await ask(server.port, 'CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  })
  await areActive(server.port, [TableName])
}

async function writeInBatches(table: string, all: object[]): Promise<void> {
  const client = new DynamoDB({ ...CONNECTION, endpoint })
  let next = 0
  async function write(): Promise<void> {
    while (next < all.length) {
      let requests: object[] | undefined = all.slice(next, (next += 25)).map(Item => ({ PutRequest: { Item } }))
      while (requests)
        requests = (await client.batchWriteItem({ RequestItems: { [table]: requests } })).UnprocessedItems?.[table]
    }
  }
  await Promise.all(Array.from({ length: Number(values.connections) }, write))
}

async function countItems(TableName: string, ExclusiveStartKey?: object): Promise<number> {
  const request = { TableName, Select: 'COUNT', ConsistentRead: true, ExclusiveStartKey }
  const { Count, LastEvaluatedKey } = JSON.parse(String(await ask(server.port, 'Scan', request)))
  return Count + (LastEvaluatedKey ? await countItems(TableName, LastEvaluatedKey) : 0)
}
