/**
 * Tests the chart on a real Kubernetes through zone loss, drain, scaling, upgrade and reinstall. Outside
 * `npm run suite -- chart`, it runs only the tests that need no pods.
 */
import { X509Certificate } from 'node:crypto'
import { DynamoDB, waitUntilTableExists } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { endToEndTest, isEndToEnd } from '../helpers/skipping.ts'
import { type Kubernetes, startKubernetes } from '../kubernetes/kubernetes.ts'
import { onKubernetes } from '../kubernetes/on-kubernetes.ts'
import { CHART, OWN_SECRETS, render } from './chart.ts'
import { Installation, KEYS, NAMESPACE, RELEASE, SERVICE, SMALL, until } from './installation.ts'
import { Writer } from './writer.ts'

const TableName = 'Orders'
const TIMEOUT_MS = 300_000
const STORAGE = 'app.kubernetes.io/component=storage'
const UNHARMED = { failures: [], lost: [] }
const withPods = endToEndTest('chart')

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

onKubernetes(
  () => {
    test.before(async t => {
      t.timeout(TIMEOUT_MS)
      kubernetes = await startKubernetes({ evictionSeconds: 5, networkPolicies: isEndToEnd })
      tavola = new Installation(kubernetes)
      await kubectl(`create namespace ${NAMESPACE}`)
      await kubectl(`label namespace ${NAMESPACE} pod-security.kubernetes.io/enforce=restricted`)
    })
    test.after.always(() => kubernetes?.stop())
    testObjects()
    testTraffic()
    testMaintenance()
  },
  { withHelm: true },
)

function testObjects(): void {
  test.serial('all objects pass strict validation and the restricted pod security standard', async t => {
    t.timeout(TIMEOUT_MS)
    const where = ['pods.tolerations[0].key=dedicated', 'pods.nodeSelector.disk=nvme', 'image.pullSecrets={registry}']
    const secure = [...OWN_SECRETS, 'crds.install=false', 'console.enabled=true']
    const vault = 'encryption.vault.url=https://vault,encryption.vault.role=tavola'
    const alone = [
      ...secure,
      ...where,
      vault,
      'operator.enabled=false',
      'backups.store=s3://b/p',
      'https.clientSecret=c',
    ]
    const switching = [
      ...secure,
      'tls.mode=accept',
      'zoneLabels=operator',
      'omitUserIds=true',
      'scaling.servers.maxPods=5',
    ]
    for (const set of [[], alone, switching]) {
      // The definitions of the Prometheus operator are not installed.
      const items = await render('monitoring.dashboard.enabled=true', ...set)
      const args = ['apply', '--dry-run=server', '--validate=strict', '--namespace', NAMESPACE, '-f', '-']
      const { stdout, stderr } = await kubernetes.kubectl(
        args,
        JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
      )
      t.is(stdout.trim().split('\n').length, items.length)
      t.notRegex(stderr, /[Ww]arning: (unknown|would violate)/)
    }
  })

  test.serial('keys are generated once, and no upgrade, rollback or reinstall replaces them', async t => {
    t.timeout(TIMEOUT_MS)
    const helm = async (...args: string[]) => (await kubernetes.helm([...args, '--namespace', 'keys'])).stdout
    // No node matches, so no pod starts.
    const idle = 'crds.install=false,operator.enabled=false,zoneLabels=kubernetes,pods.nodeSelector.no=node'
    const upgrade = (...flags: string[]) => helm('upgrade', '--install', 'tavola', CHART, '--set', idle, ...flags)
    const read = () =>
      Promise.all(['ca', 'tls', 'admin', 'encryption'].map(name => tavola.secret(`tavola-${name}`, 'keys')))
    const notes = await upgrade('--create-namespace')
    t.regex(notes, /first key.*tavola-admin.*Back up/s)
    t.notRegex(notes, /WARNING/)
    await kubectl('patch secret tavola-encryption -n keys -p {"stringData":{"key":"rotated"}}')
    const before = await read()
    await kubectl('delete secret tavola-https -n keys')
    await upgrade()
    const renewed = new X509Certificate((await tavola.secret('tavola-https', 'keys'))['tls.crt']!)
    t.true(renewed.verify(new X509Certificate(before[0]!['tls.crt']!).publicKey))
    await helm('rollback', 'tavola', '1')
    await helm('uninstall', 'tavola')
    t.notRegex(await upgrade('--dry-run=server'), /WARNING|^kind: Secret/m)
    t.deepEqual(await read(), before)

    await t.throwsAsync(upgrade('--set', 'encryption.enabled=false'), { message: /Leave encryption enabled/ })
    await kubectl('create secret generic other -n keys --from-literal=key=unrelated')
    await t.throwsAsync(upgrade('--set', 'encryption.existingSecret=other'), { message: /lacks the key/ })
    await upgrade('--set', 'encryption.vault.url=http://vault.keys.svc,encryption.vault.role=tavola')
    t.regex(await kubectl('get deployment tavola-server -n keys -o json'), /ENCRYPTION_KEY_FILE.*VAULT_URL/s)
    await t.throwsAsync(upgrade(), { message: /without this key service/ })
    await kubectl('delete secret tavola-ca tavola-tls -n keys')
    await t.throwsAsync(upgrade(), { message: /nobody would trust a new CA/ })
    await kubectl('delete secret tavola-encryption -n keys')
    await t.throwsAsync(upgrade(), { message: /Restore the Secret/ })
  })

  test.serial('a reinstall on the volumes of an earlier chart stays open', async t => {
    const metadata = { name: 'data-tavola-etcd-0', labels: { 'app.kubernetes.io/name': 'tavola' } }
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
    await kubernetes.client.create('/api/v1/namespaces/default/persistentvolumeclaims', { metadata, spec })
    const { stdout } = await kubernetes.helm([
      'install',
      'tavola',
      CHART,
      '--dry-run=server',
      '--set=crds.install=false',
    ])
    t.regex(stdout, /profile: compatible.*WARNING/s)
    t.notRegex(stdout, /^kind: Secret/m)
  })
}

