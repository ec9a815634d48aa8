/** StartBulkPutItems and its siblings. Interruptions are tested in unit/backup/bulk-job.test.ts and in a campaign. */
import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { gunzipSync, gzipSync, zstdCompressSync } from 'node:zlib'
import type { BulkOperationDescription, StartBulkPutItemsCommandInput } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { eventually } from '../../scripts/harness/wait.ts'
import { apiOf } from '../campaigns/crash/api.ts'
import { StreamConsumer } from '../helpers/stream-consumer.ts'
import { indexed, invalid, makeTable, refusal, startApi } from './api.ts'
import { itemsOf } from './backups.ts'

const { db, docs, node } = await startApi()
const path = (name: string) => join(node.dataDir!, 'buckets', 'files', name)
test.before(() => mkdir(path(''), { recursive: true }))

type Request = StartBulkPutItemsCommandInput
type Changes = Partial<Request> & { input?: object; output?: object }

const S = (text: string) => ({ S: text })
const record = (pk: string, more = {}, condition = {}) => JSON.stringify({ Item: { pk: S(pk), ...more }, ...condition })
const lines = (...records: string[]) => records.map(text => `${text}\n`).join('')
const many = (count: number) => lines(...Array.from({ length: count }, (_, i) => record(`k${i}`)))
const keysOf = async (table: string) => (await itemsOf(docs, table)).map(({ pk }) => pk)

/** Stores the files under a prefix with the table's name, and returns a request for them. */
async function prepared(TableName: string, files: Record<string, string | Buffer>, changes: Changes = {}) {
  for (const [name, content] of Object.entries(files)) {
    await mkdir(dirname(path(`${TableName}/${name}`)), { recursive: true })
    await writeFile(path(`${TableName}/${name}`), content)
  }
  const { input, output, ...rest } = changes
  const OutputType = ['ERROR', 'CONDITION_CHECK_FAILURE']
  return {
    TableName,
    InputS3Configuration: { S3Bucket: 'files', S3KeyPrefix: `${TableName}/`, InputFormat: 'DYNAMODB_JSON', ...input },
    OutputS3Configuration: { S3Bucket: 'files', S3KeyPrefix: 'out/', OutputType, ...output },
    ...rest,
  } as Request
}

const start = async (request: Request) => (await db.startBulkPutItems(request)).BulkOperationDescription!
const describe = async ({ BulkOperationArn }: BulkOperationDescription) =>
  (await db.describeBulkOperation({ BulkOperationArn })).BulkOperationDescription!

async function ended(operation: BulkOperationDescription): Promise<BulkOperationDescription> {
  await eventually(async () => (await describe(operation)).EndTime !== undefined, true)
  return describe(operation)
}

const run = async (...given: Parameters<typeof prepared>) => ended(await start(await prepared(...given)))

/** Starts an operation that would take minutes. */
async function slow(TableName: string, changes: Changes = {}): Promise<BulkOperationDescription> {
  const large = record('large', { text: S('x'.repeat(100_000)) })
  const files = { 'a.gz': Buffer.concat(Array(2000).fill(gzipSync(large))), 'b.gz': gzipSync(record('last')) }
  const input = { InputCompressionType: 'GZIP' }
  return start(await prepared(TableName, files, { MaxWriteRequestUnits: 1024, input, ...changes }))
}

async function cancelled({ BulkOperationArn }: BulkOperationDescription): Promise<BulkOperationDescription> {
  await db.cancelBulkOperation({ BulkOperationArn })
  return ended({ BulkOperationArn })
}

const rootOf = ({ BulkOperationArn }: BulkOperationDescription) =>
  path(`out/AWSDynamoDB/BulkOperation/123456789012:${BulkOperationArn!.split('/')[1]}`)
const parsed = (bytes: Buffer) =>
  String(bytes)
    .split('\n')
    .slice(0, -1)
    .map(line => JSON.parse(line))
const manifestOf = async (operation: BulkOperationDescription) =>
  parsed(await readFile(`${rootOf(operation)}/manifest-files.json`))

