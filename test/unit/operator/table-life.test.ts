/** Tests the lifecycle and conditions of Tables, with the operator running or stopped in between. */

import test, { type ExecutionContext } from 'ava'
import { ApiError } from '../../../operator/dataplane/api.ts'
import { CORE_EVENTS, VOLUME_CLAIMS } from '../../../operator/kube/kinds.ts'
import { BACKUPS, type Backup, SCHEDULED_BACKUPS } from '../../../operator/resources/backup.ts'
import type { Table } from '../../../operator/resources/table.ts'
import { TABLES } from '../../../operator/resources/table.ts'
import { nodeOf, poolIdOf } from '../../../operator/specs/names.ts'
import { markUninstalled } from '../../../operator/uninstall.ts'
import { OperatorSetup } from './setup.ts'
import { tableOf } from './tables.ts'

const HOME = 'tavola'
const TIME_TO_LIVE = { attributeName: 'ttl', enabled: true }
const SHARED = { storage: { pool: 'small', nodes: 3, size: '10Gi' } }

const condition = (table: Table | Backup | undefined, type: string) =>
  table?.status?.conditions?.find(condition => condition.type === type)

test('a change through the API just after the adoption of a table is kept', async t => {
  const setup = new OperatorSetup()
  const create = setup.client.create.bind(setup.client)
  setup.client.create = async (kind, object) => {
    if (kind.plural === TABLES.plural)
      await setup.become('orders', { onDemandThroughput: { MaxReadRequestUnits: 100 } })
    return create(kind, object)
  }
  await setup.operate()
  await setup.become('orders', { tags: [{ Key: 'team', Value: 'shop' }] })
  await setup.pass()
  t.deepEqual(setup.calls, [])
  t.like(setup.table('orders', HOME)!.spec, { onDemandThroughput: { maxReadRequestUnits: 100 }, tags: undefined })
  await setup.leave()
})

for (const isAway of [false, true]) {
  const how = isAway ? 'the operator is away' : 'the operator looks'

  test(`a table recreated through the API gets a new resource: ${how}`, async t => {
    const setup = new OperatorSetup()
    await setup.operate()
    await setup.become('orders', { id: 'old', stream: { viewType: 'NEW_IMAGE' } })
    await setup.pass()
    const old = setup.table('orders', HOME)!
    t.like(old, { spec: { streamSpecification: { streamEnabled: true } }, status: { tableId: 'old' } })
    if (isAway) await setup.leave()
    await setup.become('orders', undefined)
    await setup.become('orders', { id: 'new' })
    if (isAway) await setup.operate()
    await setup.pass()
    const now = setup.table('orders', HOME)!
    t.not(now.metadata.uid, old.metadata.uid)
    t.is(now.spec.streamSpecification, undefined)
    t.is(now.status!.tableId, 'new')
    t.deepEqual(setup.calls, [], 'the table is told nothing')
    await setup.leave()
  })

  test(`deleting a retained table removes its pods and frees its name: ${how}`, async t => {
    const setup = new OperatorSetup()
    await setup.operate()
    for (const name of ['gone', 'again']) {
      await setup.make(name)
      await setup.become(name, {})
      await setup.pass()
      await setup.delete(name)
      t.is(setup.table(name), undefined)
    }
    t.deepEqual(setup.workloads(), ['gone-storage', 'again-storage'])
    if (isAway) await setup.leave()
    await setup.become('gone', undefined)
    await setup.become('again', undefined)
    await setup.become('again', { id: 'another one' })
    if (isAway) await setup.operate()
    await setup.pass()
    t.deepEqual(setup.workloads(), [])
    t.is(setup.table('again', HOME)?.status?.tableId, 'another one')
    for (const prefix of ['claims/', 'placements/', 'drains/'])
      t.false(
        (await setup.metadata.list(prefix)).some(({ key }) => key.includes('gone')),
        prefix,
      )
    await setup.leave()
  })
}

