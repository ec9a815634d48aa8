/** Two teams lose etcd, NATS and the whole cluster. Run it with `npm run suite -- chart-disasters`. */
import { randomBytes } from 'node:crypto'
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { waitFor } from '../../scripts/harness/wait.ts'
import { s3BinaryHere } from '../../scripts/s3-server.ts'
import { ALLOW_ALL, Installation, KEYS, NAMESPACE, RELEASE, SERVICE, SMALL } from '../chart/installation.ts'
import { runPlugin } from '../chart/plugin.ts'
import { startKubernetes } from '../kubernetes/kubernetes.ts'

const TEAMS = ['red', 'blue']
const STORE = ['store=s3://backups/tavola', 's3Endpoint=http://s3:7070', 's3Region=us-east-1', 'existingSecret=s3']
const VALUES = [...SMALL, ...STORE.map(value => `backups.${value}`), 'encryption.existingSecret=own-key']
const SERVE = 'mkdir -p /data/backups && exec /s3 --access test --secret secret --quiet posix --nometa /data'
const TableName = 'orders'

let tavola: Installation
const written: string[] = []
const kubectl = async (line: string, ...more: string[]) =>
  (await tavola.kubernetes.kubectl([...line.split(' '), ...more])).stdout
const signIn = async (team: string) => new DynamoDB(await tavola.clientConfig(await tavola.key('app', team)))
const secrets = () => Promise.all(TEAMS.map(team => tavola.secret('app', team)))
const recover = async (...args: string[]) => (await runPlugin(tavola, 'recover', ...args)).stdout

async function applyManifests(): Promise<void> {
  for (const team of TEAMS) {
    await tavola.apply('AccessKey', `${team}/app`, { policy: ALLOW_ALL })
    await tavola.apply('Table', `${team}/orders`, {
      ...KEYS,
      continuousBackups: { pointInTimeRecoveryEnabled: true },
    })
  }
}

async function everyTable(reason?: string): Promise<string[]> {
  const fields = reason ? { type: 'Stalled', reason } : {}
  const conditions = await Promise.all(TEAMS.map(team => tavola.condition('Table', `${team}/orders`, fields)))
  return conditions.map(({ message }) => message)
}

async function loseVolumes(component: string): Promise<void> {
  const selector = `app.kubernetes.io/component=${component}`
  const scale = (count: number) =>
    kubectl(`scale statefulset ${SERVICE}-${component} -n ${NAMESPACE} --replicas=${count}`)
  await scale(0)
  await waitFor(`${component} has stopped`, async () => !(await tavola.kubernetes.pods(NAMESPACE, selector)).length)
  await kubectl(`delete pvc -n ${NAMESPACE} -l ${selector}`)
  await scale(3)
  await tavola.kubernetes.ready(NAMESPACE, selector, 3)
}

/** Each team can write, has exactly its own items, and is refused the table of the other. */
async function checkTeams(t: ExecutionContext, step: string): Promise<void> {
  await everyTable()
  written.push(step)
  for (const [index, team] of TEAMS.entries()) {
    await tavola.condition('AccessKey', `${team}/app`)
    const db = await signIn(team)
    // The conditions may still be those from before the disaster.
    const put = () => db.putItem({ TableName, Item: { id: { S: `${team} ${step}` } } })
    await waitFor(`${team} can write`, () => put().catch(() => undefined))
    const { Items = [] } = await db.scan({ TableName, ConsistentRead: true })
    t.deepEqual(Items.map(({ id }) => id!.S).sort(), written.map(each => `${team} ${each}`).sort())
    const { AWS_ACCOUNT_ID } = await tavola.secret('app', TEAMS[1 - index]!)
    const foreign = `arn:aws:dynamodb:us-east-1:${AWS_ACCOUNT_ID}:table/orders`
    await t.throwsAsync(db.scan({ TableName: foreign }), { name: 'AccessDeniedException' })
  }
}

