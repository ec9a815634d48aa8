/** Follows the README on real kubelets in three zones, with the chart's defaults. Run it with `npm run suite -- three-zones`. */
import test from 'ava'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { Application } from '../../kubelet/application.ts'
import { Installation, SLOWLY } from '../../kubelet/installation.ts'
import { followReadme } from '../../kubelet/readme.ts'
import { commandsOf, imageOf, stepOf, Terminal, withoutBuild } from '../../kubelet/terminal.ts'

const IMAGE = imageOf('README.md')
const FIRST_ITEM = `
import { DynamoDB } from '@aws-sdk/client-dynamodb'
if (process.env.AWS_ENDPOINT_URL_DYNAMODB !== 'https://tavola.tavola.svc:8443') throw new Error('wrong endpoint')
const request = { TableName: 'orders', Key: { id: { S: 'first' } }, ConsistentRead: true }
const db = new DynamoDB()
await db.putItem({ TableName: 'orders', Item: request.Key })
console.log((await db.getItem(request)).Item.id.S)
const stranger = new DynamoDB({ credentials: { accessKeyId: 'unknown', secretAccessKey: 'unknown' } })
console.log(await stranger.getItem(request).catch(error => error.name))`

const COMPONENTS = ['etcd', 'nats', 'server', 'storage']
const PUBLIC_PORTS = ['etcd metrics', 'server https', 'storage status']
const INTERNAL_PORTS = ['etcd client', 'nats client', 'nats monitor', 'storage rpc']
const SCAN = `
import { DynamoDB, paginateScan } from '@aws-sdk/client-dynamodb'
for await (const { Items } of paginateScan({ client: new DynamoDB() }, { TableName: 'orders', ConsistentRead: true }))
  for (const { id } of Items) console.log(id.S)`

let terminal: Terminal
let tavola: Installation
let application: Application
/** This node runs the table's leader. */
let leadingNode: string

const kubectl = async (line: string) => (await terminal.run(`kubectl ${line}`)).trim()

/** Returns a script that prints the names of the declared ports of Tavola's pods to which it can connect. */
async function portProbe(): Promise<string> {
  const targets = []
  for (const component of COMPONENTS) {
    const [pod] = await tavola.podsOf(component)
    const { spec, status } = JSON.parse(await tavola.kubectl(`get pod ${pod} --output json`))
    for (const { name, containerPort } of spec.containers[0].ports)
      targets.push({ name: `${component} ${name}`, host: status.podIP, port: containerPort })
  }
  return `
    import { once } from 'node:events'
    import { connect } from 'node:net'
    const signal = AbortSignal.timeout(5000)
    const targets = ${JSON.stringify(targets)}
    const results = await Promise.allSettled(targets.map(target => once(connect(target), 'connect', { signal })))
    console.log(JSON.stringify(targets.filter((_, i) => results[i].status === 'fulfilled').map(({ name }) => name)))
    process.exit()`
}

test.before(async () => {
  terminal = await Terminal.open({ nodes: 3, image: IMAGE, enforcesNetworkPolicies: true })
  tavola = new Installation(terminal)
  application = new Application(terminal)
})

test.after.always(() => terminal?.close())

test.serial("the README's commands lead to a first item, and the first steps of the notes succeed", async t => {
  const notes = await terminal.run(withoutBuild(commandsOf('README.md', 'helm install')))
  t.notRegex(notes, /WARNING/)
  await followReadme(t, terminal, 3)
  await terminal.run(stepOf(notes, 1))
  t.regex(await terminal.run(stepOf(notes, 2)), /Phase: +Succeeded/)
})

test.serial("a team's Table becomes ready, and kubectl tavola status shows it in three zones", async t => {
  await application.createTeam()
  await application.createTable(3)
  const { nodes, partitions, authentication } = await tavola.untilHealthy()
  t.is(new Set(nodes.map(({ zone }) => zone)).size, 3)
  t.is(authentication, 'required')
  t.regex(await kubectl('tavola status'), /^Healthy.*storage nodes 2, etcd 1, NATS 1.*orders +ACTIVE.* 3 of 3/s)
  const { leader } = partitions.find(({ table }) => table?.endsWith('orders'))!
  leadingNode = await tavola.nodeOf(leader!)
})

