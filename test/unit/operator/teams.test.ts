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
import { DataKey } from '../../../server/ports/encryption/data-key.ts'
import { FileKeyProvider } from '../../../server/ports/encryption/providers/file.ts'
import { KeyWrapper } from '../../../server/ports/encryption/wrapping.ts'
import { OPERATOR_READER, USERS } from '../../../server/ports/metadata/keys.ts'
import { BACKUP_ARN, BANK, ISOLATED, OWN_POOL, SHOP, start } from './teams.ts'

test('namespaces have separate accounts and share a central pool that they cannot configure', async t => {
  const setup = await start(t, ISOLATED)
  await setup.make('orders', { storage: undefined })
  await setup.make('orders', { storage: { nodes: 9, size: '1Ti' }, zones: ['z'] }, { namespace: 'bank' })
  for (const account of [SHOP, BANK]) await setup.become('orders', { account, id: account })
  await setup.become('carts', { account: BANK })
  await setup.pass()
  t.deepEqual([...setup.accounts], [SHOP, BANK])
  t.like(setup.table('orders', 'bank')!.status, { tableId: BANK, storage: { pool: 'default', nodes: 3 } })
  t.is(setup.table('orders')!.status!.tableArn, `arn:aws:dynamodb:us-east-1:${SHOP}:table/orders`)
  t.is(setup.reason(TABLES, 'bank/orders', 'Unsupported'), 'FieldsIgnored')
  t.is(setup.reason(TABLES, 'bank/carts'), 'AsWished')
  t.deepEqual(
    setup.kubernetes.list<StatefulSet>('statefulsets').map(({ spec }) => spec.template.spec!.affinity),
    [undefined],
  )
})

test('existing tables keep their account and pods when authentication is turned on', async t => {
  const setup = await start(t)
  await setup.makeOrders()
  await setup.restart(async () => {
    const { resource: _, ...claim } = await setup.stored('claims/orders')
    const puts = [{ key: 'claims/orders', value: JSON.stringify(claim) }]
    await setup.metadata.commit({ guards: [], puts, deletes: ['access/namespaces/shop'] })
    setup.tenancy = ISOLATED
  })
  for (const storage of [DEDICATED, null, { ...DEDICATED, pool: 'forbidden' }]) {
    await setup.apply(TABLES, 'shop/orders', { storage })
    t.like(setup.table('orders')!.status, { tableId: 'id of orders', storage: { pool: OWN_POOL } })
    t.deepEqual(setup.workloads(), ['orders-storage'])
  }
  await setup.apply(ACCESS_KEYS, 'shop/app', { policy })
  t.truthy(await setup.stored(userKey(DEFAULT_ACCOUNT, 'app@shop')))
  t.is(setup.reason(ACCESS_KEYS, 'shop/app', 'SharedAccount'), 'DefaultAccount')
})

test('a moving table keeps its old pods until they are empty, and waits for new ones', async t => {
  const setup = await start(t)
  await setup.makeOrders()
  // The cluster state lags behind and does not show this partition.
  const value = JSON.stringify({ id: 'p', tableId: 'id of orders', replicas: [`${OWN_POOL}-0`] })
  await setup.metadata.commit({ guards: [], puts: [{ key: 'partitions/p', value }] })
  await setup.change('orders', { storage: CENTRAL })
  await setup.restart()
  t.like(await setup.stored('placements/orders'), { pool: 'default' })
  t.deepEqual(setup.workloads(), ['orders-storage'])
  await setup.metadata.commit({ guards: [], deletes: ['partitions/p'] })
  await setup.pass()
  t.deepEqual(setup.workloads(), [])
  setup.kubernetes.before = async ({ path }) => {
    if (path.endsWith('/orders-storage')) throw new KubeError(403, 'Forbidden', 'exceeded quota')
  }
  await setup.apply(TABLES, 'shop/orders', { storage: { central: false } })
  t.like(await setup.stored('placements/orders'), { pool: 'default' })
  setup.kubernetes.before = async () => {}
  await setup.pass()
  t.like(await setup.stored('placements/orders'), { pool: OWN_POOL })
})

