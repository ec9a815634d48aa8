/** `tavola copy` has none of the faults that users of other migration tools have reported. */
import test, { type ExecutionContext } from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import type { Surroundings } from '../../server/tools/transfer/copy/context.ts'
import { fill } from '../api/api.ts'
import { answerOf, refusalOf } from '../helpers/api-proxy.ts'
import { itemsOf, STREAM, setUp, startSides } from './copying.ts'
import { ScriptedStream } from './scripted-stream.ts'

const apis = await startSides()
const [source, target] = apis

const HOUR_MS = 3600_000
const REPAIR = 'The tables will be compared'

/** Starts a switch on a scripted stream with the open shard `first`, and waits until it asks for confirmation. */
async function following(t: ExecutionContext, more?: Partial<Surroundings>) {
  const world = await setUp(t, apis, itemsOf(3), { more: STREAM })
  const { TableName } = world
  const stream = new ScriptedStream()
  const first = stream.add('first')
  world.from.intercept = stream.intercept
  const run = world.start({ follow: true, switch: true }, more)
  await run.says('The target is ready')
  let version = 0
  /** Changes an item, and returns its key for a record. */
  const write = async (pk: number) => {
    await source.docs.put({ TableName, Item: { pk, version: ++version } })
    return pk
  }
  /** Without a repair, only the stream can have brought the changes. */
  const switchesWithoutRepair = async () => {
    t.is(await run.finish(), 0)
    t.false(run.output.messages.includes(REPAIR))
    await world.assertEqual()
  }
  return { ...world, stream, first, run, write, switchesWithoutRepair }
}

test.serial('an item keeps its newest version when a child shard is read before its parent', async t => {
  const { stream, first, write, run, switchesWithoutRepair } = await following(t)
  const [older, newer] = [await write(1), await write(1)]
  Object.assign(first, { keys: [older], isClosed: true, emptyPages: Number.POSITIVE_INFINITY })
  stream.add('child', 'first').keys.push(newer)
  await run.reaches(() => stream.served.length === 1)
  first.emptyPages = 0
  await switchesWithoutRepair()
  t.deepEqual(stream.served, ['child', 'first'])
})

test.serial('new shards are found, also beyond the first hundred', async t => {
  const { stream, write, run, switchesWithoutRepair } = await following(t)
  const key = await write(7)
  for (let i = 0; i < 100; i++) stream.add(`other-${i}`, `other-${i + 1}`).isClosed = true
  stream.add('last', 'other-0').keys.push(key)
  await run.reaches(() => stream.served.includes('last'))
  await switchesWithoutRepair()
})

test.serial('an iterator that expires before the first record loses nothing, nor does a later one', async t => {
  const { stream, first, write, run, switchesWithoutRepair } = await following(t)
  for (const key of [7, 8]) {
    first.keys.push(await write(key))
    stream.generation++
    await run.reaches(() => stream.served.length === first.keys.length)
  }
  await switchesWithoutRepair()
})

test.serial('the records in the last page of a shard are copied', async t => {
  const { stream, first, write, switchesWithoutRepair } = await following(t)
  Object.assign(first, { keys: [await write(7), await write(8)], isClosed: true })
  stream.add('child', 'first')
  await switchesWithoutRepair()
  t.deepEqual(stream.served, ['first'])
})

test.serial('a closed shard is read to its end, through empty pages', async t => {
  const { stream, first, write, switchesWithoutRepair } = await following(t)
  stream.recordsPerPage = 1
  Object.assign(first, { keys: [await write(7), await write(8), await write(9)], isClosed: true, emptyPages: 30 })
  stream.add('child', 'first')
  await switchesWithoutRepair()
})

test.serial('a shard does not wait for a parent that has expired', async t => {
  const { stream, write, run, switchesWithoutRepair } = await following(t)
  const key = await write(7)
  stream.add('orphan', 'expired').keys.push(key)
  await run.reaches(() => stream.served.includes('orphan'))
  await switchesWithoutRepair()
})

test.serial('a shard that no longer exists blocks nothing, and its lost changes are repaired', async t => {
  const { stream, write, run, TableName, assertEqual } = await following(t)
  await write(7)
  await source.docs.delete({ TableName, Key: { pk: 0 } })
  stream.shards.delete('first')
  stream.add('child', 'first')
  await run.says('The shard first disappeared')
  t.is(await run.finish(), 0)
  await assertEqual()
})

