/** Table auto scaling through the AWS SDK, and the usage report. A period lasts 200 ms instead of a minute. */

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { ApplicationAutoScaling, paginateDescribeScheduledActions } from '@aws-sdk/client-application-auto-scaling'
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { until, waitFor } from '../../scripts/harness/wait.ts'
import { SCALABLE_TARGETS } from '../../server/ports/metadata/keys.ts'
import { digestOf } from '../../server/services/autoscaling/records.ts'
import { TargetStore } from '../../server/services/autoscaling/store.ts'
import { clientConfig } from '../helpers/clients.ts'
import { makeCluster } from '../helpers/in-process-cluster.ts'
import { startTestNode } from '../helpers/node.ts'
import { makeTempFolder, tempFolder } from '../helpers/temp.ts'
import { BANK, keyOf, policyOf, SHOP, signedFetch, tableOf, writeCredentials } from './access.ts'

const folder = await makeTempFolder()
const credentials = await writeCredentials(folder.path, {
  shop: {},
  bank: { account: BANK },
  admin: { administrator: true },
  onlyScaling: { policy: policyOf({ Action: 'application-autoscaling:*' }) },
  onlyTables: { policy: policyOf({ Action: 'dynamodb:*' }) },
  blue: { policy: policyOf({ Condition: { StringEquals: { 'aws:ResourceTag/team': 'blue' } } }) },
})
const node = await startTestNode({ inMemory: true, credentials, scalingPeriodSeconds: 0.2 })
test.after.always(() => node.close().then(folder.remove))

const configOf = (user: string, endpoint = node.endpoint) => clientConfig(endpoint, { credentials: keyOf(user) })
const scalingAs = (user: string) => new ApplicationAutoScaling(configOf(user))
const [dynamo, scaling] = [new DynamoDB(configOf('shop')), scalingAs('shop')]
const BOUNDS = { MinCapacity: 1, MaxCapacity: 20 }
const ITEM = { pk: { S: 'a' }, text: { S: 'x'.repeat(9500) } }

function trackingOf(TargetValue: number, access: 'Read' | 'Write' = 'Write') {
  const PredefinedMetricSpecification = { PredefinedMetricType: `DynamoDB${access}CapacityUtilization` as const }
  return {
    PolicyName: 'track',
    PolicyType: 'TargetTrackingScaling' as const,
    TargetTrackingScalingPolicyConfiguration: { TargetValue, PredefinedMetricSpecification },
  }
}

/** Creates a table and an index with 5 units each, and returns the ID of the table's write capacity. */
async function provision(name: string, client = dynamo) {
  const ProvisionedThroughput = { ReadCapacityUnits: 5, WriteCapacityUnits: 5 }
  const index = {
    IndexName: 'copy',
    KeySchema: tableOf(name).KeySchema,
    Projection: { ProjectionType: 'ALL' as const },
    ProvisionedThroughput,
  }
  await client.createTable(
    tableOf(name, { BillingMode: 'PROVISIONED', ProvisionedThroughput, GlobalSecondaryIndexes: [index] }),
  )
  await until(async () => (await client.describeTable({ TableName: name })).Table!.TableStatus === 'ACTIVE')
  return {
    ServiceNamespace: 'dynamodb',
    ResourceId: `table/${name}`,
    ScalableDimension: 'dynamodb:table:WriteCapacityUnits',
  } as const
}

/** Returns the write units of the table and of its index. */
async function writeUnits(TableName: string, client = dynamo): Promise<string> {
  const { Table } = await client.describeTable({ TableName })
  return [Table!, Table!.GlobalSecondaryIndexes![0]!].map(part => part.ProvisionedThroughput!.WriteCapacityUnits).join()
}

async function activities(id: Awaited<ReturnType<typeof provision>>, least: number) {
  const read = async () => (await scaling.describeScalingActivities(id)).ScalingActivities!
  await until(async () => (await read()).length >= least)
  return read()
}

