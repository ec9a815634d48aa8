import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { eventually } from '../../scripts/harness/wait.ts'
import { tempFolder } from '../helpers/temp.ts'
import { active, drop, makeTable, refusal, startApi, startOwnApi, tableRequest } from './api.ts'
import { apiHeaders } from './http.ts'

const options = { inMemory: true, enforceCapacity: true, burstSeconds: 1, processes: 1 }
const { db, docs, node } = await startApi({ ...options, simulateThrottling: true })

/** At one unit per second, reading this takes 96 seconds to repay and writing it 381. */
const LARGE = 'x'.repeat(390_000)
const PROVISIONED = 'ProvisionedThroughputExceededException'
const Key = { pk: 'a' }

const units = (ReadCapacityUnits: number, WriteCapacityUnits: number) => ({
  ProvisionedThroughput: { ReadCapacityUnits, WriteCapacityUnits },
})
const provisioned = (read: number, write: number) => ({ BillingMode: 'PROVISIONED' as const, ...units(read, write) })

/** Returns the exception, the reason and the end of the resource's ARN. */
function outcome(request: Promise<unknown>): Promise<string> {
  return request.then(
    () => 'done',
    ({ name, ThrottlingReasons, throttlingReasons }) => {
      const reasons: { reason: string; resource: string }[] = ThrottlingReasons ?? throttlingReasons ?? []
      return [name, ...reasons.flatMap(({ reason, resource }) => [reason, resource.split(':table/')[1]])].join(' ')
    },
  )
}

function indexedTable(read: number, write: number): Promise<string> {
  const spec = { key: 'pk:S', global: { byG: { key: 'g:S' } } }
  const GlobalSecondaryIndexes = [{ ...tableRequest(spec).GlobalSecondaryIndexes![0]!, ...units(read, write) }]
  return makeTable(db, { ...spec, more: { ...provisioned(1000, 1000), GlobalSecondaryIndexes } })
}

test('a table in debt refuses every kind of write until its capacity is raised', async t => {
  const TableName = await makeTable(db, { key: 'pk:S', more: provisioned(100, 1) })
  const other = await makeTable(db, { key: 'pk:S' })
  await docs.put({ TableName, Item: { pk: 'large', LARGE } })
  const batch = [{ PutRequest: { Item: Key } }]
  const statement = { Statement: `INSERT INTO "${TableName}" VALUE {'pk': 'a'}` }
  const refused = await Promise.all(
    [
      docs.put({ TableName, Item: Key }),
      docs.update({ TableName, Key }),
      docs.delete({ TableName, Key }),
      docs.batchWrite({ RequestItems: { [TableName]: batch } }),
      docs.transactWrite({ TransactItems: [other, TableName].map(TableName => ({ Put: { TableName, Item: Key } })) }),
      db.executeStatement(statement),
      db.executeTransaction({ TransactStatements: [statement] }),
    ].map(outcome),
  )
  t.deepEqual(refused, Array(7).fill(`${PROVISIONED} TableWriteProvisionedThroughputExceeded ${TableName}`))
  const { Responses } = await db.batchExecuteStatement({ Statements: [statement] })
  t.is(Responses![0]!.Error!.Code, 'ProvisionedThroughputExceeded')
  for (const name of [TableName, other]) t.is((await docs.get({ TableName: name, Key })).Item, undefined)
  const { UnprocessedItems } = await docs.batchWrite({ RequestItems: { [TableName]: batch, [other]: batch } })
  t.deepEqual(UnprocessedItems, { [TableName]: batch })

  await db.updateTable({ TableName, ...units(100, 2000) })
  t.is(await eventually(() => outcome(docs.put({ TableName, Item: Key })), 'done'), 'done')
})