test.serial('the children of a shard are looked for as soon as it ends', async t => {
  const { stream, first, write, run, switchesWithoutRepair } = await following(t, { timing: { listMs: HOUR_MS } })
  const key = await write(7)
  first.isClosed = true
  stream.add('child', 'first').keys.push(key)
  await run.reaches(() => stream.served.includes('child'))
  await switchesWithoutRepair()
})

test.serial('trimmed records are reported, and their changes are repaired', async t => {
  const { from, stream, write, run, assertEqual } = await following(t)
  await write(1)
  from.intercept = exchange => {
    if (exchange.operation !== 'GetRecords') return stream.intercept(exchange)
    from.intercept = stream.intercept
    return refusalOf('TrimmedDataAccessException')
  }
  await run.says('Unread records of the stream have expired')
  t.is(await run.finish(), 0)
  await assertEqual()
})

test.serial('a copy that was stopped for a day repairs what the stream no longer has', async t => {
  const { run, write, start, assertEqual } = await following(t)
  await run.kill()
  await write(1)
  const later = start({ follow: true, switch: true }, { now: () => Date.now() + 24 * HOUR_MS })
  t.is(await later.finish(), 0)
  t.regex(later.output.messages, /not read for almost a day/)
  await assertEqual()
})

test.serial('a scan may take longer than the stream keeps its records', async t => {
  const { TableName, from, to, start, assertEqual } = await setUp(t, apis, itemsOf(3), { more: STREAM })
  const stream = new ScriptedStream()
  const shard = stream.add('first')
  const slowTarget = Promise.withResolvers<undefined>()
  let [writes, reads, hours] = [0, 0, 0]
  to.intercept = ({ operation }) => (operation === 'BatchWriteItem' && ++writes ? slowTarget.promise : undefined)
  from.intercept = exchange => {
    if (exchange.operation === 'GetRecords') reads++
    return stream.intercept(exchange)
  }
  const run = start({ follow: true, switch: true, segments: 1 }, { now: () => Date.now() + hours * HOUR_MS })
  await run.reaches(() => writes > 0)
  await source.docs.delete({ TableName, Key: { pk: 1 } })
  shard.keys.push(1)
  for (; hours < 60; hours += 20) {
    const before = reads
    await run.reaches(() => reads > before + 2)
  }
  shard.keys[0] = -1
  slowTarget.resolve(undefined)
  t.is(await run.finish(), 0)
  t.false(run.output.messages.includes(REPAIR))
  await assertEqual()
})

test.serial('items arrive exactly as they are, without a marker attribute', async t => {
  const { TableName, start } = await setUp(t, apis, [])
  const Item = {
    pk: { N: '12345678901234567890123456789012345678' },
    'caf\\é': { M: { '\n': { L: [{ NULL: true }, { BOOL: false }, { S: '' }, { B: Uint8Array.of(0, 255) }] } } },
    sets: { L: [{ SS: ['b', '😀'] }, { NS: ['0.1', '-1'] }, { BS: [Uint8Array.of(1)] }] },
  }
  const replayed = { ...Item, pk: { N: '1' } }
  await source.db.putItem({ TableName, Item })
  const run = start({ follow: true, switch: true })
  await run.says('The target is ready')
  await source.db.putItem({ TableName, Item: replayed })
  t.is(await run.finish(), 0)
  for (const { pk } of [Item, replayed]) {
    const [original, copy] = await Promise.all(apis.map(({ db }) => db.getItem({ TableName, Key: { pk } })))
    t.deepEqual(Object.keys(copy!.Item!).sort(), Object.keys(Item).sort())
    t.deepEqual(copy!.Item, original!.Item)
  }
})

