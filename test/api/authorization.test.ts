/** The parts of a request that are authorized alone, what is checked before the policies, and shared tables. */

import { join } from 'node:path'
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { systemRandom } from '../../server/base/random.ts'
import { TABLES } from '../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../server/ports/metadata/local/local.ts'
import { clientOf } from '../helpers/clients.ts'
import { startTestNode } from '../helpers/node.ts'
import { makeTempFolder, tempFolder } from '../helpers/temp.ts'
import { BANK, keyOf, policyOf, SHOP, signedFetch, tableOf, writeCredentials } from './access.ts'
import { create, refusal } from './api.ts'
import { search, vectorIndex } from './vectors.ts'

const TableName = 'orders'
const ARN = `arn:aws:dynamodb:us-east-1:${SHOP}:table/${TableName}`
const BUCKET = `files-${SHOP}`
const when = (Condition: object) => ({ policy: policyOf({ Condition }) })
const unless = (statement: object) => ({ policy: policyOf({}, { Effect: 'Deny', ...statement }) })

const DYNAMODB = { Action: 'dynamodb:*' }
const SCRATCH = { ...DYNAMODB, Resource: 'arn:aws:dynamodb:*:*:table/scratch*' }
const NO_SCAN = { Effect: 'Deny', Action: 'dynamodb:Scan' }
const SOME_ATTRIBUTES = {
  'ForAllValues:StringEquals': { 'dynamodb:Attributes': ['pk'] },
  StringEqualsIfExists: { 'dynamodb:Select': 'SPECIFIC_ATTRIBUTES' },
}
/** None of these keys may scan every table. */
const IMPORTERS = {
  scratch: { policy: policyOf(SCRATCH) },
  allButOne: { policy: policyOf(DYNAMODB, { ...NO_SCAN, Resource: `${ARN}-deleted` }) },
  untagged: { policy: policyOf(DYNAMODB, { ...NO_SCAN, Condition: { Null: { 'aws:ResourceTag/private': false } } }) },
  columns: { policy: policyOf({ ...DYNAMODB, Condition: SOME_ATTRIBUTES }) },
  inbox: { policy: policyOf(SCRATCH, { Action: 's3:GetObject', Resource: `arn:aws:s3:::${BUCKET}/inbox/*` }) },
}

const folder = await makeTempFolder()
const credentials = await writeCredentials(folder.path, {
  shop: {},
  bank: { account: BANK },
  admin: { administrator: true },
  nobody: unless({}),
  any: when({ 'ForAnyValue:StringEquals': { 'dynamodb:LeadingKeys': ['a', 'c'] } }),
  all: when({ 'ForAllValues:StringEquals': { 'dynamodb:LeadingKeys': ['a', 'c'] } }),
  batch: when({ StringEquals: { 'dynamodb:EnclosingOperation': 'BatchExecuteStatement' } }),
  keyed: when({ Bool: { 'dynamodb:FullTableScan': false } }),
  keyless: when({ 'ForAllValues:StringEquals': { 'dynamodb:Attributes': ['pk', 'n'] } }),
  tables: { policy: policyOf({ Action: 'dynamodb:*' }) },
  searcher: { policy: policyOf({ Action: 'dynamodb:SearchVectors', Resource: `${ARN}-similar/index/nearest` }) },
  ...IMPORTERS,
  offline: unless({ Action: 's3:*' }),
  public: unless({ Action: 's3:*', Resource: `arn:aws:s3:::${BUCKET}/secret/*` }),
})
const node = await startTestNode({ inMemory: true, credentials })

function sdk(user: string, endpoint = node.endpoint): DynamoDB {
  return clientOf(endpoint, { credentials: keyOf(user) })
}

