/** Tests that accidents neither widen access nor delete data. Run it with `npm run suite -- long-chart`. */
import { randomBytes } from 'node:crypto'
import { cp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { ALLOW_ALL, Installation, KEYS, NAMESPACE, RELEASE, SERVICE, SMALL } from '../../chart/installation.ts'
import { runPlugin } from '../../chart/plugin.ts'
import { startKubernetes } from '../../kubernetes/kubernetes.ts'

const TEAMS = ['red', 'blue']
const VALUES = [
  ...SMALL,
  'encryption.existingSecret=own-key',
  'extraEnv[0].name=TAVOLA_BACKUP_STORE,extraEnv[0].value=file:///tmp/backups',
]
const ETCD = 'app.kubernetes.io/component=etcd'
const LOST = { type: 'Stalled', reason: 'MetadataLost' }
const TableName = 'orders'
const Key = { id: { S: 'one' } }

let tavola: Installation
const kubectl = async (line: string) => (await tavola.kubernetes.kubectl(line.split(' '))).stdout
const signIn = async (team: string) => new DynamoDB(await tavola.clientConfig(await tavola.key('app', team)))
const secrets = () => Promise.all(TEAMS.map(team => tavola.secret('app', team)))
const installationId = () =>
  kubectl(`get configmap tavola-installation -n ${NAMESPACE} --ignore-not-found -o jsonpath={.data.id}`)

async function createTeam(team: string, { inherits = false } = {}): Promise<void> {
  await kubectl(`create namespace ${team}`)
  if (inherits) await runPlugin(tavola, 'hand-over', team)
  await tavola.apply('AccessKey', `${team}/app`, { policy: ALLOW_ALL })
  await tavola.apply('Table', `${team}/orders`, KEYS)
  await tavola.condition('AccessKey', `${team}/app`)
  await tavola.condition('Table', `${team}/orders`)
}

async function backupNames(team: string): Promise<string[]> {
  const { BackupSummaries = [] } = await (await signIn(team)).listBackups()
  return BackupSummaries.map(({ BackupName }) => BackupName!).sort()
}

/** Stops etcd, lets `change` work on the folders of its volumes, and starts it again. */
async function withEtcdStopped(change: (folders: string[]) => Promise<unknown>): Promise<void> {
  const { kubernetes } = tavola
  await kubectl(`scale statefulset ${SERVICE}-etcd -n ${NAMESPACE} --replicas=0`)
  await waitFor('etcd has stopped', async () => (await kubernetes.pods(NAMESPACE, ETCD)).length === 0)
  const uids = await kubectl(`get pvc -n ${NAMESPACE} -l ${ETCD} -o jsonpath={.items[*].metadata.uid}`)
  await change(uids.split(' ').map(uid => join(kubernetes.folder, 'disks', uid)))
  await kubectl(`scale statefulset ${SERVICE}-etcd -n ${NAMESPACE} --replicas=3`)
  await kubernetes.ready(NAMESPACE, ETCD, 3)
}

test.before(async () => {
  tavola = new Installation(await startKubernetes())
  await kubectl(`create namespace ${NAMESPACE}`)
  await kubectl(
    `create secret generic own-key -n ${NAMESPACE} --from-literal=key=${randomBytes(32).toString('base64')}`,
  )
  await tavola.helm(VALUES)
  await tavola.rolledOut()
  await Promise.all(TEAMS.map(team => createTeam(team)))
  for (const team of TEAMS) await (await signIn(team)).putItem({ TableName, Item: { ...Key, team: { S: team } } })
})

test.after.always(() => tavola?.kubernetes.stop())

test.serial('backups survive the deletion of their namespace and of their definition', async t => {
  const schedule = { table: 'orders', schedule: '* * * * *', retention: { count: 10 } }
  await tavola.apply('ScheduledBackup', 'red/often', schedule)
  for (const id of ['blue/kept', 'blue/unwanted']) {
    await tavola.apply('Backup', id, { table: 'orders', deletionPolicy: 'Delete' })
    await tavola.condition('Backup', id)
  }
  await kubectl('delete backup unwanted -n blue --timeout=120s')
  const scheduled = await waitFor(
    'one is due',
    async () => (await tavola.status('ScheduledBackup', 'red/often')).lastBackup,
  )
  await tavola.condition('Backup', `red/${scheduled}`)
  await kubectl('delete namespace red --timeout=240s')
  await createTeam('red', { inherits: true })
  t.true((await backupNames('red')).includes(`${scheduled}`))
  await kubectl('delete crd backups.tavola.dev --timeout=240s')
  t.deepEqual(await backupNames('blue'), ['kept'])
  await tavola.helm(VALUES)
})

test.serial('with an empty etcd nothing changes, also after restarts, until its volumes are back', async t => {
  const { kubernetes } = tavola
  const saved = (member: number) => join(kubernetes.folder, `saved-etcd-${member}`)
  const before = await secrets()
  await withEtcdStopped(async folders => {
    for (const [member, folder] of folders.entries()) await cp(folder, saved(member), { recursive: true })
    await kubectl(`delete pvc -n ${NAMESPACE} -l ${ETCD}`)
  })
  for (const team of TEAMS) {
    t.regex((await tavola.condition('Table', `${team}/orders`, LOST)).message, /Restore etcd/)
    await tavola.condition('AccessKey', `${team}/app`, LOST)
  }

  await kubectl(`delete pod -n ${NAMESPACE} -l app.kubernetes.io/component=server`)
  await kubectl(`delete pod -n ${NAMESPACE} -l app.kubernetes.io/component=operator`)
  await tavola.apply('AccessKey', 'blue/late', { policy: ALLOW_ALL })
  await tavola.condition('AccessKey', 'blue/late', LOST)
  t.is(await kubectl('get secret late -n blue --ignore-not-found'), '')
  t.deepEqual(await secrets(), before)
  const authorization = `Bearer ${(await tavola.secret(`${SERVICE}-metrics`)).token}`
  const [operator] = await kubernetes.pods(NAMESPACE, 'app.kubernetes.io/component=operator')
  const url = await kubernetes.reach(`${operator!.status!.podIP}:9090`)
  t.regex((await tavola.get(`${url}/metrics`, { authorization })).body, /^tavola_metadata_lost 1$/m)
  const [server] = await kubernetes.pods(NAMESPACE, 'app.kubernetes.io/component=server')
  await waitFor('the new server refuses etcd', async () =>
    /does not hold the metadata/.test(await kubernetes.logs(server!)),
  )

  await withEtcdStopped(async folders => {
    for (const [member, folder] of folders.entries()) {
      await rm(join(folder, 'etcd'), { recursive: true })
      await cp(saved(member), folder, { recursive: true })
    }
  })
  await tavola.rolledOut()
  await tavola.condition('AccessKey', 'blue/late')
  for (const team of TEAMS) {
    await tavola.condition('Table', `${team}/orders`)
    const db = await signIn(team)
    t.is((await db.getItem({ TableName, Key, ConsistentRead: true })).Item?.team?.S, team)
    await db.putItem({ TableName, Item: { id: { S: team } } })
  }
  t.is((await (await signIn('blue')).getItem({ TableName, Key: { id: { S: 'red' } } })).Item, undefined)
  t.deepEqual(await secrets(), before)
})

test.serial('the ID outlives an uninstall, and a new installation on new volumes gets its own', async t => {
  const old = await installationId()
  await tavola.kubernetes.helm(['uninstall', RELEASE, '--namespace', NAMESPACE, '--no-hooks'])
  t.is(await installationId(), old)
  await kubectl(`delete statefulset,pvc -n ${NAMESPACE} --all --timeout=240s`)
  await waitFor('the ID is gone', async () => (await installationId()) === '')
  await tavola.helm(VALUES)
  await tavola.rolledOut()
  await createTeam('green')
  t.not(await waitFor('there is an ID', installationId), old)
  await tavola.condition('Table', 'red/orders', { type: 'Stalled', reason: 'TableUnknown' })
  t.is(new Set((await secrets()).map(({ AWS_ACCOUNT_ID }) => AWS_ACCOUNT_ID)).size, TEAMS.length)
})