for (const [namespace, isAllowed] of [
  ['shop', true],
  ['friend', true],
  ['bank', false],
] as const)
  test(`adopting and restoring in the shared account checks the namespace: ${namespace}`, async t => {
    const setup = await start(t)
    await setup.makeOrders({ annotations: { [SHARED_WITH]: 'other, friend' } })
    await setup.make('earlier', { restoreFrom: { pointInTime: { tableName: 'orders' } } }, { namespace })
    t.is(setup.calls.includes('RestoreTableToPointInTime'), isAllowed)
    await setup.delete('orders')
    await setup.make('orders', {}, { namespace })
    t.is(setup.reason(TABLES, `${namespace}/orders`), isAllowed ? 'AsWished' : 'NameTaken')

    const key = `backups/${DEFAULT_ACCOUNT}/us-east-1/orders/1`
    await setup.metadata.commit({ guards: [], puts: [{ key, value: '{"table":{"id":"id of orders"}}' }] })
    setup.answers.DescribeBackup = {
      BackupDescription: { SourceTableDetails: { TableName: 'orders', TableId: 'id of orders' } },
    }
    await setup.restart(() => setup.become('orders', undefined))
    await setup.make('copy', { restoreFrom: { backup: { arn: BACKUP_ARN } } }, { namespace })
    t.is(setup.calls.includes('RestoreTableFromBackup'), isAllowed)
    await setup.restart(() => setup.metadata.commit({ guards: [], deletes: [key] }))
    t.deepEqual(await setup.metadata.list('owners/'), [])
  })

test('a Table cannot be restored from another account', async t => {
  const setup = await start(t, ISOLATED)
  await setup.become('orders', { account: BANK })
  await setup.make('one', { restoreFrom: { backup: { arn: BACKUP_ARN } } })
  await setup.make('two', { restoreFrom: { pointInTime: { tableName: `${BANK}:orders` } } }, { namespace: 'tavola' })
  for (const key of ['shop/one', 'tavola/two']) t.is(setup.reason(TABLES, key), 'CreateFailed')
  t.deepEqual(setup.calls, [])
})

test('an AccessKey is stored encrypted, and an operator without the key leaves it alone', async t => {
  const setup = await start(t, ISOLATED)
  const key = new DataKey()
  const wrapper = new KeyWrapper([new FileKeyProvider(async () => [{ name: 'default', key }])])
  const restart = (encryption: typeof setup.encryption) => setup.restart(() => (setup.encryption = encryption))
  await restart({ isEnabled: true, wrapper })
  await setup.apply(ACCESS_KEYS, 'shop/app', { policy })
  const [secret, entries] = [setup.secret('shop/app'), await setup.metadata.list(USERS)]
  t.regex(entries[0]!.value, /^encrypted:/)
  t.truthy((await setup.stored(OPERATOR_READER)).keyId)
  for (const encryption of [undefined, setup.encryption]) {
    await restart(encryption)
    t.deepEqual([setup.secret('shop/app'), await setup.metadata.list(USERS)], [secret, entries])
  }
  await setup.remove(ACCESS_KEYS, 'shop/app')
  t.deepEqual(await setup.metadata.list(USERS), [])
})

test('an AccessKey is delivered, rotated with an overlap and revoked', async t => {
  const setup = await start(t, ISOLATED)
  const user = () => setup.stored(userKey(SHOP, 'app'))
  await setup.apply(ACCESS_KEYS, 'shop/app', { policy, sourceNetworks: ['10.0.0.0/8'], mountPath: '/tavola' })
  t.like(await user(), { policy, sourceNetworks: ['10.0.0.0/8'] })
  const [first] = (await user()).keys
  t.like(setup.secret('shop/app'), { AWS_SECRET_ACCESS_KEY: first.secretAccessKey, AWS_CA_BUNDLE: '/tavola/ca.crt' })
  const expiresAt = setup.clock.now() + 60_000
  await setup.apply(ACCESS_KEYS, 'shop/app', { rotation: { revision: '2', overlapSeconds: 60 } })
  await setup.restart()
  const [old, second] = (await user()).keys
  t.deepEqual(old, { ...first, expiresAt })
  setup.ca = 'renewed CA'
  await setup.pass(70_000)
  t.deepEqual((await user()).keys, [second])
  t.like(setup.secret('shop/app'), { AWS_ACCESS_KEY_ID: second.accessKeyId, 'ca.crt': 'renewed CA' })
  await setup.apply(ACCESS_KEYS, 'shop/app', { rotation: { intervalDays: 1 } })
  await setup.restart(() => setup.pass(86_400_000))
  t.is((await user()).keys.length, 2)
  await setup.apply(ACCESS_KEYS, 'shop/app', { rotation: { overlapSeconds: 0 } })
  t.is((await user()).keys.length, 1)
  await setup.remove(ACCESS_KEYS, 'shop/app')
  t.is(await user(), undefined)
  t.deepEqual(setup.kubernetes.list('accesskeys'), [])
})

