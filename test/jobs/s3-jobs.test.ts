/** Exports, imports and bulk puts with an S3 bucket that has an owner, demands SSE-KMS, and holds a folder object. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { gzipSync } from 'node:zlib'
import type { TableCreationParameters } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import { makeTable, startApi, tableRequest } from '../api/api.ts'
import { protect } from '../api/backups.ts'

// These settings keep the SDK from searching for credentials.
process.env.AWS_ACCESS_KEY_ID = process.env.AWS_SECRET_ACCESS_KEY = 'test'
process.env.AWS_EC2_METADATA_DISABLED = 'true'

const OWNER = '111122223333'
const STRANGER = { S3BucketOwner: '999999999999' }
const INPUT = new Map([
  ['in/', Buffer.of()],
  ['in/a.gz', gzipSync('{"Item":{"pk":{"S":"a"}}}\n')],
])
const written: string[] = []

const s3 = createServer((request, response) => {
  const { method, headers } = request.resume()
  const url = new URL(request.url!, 'http://s3')
  const key = url.pathname.slice('/bucket/'.length)
  const isEncrypted =
    headers['x-amz-server-side-encryption'] === 'aws:kms' &&
    headers['x-amz-server-side-encryption-aws-kms-key-id'] === 'key'
  if ((headers['x-amz-expected-bucket-owner'] ?? OWNER) !== OWNER || (method === 'PUT' && !isEncrypted))
    return void response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>')
  if (method === 'PUT') written.push(key)
  const prefix = url.searchParams.get('prefix')
  if (prefix === null) return void response.end(INPUT.get(key))
  const entries = [...INPUT]
    .filter(([name]) => name.startsWith(prefix))
    .map(([name, { length }]) => `<Contents><Key>${name}</Key><Size>${length}</Size></Contents>`)
  response.end(`<ListBucketResult>${entries.join('')}</ListBucketResult>`)
})
await once(s3.listen(0, '127.0.0.1'), 'listening')
const { db } = await startApi({ buckets: 's3:', s3Endpoint: `http://127.0.0.1:${(s3.address() as AddressInfo).port}` })
test.after.always(() => s3.close().closeAllConnections())

const SOURCE = { S3Bucket: 'bucket', S3KeyPrefix: 'in/' }
const FORMAT = { InputFormat: 'DYNAMODB_JSON', InputCompressionType: 'GZIP' } as const
const TARGET = { S3Bucket: 'bucket', S3SseAlgorithm: 'KMS', S3SseKmsKeyId: 'key' } as const

async function ended<Job extends { EndTime?: Date }>(describe: () => Promise<Job | undefined>): Promise<Job> {
  await until(async () => (await describe())?.EndTime !== undefined)
  return (await describe())!
}

test('an export asks for SSE-KMS with every object, and has the owner checked', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  await protect(db, TableName)
  const { TableArn } = (await db.describeTable({ TableName })).Table!
  const run = async (more: object) => {
    const { ExportArn } = (await db.exportTableToPointInTime({ TableArn, ...TARGET, ...more })).ExportDescription!
    return ended(async () => (await db.describeExport({ ExportArn })).ExportDescription)
  }
  t.like(await run({ S3BucketOwner: OWNER }), { ExportStatus: 'COMPLETED' })
  t.like(await run(STRANGER), { FailureCode: 'S3AccessDenied' })
})

test('an import skips the folder object, and has the owner checked', async t => {
  const run = async (more: object) => {
    const TableCreationParameters = tableRequest({ key: 'pk:S' }) as TableCreationParameters
    const started = await db.importTable({ S3BucketSource: { ...SOURCE, ...more }, ...FORMAT, TableCreationParameters })
    const { ImportArn } = started.ImportTableDescription!
    return ended(async () => (await db.describeImport({ ImportArn })).ImportTableDescription)
  }
  t.like(await run({}), { ImportStatus: 'COMPLETED', ImportedItemCount: 1 })
  t.like(await run(STRANGER), { FailureCode: 'S3AccessDenied' })
})

test('a bulk put asks for SSE-KMS with its manifest, and has both owners checked', async t => {
  const run = async (input: object, output: object) => {
    const started = await db.startBulkPutItems({
      TableName: await makeTable(db, { key: 'pk:S' }),
      InputS3Configuration: { ...SOURCE, ...FORMAT, ...input },
      OutputS3Configuration: { ...TARGET, S3KeyPrefix: 'bulk', OutputType: ['ERROR'], ...output },
    })
    const { BulkOperationArn } = started.BulkOperationDescription!
    return JSON.stringify(
      await ended(async () => (await db.describeBulkOperation({ BulkOperationArn })).BulkOperationDescription),
    )
  }
  t.notRegex(await run({}, {}), /S3AccessDenied/)
  t.regex(await run(STRANGER, {}), /S3AccessDenied/)
  t.regex(await run({}, STRANGER), /S3AccessDenied/)
  t.is(written.filter(key => key.startsWith('bulk/')).length, 1)
})
