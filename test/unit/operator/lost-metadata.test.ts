/** Tests that the operator neither widens access nor deletes data when etcd is empty, foreign or out of date. */
import test, { type ExecutionContext } from 'ava'
import { KubeError } from '../../../operator/kube/errors.ts'
import { CONFIG_MAPS, STATEFUL_SETS, VOLUME_CLAIMS } from '../../../operator/kube/kinds.ts'
import type { ConfigMap } from '../../../operator/kube/objects.ts'
import { ACCESS_KEYS } from '../../../operator/resources/access.ts'
import { TABLES } from '../../../operator/resources/table.ts'
import { MANAGED, WORKLOAD_LABEL } from '../../../operator/specs/storage.ts'
import { createInstallation } from '../../../server/cluster/state/installation.ts'
import { ALLOW_ALL as policy, userKey } from '../../../server/gateway/access/records.ts'
import type { MetadataEntry } from '../../../server/ports/metadata/metadata.ts'
import { ISOLATED, OWN_POOL, SHOP, start, type Teams } from './teams.ts'

const memoryOf = (stage: Teams) => stage.kubernetes.get<ConfigMap>('configmaps', 'tavola/tavola-installation')

/** Replaces all metadata. */
async function restore({ metadata }: Teams, snapshot: MetadataEntry[]): Promise<void> {
  await metadata.commit({ guards: [], deletes: (await metadata.list('')).map(({ key }) => key) })
  await metadata.commit({ guards: [], puts: snapshot.map(({ key, value }) => ({ key, value })) })
}

async function startInstallation(t: ExecutionContext, tenancy = ISOLATED): Promise<Teams> {
  const stage = await start(t, tenancy)
  await createInstallation(stage.metadata, 'ours')
  await stage.pass()
  return stage
}

async function addVolume({ client }: Teams, namespace: string, workload: string, ordinal = 0): Promise<void> {
  const labels = { ...MANAGED, [WORKLOAD_LABEL]: workload }
  await client.create(VOLUME_CLAIMS, { metadata: { namespace, name: `data-${workload}-${ordinal}`, labels }, spec: {} })
}

test('the operator creates no ID, and remembers the first one for as long as the central volumes exist', async t => {
  const stage = await start(t, ISOLATED)
  await addVolume(stage, 'tavola', 'default-pool')
  await stage.apply(ACCESS_KEYS, 'shop/app', { policy })
  t.deepEqual(await stage.metadata.list('installation'), [])
  t.is(memoryOf(stage), undefined)
  await createInstallation(stage.metadata, 'ours')
  await stage.pass()
  await stage.client.delete(CONFIG_MAPS, memoryOf(stage)!)
  await stage.pass(70_000)
  t.deepEqual(memoryOf(stage)!.data, { id: 'ours', 'account.shop': SHOP })
  t.like(memoryOf(stage)!.metadata.ownerReferences, [{ name: 'data-default-pool-0' }])
})

for (const id of [undefined, 'foreign'])
  test(`the operator changes only conditions until its metadata is back: ${id ?? 'empty'} etcd`, async t => {
    const stage = await startInstallation(t)
    await stage.apply(ACCESS_KEYS, 'shop/app', { policy })
    await stage.make('orders', { deletionPolicy: 'Delete' })
    await stage.become('orders', { account: SHOP })
    await stage.pass()
    const [snapshot, secret] = [await stage.metadata.list(''), stage.secret('shop/app')]
    // The local adapter has no fence, so only the ID goes while the operator runs.
    await stage.metadata.commit({ guards: [], deletes: ['installation'] })
    await stage.pass()
    t.is(stage.reason(TABLES, 'shop/orders', 'Stalled'), 'MetadataLost')
    await restore(stage, [])
    if (id) await createInstallation(stage.metadata, id)
    const [lost, calls] = [await stage.metadata.list(''), [...stage.calls]]
    await stage.delete('orders')
    await stage.apply(ACCESS_KEYS, 'bank/app', { policy })
    const writes: string[] = []
    stage.kubernetes.before = async ({ method, path }) => {
      if (method !== 'GET' && !path.endsWith('/status')) writes.push(path)
    }
    await stage.restart()
    await stage.pass(120_000)
    t.deepEqual([writes, await stage.metadata.list(''), stage.calls], [[], lost, calls])
    t.is(stage.reason(ACCESS_KEYS, 'bank/app'), 'MetadataLost')
    t.is(stage.table('orders')!.status!.tableId, 'id of orders')
    t.true(stage.supervisor!.isLost())

    await restore(stage, snapshot)
    await stage.pass()
    t.false(stage.supervisor!.isLost())
    for (const key of ['shop/app', 'bank/app']) t.is(stage.reason(ACCESS_KEYS, key), 'Active')
    t.deepEqual(stage.secret('shop/app'), secret)
    t.is(stage.calls.at(-1), 'DeleteTable')
  })

