/** The history of a deleted table, and `tavola undelete`. */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams'
import { Lambda } from '@aws-sdk/client-lambda'
import test from 'ava'
import { eventually, until } from '../../scripts/harness/wait.ts'
import { connect, type Endpoint } from '../../server/tools/transfer/endpoint.ts'
import { applyScaling } from '../../server/tools/transfer/table-scaling.ts'
import { type UndeleteOptions, undelete } from '../../server/tools/undo/undelete.ts'
import { clientConfig } from '../helpers/clients.ts'
import { startTestNode } from '../helpers/node.ts'
import { Receiver } from '../helpers/receiver.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { keyOf, policyOf, SHOP, tableOf, writeCredentials } from './access.ts'
import { active, create, drop, refusal, tableRequest } from './api.ts'
import { backedUp, protect } from './backups.ts'
import { readAll, withStream } from './streams.ts'

const folder = await makeTempFolder()
const functions = await Receiver.start()
const without = (Action: string) => ({ policy: policyOf({}, { Effect: 'Deny', Action }) })
const credentials = await writeCredentials(folder.path, {
  owner: {},
  intern: {},
  noPolicies: without('dynamodb:PutResourcePolicy'),
  noTags: without('dynamodb:TagResource'),
  noLambda: without('lambda:*'),
})
const store = join(folder.path, 'store')
const node = await startTestNode({
  credentials,
  backupStore: pathToFileURL(store).href,
  functionEndpoint: functions.url,
})
const configOf = (user: string) => clientConfig(node.endpoint, { credentials: keyOf(user) })
const endpointOf = (user: string) => connect({ url: node.endpoint, credentials: keyOf(user) })
const [db, intern] = [new DynamoDB(configOf('owner')), new DynamoDB(configOf('intern'))]
const INTERN = { AWS: `arn:aws:iam::${SHOP}:user/intern` }

test.after.always(async () => {
  await node.close()
  await functions.close()
  await folder.remove()
})

const arnOf = (table: string) => `arn:aws:dynamodb:us-east-1:${SHOP}:table/${table}`
const put = (TableName: string, pk: string) => db.putItem({ TableName, Item: { pk: { S: pk } } })
const describe = async (TableName: string) => (await db.describeTable({ TableName })).Table!
const denial = (Action: string, Resource: string) =>
  JSON.stringify(policyOf({ Effect: 'Deny', Principal: INTERN, Action, Resource }))

async function keysOf(TableName: string): Promise<string[]> {
  await active(db, TableName)
  return (await db.scan({ TableName, ConsistentRead: true })).Items!.map(({ pk }) => pk!.S!).sort()
}

async function run(options: UndeleteOptions, endpoint: Endpoint = endpointOf('owner')): Promise<string> {
  const lines: string[] = []
  await undelete(endpoint, options, line => lines.push(line))
  return lines.join('\n')
}

/** Writes `good` and `bad`, and deletes the table at once. Returns the final backup, and a time between the writes. */
async function damageAndDelete(TableName: string): Promise<{ arn: string; time: Date }> {
  await protect(db, TableName)
  await put(TableName, 'good')
  const written = Date.now()
  await until(() => Date.now() > written + 5)
  const time = new Date()
  await until(() => Date.now() > time.getTime() + 5)
  await put(TableName, 'bad')
  await drop(db, TableName)
  const { BackupSummaries } = await db.listBackups({ TableName, BackupType: 'SYSTEM' })
  return { arn: BackupSummaries!.at(-1)!.BackupArn!, time }
}

