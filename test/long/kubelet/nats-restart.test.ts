/** Fills the volume of an added NATS server on real kubelets. Run it with `npm run suite -- nats-restart`. */
import test from 'ava'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { Application } from '../../kubelet/application.ts'
import { Installation, SLOWLY } from '../../kubelet/installation.ts'
import { commandsOf, imageOf, Terminal } from '../../kubelet/terminal.ts'

const IMAGE = imageOf('README.md')
const SERVER = 'tavola-nats-set2-0'
const SOON = { ...SLOWLY, limitMs: 120_000 }
/** With the default requests, a second set does not fit on nodes with two cores. */
const VALUES = 'nats.serversPerZone=2,nats.resources.requests.cpu=200m,server.resources.requests.cpu=200m'

/** Every node has this path, so the scheduler can still choose the server's zone. */
const SMALL_VOLUME = `
apiVersion: v1
kind: PersistentVolume
metadata: { name: small }
spec:
  claimRef: { namespace: tavola, name: data-${SERVER} }
  capacity: { storage: 20Gi }
  accessModes: [ReadWriteOnce]
  storageClassName: local
  local: { path: /var/lib/small-disk }
  nodeAffinity:
    required:
      nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: Exists }] }]`

let terminal: Terminal
let tavola: Installation
let application: Application

const inServer = (line: string) => tavola.kubectl(`exec ${SERVER} --container nats -- ${line}`)

test.before(async () => {
  terminal = await Terminal.open({ nodes: 3, image: IMAGE })
  tavola = new Installation(terminal)
  application = new Application(terminal)
  await tavola.kubectl('create --filename -', SMALL_VOLUME)
  const install = commandsOf('README.md', 'helm install').replace(/^docker .*\n/m, '')
  await terminal.run(`${install.trim()} --set ${VALUES}`)
  await tavola.untilHealthy()
  await application.createTeam()
  // New logs go to the added set only when the storage nodes have found it.
  const hasLogs = async () => {
    await terminal.run(`kubectl delete tables.tavola.dev --all --namespace ${application.team} --timeout=1m`)
    await application.createTable(3, { partitions: 16, deletionPolicy: 'Delete' })
    return (await inServer("wget -q -O - 'http://127.0.0.1:8222/jsz?streams=true'")).includes('-log-r3s2-')
  }
  await waitFor('the server stores logs of the table', hasLogs, Boolean, SOON)
  await application.start(IMAGE)
})

test.after.always(() => terminal?.close())

test('the kubelet restarts a server whose JetStream stopped on a full volume, and no write is lost', async t => {
  t.deepEqual(await terminal.restarts(), [])
  const outcome = await application.underWorkload(async () => {
    await t.throwsAsync(inServer('dd if=/dev/zero of=/data/filler bs=1M count=65'), { message: /No space left/ })
    const problems = async () => JSON.stringify((await tavola.status()).problems)
    const isReported = (text: string) => text.includes(`${SERVER} is running with JetStream stopped`)
    await waitFor('the status names the server', problems, isReported, SOON)
    await inServer('rm /data/filler')
    const freedAt = Date.now()
    await tavola.untilHealthy()
    t.log(`Healthy ${Math.round((Date.now() - freedAt) / 1000)} s after the volume was freed`)
  })
  t.log(`${outcome.writes} writes, of which ${outcome.failures.length} failed`)
  t.deepEqual(outcome.lost, [])
  const events = await tavola.kubectl(`get events --field-selector involvedObject.name=${SERVER}`)
  t.regex(events, /Container nats failed liveness probe, will be restarted/)
  const restarted = (await terminal.restarts()).map(line => line.split(':')[0])
  t.deepEqual(restarted, [`${SERVER}/nats`])
})