/** During a disaster a read may fail, but it never returns the items of another team. */
async function checkNoLeak(t: ExecutionContext): Promise<void> {
  for (const team of TEAMS) {
    const db = new DynamoDB({ ...(await tavola.clientConfig(await tavola.key('app', team))), maxAttempts: 1 })
    const { Items = [] } = await db.scan({ TableName }).catch(() => ({ Items: [] }))
    t.true(Items.every(({ id }) => id!.S!.startsWith(team)))
  }
}

test.before(async t => {
  const images = { s3: { entrypoint: ['/s3'], files: { '/s3': s3BinaryHere() }, tools: true } }
  tavola = new Installation(await startKubernetes({ images }))
  for (const name of [NAMESPACE, ...TEAMS]) await kubectl(`create namespace ${name}`)
  const keys = '--from-literal=AWS_ACCESS_KEY_ID=test --from-literal=AWS_SECRET_ACCESS_KEY=secret'
  await kubectl(`create secret generic s3 -n ${NAMESPACE} ${keys}`)
  await kubectl(`create service clusterip s3 -n ${NAMESPACE} --tcp=7070`)
  await kubectl(
    `create secret generic own-key -n ${NAMESPACE} --from-literal=key=${randomBytes(32).toString('base64')}`,
  )
  await tavola.helm(VALUES)
  await kubectl(`run s3 -n ${NAMESPACE} --image=s3 --restart=Never -l app=s3 --command -- sh -c`, SERVE)
  await tavola.rolledOut()
  await applyManifests()
  await checkTeams(t, 'first')
})

test.after.always(() => tavola?.kubernetes.stop())

test.serial('etcd loses its volumes', async t => {
  const before = await secrets()
  await loseVolumes('etcd')
  for (const message of await everyTable('MetadataLost')) t.regex(message, /tavola recover/)
  await checkNoLeak(t)
  t.regex(await recover('--yes'), /The metadata is restored.*The recovery is complete/s)
  await checkTeams(t, 'after etcd')
  t.deepEqual(await secrets(), before)
})

test.serial('NATS loses its volumes', async t => {
  await loseVolumes('nats')
  for (const message of await everyTable('LogLost')) t.regex(message, /tavola recover/)
  await checkNoLeak(t)
  t.regex(await recover('--yes'), /partitions are lost.*The recovery is complete/s)
  await checkTeams(t, 'after NATS')
})

test.serial('everything is lost except the backup store and the key', async t => {
  const writtenAt = Date.now()
  for (const team of TEAMS) {
    const db = await signIn(team)
    await waitFor(`the archive of ${team} has the last write`, async () => {
      const { ContinuousBackupsDescription: backups } = await db.describeContinuousBackups({ TableName })
      return Number(backups?.PointInTimeRecoveryDescription?.LatestRestorableDateTime) > writtenAt
    })
  }
  // The writes of the last 30 seconds may be lost.
  await waitFor('the writes are old enough', () => Date.now() > writtenAt + 30_000)
  await tavola.kubernetes.helm(['uninstall', RELEASE, '--namespace', NAMESPACE, '--no-hooks'])
  await kubectl(`delete statefulset,pvc -n ${NAMESPACE} --all --timeout=240s`)
  await kubectl(`delete configmap tavola-installation -n ${NAMESPACE} --ignore-not-found`)
  for (const team of TEAMS) {
    for (const resource of ['table/orders', 'accesskey/app'])
      await kubectl(`patch ${resource} -n ${team} --type=merge -p`, '{"metadata":{"finalizers":null}}')
    await kubectl(`delete table/orders accesskey/app secret/app -n ${team} --ignore-not-found`)
  }

  await tavola.helm(VALUES)
  await applyManifests()
  for (const message of await everyTable('RecoveryPending')) t.regex(message, /tavola recover/)
  for (const team of TEAMS) {
    await tavola.condition('AccessKey', `${team}/app`)
    t.deepEqual((await (await signIn(team)).listTables()).TableNames, [])
  }
  await tavola.rolledOut()
  t.regex(await recover('--yes'), /its archive.*The recovery is complete/s)
  await checkTeams(t, 'after everything')
})