const keyOfItem = (pk: string, sk = '1') => ({ pk: { S: pk }, sk: { S: sk } })
const itemOf = async (pk: string, sk: string) => (await sdk('shop').getItem({ TableName, Key: keyOfItem(pk, sk) })).Item
const sharedWith = (Principal: unknown) => JSON.stringify(policyOf({ Principal }))
await create(
  sdk('shop'),
  tableOf(TableName, {
    AttributeDefinitions: ['pk', 'sk'].map(AttributeName => ({ AttributeName, AttributeType: 'S' })),
    KeySchema: [
      { AttributeName: 'pk', KeyType: 'HASH' },
      { AttributeName: 'sk', KeyType: 'RANGE' },
    ],
    ResourcePolicy: sharedWith({ AWS: BANK }),
  }),
)
for (const pk of 'abc') for (const sk of '12') await sdk('shop').putItem({ TableName, Item: keyOfItem(pk, sk) })

test.after.always(() => node.close().then(folder.remove))

/** Follows all pages, and returns the keys of the items and how the reading ended. */
async function pages(user: string, where: string, Limit?: number): Promise<string> {
  const seen: string[] = []
  const read = async (NextToken?: string): Promise<void> => {
    const page = await sdk(user).executeStatement({
      Statement: `SELECT * FROM orders WHERE ${where}`,
      Limit,
      NextToken,
    })
    seen.push(...page.Items!.map(({ pk, sk }) => pk!.S! + sk!.S!))
    if (page.NextToken) await read(page.NextToken)
  }
  const end = await refusal(read())
  return [...seen, end.split(':')[0]].join(' ')
}

for (const user of ['any', 'all'])
  test.serial(`a SELECT reads up to the first partition key that is denied (${user})`, async t => {
    for (const limit of [undefined, 1, 2]) {
      t.is(await pages(user, "pk IN ['a', 'c']", limit), 'a1 a2 c1 c2 done')
      t.is(await pages(user, "pk IN ['a', 'b', 'c']", limit), 'a1 a2 AccessDeniedException')
      t.is(await pages(user, "(pk = 'a' OR pk = 'b') AND sk = '1'", limit), 'a1 AccessDeniedException')
    }
    for (const where of [
      "pk IN ['b', 'a']",
      "pk IN ['a', 'b'] AND sk = 'none'",
      "pk IN ['a', 'b'] ORDER BY pk DESC",
      "pk IN ['a', 'b'] ORDER BY sk",
      "pk IN ['a'] AND pk = 'b' AND sk = '1'",
    ])
      t.is(await pages(user, where), 'AccessDeniedException', where)
  })

test.serial("another caller's NextToken does not lead into a denied partition key", async t => {
  const Statement = "SELECT * FROM orders WHERE pk IN ['a', 'b']"
  const { NextToken } = await sdk('shop').executeStatement({ Statement, Limit: 3 })
  t.regex(await refusal(sdk('any').executeStatement({ Statement, NextToken })), /^AccessDenied/)
})

test.serial('a branch that is refused is not read, also with a token', async t => {
  const where = "pk = 'a' OR (pk = 'b' AND sk = other)"
  t.is(await pages('any', where), 'a1 a2 ValidationException')
  const input = { Statement: `SELECT * FROM orders WHERE ${where}` }
  const { NextToken } = await sdk('any').executeStatement({ ...input, Limit: 1 })
  const { Items } = await sdk('any').executeStatement({ ...input, NextToken })
  t.deepEqual(Items, [keyOfItem('a', '2')])
})

const inserts = (sk: string) =>
  [...'ab'].map(pk => ({ Statement: `INSERT INTO orders VALUE {'pk':'${pk}','sk':'${sk}'}` }))
const DENIED = /^User: .* is not authorized to perform: dynamodb:PartiQLInsert on resource: /

test('a denied statement fails alone in a batch', async t => {
  const { Responses } = await sdk('all').batchExecuteStatement({ Statements: inserts('batch') })
  t.deepEqual(
    Responses!.map(response => response.Error?.Code),
    [undefined, 'AccessDenied'],
  )
  t.regex(Responses![1]!.Error!.Message!, DENIED)
  t.deepEqual([await itemOf('a', 'batch'), await itemOf('b', 'batch')], [keyOfItem('a', 'batch'), undefined])
  const absent = await sdk('nobody').batchExecuteStatement({ Statements: [{ Statement: 'SELECT * FROM absent' }] })
  t.is(absent.Responses![0]!.Error!.Code, 'AccessDenied')
})

