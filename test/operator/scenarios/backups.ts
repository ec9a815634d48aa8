/** Tests Backups and all sources of restoreFrom. */

import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import type { KubeObject } from '../../../operator/kube/objects.ts'
import type { Backup, ScheduledBackup } from '../../../operator/resources/backup.ts'
import type { Table } from '../../../operator/resources/table.ts'
import { waitFor } from '../../../scripts/harness/wait.ts'
import type { Cluster } from '../cluster.ts'
import { NAMESPACE } from '../installation.ts'

/** The pool `small` of this namespace also serves the tests of faults. */
const TEAM = 'default'
const BUCKET = 'exports'
const PATIENCE_MS = 300_000

const KEYS = {
  attributeDefinitions: [{ attributeName: 'id', attributeType: 'S' }],
  keySchema: [{ attributeName: 'id', keyType: 'HASH' }],
}
const PLACE = { storage: { pool: 'small', size: '1Gi' }, deletionPolicy: 'Delete' }

export function testBackups(cluster: Cluster): void {
  /** The ARN of the first backup. */
  let arn: string
  let written = 0

  const apply = (kind: string, name: string, spec: object) =>
    cluster.kubernetes.kubectl(
      ['apply', '-f', '-'],
      JSON.stringify({ apiVersion: 'tavola.dev/v1beta1', kind, metadata: { name, namespace: TEAM }, spec }),
    )
  const get = <T extends KubeObject>(plural: string, name: string) =>
    cluster.kubernetes.client.get<T>(`/apis/tavola.dev/v1beta1/namespaces/${TEAM}/${plural}/${name}`)
  const remove = (kind: string, name: string) =>
    cluster.kubernetes.kubectl(['delete', kind, name, '-n', TEAM, '--timeout=300s'])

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
      await cluster.db.putItem({ TableName: 'Invoices', Item: { id: { S: String(written++) }, n: { N: String(i) } } })
  }

  async function count(TableName: string): Promise<number> {
    return (await cluster.db.scan({ TableName, ConsistentRead: true, Select: 'COUNT' })).Count!
  }

  test.serial('a Backup is created once and restores the items of its time', async t => {
    t.timeout(PATIENCE_MS)
    await cluster.replaceOperator()
    const recovery = { continuousBackups: { pointInTimeRecoveryEnabled: true }, tableName: 'Invoices' }
    await apply('Table', 'invoices', { ...KEYS, ...PLACE, ...recovery, tags: [{ key: 'team', value: 'shop' }] })
    await ready('invoices')
    await write(10)
    await apply('Backup', 'first', { table: 'invoices' })
    const { status } = await available('first')
    arn = status!.backupArn!
    await write(10)
    await apply('Table', 'copy', { ...PLACE, restoreFrom: { backup: { name: 'first' } } })
    const copy = await ready('copy')
    t.like(copy.status, { tableStatus: 'ACTIVE', partitions: 1 })
    t.is(await count('copy'), 10)
    const { BackupSummaries = [] } = await cluster.db.listBackups({ TableName: 'Invoices' })
    t.is(BackupSummaries.length, 1)
  })

  const schedule = (schedule: string) =>
    apply('ScheduledBackup', 'often', { table: 'invoices', schedule, retention: { count: 1 } })
  const look = () => get<ScheduledBackup>('scheduledbackups', 'often')
  /** The first Backup of the schedule, and the time since which one is due every minute. */
  let former: string
  let changedAt: number

  test.serial('a ScheduledBackup makes up a missed time at once', async t => {
    t.timeout(PATIENCE_MS)
    await schedule('@yearly')
    await waitFor('scheduled', look, ({ status }) => status?.nextScheduleTime !== undefined)
    const missed = JSON.stringify({ status: { lastScheduleTime: '2000-01-01T00:00:00Z' } })
    await cluster.kubernetes.kubectl([
      'patch',
      'scheduledbackup',
      'often',
      '-n',
      TEAM,
      '--subresource=status',
      '--type=merge',
      '-p',
      missed,
    ])
    const { status } = await waitFor('begun', look, ({ status }) => status?.lastBackup !== undefined)
    former = status!.lastBackup!
    t.like(await available(former), { spec: { table: 'invoices' } })
    // The next tests run while the schedule waits for a full minute to begin.
    await schedule('* * * * *')
    changedAt = Date.now()
  })

  test.serial('a Table is restored to a given or the latest point in time', async t => {
    t.timeout(PATIENCE_MS)
    const then = Math.ceil(Date.now() / 1000) + 1
    const latest = async () =>
      (await cluster.db.describeContinuousBackups({ TableName: 'Invoices' })).ContinuousBackupsDescription!
        .PointInTimeRecoveryDescription!.LatestRestorableDateTime
    await waitFor('archived', latest, time => time !== undefined && time.getTime() >= then * 1000)
    const expected = written
    await write(5)
    const time = new Date(then * 1000).toISOString()
    await apply('Table', 'then', { ...PLACE, restoreFrom: { pointInTime: { tableName: 'Invoices', time } } })
    await ready('then')
    t.is(await count('then'), expected)
    await apply('Table', 'last', { ...PLACE, restoreFrom: { pointInTime: { tableName: 'Invoices' } } })
    await ready('last')
    t.true((await count('last')) >= expected)
  })

  test.serial('a Table from an export has what was exported', async t => {
    t.timeout(PATIENCE_MS)
    const [server] = await cluster.kubernetes.pods(NAMESPACE, 'app.kubernetes.io/component=server')
    // Folders are this server's buckets.
    const data = join(cluster.kubernetes.folder, 'pods', server!.metadata.uid, 'volumes/data')
    await mkdir(join(data, 'buckets', BUCKET), { recursive: true })
    const expected = written
    const { TableArn } = (await cluster.db.describeTable({ TableName: 'Invoices' })).Table!
    const { ExportDescription } = await cluster.db.exportTableToPointInTime({ TableArn, S3Bucket: BUCKET })
    const { ExportArn } = ExportDescription!
    const described = () => cluster.db.describeExport({ ExportArn })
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
    const due = await waitFor('gone on', look, ({ status }) => Date.parse(status!.lastScheduleTime!) > changedAt)
    await available(due.status!.lastBackup!)
    const names = async () => (await cluster.kubernetes.kubectl(['get', 'backups', '-n', TEAM, '-o', 'name'])).stdout
    await waitFor('only the last one kept', names, text => !text.includes(former))
    const summaries = async () => (await cluster.db.listBackups({ TableName: 'Invoices' })).BackupSummaries!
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
    await remove('table', 'invoices')
    const { TableNames } = await cluster.db.listTables({})
    t.false(TableNames!.includes('Invoices'))
    await apply('Table', 'invoices', { ...PLACE, tableName: 'Invoices', restoreFrom: { backup: { arn } } })
    await ready('invoices')
    t.is(await count('Invoices'), 10)
  })

  test.serial('a missing dependency is reported until it exists', async t => {
    t.timeout(PATIENCE_MS)
    await apply('Table', 'early', { ...PLACE, restoreFrom: { backup: { name: 'late' } } })
    const why = (wanted: string) => (seen: Table | Backup) => reason(seen) === wanted
    await waitFor('waiting', () => get<Table>('tables', 'early'), why('WaitingForBackup'))
    await apply('Backup', 'late', { table: 'nowhere' })
    await waitFor('without a table', () => get<Backup>('backups', 'late'), why('NoTable'))
    await remove('backup', 'late')
    await apply('Backup', 'late', { table: 'invoices', deletionPolicy: 'Delete' })
    await ready('early')
    t.is(await count('early'), 10)
    const wrong = 'arn:aws:dynamodb:us-east-1:123456789012:table/Invoices/backup/01234567890123-01234567'
    await apply('Table', 'wrong', { ...PLACE, restoreFrom: { backup: { arn: wrong } } })
    const refused = await waitFor('refused', () => get<Table>('tables', 'wrong'), why('CreateFailed'))
    t.regex(refused.status!.conditions!.find(({ type }) => type === 'Ready')!.message, /Backup not found/)
    await remove('table', 'wrong')
  })
}