test.serial('the description of an on-demand table becomes valid CreateTable input', async t => {
  const { from, to, start, TableName } = await setUp(t, apis, [], { global: { byOwner: { key: 'owner:S' } } })
  from.intercept = async ({ operation, forward }) => {
    if (operation !== 'DescribeTable') return undefined
    const { Table } = (await forward()).output
    const [index] = Table.GlobalSecondaryIndexes
    const leaving = { ...index, IndexName: 'old', IndexStatus: 'DELETING' }
    Table.GlobalSecondaryIndexes.push({ ...leaving, KeySchema: [{ AttributeName: 'old', KeyType: 'HASH' }] })
    Table.AttributeDefinitions.push({ AttributeName: 'old', AttributeType: 'S' })
    Table.OnDemandThroughput = { MaxReadRequestUnits: -1, MaxWriteRequestUnits: 500 }
    return answerOf({ Table: { ...Table, Replicas: [{ RegionName: 'eu-west-1' }] } })
  }
  const inputs: object[] = []
  to.intercept = ({ operation, input }) => void (operation === 'CreateTable' && inputs.push(input))
  const run = start()
  t.is(await run.exit, 0)
  t.regex(run.output.messages, /The region eu-west-1 is left out/)
  const keyOf = (AttributeName: string) => [{ AttributeName, KeyType: 'HASH' }]
  t.deepEqual(inputs, [
    {
      TableName,
      AttributeDefinitions: (await source.db.describeTable({ TableName })).Table!.AttributeDefinitions,
      KeySchema: keyOf('pk'),
      BillingMode: 'PAY_PER_REQUEST',
      OnDemandThroughput: { MaxWriteRequestUnits: 500 },
      GlobalSecondaryIndexes: [
        { IndexName: 'byOwner', KeySchema: keyOf('owner'), Projection: { ProjectionType: 'ALL' } },
      ],
    },
  ])
})

test.serial('throttled writes and unprocessed reads are repeated, in the scan and in the replay', async t => {
  const { TableName, from, to, start, assertEqual } = await setUp(t, apis, itemsOf(60))
  let [writes, reads] = [0, 0]
  to.intercept = ({ operation, input }) => {
    if (operation !== 'BatchWriteItem' || ++writes % 3 === 0) return undefined
    if (writes % 3 === 1) return refusalOf('ProvisionedThroughputExceededException')
    return answerOf({ UnprocessedItems: input.RequestItems })
  }
  from.intercept = ({ operation, input }) =>
    operation === 'BatchGetItem' && ++reads % 2 === 1
      ? answerOf({ Responses: {}, UnprocessedKeys: input.RequestItems })
      : undefined
  const run = start({ follow: true, switch: true })
  await run.says('The target is ready')
  await fill(source.docs, TableName, itemsOf(20, { version: 2 }))
  t.is(await run.finish(), 0)
  t.true(reads >= 2)
  await assertEqual()
})

test.serial('a replayed write that the target refuses stops the copy, and is written by the next run', async t => {
  const { to, first, write, run, start, assertEqual } = await following(t)
  to.intercept = ({ operation }) =>
    operation === 'BatchWriteItem' ? refusalOf('ValidationException', 'No') : undefined
  first.keys.push(await write(7))
  await t.throwsAsync(run.exit, { message: /refused the item {"pk":{"N":"7"}}: No$/ })
  to.intercept = () => undefined
  t.is(await start({ follow: true, switch: true }).finish(), 0)
  await assertEqual()
})

test.serial('a write that arrives after its connection was lost does not leave an old version behind', async t => {
  let offset = 0
  const more = { timing: { lateWriteMs: HOUR_MS }, now: () => Date.now() + offset }
  const { to, first, write, run, read, switchesWithoutRepair } = await following(t, more)
  let late: (() => Promise<unknown>) | undefined
  to.intercept = ({ operation, forward }) => {
    if (operation !== 'BatchWriteItem' || late) return undefined
    late = forward
    return 'drop'
  }
  for (const version of [1, 2]) {
    first.keys.push(await write(0))
    await run.reaches(async () => (await read(target))[0]!.version === version)
  }
  await late!()
  t.is((await read(target))[0]!.version, 1)
  offset = HOUR_MS
  await switchesWithoutRepair()
})

test.serial('the segments of the scan run at the same time', async t => {
  const { from, start, assertEqual } = await setUp(t, apis, itemsOf(40))
  const waiting = new Set<number>()
  from.intercept = async ({ operation, input }) => {
    if (operation === 'Scan') await until(() => waiting.add(input.Segment).size === 5)
    return undefined
  }
  t.is(await start({ segments: 5 }).exit, 0)
  await assertEqual()
})