test('a page is finished on credit, and then every kind of read is refused with a visible reason', async t => {
  const local = { byL: { key: 'pk:S | l:N', project: 'KEYS_ONLY' as const } }
  const TableName = await makeTable(db, { key: 'pk:S | sk:N', local, more: provisioned(1, 1000) })
  await db.updateContributorInsights({ TableName, ContributorInsightsAction: 'ENABLE' })
  for (const sk of [1, 2]) await docs.put({ TableName, Item: { ...Key, sk, l: sk, LARGE } })
  const query = { TableName, KeyConditionExpression: 'pk = :a', ExpressionAttributeValues: { ':a': 'a' } }
  t.is((await docs.query({ ...query, IndexName: 'byL', Select: 'ALL_ATTRIBUTES', ConsistentRead: true })).Count, 2)
  const get = { TableName, Key: { ...Key, sk: 1 } }
  const refused = await Promise.all(
    [
      docs.get(get),
      docs.query(query),
      docs.scan({ TableName }),
      docs.batchGet({ RequestItems: { [TableName]: { Keys: [get.Key] } } }),
      docs.transactGet({ TransactItems: [{ Get: get }] }),
      db.executeStatement({ Statement: `SELECT * FROM "${TableName}"` }),
    ].map(outcome),
  )
  const reason = 'TableReadProvisionedThroughputExceeded'
  t.deepEqual(refused, Array(6).fill(`${PROVISIONED} ${reason} ${TableName}`))
  const metrics = await (await fetch(`${node.endpoint}/metrics`)).text()
  t.true(metrics.includes(`_total{table="${TableName}",cause="provisioned",reason="${reason}"} 6\n`))
  const page = await fetch(`${node.endpoint}/contributor-insights?table=${TableName}`, { headers: apiHeaders('') })
  const { Windows } = (await page.json()) as { Windows: { ThrottlingReasons: Record<string, number> }[] }
  t.is(
    Windows.reduce((sum, window) => sum + (window.ThrottlingReasons[reason] ?? 0), 0),
    6,
  )
})

test('a global index has its own capacity, and holds back all writes to its table', async t => {
  const TableName = await indexedTable(1, 1)
  await docs.put({ TableName, Item: { pk: 'large', g: 'g', LARGE } })
  const put = docs.put({ TableName, Item: Key })
  t.is(await outcome(put), `${PROVISIONED} IndexWriteProvisionedThroughputExceeded ${TableName}/index/byG`)
  t.regex(await refusal(put), /one or more global secondary indexes .* API$/)
  const expected = `${PROVISIONED} IndexReadProvisionedThroughputExceeded ${TableName}/index/byG`
  t.is(await eventually(() => outcome(docs.scan({ TableName, IndexName: 'byG' })), expected), expected)
  t.is(await outcome(docs.scan({ TableName })), 'done')
})

test('an on-demand table keeps to its maximum, and a failed condition costs units', async t => {
  const TableName = await makeTable(db, { key: 'pk:S', more: provisioned(1, 1) })
  await docs.put({ TableName, Item: { ...Key, LARGE } })
  await db.updateTable({ TableName, BillingMode: 'PAY_PER_REQUEST' })
  await active(db, TableName)
  await db.updateTable({ TableName, OnDemandThroughput: { MaxWriteRequestUnits: 1 } })
  await active(db, TableName)
  const put = () => outcome(docs.put({ TableName, Item: Key, ConditionExpression: 'attribute_not_exists(pk)' }))
  t.is(await put(), 'ConditionalCheckFailedException')
  t.is(await put(), `ThrottlingException TableWriteMaxOnDemandThroughputExceeded ${TableName}`)
})

test('a tag provokes each reason for a fraction of the requests', async t => {
  const TableName = await indexedTable(1000, 1000)
  const ResourceArn = (await db.describeTable({ TableName })).Table!.TableArn
  const tag = (Value: string) => db.tagResource({ ResourceArn, Tags: [{ Key: 'tavola:throttle', Value }] })
  const put = () => outcome(docs.put({ TableName, Item: Key }))
  const get = () => outcome(docs.get({ TableName, Key }))
  const scanIndex = () => outcome(docs.scan({ TableName, IndexName: 'byG' }))
  for (const [reason, exception, request, unaffected] of [
    ['TableReadAccountLimitExceeded', 'RequestLimitExceeded', get, scanIndex],
    ['TableWriteKeyRangeThroughputExceeded', PROVISIONED, put, get],
    ['IndexReadMaxOnDemandThroughputExceeded', 'ThrottlingException', scanIndex, get],
    ['IndexWriteProvisionedThroughputExceeded', PROVISIONED, put, scanIndex],
  ] as const) {
    await tag(`${reason} 1/2`)
    const refused = `${exception} ${reason} ${TableName}${reason.startsWith('Index') ? '/index/byG' : ''}`
    t.deepEqual(
      [await unaffected(), await request(), await request(), await request()],
      ['done', refused, 'done', refused],
    )
  }
  await tag('ServerOverloaded')
  t.is(await get(), `ThrottlingException ServerOverloaded ${TableName}`)
  await tag('Misspelt')
  t.is(await get(), 'ValidationException')
  await db.untagResource({ ResourceArn, TagKeys: ['tavola:throttle'] })
  t.is(await get(), 'done')
})

