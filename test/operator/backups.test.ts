/** Tests Backups and all sources of restoreFrom. Run it with `npm run suite -- operator`. */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import type { KubeObject } from '../../operator/kube/objects.ts'
import type { Backup, ScheduledBackup } from '../../operator/resources/backup.ts'
import type { Table } from '../../operator/resources/table.ts'
import { waitFor } from '../../scripts/harness/wait.ts'
import { clientOf } from '../helpers/clients.ts'
import { type Kubernetes, startKubernetes } from '../kubernetes/kubernetes.ts'
import { type Installation, install, NAMESPACE } from './installation.ts'
import { type RunningOperator, runOperator } from './running.ts'

const SHOP = 'shop'
const BUCKET = 'exports'
const PATIENCE_MS = 300_000

const KEYS = {
  attributeDefinitions: [{ attributeName: 'id', attributeType: 'S' }],
  keySchema: [{ attributeName: 'id', keyType: 'HASH' }],
}
const PLACE = { storage: { pool: 'small', size: '1Gi' }, deletionPolicy: 'Delete' }

let kubernetes: Kubernetes
let installation: Installation
let operator: RunningOperator
let db: DynamoDB
/** The ARN of the first backup. */
let arn: string
let written = 0

test.before(async t => {
  t.timeout(PATIENCE_MS)
  kubernetes = await startKubernetes()
  installation = await install(kubernetes)
  operator = await runOperator(kubernetes, installation)
  db = clientOf(installation.api, { maxAttempts: 8 })
  await kubernetes.kubectl(['create', 'namespace', SHOP])
  const recovery = { continuousBackups: { pointInTimeRecoveryEnabled: true }, tableName: 'Orders' }
  await apply('Table', 'orders', { ...KEYS, ...PLACE, ...recovery, tags: [{ key: 'team', value: 'shop' }] })
  await ready('orders')
  await write(10)
})

test.after.always(async () => {
  db?.destroy()
  await operator?.close()
  await kubernetes?.stop()
})

const apply = (kind: string, name: string, spec: object) =>
  kubernetes.kubectl(
    ['apply', '-f', '-'],
    JSON.stringify({ apiVersion: 'tavola.dev/v1alpha1', kind, metadata: { name, namespace: SHOP }, spec }),
  )
const get = <T extends KubeObject>(plural: string, name: string) =>
  kubernetes.client.get<T>(`/apis/tavola.dev/v1alpha1/namespaces/${SHOP}/${plural}/${name}`)
const remove = (kind: string, name: string) => kubernetes.kubectl(['delete', kind, name, '-n', SHOP, '--timeout=300s'])

const reason = ({ status }: Table | Backup) => status?.conditions?.find(({ type }) => type === 'Ready')?.reason
const ready = (name: string) =>
  waitFor(
    `${name} ready`,
    () => get<Table>('tables', name),
    table => reason(table) === 'AsWished' && table.status!.observedGeneration === table.metadata.generation,
  )
const available = (name: string) =>
  waitFor(
    `${name} there`,
    () => get<Backup>('backups', name),
    ({ status }) => status?.backupStatus === 'AVAILABLE',
  )

async function write(count: number): Promise<void> {
  for (let i = 0; i < count; i++)
    await db.putItem({ TableName: 'Orders', Item: { id: { S: String(written++) }, n: { N: String(i) } } })
}

async function count(TableName: string): Promise<number> {
  return (await db.scan({ TableName, ConsistentRead: true, Select: 'COUNT' })).Count!
}

test.serial('a Backup is created once and restores the items of its time', async t => {
  t.timeout(PATIENCE_MS)
  await apply('Backup', 'first', { table: 'orders' })
  const { status } = await available('first')
  arn = status!.backupArn!
  await write(10)
  await apply('Table', 'copy', { ...PLACE, restoreFrom: { backup: { name: 'first' } } })
  const copy = await ready('copy')
  t.like(copy.status, { tableStatus: 'ACTIVE', partitions: 1 })
  t.is(await count('copy'), 10)
  const { BackupSummaries = [] } = await db.listBackups({ TableName: 'Orders' })
  t.is(BackupSummaries.length, 1)
})

test.serial('a Table is restored to a given or the latest point in time', async t => {
  t.timeout(PATIENCE_MS)
  const then = Math.ceil(Date.now() / 1000) + 1
  const latest = async () =>
    (await db.describeContinuousBackups({ TableName: 'Orders' })).ContinuousBackupsDescription!
      .PointInTimeRecoveryDescription!.LatestRestorableDateTime
  await waitFor('archived', latest, time => time !== undefined && time.getTime() >= then * 1000)
  const expected = written
  await write(5)
  const time = new Date(then * 1000).toISOString()
  await apply('Table', 'then', { ...PLACE, restoreFrom: { pointInTime: { tableName: 'Orders', time } } })
  await ready('then')
  t.is(await count('then'), expected)
  await apply('Table', 'last', { ...PLACE, restoreFrom: { pointInTime: { tableName: 'Orders' } } })
  await ready('last')
  t.true((await count('last')) >= expected)
})

