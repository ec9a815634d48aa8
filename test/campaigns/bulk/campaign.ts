/**
 * Kills processes during bulk puts, while a client changes items as soon as they appear. A record that is written twice
 * either destroys such a change or fails its condition, and both are detected when the operation has ended.
 */
import assert from 'node:assert/strict'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { gunzipSync, gzipSync } from 'node:zlib'
import type { BulkOperationDescription, ScanOutput } from '@aws-sdk/client-dynamodb'
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { type Api, ApiError, apiOf, CutOff, createTable } from '../crash/api.ts'
import { type Deployment, oneProcess, wholeCluster } from './deployment.ts'

export type BulkOptions = {
  kills: number
  records: number
  seed: number
  isCluster: boolean
  report(line: string): void
}

type Operation = {
  table: string
  /** These records have an acknowledged newer write. */
  newer: Set<number>
  description: BulkOperationDescription
}

const BUCKET = 'bulk'
const FILES = 3
const UNITS_PER_SECOND = 8000
/** The client changes one of this many items, so that it keeps up with the operation. */
const STRIDE = 70
const OUTAGE_MS = 120_000
const OPERATION_MS = 600_000

const isInvalid = (n: number) => n % 97 === 96
const failsCondition = (n: number) => !isInvalid(n) && n % 89 === 88
const isWritten = (n: number) => !isInvalid(n) && !failsCondition(n)
const keyOf = (n: number) => ({ pk: { N: String(n) } })

/** Throws at the first violation. */
export async function runBulkCampaign(options: BulkOptions): Promise<{ operations: number; newer: number }> {
  const { records, seed, isCluster, report } = options
  const folder = await makeTempFolder()
  const deployment = await (isCluster ? wholeCluster : oneProcess)(folder.path)
  const choices = randomOf(seed, 0)
  const api = patientApi(deployment, randomOf(seed, 1))
  const totals = { operations: 0, newer: 0 }
  try {
    await writeInput(join(deployment.buckets, BUCKET), records)
    for (let kills = 0; kills < options.kills; totals.operations++) {
      const operation = await start(api, `bulk-${totals.operations}`)
      const killing = async () => {
        while (kills < options.kills && isRunning(operation)) {
          const target = operation.newer.size + choices.between(1, Math.min(60, records / STRIDE / 3))
          const isDue = () => operation.newer.size >= target || !isRunning(operation)
          await waitFor('the next kill is due', isDue, Boolean, { limitMs: OPERATION_MS, pauseMs: 2 })
          report(`kill ${++kills}, after ${operation.newer.size} newer writes: ${await deployment.kill(choices)}`)
        }
      }
      await Promise.all([follow(api, operation), changeItems(api, operation, records), killing()])
      await check(api, join(deployment.buckets, BUCKET), operation, records)
      await api('DeleteTable', { TableName: operation.table })
      totals.newer += operation.newer.size
    }
  } catch (error) {
    throw new Error(`seed ${seed} (data kept in ${folder.path})`, { cause: error })
  } finally {
    await deployment.stop()
  }
  await folder.remove()
  return totals
}

/** Repeats calls during outages. */
function patientApi(deployment: Deployment, choices: Random): Api {
  const retries = (error: unknown) =>
    error instanceof CutOff ||
    (error instanceof ApiError && /InternalServerError|Unavailable|Throttling/.test(error.type))
  const patience = { limitMs: OUTAGE_MS, pauseMs: 20, retries }
  return (operation, input) =>
    waitForSuccess(`${operation} succeeds`, () => apiOf(deployment.endpoint(choices))(operation, input), patience)
}

/** The records are dealt to the files in consecutive parts. Odd records must not find their item. */
async function writeInput(bucket: string, records: number): Promise<void> {
  const lines = Array.from({ length: records }, (_, n) => {
    const Item = { ...(!isInvalid(n) && keyOf(n)), n: { N: String(n) }, pad: { S: 'x'.repeat(50) } }
    const ifNew = n % 2 === 1 ? 'attribute_not_exists(pk)' : undefined
    return JSON.stringify({ Item, ConditionExpression: failsCondition(n) ? 'attribute_exists(pk)' : ifNew })
  })
  await mkdir(join(bucket, 'input'), { recursive: true })
  const size = Math.ceil(records / FILES)
  for (let i = 0; i < FILES; i++)
    await writeFile(join(bucket, 'input', `${i}.gz`), gzipSync(lines.slice(i * size, (i + 1) * size).join('\n')))
}