test.serial('a pod writes and reads an item through the Service, and an unknown key is refused', async t => {
  const hosts = await kubectl(
    "get pods --namespace tavola --selector app.kubernetes.io/component=etcd --output 'jsonpath={..nodeName}'",
  )
  await application.start(IMAGE, hosts.split(' ').find(node => node !== leadingNode)!)
  t.is(await application.run(FIRST_ITEM), 'first\nUnrecognizedClientException\n')
  t.deepEqual(await terminal.restarts(), [])
})

test.serial("a team's pod reaches only the public ports, and a pod of the installation also the others", async t => {
  const probe = await portProbe()
  t.deepEqual(JSON.parse(await application.run(probe)), PUBLIC_PORTS)
  const inside = await tavola.kubectl(
    'exec --stdin deployment/tavola-server --container server -- node --input-type module',
    probe,
  )
  t.deepEqual(JSON.parse(inside).sort(), [...PUBLIC_PORTS, ...INTERNAL_PORTS].sort())
})

test.serial("draining the node of the table's leader fails no request and loses no write", async t => {
  const outcome = await application.underWorkload(async () => {
    await kubectl(`drain ${leadingNode} --ignore-daemonsets --delete-emptydir-data --timeout=5m`)
    t.regex(await kubectl('tavola status'), /^Degraded/)
    await kubectl(`uncordon ${leadingNode}`)
    await tavola.untilHealthy()
  })
  t.log(`${outcome.writes} writes, of which the slowest took ${outcome.slowestMs} ms`)
  t.deepEqual(outcome.failures, [])
  t.deepEqual(outcome.lost, [])
  t.deepEqual(await terminal.restarts(), [])
})

test.serial('one command brings back an etcd member that has lost its volume, and no request fails', async t => {
  const replace = () => terminal.run(commandsOf('docs/operate/kubernetes.md', 'replace-etcd'))
  const field = (object: string, path: string) => tavola.kubectl(`get ${object} --output 'jsonpath={${path}}'`)
  const claim = await field('pvc/data-tavola-etcd-1', '.metadata.uid')
  await t.throwsAsync(replace, { message: /tavola-etcd-1 is up/ })
  t.is(await field('pvc/data-tavola-etcd-1', '.metadata.uid'), claim)

  const outcome = await application.underWorkload(async () => {
    await tavola.kubectl('delete pvc/data-tavola-etcd-1 pod/tavola-etcd-1')
    await tavola.kubectl('wait pod/tavola-etcd-1 --for=create --timeout=5m')
    const restarts = () => field('pod/tavola-etcd-1', '..restartCount')
    await waitFor('the empty member fails', restarts, count => Number(count) > 0, SLOWLY)
    t.regex(await replace(), /is a member of etcd again/)
    await tavola.untilHealthy()
    // The workload goes on without another member only if the new one votes in the same cluster.
    await tavola.kubectl('delete pod/tavola-etcd-0')
    await tavola.untilHealthy()
  })
  t.deepEqual(outcome.failures, [])
  t.deepEqual(outcome.lost, [])
  t.regex(await kubectl('tavola status'), /^Healthy.*etcd 1/s)
  t.is(await field('statefulset/tavola-etcd', '.metadata.generation'), '1')
  t.notRegex(await tavola.kubectl('get configmaps'), /etcd-join/)
})

for (const [store, loss] of [
  ['nats', /logs of \d+ partitions are lost/],
  ['etcd', /metadata/],
] as const)
  test.serial(`kubectl tavola recover brings back every item after the loss of all volumes of ${store}`, async t => {
    const items = await application.run(SCAN)
    await tavola.kubectl(`scale statefulset/tavola-${store} --replicas 0`)
    await tavola.kubectl(`delete pvc --selector app.kubernetes.io/component=${store} --timeout=5m`)
    await tavola.kubectl(`scale statefulset/tavola-${store} --replicas 3`)
    await tavola.kubectl(`wait statefulset/tavola-${store} --for=jsonpath={.status.readyReplicas}=3 --timeout=5m`)
    // The processes need a moment to find the new pods, and the command says so.
    const plan = () => kubectl('tavola recover').catch(String)
    t.log(await waitFor('there is a plan', plan, text => loss.test(text) && text.includes('--yes'), SLOWLY))
    t.regex(await kubectl('tavola recover --yes'), /The recovery is complete/)
    await tavola.untilHealthy()
    t.is(await application.run(SCAN), items)
    t.is(await application.run(FIRST_ITEM), 'first\nUnrecognizedClientException\n')
  })
