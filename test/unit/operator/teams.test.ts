/** Tests accounts, keys, roles, quotas, the central pool and backup checks against a fake Kubernetes. */

import test from 'ava'
import { ApiError } from '../../../operator/dataplane/api.ts'
import { KubeError } from '../../../operator/kube/errors.ts'
import { SECRETS } from '../../../operator/kube/kinds.ts'
import type { StatefulSet } from '../../../operator/kube/objects.ts'
import { ACCESS_KEYS, ACCESS_ROLES } from '../../../operator/resources/access.ts'
import { RESTORE_REHEARSALS, type RestoreRehearsal, SCHEDULED_BACKUPS } from '../../../operator/resources/backup.ts'
import { TABLE_QUOTAS } from '../../../operator/resources/quota.ts'
import { CENTRAL, DEDICATED, SHARED_WITH, TABLES } from '../../../operator/resources/table.ts'
import { conditionOf } from '../../../operator/specs/conditions.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import { ALLOW_ALL as policy, roleKey, userKey } from '../../../server/gateway/access/records.ts'
import { quotaKey } from '../../../server/gateway/admission/quota-record.ts'
import { USERS } from '../../../server/ports/metadata/keys.ts'
import { BACKUP_ARN, BANK, ISOLATED, OWN_POOL, SHOP, start } from './teams.ts'

test('namespaces have separate accounts and share a central pool that they cannot configure', async t => {
  const stage = await start(t, ISOLATED)
  await stage.make('orders', { storage: undefined })
  await stage.make('orders', { storage: { nodes: 9, size: '1Ti' }, zones: ['z'] }, { namespace: 'bank' })
  for (const account of [SHOP, BANK]) await stage.become('orders', { account, id: account })
  await stage.become('carts', { account: BANK })
  await stage.pass()
  t.deepEqual([...stage.accounts], [SHOP, BANK])
  t.like(stage.table('orders', 'bank')!.status, { tableId: BANK, storage: { pool: 'default', nodes: 3 } })
  t.is(stage.table('orders')!.status!.tableArn, `arn:aws:dynamodb:us-east-1:${SHOP}:table/orders`)
  t.is(stage.reason(TABLES, 'bank/orders', 'Unsupported'), 'FieldsIgnored')
  t.is(stage.reason(TABLES, 'bank/carts'), 'AsWished')
  t.deepEqual(
    stage.kubernetes.list<StatefulSet>('statefulsets').map(({ spec }) => spec.template.spec!.affinity),
    [undefined],
  )
})

test('tables of an earlier version keep their account and pods when authentication is turned on', async t => {
  const stage = await start(t)
  await stage.makeOrders()
  await stage.restart(async () => {
    const { resource: _, ...claim } = await stage.stored('claims/orders')
    const puts = [{ key: 'claims/orders', value: JSON.stringify(claim) }]
    await stage.metadata.commit({ guards: [], puts, deletes: ['access/namespaces/shop'] })
    stage.tenancy = ISOLATED
  })
  for (const storage of [DEDICATED, null, { ...DEDICATED, pool: 'forbidden' }]) {
    await stage.apply(TABLES, 'shop/orders', { storage })
    t.like(stage.table('orders')!.status, { tableId: 'id of orders', storage: { pool: OWN_POOL } })
    t.deepEqual(stage.workloads(), ['orders-storage'])
  }
  await stage.apply(ACCESS_KEYS, 'shop/app', { policy })
  t.truthy(await stage.stored(userKey(DEFAULT_ACCOUNT, 'app@shop')))
  t.is(stage.reason(ACCESS_KEYS, 'shop/app', 'SharedAccount'), 'DefaultAccount')
})

test('the operator works without the definitions of newer kinds', async t => {
  const stage = await start(t)
  stage.kubernetes.before = async ({ path }) => {
    if (path.includes('v1beta1')) throw new KubeError(404, 'NotFound', 'no such kind')
  }
  await stage.restart()
  await stage.makeOrders()
  t.is(stage.reason(TABLES, 'shop/orders'), 'AsWished')
})