test('nothing is throttled by default', async t => {
  const { db, docs } = await startOwnApi(t, { inMemory: true })
  const Tags = [{ Key: 'tavola:throttle', Value: 'ServerOverloaded' }]
  const TableName = await makeTable(db, { key: 'pk:S', more: { ...provisioned(1, 1), Tags } })
  for (const pk of ['a', 'b']) t.is(await outcome(docs.put({ TableName, Item: { pk, LARGE } })), 'done')
})

function create(db: DynamoDB, name: string, more = {}): Promise<string> {
  return refusal(makeTable(db, { name, key: 'pk:S', more }))
}

test('the quota of tables holds for simultaneous requests and for imports', async t => {
  const { db } = await startOwnApi(t, { inMemory: true, quotaTables: 2 })
  const answers = await Promise.all(['aaa', 'bbb', 'ccc', 'ddd'].map(name => create(db, name)))
  const full = /^LimitExceededException: .* limit of 2 tables/
  t.is(answers.filter(answer => full.test(answer)).length, 2)
  const TableCreationParameters = tableRequest({ key: 'pk:S' }) as never
  const source = { S3BucketSource: { S3Bucket: 'bucket' }, InputFormat: 'CSV' as const }
  t.regex(await refusal(db.importTable({ ...source, TableCreationParameters })), full)
  const [first = ''] = (await db.listTables({})).TableNames!
  t.regex(await create(db, first), /^ResourceInUseException/)
  await drop(db, first)
  t.is(await create(db, 'eee'), 'done')
})

test('an account at its quota of bytes, which counts indexes, can only read and delete', async t => {
  const dataDir = await tempFolder(t)
  const first = await startOwnApi(t, { dataDir })
  const TableName = await makeTable(first.db, { key: 'pk:S | sk:N', local: { byL: { key: 'pk:S | l:N' } } })
  const Item = { ...Key, sk: 1 }
  await first.docs.put({ TableName, Item: { ...Item, l: 1, text: 'x'.repeat(40_000) } })
  // A restart measures the size without the usual delay.
  await first.node.close()
  const { db, docs } = await startOwnApi(t, { dataDir, quotaBytes: 50_000, processes: 1 })
  const full = /^LimitExceededException: .* stores 80\d{3} bytes, and its quota is 50000/
  t.regex(await create(db, 'more'), full)
  const writes = [
    docs.put({ TableName, Item }),
    docs.update({ TableName, Key: Item }),
    docs.batchWrite({ RequestItems: { [TableName]: [{ PutRequest: { Item } }] } }),
    docs.transactWrite({ TransactItems: [{ Put: { TableName, Item } }] }),
    db.executeStatement({ Statement: `INSERT INTO "${TableName}" VALUE {'pk': 'b', 'sk': 1}` }),
  ]
  for (const answer of await Promise.all(writes.map(refusal))) t.regex(answer, full)
  t.like((await docs.get({ TableName, Key: Item })).Item, { l: 1 })
  t.is(await refusal(docs.delete({ TableName, Key: Item })), 'done')
})

test('the quotas of units limit provisioning and the on-demand tables together', async t => {
  const { db, docs } = await startOwnApi(t, { ...options, quotaWriteUnits: 2, quotaTableUnits: 50_000 })
  t.like(await db.describeLimits({}), { AccountMaxWriteCapacityUnits: 2, TableMaxReadCapacityUnits: 50_000 })
  t.regex(await create(db, 'aaa', provisioned(50_001, 1)), /Per table maximum: 50000/)
  t.is(await create(db, 'aaa', provisioned(50_000, 1)), 'done')
  t.regex(await create(db, 'bbb', provisioned(30_001, 1)), /80001 provisioned read capacity units, .* is 80000/)
  t.regex(await refusal(db.updateTable({ TableName: 'aaa', ...units(1, 3) })), /3 provisioned write capacity units/)
  for (const name of ['ccc', 'ddd']) await create(db, name)
  await docs.put({ TableName: 'ccc', Item: { ...Key, LARGE } })
  t.is(
    await outcome(docs.put({ TableName: 'ddd', Item: Key })),
    'RequestLimitExceeded TableWriteAccountLimitExceeded ddd',
  )
  t.is(await outcome(docs.put({ TableName: 'aaa', Item: Key })), 'done')
})