test('a key whose resource was removed by force is revoked at the next start', async t => {
  const setup = await start(t, ISOLATED)
  await setup.apply(ACCESS_KEYS, 'shop/app', { policy })
  await setup.restart(async () => {
    await setup.client.merge(ACCESS_KEYS, { metadata: { namespace: 'shop', name: 'app', finalizers: [] } })
    await setup.remove(ACCESS_KEYS, 'shop/app')
  })
  t.deepEqual(await setup.metadata.list(USERS), [])
})

test('likely mistakes in a policy are a condition, and inexact numbers are refused', async t => {
  const setup = await start(t, ISOLATED)
  const when = (key: string, value: unknown) => ({
    policy: { Statement: [{ ...policy.Statement[0], Condition: { 'ForAllValues:StringEquals': { [key]: value } } }] },
  })
  for (const kind of [ACCESS_KEYS, ACCESS_ROLES]) {
    const warning = () => conditionOf(setup.kubernetes.get(kind.plural, `shop/${kind.plural}`)!, 'PolicyWarning')!
    const apply = (spec: object) => setup.apply(kind, `shop/${kind.plural}`, spec)
    await apply(when('dynamodb:LeadingKey', 'a'))
    t.is(setup.reason(kind, `shop/${kind.plural}`), 'Active')
    t.like(warning(), { status: 'True', reason: 'LikelyMistake' })
    t.regex(warning().message, /^policy tests the condition key "dynamodb:LeadingKey"/)
    await apply(when('dynamodb:LeadingKeys', 2 ** 60))
    t.deepEqual([setup.reason(kind, `shop/${kind.plural}`), warning().status], ['InvalidSpec', 'True'])
    await apply(when('dynamodb:LeadingKeys', '1234567890123456789'))
    t.deepEqual([setup.reason(kind, `shop/${kind.plural}`), warning().status], ['Active', 'False'])
  }
})

test('invalid keys grant nothing, and foreign Secrets are left alone', async t => {
  const setup = await start(t, ISOLATED)
  for (const [i, spec] of [{ administrator: true }, { policy: '{' }, { sourceNetworks: ['office'] }].entries()) {
    await setup.apply(ACCESS_KEYS, `shop/key-${i}`, { policy, ...spec })
    t.is(setup.reason(ACCESS_KEYS, `shop/key-${i}`), 'InvalidSpec')
  }
  t.deepEqual(await setup.metadata.list(USERS), [])
  await setup.client.create(SECRETS, { metadata: { namespace: 'tavola', name: 'admin' }, data: { a: btoa('b') } })
  await setup.apply(ACCESS_KEYS, 'tavola/admin', { policy, administrator: true })
  t.is(setup.reason(ACCESS_KEYS, 'tavola/admin'), 'SecretTaken')
  t.deepEqual(setup.secret('tavola/admin'), { a: 'b' })
})

test('an AccessRole trusts service accounts of its own namespace unless it names another', async t => {
  const setup = await start(t, ISOLATED)
  await setup.apply(ACCESS_ROLES, 'shop/app', { policy, serviceAccounts: ['*', 'bank/audit'], mountPath: '/tavola' })
  t.like(await setup.stored(roleKey(SHOP, 'app')), { serviceAccounts: ['shop/*', 'bank/audit'] })
  t.like(setup.secret('shop/app'), {
    AWS_ROLE_ARN: `arn:aws:iam::${SHOP}:role/app`,
    AWS_WEB_IDENTITY_TOKEN_FILE: '/tavola/token',
  })
  await setup.remove(ACCESS_ROLES, 'shop/app')
  t.is(await setup.stored(roleKey(SHOP, 'app')), undefined)
})

