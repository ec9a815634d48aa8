/** Tests on a real control plane how the chart tells new installations from existing ones. No pod starts. */
import test from 'ava'
import { LAST_RELEASE, VERSION_0_6, VERSION_0_7 } from '../../../scripts/harness/builds.ts'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { CHART, type Manifest, podSpec, variables } from '../../chart/chart.ts'
import { extractRelease, type Release } from '../../chart/upgrades.ts'
import { STORAGE_CLASS } from '../../kubernetes/kubelet/disks.ts'
import { type Kubernetes, startKubernetes } from '../../kubernetes/kubernetes.ts'

const IDLE = 'operator.enabled=false,zoneLabels=kubernetes,pods.nodeSelector.no=node,image.tag=any'
const KMS = 'backups.existingSecret=keys,encryption.kms.key=alias/tavola'
/** Helm 3 and Argo CD compute their patches in this way. */
const CLIENT_SIDE = '--server-side=false'
const REUSE = '--reset-then-reuse-values'

let release: Release
let later: Release[] = []
let kubernetes: Kubernetes

const kubectl = async (line: string) => (await kubernetes.kubectl(line.split(' '))).stdout
const get = async (namespace: string, object: string): Promise<Manifest> =>
  JSON.parse(await kubectl(`get -n ${namespace} ${object} -o json`))
const classes = (namespace: string) =>
  kubectl(`get statefulsets -n ${namespace} -o jsonpath={.items[*].spec.volumeClaimTemplates[0].spec.storageClassName}`)
const keyIn = async (namespace: string) =>
  'AWS_ACCESS_KEY_ID' in variables(await get(namespace, 'deployment/tavola-server')) ? 'hidden' : 'passed'
const typeIn = (namespace: string) => kubectl(`get secret tavola-https -n ${namespace} -o jsonpath={.type}`)

/** Returns whether the Service has the NATS port, and whether changes are encrypted. */
async function changesIn(namespace: string): Promise<boolean[]> {
  const ports = await kubectl(`get service tavola -n ${namespace} -o jsonpath={.spec.ports[*].name}`)
  const storage = variables(await get(namespace, 'statefulset/default-pool'))
  return [ports.includes('nats'), 'TAVOLA_CHANGES_ENCRYPT' in storage]
}

async function strictZones(namespace: string): Promise<number[]> {
  const rules: { minDomains?: number }[] = podSpec(
    await get(namespace, 'statefulset/default-pool'),
  ).topologySpreadConstraints
  return rules.flatMap(({ minDomains }) => minDomains ?? [])
}

async function helm(namespace: string, values: string, flags: string[] = [], chart = CHART): Promise<string> {
  const command = ['upgrade', '--install', 'tavola', chart, '--namespace', namespace, '--create-namespace', ...flags]
  return (await kubernetes.helm([...command, CLIENT_SIDE, '--set', IDLE, '--set', values])).stdout
}

function untilClaims(namespace: string): Promise<unknown> {
  const count = async () =>
    (await kubernetes.client.list(`/api/v1/namespaces/${namespace}/persistentvolumeclaims`)).length
  return waitFor('all claims exist', count, found => found === 9)
}

test.before(async () => {
  release = await extractRelease(VERSION_0_6)
  later = await Promise.all([VERSION_0_7, LAST_RELEASE.commit].map(commit => extractRelease(commit)))
  kubernetes = await startKubernetes()
  await kubectl(`annotate storageclass ${STORAGE_CLASS} storageclass.kubernetes.io/is-default-class-`)
})

test.after.always(async () => {
  await kubernetes?.stop()
  await release?.remove()
  for (const { remove } of later) await remove()
})

test.serial('claims that nothing would bind are refused, but volumes without a class are accepted', async t => {
  const attempt = (values: string) => helm('default', values, ['--dry-run=server'])
  await t.throwsAsync(attempt(`storage.storageClassName=${STORAGE_CLASS}`), {
    message: /claims of etcd.*no default class/,
  })
  await t.throwsAsync(attempt(`storageClassName=${STORAGE_CLASS},nats.storageClassName=fast`), {
    message: /claims of nats.*fast does not exist/,
  })
  const spec = { capacity: { storage: '20Gi' }, accessModes: ['ReadWriteOnce'], hostPath: { path: '/volume' } }
  await kubernetes.client.create('/api/v1/persistentvolumes', { metadata: { name: 'prepared' }, spec })
  await kubectl('wait pv/prepared --for=jsonpath={.status.phase}=Available --timeout=120s')
  await t.notThrowsAsync(attempt('storageClassName='))
  await kubectl('delete pv prepared')
})