test('a moving table keeps its old pods until they are empty, and waits for new ones', async t => {
  const stage = await start(t)
  await stage.makeOrders()
  // The cluster state lags behind and does not show this partition.
  const value = JSON.stringify({ id: 'p', tableId: 'id of orders', replicas: [`${OWN_POOL}-0`] })
  await stage.metadata.commit({ guards: [], puts: [{ key: 'partitions/p', value }] })
  await stage.change('orders', { storage: CENTRAL })
  await stage.restart()
  t.like(await stage.stored('placements/orders'), { pool: 'default' })
  t.deepEqual(stage.workloads(), ['orders-storage'])
  await stage.metadata.commit({ guards: [], deletes: ['partitions/p'] })
  await stage.pass()
  t.deepEqual(stage.workloads(), [])
  stage.kubernetes.before = async ({ path }) => {
    if (path.endsWith('/orders-storage')) throw new KubeError(403, 'Forbidden', 'exceeded quota')
  }
  await stage.apply(TABLES, 'shop/orders', { storage: { central: false } })
  t.like(await stage.stored('placements/orders'), { pool: 'default' })
  stage.kubernetes.before = async () => {}
  await stage.pass()
  t.like(await stage.stored('placements/orders'), { pool: OWN_POOL })
})

for (const [namespace, isAllowed] of [
  ['shop', true],
  ['friend', true],
  ['bank', false],
] as const)
  test(`adopting and restoring in the shared account checks the namespace: ${namespace}`, async t => {
    const stage = await start(t)
    await stage.makeOrders({ annotations: { [SHARED_WITH]: 'other, friend' } })
    await stage.make('earlier', { restoreFrom: { pointInTime: { tableName: 'orders' } } }, { namespace })
    t.is(stage.calls.includes('RestoreTableToPointInTime'), isAllowed)
    await stage.delete('orders')
    await stage.make('orders', {}, { namespace })
    t.is(stage.reason(TABLES, `${namespace}/orders`), isAllowed ? 'AsWished' : 'NameTaken')

    const key = `backups/${DEFAULT_ACCOUNT}/us-east-1/orders/1`
    await stage.metadata.commit({ guards: [], puts: [{ key, value: '{"table":{"id":"id of orders"}}' }] })
    stage.answers.DescribeBackup = {
      BackupDescription: { SourceTableDetails: { TableName: 'orders', TableId: 'id of orders' } },
    }
    await stage.restart(() => stage.become('orders', undefined))
    await stage.make('copy', { restoreFrom: { backup: { arn: BACKUP_ARN } } }, { namespace })
    t.is(stage.calls.includes('RestoreTableFromBackup'), isAllowed)
    await stage.restart(() => stage.metadata.commit({ guards: [], deletes: [key] }))
    t.deepEqual(await stage.metadata.list('owners/'), [])
  })

test('a Table cannot be restored from another account', async t => {
  const stage = await start(t, ISOLATED)
  await stage.become('orders', { account: BANK })
  await stage.make('one', { restoreFrom: { backup: { arn: BACKUP_ARN } } })
  await stage.make('two', { restoreFrom: { pointInTime: { tableName: `${BANK}:orders` } } }, { namespace: 'tavola' })
  for (const key of ['shop/one', 'tavola/two']) t.is(stage.reason(TABLES, key), 'CreateFailed')
  t.deepEqual(stage.calls, [])
})

test('an AccessKey is delivered, rotated with an overlap and revoked', async t => {
  const stage = await start(t, ISOLATED)
  const user = () => stage.stored(userKey(SHOP, 'app'))
  await stage.apply(ACCESS_KEYS, 'shop/app', { policy, sourceNetworks: ['10.0.0.0/8'], mountPath: '/tavola' })
  t.like(await user(), { policy, sourceNetworks: ['10.0.0.0/8'] })
  const [first] = (await user()).keys
  t.like(stage.secret('shop/app'), { AWS_SECRET_ACCESS_KEY: first.secretAccessKey, AWS_CA_BUNDLE: '/tavola/ca.crt' })
  const expiresAt = stage.clock.now() + 60_000
  await stage.apply(ACCESS_KEYS, 'shop/app', { rotation: { revision: '2', overlapSeconds: 60 } })
  await stage.restart()
  const [old, second] = (await user()).keys
  t.deepEqual(old, { ...first, expiresAt })
  stage.ca = 'renewed CA'
  await stage.pass(70_000)
  t.deepEqual((await user()).keys, [second])
  t.like(stage.secret('shop/app'), { AWS_ACCESS_KEY_ID: second.accessKeyId, 'ca.crt': 'renewed CA' })
  await stage.apply(ACCESS_KEYS, 'shop/app', { rotation: { intervalDays: 1 } })
  await stage.restart(() => stage.pass(86_400_000))
  t.is((await user()).keys.length, 2)
  await stage.apply(ACCESS_KEYS, 'shop/app', { rotation: { overlapSeconds: 0 } })
  t.is((await user()).keys.length, 1)
  await stage.remove(ACCESS_KEYS, 'shop/app')
  t.is(await user(), undefined)
  t.deepEqual(stage.kubernetes.list('accesskeys'), [])
})

