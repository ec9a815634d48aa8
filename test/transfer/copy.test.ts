/** `tavola copy`: its plan, resuming, verification, the switch and the way back. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import test from 'ava'
import { launchTavola } from '../../scripts/harness/process.ts'
import { defaultReadCapacity } from '../../server/tools/transfer/copy/plan.ts'
import { digestOf } from '../../server/tools/transfer/digest.ts'
import { connect } from '../../server/tools/transfer/endpoint.ts'
import { dumpTable } from '../../server/tools/transfer/files/dump.ts'
import { loadPaths } from '../../server/tools/transfer/files/load.ts'
import { createTable, describeTable, readDefinition } from '../../server/tools/transfer/tables.ts'
import { keyOf, policyOf, tableOf, writeCredentials } from '../api/access.ts'
import { type Api, fill, makeTable, refusal, startOwnApi } from '../api/api.ts'
import { answerOf, refusalOf } from '../helpers/api-proxy.ts'
import { tempFolder } from '../helpers/temp.ts'
import { DEFAULTS, itemsOf, STREAM, setUp, startCopy, startSides } from './copying.ts'
import { ScriptedStream } from './scripted-stream.ts'

const apis = await startSides()
const [source, target] = apis

const SWITCH = { follow: true, switch: true }
const READY = 'The target is ready'

async function definitionOf({ node }: Api, name: string) {
  const endpoint = connect({ url: node.endpoint })
  return (await readDefinition(endpoint, await describeTable(endpoint, name))).definition
}

async function addSettings(TableName: string): Promise<void> {
  const ResourceArn = (await source.db.describeTable({ TableName })).Table!.TableArn
  const Policy = JSON.stringify(
    policyOf({ Effect: 'Deny', Principal: '*', Action: 'dynamodb:Query', Resource: ResourceArn }),
  )
  await source.db.tagResource({ ResourceArn, Tags: [{ Key: 'team', Value: 'shop' }] })
  await source.db.putResourcePolicy({ ResourceArn, Policy })
  await source.db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } })
}

test.serial('the command copies definitions, settings and items, and leaves no files', async t => {
  const spec = { global: { byOwner: { key: 'owner:S' } }, more: STREAM }
  const { TableName, state, assertEqual } = await setUp(t, apis, itemsOf(70, { owner: 'me' }), spec)
  await addSettings(TableName)
  const other = await makeTable(source.db, { key: 'pk:S | sk:B' })
  const sides = ['--from', source.node.endpoint, '--to', target.node.endpoint, '--state', state]
  const run = launchTavola([TableName, `${other}=renamed`, ...sides], { command: ['copy'] })
  t.is((await run.exit).code, 0, run.stderr())
  t.regex(run.stderr(), /Copied 70 items/)
  await assertEqual()
  t.deepEqual(await definitionOf(target, TableName), await definitionOf(source, TableName))
  t.is((await definitionOf(target, 'renamed')).table.KeySchema.length, 2)
  t.false(existsSync(state))
})

test.serial('a switch without a confirmation changes nothing', async t => {
  const { TableName, from, to, state } = await setUp(t, apis, [])
  const run = launchTavola([TableName, '--from', from.url, '--to', to.url, '--state', state, '--switch'], {
    command: ['copy'],
  })
  t.is((await run.exit).code, 1)
  t.regex(run.stderr(), /tavola: The input ended, so nothing was switched/)
})

test.serial('a dry run prints the plan and only reads', async t => {
  const { TableName, from, to, state, start } = await setUp(t, apis, itemsOf(3))
  await addSettings(TableName)
  const operations: string[] = []
  from.intercept = to.intercept = ({ operation }) => void operations.push(operation)
  const run = start({ ...SWITCH, dryRun: true, denyWrites: true, writeCapacity: 50, without: ['tags'] })
  t.is(await run.exit, 0)
  t.deepEqual(run.output.results.trim().split('\n  ').slice(1), [
    `Create ${TableName} at ${to.url} and copy the items.`,
    'Give it the key pk (N), on-demand capacity.',
    'Enable a stream of keys on the source, and follow it.',
    'Deny writes to the source at the switch.',
    'Write at most 50 capacity units per second.',
    'Carry over these settings, unless the target has its own: time to live, resource policy.',
    'Leave the resource policy out if the target is not in the account 123456789012. --with-policy carries it over to any account.',
  ])
  t.true(operations.every(operation => /^(Describe|Get|List)/.test(operation)))
  t.deepEqual(readdirSync(state), [])
})

test.serial('a copy that could destroy data is refused before anything is changed', async t => {
  const { TableName, from, start, read } = await setUp(t, apis, itemsOf(3))
  await t.throwsAsync(start({ to: { url: from.url } }).exit, { message: /are the same table/ })
  const tables = [TableName, 'missing'].map(name => ({ source: name, target: name }))
  await t.throwsAsync(start({ tables }).exit, { message: /^There is no table missing at/ })
  const otherKey = await makeTable(target.db, { key: 'pk:S' })
  await t.throwsAsync(start({ tables: [{ source: TableName, target: otherKey }] }).exit, {
    message: /is pk \(N\), but that of the target is pk \(S\)/,
  })
  await makeTable(target.db, { name: TableName, key: 'pk:N' })
  await fill(target.docs, TableName, [{ pk: 9 }])
  await t.throwsAsync(start().exit, { message: /has items.*Add --overwrite/ })
  t.deepEqual(await read(target), [{ pk: 9 }])
})

test.serial('a killed copy resumes after the last page that was written', async t => {
  const { from, to, state, start, assertEqual } = await setUp(t, apis, itemsOf(100))
  let writes = 0
  to.intercept = ({ operation }) =>
    operation === 'BatchWriteItem' && ++writes > 1 ? refusalOf('ThrottlingException') : undefined
  // Under a capacity limit, the first page has ten items.
  const first = start({ segments: 1, readCapacity: 1000, concurrency: 1 })
  await first.reaches(() => writes > 1)
  t.deepEqual(new Set(readdirSync(state).map(name => statSync(`${state}/${name}`).mode & 0o777)), new Set([0o600]))
  await t.throwsAsync(start().exit, { message: /^Another command is copying between these tables/ })
  await first.kill()
  to.intercept = () => undefined
  let scanned = 0
  from.intercept = async ({ operation, forward }) => {
    const answer = await forward()
    if (operation === 'Scan' && answer.output.Count !== undefined) scanned += answer.output.Count
    return answer
  }
  const second = start()
  t.is(await second.exit, 0)
  t.regex(second.output.messages, /Resume the copy.*Copied 100 items/s)
  t.is(scanned, 90)
  await assertEqual()
})

test.serial(
  'a verification lists the keys that differ in both directions, and --overwrite writes only those',
  async t => {
    const { TableName, to, start, assertEqual } = await setUp(t, apis, itemsOf(150))
    t.is(await start().exit, 0)
    t.is(await start({ verify: true }).exit, 0)
    await target.docs.delete({ TableName, Key: { pk: 1 } })
    await fill(target.docs, TableName, [{ pk: 2, extra: true }, { pk: 999 }])
    const run = start({ verify: true })
    t.is(await run.exit, 2)
    t.deepEqual(run.output.results.trim().split('\n').sort(), [
      `${TableName}\tdifferent\t{"pk":{"N":"2"}}`,
      `${TableName}\tonly-in-source\t{"pk":{"N":"1"}}`,
      `${TableName}\tonly-in-target\t{"pk":{"N":"999"}}`,
    ])
    const writes: unknown[] = []
    to.intercept = ({ operation, input }) =>
      void (operation === 'BatchWriteItem' && writes.push(...input.RequestItems[TableName]))
    t.is(await start({ overwrite: true }).exit, 0)
    t.is(writes.length, 3)
    await assertEqual()
  },
)

test.serial('a verification does not report a change that is on its way', async t => {
  const { TableName, to, start } = await setUp(t, apis, itemsOf(3))
  t.is(await start().exit, 0)
  const Item = { pk: 1, version: 2 }
  await source.docs.put({ TableName, Item })
  let reads = 0
  to.intercept = async ({ operation }) => {
    if (operation === 'BatchGetItem' && ++reads === 3) await target.docs.put({ TableName, Item })
    return undefined
  }
  t.is(await start({ verify: true, segments: 1 }).exit, 0)
  t.is(reads, 3)
})

test.serial('digests ignore the order of names and set members and the spelling of numbers, and nothing else', t => {
  const digest = (item: object) => digestOf(item as never, undefined, 0)
  t.is(
    digest({ a: { NS: ['1.0', '2'] }, b: { M: { x: { N: '1E2' }, y: { SS: ['p', 'q'] } } } }),
    digest({ b: { M: { y: { SS: ['q', 'p'] }, x: { N: '100' } } }, a: { NS: ['2', '1'] } }),
  )
  const [one, two] = [{ N: '1' }, { N: '2' }]
  const values = [
    one,
    { S: '1' },
    { NS: ['1'] },
    { SS: ['1'] },
    { L: [one, two] },
    { L: [two, one] },
    { M: {} },
    { L: [] },
  ]
  t.is(new Set(values.map(a => digest({ a }))).size, values.length)
})

test.serial('only a provisioned table on AWS has a default limit for reads', async t => {
  const table = {
    ...tableOf('orders'),
    ProvisionedThroughput: { ReadCapacityUnits: 90, WriteCapacityUnits: 1 },
  } as never
  const aws = 'https://dynamodb.eu-west-1.amazonaws.com'
  t.is(await defaultReadCapacity(aws, table), 45)
  t.is(await defaultReadCapacity(aws, tableOf('orders') as never), undefined)
  t.is(await defaultReadCapacity('http://127.0.0.1:8000', table), undefined)
})

test.serial('a setting that the target refuses is reported, until it is left out', async t => {
  const { TableName, to, start, assertEqual } = await setUp(t, apis, itemsOf(3))
  await addSettings(TableName)
  to.intercept = ({ operation }) => (operation === 'PutResourcePolicy' ? refusalOf('ValidationException') : undefined)
  const run = start()
  t.is(await run.exit, 3)
  t.regex(run.output.messages, /The resource policy could not be set/)
  await assertEqual()
  t.is(await start({ without: ['policy'] }).exit, 0)
})

test.serial('another account gets the policy only on request, and deletion protection can be left out', async t => {
  const { TableName, state, start } = await setUp(t, apis, itemsOf(1), { more: { DeletionProtectionEnabled: true } })
  await addSettings(TableName)
  const credentials = await writeCredentials(await tempFolder(t), { other: { account: '222222222222' } })
  const { node } = await startOwnApi(t, { inMemory: true, auth: 'required', credentials })
  const to = { url: node.endpoint, credentials: keyOf('other') }
  const other = connect(to)
  async function receivedBy(name: string): Promise<[hasPolicy: boolean, isProtected: boolean]> {
    const { table, settings } = (await readDefinition(other, await describeTable(other, name))).definition
    return [settings.policy !== undefined, table.DeletionProtectionEnabled ?? false]
  }
  const run = start({ to })
  t.is(await run.exit, 0)
  t.regex(run.output.messages, /Give it .*deletion protection.*policy is left out.*--with-policy/s)
  t.deepEqual(await receivedBy(TableName), [false, true])
  const tables = [{ source: TableName, target: 'asked' }]
  t.is(await start({ to, tables, withPolicy: true, without: ['protection'] }).exit, 0)
  t.deepEqual(await receivedBy('asked'), [true, false])

  const { path } = await dumpTable(connect({ url: source.node.endpoint }), TableName, state)
  for (const withPolicy of [false, true]) {
    await loadPaths(other, [path], { table: `loaded-${withPolicy}`, withPolicy })
    t.deepEqual(await receivedBy(`loaded-${withPolicy}`), [withPolicy, true])
  }
})

test.serial('a switch and the way back copy only changes, and only one direction can run', async t => {
  const { TableName, from, to, back, start, read, assertEqual } = await setUp(t, apis, itemsOf(30))
  await addSettings(TableName)
  const first = start({ follow: true })
  await first.says('The target has caught up')
  await first.kill()
  t.deepEqual(Object.keys((await definitionOf(target, TableName)).settings), ['tags'])
  await t.throwsAsync(start({ ...back, ...SWITCH }).exit, { message: /in the other direction is not finished/ })
  await t.throwsAsync(start().exit, { message: /Add --follow or --switch/ })
  await source.docs.delete({ TableName, Key: { pk: 0 } })
  t.is(await start({ ...SWITCH, verify: true }).finish(), 0)
  await assertEqual()
  const left = await definitionOf(source, TableName)
  t.is(left.table.StreamSpecification, undefined)
  t.deepEqual((await definitionOf(target, TableName)).settings, left.settings)

  await fill(target.docs, TableName, [{ pk: 1, version: 2 }, { pk: 99 }])
  await target.docs.delete({ TableName, Key: { pk: 2 } })
  const newer = await read(target)
  t.is(await start({ ...SWITCH, overwrite: true }).exit, 0)
  t.deepEqual(await read(target), newer)

  from.intercept = to.intercept = ({ operation }) => (operation === 'Scan' ? refusalOf('Unexpected') : undefined)
  t.is(await start({ ...back, ...SWITCH }).finish(), 0)
  from.intercept = to.intercept = () => undefined
  t.deepEqual(await read(source), newer)
})

test.serial('differences stop a switch that verifies, and --overwrite repairs them', async t => {
  const { TableName, start, assertEqual } = await setUp(t, apis, itemsOf(3))
  await makeTable(target.db, { name: TableName, key: 'pk:N' })
  const first = start({ follow: true })
  await first.says('The target has caught up')
  await first.kill()
  await fill(target.docs, TableName, [{ pk: 9 }])
  t.is(await start({ ...SWITCH, verify: true }).finish(), 2)
  t.is(await start({ ...SWITCH, verify: true, overwrite: true }).finish(), 0)
  await assertEqual()
})

test.serial('a switch waits while the source is written', async t => {
  const { TableName, from, start, assertEqual } = await setUp(t, apis, [], { more: STREAM })
  const run = start(SWITCH)
  await run.says(READY)
  let writes = 0
  from.intercept = async ({ operation }) => {
    if (operation === 'GetRecords' && writes < 30) await source.docs.put({ TableName, Item: { pk: writes++ } })
    return undefined
  }
  t.is(await run.finish(), 0)
  t.is(writes, 30)
  t.notRegex(run.output.messages, /tables are compared/)
  await assertEqual()
  t.like((await definitionOf(source, TableName)).table, STREAM)
})

for (const kind of ['another server', 'Tavola'])
  test.serial(`a switch copies the changes whose records ${kind} has not shown yet`, async t => {
    const { TableName, from, start, assertEqual } = await setUp(t, apis, itemsOf(3), { more: STREAM })
    const silent = new ScriptedStream()
    silent.add('only')
    from.intercept =
      kind === 'Tavola'
        ? ({ operation, input }) =>
            operation === 'GetRecords' ? answerOf({ Records: [], NextShardIterator: input.ShardIterator }) : undefined
        : silent.intercept
    const run = start(SWITCH)
    await run.says(READY)
    await fill(source.docs, TableName, [{ pk: 1, version: 2 }, { pk: 9 }])
    await source.docs.delete({ TableName, Key: { pk: 0 } })
    t.is(await run.finish(), 0)
    await assertEqual()
    t.regex(run.output.messages, /found 3 differences.*The target has all changes/s)
  })

test.serial('a switch that skips its comparison does not claim to have all changes', async t => {
  const { from, start } = await setUp(t, apis, itemsOf(3), { more: STREAM })
  const silent = new ScriptedStream()
  silent.add('only')
  from.intercept = silent.intercept
  const run = start({ ...SWITCH, skipComparison: true })
  t.is(await run.finish(), 0)
  t.regex(run.output.messages, /may lack late changes/)
  t.notRegex(run.output.messages, /has all changes|Compared/)
})

test.serial('a stream that somebody disables stops the copy, and the next run repairs the gap', async t => {
  const { TableName, start, assertEqual } = await setUp(t, apis, itemsOf(3), { more: STREAM })
  const first = start({ follow: true })
  await first.says('The target has caught up')
  await source.db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } })
  await t.throwsAsync(first.exit, { message: /was disabled/ })
  await source.docs.delete({ TableName, Key: { pk: 0 } })
  t.is(await start(SWITCH).finish(), 0)
  await assertEqual()
})

test.serial('--deny-writes is undone if the source does not enforce it', async t => {
  const { TableName, start } = await setUp(t, apis, [])
  await addSettings(TableName)
  const { settings } = await definitionOf(source, TableName)
  await t.throwsAsync(start({ ...SWITCH, denyWrites: true }).finish(), { message: /does not enforce the policy/ })
  t.deepEqual((await definitionOf(source, TableName)).settings, settings)
})

test.serial('--deny-writes stops the writers of the source until it is undone, or until the way back', async t => {
  const state = await tempFolder(t)
  const credentialsFile = await writeCredentials(state, { mover: { policy: policyOf({}) } })
  const guarded = await startOwnApi(t, { inMemory: true, auth: 'required', credentials: credentialsFile })
  const from = { url: guarded.node.endpoint, credentials: keyOf('mover') }
  const to = { url: target.node.endpoint }
  const application = connect(from)
  const write = () => refusal(application.call('PutItem', { TableName: 'guarded', Item: { pk: { S: 'a' } } }))
  await createTable(application, tableOf('guarded') as never)
  t.is(await write(), 'done')
  const options = { ...DEFAULTS, ...SWITCH, tables: [{ source: 'guarded', target: 'guarded' }], state, from, to }
  const timing = { policyMs: 60_000 }
  const follow = async (name: string) => {
    const run = startCopy(t, { ...options, switch: false, tables: [{ source: 'guarded', target: name }] }, { timing })
    await run.says('The target has caught up')
    await run.kill()
  }
  const interrupted = startCopy(t, { ...options, denyWrites: true, quietSeconds: 3600 }, { timing })
  interrupted.finish().catch(() => {})
  await interrupted.says('Writes are denied')
  await interrupted.kill()
  await follow('unrelated')
  t.regex(await write(), /AccessDeniedException/)
  await follow('guarded')
  t.is(await write(), 'done')
  t.is(await startCopy(t, { ...options, denyWrites: true }, { timing }).finish(), 0)
  t.regex(await write(), /AccessDeniedException/)
  t.deepEqual((await definitionOf(target, 'guarded')).settings, {})
  await target.docs.put({ TableName: 'guarded', Item: { pk: 'b' } })
  t.is(await startCopy(t, { ...options, from: to, to: from }, { timing }).finish(), 0)
  t.is(await write(), 'done')
  t.like(await application.call('Scan', { TableName: 'guarded', ConsistentRead: true }), { Count: 2 })
})