test('a retained claim is released when its table is gone', async t => {
  const setup = new OperatorSetup()
  const placement = { pool: 'shop-orders-storage', replicas: 3, partitions: 1 }
  const puts = [
    { key: 'claims/there', value: '{"retained":true,"tableId":"id of there"}' },
    { key: 'claims/orders', value: '{"retained":true,"tableId":"id of orders"}' },
    { key: 'placements/orders', value: JSON.stringify(placement) },
  ]
  await setup.metadata.commit({ guards: [], puts })
  await setup.become('there', {})
  await setup.operate()
  const keys = [...(await setup.metadata.list('claims/')), ...(await setup.metadata.list('placements/'))]
  t.deepEqual(
    keys.map(({ key }) => key),
    ['claims/there'],
  )
  await setup.leave()
})

test('a paused Table whose claim names no pool stays in its pool, and its pods go with it', async t => {
  const setup = new OperatorSetup()
  await setup.operate()
  await setup.make('orders', SHARED)
  await setup.become('orders', {})
  await setup.change('orders', { paused: true, storage: null as never })
  await setup.leave()
  const { resource: _, ...claim } = JSON.parse((await setup.metadata.get('claims/orders'))!.value)
  await setup.metadata.commit({ guards: [], puts: [{ key: 'claims/orders', value: JSON.stringify(claim) }] })
  const placement = (await setup.metadata.get('placements/orders'))!.value
  await setup.operate()
  await setup.change('orders', { paused: false })
  t.is((await setup.metadata.get('placements/orders'))!.value, placement)
  await setup.delete('orders')
  await setup.become('orders', undefined)
  await setup.pass()
  t.deepEqual(setup.workloads(), [])
  await setup.leave()
})

test('a table deleted while it is being retained leaves no pods', async t => {
  const setup = new OperatorSetup()
  await setup.operate()
  await setup.make('orders')
  await setup.become('orders', {})
  await setup.pass()
  setup.kubernetes.before = async ({ body }) => {
    if (JSON.stringify(body)?.includes('"finalizers":[]')) await setup.become('orders', undefined)
    for (let turn = 0; turn < 50; turn++) await new Promise(setImmediate)
  }
  await setup.delete('orders')
  await setup.pass()
  t.deepEqual(setup.workloads(), [])
  await setup.leave()
})

test('a retained table adopted into another pool leaves no pods', async t => {
  const setup = new OperatorSetup()
  await setup.operate()
  await setup.make('orders', { tableName: 'Orders' })
  await setup.become('Orders', {})
  await setup.pass()
  const node = nodeOf(poolIdOf('shop', 'orders-storage', HOME), 0)
  const replicas = [{ node, healthy: true }]
  setup.partitions = [{ id: 'p', name: 'Orders/1', table: 'Orders', leader: node, replicas }]
  await setup.delete('orders')
  await setup.make('sales', { tableName: 'Orders' })
  t.like(condition(setup.table('sales'), 'Progressing'), { status: 'True', reason: 'Draining' })
  // Former pools are remembered across further adoptions.
  await setup.delete('sales')
  await setup.make('sold', { ...SHARED, tableName: 'Orders' })
  t.deepEqual(setup.workloads(), ['orders-storage', 'sales-storage', 'small-pool'])
  t.deepEqual(await setup.metadata.list('drains/'), [])
  setup.partitions = []
  await setup.pass()
  t.deepEqual(setup.workloads(), ['small-pool'])
  t.is(condition(setup.table('sold'), 'Ready')?.status, 'True')
  t.deepEqual(await setup.metadata.list('drains/'), [])
  await setup.leave()
})

test('a pool is removed when all its tables are deleted at once', async t => {
  const setup = new OperatorSetup()
  await setup.operate()
  const names = ['one', 'two', 'three']
  for (const name of names) {
    await setup.make(name, { ...SHARED, deletionPolicy: 'Delete' })
    await setup.become(name, {})
  }
  await setup.pass()
  for (const name of names) await setup.delete(name)
  await Promise.all(names.map(name => setup.become(name, undefined)))
  await setup.pass()
  t.deepEqual(setup.workloads(), [])
  await setup.leave()
})

