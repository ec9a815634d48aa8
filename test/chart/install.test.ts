import { DynamoDB, waitUntilTableExists } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { waitFor } from '../../scripts/harness/wait.ts'
import { type Kubernetes, startKubernetes } from '../kubernetes/kubernetes.ts'
import { Installation, KEYS, NAMESPACE, RELEASE, SERVICE, SMALL } from './installation.ts'
import { Writer } from './writer.ts'

const TableName = 'Orders'
const TIMEOUT_MS = 300_000
const STORAGE = 'app.kubernetes.io/component=storage'
const UNHARMED = { failures: [], lost: [] }

let kubernetes: Kubernetes
let tavola: Installation
let writer: Writer

const kubectl = async (line: string) => (await kubernetes.kubectl(line.split(' '))).stdout
const storage = (kind: string, field: string) =>
  kubectl(`get ${kind} -n ${NAMESPACE} -l ${STORAGE} -o jsonpath={.items[*].${field}}`)
const install = (...values: string[]) => tavola.helm([...SMALL, 'server.replicas=2', 'operator.replicas=2', ...values])

async function harmDuring(disruption: () => Promise<unknown>) {
  const { failures, lost } = await writer.during(disruption)
  return { failures, lost }
}

test.before(async t => {
  t.timeout(TIMEOUT_MS)
  kubernetes = await startKubernetes({ evictionSeconds: 5, networkPolicies: true })
  tavola = new Installation(kubernetes)
  await kubectl(`create namespace ${NAMESPACE}`)
  await kubectl(`label namespace ${NAMESPACE} pod-security.kubernetes.io/enforce=restricted`)
})
test.after.always(() => kubernetes?.stop())

test.serial('one helm install gives a service that writes and reads', async t => {
  await install()
  // The first two steps of the notes run without a pause.
  const { stdout: notes } = await kubernetes.helm(['get', 'notes', RELEASE, '--namespace', NAMESPACE])
  const steps = [...notes.split(/^3\. /m)[0]!.matchAll(/^ +(kubectl|helm) (.*)$/gm)]
  t.is(steps.length, 4)
  for (const [, program, line] of steps)
    await kubernetes[program as 'kubectl' | 'helm'](line!.replaceAll("'", '').split(' '))
  await tavola.rolledOut()
  const client = new DynamoDB(await tavola.clientConfig())
  await client.createTable({
    TableName,
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    BillingMode: 'PAY_PER_REQUEST',
  })
  await waitUntilTableExists({ client, minDelay: 1, maxDelay: 2, maxWaitTime: 120 }, { TableName })
  writer = new Writer(client, TableName)
  t.deepEqual(await harmDuring(() => writer.progress()), UNHARMED)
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
    await kubernetes.startZone('zone-2')
    await tavola.rolledOut()
  })
  t.deepEqual(lost, [])
})

test.serial('a node is drained without a failed request', async t => {
  const { name } = kubernetes.nodes[0]!
  const harm = await harmDuring(async () => {
    await kubectl(`drain ${name} --ignore-daemonsets --delete-emptydir-data --force --timeout=300s`)
    t.is(await kubectl(`get pods -n ${NAMESPACE} --field-selector=spec.nodeName=${name},status.phase=Running`), '')
    await writer.progress()
    await kubectl(`uncordon ${name}`)
    await tavola.rolledOut()
  })
  t.deepEqual(harm, UNHARMED)
})

test.serial('the pool scales up and down without a failed request', async t => {
  const harm = await harmDuring(async () => {
    for (const count of [4, 3]) {
      await install(`storage.replicas=${count}`)
      await waitFor(`there are ${count} claims`, async () => (await storage('pvc', 'kind')).split(' ').length === count)
      await tavola.rolledOut()
    }
  })
  t.deepEqual(harm, UNHARMED)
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

test.serial('an upgrade that restarts all pods fails no request after the retries of the SDK', async t => {
  const harm = await harmDuring(async () => {
    await install('pods.labels.upgraded=once')
    await kubernetes.ready(NAMESPACE, `${STORAGE},upgraded=once`, 3, TIMEOUT_MS)
    await tavola.rolledOut()
  })
  t.deepEqual(harm, UNHARMED)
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

test.serial(
  'a reinstall under another release name takes over the resources, the running pool and the data',
  async t => {
    const table = `${NAMESPACE}/kept`
    await tavola.apply('Table', table, KEYS)
    await tavola.condition('Table', table)
    const volumes = () => kubectl(`get pvc -n ${NAMESPACE} -o jsonpath={.items[*].metadata.uid}`)
    const before = await volumes()
    await kubernetes.helm(['uninstall', RELEASE, '--namespace', NAMESPACE, '--wait'])
    await tavola.condition('Table', table, { status: 'False', reason: 'Uninstalled' })
    const renamed = new Installation(kubernetes, 'renamed')
    const values = [...SMALL, `fullnameOverride=${SERVICE}`]
    await t.throwsAsync(renamed.helm(values), { message: /invalid ownership metadata/ })
    await renamed.helm(values, ['--take-ownership'])
    await renamed.condition('Table', table)
    await renamed.rolledOut()
    t.deepEqual((await harmDuring(() => writer.progress())).lost, [])
    t.is(await volumes(), before)
    await t.notThrowsAsync(renamed.helm(values), 'later upgrades need no flag')
  },
)