async function reportsOf(operation: BulkOperationDescription, kind = 'errors') {
  const folder = `${rootOf(operation)}-0/output/${kind}`
  const names = existsSync(folder) ? await readdir(folder) : []
  const reports = await Promise.all(names.map(async name => parsed(gunzipSync(await readFile(join(folder, name))))))
  return reports.flat().sort((a, b) => a.itemLocation.itemIndex - b.itemLocation.itemIndex)
}

// At most five operations run at a time, so the tests run one after the other.
test.serial('records replace items, and reach the indexes and the stream', async t => {
  const TableName = await makeTable(db, {
    key: 'pk:S | sk:N',
    local: { byL: { key: 'pk:S | l:S' } },
    global: { byG: { key: 'g:S', project: 'KEYS_ONLY' } },
    more: { StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } },
  })
  await docs.put({ TableName, Item: { pk: 'a', sk: 1, g: 'before', gone: true } })
  const sk = { N: '1.0' }
  const big = { sk, l: S('l'), text: S('x'.repeat(1987)) }
  const files = {
    'one.json': `\uFEFF${record('a', { sk, g: S('after') })}${record('b', big)}\r\n\r\n`,
    'two/empty.json': '',
    'two/pretty.json': JSON.stringify({ Item: { pk: S('c"}\\'), sk } }, null, 2),
  }
  const begun = await start(await prepared(TableName, files, { ClientToken: 'first' }))
  const { TableId, LatestStreamArn } = (await db.describeTable({ TableName })).Table!
  t.regex(begun.BulkOperationArn!, /^arn:aws:dynamodb:us-east-1:123456789012:bulk-operation\/0\d{13}-[0-9a-f]{8}$/)
  t.like(begun, {
    BulkOperationStatus: 'IN_PROGRESS',
    TableDetails: [{ TableName, TableId }],
    ClientToken: 'first',
    InputS3Configuration: { S3BucketOwner: '123456789012', InputCompressionType: 'NONE' },
    PerformanceTier: 'STANDARD',
    ProcessedItemCount: 0,
    TotalInputBytes: undefined,
  })
  const done = await ended(begun)
  const bytes = Buffer.byteLength(Object.values(files).join(''))
  t.like(done, { BulkOperationStatus: 'COMPLETED', ProcessedItemCount: 3, FailedItemCount: 0, FailureCode: undefined })
  t.like(done, { ProcessedInputBytes: bytes, TotalInputBytes: bytes })
  t.deepEqual(done.BulkOperationUsage, [
    {
      TableName,
      BulkPutBytes: 4048 + 2000 + 2048,
      Table: { BulkPutBytes: 4048 },
      LocalSecondaryIndexes: { byL: { BulkPutBytes: 2000 } },
      GlobalSecondaryIndexes: { byG: { BulkPutBytes: 2048 } },
    },
  ])
  t.deepEqual(await keysOf(TableName), ['a', 'b', 'c"}\\'])
  await indexed(docs, TableName, 'byG', 1)
  t.deepEqual(await eventually(() => itemsOf(docs, TableName, 'byG'), [{ pk: 'a', sk: 1, g: 'after' }]), [
    (await itemsOf(docs, TableName))[0],
  ])
  t.is((await itemsOf(docs, TableName, 'byL')).length, 1)
  const consumer = new StreamConsumer(LatestStreamArn!)
  await consumer.catchUp(apiOf(node.endpoint))
  t.is(consumer.records.length, 4)
  t.like(await manifestOf(done), [
    { inputSourceArn: `arn:aws:s3:::files/${TableName}/one.json`, processedRanges: [[0, 1]] },
    { fileProcessingStatus: 'FULLY_PROCESSED', processedRanges: [] },
    { fileProcessingStatus: 'FULLY_PROCESSED', processedRanges: [[0, 0]] },
  ])
  t.false(existsSync(`${rootOf(done)}-0`))
})

