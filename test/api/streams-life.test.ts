import test, { type ExecutionContext } from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import { tempFolder } from '../helpers/temp.ts'
import { type Api, gone, INVALID_PARAMETER, invalid, makeTable, refusal, startApi, startOwnApi } from './api.ts'
import { type Change, iteratorOf, readAll, readFrom, shardsOf, streamsClient, withStream } from './streams.ts'

const { db, docs, node } = await startApi()
const streams = streamsClient(node.endpoint)
test.after.always(() => streams.destroy())

const VIEW = 'NEW_AND_OLD_IMAGES' as const
const enable = (TableName: string, api: Pick<Api, 'db'> = { db }) =>
  api.db.updateTable({ TableName, StreamSpecification: { StreamEnabled: true, StreamViewType: VIEW } })
const disable = (TableName: string, api: Pick<Api, 'db'> = { db }) =>
  api.db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } })
const values = (records: Change[]) => records.map(({ dynamodb }) => dynamodb!.NewImage?.v?.S)

test('a disabled stream is closed but readable, and enabling creates a new one', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  await docs.put({ TableName, Item: { pk: 'a', v: 'before' } })
  const first = (await enable(TableName)).TableDescription!
  t.deepEqual(first.StreamSpecification, { StreamEnabled: true, StreamViewType: VIEW })
  await docs.put({ TableName, Item: { pk: 'a', v: '1' } })
  const [own] = (await shardsOf(streams, first.LatestStreamArn!)).filter(Boolean)
  const waiting = await iteratorOf(streams, first.LatestStreamArn!, own!.ShardId!, 'LATEST')
  await disable(TableName)
  await docs.put({ TableName, Item: { pk: 'a', v: 'between' } })
  const second = (await enable(TableName)).TableDescription!
  await docs.put({ TableName, Item: { pk: 'a', v: '2' } })
  t.not(first.LatestStreamArn, second.LatestStreamArn)
  t.deepEqual(values(await readAll(streams, first.LatestStreamArn!)), ['1'])
  const [change] = await readAll(streams, second.LatestStreamArn!)
  t.deepEqual([change!.dynamodb!.OldImage!.v!.S, change!.dynamodb!.NewImage!.v!.S], ['between', '2'])
  t.deepEqual(await readFrom(streams, waiting), { records: [], next: undefined })

  const describe = async (StreamArn: string) => (await streams.describeStream({ StreamArn })).StreamDescription!
  const [old, now] = [await describe(first.LatestStreamArn!), await describe(second.LatestStreamArn!)]
  t.deepEqual([old.StreamStatus, now.StreamStatus], ['DISABLED', 'ENABLED'])
  for (const { SequenceNumberRange: range } of old.Shards!)
    t.true(BigInt(range!.StartingSequenceNumber!) < BigInt(range!.EndingSequenceNumber!))
  for (const { SequenceNumberRange: range } of now.Shards!) t.is(range!.EndingSequenceNumber, undefined)
  const ids = [...old.Shards!, ...now.Shards!].map(({ ShardId }) => ShardId)
  t.is(new Set(ids).size, ids.length)
  t.deepEqual(
    (await streams.listStreams({ TableName })).Streams!.map(({ StreamArn }) => StreamArn),
    [second.LatestStreamArn, first.LatestStreamArn],
  )
  const iterator = await iteratorOf(streams, first.LatestStreamArn!, old.Shards![0]!.ShardId!, 'TRIM_HORIZON')
  t.is((await readFrom(streams, iterator)).next, undefined)
  for (const { ShardId, SequenceNumberRange } of old.Shards!) {
    const last = SequenceNumberRange!.EndingSequenceNumber
    const end = await iteratorOf(streams, first.LatestStreamArn!, ShardId!, 'AFTER_SEQUENCE_NUMBER', last)
    t.deepEqual(await readFrom(streams, end), { records: [], next: undefined })
    const all = await readFrom(streams, await iteratorOf(streams, first.LatestStreamArn!, ShardId!, 'TRIM_HORIZON'))
    const atEnd = await iteratorOf(streams, first.LatestStreamArn!, ShardId!, 'AT_SEQUENCE_NUMBER', last)
    t.deepEqual(await readFrom(streams, atEnd), { records: all.records.slice(-1), next: undefined })
    if (all.records.length > 0) t.is(last, all.records.at(-1)!.dynamodb!.SequenceNumber)
  }
})