test.serial(
  'an installation that began with 0.6 keeps its claims, its spread, its Secret and its key for KMS',
  async t => {
    await helm('old', `${KMS},storage.storageClassName=${STORAGE_CLASS},crds.install=false`, [], release.chart)
    await untilClaims('old')
    await t.throwsAsync(helm('old', 'logLevel=info', [REUSE]), { message: /version 0.6.0.*the image of 0.8 first/ })
    for (const { chart } of later) await helm('old', 'logLevel=info', [REUSE], chart)
    for (const flag of ['--reuse-values', REUSE]) {
      t.regex(await helm('old', 'logLevel=info', [flag]), /useBackupKey=false/)
      const found = [await classes('old'), await strictZones('old'), await typeIn('old'), await keyIn('old')]
      t.deepEqual(found, [STORAGE_CLASS, [], 'Opaque', 'passed'])
      t.deepEqual(await changesIn('old'), [false, false])
    }
    const notes = await helm('old', `storageClassName=${STORAGE_CLASS},encryption.kms.useBackupKey=false`, [REUSE])
    t.regex(notes, /WARNING: The class.*etcd keep no class.*nats keep no class/s)
    t.deepEqual([await classes('old'), await keyIn('old')], [STORAGE_CLASS, 'hidden'])
    await helm('old', 'changes.teams=true', [REUSE])
    t.deepEqual(await changesIn('old'), [true, true])

    await kubernetes.helm(['uninstall', 'tavola', '--namespace', 'old'])
    await t.throwsAsync(helm('old', `${KMS},storageClassName=${STORAGE_CLASS}`), {
      message: /data-tavola-etcd-0 of an earlier/,
    })
  },
)

test.serial('a new installation gets one class, three zones, a TLS Secret and no backup key for KMS', async t => {
  for (const step of ['install', 'upgrade']) {
    t.notRegex(await helm('new', `${KMS},storageClassName=${STORAGE_CLASS}`), /WARNING|useBackupKey/, step)
    await untilClaims('new')
    const found = [await classes('new'), await strictZones('new'), await typeIn('new'), await keyIn('new')]
    t.deepEqual(found, [Array(3).fill(STORAGE_CLASS).join(' '), [3], 'kubernetes.io/tls', 'hidden'], step)
  }
  const { affinity, topologySpreadConstraints } = podSpec(await get('new', 'statefulset/default-pool'))
  t.deepEqual(topologySpreadConstraints[0].labelSelector.matchExpressions[0].values, ['0', '1', '2'])
  t.like(affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution, [
    { podAffinityTerm: { topologyKey: 'topology.kubernetes.io/zone', labelSelector: { matchExpressions: undefined } } },
  ])
  await helm('new', 'nats.uniqueZones=false', [REUSE])
  t.deepEqual(await strictZones('new'), [])
})

test.serial('a new installation has the NATS port, and an upgrade keeps its last setting', async t => {
  const values = `${KMS},storageClassName=${STORAGE_CLASS},nats.uniqueZones=false`
  t.deepEqual(await changesIn('new'), [true, true])
  await t.throwsAsync(helm('new', `${values},changes.publish=false`), { message: /changes.teams=false/ })
  const notes = await helm('new', `${values},networkPolicy.natsClients[0].podSelector.matchLabels.app=reader`)
  t.regex(notes, /tls:\/\/tavola.new.svc:4222.*not encrypted, because networkPolicy.natsClients/s)
  t.deepEqual(await changesIn('new'), [true, false])
  for (const set of [`${values},changes.teams=false`, values]) {
    await helm('new', set)
    t.deepEqual(await changesIn('new'), [false, false])
  }
})

test.serial('a new installation opens the NATS port by itself only with TLS and publishing', async t => {
  const attempt = (values: string) =>
    helm('default', `storageClassName=${STORAGE_CLASS},crds.install=false,${values}`, ['--dry-run=server'])
  t.regex(await attempt('profile=secure'), /TAVOLA_CHANGES_PORT/)
  for (const value of ['https.mode=disabled', 'changes.publish=false', 'profile=compatible'])
    t.notRegex(await attempt(value), /TAVOLA_CHANGES_PORT/, value)
  await t.throwsAsync(attempt('profile=compatible,changes.urls={nats://user:word@a:4222}'), {
    message: /Move it to changes.passwordSecret/,
  })
})