test.serial('failed conditions are reported with both images, and are not errors', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  await docs.put({ TableName, Item: { pk: 'kept', v: 5 } })
  await docs.put({ TableName, Item: { pk: 'raised', v: 1 } })
  const v = { N: '2' }
  const ifOlder = {
    ConditionExpression: '#v < :v',
    ExpressionAttributeNames: { '#v': 'v' },
    ExpressionAttributeValues: { ':v': v },
  }
  const ifNew = { ConditionExpression: 'attribute_not_exists(pk)' }
  const content = lines(
    ...['kept', 'raised', 'absent'].map(pk => record(pk, { v }, ifOlder)),
    record('twice', { v }, ifNew),
    record('twice', {}, ifNew),
    record('plain', {}, { ExpressionAttributeNames: { '#unused': 'a' } }),
  )
  const done = await run(TableName, { 'a.zst': zstdCompressSync(content) }, { input: { InputCompressionType: 'ZSTD' } })
  t.like(done, { BulkOperationStatus: 'COMPLETED', ProcessedItemCount: 6, FailedItemCount: 0 })
  t.is(done.BulkOperationUsage![0]!.BulkPutBytes, 6 * 1024)
  t.deepEqual(await itemsOf(docs, TableName), [
    { pk: 'kept', v: 5 },
    { pk: 'plain' },
    { pk: 'raised', v: 2 },
    { pk: 'twice', v: 2 },
  ])
  const reports = await reportsOf(done, 'condition-check-failures')
  t.deepEqual(reports[0], {
    itemLocation: { inputSourceArn: `arn:aws:s3:::files/${TableName}/a.zst`, itemIndex: 0 },
    errorMessages: ['The conditional request failed'],
    newImage: { Item: { pk: S('kept'), v } },
    oldImage: { Item: { pk: S('kept'), v: { N: '5' } } },
  })
  t.deepEqual(
    reports.map(({ itemLocation, oldImage }) => [itemLocation.itemIndex, oldImage?.Item.pk.S]),
    [
      [0, 'kept'],
      [2, undefined],
      [4, 'twice'],
    ],
  )
})

const nested = (levels: number) => `${'{"L":['.repeat(levels - 1)}{"S":"x"}${']}'.repeat(levels - 1)}`
const withValue = (value: string) => `{"Item":{"pk":{"S":"bad"},"a":${value}}}`

test.serial('an invalid record fails alone', async t => {
  const TableName = await makeTable(db, { key: 'pk:S', global: { byG: { key: 'g:S' } } })
  const cases: [string, RegExp][] = [
    ['{"Item":{"a":{"N":"1.50"}}}', /Missing the key pk/],
    ['{"Item":{"pk":{"N":"1"}}}', /Type mismatch for key pk/],
    [record('bad', { a: S('x'.repeat(410_000)) }), /Item size has exceeded/],
    [withValue('{"SS":[]}'), /may not be empty/],
    [withValue(nested(63)), /Nesting Levels/],
    [record('bad', { g: { N: '1' } }), /Type mismatch for Index Key g/],
    [record('bad', {}, { ConditionExpression: 'a = :missing' }), /attribute value used in expression is not defined/],
    [record('bad', {}, { ConditionExpression: 'attribute_exists(pk.a)' }), /Key attributes must be scalars/],
    [record('bad', {}, { ConditionExpression: 7 }), /must be a string/],
    [record('bad', {}, { ConditionExpression: '#a = b', ExpressionAttributeNames: { '#a': 1 } }), /map of strings/],
  ]
  const done = await run(TableName, { a: lines(...cases.map(([text]) => text), record('good')) })
  t.like(done, { BulkOperationStatus: 'COMPLETED_WITH_ERRORS', ProcessedItemCount: 11, FailedItemCount: 10 })
  t.is(done.BulkOperationUsage![0]!.BulkPutBytes, 1024)
  t.deepEqual(await keysOf(TableName), ['good'])
  const reports = await reportsOf(done)
  for (const [i, [text, message]] of cases.entries()) {
    t.regex(reports[i].errorMessages[0], message)
    t.deepEqual(reports[i].newImage.Item, JSON.parse(text).Item)
  }
  const unasked = await run(TableName, {}, { output: { OutputType: ['CONDITION_CHECK_FAILURE'] } })
  t.deepEqual([unasked.FailedItemCount, await reportsOf(unasked)], [10, []])
})