test('a denied statement cancels its transaction', async t => {
  const error = await t.throwsAsync(sdk('all').executeTransaction({ TransactStatements: inserts('atomic') }))
  t.like(error, {
    name: 'TransactionCanceledException',
    CancellationReasons: [{ Code: 'None' }, { Code: 'AccessDenied' }],
  })
  t.is(await itemOf('a', 'atomic'), undefined)
})

test('statements have the condition keys that DynamoDB gives them', async t => {
  const select = { Statement: "SELECT pk FROM orders WHERE pk = 'a' AND sk = '1'" }
  const allowed = async (user: string) => [
    (await refusal(sdk(user).executeStatement(select))) === 'done',
    (await sdk(user).batchExecuteStatement({ Statements: [select] })).Responses![0]!.Item !== undefined,
    (await refusal(sdk(user).executeTransaction({ TransactStatements: [select] }))) === 'done',
  ]
  t.deepEqual(await allowed('batch'), [false, true, false])
  t.deepEqual(await allowed('keyed'), [true, false, false])
  t.regex(await refusal(sdk('keyless').executeStatement({ Statement: 'SELECT pk FROM orders' })), /^AccessDenied/)
})

test('DescribeEndpoints needs only a valid signature', async t => {
  t.is(await refusal(sdk('nobody').describeEndpoints({})), 'done')
  t.regex(await refusal(sdk('unknown').describeEndpoints({})), /^UnrecognizedClient/)
})

test('the kind of a tagged ARN is checked before the permission, and its place afterwards', async t => {
  const rows: [arn: string, error: RegExp, isFirst: boolean][] = [
    ['orders', /ARNs must start with 'arn:'/, true],
    [ARN.replace('table/', 'chair/'), /not a DynamoDB resource arn/, true],
    [`${ARN}/index/byN`, /only table or stream is accepted/, true],
    [ARN.replace(':aws:', ':aws-cn:'), /Invalid TableArn/, false],
    [ARN.replace(':dynamodb:', ':s3:'), /Invalid TableArn/, false],
  ]
  for (const [ResourceArn, error, isFirst] of rows) {
    t.regex(await refusal(sdk('shop').listTagsOfResource({ ResourceArn })), error)
    t.regex(await refusal(sdk('nobody').listTagsOfResource({ ResourceArn })), isFirst ? error : /^AccessDenied/)
  }
})

test('another account cannot mix tables, or use what no policy can share', async t => {
  const Keys = [keyOfItem('a')]
  t.is(
    await refusal(sdk('bank').batchGetItem({ RequestItems: { mine: { Keys }, [ARN]: { Keys } } })),
    'ValidationException: Invalid request! All tables in the request must be from a single account.',
  )
  t.is(
    await refusal(sdk('bank').createBackup({ TableName: ARN, BackupName: 'copy' })),
    'ValidationException: This action is only supported by accounts that match the resource owner’s account.',
  )
  const Statements = [{ Statement: `SELECT * FROM "${ARN}" WHERE pk = 'a' AND sk = '1'` }]
  t.is((await sdk('bank').batchExecuteStatement({ Statements })).Responses![0]!.Error!.Code, 'AccessDenied')
})

