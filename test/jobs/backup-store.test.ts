/** Backups in other places than the data folder. */

import { once } from 'node:events'
import { mkdir, readdir, rm } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import { openObjects } from '../../server/main/adapters/objects.ts'
import { NO_STORE } from '../../server/ports/objects/objects.ts'
import { active, drop, fill, makeTable, type Plain, startOwnApi } from '../api/api.ts'
import { backedUp, itemsOf, protect } from '../api/backups.ts'
import type { TestNodeOptions } from '../helpers/node.ts'
import { startS3 } from '../helpers/s3.ts'
import { tempFolder } from '../helpers/temp.ts'

const ITEMS: Plain[] = Array.from({ length: 100 }, (_, i) => ({ pk: `p${i}`, n: i }))

const s3 = await startS3(['kept', 'my-exports'])

/** Backs a table up, deletes it, and restores it; then recovers it, and exports it if there is a bucket. */
async function everything(t: ExecutionContext, options: TestNodeOptions, S3Bucket?: string): Promise<void> {
  const { db, docs } = await startOwnApi(t, options)
  const TableName = await makeTable(db, { key: 'pk:S' })
  await fill(docs, TableName, ITEMS)
  const items = await itemsOf(docs, TableName)
  const BackupArn = await backedUp(db, TableName)
  await drop(db, TableName)
  await db.restoreTableFromBackup({ TargetTableName: TableName, BackupArn })
  await active(db, TableName)
  t.deepEqual(await itemsOf(docs, TableName), items)
  await protect(db, TableName)
  const source = { SourceTableName: TableName, UseLatestRestorableTime: true }
  await db.restoreTableToPointInTime({ ...source, TargetTableName: 'recovered' })
  await active(db, 'recovered')
  t.deepEqual(await itemsOf(docs, 'recovered'), items)
  if (S3Bucket === undefined) return
  const { Table } = await db.describeTable({ TableName })
  const { ExportDescription } = await db.exportTableToPointInTime({ TableArn: Table!.TableArn, S3Bucket })
  const { ExportArn } = ExportDescription!
  const status = async () => (await db.describeExport({ ExportArn })).ExportDescription!.ExportStatus
  await until(async () => (await status()) !== 'IN_PROGRESS')
  t.is(await status(), 'COMPLETED')
  await db.deleteBackup({ BackupArn })
}

test('in memory', t => everything(t, { inMemory: true }, 'any-bucket'))

test('in a folder of its own', async t => {
  const folder = await tempFolder(t)
  await everything(t, { backupStore: pathToFileURL(folder).href })
  t.true((await readdir(folder)).includes('archives'))
})

test('a new installation adopts the complete backups of a lost one', async t => {
  const folder = await tempFolder(t)
  const options = { inMemory: true, backupStore: pathToFileURL(folder).href }
  const lost = await startOwnApi(t, options)
  const TableName = await makeTable(lost.db, { key: 'pk:S' })
  await fill(lost.docs, TableName, ITEMS)
  const items = await itemsOf(lost.docs, TableName)
  await backedUp(lost.db, TableName)
  const rows = (await readdir(folder, { recursive: true })).find(name => name.includes('rows-'))!
  await rm(join(folder, rows))
  const BackupArn = await backedUp(lost.db, TableName)
  await lost.node.close()

  const { db, docs } = await startOwnApi(t, { ...options, adoptBackups: true })
  const listed = async () => (await db.listBackups({})).BackupSummaries!.map(summary => summary.BackupArn)
  await until(async () => (await listed()).includes(BackupArn))
  await db.restoreTableFromBackup({ TargetTableName: TableName, BackupArn })
  await active(db, TableName)
  t.deepEqual(await itemsOf(docs, TableName), items)
  t.deepEqual(await listed(), [BackupArn])
})

test('a stalled store does not block shutdown', async t => {
  process.env.AWS_ACCESS_KEY_ID ??= 'test'
  process.env.AWS_SECRET_ACCESS_KEY ??= 'test'
  const silent = createServer().listen(0, '127.0.0.1')
  t.teardown(() => silent.close())
  const asked = once(silent, 'connection')
  await once(silent, 'listening')
  const s3Endpoint = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`
  const { db, node } = await startOwnApi(t, { inMemory: true, backupStore: 's3://bucket', s3Endpoint })
  const TableName = await makeTable(db, { key: 'pk:S' })
  await db.createBackup({ TableName, BackupName: 'one' })
  const [socket] = await asked
  await node.close()
  socket.destroy()
  t.pass()
})

test('a server without a store refuses backups immediately', async t => {
  const { db } = await startOwnApi(t, { dataDir: await tempFolder(t), isDataDirImplicit: true })
  const TableName = await makeTable(db, { key: 'pk:S' })
  const refused = { name: 'ValidationException', message: /--backup-store/ }
  await t.throwsAsync(db.createBackup({ TableName, BackupName: 'one' }), refused)
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
  await t.throwsAsync(db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification }), refused)
  t.deepEqual((await db.listBackups({})).BackupSummaries, [])
})

test('an implicit data folder remains the store if it already holds backups', async t => {
  const options = { dataDir: await tempFolder(t), isDataDirImplicit: true, region: 'us-east-1' }
  t.is(openObjects(options).objects, NO_STORE)
  await mkdir(join(options.dataDir, 'backups'))
  await openObjects(options).objects.put('kept', Buffer.of(1))
  t.true((await readdir(join(options.dataDir, 'backups'))).includes('kept'))
})

test.after.always(s3.close)
const places = { backupStore: 's3://kept/some/prefix', buckets: 's3:', s3Endpoint: s3.endpoint }
test('in S3', t => everything(t, places, 'my-exports'))
