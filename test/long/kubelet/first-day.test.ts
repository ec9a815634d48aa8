/**
 * Installs on a cluster with no default storage class and a zone whose node comes late, and adds API servers. Run
 * it with `npm run suite -- first-day`.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import test from 'ava'
import { LAST_RELEASE, VERSION_0_6, VERSION_0_7 } from '../../../scripts/harness/builds.ts'
import { Metrics } from '../../../scripts/harness/metrics.ts'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { KEYS } from '../../chart/installation.ts'
import { CHECKOUT } from '../../helpers/manual.ts'
import { Application } from '../../kubelet/application.ts'
import { Installation, SLOWLY } from '../../kubelet/installation.ts'
import { commandsOf, imageOf, Terminal, withoutBuild } from '../../kubelet/terminal.ts'

const IMAGE = imageOf('README.md')
const PAGE = 'docs/operate/troubleshooting.md'
const LATE_NODE = 'node3'
const ZONES = ['zone-1', 'zone-2', 'zone-3']
const DEFAULT_CLASS = 'storageclass.kubernetes.io/is-default-class'
/** Low requests leave room for further pods on two cores. */
const VALUES = [
  'minZones=3,server.autoscaling.enabled=false,operator.replicas=1',
  ...['storage', 'server', 'nats'].map(name => `${name}.resources.requests.cpu=200m`),
  'storage.resources.requests.memory=512Mi,server.resources.requests.memory=256Mi',
]
const SPREAD_MS = 180_000
const SAMPLE_MS = 10_000

type Pod = {
  metadata: { name: string; labels: Record<string, string> }
  spec: { nodeName?: string; topologySpreadConstraints: { minDomains?: number }[] }
  status: { podIP: string; conditions?: { reason?: string }[] }
}

let terminal: Terminal
let tavola: Installation

function install(values: string[], chart = 'helm/tavola'): Promise<string> {
  const command = withoutBuild(commandsOf('README.md', 'helm install')).trim().replace('helm/tavola', chart)
  return terminal.run([command, ...[...VALUES, ...values].map(value => `--set ${value}`)].join(' '))
}

async function podsOf(component: string): Promise<Pod[]> {
  return JSON.parse(await tavola.kubectl(`get pods -l app.kubernetes.io/component=${component} -o json`)).items
}

const zonesOf = (pods: Pod[]) => pods.map(({ metadata }) => metadata.labels['topology.kubernetes.io/zone'])
const isStrict = ({ spec }: Pod) => spec.topologySpreadConstraints.some(({ minDomains }) => minDomains === 3)
const isWaiting = ({ status }: Pod) => status.conditions?.some(({ reason }) => reason === 'Unschedulable')
const claims = (field: string) => tavola.kubectl(`get pvc -o 'jsonpath={.items[*].${field}}'`)

/** Waits until the scheduler has placed or refused each of three storage pods. */
function untilScheduled(): Promise<Pod[]> {
  const isDecided = (pods: Pod[]) => pods.filter(pod => pod.spec.nodeName || isWaiting(pod)).length === 3
  return waitFor('the storage pods are scheduled', () => podsOf('storage'), isDecided, SLOWLY)
}

/** Waits until all pods are ready, and the replicas of all partitions are in three zones. */
async function untilSpread(): Promise<void> {
  const zonesOfPartitions = async () => {
    const { nodes, partitions } = await tavola.untilHealthy()
    const zoneOf = (node: string) => nodes.find(({ name }) => name === node)?.zone
    return partitions.map(({ replicas }) => new Set(replicas.map(({ node }) => zoneOf(node))).size)
  }
  await waitFor('replicas are in three zones', zonesOfPartitions, sizes => Math.min(...sizes) === 3, SLOWLY)
}