test('a table deleted during adoption is not recreated', async t => {
  const setup = new OperatorSetup()
  await setup.operate()
  setup.kubernetes.before = async ({ method, path }) => {
    if (method === 'POST' && path.endsWith('/tables')) await setup.become('orders', undefined)
  }
  await setup.become('orders', {})
  await setup.pass()
  t.deepEqual(setup.calls, [])
  t.is(setup.table('orders', HOME), undefined)
  await setup.leave()
})

test('a table that is just being deleted is not retained', async t => {
  const setup = new OperatorSetup()
  await setup.operate()
  await setup.make('orders')
  await setup.become('orders', { status: 'DELETING' })
  await setup.delete('orders')
  t.truthy(setup.table('orders'), 'it waits')
  await setup.become('orders', undefined)
  await setup.pass()
  t.is(setup.table('orders'), undefined)
  t.deepEqual(setup.workloads(), [])
  t.deepEqual(await setup.metadata.list('claims/'), [])
  await setup.leave()
})

test('a recreated table gets all settings of its resource', async t => {
  const setup = new OperatorSetup()
  await setup.operate()
  await setup.make('orders', { timeToLive: TIME_TO_LIVE })
  await setup.become('orders', { id: 'old', timeToLive: { attribute: 'ttl', enabled: true, changedAt: 0 } })
  await setup.pass()
  t.is(condition(setup.table('orders'), 'Ready')?.status, 'True')
  await setup.become('orders', undefined)
  await setup.pass()
  t.is(condition(setup.table('orders'), 'Ready')?.reason, 'DeletedThroughApi')
  const message = () => condition(setup.table('orders'), 'Ready')!.message
  t.regex(message(), /has no backup.*creates an empty table/)
  for (const [id, type, expected] of [
    ['1', 'USER', /no final backup.*restoreFrom.backup.arn: arn:\S+:table\/orders\/backup\/1\./],
    ['2', 'SYSTEM', /final backup is kept until 1970-01-02T.*table\/orders\/backup\/2\./],
  ] as const) {
    const backup = { id, type, status: 'AVAILABLE', createdAt: Number(id), expiresAt: 86_400_000, table: { id: 'old' } }
    const put = { key: `backups/123456789012/us-east-1/orders/${id}`, value: JSON.stringify(backup) }
    await setup.metadata.commit({ guards: [], puts: [put] })
    await setup.pass(40_000)
    t.regex(message(), expected)
  }

  // The request to recreate the table survives failed attempts.
  setup.refusal = new ApiError('NoAnswer', 'nobody is there')
  await setup.change('orders', { tags: [{ key: 'a', value: 'b' }] })
  t.is(condition(setup.table('orders'), 'Ready')?.reason, 'NoAnswer')
  setup.refusal = undefined
  setup.calls.length = 0
  await setup.pass()
  t.true(setup.calls.includes('CreateTable'))

  await setup.become('orders', { id: 'new', status: 'CREATING' })
  await setup.pass()
  await setup.become('orders', { id: 'new' })
  await setup.pass()
  t.true(setup.calls.includes('UpdateTimeToLive'))
  t.deepEqual(setup.table('orders')!.spec.timeToLive, TIME_TO_LIVE)
  await setup.leave()
})

test('waiting for another index operation is not a fault', async t => {
  const setup = new OperatorSetup()
  await setup.operate()
  await setup.make('orders')
  await setup.become('orders', {})
  await setup.pass()
  const message = 'Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table'
  setup.refusal = new ApiError('LimitExceededException', message)
  const keySchema = [{ attributeName: 'id', keyType: 'HASH' as const }]
  await setup.change('orders', { globalSecondaryIndexes: [{ indexName: 'byId', keySchema, projection: {} }] })
  const table = setup.table('orders')
  t.like(condition(table, 'Progressing'), { status: 'True', reason: 'Updating' })
  t.is(condition(table, 'Degraded')!.status, 'False')
  await setup.leave()
})