test('the operator waits for a ConfigMap that it cannot read, but not for a forbidden one', async t => {
  const stage = await start(t)
  for (const code of [500, 403]) {
    stage.kubernetes.before = async ({ path }) => {
      if (path.includes('/configmaps/')) throw new KubeError(code, 'Refused', 'no')
    }
    await stage.restart()
    await stage.apply(ACCESS_KEYS, 'shop/app', { policy })
    t.is(stage.reason(ACCESS_KEYS, 'shop/app'), code === 403 ? 'Active' : undefined)
  }
})

test('claims in its own account do not move a namespace to the default account', async t => {
  const stage = await start(t, ISOLATED)
  await stage.make('orders')
  await stage.restart(() =>
    stage.metadata.commit({ guards: [], deletes: ['access/namespaces/shop', `access/accounts/${SHOP}`] }),
  )
  t.deepEqual(await stage.stored('access/namespaces/shop'), { account: SHOP })
})

test('a namespace keeps an account that the snapshot lacks, even if new namespaces would share one', async t => {
  const stage = await startInstallation(t)
  const snapshot = await stage.metadata.list('')
  await stage.apply(ACCESS_KEYS, 'shop/app', { policy })
  stage.tenancy = { isolates: false }
  await stage.restart(() => restore(stage, snapshot))
  t.is(stage.secret('shop/app').AWS_ACCOUNT_ID, SHOP)
})

test('a deleted key that a snapshot brings back is revoked without a restart', async t => {
  const stage = await startInstallation(t)
  await stage.apply(ACCESS_KEYS, 'shop/app', { policy })
  const { key, value } = (await stage.metadata.get(userKey(SHOP, 'app')))!
  await stage.remove(ACCESS_KEYS, 'shop/app')
  await stage.metadata.commit({ guards: [], puts: [{ key, value }] })
  await stage.pass(70_000)
  t.is(await stage.stored(key), undefined)
})

test('a table that the snapshot lacks is not replaced, and its volumes are kept', async t => {
  const stage = await startInstallation(t, {})
  const storage = { pool: 'shared', nodes: 3, size: '1Gi' }
  await stage.make('carts', { storage, deletionPolicy: 'Delete' })
  const snapshot = await stage.metadata.list('')
  await stage.make('orders', { storage, deletionPolicy: 'Delete' })
  await stage.become('orders', {})
  await addVolume(stage, 'shop', 'shared-pool')
  await stage.pass()
  await stage.restart(() => restore(stage, snapshot))
  await stage.delete('carts')
  stage.calls.length = 0
  await stage.change('orders', { replicas: 2 })
  t.is(stage.reason(TABLES, 'shop/orders', 'Stalled'), 'TableUnknown')
  t.deepEqual(stage.calls, [])
  t.is(stage.kubernetes.list('persistentvolumeclaims').length, 1)
})

test('volumes with replicas are kept although their StatefulSet is gone', async t => {
  const stage = await start(t)
  await stage.make('orders')
  await addVolume(stage, 'shop', 'orders-storage', 7)
  const value = JSON.stringify({ id: 'p', tableId: 'another', replicas: [`${OWN_POOL}-7`] })
  await stage.restart(async () => {
    await stage.metadata.commit({ guards: [], puts: [{ key: 'partitions/p', value }] })
    await stage.client.delete(STATEFUL_SETS, stage.kubernetes.get('statefulsets', 'shop/orders-storage')!)
    await stage.client.delete(TABLES, stage.table('orders')!)
  })
  t.is(stage.kubernetes.list('persistentvolumeclaims').length, 1)
  await stage.metadata.commit({ guards: [], deletes: ['partitions/p'] })
  await stage.pass()
  t.deepEqual(stage.kubernetes.list('persistentvolumeclaims'), [])
})

test('a table without a claim still belongs to its recorded owner', async t => {
  const stage = await start(t)
  await stage.makeOrders()
  await stage.delete('orders')
  stage.replicas = undefined
  await stage.restart(() => stage.metadata.commit({ guards: [], deletes: ['claims/orders'] }))
  await stage.make('orders', {}, { namespace: 'bank' })
  t.is(stage.reason(TABLES, 'bank/orders'), 'NameTaken')
})