test.serial('a malformed record ends its object, and the other objects are read', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const cases: [string | Buffer, string][] = [
    ['{"Item":{"pk":', 'Unexpected token.'],
    ['[]', 'Unexpected token.'],
    ['{"Item":{,}}', 'Unexpected token.'],
    [withValue('{"S":1}'), 'Unexpected token.'],
    ['{}', "Expected 'Item' top level container."],
    ['{"Item":{},"Key":{}}', 'Unexpected top-level field.'],
    ['{"Item":"a"}', 'Expected character {.'],
    ['{"Item":{"pk":{"S":"a"}},"Item":{"pk":{"S":"b"}}}', 'Expected character }.'],
    [withValue('{"X":"1"}'), 'Expected DynamoDB type to be one of [S, N, B, BOOL, NULL, L, M, SS, NS, BS].'],
    [withValue('{"NS":["1,5"]}'), 'Expected a valid numeric.'],
    [withValue('{"B":"a-b_"}'), 'Expected a binary value in base64-encoded format.'],
    [Buffer.from(withValue('{"S":"é"}'), 'latin1'), 'Expected a Unicode sequence with UTF-8 binary encoding.'],
    [withValue(nested(64)), 'The values are nested too deep.'],
    [withValue(nested(100_000)), 'The values are nested too deep.'],
    [withValue(`{"S":"${'x'.repeat(9_000_000)}"}`), 'A record is not closed, or it is larger than 8 MiB.'],
  ]
  const names = cases.map((_, i) => `f${10 + i}`)
  const content = (i: number) => [record(names[i]!), cases[i]![0], record('unread')].map(part => Buffer.from(part))
  const done = await run(TableName, Object.fromEntries(names.map((name, i) => [name, Buffer.concat(content(i))])))
  t.like(done, {
    BulkOperationStatus: 'FAILED',
    FailureCode: 'ValidationException',
    FailureMessage: 'Some of the items failed validation checks and were not ingested',
    FailedItemCount: cases.length,
  })
  t.deepEqual(await keysOf(TableName), names)
  const [reports, manifest] = [await reportsOf(done), await manifestOf(done)]
  for (const [i, [, message]] of cases.entries()) {
    const [text] = reports[i].errorMessages
    t.deepEqual(reports[i].itemLocation, { inputSourceArn: `arn:aws:s3:::files/${TableName}/${names[i]}` })
    t.true(text.startsWith(message) && text.endsWith('. Remainder of the file will not be processed.'), text)
    t.like(manifest[i], { fileProcessingStatus: 'PARTIALLY_PROCESSED', processedRanges: [[0, 0]] })
  }
})

test.serial('a symbolic link is not followed, and fails the operation with a report that names it', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const request = await prepared(TableName, { plain: record('plain') })
  const outside = join(node.dataDir!, 'outside.json')
  await writeFile(outside, record('outside'))
  await symlink(outside, path(`${TableName}/link`))
  const done = await ended(await start(request))
  t.like(done, { BulkOperationStatus: 'FAILED', ProcessedItemCount: 2, FailedItemCount: 1 })
  t.deepEqual(await keysOf(TableName), ['plain'])
  const inputSourceArn = `arn:aws:s3:::files/${TableName}/link`
  const reports = await reportsOf(done)
  t.like(reports, [{ itemLocation: { inputSourceArn } }])
  t.regex(reports[0].errorMessages[0], /^It is a symbolic link/)
  t.like(await manifestOf(done), [
    { fileProcessingStatus: 'FULLY_PROCESSED' },
    { inputSourceArn, fileProcessingStatus: 'NOT_PROCESSED' },
  ])
})