test('the capacity of a table and its index follows the load up and down', async t => {
  const id = await provision('tracked')
  const index = {
    ...id,
    ResourceId: 'table/tracked/index/copy',
    ScalableDimension: 'dynamodb:index:WriteCapacityUnits',
  } as const
  for (const target of [id, index]) {
    await scaling.registerScalableTarget({ ...target, ...BOUNDS })
    await scaling.putScalingPolicy({ ...target, ...trackingOf(70) })
  }
  let n = 0
  const write = async () => {
    await dynamo.putItem({ TableName: 'tracked', Item: { ...ITEM, n: { N: `${n++}` } } })
    return writeUnits('tracked')
  }
  await waitFor('the writes have raised the capacity', write, units => units === '20,20', { pauseMs: 20 })
  await until(async () => (await writeUnits('tracked')) === '1,1')
  await until(async () => (await activities(id, 2))[0]!.Description === 'Setting write capacity units to 1.')
  const raised = (await activities(id, 2)).find(({ Description }) => Description!.endsWith('to 20.'))!
  t.regex(
    raised.Cause!,
    /^monitor alarm TargetTracking-table\/tracked-AlarmHigh-\S+ in state ALARM triggered policy track$/,
  )
  t.is((await dynamo.describeTable({ TableName: 'tracked' })).Table!.ProvisionedThroughput!.ReadCapacityUnits, 5)
})

test('a scheduled action changes the bounds, and decreases obey the daily quota', async t => {
  const id = await provision('bounded')
  await scaling.registerScalableTarget({ ...id, ...BOUNDS })
  await scaling.putScheduledAction({
    ...id,
    ScheduledActionName: 'sale',
    Schedule: 'rate(1 day)',
    ScalableTargetAction: { MinCapacity: 15 },
  })
  t.deepEqual(
    (await activities(id, 2)).map(({ Cause }) => Cause),
    ['minimum capacity was set to 15', 'scheduled action name sale was triggered'],
  )
  // The quota starts anew at midnight, so the test lowers the bound until it is refused.
  for (let step = 1; (await activities(id, step + 1))[0]!.StatusCode !== 'Failed'; step++)
    await scaling.registerScalableTarget({ ...id, MinCapacity: 1, MaxCapacity: 15 - step })
  t.regex((await activities(id, 7))[0]!.StatusMessage!, /Failed updating table: Subscriber limit exceeded.*today: 4/)
})

test('settings are described as they were sent, in pages, and are deleted with their target', async t => {
  const id = await provision('described')
  const { ScalableTargetARN: ResourceARN } = await scaling.registerScalableTarget({
    ...id,
    ...BOUNDS,
    Tags: { a: '1' },
  })
  await scaling.registerScalableTarget({ ...id, SuspendedState: { DynamicScalingInSuspended: true } })
  t.like((await scaling.describeScalableTargets({ ...id, ResourceIds: [id.ResourceId] })).ScalableTargets, [
    {
      ...id,
      ...BOUNDS,
      ScalableTargetARN: ResourceARN,
      SuspendedState: { DynamicScalingInSuspended: true, ScheduledScalingSuspended: false },
    },
  ])
  await scaling.tagResource({ ResourceARN, Tags: { b: '2' } })
  await scaling.untagResource({ ResourceARN, TagKeys: ['a'] })
  t.deepEqual((await scaling.listTagsForResource({ ResourceARN })).Tags, { b: '2' })
  const { PolicyARN } = await scaling.putScalingPolicy({ ...id, ...trackingOf(55.5) })
  t.like((await scaling.describeScalingPolicies(id)).ScalingPolicies, [{ PolicyARN, ...trackingOf(55.5) }])

  const action = {
    ...id,
    Schedule: 'cron(0 8 ? * MON-FRI *)',
    Timezone: 'Europe/Rome',
    StartTime: new Date('2100-01-01'),
    ScalableTargetAction: BOUNDS,
  }
  await Promise.all(
    [...'abcd'].map(ScheduledActionName => scaling.putScheduledAction({ ...action, ScheduledActionName })),
  )
  await scaling.deleteScheduledAction({ ...id, ScheduledActionName: 'b' })
  const pages = []
  for await (const page of paginateDescribeScheduledActions({ client: scaling, pageSize: 2 }, { ...id }))
    pages.push(page)
  t.deepEqual(
    pages.map(page => page.ScheduledActions!.map(each => each.ScheduledActionName)),
    [['a', 'c'], ['d']],
  )
  t.like(pages[0]!.ScheduledActions![0], action)

  await scaling.deleteScalingPolicy({ ...id, PolicyName: 'track' })
  t.deepEqual((await scaling.describeScalingPolicies(id)).ScalingPolicies, [])
  await scaling.deregisterScalableTarget(id)
  t.deepEqual((await scaling.describeScheduledActions(id)).ScheduledActions, [])
  await t.throwsAsync(scaling.deregisterScalableTarget(id), { name: 'ObjectNotFoundException' })
  await t.throwsAsync(scaling.listTagsForResource({ ResourceARN }), {
    name: 'ResourceNotFoundException',
    message: 'Scalable Target not found',
  })
  await t.throwsAsync(scaling.describeScalableTargets(id), {
    message: 'Scalable dimension cannot be provided without resource IDs.',
  })
  await t.throwsAsync(scaling.putScalingPolicy({ ...id, ...trackingOf(70) }), { name: 'ObjectNotFoundException' })
})

