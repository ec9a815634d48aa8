/** Tests that the operator neither widens access nor deletes data when etcd is empty, foreign or out of date. */
import test, { type ExecutionContext } from 'ava'
import { KubeError } from '../../../operator/kube/errors.ts'
import { CONFIG_MAPS, STATEFUL_SETS, VOLUME_CLAIMS } from '../../../operator/kube/kinds.ts'
import type { ConfigMap } from '../../../operator/kube/objects.ts'
import { ACCESS_KEYS } from '../../../operator/resources/access.ts'
import { TABLES } from '../../../operator/resources/table.ts'
import { MANAGED, WORKLOAD_LABEL } from '../../../operator/specs/storage.ts'
import { createInstallation } from '../../../server/cluster/state/installation/installation.ts'
import { ALLOW_ALL as policy, userKey } from '../../../server/gateway/access/records.ts'
import type { MetadataEntry } from '../../../server/ports/metadata/metadata.ts'
import { ISOLATED, OWN_POOL, SHOP, start, type Teams } from './teams.ts'

const memoryOf = (setup: Teams) => setup.kubernetes.get<ConfigMap>('configmaps', 'tavola/tavola-installation')

/** Replaces all metadata. */
async function restore({ metadata }: Teams, snapshot: MetadataEntry[]): Promise<void> {
  await metadata.commit({ guards: [], deletes: (await metadata.list('')).map(({ key }) => key) })
  await metadata.commit({ guards: [], puts: snapshot.map(({ key, value }) => ({ key, value })) })
}

async function startInstallation(t: ExecutionContext, tenancy = ISOLATED): Promise<Teams> {
  const setup = await start(t, tenancy)
  await createInstallation(setup.metadata, 'ours')
  await setup.pass()
  return setup
}

async function addVolume({ client }: Teams, namespace: string, workload: string, ordinal = 0): Promise<void> {
  const labels = { ...MANAGED, [WORKLOAD_LABEL]: workload }
  await client.create(VOLUME_CLAIMS, { metadata: { namespace, name: `data-${workload}-${ordinal}`, labels }, spec: {} })
}

test('the operator creates no ID, and remembers the first one for as long as the central volumes exist', async t => {
  const setup = await start(t, ISOLATED)
  await addVolume(setup, 'tavola', 'default-pool')
  await setup.apply(ACCESS_KEYS, 'shop/app', { policy })
  t.deepEqual(await setup.metadata.list('installation'), [])
  t.is(memoryOf(setup), undefined)
  await createInstallation(setup.metadata, 'ours')
  await setup.pass()
  await setup.client.delete(CONFIG_MAPS, memoryOf(setup)!)
  await setup.pass(70_000)
  t.deepEqual(memoryOf(setup)!.data, { id: 'ours', 'account.shop': SHOP })
  t.like(memoryOf(setup)!.metadata.ownerReferences, [{ name: 'data-default-pool-0' }])
})

for (const id of [undefined, 'foreign'])
  test(`the operator changes only conditions until its metadata is back: ${id ?? 'empty'} etcd`, async t => {
    const setup = await startInstallation(t)
    await setup.apply(ACCESS_KEYS, 'shop/app', { policy })
    await setup.make('orders', { deletionPolicy: 'Delete' })
    await setup.become('orders', { account: SHOP })
    await setup.pass()
    const [snapshot, secret] = [await setup.metadata.list(''), setup.secret('shop/app')]
    // The local adapter has no fence, so only the ID goes while the operator runs.
    await setup.metadata.commit({ guards: [], deletes: ['installation'] })
    await setup.pass()
    t.is(setup.reason(TABLES, 'shop/orders', 'Stalled'), 'MetadataLost')
    await restore(setup, [])
    if (id) await createInstallation(setup.metadata, id)
    const [lost, calls] = [await setup.metadata.list(''), [...setup.calls]]
    await setup.delete('orders')
    await setup.apply(ACCESS_KEYS, 'bank/app', { policy })
    const writes: string[] = []
    setup.kubernetes.before = async ({ method, path }) => {
      if (method !== 'GET' && !path.endsWith('/status')) writes.push(path)
    }
    await setup.restart()
    await setup.pass(120_000)
    t.deepEqual([writes, await setup.metadata.list(''), setup.calls], [[], lost, calls])
    t.is(setup.reason(ACCESS_KEYS, 'bank/app'), 'MetadataLost')
    t.is(setup.table('orders')!.status!.tableId, 'id of orders')
    t.true(setup.supervisor!.isLost())

    await restore(setup, snapshot)
    await setup.pass()
    t.false(setup.supervisor!.isLost())
    for (const key of ['shop/app', 'bank/app']) t.is(setup.reason(ACCESS_KEYS, key), 'Active')
    t.deepEqual(setup.secret('shop/app'), secret)
    t.is(setup.calls.at(-1), 'DeleteTable')
  })

