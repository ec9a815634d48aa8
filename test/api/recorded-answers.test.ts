/** Answers that were recorded on AWS, mostly by the project ack-api-quirks, and that the API reference does not state. */
import test from 'ava'
import {
  active,
  attributeDefinitions,
  INVALID_PARAMETER,
  indexed,
  invalid,
  keySchema,
  makeTable,
  projection,
  refusal,
  startApi,
  tableRequest,
} from './api.ts'
import { backedUp } from './backups.ts'

const { db, docs } = await startApi()

const units = (count: number) => ({ ReadCapacityUnits: count, WriteCapacityUnits: count })
const describe = async (TableName: string) => (await db.describeTable({ TableName })).Table!

async function update(TableName: string, request: object) {
  const { TableDescription } = await db.updateTable({ TableName, ...request })
  await active(db, TableName)
  return TableDescription!
}

test('CreateTable refuses a maximum of -1, and missing definitions', async t => {
  const create = (more: object) => invalid(db.createTable(tableRequest({ key: 'pk:S', more })))
  const OnDemandThroughput = { MaxReadRequestUnits: -1, MaxWriteRequestUnits: -1 }
  const index = { IndexName: 'same', KeySchema: keySchema('pk:S'), Projection: projection(), OnDemandThroughput }
  const outside = (subject: string) =>
    `${INVALID_PARAMETER}Requested MaxReadRequestUnits for OnDemandThroughput for ${subject} is outside of valid range`
  t.is(await create({ OnDemandThroughput }), outside('table'))
  t.is(await create({ GlobalSecondaryIndexes: [index] }), outside('index : same'))
  t.is(
    await create({ AttributeDefinitions: undefined }),
    "1 validation error detected: Value null at 'attributeDefinitions' failed to satisfy constraint: Member must not be null",
  )
  t.is(await create({ AttributeDefinitions: [] }), 'Invalid KeySchema: Some index key attribute have no definition')
})

test('a Query for one item has no start key, and a repeated transaction reads the larger image', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const Key = { pk: 'a' }
  const query = { TableName, KeyConditionExpression: 'pk = :a', ExpressionAttributeValues: { ':a': 'a' } }
  t.is(await invalid(docs.query({ ...query, ExclusiveStartKey: Key })), 'The provided exclusive start key is invalid')
  for (const action of [{ Delete: { TableName, Key } }, { Put: { TableName, Item: Key } }]) {
    await docs.put({ TableName, Item: { ...Key, text: 'x'.repeat(9000) } })
    const write = () =>
      docs.transactWrite({
        TransactItems: [action],
        ClientRequestToken: Object.keys(action)[0],
        ReturnConsumedCapacity: 'TOTAL',
      })
    await write()
    t.like((await write()).ConsumedCapacity, [{ ReadCapacityUnits: 6 }])
  }
})

test('SSEType alone enables encryption, and enabling it again is accepted', async t => {
  const TableName = await makeTable(db, { key: 'pk:S', more: { SSESpecification: { SSEType: 'KMS' } } })
  t.like((await describe(TableName)).SSEDescription, { Status: 'ENABLED' })
  t.like((await update(TableName, { SSESpecification: { Enabled: true } })).SSEDescription, { Status: 'UPDATING' })
})

test('a switch shows the new capacity, a change shows the old one, and the history outlasts a switch', async t => {
  const TableName = await makeTable(db, { key: 'pk:S', global: { byA: { key: 'a:S' } } })
  const index = (count: number) => ({
    GlobalSecondaryIndexUpdates: [{ Update: { IndexName: 'byA', ProvisionedThroughput: units(count) } }],
  })
  t.regex(await invalid(update(TableName, index(1))), /The only Updates for index: byA/)
  t.regex(
    await invalid(update(TableName, { GlobalSecondaryIndexUpdates: [], DeletionProtectionEnabled: true })),
    /List of GlobalSecondaryIndexUpdates is empty/,
  )
  const GlobalSecondaryIndexes = [{ IndexStatus: 'UPDATING', ProvisionedThroughput: units(2) }]
  t.like(await update(TableName, { BillingMode: 'PROVISIONED', ProvisionedThroughput: units(5), ...index(2) }), {
    BillingModeSummary: { BillingMode: 'PROVISIONED' },
    ProvisionedThroughput: units(5),
    GlobalSecondaryIndexes,
  })
  t.like(await update(TableName, index(3)), { TableStatus: 'ACTIVE', GlobalSecondaryIndexes })
  await update(TableName, {
    BillingMode: 'PROVISIONED',
    ProvisionedThroughput: units(4),
  })
  await update(TableName, { BillingMode: 'PAY_PER_REQUEST' })
  t.truthy((await describe(TableName)).ProvisionedThroughput!.LastDecreaseDateTime)
})

