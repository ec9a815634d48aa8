/** The parts that all transfer commands share: the client, the writer, the scan and table definitions. */
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ApplicationAutoScalingClient } from '@aws-sdk/client-application-auto-scaling'
import { DynamoDBClient } from '@aws-sdk/client-dynamodb'
import { DynamoDBStreamsClient } from '@aws-sdk/client-dynamodb-streams'
import test, { type ExecutionContext } from 'ava'
import type { Item } from '../../server/data/model/item.ts'
import { awsAddressOf, serviceUrl } from '../../server/tools/transfer/address.ts'
import { BatchWriter, WriteRefused } from '../../server/tools/transfer/batch-writer.ts'
import { CapacityLimit } from '../../server/tools/transfer/capacity-limit.ts'
import { connect, type EndpointOptions } from '../../server/tools/transfer/endpoint.ts'
import { type ScanPosition, scanTable } from '../../server/tools/transfer/parallel-scan.ts'
import { Meter } from '../../server/tools/transfer/progress.ts'
import { applySettings } from '../../server/tools/transfer/table-settings.ts'
import { createTable, describeTable, readDefinition } from '../../server/tools/transfer/tables.ts'
import { makeTable, startApi } from '../api/api.ts'
import { answerOf, type Interceptor, refusalOf, startApiProxy } from '../helpers/api-proxy.ts'
import { tempFolder } from '../helpers/temp.ts'

process.env.AWS_EC2_METADATA_DISABLED = 'true'

const { node, db } = await startApi()
const direct = connect({ url: node.endpoint })

async function through(t: ExecutionContext, intercept: Interceptor, options: Partial<EndpointOptions> = {}) {
  const proxy = await startApiProxy(node.endpoint, intercept)
  t.teardown(proxy.close)
  return connect({ url: proxy.url, ...options })
}

async function newTable() {
  return describeTable(direct, await makeTable(db, { key: 'pk:N' }))
}

async function itemsOf(table: string): Promise<Item[]> {
  const all: Item[] = []
  await scanTable(direct, { table }, ({ items }) => void all.push(...items))
  return all.sort((a, b) => Number(a.pk!.N) - Number(b.pk!.N))
}

const itemOf = (key: number, version = 0): Item => ({ pk: { N: `${key}` }, version: { N: `${version}` } })
const range = (length: number) => Array.from({ length }, (_, i) => i)

test('the URLs of AWS are recognized, and others are not', async t => {
  const plain = 'streams.dynamodb.us-west-1.amazonaws.com'
  for (const [host, streams] of Object.entries({
    'dynamodb.us-west-1.amazonaws.com': plain,
    '111122223333.ddb.us-west-1.amazonaws.com': plain,
    'vpce-1a2b.dynamodb.us-west-1.vpce.amazonaws.com': plain,
    'dynamodb-fips.us-west-1.amazonaws.com': 'streams.dynamodb-fips.us-west-1.amazonaws.com',
    'dynamodb.us-west-1.api.aws': 'streams-dynamodb.us-west-1.api.aws',
    'dynamodb.eusc-de-east-1.amazonaws.eu': 'streams.dynamodb.eusc-de-east-1.amazonaws.eu',
    'dynamodb.cn-north-1.api.amazonwebservices.com.cn': 'streams-dynamodb.cn-north-1.api.amazonwebservices.com.cn',
  }))
    t.is(await serviceUrl(`https://${host}`, 'streams'), `https://${streams}`)
  const china = 'https://dynamodb.cn-north-1.amazonaws.com.cn'
  t.is(await serviceUrl(china, 'scaling'), 'https://application-autoscaling.cn-north-1.amazonaws.com.cn')
  for (const url of ['https://tavola.eu-west-1.elb.amazonaws.com', 'https://dynamodb.a.amazonaws.com.example']) {
    t.is(await awsAddressOf(url), undefined)
    t.is(await serviceUrl(url, 'streams'), url)
  }
})