test("a client token on a shared table belongs to the caller's account", async t => {
  const add = (user: string, N: string) => {
    const update = { UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': { N } } }
    const TransactItems = [{ Update: { TableName: ARN, Key: keyOfItem('counter'), ...update } }]
    return refusal(sdk(user).transactWriteItems({ TransactItems, ClientRequestToken: 'same' }))
  }
  for (const user of ['bank', 'shop', 'bank', 'shop']) t.is(await add(user, '1'), 'done')
  for (const user of ['bank', 'shop']) t.regex(await add(user, '5'), /^IdempotentParameterMismatch/)
  t.is((await itemOf('counter', '1'))!.n!.N, '2')
})

test('reading a bucket needs an Allow, unless the key may scan every table', async t => {
  await create(sdk('shop'), tableOf('patients', { Tags: [{ Key: 'private', Value: 'yes' }] }))
  const importing = (user: string, S3KeyPrefix: string) =>
    refusal(
      sdk(user).importTable({
        S3BucketSource: { S3Bucket: BUCKET, S3KeyPrefix },
        InputFormat: 'CSV',
        TableCreationParameters: tableOf(`scratch-${user}`) as never,
      }),
    )
  for (const user of Object.keys(IMPORTERS))
    t.regex(await importing(user, 'AWSDynamoDB/'), /perform: s3:GetObject.* to scan every table of the account/, user)
  t.notRegex(await importing('inbox', 'inbox/'), /^AccessDenied/)
})

test('a key for all tables needs no S3 permission for exports and imports, but obeys a Deny', async t => {
  let imports = 0
  const denials = async (user: string, prefix?: string) => {
    const errors = [
      await refusal(sdk(user).exportTableToPointInTime({ TableArn: ARN, S3Bucket: BUCKET, S3Prefix: prefix })),
      await refusal(
        sdk(user).importTable({
          S3BucketSource: { S3Bucket: BUCKET, S3KeyPrefix: prefix },
          InputFormat: 'CSV',
          TableCreationParameters: tableOf(`${user}${imports++}`) as never,
        }),
      ),
    ]
    return errors.flatMap(error => /^AccessDenied.* perform: (\S+)/.exec(error)?.[1] ?? [])
  }
  t.deepEqual(await denials('tables'), [])
  t.deepEqual(await denials('offline'), ['s3:PutObject', 's3:GetObject'])
  t.deepEqual(await denials('public', 'secret'), ['s3:PutObject', 's3:GetObject'])
  t.deepEqual(await denials('public'), ['s3:GetObject'])
  t.deepEqual(await denials('public', 'open'), [])
})

test('a public policy that is already stored stays in force and is reported', async t => {
  const dataDir = await tempFolder(t)
  const before = await startTestNode({ dataDir, credentials })
  t.teardown(before.close)
  await create(sdk('shop', before.endpoint), tableOf(TableName))
  await before.close()
  const statement = { Effect: 'Allow', Principal: '*', Action: ['dynamodb:Scan', 'dynamodb:GetRecords'], Resource: '*' }
  const document = JSON.stringify({ Version: '2012-10-17', Statement: [{ ...statement, Condition: {} }] })
  const metadata = new LocalMetadata(join(dataDir, 'metadata.db'), systemRandom)
  await metadata.opened
  const { key, value } = (await metadata.list(TABLES))[0]!
  const record = { ...JSON.parse(value), resourcePolicy: { document, revisionId: '1' } }
  await metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(record) }] })
  await metadata.close()

  const { endpoint, close } = await startTestNode({ dataDir, credentials })
  t.teardown(close)
  const reported = async () => {
    const { text } = await signedFetch('admin', { method: 'GET', url: `${endpoint}/admin/cluster` })
    return (JSON.parse(text).problems as { reason: string }[]).filter(({ reason }) => reason === 'PublicPolicy')
  }
  const put = (Policy: string) => sdk('shop', endpoint).putResourcePolicy({ ResourceArn: ARN, Policy })
  t.is((await sdk('bank', endpoint).scan({ TableName: ARN })).Count, 0)
  t.is((await put(document)).RevisionId, '1')
  t.like(await reported(), [{ table: `${SHOP}:orders` }])
  await put(sharedWith({ AWS: BANK }))
  t.deepEqual(await reported(), [])
})

test('a search needs its own action on the index, and has no leading keys', async t => {
  const name = `${TableName}-similar`
  await create(sdk('shop'), tableOf(name, { VectorIndexes: [vectorIndex(), vectorIndex({ IndexName: 'other' })] }))
  const ask = (user: string, IndexName: string) => refusal(search(sdk(user), name, [1, 0, 0], { IndexName }))
  t.is(await ask('searcher', 'nearest'), 'done')
  t.regex(await ask('searcher', 'other'), /^AccessDeniedException/)
  t.regex(await ask('any', 'nearest'), /^AccessDeniedException/)
})