function testTraffic(): void {
  withPods('one helm install gives a service that writes and reads', async t => {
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

  withPods('a Table with `storage` has its own pods', async t => {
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

  withPods('writing continues without a zone, and no acknowledged write is lost', async t => {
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

  withPods('a node is drained without a failed request', async t => {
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
}

function testMaintenance(): void {
  withPods('the pool scales up and down without a failed request', async t => {
    const harm = await harmDuring(async () => {
      for (const count of [4, 3]) {
        await install(`storage.replicas=${count}`)
        await until(`there are ${count} claims`, async () => (await storage('pvc', 'kind')).split(' ').length === count)
        await tavola.rolledOut()
      }
    })
    t.deepEqual(harm, UNHARMED)
  })

  withPods('volumes are expanded without restarting pods', async t => {
    const before = await storage('pods', 'metadata.uid')
    await install('storage.size=12Gi')
    await until('the volumes grow', async () => (await storage('pvc', 'status.capacity.storage')) === '12Gi 12Gi 12Gi')
    const template = 'spec.volumeClaimTemplates[0].spec.resources.requests.storage'
    await until('the template follows', async () => (await storage('statefulsets', template)) === '12Gi')
    await tavola.rolledOut()
    t.is(await storage('pods', 'metadata.uid'), before)
    t.deepEqual(await writer.lost(), [])
  })

  withPods('an upgrade that restarts all pods fails no request after the retries of the SDK', async t => {
    const harm = await harmDuring(async () => {
      await install('pods.labels.upgraded=once')
      await kubernetes.ready(NAMESPACE, `${STORAGE},upgraded=once`, 3, TIMEOUT_MS)
      await tavola.rolledOut()
    })
    t.deepEqual(harm, UNHARMED)
  })

  withPods('a reinstall finds all data, and the old key and CA still work', async t => {
    await kubernetes.helm(['uninstall', RELEASE, '--namespace', NAMESPACE, '--wait'])
    await kubectl(`delete statefulset --all -n ${NAMESPACE}`)
    await until('all pods have ended', async () =>
      (await kubernetes.pods(NAMESPACE)).every(pod => pod.status?.phase === 'Succeeded'),
    )
    t.regex(await kubectl('get crd -o name'), /tables\.tavola\.dev/)
    await install()
    await tavola.rolledOut()
    t.deepEqual(await writer.lost(), [])
  })

  withPods(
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
}
