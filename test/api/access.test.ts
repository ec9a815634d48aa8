// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Policy variables look like template placeholders.

import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { type DynamoDB, type DynamoDBClientConfig, ListTablesCommand } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { eventually } from '../../scripts/harness/wait.ts'
import { operation } from '../../server/gateway/operation.ts'
import { structure } from '../../server/gateway/shape/shape.ts'
import { clientOf } from '../helpers/clients.ts'
import { startTestNode } from '../helpers/node.ts'
import { operations, streamsOperations } from '../helpers/operations.ts'
import { makeTempFolder, tempFolder } from '../helpers/temp.ts'
import { BANK, keyOf, policyOf, SHOP, signedFetch, tableOf, writeCredentials } from './access.ts'

const arnOf = (table: string) => `arn:aws:dynamodb:us-east-1:${SHOP}:table/${table}`
const when = (Condition: object) => ({ policy: policyOf({ Condition }) })
const unless = (statement: object) => ({ policy: policyOf({}, { Effect: 'Deny', ...statement }) })

const folder = await makeTempFolder()
const metricsTokenFile = join(folder.path, 'token')
await writeFile(metricsTokenFile, 'scrape\n')
const credentials = await writeCredentials(folder.path, {
  shop: {},
  bank: { account: BANK },
  legacy: { account: undefined },
  admin: { account: undefined, administrator: true },
  nobody: { policy: policyOf({ Action: 's3:*' }) },
  remote: { sourceNetworks: ['192.0.2.0/24'] },
  ann: when({
    'ForAllValues:StringEquals': { 'dynamodb:LeadingKeys': '${aws:username}' },
    Null: { 'dynamodb:LeadingKeys': false },
  }),
  narrow: when({
    'ForAllValues:StringEquals': { 'dynamodb:Attributes': ['pk', 'a'] },
    StringEqualsIfExists: {
      'dynamodb:Select': 'SPECIFIC_ATTRIBUTES',
      'dynamodb:ReturnValues': ['NONE', 'UPDATED_NEW'],
    },
  }),
  atomic: when({ StringLike: { 'dynamodb:EnclosingOperation': '*Transact*' } }),
  blue: when({ StringEquals: { 'aws:ResourceTag/team': 'blue' } }),
  tagger: when({ StringEquals: { 'aws:RequestTag/team': 'blue' } }),
  keyed: unless({ Condition: { Bool: { 'dynamodb:FullTableScan': true } } }),
  notOne: unless({ Condition: { 'ForAnyValue:StringEquals': { 'dynamodb:LeadingKeys': '1' } } }),
  keeper: unless({ Action: ['dynamodb:DeleteItem', 'dynamodb:GetRecords', 'dynamodb:TagResource'] }),
  noBulkStart: unless({ Action: 'dynamodb:StartBulkOperation' }),
  noBulkItems: unless({ Action: 'dynamodb:BulkPutItems' }),
  anyDynamoDb: { policy: policyOf({ Action: 'dynamodb:*' }) },
  anyOwnItem: {
    policy: policyOf({ Action: '*', Condition: { 'ForAllValues:StringEquals': { 'dynamodb:LeadingKeys': 'a' } } }),
  },
  reverter: { policy: policyOf({ Action: ['dynamodb:*BulkOperation', 'tavola:RevertItems'] }) },
  frozen: { policy: policyOf({ Action: '*' }, { Effect: 'Deny', Action: 'dynamodb:PutItem' }) },
  parts: { policy: policyOf({ Resource: arnOf('orders/*') }) },
})
const node = await startTestNode({
  inMemory: true,
  credentials,
  metricsTokenFile,
  trustedProxies: ['127.0.0.1'],
  triggerHosts: ['127.0.0.1'],
})
const { endpoint } = node

function sdk(user: string, config?: DynamoDBClientConfig): DynamoDB {
  return clientOf(endpoint, { credentials: keyOf(user), ...config })
}

function headersOf(operation: string): Record<string, string> {
  const service = streamsOperations.some(({ name }) => name === operation) ? 'DynamoDBStreams' : 'DynamoDB'
  return { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `${service}_20120810.${operation}` }
}