test('the hosts of streams and auto scaling are those of the SDK in every partition', async t => {
  const [tables, streams, scaling] = [DynamoDBClient, DynamoDBStreamsClient, ApplicationAutoScalingClient].map(
    Client => new Client({ region: 'us-east-1' }).config.endpointProvider,
  )
  const isolated = ['us-iso-east-1', 'us-isob-east-1', 'eu-isoe-west-1', 'us-isof-south-1']
  for (const Region of ['eu-west-1', 'cn-north-1', 'us-gov-west-1', 'eusc-de-east-1', ...isolated])
    for (const UseFIPS of [false, true])
      for (const UseDualStack of [false, true]) {
        const place = { Region, UseFIPS, UseDualStack }
        const { origin } = tables!(place).url
        t.is(await serviceUrl(origin, 'streams'), streams!(place).url.origin)
        t.is(await serviceUrl(origin, 'scaling'), scaling!({ ...place, UseFIPS: false }).url.origin)
      }
})

test('streams can have their own URL, and requests can go through a proxy', async t => {
  const other = await through(t, ({ headers }) => answerOf({ url: `http://${headers.host}` }))
  const endpoint = connect({ url: node.endpoint, streams: other.url })
  t.deepEqual(await endpoint.call('ListStreams', {}, { service: 'streams' }), { url: other.url })
  const proxyEnv = { HTTP_PROXY: other.url, NODE_USE_ENV_PROXY: '1' }
  t.deepEqual(await connect({ url: node.endpoint, proxyEnv }).call('ListTables', {}), { url: node.endpoint })
})

test('a request that is refused for a wrong clock is signed with the time of the server', async t => {
  const endpoint = await through(t, ({ headers }) => ({
    ...(String(headers['x-amz-date']).startsWith('2001') ? answerOf({}) : refusalOf('InvalidSignatureException')),
    headers: { date: new Date('2001-02-03').toUTCString() },
  }))
  t.deepEqual(await endpoint.call('ListTables', {}), {})
})

test.serial('a failed renewal is outlasted, and a profile is read again when its token has expired', async t => {
  const folder = await tempFolder(t)
  const file = join(folder, 'credentials')
  const issued = join(folder, 'issued.json')
  Object.assign(process.env, { AWS_SHARED_CREDENTIALS_FILE: file, AWS_CONFIG_FILE: `${file}.none` })
  const login = (id: string) =>
    writeFile(
      file,
      `[tool]\ncredential_process = cat ${issued}\n[login]\naws_access_key_id = ${id}\naws_secret_access_key = secret\n`,
    )
  let valid = 'OLD'
  const check: Interceptor = ({ headers }) =>
    headers.authorization!.includes(`=${valid}/`) ? answerOf({ valid }) : refusalOf('ExpiredTokenException')
  await login('OLD')
  const Expiration = new Date(Date.now() + 110_000)
  await writeFile(issued, JSON.stringify({ Version: 1, AccessKeyId: 'OLD', SecretAccessKey: 'secret', Expiration }))
  const byTool = await through(t, check, { profile: 'tool' })
  await byTool.call('ListTables', {})
  await rm(issued)
  t.deepEqual(await byTool.call('ListTables', {}), { valid })

  const byLogin = await through(t, check, { profile: 'login' })
  await byLogin.call('ListTables', {})
  await login((valid = 'NEW'))
  t.deepEqual(await byLogin.call('ListTables', {}), { valid })
})

