/** Tests that a namespace inherits nothing from a deleted one of its name. test/chart/teams/ does so on a real cluster. */

import test, { type ExecutionContext } from 'ava'
import { clearAccount, handOver } from '../../../operator/dataplane/leftovers.ts'
import { KubeError } from '../../../operator/kube/errors.ts'
import { NAMESPACES } from '../../../operator/kube/kinds.ts'
import { ACCESS_KEYS } from '../../../operator/resources/access.ts'
import { BACKUPS, SCHEDULED_BACKUPS } from '../../../operator/resources/backup.ts'
import { TABLES } from '../../../operator/resources/table.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import { ALLOW_ALL as policy, userKey } from '../../../server/gateway/access/records.ts'
import { recordOf } from './tables.ts'
import { ISOLATED, SHOP, start, type Teams } from './teams.ts'

const RECORD = 'access/namespaces/shop'
const TRIGGER = `triggers/${SHOP}/us-east-1/hook`
const STREAM = { stream: { viewType: 'NEW_IMAGE' }, latestStreamLabel: 'label', deletedAt: 1 } as const
const LEFTOVERS = {
  table: [`tables/${SHOP}/us-east-1/orders`, recordOf('orders', { account: SHOP })],
  backup: [`backups/${SHOP}/us-east-1/orders/1`, { status: 'AVAILABLE' }],
  trigger: [TRIGGER, { id: 'hook', enabled: true, state: 'Enabled' }],
  stream: [`remains/${SHOP}/us-east-1/1`, recordOf('orders', { account: SHOP, ...STREAM })],
} as const

const put = (setup: Teams, key: string, value: object) =>
  setup.metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(value) }] })
const leave = (setup: Teams, kind: keyof typeof LEFTOVERS) => put(setup, LEFTOVERS[kind][0], LEFTOVERS[kind][1])
const uidOf = (setup: Teams, name: string) => setup.kubernetes.get(NAMESPACES.plural, `undefined/${name}`)?.metadata.uid
const shopOf = (setup: Teams) => ({ name: 'shop', uid: uidOf(setup, 'shop'), cluster: uidOf(setup, 'kube-system') })
const depsOf = ({ metadata, clock }: Teams) => ({ metadata, clock, api: undefined as never, say() {} })

async function createAgain(setup: Teams, name: string): Promise<void> {
  await setup.client.delete(NAMESPACES, { metadata: { name } })
  await setup.client.create(NAMESPACES, { metadata: { name } })
}

/** The namespace shop has had a key, and has no resources now. */
async function afterFirstTeam(t: ExecutionContext, tenancy = ISOLATED): Promise<Teams> {
  const setup = await start(t, tenancy)
  for (const name of ['kube-system', 'shop']) await createAgain(setup, name)
  await setup.apply(ACCESS_KEYS, 'shop/app', { policy })
  await setup.remove(ACCESS_KEYS, 'shop/app')
  return setup
}

async function keyReason(setup: Teams): Promise<string | undefined> {
  await setup.apply(ACCESS_KEYS, 'shop/app', { policy })
  return setup.reason(ACCESS_KEYS, 'shop/app')
}

for (const kind of ['table', 'backup', 'trigger', 'stream'] as const)
  test(`a new namespace gets no key and no table until its predecessor's ${kind} is gone`, async t => {
    const setup = await afterFirstTeam(t)
    await createAgain(setup, 'shop')
    await leave(setup, kind)
    await put(setup, userKey(SHOP, 'app'), { account: SHOP, name: 'app', keys: [] })
    t.is(await keyReason(setup), 'AccountTaken')
    await setup.make('carts', { storage: undefined })
    await setup.apply(BACKUPS, 'shop/copy', { tableName: 'orders' })
    t.deepEqual([setup.reason(TABLES, 'shop/carts'), setup.reason(BACKUPS, 'shop/copy')], Array(2).fill('AccountTaken'))
    t.deepEqual(
      [await setup.stored(userKey(SHOP, 'app')), setup.table('orders'), setup.calls],
      [undefined, undefined, []],
    )
    await setup.metadata.commit({ guards: [], deletes: [LEFTOVERS[kind][0]] })
    t.is(await keyReason(setup), 'Active')
    t.true(setup.calls.includes('CreateTable'))
  })