test('a deleted table returns with its items and settings, and its triggers are listed', async t => {
  const [TableName, ResourceArn] = ['orders', arnOf('orders')]
  const Tags = [{ Key: 'team', Value: 'shop' }]
  const more = { ...withStream(), Tags, TableClass: 'STANDARD_INFREQUENT_ACCESS' as const }
  await create(db, tableRequest({ name: TableName, key: 'pk:S', global: { byN: { key: 'n:N' } }, more }))
  const former = (await describe(TableName)).LatestStreamArn!
  await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ends' } })
  for (const IndexName of [undefined, 'byN'])
    await db.updateContributorInsights({ TableName, IndexName, ContributorInsightsAction: 'ENABLE' })
  await db.putResourcePolicy({ ResourceArn, Policy: denial('dynamodb:Scan', ResourceArn) })
  await db.putResourcePolicy({ ResourceArn: former, Policy: denial('dynamodb:DescribeStream', former) })
  const { Policy } = await db.getResourcePolicy({ ResourceArn })
  const lambda = new Lambda(configOf('owner'))
  const trigger = { FunctionName: `mail-${SHOP}`, StartingPosition: 'TRIM_HORIZON' as const }
  const { UUID } = await lambda.createEventSourceMapping({ ...trigger, EventSourceArn: former })
  await damageAndDelete(TableName)

  const output = await run({ table: TableName })
  t.deepEqual(await keysOf(TableName), ['bad', 'good'])
  const { LatestStreamArn: current, TableClassSummary } = await describe(TableName)
  t.is(TableClassSummary!.TableClass, 'STANDARD_INFREQUENT_ACCESS')
  t.deepEqual((await db.listTagsOfResource({ ResourceArn })).Tags, Tags)
  t.is((await db.getResourcePolicy({ ResourceArn })).Policy, Policy)
  t.like(await db.describeTimeToLive({ TableName }), { TimeToLiveDescription: { AttributeName: 'ends' } })
  for (const IndexName of [undefined, 'byN'])
    t.like(await db.describeContributorInsights({ TableName, IndexName }), { ContributorInsightsStatus: 'ENABLED' })
  t.not(current, former)
  const foreign = new DynamoDBStreams(configOf('intern')).describeStream({ StreamArn: current })
  t.regex(await refusal(foreign), /explicit deny/)

  await put(TableName, 'new')
  const records = await readAll(new DynamoDBStreams(configOf('owner')), current!)
  t.deepEqual(
    records.map(({ dynamodb }) => dynamodb!.Keys!.pk!.S),
    ['new'],
  )
  await db.restoreTableToPointInTime({
    SourceTableName: TableName,
    TargetTableName: 'later',
    UseLatestRestorableTime: true,
  })
  t.deepEqual(await keysOf('later'), ['bad', 'good', 'new'])

  t.regex(output, new RegExp(`Create them again.*\n.*function:mail-${SHOP} .*${UUID}`))
  const hasEnded = async () =>
    /stream has ended/.test((await lambda.getEventSourceMapping({ UUID })).LastProcessingResult!)
  t.true(await eventually(hasEnded, true))
  t.regex(
    await run({ table: TableName }, endpointOf('noLambda')),
    /Check its triggers, .* lambda:ListEventSourceMappings/,
  )
  await lambda.createEventSourceMapping({ ...trigger, EventSourceArn: current })
  t.notRegex(await run({ table: TableName }), /Create them again/)
})

test('an interrupted command leaves a protected table, and can be repeated', async t => {
  const table = 'guarded'
  await create(db, tableOf(table, { ResourcePolicy: denial('dynamodb:Scan', arnOf(table)) }))
  const options = { table, time: (await damageAndDelete(table)).time.toISOString() }
  const endpoint = endpointOf('owner')
  const call: Endpoint['call'] = async <T>(operation: string, input: object | string) => {
    const output = await endpoint.call<T>(operation, input)
    if (operation === 'UndeleteTable') throw new Error('interrupted')
    return output
  }
  await t.throwsAsync(run(options, { ...endpoint, call }), { message: 'interrupted' })
  t.regex(await refusal(intern.scan({ TableName: table })), /explicit deny/)
  await active(db, table)
  await put(table, 'since')
  t.regex(await run(options), /guarded is back/)
  t.deepEqual(await keysOf(table), ['good', 'since'])
  await t.throwsAsync(run({ table }), { message: /The name guarded is taken/ })
})

test('nobody gains a policy, tags or a history that they could not otherwise have', async t => {
  const table = 'secret'
  const ResourcePolicy = denial('dynamodb:RestoreTableToPointInTime', arnOf(table))
  await create(db, tableOf(table, { ResourcePolicy, Tags: [{ Key: 'a', Value: 'b' }] }))
  const { arn, time } = await damageAndDelete(table)
  await t.throwsAsync(run({ table }, endpointOf('noPolicies')), { message: /dynamodb:PutResourcePolicy/ })
  await t.throwsAsync(run({ table }, endpointOf('noTags')), { message: /dynamodb:TagResource/ })
  const message = /RestoreTableToPointInTime .* explicit deny in a resource-based policy/
  await t.throwsAsync(run({ table, time: time.toISOString() }, endpointOf('intern')), { message })
  const request = { SourceTableArn: arn, TargetTableName: 'stolen', RestoreDateTime: time }
  await t.throwsAsync(intern.restoreTableToPointInTime(request), { message })
  t.false((await db.listTables({})).TableNames!.includes(table))
})