async function start(api: Api, table: string): Promise<Operation> {
  const keyed = (AttributeName: string) => [{ AttributeName, KeyType: 'HASH' }]
  await createTable(api, {
    TableName: table,
    AttributeDefinitions: ['pk', 'n'].map(AttributeName => ({ AttributeName, AttributeType: 'N' })),
    KeySchema: keyed('pk'),
    GlobalSecondaryIndexes: [{ IndexName: 'byN', KeySchema: keyed('n'), Projection: { ProjectionType: 'KEYS_ONLY' } }],
    BillingMode: 'PAY_PER_REQUEST',
  })
  const { BulkOperationDescription: description } = await api('StartBulkPutItems', {
    TableName: table,
    ClientToken: table,
    MaxWriteRequestUnits: UNITS_PER_SECOND,
    InputS3Configuration: {
      S3Bucket: BUCKET,
      S3KeyPrefix: 'input/',
      InputFormat: 'DYNAMODB_JSON',
      InputCompressionType: 'GZIP',
    },
    OutputS3Configuration: { S3Bucket: BUCKET, S3KeyPrefix: table, OutputType: ['ERROR', 'CONDITION_CHECK_FAILURE'] },
  })
  return { table, newer: new Set(), description: description! }
}

function isRunning({ description }: Operation): boolean {
  return description.EndTime === undefined
}

async function follow(api: Api, operation: Operation): Promise<void> {
  const { BulkOperationArn } = operation.description
  const describe = async () => {
    operation.description = (await api('DescribeBulkOperation', { BulkOperationArn })).BulkOperationDescription!
    return operation.description
  }
  await waitFor('the operation ends', describe, () => !isRunning(operation), { limitMs: OPERATION_MS, pauseMs: 100 })
}

async function changeItems(api: Api, operation: Operation, records: number): Promise<void> {
  const change = {
    TableName: operation.table,
    UpdateExpression: 'SET newer = pk',
    ConditionExpression: 'attribute_exists(pk)',
  }
  for (let n = 0; n < records && isRunning(operation); ) {
    try {
      if (isWritten(n)) await api('UpdateItem', { ...change, Key: keyOf(n) }).then(() => operation.newer.add(n))
      n += STRIDE
    } catch (error) {
      if ((error as ApiError).type !== 'ConditionalCheckFailedException') throw error
      await sleep(10)
    }
  }
}

async function check(api: Api, bucket: string, { table, newer, description }: Operation, records: number) {
  const numbers = Array.from({ length: records }, (_, n) => n)
  const [written, invalid] = [numbers.filter(isWritten), numbers.filter(isInvalid)]
  const items: NonNullable<ScanOutput['Items']> = []
  let page: ScanOutput = {}
  do {
    page = await api('Scan', { TableName: table, ConsistentRead: true, ExclusiveStartKey: page.LastEvaluatedKey })
    for (const item of page.Items!) items.push(item)
  } while (page.LastEvaluatedKey)
  const overwritten = items.filter(item => newer.has(Number(item.n!.N)) && !item.newer)
  assert.equal(overwritten.length, 0, `${overwritten.length} newer writes were overwritten`)
  assert.deepEqual(ascending(items.map(({ n }) => Number(n!.N))), written)
  assert.partialDeepStrictEqual(description, {
    BulkOperationStatus: 'COMPLETED_WITH_ERRORS',
    ProcessedItemCount: records,
    FailedItemCount: invalid.length,
    ProcessedInputBytes: description.TotalInputBytes,
    BulkOperationUsage: [
      {
        Table: { BulkPutBytes: 1024 * (records - invalid.length) },
        GlobalSecondaryIndexes: { byN: { BulkPutBytes: 1024 * written.length } },
      },
    ],
  })
  assert.deepEqual(await reported(join(bucket, table), '/errors/'), invalid)
  assert.deepEqual(await reported(join(bucket, table), '/condition-check-failures/'), numbers.filter(failsCondition))
}

/** Returns the numbers of the records in the output files of one kind. */
async function reported(folder: string, kind: string): Promise<number[]> {
  const names = (await readdir(folder, { recursive: true })).filter(name => name.includes(kind))
  const texts = await Promise.all(names.map(async name => String(gunzipSync(await readFile(join(folder, name))))))
  const lines = texts.join('').trimEnd().split('\n')
  return ascending(lines.map(line => Number(JSON.parse(line).newImage.Item.n.N)))
}

function ascending(numbers: number[]): number[] {
  return numbers.sort((a, b) => a - b)
}
