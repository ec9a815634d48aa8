/** Runs in the application's pod. It loads the table `orders` as fast as Tavola allows. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { DynamoDB, paginateScan, type WriteRequest } from '@aws-sdk/client-dynamodb'
import { waitFor } from '../../scripts/harness/wait.ts'

const TableName = 'orders'
const LARGE_BYTES = 32 * 1024
const BATCH = 16
const PATIENCE = { limitMs: 1_200_000, pauseMs: 1000 }

if (!process.env.AWS_ENDPOINT_URL_DYNAMODB) throw new Error('The Secret of the AccessKey has no endpoint.')
const db = new DynamoDB({ requestHandler: { requestTimeout: 30_000, throwOnRequestTimeout: true } })

const inParallel = (count: number, work: (index: number) => Promise<void>) =>
  Promise.all(Array.from({ length: count }, (_, index) => work(index)))

/** Writes large items that cannot be compressed, and returns their number. */
export async function fill(mebibytes: number): Promise<number> {
  const total = (mebibytes * 2 ** 20) / LARGE_BYTES
  let next = 0
  await inParallel(8, async () => {
    while (next < total) {
      let requests: WriteRequest[] = Array.from({ length: BATCH }, () => ({
        PutRequest: { Item: { id: { S: `large-${next++}` }, data: { B: randomBytes(LARGE_BYTES) } } },
      }))
      while (requests.length > 0) {
        const { UnprocessedItems } = await db.batchWriteItem({ RequestItems: { [TableName]: requests } })
        requests = UnprocessedItems?.[TableName] ?? []
        if (requests.length > 0) await sleep(100)
      }
    }
  })
  return next
}

/** Writes small items from many clients, and returns their number. */
export async function flood(prefix: string, seconds: number): Promise<number> {
  const end = performance.now() + seconds * 1000
  let next = 0
  await inParallel(48, async () => {
    while (performance.now() < end) await db.putItem({ TableName, Item: { id: { S: `${prefix}-${next++}` } } })
  })
  return next
}

/** Reads all items, and returns their number. */
export async function count(): Promise<number> {
  const TotalSegments = 4
  let total = 0
  await inParallel(TotalSegments, async Segment => {
    const input = { TableName, ConsistentRead: true, ProjectionExpression: 'id', Segment, TotalSegments }
    for await (const { Count = 0 } of paginateScan({ client: db }, input)) total += Count
  })
  return total
}

/** Takes a backup, and returns its size in bytes. */
export async function backUp(): Promise<number> {
  const { BackupArn } = (await db.createBackup({ TableName, BackupName: 'large' })).BackupDetails!
  const describe = async () => (await db.describeBackup({ BackupArn })).BackupDescription!.BackupDetails!
  const details = await waitFor(
    'the backup is done',
    describe,
    ({ BackupStatus }) => BackupStatus !== 'CREATING',
    PATIENCE,
  )
  if (details.BackupStatus !== 'AVAILABLE') throw new Error(`The backup is ${details.BackupStatus}.`)
  return details.BackupSizeBytes!
}

/** Writes the records below `input/` in the bucket `files`. */
export async function bulkPut(): Promise<void> {
  const started = await db.startBulkPutItems({
    TableName,
    InputS3Configuration: { S3Bucket: 'files', S3KeyPrefix: 'input/', InputFormat: 'DYNAMODB_JSON' },
    OutputS3Configuration: { S3Bucket: 'files', S3KeyPrefix: 'output', OutputType: ['ERROR'] },
  })
  const { BulkOperationArn } = started.BulkOperationDescription!
  const describe = async () => JSON.stringify(await db.describeBulkOperation({ BulkOperationArn }))
  const result = await waitFor('the bulk put has ended', describe, text => /"(COMPLETED|FAILED)/.test(text), PATIENCE)
  if (!result.includes('"COMPLETED"')) throw new Error(result)
}