test('invalid requests are refused with their reason', async t => {
  const id = await provision('refusing')
  await dynamo.createTable(tableOf('onDemand'))
  const register = (more: object) => scaling.registerScalableTarget({ ...id, ...more })
  const policy = (more: object) => scaling.putScalingPolicy({ ...id, ...trackingOf(70), ...more })
  const schedule = (more: object) =>
    scaling.putScheduledAction({
      ...id,
      ScheduledActionName: 'a',
      Schedule: 'rate(1 day)',
      ScalableTargetAction: BOUNDS,
      ...more,
    })
  await register(BOUNDS)
  await policy({})
  const cases: [(more: object) => Promise<unknown>, object, RegExp][] = [
    [register, { ResourceId: 'table/missing' }, /^DynamoDB table does not exist: table\/missing$/],
    [register, { ResourceId: `table/${BANK}:refusing` }, /^Unsupported/],
    [register, { ResourceId: 'table/onDemand' }, /PAY_PER_REQUEST table mode is not scalable/],
    [register, { ResourceId: 'table/refusing/index/copy' }, /^Unsupported/],
    [register, { ServiceNamespace: 'ecs' }, /^Unsupported/],
    [register, { MinCapacity: 21 }, /less than minimum capacity/],
    [register, { MinCapacity: 0 }, /less than 1/],
    [register, { Tags: { a: 'b' } }, /already exists/],
    [register, { RoleARN: 'x'.repeat(300_000) }, /larger than 256 KB/],
    [policy, trackingOf(95), /but was '95.0'/],
    [policy, trackingOf(70, 'Read'), /only supports/],
    [policy, { PolicyName: 'second' }, /^Only one/],
    [schedule, { Schedule: 'daily' }, /following syntax/],
    [schedule, { Schedule: undefined }, /^Schedule must be set/],
    [schedule, { Timezone: 'Nowhere' }, /timezone: Nowhere/],
    [schedule, { ScheduledActionName: 'a/b' }, /scheduledActionName/],
    [schedule, { StartTime: new Date(2000), EndTime: new Date(1000) }, /before EndTime/],
  ]
  for (const [send, input, message] of cases) await t.throwsAsync(send(input), { name: 'ValidationException', message })
  await t.throwsAsync(scaling.describeScalingPolicies({ ...id, NextToken: 'x' }), { name: 'InvalidNextTokenException' })
})

test.serial('an account holds 5,000 targets, and a target 200 scheduled actions and 50 tags', async t => {
  const world = makeCluster()
  t.teardown(world.close)
  const store = new TargetStore(world.metadata, { account: SHOP, region: 'us-east-1' })
  await world.storage('one')
  const config = configOf('shop', (await world.server({ credentials, replicas: 1 })).endpoint)
  const scaling = new ApplicationAutoScaling(config)
  const id = await provision('full', new DynamoDB(config))
  const Tags = Object.fromEntries(Array.from({ length: 50 }, (_, i) => [`${i}`.padEnd(128, 'k'), 'v'.repeat(256)]))
  const { ScalableTargetARN: ResourceARN } = await scaling.registerScalableTarget({ ...id, ...BOUNDS, Tags })
  await t.throwsAsync(scaling.tagResource({ ResourceARN, Tags: { one: 'more' } }), { message: /more than 50/ })

  const action = { ...id, Schedule: 'at(2100-01-01T00:00:00)', ScalableTargetAction: BOUNDS }
  const schedule = (n: number) => scaling.putScheduledAction({ ...action, ScheduledActionName: `${n}` })
  for (let n = 0; n < 200; n++) await schedule(n)
  await t.throwsAsync(schedule(200), { name: 'LimitExceededException' })
  await t.notThrowsAsync(schedule(0))
  const pages = []
  for await (const page of paginateDescribeScheduledActions({ client: scaling }, { ...id })) pages.push(page)
  t.is(new Set(pages.flatMap(page => page.ScheduledActions!.map(each => each.ScheduledActionName))).size, 200)

  // Targets outlive their tables, so these need none.
  const [first] = await store.targets()
  const puts = Array.from({ length: 4998 }, (_, n) => {
    const target = { ...first!, table: `gone-${n}`, uuid: `${n}`, actions: [], tags: [] }
    return { key: `${SCALABLE_TARGETS}${SHOP}/us-east-1/${digestOf(target)}`, value: JSON.stringify(target) }
  })
  await world.metadata.commit({ guards: [], puts })
  const register = (more: object) => scaling.registerScalableTarget({ ...id, ...BOUNDS, ...more })
  const index = { ResourceId: 'table/full/index/copy', ScalableDimension: 'dynamodb:index:ReadCapacityUnits' }
  await register({ ScalableDimension: 'dynamodb:table:ReadCapacityUnits' })
  await t.throwsAsync(register(index), { name: 'LimitExceededException', message: /5000/ })
  await register({ MinCapacity: 7 })
  await until(async () => (await writeUnits('full', new DynamoDB(config))) === '7,5')
  await scaling.deregisterScalableTarget(id)
  await t.notThrowsAsync(register(index))
})

