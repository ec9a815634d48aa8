/** Overloads pods with small limits of CPU and memory on a real kubelet. Run it with `npm run suite -- limits`. */
import test, { type ExecutionContext } from 'ava'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { ALLOW_ALL } from '../../chart/installation.ts'
import { Application } from '../../kubelet/application.ts'
import { startBuckets } from '../../kubelet/bucket.ts'
import { Installation } from '../../kubelet/installation.ts'
import { commandsOf, imageOf, Terminal } from '../../kubelet/terminal.ts'

const PAGE = 'docs/operate/one-node.md'
const IMAGE = imageOf(PAGE)
const MEMORY_MIB = 512
const DATA_MIB = 3 * MEMORY_MIB
const BULK_ITEMS = 100_000
const LIMITED = ['storage', 'server', 'nats', 'etcd']
const VALUES = [
  ...LIMITED.map(part => `${part}.resources.limits.cpu=500m`),
  ...LIMITED.map(part => `${part}.resources.limits.memory=${MEMORY_MIB}Mi`),
  // Enforced capacity would throttle the load before it reaches the limits.
  'capacity.enforce=false',
  'auth.sharedNamespaces={shop}',
  'nats.size=20Gi',
  'extraEnv[0].name=TAVOLA_SPLIT_BYTES',
]
const SPLIT_BYTES = (DATA_MIB - 8) * 2 ** 20
const LEASE_OR_ELECTION = /lease has expired|elected leader|new (stream|metadata) leader/
const WRITE_BULK_INPUT = `
  import { randomBytes } from 'node:crypto'
  import { mkdirSync, writeFileSync } from 'node:fs'
  const line = (_, i) => JSON.stringify({ Item: { id: { S: 'bulk-' + i }, data: { S: randomBytes(500).toString('hex') } } })
  mkdirSync('/data/files/input')
  writeFileSync('/data/files/input/items.json', Array.from({ length: ${BULK_ITEMS} }, line).join('\\n'))`

let terminal: Terminal
let tavola: Installation
let application: Application
let items = 0

const load = async (call: string) =>
  Number(await application.run(`console.log('%s', await (await import('./kubelet/load.ts')).${call})`))

/** Asserts that no container restarts, no lease expires and no election is held during the work. */
const undisturbed = test.macro(async (t, work: (t: ExecutionContext) => Promise<unknown>) => {
  const began = new Date()
  await work(t)
  t.deepEqual(await terminal.restarts(), [])
  t.deepEqual(await tavola.logged(LEASE_OR_ELECTION, began), [])
})

async function flood(t: ExecutionContext, prefix: string): Promise<void> {
  const writes = await load(`flood('${prefix}', 60)`)
  t.log(`${writes} writes in a minute`)
  items += writes
}

test.before(async () => {
  terminal = await Terminal.open({ nodes: 1, image: IMAGE })
  tavola = new Installation(terminal)
  application = new Application(terminal)
})

test.after.always(() => terminal?.close())

test.serial('the chart is installed with the limits', async t => {
  const [install] = commandsOf(PAGE, 'helm install').split('\n')
  const values = [...VALUES, ...(await startBuckets(terminal, IMAGE))]
  await terminal.run(`${install} --set '${values.join()}' --set-string 'extraEnv[0].value=${SPLIT_BYTES}'`)
  await tavola.untilHealthy()
  await application.createTeam(ALLOW_ALL)
  await application.createTable(1)
  await application.start(IMAGE)
  const limits = await tavola.kubectl(
    "get pod default-pool-0 --output 'jsonpath={.spec.containers[0].resources.limits}'",
  )
  t.deepEqual(JSON.parse(limits), { cpu: '500m', memory: `${MEMORY_MIB}Mi` })
})

test.serial('small writes from many clients', undisturbed, t => flood(t, 'alone'))

test.serial('the same on a node whose other pods use all CPU', undisturbed, async t => {
  await terminal.run(`
    kubectl create deployment crowd --image ${IMAGE} --replicas 0 -- timeout 10m sh -c 'while true; do :; done'
    kubectl set resources deployment/crowd --requests cpu=100m
    kubectl scale deployment/crowd --replicas 8
    kubectl rollout status deployment/crowd --timeout=5m`)
  await flood(t, 'crowded')
  await terminal.run('kubectl delete deployment/crowd --cascade=foreground --timeout=5m')
})

test.serial('data of three times the memory limit', undisturbed, async () => {
  items += await load(`fill(${DATA_MIB})`)
})

test.serial('a split', undisturbed, async () => {
  const partitions = async () => (await tavola.status()).partitions.map(({ name }) => name)
  // The children are called `next-1` and so on until they have taken over.
  const hasSplit = (names: string[]) => names.includes('orders/2') && !names.some(name => name.includes('next'))
  await waitFor('the partition has split', partitions, hasSplit, { limitMs: 1_200_000, pauseMs: 10_000 })
})

test.serial('a backup', undisturbed, async t => {
  t.true((await load('backUp()')) > DATA_MIB * 2 ** 20)
})

test.serial('a bulk put', undisturbed, async () => {
  await terminal.run('kubectl exec --stdin --namespace buckets s3 -- node --input-type module', WRITE_BULK_INPUT)
  await load('bulkPut()')
  items += BULK_ITEMS
})

test.serial('a scan that finds all items', undisturbed, async t => {
  t.is(await load('count()'), items)
})
