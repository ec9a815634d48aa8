/** Tests `restoreFrom` with the namespace of another account against a fake Kubernetes. */
import test, { type ExecutionContext } from 'ava'
import { BACKUPS } from '../../../operator/resources/backup.ts'
import { SHARE_ACROSS_ACCOUNTS, SHARED_WITH, TABLES } from '../../../operator/resources/table.ts'
import { ISOLATED, SHOP, start } from './teams.ts'

const BACKUP_ARN = `arn:aws:dynamodb:us-east-1:${SHOP}:table/orders/backup/1`
const CONSENT = { [SHARED_WITH]: 'other, staging', [SHARE_ACROSS_ACCOUNTS]: 'true' }
const STAGING = { namespace: 'staging' }
const SOURCES = [
  { pointInTime: { namespace: 'shop', tableName: 'orders' } },
  { backup: { namespace: 'shop', name: 'nightly' } },
  { backup: { namespace: 'shop', arn: BACKUP_ARN } },
]

async function shopWith(t: ExecutionContext, annotations: Record<string, string>) {
  const setup = await start(t, ISOLATED)
  await setup.make('orders', { storage: undefined }, { annotations })
  await setup.become('orders', { account: SHOP })
  const value = JSON.stringify({ id: '1', table: { id: 'id of orders', name: 'orders' } })
  await setup.metadata.commit({ guards: [], puts: [{ key: `backups/${SHOP}/us-east-1/orders/1`, value }] })
  const addBackup = (namespace: string) =>
    setup.client.create(BACKUPS, {
      metadata: { namespace, name: 'nightly' },
      spec: { table: 'orders', deletionPolicy: 'Retain' },
      status: { backupStatus: 'AVAILABLE', backupArn: BACKUP_ARN },
    })
  await addBackup('shop')
  await setup.pass()
  const restores = () => [...new Set(setup.calls.filter(call => call.startsWith('Restore')))]
  return { setup, restores, addBackup }
}

for (const restoreFrom of SOURCES)
  test(`a shared table can be restored from ${JSON.stringify(restoreFrom)}`, async t => {
    const { setup, restores } = await shopWith(t, CONSENT)
    await setup.make('copy', { restoreFrom }, { namespace: 'bank' })
    t.deepEqual([restores(), setup.reason(TABLES, 'bank/copy')], [[], 'CreateFailed'])
    await setup.make('copy', { restoreFrom }, STAGING)
    t.deepEqual(restores(), [restoreFrom.backup ? 'RestoreTableFromBackup' : 'RestoreTableToPointInTime'])
  })

for (const annotations of [{}, { [SHARED_WITH]: 'staging' }, { ...CONSENT, [SHARED_WITH]: 'staging*' }] as Record<
  string,
  string
>[])
  test(`these annotations are no consent: ${JSON.stringify(annotations)}`, async t => {
    const { setup, restores } = await shopWith(t, annotations)
    for (const [i, restoreFrom] of SOURCES.entries()) {
      await setup.make(`copy-${i}`, { restoreFrom }, STAGING)
      t.is(setup.reason(TABLES, `staging/copy-${i}`), 'CreateFailed')
    }
    t.deepEqual(restores(), [])
  })

test('a source must be in the namespace that is named', async t => {
  const { setup, restores, addBackup } = await shopWith(t, CONSENT)
  await addBackup('staging')
  const sources = [
    { pointInTime: { namespace: 'unknown', tableName: 'orders' } },
    { pointInTime: { namespace: 'tavola', tableName: `${SHOP}:orders` } },
    { backup: { arn: BACKUP_ARN } },
    { backup: { name: 'nightly' } },
  ]
  for (const [i, restoreFrom] of sources.entries()) {
    await setup.make(`copy-${i}`, { restoreFrom }, STAGING)
    t.is(setup.reason(TABLES, `staging/copy-${i}`), 'CreateFailed')
  }
  t.deepEqual(restores(), [])
})

test('the record of a consent survives a restart, and ends with the annotation', async t => {
  const { setup } = await shopWith(t, CONSENT)
  await setup.restart()
  t.like(await setup.stored('owners/id of orders'), { table: `${SHOP}:orders`, acrossAccounts: true })
  const metadata = { namespace: 'shop', name: 'orders', annotations: { [SHARE_ACROSS_ACCOUNTS]: null } }
  await setup.client.merge(TABLES, { metadata } as never)
  await setup.pass()
  t.is((await setup.stored('owners/id of orders')).acrossAccounts, undefined)
})