test.serial('a profile takes precedence over the given key, and a missing profile is an error', async t => {
  const file = join(await tempFolder(t), 'credentials')
  await writeFile(file, '[other]\naws_access_key_id = OTHER\naws_secret_access_key = secret\n')
  Object.assign(process.env, { AWS_SHARED_CREDENTIALS_FILE: file, AWS_CONFIG_FILE: `${file}.none` })
  const echo: Interceptor = ({ headers }) => answerOf({ scope: /Credential=(.*?),/.exec(headers.authorization!)![1] })
  const scopeOf = async (options: Partial<EndpointOptions>) =>
    (await (await through(t, echo, options)).call<{ scope: string }>('ListTables', {})).scope.replace(/\/\d+/, '')
  const credentials = { accessKeyId: 'GIVEN', secretAccessKey: 'secret' }
  t.is(await scopeOf({}), 'local/us-east-1/dynamodb/aws4_request')
  t.is(await scopeOf({ credentials, region: 'eu-west-1' }), 'GIVEN/eu-west-1/dynamodb/aws4_request')
  t.is(await scopeOf({ credentials, profile: 'other' }), 'OTHER/us-east-1/dynamodb/aws4_request')
  await t.throwsAsync(scopeOf({ profile: 'missing' }), { message: /^There are no credentials for http.*missing/ })
})

test('a server that keeps failing is given up, but throttling is waited out', async t => {
  const failing = await through(t, () => refusalOf('InternalServerError', 'Broken', 500), { retrySeconds: 0 })
  await t.throwsAsync(failing.call('ListTables', {}), { message: /^ListTables at .* InternalServerError: Broken$/ })
  let refusals = 3
  const throttle = () => (refusals-- > 0 ? refusalOf('ThrottlingException') : answerOf({ TableNames: [] }))
  t.deepEqual(await (await through(t, throttle, { retrySeconds: 0 })).call('ListTables', {}), { TableNames: [] })
})

test('throttled, unprocessed and dropped writes are repeated, in the order of each key', async t => {
  const table = await newTable()
  let requests = 0
  const faulty = await through(t, async ({ input, forward }) => {
    const [first, ...rest] = input.RequestItems[table.TableName]
    const turn = requests++ % 7
    if (turn === 1) return refusalOf('ProvisionedThroughputExceededException')
    if (turn === 3) return 'drop'
    if (turn !== 5 || rest.length === 0) return undefined
    await forward({ RequestItems: { [table.TableName]: [first] } })
    return answerOf({ UnprocessedItems: { [table.TableName]: rest } })
  })
  let written = 0
  const unknown: Item[] = []
  const onUnknownOutcome = (keys: Item[]) => unknown.push(...keys)
  const writer = new BatchWriter(faulty, { table, onWritten: count => (written += count), onUnknownOutcome })
  for (const version of range(5)) for (const key of range(60)) await writer.put(itemOf(key, version))
  await writer.put(itemOf(0, 5))
  await writer.delete({ pk: { N: '0.0' } })
  await writer.flush()
  t.is(written, 302)
  t.true(unknown.length > 0)
  t.deepEqual(
    await itemsOf(table.TableName),
    range(59).map(key => itemOf(key + 1, 4)),
  )
})

test('a refused write is named, and fails the writer', async t => {
  const writer = new BatchWriter(direct, { table: await newTable() })
  for (const key of range(9)) await writer.put(key === 4 ? { pk: { S: 'four' } } : itemOf(key), `line ${key}`)
  await t.throwsAsync(writer.flush(), { instanceOf: WriteRefused, message: /refused the item of line 4: / })
  await t.throwsAsync(writer.put(itemOf(10)), { instanceOf: WriteRefused })
})

test('the writer takes no more than it can send', async t => {
  const gate = Promise.withResolvers<undefined>()
  const full = Promise.withResolvers<void>()
  let requests = 0
  const slow = await through(t, () => {
    if (++requests === 2) full.resolve()
    return gate.promise
  })
  const table = await newTable()
  const writer = new BatchWriter(slow, { table, concurrency: 2 })
  let taken = 0
  const producing = (async () => {
    for (; taken < 200; taken++) await writer.put(itemOf(taken))
  })()
  await full.promise
  t.is(taken, 50)
  gate.resolve(undefined)
  await producing
  await writer.flush()
  t.is((await itemsOf(table.TableName)).length, 200)
})