async function call(user: string, operation: string, input: object, headers?: object) {
  const request = {
    method: 'POST',
    url: endpoint,
    headers: { ...headersOf(operation), ...headers },
    body: JSON.stringify(input),
  }
  return JSON.parse((await signedFetch(user, request)).text || '{}')
}

/** Returns `ok`, or the error's code without `Exception`. A denied statement counts as the request's error. */
async function outcome(...args: Parameters<typeof call>): Promise<string> {
  const answer = await call(...args)
  if (JSON.stringify(answer).includes('"Code":"AccessDenied"')) return 'AccessDenied'
  return answer.__type?.replaceAll(/.*#|Exception/g, '') ?? 'ok'
}

const get = (user: string, path: string) => signedFetch(user, { method: 'GET', url: endpoint + path })

const TableName = 'orders'
const Tags = [{ Key: 'Team', Value: 'blue' }]
const { TableDescription } = await sdk('shop').createTable(
  tableOf(TableName, {
    Tags,
    AttributeDefinitions: [
      { AttributeName: 'pk', AttributeType: 'S' },
      { AttributeName: 'n', AttributeType: 'N' },
    ],
    GlobalSecondaryIndexes: [
      { IndexName: 'byN', KeySchema: [{ AttributeName: 'n', KeyType: 'HASH' }], Projection: { ProjectionType: 'ALL' } },
    ],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
  }),
)
const StreamArn = TableDescription!.LatestStreamArn!
const key = (S: string) => ({ pk: { S } })
const Key = key('ann')
await sdk('shop').createTable(tableOf('other'))
await sdk('shop').putItem({ TableName, Item: Key })

test.after.always(() => node.close().then(folder.remove))

test('every operation has permissions', t => {
  t.deepEqual(
    [...operations, ...streamsOperations].filter(
      ({ permissions }) =>
        permissions === 'handler' || typeof ('lookUp' in permissions ? permissions.lookUp : permissions) !== 'function',
    ),
    [],
  )
  // @ts-expect-error An operation without permissions does not compile.
  operation({ name: 'New', kind: 'control', input: structure({}), handle: () => ({}) })
  // @ts-expect-error Neither does an item operation without its work.
  operation({ name: 'New', kind: 'item-read', input: structure({}), permissions: () => [], handle: () => ({}) })
})

test("the SDK gets DynamoDB's errors and corrects its clock", async t => {
  await t.throwsAsync(sdk('unknown').listTables(), { name: 'UnrecognizedClientException' })
  const wrong = [{ credentials: { ...keyOf('shop'), secretAccessKey: 'x' } }, { region: 'eu-west-1' }]
  for (const config of wrong)
    await t.throwsAsync(sdk('shop', config).listTables(), { name: 'InvalidSignatureException' })
  const skewed = sdk('shop', { systemClockOffset: 1e7 })
  await t.throwsAsync(skewed.listTables(), { message: /^Signature not yet current/ })
  await skewed.listTables()
  await t.throwsAsync(sdk('nobody').getItem({ TableName: 'absent', Key }), {
    name: 'AccessDeniedException',
    message:
      `User: arn:aws:iam::${SHOP}:user/nobody is not authorized to perform: dynamodb:GetItem on resource: ` +
      `${arnOf('absent')} because no identity-based policy allows the dynamodb:GetItem action`,
  })
})

test('a compressed body is verified as sent, and DescribeEndpoints names this server', async t => {
  const headers = { ...headersOf('DescribeEndpoints'), 'content-encoding': 'gzip' }
  const { text } = await signedFetch('shop', { method: 'POST', url: endpoint, headers, body: gzipSync('{}') })
  t.is(JSON.parse(text).Endpoints[0].Address, new URL(endpoint).host)
})

const equals = (value: object) => ({ ComparisonOperator: 'EQ', AttributeValueList: [value] })
const sql = (Statement: string) => ({ Statement })
const ALL = 'SELECT * FROM orders'
const MINE = "WHERE pk = 'ann'"

/** Each request is allowed with the first value and denied with the second. */
const RULES: [user: string, values: [string, string], requests: (x: string) => [string, object][]][] = [
  [
    'ann',
    ['ann', 'bob'],
    x => [
      ['GetItem', { Key: key(x) }],
      ['PutItem', { Item: key(x), Key }],
      ['UpdateItem', { Key: key(x) }],
      ['DeleteItem', { TableName: 'other', Key: key(x) }],
      ['Query', { KeyConditions: { pk: equals({ S: x }) } }],
      ['Query', { KeyConditionExpression: ':v = pk', ExpressionAttributeValues: { ':v': { S: x } } }],
      ['BatchGetItem', { RequestItems: { other: { Keys: [Key] }, orders: { Keys: [key(x)] } } }],
      ['BatchWriteItem', { RequestItems: { other: [{ DeleteRequest: { Key: key(x) } }] } }],
      ['TransactGetItems', { TransactItems: [{ Get: { TableName, Key: key(x) } }] }],
      ['TransactWriteItems', { TransactItems: [{ Put: { TableName, Item: key(x) } }] }],
      ['ExecuteStatement', sql(`${ALL} WHERE pk IN ['${x}']`)],
      ['ExecuteStatement', sql(`INSERT INTO other VALUE {'pk': '${x}'}`)],
      ['ExecuteStatement', { Statement: 'UPDATE orders SET a = 1 WHERE pk = ?', Parameters: [{ S: x }] }],
      ['BatchExecuteStatement', { Statements: [sql('?'), sql(`${ALL} WHERE pk IN ['ann'] AND pk = '${x}'`)] }],
      ['ExecuteTransaction', { TransactStatements: [sql(`DELETE FROM other WHERE pk = '${x}'`)] }],
    ],
  ],
  ['ann', ['GetItem', 'Scan'], x => [[x, { Key }]]],
  ['notOne', ['10', '1.00'], N => [['Query', { IndexName: 'byN', KeyConditions: { n: equals({ N }) } }]]],
  [
    'narrow',
    ['a', 'b'],
    x => [
      ['GetItem', { Key, ProjectionExpression: '#x.c', ExpressionAttributeNames: { '#x': x } }],
      ['BatchGetItem', { RequestItems: { orders: { Keys: [Key], AttributesToGet: [x] } } }],
      ['Scan', { ProjectionExpression: 'pk', FilterExpression: `size(${x}) > size(pk)` }],
      ['Scan', { AttributesToGet: ['pk'], ScanFilter: { [x]: equals({ S: 'v' }) } }],
      ['PutItem', { Item: { ...Key, [x]: { S: 'v' } } }],
      ['UpdateItem', { Key, UpdateExpression: `SET a = ${x}` }],
      ['UpdateItem', { Key, ConditionExpression: `attribute_exists(${x})` }],
      ['UpdateItem', { Key, AttributeUpdates: { [x]: { Action: 'DELETE' } } }],
      ['UpdateItem', { Key, Expected: { [x]: { Exists: false } } }],
      ['ExecuteStatement', sql(`SELECT pk FROM orders WHERE ${x} = 1`)],
      ['ExecuteStatement', sql(`UPDATE orders SET ${x} = 1 ${MINE}`)],
    ],
  ],
  ['narrow', ['a', '*'], x => [['ExecuteStatement', sql(`SELECT ${x} FROM orders`)]]],
  ['narrow', ['UpdateItem', 'GetItem'], x => [[x, { Key }]]],
  [
    'narrow',
    ['NONE', 'ALL_OLD'],
    x => [
      ['UpdateItem', { Key, ReturnValues: x }],
      ['UpdateItem', { Key, ReturnValuesOnConditionCheckFailure: x }],
    ],
  ],
  [
    'narrow',
    ['MODIFIED', 'ALL'],
    x => [['ExecuteStatement', sql(`UPDATE orders SET a = 1 ${MINE} RETURNING ${x} NEW *`)]],
  ],
  ['atomic', ['TransactGetItems', 'GetItem'], x => [[x, { Key, TransactItems: [{ Get: { TableName, Key } }] }]]],
  ['keyed', ['AND', 'OR'], x => [['ExecuteStatement', sql(`${ALL} ${MINE} ${x} a = 1`)]]],
  [
    'keeper',
    ['Put', 'Delete'],
    x => [['TransactWriteItems', { TransactItems: [{ [x]: { TableName, Key, Item: Key } }] }]],
  ],
  ['keeper', ['Ignored', 'Tags'], x => [['CreateTable', tableOf('untagged', { [x]: Tags })]]],
  ['blue', ['orders', 'other'], x => [['Scan', { TableName: arnOf(x) }]]],
  ['tagger', ['blue', 'red'], Value => [['CreateTable', tableOf(Value, { Tags: [{ Key: 'team', Value }] })]]],
  ['parts', ['."byN"', ''], x => [['ExecuteStatement', sql(ALL + x)]]],
  ['parts', ['DescribeStream', 'DescribeTable'], x => [[x, { StreamArn }]]],
  [
    'parts',
    ['stream', 'table'],
    x => [['TagResource', { ResourceArn: x === 'stream' ? StreamArn : arnOf(TableName), Tags }]],
  ],
]

for (const [user, [allowed, denied], requests] of RULES)
  test.serial(`the policy of ${user} allows '${allowed}' and denies '${denied}'`, async t => {
    for (const [value, expected] of [
      [allowed, 'ok'],
      [denied, 'AccessDenied'],
    ] as const)
      for (const [operation, input] of requests(value))
        t.is(await outcome(user, operation, { TableName, ...input }), expected, `${operation} ${JSON.stringify(input)}`)
  })

test('an invalid statement fails alone under a fine-grained policy, and the others are still checked', async t => {
  const select = (...Parameters: object[]) => ({ Statement: `${ALL} WHERE pk = ?`, Parameters })
  const invalid = [sql(`${ALL} WHERE pk = ?`), select(Key.pk, Key.pk), select({ N: 'x' }), select({ SS: [] })]
  const batch = (S: string) => ({ Statements: [...invalid, select({ S })] })
  const answer = await call('ann', 'BatchExecuteStatement', batch('ann'))
  t.like(answer.Responses, [...invalid.map(() => ({ Error: { Code: 'ValidationError' } })), { Item: Key }])
  t.is(await outcome('ann', 'BatchExecuteStatement', batch('bob')), 'AccessDenied')
})

test('one denied item stops the whole batch', async t => {
  const orders = ['ann', 'eve'].map(name => ({ PutRequest: { Item: { ...key(name), batch: { S: 'v' } } } }))
  t.is(await outcome('ann', 'BatchWriteItem', { RequestItems: { orders } }), 'AccessDenied')
  t.is((await sdk('shop').getItem({ TableName, Key })).Item!.batch, undefined)
})

test("no operation accepts another account's ARN", async t => {
  const { StreamDescription } = await call('shop', 'DescribeStream', { StreamArn })
  const shard = { StreamArn, ShardId: StreamDescription.Shards[0].ShardId, ShardIteratorType: 'TRIM_HORIZON' }
  const { BackupDetails } = await call('shop', 'CreateBackup', { TableName, BackupName: 'copy' })
  const arn = arnOf(TableName)
  const names = {
    TableName: arn,
    TableArn: arn,
    ResourceArn: arn,
    SourceTableArn: arn,
    TargetTableName: 'copy',
    S3Bucket: `b-${BANK}`,
  }
  const iterator = await call('shop', 'GetShardIterator', shard)
  const input = {
    ...names,
    ...shard,
    ...iterator,
    ...BackupDetails,
    Key,
    Item: Key,
    Tags,
    Policy: '{}',
    ...sql(`SELECT * FROM "${arn}"`),
  }
  const answers = await Promise.all(
    [...operations, ...streamsOperations].map(async ({ name }) => ({
      name,
      result: await outcome('bank', name, input),
      text: (await call('bank', name, input)).message as string | undefined,
    })),
  )
  const { ok, AccessDenied, Validation: _, ...rest } = Object.groupBy(answers, ({ result }) => result)
  t.deepEqual(
    ok!.map(({ name }) => name),
    ['DescribeEndpoints', 'DescribeLimits', 'ListBulkOperations', 'ListGlobalTables', 'ListTables'],
  )
  t.true(AccessDenied!.length >= 12)
  const forOwners = answers.filter(({ text }) => text?.startsWith('This action is only supported by accounts'))
  t.true(forOwners.length >= 18)
  t.deepEqual(rest, {})
})

test('a table name never reaches into another account', async t => {
  for (const user of ['bank', 'legacy'])
    for (const name of [TableName, `${SHOP}:orders`]) {
      t.regex(await outcome(user, 'ExecuteStatement', sql(`SELECT * FROM "${name}"`)), /ResourceNotFound|Validation/)
      t.regex(await outcome(user, 'Scan', { TableName: name }), /ResourceNotFound|Validation/)
    }
  t.is(await outcome('admin', 'Scan', { TableName }, { 'x-tavola-account': SHOP }), 'ok')
})

test('a resource policy shares a table with another account', async t => {
  await sdk('shop').createTable(tableOf('shared'))
  const arn = arnOf('shared')
  const put = (statement: object) =>
    outcome('shop', 'PutResourcePolicy', {
      ResourceArn: arn,
      Policy: JSON.stringify(policyOf({ Principal: { AWS: BANK }, Resource: arn, ...statement })),
    })
  t.is(await put({ Condition: { StringEqual: { a: 'b' } } }), 'Validation')
  t.is(await put({ Effect: 'Deny', Principal: '*' }), 'AccessDenied')
  t.is(await put({}), 'ok')
  await sdk('bank').putItem({ TableName: arn, Item: Key })
  t.deepEqual((await sdk('shop').scan({ TableName: 'shared' })).Items, [Key])
  t.is(
    await outcome('bank', 'BatchGetItem', { RequestItems: { [arn]: { Keys: [Key] }, orders: { Keys: [Key] } } }),
    'Validation',
  )
  t.is(await outcome('bank', 'DeleteResourcePolicy', { ResourceArn: arn }), 'Validation')
  await sdk('shop').deleteResourcePolicy({ ResourceArn: arn })
  t.is(await outcome('bank', 'Scan', { TableName: arn }), 'AccessDenied')
})

test('an account imports only from its own buckets', async t => {
  const from = (S3Bucket: string, S3KeyPrefix?: string) =>
    outcome('bank', 'ImportTable', {
      S3BucketSource: { S3Bucket, S3KeyPrefix },
      InputFormat: 'CSV',
      TableCreationParameters: tableOf('imported'),
    })
  t.deepEqual(
    [await from('exports'), await from(`exports-${SHOP}`), await from(`exports-${BANK}`)],
    ['AccessDenied', 'AccessDenied', 'ok'],
  )
  t.is(await from(`exports-${BANK}`, '../exports/'), 'AccessDenied')
})

test('a revert needs its own action, and shows items only to those who may scan the table', async t => {
  const input = { TableName, ClientToken: 'token', RevertFromTime: 1 }
  const start = async (user: string, more = {}) =>
    JSON.stringify(await call(user, 'StartBulkRevertItems', { ...input, ...more }))
  t.regex(await start('anyDynamoDb'), /tavola:RevertItems on resource: \S+:table\/orders/)
  t.regex(await start('anyOwnItem'), /tavola:RevertItems/)
  t.regex(await start('frozen'), /dynamodb:PutItem/)
  t.regex(await start('bank', { TableName: arnOf(TableName) }), /only supported by accounts|not authorized/)
  t.regex(await start('reverter', { FilterExpression: 'attribute_exists(a)' }), /dynamodb:Scan/)
  t.regex(await start('reverter'), /Point in time recovery is not enabled/)
  const BulkOperationArn = `arn:aws:dynamodb:us-east-1:${SHOP}:bulk-operation/01799416920000-01234567`
  const list = (user: string) => outcome(user, 'ListBulkRevertItems', { TableName, BulkOperationArn, List: 'SAMPLES' })
  t.deepEqual(await Promise.all(['reverter', 'narrow', 'shop'].map(list)), [
    'AccessDenied',
    'AccessDenied',
    'ResourceNotFound',
  ])
})

test('a wildcard in a resource policy does not grant a revert', async t => {
  const { endpoint, close } = await startTestNode({ inMemory: true, credentials })
  t.teardown(close)
  const owner = clientOf(endpoint, { credentials: keyOf('shop') })
  const Principal = { AWS: `arn:aws:iam::${SHOP}:user/anyDynamoDb` }
  async function start(TableName: string, Action: string): Promise<string> {
    const Statement = [{ Effect: 'Allow', Principal, Action, Resource: '*' }]
    await owner.createTable(
      tableOf(TableName, { ResourcePolicy: JSON.stringify({ Version: '2012-10-17', Statement }) }),
    )
    const body = JSON.stringify({ TableName, ClientToken: 'token', RevertFromTime: 1 })
    const headers = headersOf('StartBulkRevertItems')
    return (await signedFetch('anyDynamoDb', { method: 'POST', url: endpoint, headers, body })).text
  }
  t.regex(await start('wildcard', '*'), /AccessDenied.*tavola:RevertItems/)
  t.notRegex(await start('named', 'tavola:RevertItems'), /AccessDenied/)
})

test('a bulk put needs its two actions, and the table and both buckets of its own account', async t => {
  const start = (user: string, input: string, output: string, TableName = 'other', S3KeyPrefix?: string) =>
    call(user, 'StartBulkPutItems', {
      TableName,
      ClientToken: 'token',
      InputS3Configuration: { S3Bucket: input, InputFormat: 'DYNAMODB_JSON' },
      OutputS3Configuration: { S3Bucket: output, S3KeyPrefix, OutputType: ['ERROR'] },
    })
  const [own, foreign] = [`files-${SHOP}`, `files-${BANK}`]
  const refusals = [
    [await start('shop', foreign, own), /s3:GetObject/],
    [await start('shop', own, foreign), /s3:PutObject/],
    [await start('shop', own, own, 'other', `../${foreign}`), /s3:PutObject/],
    [await start('noBulkStart', own, own), /dynamodb:StartBulkOperation on resource: \S+:bulk-operation\/\*/],
    [await start('noBulkItems', own, own), /dynamodb:BulkPutItems on resource: \S+:table\/other/],
    [await start('ann', own, own), /not authorized/],
    [await start('bank', foreign, foreign, arnOf('other')), /only supported by accounts/],
  ] as const
  for (const [answer, reason] of refusals) t.regex(JSON.stringify(answer), reason)
  const { BulkOperationArn } = (await start('shop', own, own)).BulkOperationDescription
  for (const name of ['DescribeBulkOperation', 'CancelBulkOperation'])
    t.not(await outcome('bank', name, { BulkOperationArn }), 'ok')
  t.is(await outcome('shop', 'DescribeBulkOperation', { BulkOperationArn }), 'ok')
  t.deepEqual(await call('bank', 'ListBulkOperations', {}), { BulkOperationsSummaryList: [] })
})

test('a trigger needs the permission to read its stream', async t => {
  const url = `${endpoint}/2015-03-31/event-source-mappings/`
  const body = JSON.stringify({
    EventSourceArn: StreamArn,
    FunctionName: `${endpoint}/f`,
    StartingPosition: 'LATEST',
    Enabled: false,
  })
  const send = (user: string, method: string, id = '') => signedFetch(user, { method, url: url + id, body }, 'lambda')
  for (const user of ['unknown', 'nobody', 'keeper', 'bank']) t.is((await send(user, 'POST')).status, 403)
  const created = await send('shop', 'POST')
  t.is(created.status, 202, created.text)
  const { UUID } = JSON.parse(created.text)
  t.is((await send('keeper', 'PUT', UUID)).status, 403)
  t.is((await send('bank', 'DELETE', UUID)).status, 404)
})

test('administrative pages need an administrator and show no secrets', async t => {
  for (const [path, content] of Object.entries({ cluster: /orders/, access: /user\/ann/, audit: /CreateTable/ })) {
    t.is((await fetch(`${endpoint}/admin/${path}`)).status, 403)
    t.is((await get('legacy', `/admin/${path}`)).status, 403)
    const read = async () => (await get('admin', `/admin/${path}`)).text
    // Processes share their audit entries only every ten seconds.
    t.true(await eventually(async () => content.test(await read()), true), path)
    t.notRegex(await read(), /hush/)
  }
  t.like(JSON.parse((await get('ann', '/admin/identity')).text), { account: SHOP, administrator: false })
  t.regex((await get('nobody', '/contributor-insights?table=orders')).text, /dynamodb:DescribeContributorInsights/)
  t.regex((await get('nobody', '/table-replicas?table=orders')).text, /tavola:GetMetrics/)
  t.is((await fetch(`${endpoint}/readyz`)).status, 200)
})

test('metrics show an account only its own tables', async t => {
  const scrape = (token: string) => fetch(`${endpoint}/metrics`, { headers: { authorization: `Bearer ${token}` } })
  t.is((await scrape('wrong')).status, 403)
  t.regex(await (await scrape('scrape')).text(), /^tavola_access_requests_total\{result="allowed"\} [1-9]/m)
  for (const [user, sees] of Object.entries({ admin: true, shop: true, bank: false, legacy: false }))
    t.is((await get(user, '/metrics')).text.includes('orders'), sees, user)
})

test('the source address is the last hop before the trusted proxies', async t => {
  const via = (hops: string) => outcome('remote', 'ListTables', {}, { 'x-forwarded-for': hops })
  t.deepEqual([await via('192.0.2.1, 127.0.0.1'), await via('192.0.2.1, 198.51.100.1')], ['ok', 'AccessDenied'])
  t.is(await outcome('remote', 'ListTables', {}), 'AccessDenied')
  for (const hops of ['192.0.2.1:4711', '[::ffff:192.0.2.1]:4711', '[::ffff:c000:201]', '192.0.2.1, 127.0.0.1:80'])
    t.is(await via(hops), 'ok', hops)
  for (const hops of ['192.0.2.1, 198.51.100.1:80', '192.0.2.1:x']) t.is(await via(hops), 'AccessDenied', hops)
})

test('STS answers in XML, also on an open server', async t => {
  const identity = (user: string, base = endpoint) =>
    signedFetch(user, { method: 'GET', url: `${base}/?Action=GetCallerIdentity` }, 'sts')
  t.regex((await identity('nobody')).text, /<Arn>arn:aws:iam::1{12}:user\/nobody<\/Arn><UserId>AIDA/)
  t.regex((await identity('unknown')).text, /<Code>InvalidClientTokenId</)
  const open = await startTestNode({ inMemory: true })
  t.teardown(open.close)
  t.regex((await identity('unknown', open.endpoint)).text, /<Account>123456789012</)
})

test('the audit log has one line per decision and no item data', async t => {
  const auditLog = join(await tempFolder(t), 'audit.jsonl')
  const own = await startTestNode({ inMemory: true, credentials, auth: 'permissive', auditLog, auditEvents: 'writes' })
  t.teardown(own.close)
  const db = (user: string) => sdk(user, { endpoint: own.endpoint })
  await db('unknown').createTable(tableOf(TableName))
  await db('legacy').executeStatement(sql("INSERT INTO orders VALUE {'pk': 'hush'}"))
  await own.client().send(new ListTablesCommand())
  await t.throwsAsync(db('nobody').getItem({ TableName, Key: key('hush') }))
  await signedFetch('remote', {
    method: 'GET',
    url: `${own.endpoint}/admin/identity`,
    headers: { 'x-forwarded-for': '192.0.2.1' },
  })
  await own.close()
  const text = await readFile(auditLog, 'utf8')
  t.notRegex(text, /hush/)
  const lines = text.trim().split('\n')
  // Each process of a server writes its own batches, so the entries are in no particular order.
  const entries = lines.map(line => JSON.parse(line)).sort((a, b) => a.result.localeCompare(b.result))
  t.is(entries.length, 4)
  t.like(entries, [
    { result: 'allowed', action: 'dynamodb:PartiQLInsert', policy: 'identity', statement: '#1' },
    { result: 'denied', resource: arnOf(TableName), account: SHOP },
    { result: 'unauthenticated', sourceIp: '127.0.0.1' },
    { result: 'unverified', operation: 'CreateTable', accessKeyId: 'unknown' },
  ])
})