test('a key whose resource was removed by force is revoked at the next start', async t => {
  const stage = await start(t, ISOLATED)
  await stage.apply(ACCESS_KEYS, 'shop/app', { policy })
  await stage.restart(async () => {
    await stage.client.merge(ACCESS_KEYS, { metadata: { namespace: 'shop', name: 'app', finalizers: [] } })
    await stage.remove(ACCESS_KEYS, 'shop/app')
  })
  t.deepEqual(await stage.metadata.list(USERS), [])
})

test('likely mistakes in a policy are a condition, and inexact numbers are refused', async t => {
  const stage = await start(t, ISOLATED)
  const when = (key: string, value: unknown) => ({
    policy: { Statement: [{ ...policy.Statement[0], Condition: { 'ForAllValues:StringEquals': { [key]: value } } }] },
  })
  for (const kind of [ACCESS_KEYS, ACCESS_ROLES]) {
    const warning = () => conditionOf(stage.kubernetes.get(kind.plural, `shop/${kind.plural}`)!, 'PolicyWarning')!
    const apply = (spec: object) => stage.apply(kind, `shop/${kind.plural}`, spec)
    await apply(when('dynamodb:LeadingKey', 'a'))
    t.is(stage.reason(kind, `shop/${kind.plural}`), 'Active')
    t.like(warning(), { status: 'True', reason: 'LikelyMistake' })
    t.regex(warning().message, /^policy tests the condition key "dynamodb:LeadingKey"/)
    await apply(when('dynamodb:LeadingKeys', 2 ** 60))
    t.deepEqual([stage.reason(kind, `shop/${kind.plural}`), warning().status], ['InvalidSpec', 'True'])
    await apply(when('dynamodb:LeadingKeys', '1234567890123456789'))
    t.deepEqual([stage.reason(kind, `shop/${kind.plural}`), warning().status], ['Active', 'False'])
  }
})

test('invalid keys grant nothing, and foreign Secrets are left alone', async t => {
  const stage = await start(t, ISOLATED)
  for (const [i, spec] of [{ administrator: true }, { policy: '{' }, { sourceNetworks: ['office'] }].entries()) {
    await stage.apply(ACCESS_KEYS, `shop/key-${i}`, { policy, ...spec })
    t.is(stage.reason(ACCESS_KEYS, `shop/key-${i}`), 'InvalidSpec')
  }
  t.deepEqual(await stage.metadata.list(USERS), [])
  await stage.client.create(SECRETS, { metadata: { namespace: 'tavola', name: 'admin' }, data: { a: btoa('b') } })
  await stage.apply(ACCESS_KEYS, 'tavola/admin', { policy, administrator: true })
  t.is(stage.reason(ACCESS_KEYS, 'tavola/admin'), 'SecretTaken')
  t.deepEqual(stage.secret('tavola/admin'), { a: 'b' })
})

test('an AccessRole trusts service accounts of its own namespace unless it names another', async t => {
  const stage = await start(t, ISOLATED)
  await stage.apply(ACCESS_ROLES, 'shop/app', { policy, serviceAccounts: ['*', 'bank/audit'], mountPath: '/tavola' })
  t.like(await stage.stored(roleKey(SHOP, 'app')), { serviceAccounts: ['shop/*', 'bank/audit'] })
  t.like(stage.secret('shop/app'), {
    AWS_ROLE_ARN: `arn:aws:iam::${SHOP}:role/app`,
    AWS_WEB_IDENTITY_TOKEN_FILE: '/tavola/token',
  })
  await stage.remove(ACCESS_ROLES, 'shop/app')
  t.is(await stage.stored(roleKey(SHOP, 'app')), undefined)
})

