/**
 * Takes an installation of the first release through 0.7 and the last one to this checkout, as the charts' refusals say,
 * and then turns on each protection under load. Run it with `npm run suite -- long-chart`.
 */

import { DynamoDB } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { LAST_RELEASE, VERSION_0_1, VERSION_0_7 } from '../../../scripts/harness/builds.ts'
import { ALLOW_ALL, Installation, KEYS, NAMESPACE, REGION, RELEASE, SERVICE, SMALL } from '../../chart/installation.ts'
import {
  assertUnharmed,
  extractRelease,
  OWN_IMAGE,
  RELEASED_IMAGE,
  type Release,
  storedVersions,
  untilImage,
} from '../../chart/upgrades.ts'
import { Writer } from '../../chart/writer.ts'
import { clientOf } from '../../helpers/clients.ts'
import { startKubernetes } from '../../kubernetes/kubernetes.ts'

const ANY_KEY = { accessKeyId: 'any', secretAccessKey: 'any' }

const RESET = ['--reset-then-reuse-values']
const CARTS = { replicas: 1, storage: { nodes: 1, size: '1Gi' }, deletionPolicy: 'Delete' }
const ITEM = { id: { S: 'one' } }

let first: Release
let seventh: Release
let released: Release
let tavola: Installation
let writer: Writer

const upgrade = (...values: string[]) => tavola.helm(values, ['--reuse-values'])

const kubectl = async (line: string) => (await tavola.kubernetes.kubectl(['-n', NAMESPACE, ...line.split(' ')])).stdout
const pauseCarts = (paused: boolean) =>
  tavola.apply('Table', `${NAMESPACE}/carts`, { ...KEYS, ...CARTS, paused }, 'v1alpha1')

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
  first = await extractRelease(VERSION_0_1, 'first')
  seventh = await extractRelease(VERSION_0_7, 'seventh')
  released = await extractRelease(LAST_RELEASE.commit)
  const images = { ...first.images, ...seventh.images, ...released.images }
  tavola = new Installation(await startKubernetes({ images, networkPolicies: true }))
  await tavola.helm([...SMALL, 'storage.replicas=2', 'tables.replicas=2', 'image.repository=first'], [], first.chart)
  await tavola.rolledOut()
  const specs = { orders: { replicas: 2, storage: { pool: 'default', nodes: 2 } }, carts: CARTS }
  for (const [name, spec] of Object.entries(specs)) {
    await tavola.apply('Table', `${NAMESPACE}/${name}`, { ...KEYS, ...spec }, 'v1alpha1')
    await tavola.condition('Table', `${NAMESPACE}/${name}`, {}, 'v1alpha1')
  }
  const endpoint = await tavola.kubernetes.reach(`${SERVICE}.${NAMESPACE}:8000`)
  writer = new Writer(clientOf(endpoint, { region: REGION, credentials: ANY_KEY, maxAttempts: 10 }), 'orders')
  await writer.db.putItem({ TableName: 'carts', Item: ITEM })
})

test.after.always(async () => {
  await tavola?.kubernetes.stop()
  await first?.remove()
  await seventh?.remove()
  await released?.remove()
})

test.serial('the upgrade of an old installation is refused, and changes nothing', async t => {
  const state = () => kubectl('get crd,deployments,statefulsets,secrets -o jsonpath={..metadata.generation}{..uid}')
  const before = await state()
  for (const flags of [RESET, ['--reuse-values']])
    await t.throwsAsync(tavola.helm([OWN_IMAGE], flags), { message: /version 0.1.0.*the image of 0.8 first/ })
  t.is(await state(), before)
})

test.serial('the upgrades to the last release work, and must reach the pods of every Table', async t => {
  await assertUnharmed(t, writer, async () => {
    await tavola.helm(['image.repository=seventh'], RESET, seventh.chart)
    await untilImage(tavola, 'seventh')
    await pauseCarts(true)
    await tavola.helm([RELEASED_IMAGE], RESET, released.chart)
    await untilImage(tavola, 'released', 1)
    await t.throwsAsync(tavola.helm([OWN_IMAGE], RESET), { message: /carts-storage-0 still runs seventh:0.7.0/ })
    await pauseCarts(false)
    await untilImage(tavola, 'released')
  })
})

test.serial('during the next upgrade, the installation can return while one pod has the last release', async t => {
  await pauseCarts(true)
  await assertUnharmed(t, writer, async () => {
    await tavola.helm([OWN_IMAGE], RESET)
    await untilImage(tavola, 'tavola', 1)
    await tavola.kubernetes.helm(['rollback', RELEASE, '--namespace', NAMESPACE])
    await untilImage(tavola, 'released')
  })
  await pauseCarts(false)
  await tavola.condition('Table', `${NAMESPACE}/orders`)
})

test.serial('changes that would interrupt the installation are refused', async t => {
  await t.throwsAsync(upgrade('auth.mode=required'), { message: /auth.mode=permissive first/ })
  await t.throwsAsync(upgrade('https.mode=required'), { message: /https.mode=optional first/ })
  await t.throwsAsync(upgrade('tls.mode=required'), { message: /one step per upgrade/ })
})

test.serial('after the upgrade, any key still works over plain HTTP, and the notes warn', async t => {
  const notes = await upgradeUnderLoad(t, OWN_IMAGE)
  t.regex(notes, /WARNING.*auth.mode=permissive.*tls.mode=accept.*encryption.enabled.*capacity.enforce/s)
  await t.throwsAsync(tavola.secret(`${SERVICE}-encryption`), { message: /not found/ })
  await untilImage(tavola, 'tavola')
  t.deepEqual(await storedVersions(tavola), ['v1beta1'])
  await tavola.condition('Table', `${NAMESPACE}/carts`)
  t.like(await writer.db.getItem({ TableName: 'carts', Key: ITEM, ConsistentRead: true }), { Item: ITEM })
  await kubectl('delete table/carts --timeout=300s')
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
