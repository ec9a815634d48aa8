/**
 * Bulk puts run across the kills, while a client changes items as soon as they appear. A record that is written twice
 * either destroys such a change or fails its condition, and both are detected when the operation has ended.
 */
import assert from 'node:assert/strict'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { gunzipSync, gzipSync } from 'node:zlib'
import type { BulkOperationDescription, ScanOutput } from '@aws-sdk/client-dynamodb'
import { waitFor, waitForSuccess } from '../../../../scripts/harness/wait.ts'
import { type Api, type ApiError, createTable, isOutage } from '../api.ts'
import { PATIENCE_MS, type Setting, type Workload } from '../workload.ts'

type Operation = {
  table: string
  /** These records have an acknowledged newer write. */
  newer: Set<number>
  description: BulkOperationDescription
}

const BUCKET = 'bulk'
const FILES = 3
const RECORDS = 10_000
/** Each record costs two units, so an operation takes ten seconds of the process's life, and meets several kills. */
const UNITS_PER_SECOND = 2000
/** The client changes one of this many items, so that it keeps up with the operation. */
const STRIDE = 70
const OPERATION_MS = 600_000

const isInvalid = (n: number) => n % 97 === 96
const failsCondition = (n: number) => !isInvalid(n) && n % 89 === 88
const isWritten = (n: number) => !isInvalid(n) && !failsCondition(n)
const keyOf = (n: number) => ({ pk: { N: String(n) } })

export async function startBulk(setting: Setting): Promise<Workload> {
  const choices = setting.newRandom()
  const bucket = join(setting.deployment.buckets, BUCKET)
  const counts = { operations: 0, 'newer writes that were kept': 0, 'kills during an operation': 0 }
  let isClosed = false
  const api = patientApi(setting.api, () => isClosed)
  let operation: Operation | undefined
  /** Resolves when the operation and its client have ended, also with a failure, which `conclude` then throws. */
  let ended: Promise<PromiseSettledResult<unknown>[]> = Promise.resolve([])
  let hasEnded = true
  const conclude = async (): Promise<void> => {
    for (const result of await ended) if (result.status === 'rejected') throw result.reason
    if (!operation) return
    await check(api, bucket, operation)
    await api('DeleteTable', { TableName: operation.table })
    counts.operations += 1
    counts['newer writes that were kept'] += operation.newer.size
  }
  await writeInput(bucket)
  return {
    async prepare(round) {
      if (!hasEnded) return
      await conclude()
      operation = await start(api, `bulk-${round}`)
      hasEnded = false
      ended = Promise.allSettled([Promise.all([follow(api, operation), changeItems(api, operation)])])
      void ended.then(() => (hasEnded = true))
    },
    // The operation and its client also run between the rounds.
    async work() {},
    async moment() {
      const { newer } = operation!
      const target = newer.size + choices.between(1, 30)
      const isDue = (): boolean => newer.size >= target || hasEnded
      await waitFor('the next kill is due', isDue, Boolean, { limitMs: OPERATION_MS, pauseMs: 2 })
    },
    async check() {
      if (!hasEnded) counts['kills during an operation'] += 1
    },
    async finish() {
      await conclude()
      return counts
    },
    async close() {
      isClosed = true
    },
  }
}

/** Repeats calls during outages, until the campaign has ended. */
function patientApi(api: Api, isClosed: () => boolean): Api {
  const patience = { limitMs: PATIENCE_MS, pauseMs: 20, retries: (error: unknown) => isOutage(error) && !isClosed() }
  return (operation, input) => waitForSuccess(`${operation} succeeds`, () => api(operation, input), patience)
}

/** The records are dealt to the files in consecutive parts. Odd records must not find their item. */
async function writeInput(bucket: string): Promise<void> {
  const lines = Array.from({ length: RECORDS }, (_, n) => {
    const Item = { ...(!isInvalid(n) && keyOf(n)), n: { N: String(n) }, pad: { S: 'x'.repeat(50) } }
    const ifNew = n % 2 === 1 ? 'attribute_not_exists(pk)' : undefined
    return JSON.stringify({ Item, ConditionExpression: failsCondition(n) ? 'attribute_exists(pk)' : ifNew })
  })
  await mkdir(join(bucket, 'input'), { recursive: true })
  const size = Math.ceil(RECORDS / FILES)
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

async function changeItems(api: Api, operation: Operation): Promise<void> {
  const change = {
    TableName: operation.table,
    UpdateExpression: 'SET newer = pk',
    ConditionExpression: 'attribute_exists(pk)',
  }
  for (let n = 0; n < RECORDS && isRunning(operation); ) {
    try {
      if (isWritten(n)) await api('UpdateItem', { ...change, Key: keyOf(n) }).then(() => operation.newer.add(n))
      n += STRIDE
    } catch (error) {
      if ((error as ApiError).type !== 'ConditionalCheckFailedException') throw error
      await sleep(20)
    }
  }
}

async function check(api: Api, bucket: string, { table, newer, description }: Operation): Promise<void> {
  const numbers = Array.from({ length: RECORDS }, (_, n) => n)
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
    ProcessedItemCount: RECORDS,
    FailedItemCount: invalid.length,
    ProcessedInputBytes: description.TotalInputBytes,
    BulkOperationUsage: [
      {
        Table: { BulkPutBytes: 1024 * (RECORDS - invalid.length) },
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