test('the triggers of a deleted namespace stop, and stay disabled after a hand-over', async t => {
  const setup = await afterFirstTeam(t)
  await leave(setup, 'trigger')
  await setup.pass(30_000)
  t.like(await setup.stored(TRIGGER), { enabled: true })
  await setup.client.delete(NAMESPACES, { metadata: { name: 'shop' } })
  await setup.pass(30_000)
  t.like(await setup.stored(TRIGGER), { enabled: false, state: 'Disabling' })
  await t.throwsAsync(handOver(shopOf(setup), depsOf(setup)), { message: /Create it first/ })

  await setup.restart(async () => {
    await createAgain(setup, 'shop')
    await leave(setup, 'trigger')
    await handOver(shopOf(setup), depsOf(setup))
  })
  t.is(await keyReason(setup), 'Active')
  t.like(await setup.stored(TRIGGER), { enabled: false })
})

test('an account without a UID or of another cluster goes to the namespace that is found first', async t => {
  for (const earlier of [{}, { uid: 'old', cluster: 'lost' }]) {
    const setup = await afterFirstTeam(t)
    await setup.restart(async () => {
      await put(setup, RECORD, { account: SHOP, ...earlier })
      await leave(setup, 'trigger')
    })
    t.like(await setup.stored(RECORD), { uid: uidOf(setup, 'shop') }, 'this needs no resource')
    t.like(await setup.stored(TRIGGER), { enabled: true })
    await t.throwsAsync(clearAccount(shopOf(setup), true, depsOf(setup)), { message: /nothing is deleted/ })
    await createAgain(setup, 'shop')
    t.is(await keyReason(setup), 'AccountTaken')
  }
})

test('in another cluster, triggers keep running until their namespace has been created', async t => {
  const setup = await afterFirstTeam(t)
  await setup.restart(async () => {
    await createAgain(setup, 'kube-system')
    await setup.client.delete(NAMESPACES, { metadata: { name: 'shop' } })
    await leave(setup, 'trigger')
  })
  await createAgain(setup, 'shop')
  t.is(await keyReason(setup), 'Active')
  t.like(await setup.stored(TRIGGER), { enabled: true })
})

test('a new namespace inherits the default account only if the settings give it to its name', async t => {
  const setup = await afterFirstTeam(t, {})
  await setup.become('orders', {})
  await setup.restart(() => (setup.tenancy = ISOLATED))
  await createAgain(setup, 'shop')
  t.is(await keyReason(setup), 'AccountTaken')
  await t.throwsAsync(clearAccount(shopOf(setup), true, depsOf(setup)), { message: /cannot be cleared/ })
  await setup.restart(() => (setup.tenancy = { ...ISOLATED, sharedNamespaces: ['shop'] }))
  t.truthy(await setup.stored(userKey(DEFAULT_ACCOUNT, 'app@shop')))
})

test("a new namespace's schedule does not change the retention of its predecessor's backups", async t => {
  const setup = await afterFirstTeam(t)
  await leave(setup, 'backup')
  await put(setup, 'retentions/shop/nightly', { retention: { count: 30 } })
  await createAgain(setup, 'shop')
  await setup.apply(SCHEDULED_BACKUPS, 'shop/nightly', { table: 'orders', schedule: '@daily', retention: { count: 1 } })
  t.deepEqual(await setup.stored('retentions/shop/nightly'), { retention: { count: 30 } })
})

test('without the right to get namespaces, the operator says so and revokes no key', async t => {
  const setup = await afterFirstTeam(t)
  t.is(await keyReason(setup), 'Active')
  setup.kubernetes.before = async ({ path }) => {
    if (path === '/api/v1/namespaces/shop') throw new KubeError(403, 'Forbidden', 'no')
  }
  await setup.pass(70_000)
  t.is(setup.reason(ACCESS_KEYS, 'shop/app'), 'NamespaceForbidden')
  t.truthy(await setup.stored(userKey(SHOP, 'app')))
})