test('a scan continues from its positions, and a capacity limit makes its pages small', async t => {
  const table = await newTable()
  const writer = new BatchWriter(direct, { table })
  for (const key of range(100)) await writer.put(itemOf(key))
  await writer.flush()
  const segments: ScanPosition[] = ['start', 'start']
  const keys: number[] = []
  const options = { table: table.TableName, segments }
  const interrupted = scanTable(direct, { ...options, limit: new CapacityLimit(1000) }, ({ segment, items, next }) => {
    keys.push(...items.map(item => Number(item.pk!.N)))
    segments[segment] = next
    throw new Error('Interrupted')
  })
  await t.throwsAsync(interrupted, { message: 'Interrupted' })
  t.is(keys.length, 20)
  await scanTable(direct, options, ({ items }) => void keys.push(...items.map(item => Number(item.pk!.N))))
  t.deepEqual(
    keys.sort((a, b) => a - b),
    range(100),
  )
})

test('a capacity limit spaces requests by what they really consumed, and saves one second', async t => {
  let now = 0
  const limit = new CapacityLimit(100, { monotonic: () => now })
  await limit.spend(10, async () => 50, Number)
  t.deepEqual([limit.reserve(25), limit.reserve(25)], [500, 750])
  now = 60_000
  t.deepEqual([limit.reserve(100), limit.reserve(100), limit.reserve(1)], [0, 0, 1000])
})

test('a meter shows the recent rate and the remaining time', t => {
  let now = 0
  const meter = new Meter('item', 1000, () => now)
  meter.add(4000)
  now = 2000
  t.is(meter.text(1_000_000), '5,000 items, 2,000/s, 0%, about 8 min left')
  t.is(meter.text(10), '5,000 items, 2,000/s')
})

test('a table that is created from a definition has the same definition', async t => {
  const units = { ReadCapacityUnits: 7, WriteCapacityUnits: 9 }
  const TableName = await makeTable(db, {
    key: 'pk:S | sk:N',
    local: { near: { key: 'pk:S | at:S', project: ['a'] } },
    more: {
      BillingMode: 'PROVISIONED',
      ProvisionedThroughput: units,
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
      TableClass: 'STANDARD_INFREQUENT_ACCESS',
      DeletionProtectionEnabled: true,
    },
  })
  const original = await describeTable(direct, TableName)
  const statement = { Effect: 'Deny', Principal: '*', Action: 'dynamodb:DeleteItem', Resource: original.TableArn }
  const tracking = {
    TargetValue: 70,
    PredefinedMetricSpecification: { PredefinedMetricType: 'DynamoDBReadCapacityUtilization' },
  }
  const settings = {
    tags: [{ Key: 'team', Value: 'shop' }],
    timeToLive: { AttributeName: 'expires' },
    recovery: { RecoveryPeriodInDays: 3 },
    policy: { document: JSON.stringify({ Version: '2012-10-17', Statement: [statement] }) },
    scaling: [
      {
        ScalableDimension: 'dynamodb:table:ReadCapacityUnits',
        MinCapacity: 5,
        MaxCapacity: 50,
        Policies: [
          { PolicyName: 'p', PolicyType: 'TargetTrackingScaling', TargetTrackingScalingPolicyConfiguration: tracking },
        ],
        ScheduledActions: [
          { ScheduledActionName: 'a', Schedule: 'at(2099-01-01T00:00:00)', ScalableTargetAction: { MinCapacity: 6 } },
        ],
      },
    ],
  }
  t.deepEqual(await applySettings(direct, original, settings), [])
  const { definition, problems } = await readDefinition(direct, original)
  t.deepEqual(problems, [])
  t.like(definition.table, { ProvisionedThroughput: units, TableClass: 'STANDARD_INFREQUENT_ACCESS' })
  t.like(definition.settings, { ...settings, policy: { tableArn: original.TableArn } })
  const { table, isNew } = await createTable(direct, { ...definition.table, TableName: 'again' })
  t.true(isNew)
  for (const _ of range(2)) t.deepEqual(await applySettings(direct, table, definition.settings), [])
  const again = (await readDefinition(direct, table)).definition
  t.is(JSON.stringify(again), JSON.stringify(definition).replaceAll(TableName, 'again'))
  t.false((await createTable(direct, definition.table)).isNew)
})