test.serial('a Table from an export has what was exported', async t => {
  t.timeout(PATIENCE_MS)
  const [server] = await kubernetes.pods(NAMESPACE, 'app.kubernetes.io/component=server')
  // Folders are this server's buckets.
  const data = join(kubernetes.folder, 'pods', server!.metadata.uid, 'volumes/data')
  await mkdir(join(data, 'buckets', BUCKET), { recursive: true })
  const expected = written
  const { TableArn } = (await db.describeTable({ TableName: 'Orders' })).Table!
  const { ExportDescription } = await db.exportTableToPointInTime({ TableArn, S3Bucket: BUCKET })
  const { ExportArn } = ExportDescription!
  const described = () => db.describeExport({ ExportArn })
  const done = await waitFor(
    'exported',
    described,
    ({ ExportDescription }) => ExportDescription!.ExportStatus !== 'IN_PROGRESS',
  )
  t.is(done.ExportDescription!.ExportStatus, 'COMPLETED')
  const prefix = `AWSDynamoDB/${ExportArn!.split('/').at(-1)}/data/`
  await apply('Table', 'imported', { ...KEYS, ...PLACE, restoreFrom: { export: { bucket: BUCKET, prefix } } })
  await ready('imported')
  t.is(await count('imported'), expected)
})

test.serial('a ScheduledBackup creates Backups when due and applies its retention', async t => {
  t.timeout(PATIENCE_MS)
  const schedule = (schedule: string) =>
    apply('ScheduledBackup', 'often', { table: 'orders', schedule, retention: { count: 1 } })
  const look = () => get<ScheduledBackup>('scheduledbackups', 'often')
  await schedule('@yearly')
  await waitFor('scheduled', look, ({ status }) => status?.nextScheduleTime !== undefined)
  // A missed time is made up at once, so the test waits for only one full minute to begin.
  const missed = JSON.stringify({ status: { lastScheduleTime: '2000-01-01T00:00:00Z' } })
  await kubernetes.kubectl([
    'patch',
    'scheduledbackup',
    'often',
    '-n',
    SHOP,
    '--subresource=status',
    '--type=merge',
    '-p',
    missed,
  ])
  const { status } = await waitFor('begun', look, ({ status }) => status?.lastBackup !== undefined)
  const former = status!.lastBackup!
  await available(former)
  await schedule('* * * * *')
  const changedAt = Date.now()
  const due = await waitFor('gone on', look, ({ status }) => Date.parse(status!.lastScheduleTime!) > changedAt)
  await available(due.status!.lastBackup!)
  const names = async () => (await kubernetes.kubectl(['get', 'backups', '-n', SHOP, '-o', 'name'])).stdout
  await waitFor('only the last one kept', names, text => !text.includes(former))
  const summaries = async () => (await db.listBackups({ TableName: 'Orders' })).BackupSummaries!
  await waitFor('deleted for good', summaries, all => !all.some(({ BackupName }) => BackupName === former))
  t.true(
    (await summaries()).some(({ BackupArn }) => BackupArn === arn),
    'one that was not the schedule’s stays',
  )
  await remove('scheduledbackup', 'often')
})

test.serial('a backup can be restored after its resource and table are deleted', async t => {
  t.timeout(PATIENCE_MS)
  await remove('backup', 'first')
  await remove('table', 'orders')
  const { TableNames } = await db.listTables({})
  t.false(TableNames!.includes('Orders'))
  await apply('Table', 'orders', { ...PLACE, tableName: 'Orders', restoreFrom: { backup: { arn } } })
  await ready('orders')
  t.is(await count('Orders'), 10)
})

test.serial('a missing dependency is reported until it exists', async t => {
  t.timeout(PATIENCE_MS)
  await apply('Table', 'early', { ...PLACE, restoreFrom: { backup: { name: 'late' } } })
  const why = (wanted: string) => (seen: Table | Backup) => reason(seen) === wanted
  await waitFor('waiting', () => get<Table>('tables', 'early'), why('WaitingForBackup'))
  await apply('Backup', 'late', { table: 'nowhere' })
  await waitFor('without a table', () => get<Backup>('backups', 'late'), why('NoTable'))
  await remove('backup', 'late')
  await apply('Backup', 'late', { table: 'orders', deletionPolicy: 'Delete' })
  await ready('early')
  t.is(await count('early'), 10)
  const wrong = 'arn:aws:dynamodb:us-east-1:123456789012:table/Orders/backup/01234567890123-01234567'
  await apply('Table', 'wrong', { ...PLACE, restoreFrom: { backup: { arn: wrong } } })
  const refused = await waitFor('refused', () => get<Table>('tables', 'wrong'), why('CreateFailed'))
  t.regex(refused.status!.conditions!.find(({ type }) => type === 'Ready')!.message, /Backup not found/)
  await remove('table', 'wrong')
})