test("ListStreams pages from a table's newest stream to its oldest", async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const arns: string[] = []
  for (let i = 0; i < 3; i++) {
    arns.unshift((await enable(TableName)).TableDescription!.LatestStreamArn!)
    await disable(TableName)
  }
  const first = await streams.listStreams({ TableName, Limit: 2 })
  const ExclusiveStartStreamArn = first.LastEvaluatedStreamArn
  const second = await streams.listStreams({ TableName, ExclusiveStartStreamArn })
  t.deepEqual(
    [...first.Streams!, ...second.Streams!].map(({ StreamArn }) => StreamArn),
    arns,
  )
  t.is(
    await invalid(streams.listStreams({ TableName: 'another', ExclusiveStartStreamArn })),
    `${INVALID_PARAMETER}ExclusiveStartStreamArn provided is invalid: ${arns[1]}`,
  )
})

test('a full page of a closed shard has a next iterator, and a number behind the end reads the last record', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const arn = (await enable(TableName)).TableDescription!.LatestStreamArn!
  for (const v of ['1', '2']) await docs.put({ TableName, Item: { pk: 'a', v } })
  await disable(TableName)
  const found: (string | undefined)[] = []
  for (const { ShardId, SequenceNumberRange: range } of await shardsOf(streams, arn)) {
    const ShardIterator = await iteratorOf(streams, arn, ShardId!, 'TRIM_HORIZON')
    const { Records, NextShardIterator } = await streams.getRecords({ ShardIterator, Limit: 2 })
    if (Records!.length === 0) continue
    t.deepEqual(await readFrom(streams, NextShardIterator!), { records: [], next: undefined })
    for (const behind of [String(BigInt(range!.EndingSequenceNumber!) + 1n), '9'.repeat(40)]) {
      const iterator = await iteratorOf(streams, arn, ShardId!, 'AT_SEQUENCE_NUMBER', behind)
      found.push(...values((await readFrom(streams, iterator)).records))
    }
  }
  t.deepEqual(found, ['2', '2'])
})

test("unknown shards, other accounts' streams and empty members are refused", async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  const StreamArn = (await enable(TableName)).TableDescription!.LatestStreamArn!
  t.is(
    await refusal(
      streams.describeStream({ StreamArn, ShardFilter: { Type: 'CHILD_SHARDS', ShardId: 's'.repeat(30) } }),
    ),
    'ResourceNotFoundException: Requested resource not found: Shard does not exist',
  )
  const [{ ShardId } = {}] = await shardsOf(streams, StreamArn)
  const foreign = (text: string) => text.replace(/:\d{12}:/, ':555555555555:')
  const ShardIterator = foreign(await iteratorOf(streams, StreamArn, ShardId!, 'LATEST'))
  const denied = 'AccessDeniedException: Access is denied'
  t.is(await refusal(streams.describeStream({ StreamArn: `${foreign(StreamArn)}/more` })), denied)
  t.is(await refusal(streams.getRecords({ ShardIterator })), denied)
  t.is(await invalid(streams.describeStream({ StreamArn: '', Limit: 0 })), 'Invalid StreamArn')
  t.is(await invalid(streams.getRecords({ ShardIterator: '' })), 'Invalid ShardIterator')
  t.is(await invalid(streams.getRecords({ ShardIterator: undefined })), 'Invalid ShardIterator: Missing ShardIterator')
  t.regex(await invalid(streams.listStreams({ TableName: 'T' })), /^TableName must be at least 3 characters long/)
})

test('a stream starts and ends at a single point under concurrent writes', async t => {
  const TableName = await makeTable(db, { key: 'pk:S' })
  let stopped = false
  let written = 0
  const write = async (writer: number) => {
    for (let n = 0; !stopped; n++) {
      written += 1
      const [pk, Item] = [`${writer}`, { pk: `${writer}`, n }]
      if (n % 5 === 4) await docs.delete({ TableName, Key: { pk } })
      else if (n % 7 === 3)
        await refusal(
          docs.transactWrite({
            TransactItems: [{ Put: { TableName, Item } }, { Put: { TableName, Item: { pk: `x${pk}`, n } } }],
          }),
        )
      else await docs.put({ TableName, Item })
    }
  }
  const writers = Promise.all(Array.from({ length: 12 }, (_, writer) => write(writer)))
  const arns: string[] = []
  for (let round = 0; round < 4; round++) {
    arns.push((await enable(TableName)).TableDescription!.LatestStreamArn!)
    const goal = written + 100
    await until(() => written >= goal)
    await disable(TableName)
  }
  stopped = true
  await writers
  for (const arn of arns) {
    const records = await readAll(streams, arn)
    t.true(records.length > 10)
    const last = new Map<string, unknown>()
    for (const { dynamodb } of records) {
      const key = dynamodb!.Keys!.pk!.S!
      if (last.has(key)) t.deepEqual(dynamodb!.OldImage, last.get(key), 'what the record before left')
      last.set(key, dynamodb!.NewImage)
    }
  }
})