test.serial('expired items can be skipped, and do not count as differences', async t => {
  const now = Math.round(Date.now() / 1000)
  const items = [now - 60, now + 3600, 1000, 'text'].map((expires, pk) => ({ pk, expires }))
  const { from, start, read } = await setUp(t, apis, items)
  // The source has not deleted the item yet, as happens on AWS for days.
  const TimeToLiveDescription = { TimeToLiveStatus: 'ENABLED', AttributeName: 'expires' }
  from.intercept = ({ operation }) =>
    operation === 'DescribeTimeToLive' ? answerOf({ TimeToLiveDescription }) : undefined
  const run = start({ skipExpired: true, without: ['ttl'] })
  t.is(await run.exit, 0)
  t.regex(run.output.messages, /Copied 3 items in .*, and skipped 1 expired item\./)
  t.deepEqual(await read(target), items.slice(1))
  t.is(await start({ verify: true }).exit, 0)
})

test.serial('a busy source whose clock is behind is offered for the switch', async t => {
  const { from, start } = await setUp(t, apis, itemsOf(3), { more: STREAM })
  const stream = new ScriptedStream()
  const shard = stream.add('first')
  from.intercept = async exchange => {
    const now = Date.now() - 150_000
    shard.keys.push(1)
    const answer = stream.intercept(exchange) ?? (await exchange.forward())
    for (const { dynamodb } of answer.output.Records ?? []) dynamodb.ApproximateCreationDateTime = now / 1000
    return { ...answer, headers: { date: new Date(now).toUTCString() } }
  }
  await t.notThrowsAsync(start({ follow: true, switch: true }).says('The target is ready'))
})

test.serial('many shards are read at once, and the command says that it waits for them', async t => {
  const { from, start } = await setUp(t, apis, [], { more: STREAM })
  const stream = new ScriptedStream()
  for (let i = 0; i < 160; i++) stream.add(`shard-${i}`)
  const gate = Promise.withResolvers<void>()
  let reads = 0
  from.intercept = async exchange => {
    if (exchange.operation === 'GetRecords' && ++reads) await gate.promise
    return stream.intercept(exchange)
  }
  let shown = ''
  const messages = { isTTY: true, columns: 200, write: (text: string) => (shown += text) }
  const run = start({ follow: true, switch: true }, { messages, timing: { readyMs: 0 } })
  await run.reaches(() => reads === 40 && shown.includes('Waiting until the stream'))
  await run.reaches(() => shown.includes('is read (behind in 0 of 160 shards)'))
  gate.resolve()
  await t.notThrowsAsync(run.reaches(() => shown.includes('The target is ready')))
})

test.serial('an item that is older than an index and does not fit it is copied by the advised steps', async t => {
  const { TableName, start, assertEqual } = await setUp(t, apis, [{ pk: 1, g: 7 }])
  const KeySchema = [{ AttributeName: 'g', KeyType: 'HASH' as const }]
  await source.db.updateTable({
    TableName,
    AttributeDefinitions: [{ AttributeName: 'g', AttributeType: 'S' }],
    GlobalSecondaryIndexUpdates: [{ Create: { IndexName: 'byG', KeySchema, Projection: { ProjectionType: 'ALL' } } }],
  })
  await t.throwsAsync(start().exit, { message: /IndexName: byG\n.*Delete that index in the target/ })
  await target.db.updateTable({ TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'byG' } }] })
  await until(async () => !(await target.db.describeTable({ TableName })).Table!.GlobalSecondaryIndexes)
  t.is(await start().exit, 0)
  await assertEqual()
})

test.serial('a source with more indexes than the target allows gets a remedy', async t => {
  const { from, start } = await setUp(t, apis, [], { global: { byOwner: { key: 'owner:S' } } })
  from.intercept = async ({ forward }) => {
    const answer = await forward()
    const indexes = answer.output.Table?.GlobalSecondaryIndexes
    for (let i = 0; i < 20; i++) indexes?.push({ ...indexes[0], IndexName: `more${i}` })
    return answer
  }
  await t.throwsAsync(start().exit, { message: /limit of 20\nCreate the target yourself/ })
})