test.serial('an object with the wrong or a truncated compression fails the operation', async t => {
  const compressions = { GZIP: gzipSync(many(50)), ZSTD: zstdCompressSync(many(50)) }
  for (const [InputCompressionType, bytes] of Object.entries(compressions)) {
    const TableName = await makeTable(db, { key: 'pk:S' })
    const files = { cut: bytes.subarray(0, -20), empty: '', plain: many(1) }
    const done = await run(TableName, files, { input: { InputCompressionType } })
    t.like(done, { BulkOperationStatus: 'FAILED', FailedItemCount: 2 }, InputCompressionType)
    t.regex((await reportsOf(done)).at(-1).errorMessages[0], /^The S3 object could not be decompressed/)
  }
})

test.serial('Ion records may have conditions', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const condition = `ConditionExpression:"#n = :n",ExpressionAttributeNames:{'#n':"n"},ExpressionAttributeValues:{':n':1.}`
  const content = lines(
    '$ion_1_0 {Item:{pk:"a",n:1.,set:$dynamodb_SS::["x"]}}',
    `{Item:{pk:"a",n:2.5},${condition}} {Item:{pk:"b"},${condition}}`,
    '{Item:{pk:"c",when:2026-01-01T}}',
    '{Item:{pk:"unread"}}',
  )
  const done = await run(TableName, { 'a.ion': content }, { input: { InputFormat: 'ION' } })
  t.like(done, { BulkOperationStatus: 'FAILED', ProcessedItemCount: 4, FailedItemCount: 1 })
  t.deepEqual(await itemsOf(docs, TableName), [{ pk: 'a', n: 2.5 }])
  t.like(await reportsOf(done, 'condition-check-failures'), [{ newImage: { Item: { pk: S('b') } } }])
})

test.serial('an Ion record with two items is malformed', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const done = await run(TableName, { 'a.ion': '{Item:{pk:"a"},Item:{pk:"b"}}' }, { input: { InputFormat: 'ION' } })
  t.like(done, { BulkOperationStatus: 'FAILED', FailedItemCount: 1 })
  t.regex((await reportsOf(done))[0].errorMessages[0], /^The name "Item" appears twice/)
})

test.serial('faults of the buckets fail the operation, and not the request', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const nothing = await run(TableName, {})
  t.deepEqual([nothing.BulkOperationStatus, await manifestOf(nothing)], ['COMPLETED', []])
  const noInput = await run(TableName, {}, { input: { S3Bucket: 'missing' } })
  t.like(noInput, { BulkOperationStatus: 'FAILED', FailureCode: 'S3NoSuchBucket' })
  t.false(existsSync(rootOf(noInput)))
  const noOutput = await run(TableName, { a: record('a') }, { output: { S3Bucket: 'missing' } })
  t.like(noOutput, { BulkOperationStatus: 'FAILED', FailureCode: 'S3NoSuchBucket' })
  t.regex(noOutput.FailureMessage!, /^Manifest is not available\./)
  t.deepEqual(await keysOf(TableName), ['a'])
})

test.serial('an operation can be cancelled, and keeps its table busy until then', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const begun = await slow(TableName)
  t.is(
    await refusal(db.startBulkPutItems(await prepared(TableName, {}))),
    'ResourceInUseException: Table has ongoing bulk operations, please wait and try again',
  )
  await eventually(async () => (await describe(begun)).ProcessedItemCount! > 0, true)
  const done = await cancelled(begun)
  t.like(done, { BulkOperationStatus: 'CANCELLED', FailureCode: 'RequestCancelled', MaxWriteRequestUnits: 1024 })
  t.like(await manifestOf(done), [
    { fileProcessingStatus: 'PARTIALLY_PROCESSED', processedRanges: [[0, done.ProcessedItemCount! - 1]] },
    { fileProcessingStatus: 'NOT_PROCESSED', processedRanges: [] },
  ])
  t.deepEqual(await keysOf(TableName), ['large'])
  t.is(await invalid(cancelled(begun)), 'Invalid Request: Operation already in terminal state: CANCELLED')
})