/** A table that is deleted, with a stream that has one change. @returns the stream's ARN */
async function leaveStream(api: Pick<Api, 'db' | 'docs'>, name: string): Promise<string> {
  const indexes = { local: { byL: { key: 'pk:S | l:S' } }, global: { byG: { key: 'g:S' } } }
  await makeTable(api.db, { name, key: 'pk:S | sk:S', ...indexes, more: withStream() })
  await api.docs.put({ TableName: name, Item: { pk: 'a', sk: 'b', g: 'g', l: 'l', v: 'kept' } })
  const { TableDescription } = await api.db.deleteTable({ TableName: name })
  await gone(api.db, name)
  return TableDescription!.LatestStreamArn!
}

async function checkLeft(t: ExecutionContext, api: Pick<Api, 'db' | 'docs' | 'node'>, name: string, arn: string) {
  const client = streamsClient(api.node.endpoint)
  t.teardown(() => client.destroy())
  t.deepEqual(values(await readAll(client, arn)), ['kept'])
  const { StreamDescription } = await client.describeStream({ StreamArn: arn })
  t.deepEqual([StreamDescription!.StreamStatus, StreamDescription!.TableName], ['DISABLED', name])
  t.deepEqual(
    StreamDescription!.KeySchema!.map(({ AttributeName }) => AttributeName),
    ['pk', 'sk'],
  )
  const { Streams } = await client.listStreams({ TableName: name })
  t.true(Streams!.some(({ StreamArn }) => StreamArn === arn))
}

test("a deleted table's stream can be read, also when there is another table of the name", async t => {
  const name = 'deleted'
  const arn = await leaveStream({ db, docs }, name)
  t.regex(await refusal(db.describeTable({ TableName: name })), /^ResourceNotFoundException/)
  t.false((await db.listTables({})).TableNames!.includes(name))
  await checkLeft(t, { db, docs, node }, name, arn)
  await makeTable(db, { name, key: 'pk:S', more: withStream() })
  await docs.put({ TableName: name, Item: { pk: 'new', v: 'new' } })
  await checkLeft(t, { db, docs, node }, name, arn)
  const { LatestStreamArn } = (await db.describeTable({ TableName: name })).Table!
  t.deepEqual(values(await readAll(streams, LatestStreamArn!)), ['new'])
  t.is((await docs.scan({ TableName: name })).Count, 1, 'the new table has nothing of the old one')
})

test('streams of existing and deleted tables survive a restart', async t => {
  const dataDir = await tempFolder(t)
  const first = await startOwnApi(t, { dataDir, partitions: 2 })
  const arn = await leaveStream(first, 'former')
  const TableName = await makeTable(first.db, { name: 'present', key: 'pk:S', more: withStream() })
  for (let i = 0; i < 20; i++) await first.docs.put({ TableName, Item: { pk: `${i}`, v: `${i}` } })
  const present = (await first.db.describeTable({ TableName })).Table!.LatestStreamArn!
  await first.node.close()
  const second = await startOwnApi(t, { dataDir })
  await checkLeft(t, second, 'former', arn)
  const client = streamsClient(second.node.endpoint)
  t.teardown(() => client.destroy())
  t.is((await readAll(client, present)).length, 20)
  await second.docs.put({ TableName, Item: { pk: '1', v: 'later' } })
  const records = await readAll(client, present)
  t.is(records.length, 21)
  t.is(records.filter(({ eventName }) => eventName === 'MODIFY').length, 1)
})

test('a table deleted with a final backup keeps its stream', async t => {
  const TableName = await makeTable(db, { name: 'farewell', key: 'pk:S', more: withStream() })
  await db.updateContinuousBackups({
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  })
  await docs.put({ TableName, Item: { pk: 'a', v: 'kept' } })
  const { TableDescription } = await db.deleteTable({ TableName })
  await gone(db, TableName)
  t.false((await db.listTables({})).TableNames!.includes(TableName))
  t.deepEqual(values(await readAll(streams, TableDescription!.LatestStreamArn!)), ['kept'])
  const { BackupSummaries } = await db.listBackups({ TableName, BackupType: 'SYSTEM' })
  t.is(BackupSummaries!.length, 1)
})