test('readiness is unknown while no server answers', async t => {
  const setup = new OperatorSetup()
  await setup.operate()
  await setup.make('orders')
  await setup.become('orders', {})
  await setup.pass()
  const ready = () => condition(setup.table('orders'), 'Ready')
  t.is(ready()?.status, 'True')
  setup.isSilent = true
  await setup.pass(20_000)
  t.is(ready()?.status, 'True', 'for a moment that means nothing')
  await setup.pass(20_000)
  t.like(ready(), { status: 'Unknown', reason: 'NoAnswer' })
  // A restarted operator has no earlier state.
  await setup.leave()
  await setup.operate()
  t.is(ready()?.status, 'Unknown')
  setup.isSilent = false
  await setup.pass()
  t.is(ready()?.status, 'True')
  await setup.leave()
})

test('adoption waits for the replica count from the servers', async t => {
  const setup = new OperatorSetup()
  await setup.operate()
  setup.replicas = undefined
  await setup.become('orders', {})
  await setup.pass()
  setup.replicas = 5
  await setup.pass()
  t.is(setup.table('orders', HOME)?.spec.replicas, 5)
  await setup.leave()
})

const trueConditions = (resource: Table | Backup | undefined) =>
  resource?.status?.conditions
    ?.filter(({ status }) => status === 'True')
    .map(({ type }) => type)
    .join()

async function withOrders(t: ExecutionContext, spec: Partial<Table['spec']> = {}): Promise<OperatorSetup> {
  const setup = new OperatorSetup()
  t.teardown(() => setup.leave())
  await setup.operate()
  await setup.make('orders', spec)
  t.is(condition(setup.table('orders'), 'Reconciling')?.status, 'True')
  await setup.become('orders', {})
  await setup.pass()
  return setup
}

async function backUp(setup: OperatorSetup, namespace: string, spec: object, labels = {}): Promise<Backup | undefined> {
  await setup.client.create(BACKUPS, { metadata: { namespace, name: 'copy', labels }, spec } as Backup)
  await setup.pass()
  return setup.kubernetes.get('backups', `${namespace}/copy`)
}

test('a key type that differs from the table stalls the resource', async t => {
  const setup = await withOrders(t)
  t.is(trueConditions(setup.table('orders')), 'Available,Ready')
  await setup.change('orders', { attributeDefinitions: [{ attributeName: 'id', attributeType: 'N' }] })
  t.like(condition(setup.table('orders'), 'Stalled'), { status: 'True', reason: 'OtherKeys' })
})

test('a table with more replicas than its pool has nodes is available but not ready', async t => {
  const setup = await withOrders(t, { ...SHARED, replicas: 5 })
  t.is(trueConditions(setup.table('orders')), 'Available,Degraded,Stalled')
  t.is(condition(setup.table('orders'), 'Ready')?.reason, 'TooFewNodes')
})

test('a table is unavailable while its encryption key is inaccessible', async t => {
  const setup = await withOrders(t)
  setup.problems = [{ level: 'down', reason: 'EncryptionKeyInaccessible', table: 'orders', what: 'gone', doing: '' }]
  await setup.pass()
  t.is(trueConditions(setup.table('orders')), 'Degraded,Stalled')
  setup.problems = []
  await setup.pass()
  t.is(trueConditions(setup.table('orders')), 'Available,Ready')
})

test('unsupported fields and backup problems are reported while they last', async t => {
  const setup = await withOrders(t, { sseSpecification: { kmsMasterKeyRef: {} }, contributorInsights: 'DISABLED' })
  setup.problems = [{ level: 'risk', reason: 'BackupStoreUnavailable', what: 'down', doing: 'check it' }]
  await setup.pass()
  t.is(trueConditions(setup.table('orders')), 'Available,BackupsFailing,Ready,Unsupported')
  t.is(setup.table('orders')?.metadata.generation, 1, 'the operator leaves the spec as it was applied')
  setup.problems = [{ level: 'risk', reason: 'ArchiveLate', table: 'another', what: 'late', doing: '' }]
  await setup.change('orders', { sseSpecification: null as never })
  t.is(trueConditions(setup.table('orders')), 'Available,Ready')
})