test("only quotas in the operator's namespace count", async t => {
  const stage = await start(t, ISOLATED)
  await stage.apply(TABLE_QUOTAS, 'tavola/all', { tables: 0, size: '1Ki' })
  await stage.apply(TABLE_QUOTAS, 'shop/mine', { namespaces: ['shop'], tables: 99 })
  stage.refusal = new ApiError('LimitExceededException', 'too many tables')
  await stage.make('orders')
  t.is(stage.reason(TABLES, 'shop/orders'), 'LimitExceeded')
  t.is(stage.reason(TABLE_QUOTAS, 'shop/mine'), 'WrongNamespace')
  t.like(await stage.stored(quotaKey(SHOP)), { tables: 0, bytes: 1024 })
  await stage.apply(TABLE_QUOTAS, 'tavola/large', { namespaces: ['shop', 'tavola'], tables: 5 })
  t.like(await stage.stored(quotaKey(SHOP)), { tables: 5, bytes: 1024 })
  t.is(stage.reason(TABLE_QUOTAS, 'tavola/large'), 'SharedAccount')
  for (const key of ['tavola/all', 'tavola/large']) await stage.remove(TABLE_QUOTAS, key)
  t.deepEqual(await stage.metadata.list('quotas/'), [])
})

test('a schedule is late from a missed deadline until a newer backup is available', async t => {
  const stage = await start(t)
  const reason = () => stage.reason(SCHEDULED_BACKUPS, 'shop/nightly', 'BackupsLate')
  await stage.apply(SCHEDULED_BACKUPS, 'shop/nightly', { table: 'orders', schedule: '@daily', deadlineMinutes: 1 })
  await stage.addBackup('nightly-1', 'PENDING')
  t.is(reason(), 'OnTime')
  await stage.pass(120_000)
  t.is(reason(), 'DeadlineMissed')
  await stage.addBackup('nightly-2', 'AVAILABLE')
  t.is(reason(), 'OnTime')
})

test('a rehearsal reports missing or altered items and timeouts, and always deletes its table', async t => {
  const stage = await start(t)
  const status = () => stage.kubernetes.get<RestoreRehearsal>('restorerehearsals', 'shop/check')!.status!
  const source = { KeySchema: [], ItemCount: 100, TableSizeBytes: 900 }
  stage.answers.DescribeBackup = { BackupDescription: { SourceTableDetails: source } }
  const spec = { scheduledBackup: 'nightly', intervalHours: 1, timeoutMinutes: 1, tolerancePercent: 1 }
  await stage.apply(RESTORE_REHEARSALS, 'shop/check', spec)
  const runs = [
    ['ACTIVE', 98, true, /98 items instead of 100/],
    ['CREATING', 0, undefined, /did not finish/],
    ['ACTIVE', 100, false, /items that differ/],
    ['ACTIVE', 99, true, /matches the backup, including all items/],
  ] as const
  for (const [i, [state, ItemCount, matchedSource, message]] of runs.entries()) {
    stage.answers.DescribeTable = { Table: { ...source, ItemCount } }
    await stage.addBackup(`nightly-${i}`, 'AVAILABLE')
    const { table } = status().current!
    await stage.restart(() => stage.become(table, { status: state, matchedSource }))
    await stage.pass(60_000)
    t.regex(status().last!.message, message)
    t.is(stage.reason(RESTORE_REHEARSALS, 'shop/check'), i === 3 ? 'RehearsalPassed' : 'RehearsalFailed')
    t.is(stage.calls.at(-1), 'DeleteTable')
    await stage.become(table, undefined)
    await stage.pass()
    t.deepEqual(stage.kubernetes.list('tables'), [])
  }
  await stage.addBackup('nightly-4', 'AVAILABLE')
  t.is(status().current, undefined, 'the interval has not passed')
})