/** Returns the percentage of the requests that each API server admits during a sample. */
async function shares(application: Application): Promise<number[]> {
  const hosts = (await podsOf('server')).map(({ status }) => status.podIP)
  const headers = { authorization: `Bearer ${await tavola.secret('tavola-metrics', 'token')}` }
  const options = { port: 8443, path: '/metrics', servername: 'tavola.tavola.svc', agent: false, headers }
  const counts = async () => {
    const texts: string[] = JSON.parse(
      await application.run(`
        import { once } from 'node:events'
        import { get } from 'node:https'
        import { text } from 'node:stream/consumers'
        const read = async host => text((await once(get({ host, ...${JSON.stringify(options)} }), 'response'))[0])
        console.log(JSON.stringify(await Promise.all(${JSON.stringify(hosts)}.map(read))))`),
    )
    const admitted = (text: string) =>
      new Metrics(text).samples.filter(({ name }) => name === 'tavola_queue_requests_total')
    return texts.map(text => admitted(text).reduce((sum, { value }) => sum + value, 0))
  }
  const before = await counts()
  await sleep(SAMPLE_MS)
  const added = (await counts()).map((count, index) => count - before[index]!)
  const total = added.reduce((sum, count) => sum + count)
  return added.map(count => Math.round((100 * count) / total))
}

test.before(async () => {
  terminal = await Terminal.open({ nodes: 3, image: IMAGE })
  tavola = new Installation(terminal)
  await terminal.run(`kubectl annotate storageclass local ${DEFAULT_CLASS}- && kubectl cordon ${LATE_NODE}`)
})

test.after.always(() => terminal?.close())

test.serial('without a default class, an installation is refused until one value names a class', async t => {
  await t.throwsAsync(install(['storage.storageClassName=local']), { message: /no default class.*classes: local/ })
  await t.throwsAsync(install(['storageClassName=missing']), { message: /the class missing does not exist/ })
  t.notRegex(await install(['storageClassName=local']), /WARNING/)
})

test.serial('a storage pod waits for the late zone', async t => {
  const pods = await untilScheduled()
  t.deepEqual(pods.flatMap(({ spec }) => spec.nodeName ?? []).sort(), ['node1', 'node2'])
  await terminal.run(`kubectl uncordon ${LATE_NODE}`)
  await tavola.untilHealthy()
  t.deepEqual(zonesOf(await podsOf('storage')).sort(), ZONES)
  t.deepEqual((await claims('spec.storageClassName')).split(' '), Array(9).fill('local'))
})