for (const paused of [false, true])
  test(`a table of another namespace is neither shown nor backed up: paused ${paused}`, async t => {
    const setup = await withOrders(t)
    await setup.client.create(TABLES, tableOf('orders', { paused }, { namespace: 'other' }))
    const backup = await backUp(setup, 'other', { table: 'orders' })
    t.is(condition(backup, 'Ready')?.reason, 'NoTable')
    t.notRegex(JSON.stringify(setup.table('orders', 'other')!.status), /shop|healthy|tableId|tableArn/)
  })

test('a Backup without a store fails once, and its schedule reports it', async t => {
  const setup = await withOrders(t)
  const metadata = { namespace: 'shop', name: 'nightly' }
  await setup.client.create(SCHEDULED_BACKUPS, {
    metadata,
    spec: { table: 'orders', schedule: '@daily', timeZone: 'UTC', suspend: true },
  })
  await setup.pass()
  setup.refusal = new ApiError('ValidationException', 'No backup store is configured.')
  const backup = await backUp(setup, 'shop', { tableName: 'orders' }, { 'tavola.dev/schedule': 'nightly' })
  t.like(condition(backup, 'Stalled'), { status: 'True', reason: 'NoBackupStore' })
  t.is(trueConditions(setup.kubernetes.get('scheduledbackups', 'shop/nightly')), 'BackupsFailing,Ready')
  setup.calls.length = 0
  await setup.pass(60_000)
  t.deepEqual(setup.calls, [])
})

test('the conditions quote the events of a StatefulSet or claim that is stuck', async t => {
  const setup = await withOrders(t)
  const metadata = {
    namespace: 'shop',
    name: 'data-orders-storage-0',
    labels: { ...setup.kubernetes.get('statefulsets', 'shop/orders-storage')!.metadata.labels },
  }
  const claim = await setup.client.create(VOLUME_CLAIMS, { metadata, spec: {}, status: { phase: 'Pending' } })
  const set = setup.kubernetes.get('statefulsets', 'shop/orders-storage')!
  for (const [object, reason, message] of [
    [claim, 'ProvisioningFailed', 'no class'],
    [set, 'FailedCreate', 'exceeded quota'],
  ] as const) {
    await setup.client.create(CORE_EVENTS, {
      metadata: { namespace: 'shop', name: reason },
      involvedObject: object.metadata,
      reason,
      message,
    })
    await setup.pass(20_000)
    t.like(condition(setup.table('orders'), 'Degraded'), { status: 'True', reason })
    t.true(condition(setup.table('orders'), 'Ready')?.message.endsWith(message))
  }
})

test('a retained table is listed on its StatefulSet until it is adopted', async t => {
  const setup = await withOrders(t)
  const marks = () => {
    const { labels, annotations } = setup.kubernetes.get('statefulsets', 'shop/orders-storage')!.metadata
    return [labels, annotations].map(each => each?.['tavola.dev/retained'])
  }
  await setup.delete('orders')
  t.deepEqual(marks(), ['true', 'orders'])
  await setup.make('orders')
  t.deepEqual(marks(), [undefined, undefined])
})

test('a Table is not ready between an uninstall and the next install', async t => {
  const setup = await withOrders(t)
  await setup.leave()
  await markUninstalled(setup.client, undefined, 0)
  t.is(trueConditions(setup.table('orders')), 'Stalled')
  t.is(setup.table('orders')?.status?.tableId, 'id of orders')
  await setup.operate()
  t.is(trueConditions(setup.table('orders')), 'Available,Ready')
})
