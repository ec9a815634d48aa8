/**
 * Upgrades the chart and image of 0.1, then turns on each protection under load. Run it with
 * `npm run suite -- long-chart`.
 */

import { DynamoDB } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { VERSION_0_1 } from '../../../scripts/harness/builds.ts'
import { ALLOW_ALL, Installation, KEYS, NAMESPACE, REGION, SERVICE, SMALL } from '../../chart/installation.ts'
import { assertUnharmed, extractRelease, OWN_IMAGE, RELEASED_IMAGE, type Release } from '../../chart/upgrades.ts'
import { Writer } from '../../chart/writer.ts'
import { clientOf } from '../../helpers/clients.ts'
import { startKubernetes } from '../../kubernetes/kubernetes.ts'

const ANY_KEY = { accessKeyId: 'any', secretAccessKey: 'any' }

let released: Release
let tavola: Installation
let writer: Writer

const upgrade = (...values: string[]) => tavola.helm(values, ['--reuse-values'])

/** Upgrades while writing, asserts that no write fails or is lost, and returns the notes. */
async function upgradeUnderLoad(t: ExecutionContext, ...values: string[]): Promise<string> {
  let notes = ''
  await assertUnharmed(t, writer, async () => {
    notes = await upgrade(...values)
    await tavola.rolledOut()
  })
  return notes
}

test.before(async () => {
  released = await extractRelease(VERSION_0_1)
  tavola = new Installation(await startKubernetes({ images: released.images, networkPolicies: true }))
  const values = [...SMALL, 'storage.replicas=2', 'tables.replicas=2', RELEASED_IMAGE]
  await tavola.helm(values, [], released.chart)
  await tavola.rolledOut()
  const spec = { ...KEYS, replicas: 2, storage: { pool: 'default', nodes: 2 } }
  await tavola.apply('Table', `${NAMESPACE}/orders`, spec, 'v1alpha1')
  await tavola.condition('Table', `${NAMESPACE}/orders`, {}, 'v1alpha1')
  const endpoint = await tavola.kubernetes.reach(`${SERVICE}.${NAMESPACE}:8000`)
  writer = new Writer(clientOf(endpoint, { region: REGION, credentials: ANY_KEY, maxAttempts: 10 }), 'orders')
})

test.after.always(async () => {
  await tavola?.kubernetes.stop()
  await released?.remove()
})

test.serial('changes that would interrupt the installation are refused', async t => {
  await t.throwsAsync(upgrade('profile=secure'), { message: /auth.mode=permissive first/ })
  await t.throwsAsync(upgrade('https.mode=required'), { message: /https.mode=optional first/ })
  await t.throwsAsync(upgrade('tls.mode=required'), { message: /one step per upgrade/ })
  await t.throwsAsync(upgrade('tls.mode=accept'), { message: /Complete that upgrade first/ })
})

test.serial('after the upgrade, any key still works over plain HTTP, and the notes warn', async t => {
  const notes = await upgradeUnderLoad(t, OWN_IMAGE)
  t.regex(notes, /WARNING.*auth.mode=permissive.*tls.mode=accept.*encryption.enabled.*capacity.enforce/s)
  await t.throwsAsync(tavola.secret(`${SERVICE}-encryption`), { message: /not found/ })
})

test.serial('old clients keep working when keys and TLS are offered', async t => {
  await upgradeUnderLoad(t, 'tls.mode=accept', 'https.mode=optional', 'auth.mode=permissive')
})

test.serial('clients with a new key keep working when connections switch to TLS and data is encrypted', async t => {
  await tavola.apply('AccessKey', `${NAMESPACE}/app`, { policy: ALLOW_ALL })
  await tavola.condition('AccessKey', `${NAMESPACE}/app`)
  writer.db = new DynamoDB({ ...(await tavola.clientConfig(await tavola.key('app'))), maxAttempts: 10 })
  await upgradeUnderLoad(t, 'tls.mode=prefer', 'encryption.enabled=true', 'capacity.enforce=true')
})

test.serial('finally, unknown keys and plain connections are refused', async t => {
  t.notRegex(await upgradeUnderLoad(t, 'tls.mode=required', 'https.mode=required', 'auth.mode=required'), /WARNING/)
  const unknown = new DynamoDB(await tavola.clientConfig(ANY_KEY))
  await t.throwsAsync(unknown.listTables(), { name: 'UnrecognizedClientException' })
  await t.throwsAsync(tavola.get(await tavola.kubernetes.reach(`${SERVICE}.${NAMESPACE}:8000`)))
  t.notRegex(await tavola.helm(SMALL, ['--dry-run=server']), /WARNING/, 'forgotten values do not open it again')
})
