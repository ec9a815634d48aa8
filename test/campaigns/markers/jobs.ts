/** Moves marked items through backups, restores, exports, imports and bulk puts. */
import assert from 'node:assert/strict'
import { createDecipheriv, createHmac } from 'node:crypto'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { gunzipSync } from 'node:zlib'
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import { untilSuccess } from '../../../scripts/harness/wait.ts'
import { filesIn } from '../../encryption/helpers.ts'
import { checkItems, type Item, type MarkedTable } from './tables.ts'

export const S3Bucket = 'bucket'

/** `bucket` is the bucket's folder. */
export type Transfers = { db: DynamoDB; bucket: string; outputKey: string }

export async function checkBackup(db: DynamoDB, table: MarkedTable): Promise<void> {
  const { BackupDetails } = await untilSuccess(() => db.createBackup({ TableName: table.name, BackupName: 'backup' }))
  const TargetTableName = `${table.name}-restored`
  await untilSuccess(() => db.restoreTableFromBackup({ BackupArn: BackupDetails!.BackupArn, TargetTableName }))
  await checkCopy(db, TargetTableName, table.items)
}

export async function checkRecovery(db: DynamoDB, table: MarkedTable): Promise<void> {
  const recovery = { SourceTableName: table.name, TargetTableName: 'recovered', RestoreDateTime: new Date() }
  await untilSuccess(() => db.restoreTableToPointInTime(recovery))
  await checkCopy(db, 'recovered', table.items)
}

/** The export is encrypted with the output key, and stays in the bucket. */
export async function checkExportAndImport({ db, bucket, outputKey }: Transfers, table: MarkedTable): Promise<void> {
  const TableArn = `arn:aws:dynamodb:us-east-1:123456789012:table/${table.name}`
  const started = await untilSuccess(() => db.exportTableToPointInTime({ TableArn, S3Bucket, S3SseAlgorithm: 'KMS' }))
  const { ExportArn } = started.ExportDescription!
  const manifest = await untilSuccess(
    async () => (await db.describeExport({ ExportArn })).ExportDescription!.ExportManifest,
  )
  const S3KeyPrefix = manifest.replace('manifest-summary.json', 'data/')
  let lines = 0
  for (const file of await filesIn(`${bucket}/${S3KeyPrefix}`)) {
    const text = String(gunzipSync(decrypt(Buffer.from(outputKey, 'base64'), await readFile(file), 'export')))
    lines += text.split('\n').length - 1
  }
  assert.equal(lines, table.items.length)
  await db.importTable({
    S3BucketSource: { S3Bucket, S3KeyPrefix },
    InputFormat: 'DYNAMODB_JSON',
    InputCompressionType: 'GZIP',
    TableCreationParameters: { ...table.definition, TableName: 'imported' },
  })
  await checkCopy(db, 'imported', table.items)
}

/** Imports new items for the table into another one. */
export async function checkImport({ db, bucket }: Transfers, table: MarkedTable): Promise<void> {
  const [TableName, items] = [`${table.name}-imported`, [table.newItem(), table.newItem()]]
  const records = items.map(Item => ({ Item }))
  await withInput(bucket, TableName, records, async S3KeyPrefix => {
    await db.importTable({
      S3BucketSource: { S3Bucket, S3KeyPrefix },
      InputFormat: 'DYNAMODB_JSON',
      TableCreationParameters: { ...table.definition, TableName },
    })
    await checkCopy(db, TableName, items)
  })
}

/** One record fails its condition, so the encrypted output has its item and the stored one. */
export async function checkBulkPut({ db, bucket }: Transfers, table: MarkedTable): Promise<void> {
  const added = table.newItem()
  const records = [{ Item: added }, { Item: table.items[0]!, ConditionExpression: 'attribute_not_exists(pk)' }]
  await withInput(bucket, table.name, records, async S3KeyPrefix => {
    const { BulkOperationDescription } = await db.startBulkPutItems({
      TableName: table.name,
      InputS3Configuration: { S3Bucket, S3KeyPrefix, InputFormat: 'DYNAMODB_JSON' },
      OutputS3Configuration: { S3Bucket, S3SseAlgorithm: 'KMS', OutputType: ['ERROR', 'CONDITION_CHECK_FAILURE'] },
    })
    const { BulkOperationArn } = BulkOperationDescription!
    await untilSuccess(
      async () => (await db.describeBulkOperation({ BulkOperationArn })).BulkOperationDescription!.EndTime,
    )
  })
  assert.ok(
    (await filesIn(`${bucket}/AWSDynamoDB/BulkOperation`)).some(path => path.includes('condition-check-failures')),
  )
  table.items.push(added)
  await table.check(db)
}

/** The input is in clear text, so it is deleted afterwards. */
async function withInput(
  bucket: string,
  name: string,
  records: { Item: Item }[],
  use: (prefix: string) => Promise<void>,
): Promise<void> {
  const onWire = (_: string, value: unknown) =>
    value instanceof Uint8Array ? Buffer.from(value).toString('base64') : value
  await mkdir(`${bucket}/${name}`)
  await writeFile(`${bucket}/${name}/items`, records.map(record => `${JSON.stringify(record, onWire)}\n`).join(''))
  await use(`${name}/`)
  await rm(`${bucket}/${name}`, { recursive: true })
}

async function checkCopy(db: DynamoDB, name: string, items: Item[]): Promise<void> {
  const indexed = items.filter(({ owner }) => owner)
  await checkItems(db, name, items)
  await checkItems(db, name, indexed, 'global')
}

/** This is the consumer's code from docs/reference/formats.md. */
function decrypt(key: Buffer, data: Buffer, context: string): Buffer {
  const aesKey = createHmac('sha256', key).update(data.subarray(5, 21)).digest()
  const decipher = createDecipheriv('aes-256-gcm', aesKey, data.subarray(13, 25), { authTagLength: 16 })
  decipher.setAAD(Buffer.from(context)).setAuthTag(data.subarray(-16))
  return Buffer.concat([decipher.update(data.subarray(25, -16)), decipher.final()])
}