test('targets belong to one account and need permissions', async t => {
  const bank = new DynamoDB(configOf('bank'))
  const [id] = await Promise.all([provision('guarded'), provision('guarded', bank)])
  const denied = (action: string) => ({ name: 'AccessDeniedException', message: new RegExp(`perform: ${action}`) })
  const target = { ...id, MinCapacity: 9, MaxCapacity: 9 }
  await t.throwsAsync(scalingAs('unknown').registerScalableTarget(target), { name: 'UnrecognizedClientException' })
  await t.throwsAsync(scalingAs('onlyScaling').registerScalableTarget(target), denied('dynamodb:'))
  await t.throwsAsync(
    scalingAs('onlyTables').registerScalableTarget(target),
    denied('application-autoscaling:Register'),
  )
  await t.throwsAsync(scalingAs('onlyTables').describeScalingPolicies(id), denied('application-autoscaling:Describe'))
  const { ScalableTargetARN: ResourceARN } = await scaling.registerScalableTarget(target)
  await activities(id, 1)
  t.deepEqual([await writeUnits('guarded'), await writeUnits('guarded', bank)], ['9,5', '5,5'])
  t.deepEqual((await scalingAs('bank').describeScalableTargets({ ServiceNamespace: 'dynamodb' })).ScalableTargets, [])
  t.deepEqual((await scalingAs('bank').describeScalingActivities(id)).ScalingActivities, [])
  await t.throwsAsync(scalingAs('bank').listTagsForResource({ ResourceARN }), { message: 'Access Denied' })
  await t.throwsAsync(scalingAs('blue').deregisterScalableTarget(id), denied('application-autoscaling:Deregister'))
  await scaling.tagResource({ ResourceARN, Tags: { team: 'blue' } })
  await scalingAs('blue').deregisterScalableTarget(id)
})

test('tavola usage includes indexes and deleted tables, and survives a restart', async t => {
  const options = { credentials, dataDir: await tempFolder(t) }
  const from = new Date().toISOString().slice(0, 7)
  const first = await startTestNode(options)
  const client = new DynamoDB(configOf('shop', first.endpoint))
  await provision('billed', client)
  await client.putItem({ TableName: 'billed', Item: ITEM })
  await client.getItem({ TableName: 'billed', Key: { pk: ITEM.pk } })
  await client.deleteTable({ TableName: 'billed' })
  await first.close()
  const { endpoint, close } = await startTestNode(options)
  t.teardown(close)
  const command = [
    join(import.meta.dirname, '../../bin/tavola.js'),
    'usage',
    '--api',
    endpoint,
    '--period',
    'month',
    '--from',
    from,
  ]
  const env = { AWS_ACCESS_KEY_ID: 'admin', AWS_SECRET_ACCESS_KEY: 'hush-admin' }
  const { stdout } = await promisify(execFile)(process.execPath, command, { env })
  t.regex(
    stdout,
    new RegExp(`^period,namespace,account,table,readUnits,writeUnits,.*\n\\d{4}-\\d\\d,,${SHOP},billed,1.5,20,0,0,`),
  )
  t.is((await signedFetch('shop', { method: 'GET', url: `${endpoint}/admin/usage` })).status, 403)
  t.is((await signedFetch('admin', { method: 'GET', url: `${endpoint}/admin/usage?from=2027-02-30` })).status, 400)
})