test('the SDK restores any time of a deleted table, until its final backup is deleted', async t => {
  await create(db, tableOf('history'))
  const own = await backedUp(db, 'history')
  const { arn, time } = await damageAndDelete('history')
  const restore = (TargetTableName: string, more: object) =>
    db.restoreTableToPointInTime({ SourceTableArn: arn, TargetTableName, ...more })
  await restore('history-then', { RestoreDateTime: time })
  t.deepEqual(await keysOf('history-then'), ['good'])
  await restore('history-last', { UseLatestRestorableTime: true })
  t.deepEqual(await keysOf('history-last'), ['bad', 'good'])
  for (const RestoreDateTime of [new Date(time.getTime() - 3_600_000), new Date()])
    t.regex(await refusal(restore('never', { RestoreDateTime })), /^InvalidRestoreTimeException: .* must be within/)
  t.regex(await refusal(restore('never', { SourceTableArn: own, RestoreDateTime: time })), /is not the final backup/)
  await db.deleteBackup({ BackupArn: arn })
  t.regex(await refusal(restore('never', { RestoreDateTime: time })), /^BackupNotFoundException/)
})

test('the command says what to do about no final backup, several, a taken name and a wrong time', async t => {
  const table = 'twice'
  await t.throwsAsync(run({ table }), { message: /There is no final backup of a table twice/ })
  await create(db, tableOf(table))
  await t.throwsAsync(run({ table }), { message: /The table twice exists, and no deleted table/ })
  await put(table, 'first')
  const first = await damageAndDelete(table)
  await create(db, tableOf(table))
  await t.throwsAsync(run({ table }), { message: /name twice is taken.*\n.*restore-table-from-backup/ })
  const second = await damageAndDelete(table)
  await t.throwsAsync(run({ table }), { message: new RegExp(`2 deleted tables.*\n.*${first.arn}.*\n.*${second.arn}`) })
  await t.throwsAsync(run({ table, backup: 'other' }), { message: /other is not a final backup of twice/ })
  const backup = first.arn
  await t.throwsAsync(run({ table, backup, time: '14:02' }), { message: /--time "14:02" is ambiguous/ })
  await t.throwsAsync(run({ table, backup, time: '2 hours ago' }), { message: /must be within .* Without --time/ })
  await run({ table, backup })
  t.deepEqual(await keysOf(table), ['bad', 'first', 'good'])
})

test('a failed undeletion leaves the one final backup, which still restores the last items', async t => {
  const table = 'damaged'
  await create(db, tableOf(table))
  const { TableId } = await describe(table)
  const { time } = await damageAndDelete(table)
  await rm(join(store, 'archives', TableId!), { recursive: true })
  await t.throwsAsync(run({ table, time: time.toISOString() }), { message: /restore of damaged has failed/ })
  await run({ table })
  t.deepEqual(await keysOf(table), ['bad', 'good'])
})

test('auto scaling applies to the undeleted table', async t => {
  const table = 'scaled'
  const ProvisionedThroughput = { ReadCapacityUnits: 5, WriteCapacityUnits: 5 }
  await create(db, tableOf(table, { BillingMode: 'PROVISIONED', ProvisionedThroughput }))
  const target = { ScalableDimension: 'dynamodb:table:ReadCapacityUnits', MinCapacity: 5, MaxCapacity: 50 }
  await applyScaling(endpointOf('owner'), table, [target])
  await damageAndDelete(table)
  t.regex(await run({ table }), /Auto scaling keeps dynamodb:table:ReadCapacityUnits between 5 and 50/)
  await applyScaling(endpointOf('owner'), table, [{ ...target, MinCapacity: 9 }])
  t.is(await eventually(async () => (await describe(table)).ProvisionedThroughput!.ReadCapacityUnits, 9), 9)
})