test.serial('five operations run per tier, and deleting a table ends its operation', async t => {
  const tables = await Promise.all(Array.from({ length: 6 }, () => makeTable(db, { key: 'pk:S' })))
  const results = await Promise.allSettled(tables.map(table => slow(table)))
  const running = results.flatMap(result => (result.status === 'fulfilled' ? result.value : []))
  const refused = results.findIndex(({ status }) => status === 'rejected')
  t.is(running.length, 5)
  t.like(results[refused], { reason: { name: 'LimitExceededException' } })
  const other = await slow(tables[refused]!, { PerformanceTier: 'ACCELERATED' })
  await db.deleteTable({ TableName: tables[refused] })
  await Promise.all(running.map(cancelled))
  t.like(await ended(other), { BulkOperationStatus: 'FAILED', FailureCode: 'DynamoDBResourceNotFoundException' })
})

test.serial('a client token names one operation, also after its end', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const request = await prepared(TableName, { a: record('a') }, { ClientToken: 'once' })
  const [first, second] = await Promise.all([start(request), start(request)])
  t.is(first.BulkOperationArn, second.BulkOperationArn)
  const done = await ended(first)
  t.deepEqual(await start({ ...request, PerformanceTier: 'STANDARD' }), done)
  t.regex(await refusal(start({ ...request, MaxWriteRequestUnits: 2000 })), /^IdempotentParameterMismatchException/)
})

test.serial('operations are listed newest first, in pages', async t => {
  const first = await db.listBulkOperations({})
  const second = await db.listBulkOperations({ NextToken: first.NextToken, MaxResults: 25 })
  const all = (await db.listBulkOperations({ MaxResults: 25 })).BulkOperationsSummaryList!
  t.deepEqual([...first.BulkOperationsSummaryList!, ...second.BulkOperationsSummaryList!], all)
  t.deepEqual([first.BulkOperationsSummaryList!.length, second.NextToken], [10, undefined])
  t.true(all[0]!.StartTime! > all.at(-1)!.StartTime!)
  t.regex(await invalid(db.listBulkOperations({ NextToken: 'a'.repeat(112) })), /Provided nextToken is invalid/)
})

test.serial('invalid requests are refused', async t => {
  const cases: [Changes, RegExp][] = [
    [{}, /^ResourceNotFoundException: Requested resource not found: Table: missing not found$/],
    [{ MaxWriteRequestUnits: 1023 }, /greater than or equal to 1024/],
    [{ input: { InputFormat: 'CSV' } }, /enum value set/],
    [{ input: { S3KeyPrefix: 'a/' } }, /between 3 and 948/],
    [{ output: { S3KeyPrefix: 'a'.repeat(825) } }, /between 3 and 824/],
    [{ output: { OutputType: [] } }, /OutputType cannot be empty/],
    [{ output: { S3Bucket: undefined } }, /S3Bucket is invalid/],
    [{ output: { S3SseAlgorithm: 'KMS' } }, /S3SseKmsKeyId cannot be empty/],
    [{ output: { S3SseKmsKeyId: 'key' } }, /S3SseAlgorithm is required/],
    [{ output: { S3SseAlgorithm: 'AES256', S3SseKmsKeyId: 'key' } }, /Cannot provide .* is 'AES256'/],
  ]
  for (const [changes, message] of cases) t.regex(await refusal(start(await prepared('missing', {}, changes))), message)
  const arn = 'arn:aws:dynamodb:us-east-1:123456789012:bulk-operation/01700000000000-1a2b3c4d'
  const arns: [string, RegExp][] = [
    [arn, /^ResourceNotFoundException: .* does not exist$/],
    [arn.replace('bulk-operation', 'table'), /Invalid Bulk operation ARN/],
    [`${arn}x`, /Bulk operation ARN is invalid/],
    [arn.replace('123456789012', '210987654321'), /^AccessDeniedException/],
    [arn.replace('us-east-1:123456789012', 'eu-west-1:210987654321'), /^AccessDeniedException/],
  ]
  for (const [BulkOperationArn, message] of arns)
    for (const call of [describe, cancelled]) t.regex(await refusal(call({ BulkOperationArn })), message)
})