test('the operator waits for a ConfigMap that it cannot read, but not for one that it may not write', async t => {
  const setup = await start(t)
  for (const [code, refused] of [
    [500, 'GET'],
    [403, 'GET'],
    [403, 'PATCH'],
  ] as const) {
    setup.kubernetes.before = async ({ method, path }) => {
      if (method === refused && path.includes('/configmaps/')) throw new KubeError(code, 'Refused', 'no')
    }
    await setup.restart()
    await setup.apply(ACCESS_KEYS, 'shop/app', { policy })
    t.is(setup.reason(ACCESS_KEYS, 'shop/app'), refused === 'PATCH' ? 'Active' : undefined)
  }
})

test('claims in its own account do not move a namespace to the default account', async t => {
  const setup = await start(t, ISOLATED)
  await setup.make('orders')
  await setup.restart(() =>
    setup.metadata.commit({ guards: [], deletes: ['access/namespaces/shop', `access/accounts/${SHOP}`] }),
  )
  t.deepEqual(await setup.stored('access/namespaces/shop'), { account: SHOP })
})

test('a namespace keeps an account that the snapshot lacks, even if new namespaces would share one', async t => {
  const setup = await startInstallation(t)
  const snapshot = await setup.metadata.list('')
  await setup.apply(ACCESS_KEYS, 'shop/app', { policy })
  setup.tenancy = { isolates: false }
  await setup.restart(() => restore(setup, snapshot))
  t.is(setup.secret('shop/app').AWS_ACCOUNT_ID, SHOP)
})

test('a deleted key that a snapshot brings back is revoked without a restart', async t => {
  const setup = await startInstallation(t)
  await setup.apply(ACCESS_KEYS, 'shop/app', { policy })
  const { key, value } = (await setup.metadata.get(userKey(SHOP, 'app')))!
  await setup.remove(ACCESS_KEYS, 'shop/app')
  await setup.metadata.commit({ guards: [], puts: [{ key, value }] })
  await setup.pass(70_000)
  t.is(await setup.stored(key), undefined)
})

test('a table that the snapshot lacks is not replaced, and its volumes are kept', async t => {
  const setup = await startInstallation(t, {})
  const storage = { pool: 'shared', nodes: 3, size: '1Gi' }
  await setup.make('carts', { storage, deletionPolicy: 'Delete' })
  const snapshot = await setup.metadata.list('')
  await setup.make('orders', { storage, deletionPolicy: 'Delete' })
  await setup.become('orders', {})
  await addVolume(setup, 'shop', 'shared-pool')
  await setup.pass()
  await setup.restart(() => restore(setup, snapshot))
  await setup.delete('carts')
  setup.calls.length = 0
  await setup.change('orders', { replicas: 2 })
  t.is(setup.reason(TABLES, 'shop/orders', 'Stalled'), 'TableUnknown')
  t.deepEqual(setup.calls, [])
  t.is(setup.kubernetes.list('persistentvolumeclaims').length, 1)
})

test('volumes with replicas are kept although their StatefulSet is gone', async t => {
  const setup = await start(t)
  await setup.make('orders')
  await addVolume(setup, 'shop', 'orders-storage', 7)
  const value = JSON.stringify({ id: 'p', tableId: 'another', replicas: [`${OWN_POOL}-7`] })
  await setup.restart(async () => {
    await setup.metadata.commit({ guards: [], puts: [{ key: 'partitions/p', value }] })
    await setup.client.delete(STATEFUL_SETS, setup.kubernetes.get('statefulsets', 'shop/orders-storage')!)
    await setup.client.delete(TABLES, setup.table('orders')!)
  })
  t.is(setup.kubernetes.list('persistentvolumeclaims').length, 1)
  await setup.metadata.commit({ guards: [], deletes: ['partitions/p'] })
  await setup.pass()
  t.deepEqual(setup.kubernetes.list('persistentvolumeclaims'), [])
})

test('a table without a claim still belongs to its recorded owner', async t => {
  const setup = await start(t)
  await setup.makeOrders()
  await setup.delete('orders')
  setup.replicas = undefined
  await setup.restart(() => setup.metadata.commit({ guards: [], deletes: ['claims/orders'] }))
  await setup.make('orders', {}, { namespace: 'bank' })
  t.is(setup.reason(TABLES, 'bank/orders'), 'NameTaken')
})