test("only quotas in the operator's namespace count", async t => {
  const setup = await start(t, ISOLATED)
  await setup.apply(TABLE_QUOTAS, 'tavola/all', { tables: 0, size: '1Ki' })
  await setup.apply(TABLE_QUOTAS, 'shop/mine', { namespaces: ['shop'], tables: 99 })
  setup.refusal = new ApiError('LimitExceededException', 'too many tables')
  await setup.make('orders')
  t.is(setup.reason(TABLES, 'shop/orders'), 'LimitExceeded')
  t.is(setup.reason(TABLE_QUOTAS, 'shop/mine'), 'WrongNamespace')
  t.like(await setup.stored(quotaKey(SHOP)), { tables: 0, bytes: 1024 })
  await setup.apply(TABLE_QUOTAS, 'tavola/large', { namespaces: ['shop', 'tavola'], tables: 5 })
  t.like(await setup.stored(quotaKey(SHOP)), { tables: 5, bytes: 1024 })
  t.is(setup.reason(TABLE_QUOTAS, 'tavola/large'), 'SharedAccount')
  for (const key of ['tavola/all', 'tavola/large']) await setup.remove(TABLE_QUOTAS, key)
  t.deepEqual(await setup.metadata.list('quotas/'), [])
})

test('a schedule is late from a missed deadline until a newer backup is available', async t => {
  const setup = await start(t)
  const reason = () => setup.reason(SCHEDULED_BACKUPS, 'shop/nightly', 'BackupsLate')
  await setup.apply(SCHEDULED_BACKUPS, 'shop/nightly', { table: 'orders', schedule: '@daily', deadlineMinutes: 1 })
  await setup.addBackup('nightly-1', 'PENDING')
  t.is(reason(), 'OnTime')
  await setup.pass(120_000)
  t.is(reason(), 'DeadlineMissed')
  await setup.addBackup('nightly-2', 'AVAILABLE')
  t.is(reason(), 'OnTime')
})

test('a rehearsal reports missing or altered items and timeouts, and always deletes its table', async t => {
  const setup = await start(t)
  const status = () => setup.kubernetes.get<RestoreRehearsal>('restorerehearsals', 'shop/check')!.status!
  const source = { KeySchema: [], ItemCount: 100, TableSizeBytes: 900 }
  setup.answers.DescribeBackup = { BackupDescription: { SourceTableDetails: source } }
  const spec = { scheduledBackup: 'nightly', intervalHours: 1, timeoutMinutes: 1, tolerancePercent: 1 }
  await setup.apply(RESTORE_REHEARSALS, 'shop/check', spec)
  const runs = [
    ['ACTIVE', 98, true, /98 items instead of 100/],
    ['CREATING', 0, undefined, /did not finish/],
    ['ACTIVE', 100, false, /items that differ/],
    ['ACTIVE', 99, true, /matches the backup, including all items/],
  ] as const
  for (const [i, [state, ItemCount, matchedSource, message]] of runs.entries()) {
    setup.answers.DescribeTable = { Table: { ...source, ItemCount } }
    await setup.addBackup(`nightly-${i}`, 'AVAILABLE')
    const { table } = status().current!
    await setup.restart(() => setup.become(table, { status: state, matchedSource }))
    await setup.pass(60_000)
    t.regex(status().last!.message, message)
    t.is(setup.reason(RESTORE_REHEARSALS, 'shop/check'), i === 3 ? 'RehearsalPassed' : 'RehearsalFailed')
    t.is(setup.calls.at(-1), 'DeleteTable')
    await setup.become(table, undefined)
    await setup.pass()
    t.deepEqual(setup.kubernetes.list('tables'), [])
  }
  await setup.addBackup('nightly-4', 'AVAILABLE')
  t.is(status().current, undefined, 'the interval has not passed')
})