test.serial('a large store in a pod gets the attribute that paces its writes', async t => {
  const application = new Application(terminal)
  await application.createTeam()
  await application.createTable(3)
  await application.start(IMAGE)
  await application.run("import { fill } from './kubelet/load.ts'; await fill(96)")
  const attributes = await tavola.kubectl(
    'exec default-pool-0 -c storage -- find /data -name lost+found -prune -o -type d -exec lsattr -d {} +',
  )
  t.regex(attributes, /^\S*S\S* \/data\//m)
})

test.serial('added API servers get similar shares of a steady client within three minutes', async t => {
  const application = new Application(terminal)
  const client = application.launch('test/kubelet/steady-client.ts')
  try {
    await client.prints(/^reading$/m)
    t.log(`Three servers have these percentages: ${await shares(application)}`)
    await tavola.upgrade('server.replicas=5')
    const start = performance.now()
    const areSimilar = (all: number[]) => all.length === 5 && all.every(share => share >= 8 && share <= 35)
    const pace = { limitMs: SPREAD_MS, pauseMs: 1000 }
    const found = await waitFor('the shares are similar', () => shares(application), areSimilar, pace)
    t.log(`After ${Math.round((performance.now() - start) / 1000)} s, five servers have these: ${found}`)
  } finally {
    client.child.stdin!.end()
  }
  const [outcome] = await client.prints(/^\{.*\}$/m, client.stdout)
  t.deepEqual(JSON.parse(outcome), { failures: [] })
})

test.serial('the claims of 0.6 without a class bind once the manual has marked a default', async t => {
  await terminal.run(
    `kubectl delete tavola --all -A\n${commandsOf('docs/operate/kubernetes.md', 'statefulset,pvc,configmap')}`,
  )
  await terminal.run(`kubectl delete namespace tavola shop && kubectl cordon ${LATE_NODE}`)
  await terminal.run(`mkdir old && git -C '${CHECKOUT}' archive ${VERSION_0_6} helm | tar -x -C old`)
  await install(['storage.storageClassName=local', `image.tag=${IMAGE.split(':').at(-1)}`], 'old/helm/tavola')
  const isPending = (phases: string) => phases.split(' ').filter(phase => phase === 'Pending').length >= 6
  await waitFor('etcd and NATS have claims', () => claims('status.phase'), isPending, SLOWLY)
  await terminal.run(commandsOf(PAGE, DEFAULT_CLASS).replace('CLASS', 'local'))
  const pods = await untilScheduled()
  t.deepEqual([...new Set(pods.map(({ spec }) => spec.nodeName))].sort(), ['node1', 'node2'])
  await terminal.run(`kubectl uncordon ${LATE_NODE}`)
  await tavola.kubectl('wait pods --all --for=condition=Ready --timeout=10m')
})

test.serial(
  'the upgrade keeps all claims and strands no pod, and the repair of the shared zone loses nothing',
  async t => {
    const application = new Application(terminal)
    await application.createTeam()
    await createSharedTable(application)
    await application.start(IMAGE)
    const { lost, writes, failures } = await application.underWorkload(async () => {
      const before = await claims('metadata.uid')
      const upgrade = commandsOf('docs/operate/kubernetes.md', '--namespace tavola --reset-then-reuse-values')
      for (const commit of [VERSION_0_7, LAST_RELEASE.commit]) {
        await terminal.run(`mkdir ${commit} && git -C '${CHECKOUT}' archive ${commit} helm | tar -x -C ${commit}`)
        await terminal.run(upgrade.replace('helm/tavola', `${commit}/helm/tavola`))
      }
      await terminal.run(upgrade)
      const isUpgraded = (text: string) => text === '3True 3True 3True'
      const state = `{.metadata.annotations.tavola\\.dev/min-zones}{.status.conditions[?(@.type=="Ready")].status}`
      const look = () =>
        tavola.kubectl(`get pods -l app.kubernetes.io/component=storage -o 'jsonpath={range .items[*]}${state} {end}'`)
      await waitFor('all storage pods have restarted', look, isUpgraded, SLOWLY)
      t.is(await claims('metadata.uid'), before)
      const pods = await podsOf('storage')
      t.false(pods.some(isStrict))
      await tavola.untilProblem('ZonesShared')

      await terminal.run(commandsOf(PAGE, 'storage.replicas=4'))
      await untilSpread()

      const zones = zonesOf(pods)
      const shared = zones.findIndex((zone, index) => zones.indexOf(zone) !== index)
      const step = (text: string) =>
        terminal.run(commandsOf(PAGE, text).replaceAll(/(default|pool)-1/g, `$1-${shared}`))
      await terminal.run('kubectl cordon node1 node2')
      await step('tavola drain')
      await tavola.kubectl(`wait pod/default-pool-${shared} --for=create --timeout=5m`)
      await tavola.kubectl(`wait pod/default-pool-${shared} --for=condition=Ready --timeout=5m`)
      await terminal.run('kubectl uncordon node1 node2')
      await step('tavola undrain')
      const isDone = (all: Pod[]) => all.length === 3 && all.every(isStrict)
      await waitFor('three strict pods remain', () => podsOf('storage'), isDone, SLOWLY)
      await untilSpread()
    })
    t.log(`${writes} writes, of which ${failures.length} failed`)
    t.deepEqual(zonesOf(await podsOf('storage')).sort(), ZONES)
    t.deepEqual(lost, [])
  },
)

/** A Table whose replicas share a zone need not become Ready, so this waits only until it serves. */
async function createSharedTable({ team }: Application): Promise<void> {
  const metadata = { namespace: team, name: 'orders' }
  const table = { apiVersion: 'tavola.dev/v1beta1', kind: 'Table', metadata, spec: KEYS }
  await terminal.run('kubectl create --filename -', JSON.stringify(table))
  await terminal.run(`kubectl wait -n ${team} table/orders --for=condition=Available --timeout=5m`)
}
