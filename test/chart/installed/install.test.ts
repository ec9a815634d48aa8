/** Installs the last release, upgrades it to this checkout, and then disrupts it. Run it with `npm run suite -- chart`. */

import { DynamoDB, waitUntilTableExists } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { LAST_RELEASE } from '../../../scripts/harness/builds.ts'
import { waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { type Kubernetes, startKubernetes } from '../../kubernetes/kubernetes.ts'
import { isReady } from '../../kubernetes/objects.ts'
import { ALLOW_ALL, Installation, KEYS, NAMESPACE, RELEASE, SERVICE, SMALL } from '../installation.ts'
import { INTERNAL_PORTS, portsAdmitting } from '../internal-ports.ts'
import { testObjects } from '../objects.ts'
import { assertUnharmed, extractRelease, OWN_IMAGE, RELEASED_IMAGE, type Release, storedVersions } from '../upgrades.ts'
import { Writer } from '../writer.ts'

const TableName = 'Orders'
const TIMEOUT_MS = 300_000
const STORAGE = 'app.kubernetes.io/component=storage'
const CLAIMS = `/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims?labelSelector=${STORAGE}`
const TABLE = `${NAMESPACE}/events`
const VALUES = [...SMALL, 'server.replicas=2', 'operator.replicas=2']
/** A new label restarts all pods, also those whose image stays the same. */
const UPGRADED = 'pods.labels.upgraded=once'

let release: Release
let kubernetes: Kubernetes
let tavola: Installation
let writer: Writer

const kubectl = async (line: string) => (await kubernetes.kubectl(line.split(' '))).stdout
const storage = (kind: string, field: string) =>
  kubectl(`get ${kind} -n ${NAMESPACE} -l ${STORAGE} -o jsonpath={.items[*].${field}}`)
const install = (...values: string[]) => tavola.helm([...VALUES, UPGRADED, ...values])
const storageVersion = async () =>
  (await kubectl(`exec default-pool-0 -n ${NAMESPACE} -- node bin/tavola.js --version`)).trim()

test.before(async t => {
  t.timeout(TIMEOUT_MS)
  release = await extractRelease(LAST_RELEASE.commit)
  kubernetes = await startKubernetes({ images: release.images, evictionSeconds: 5, networkPolicies: true })
  tavola = new Installation(kubernetes)
  await tavola.createRestrictedNamespace()
})

test.after.always(async () => {
  await kubernetes?.stop()
  await release?.remove()
})

testObjects(() => tavola)

test.serial('the chart of the last release gives a service that writes and reads', async t => {
  await tavola.helm([...VALUES, RELEASED_IMAGE], [], release.chart)
  await tavola.rolledOut()
  t.is(await storageVersion(), LAST_RELEASE.version)
  await tavola.apply('Table', TABLE, KEYS)
  await kubectl('create namespace team')
  await tavola.apply('Table', 'team/notes', KEYS)
  const client = new DynamoDB(await tavola.clientConfig())
  await client.createTable({
    TableName,
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    BillingMode: 'PAY_PER_REQUEST',
  })
  await waitUntilTableExists({ client, minDelay: 1, maxDelay: 2, maxWaitTime: 120 }, { TableName })
  writer = new Writer(client, TableName)
  await assertUnharmed(t, writer, () => tavola.condition('Table', TABLE))
  await tavola.condition('Table', 'team/notes')
})

test.serial('an upgrade is refused while a pod runs a version before the last release', async t => {
  const { spec } = (await kubernetes.pods(NAMESPACE, STORAGE))[0]!
  const { securityContext } = spec.containers[0] as { securityContext?: object }
  await kubernetes.client.create(`/api/v1/namespaces/${NAMESPACE}/pods`, {
    metadata: { name: 'outdated', labels: { 'app.kubernetes.io/name': 'tavola' } },
    spec: {
      securityContext: (spec as { securityContext?: object }).securityContext,
      schedulingGates: [{ name: 'never' }],
      containers: [{ name: 'storage', image: 'tavola:0.7.0', securityContext }],
    },
  })
  const upgrade = tavola.helm([OWN_IMAGE], ['--reset-then-reuse-values'])
  await t.throwsAsync(upgrade, { message: /outdated still runs tavola:0.7.0.*upgrade to 0.8 first/ })
  await kubectl(`delete pod outdated -n ${NAMESPACE}`)
})

test.serial('the upgrade restarts all pods, those of the pool one at a time, and fails no request', async t => {
  let mostAway = 0
  await assertUnharmed(t, writer, async () => {
    await tavola.helm([OWN_IMAGE, UPGRADED], ['--reset-then-reuse-values'])
    await waitFor('the pool is upgraded', async () => {
      const ready = (await kubernetes.pods(NAMESPACE, STORAGE)).filter(isReady)
      mostAway = Math.max(mostAway, 3 - ready.length)
      return ready.filter(({ metadata }) => metadata.labels?.upgraded).length === 3
    })
    await tavola.rolledOut()
  })
  t.true(mostAway <= 1, `${mostAway} pods were away at once`)
  t.notRegex(await kubectl(`get pods -n ${NAMESPACE} -o jsonpath={.items[*].spec..image}`), /released/)
  t.deepEqual(await storedVersions(tavola), ['v1beta1'])
  await tavola.condition('Table', TABLE)
})

test.serial('after the upgrade, the secrets are encrypted, so a command needs the key to use one', async t => {
  const inServer = (line: string) => kubectl(`exec deployment/${SERVICE}-server -n ${NAMESPACE} -- ${line}`)
  await waitFor('the secrets are encrypted', async () => !/secrets/.test(await inServer('node bin/tavola.js status')))
  const refusal = /administrator key in etcd cannot be decrypted/
  t.notRegex(await inServer('node bin/tavola.js support'), refusal)
  t.regex(await inServer('env -u TAVOLA_ENCRYPTION_KEY_FILE node bin/tavola.js support').catch(String), refusal)
})

test.serial('after the upgrade, a team gets a key for the table that it had before', async t => {
  await tavola.apply('AccessKey', 'team/app', { policy: ALLOW_ALL })
  await tavola.condition('AccessKey', 'team/app')
  const db = new DynamoDB(await tavola.clientConfig(await tavola.key('app', 'team')))
  t.like(await waitForSuccess('the key works', () => db.listTables()), { TableNames: ['notes'] })
})

test.serial("after the upgrade, no internal port admits the API's certificate", async t => {
  t.deepEqual(await portsAdmitting(tavola, await tavola.secret(`${SERVICE}-tls`)), INTERNAL_PORTS)
  t.deepEqual(await portsAdmitting(tavola, await tavola.secret(`${SERVICE}-https`)), [])
})

test.serial('a Table with `storage` has its own pods', async t => {
  const spec = { ...KEYS, storage: { nodes: 3, size: '1Gi' }, deletionPolicy: 'Delete' }
  await tavola.apply('Table', `${NAMESPACE}/carts`, spec, 'v1alpha1')
  await tavola.condition('Table', `${NAMESPACE}/carts`)
  await kubernetes.ready(NAMESPACE, 'tavola.dev/table=carts', 3)
  const Item = { id: { S: 'one' } }
  await writer.db.putItem({ TableName: 'carts', Item })
  t.like(await writer.db.getItem({ TableName: 'carts', Key: Item, ConsistentRead: true }), { Item })
  await kubectl(`delete table/carts -n ${NAMESPACE} --timeout=300s`)
  await kubernetes.ready(NAMESPACE, 'tavola.dev/table=carts', 0)
})

test.serial('writing continues without a zone, and no acknowledged write is lost', async t => {
  const { lost } = await writer.during(async () => {
    await writer.progress()
    await kubernetes.crashZone('zone-2')
    await writer.progress()
    await kubectl('wait node/node-2 --for=condition=Ready=Unknown --timeout=120s')
    await tavola.condition('Table', TABLE, { type: 'Degraded' })
    t.deepEqual(await writer.lost(), [])
    await kubernetes.startZone('zone-2')
    await tavola.rolledOut()
    await tavola.condition('Table', TABLE)
  })
  t.deepEqual(lost, [])
})

test.serial('a node is drained without a failed request', async t => {
  const { name } = kubernetes.nodes[0]!
  await assertUnharmed(t, writer, async () => {
    await kubectl(`drain ${name} --ignore-daemonsets --delete-emptydir-data --force --timeout=300s`)
    t.is(await kubectl(`get pods -n ${NAMESPACE} --field-selector=spec.nodeName=${name},status.phase=Running`), '')
    await writer.progress()
    await kubectl(`uncordon ${name}`)
    await tavola.rolledOut()
  })
})

test.serial('the pool scales up and down without a failed request', async t => {
  await assertUnharmed(t, writer, async () => {
    for (const count of [4, 3]) {
      await install(`storage.replicas=${count}`)
      await waitFor(`there are ${count} claims`, async () => (await kubernetes.client.list(CLAIMS)).length === count)
      await tavola.rolledOut()
    }
  })
})

test.serial('volumes are expanded without restarting pods', async t => {
  const before = await storage('pods', 'metadata.uid')
  await install('storage.size=12Gi')
  await waitFor('the volumes grow', async () => (await storage('pvc', 'status.capacity.storage')) === '12Gi 12Gi 12Gi')
  const template = 'spec.volumeClaimTemplates[0].spec.resources.requests.storage'
  await waitFor('the template follows', async () => (await storage('statefulsets', template)) === '12Gi')
  await tavola.rolledOut()
  t.is(await storage('pods', 'metadata.uid'), before)
  t.deepEqual(await writer.lost(), [])
})

test.serial('a reinstall finds all data, and the old key and CA still work', async t => {
  await kubernetes.helm(['uninstall', RELEASE, '--namespace', NAMESPACE, '--wait'])
  await kubectl(`delete statefulset --all -n ${NAMESPACE}`)
  await waitFor('all pods have ended', async () =>
    (await kubernetes.pods(NAMESPACE)).every(pod => pod.status?.phase === 'Succeeded'),
  )
  t.regex(await kubectl('get crd -o name'), /tables\.tavola\.dev/)
  await install()
  await tavola.rolledOut()
  t.deepEqual(await writer.lost(), [])
})