test('descriptions are sorted, and a restore can rename the indexes that they show', async t => {
  const TableName = await makeTable(db, {
    key: 'pk:S | sk:S',
    global: { byA: { key: 'a:S', project: ['z', 'b'] } },
    local: { near: { key: 'pk:S | a:S' } },
  })
  await docs.put({ TableName, Item: { pk: 'p', sk: 's', a: 'a' } })
  const global = { IndexName: 'global', KeySchema: keySchema('a:S'), Projection: projection(['b', 'z']) }
  const local = { IndexName: 'local', KeySchema: keySchema('pk:S | a:S'), Projection: projection() }
  t.like(await describe(TableName), {
    AttributeDefinitions: attributeDefinitions('a:S pk:S sk:S'),
    GlobalSecondaryIndexes: [{ Projection: global.Projection }],
  })
  const BackupArn = await backedUp(db, TableName)
  const restore = (more: object) =>
    db.restoreTableFromBackup({
      BackupArn,
      TargetTableName: 'renamed',
      GlobalSecondaryIndexOverride: [global],
      LocalSecondaryIndexOverride: [local],
      ...more,
    })
  const provisioned = { BillingModeOverride: 'PROVISIONED', ProvisionedThroughputOverride: units(1) }
  const withUnits = { GlobalSecondaryIndexOverride: [{ ...global, ProvisionedThroughput: units(1) }] }
  const refusals: [object, RegExp][] = [
    [provisioned, /^Invalid Request: Must specify provisioned throughput for index global$/],
    [withUnits, /PAY_PER_REQUEST for index global$/],
    [
      { ...provisioned, ...withUnits, OnDemandThroughputOverride: { MaxReadRequestUnits: 1 } },
      /unless BillingModeOverride/,
    ],
    [{ OnDemandThroughputOverride: { MaxReadRequestUnits: 0 } }, /OnDemandThroughput is outside of valid range/],
    [{ GlobalSecondaryIndexOverride: [global, { ...global, IndexName: 'twin' }] }, /Index twin does not match/],
    [{ GlobalSecondaryIndexOverride: [{ ...global, IndexName: 'local' }] }, /Duplicate index name/],
  ]
  for (const [request, error] of refusals) t.regex(await invalid(restore(request)), error)
  await restore({})
  await active(db, 'renamed')
  for (const { IndexName } of [global, local]) await indexed(docs, 'renamed', IndexName, 1)
})

test('a backup lists only enabled features, and foreign ARNs get their own errors', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const BackupArn = await backedUp(db, TableName)
  t.deepEqual((await db.describeBackup({ BackupArn })).BackupDescription!.SourceTableFeatureDetails, {})
  const elsewhere = BackupArn.replace('us-east-1', 'eu-west-1')
  t.regex(await refusal(db.deleteBackup({ BackupArn: elsewhere })), /^BackupNotFoundException/)
  t.regex(await invalid(db.listBackups({ ExclusiveStartBackupArn: elsewhere })), /does not match the region$/)
  const restore = (SourceTableArn?: string) =>
    invalid(db.restoreTableToPointInTime({ SourceTableArn, TargetTableName: 'none', UseLatestRestorableTime: true }))
  t.regex(await restore(), /'TableName' is required/)
  t.regex(await restore(TableName), /sourceTableArn is not a valid ARN/)
  t.regex(await restore('arn:aws:dynamodb:us-east-1:111122223333:table/other'), /^This action is only supported/)
})

test('UpdateTable raises no maximum and no warm throughput above the quota', async t => {
  const TableName = await makeTable(db, { key: 'pk:S', global: { byA: { key: 'a:S' } } })
  const onIndex = (change: object) => ({ GlobalSecondaryIndexUpdates: [{ Update: { IndexName: 'byA', ...change } }] })
  const maximums = (MaxReadRequestUnits?: number, MaxWriteRequestUnits?: number) => ({
    OnDemandThroughput: { MaxReadRequestUnits, MaxWriteRequestUnits },
  })
  const refusals: [object, string, string][] = [
    [maximums(40_001, 1000), 'MaxReadRequestUnits for OnDemandThroughput for table', 'Read'],
    [onIndex(maximums(1000, 40_001)), 'MaxWriteRequestUnits for OnDemandThroughput for index : byA', 'Write'],
    [
      onIndex({ WarmThroughput: { ReadUnitsPerSecond: 40_001 } }),
      'ReadUnitsPerSecond for WarmThroughput for index byA',
      'Read',
    ],
  ]
  for (const [request, what, access] of refusals)
    t.is(
      await refusal(update(TableName, request)),
      `LimitExceededException: Subscriber limit exceeded: Requested ${what} exceeds TableMax${access}CapacityUnits of the account in region us-east-1`,
    )
  t.is((await describe(TableName)).OnDemandThroughput, undefined)

  for (let i = 0; i < 2; i++) t.like(await update(TableName, maximums(40_000, 1000)), maximums(40_000, 1000))
  t.like(await update(TableName, maximums(-1, -1)), maximums(-1, -1))
  await update(TableName, onIndex(maximums(5000, 5000)))
  await update(TableName, onIndex(maximums(6000)))
  t.like(await describe(TableName), { GlobalSecondaryIndexes: [maximums(6000, 5000)] })

  const warm = { WarmThroughput: { ReadUnitsPerSecond: 50_000, WriteUnitsPerSecond: 4000 } }
  await t.notThrowsAsync(update(await makeTable(db, { key: 'pk:S', more: warm }), warm), 'it is not raised')
})

test('the class STANDARD for a table that never had a class changes nothing, and does not count', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const change = (TableClass: string) => update(TableName, { TableClass })
  for (let i = 0; i < 3; i++) await change('STANDARD')
  t.is((await describe(TableName)).TableClassSummary, undefined)
  await change('STANDARD_INFREQUENT_ACCESS')
  await change('STANDARD')
  t.like((await describe(TableName)).TableClassSummary, { TableClass: 'STANDARD' })
  t.regex(await refusal(change('STANDARD_INFREQUENT_ACCESS')), /^LimitExceededException.*2 times in 30 day/)
})

/** DynamoDB throttles a second change within 15 seconds. Tavola does not imitate that delay. */
test('deletion protection changes at once, and a table can be deleted right after', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  for (const DeletionProtectionEnabled of [true, true, false]) {
    const { TableDescription } = await db.updateTable({ TableName, DeletionProtectionEnabled })
    t.like(TableDescription, { TableStatus: 'ACTIVE', DeletionProtectionEnabled })
  }
  await t.notThrowsAsync(db.deleteTable({ TableName }))
})
