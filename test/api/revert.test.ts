/** StartBulkRevertItems and `tavola revert`. The simulation compares reverts with a model during faults. */
import { randomUUID } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test from 'ava'
import { eventually, until } from '../../scripts/harness/wait.ts'
import { connect } from '../../server/tools/transfer/endpoint.ts'
import { type RevertOptions, type RevertRequest, revert } from '../../server/tools/undo/revert.ts'
import type { Listed, Operation } from '../../server/tools/undo/revert-texts.ts'
import { type Api, fill, indexed, makeTable, type Plain, startApi, startOwnApi, type TableSpec } from './api.ts'
import { itemsOf } from './backups.ts'

const shared = await startApi()

/** Returns a time between all earlier and all later writes, in epoch seconds. */
async function mark(): Promise<number> {
  await sleep(3)
  const time = Date.now() / 1000
  await sleep(3)
  return time
}

async function tableWith(items: Plain[], spec: Partial<TableSpec> = {}, { db, docs, node }: Api = shared) {
  const endpoint = connect({ url: node.endpoint, credentials: { accessKeyId: 'test', secretAccessKey: 'secret' } })
  const TableName = await makeTable(db, { key: 'pk:S', ...spec })
  await fill(docs, TableName, items)
  await db.updateContinuousBackups({
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  })
  await until(async () => JSON.stringify(await db.describeContinuousBackups({ TableName })).includes('Earliest'))
  const describe = async (name: string, input: object) =>
    (await endpoint.call<{ BulkOperationDescription: Operation }>(name, input)).BulkOperationDescription
  const from = await mark()
  const start = (more = {}) =>
    describe('StartBulkRevertItems', { TableName, ClientToken: randomUUID(), RevertFromTime: from, ...more })
  const current = ({ BulkOperationArn }: Operation) => describe('DescribeBulkOperation', { BulkOperationArn })
  async function ended(operation: Operation): Promise<Operation> {
    await until(async () => (await current(operation)).EndTime !== undefined)
    return current(operation)
  }
  async function list({ BulkOperationArn }: Operation, List: string): Promise<(Listed & { Reason: string })[]> {
    const all = []
    let page: { Items?: (Listed & { Reason: string })[]; NextToken?: string } = {}
    do {
      page = await endpoint.call('ListBulkRevertItems', {
        TableName,
        BulkOperationArn,
        List,
        NextToken: page.NextToken,
      })
      all.push(...page.Items!)
    } while (page.NextToken)
    return all
  }
  /** Returns what the command prints, and whether it succeeds. */
  async function command(request: Partial<RevertRequest> = {}, options: Partial<RevertOptions> = {}) {
    const lines: string[] = []
    const progress = { say: (line: string) => void lines.push(line), show: () => () => {} }
    const given = { from: String(from), to: 'now', progress, confirm: async () => {}, ...options }
    const isComplete = await revert(endpoint, { TableName, OnConflict: 'SKIP', ...request }, given)
    return { isComplete, text: lines.join('\n') }
  }
  return {
    ...{ TableName, from, endpoint, start, current, ended, list, command },
    run: async (more = {}) => ended(await start(more)),
    put: (...items: Plain[]) => fill(docs, TableName, items),
    remove: (pk: string) => docs.delete({ TableName, Key: { pk } }),
    items: () => itemsOf(docs, TableName),
  }
}

const many = (count: number, v: unknown) => Array.from({ length: count }, (_, n) => ({ pk: `k${1000 + n}`, v }))
const reasons = (skipped: { Key: Listed['Key']; Reason: string }[]) =>
  skipped.map(({ Key, Reason }) => `${Key.pk!.S} ${Reason}`).sort()

test('a revert puts items back, repairs the index, and can be undone', async t => {
  const good = ['changed', 'deleted', 'same', 'untouched'].map(pk => ({ pk, g: 'old', set: new Set(['a', 'b']) }))
  const table = await tableWith(good, { global: { byG: { key: 'g:S' } } })
  await table.put({ pk: 'changed', g: 'new' }, { pk: 'inserted' }, { pk: 'passing' }, good[2]!)
  await Promise.all(['deleted', 'passing'].map(table.remove))
  const damaged = await table.items()
  const preview = await table.run({ DryRun: true })
  t.like(preview.Revert, { ChangedItemCounts: { INSERT: 1, MODIFY: 1, REMOVE: 1 }, UndoFromTime: undefined })
  t.deepEqual((await table.list(preview, 'SAMPLES')).find(({ EventName }) => EventName === 'MODIFY') as object, {
    ...{ EventName: 'MODIFY', Key: { pk: { S: 'changed' } } },
    ...{ Before: { g: { S: 'old' }, set: { SS: ['a', 'b'] } }, After: { g: { S: 'new' } } },
  })
  t.deepEqual(await table.items(), damaged)

  const started = await table.start({ RevertToTime: preview.Revert.RevertToTime })
  t.is(started.Revert.CollectedPercent, 100, 'the revert uses the changes of its preview')
  const done = await table.ended(started)
  t.like(done, { BulkOperationStatus: 'COMPLETED', ProcessedItemCount: 3, Revert: { RevertedItemCount: 3 } })
  t.deepEqual(await table.items(), good)
  await indexed(shared.docs, table.TableName, 'byG', 4)
  const again = await table.run({ RevertToTime: done.Revert.RevertToTime })
  t.like(again, { BulkOperationStatus: 'COMPLETED', Revert: { UnchangedItemCount: 3, UndoFromTime: undefined } })
  await table.run({ RevertFromTime: done.Revert.UndoFromTime, RevertToTime: done.Revert.UndoToTime })
  t.deepEqual(await table.items(), damaged)
  const stored = await readdir(join(shared.node.dataDir!, 'backups'), { recursive: true })
  t.deepEqual(
    stored.filter(
      name =>
        [preview, done, again].some(each => name.includes(each.BulkOperationArn.split('/')[1]!)) &&
        /changes.*zst/.test(name),
    ),
    [],
  )
})

const later = ['gone', 'other', 'partly', 'recreated', 'same']
const CONFLICTS = {
  SKIP: [
    [
      { pk: 'new', c: 1 },
      { pk: 'other', a: 2, b: 2, c: 1 },
      { pk: 'partly', a: 3, b: 2 },
      { pk: 'recreated', c: 1 },
      { pk: 'same', a: 3, b: 3 },
    ],
    [...later, 'new'].sort().map(pk => `${pk} CONFLICT`),
  ],
  MERGE: [
    [
      { pk: 'new', c: 1 },
      { pk: 'other', a: 1, c: 1 },
      { pk: 'partly', a: 3 },
      { pk: 'recreated', a: 1, c: 1 },
      { pk: 'same', a: 3, b: 3 },
    ],
    ['gone CONFLICT', 'new CONFLICT', 'partly PARTLY_MERGED', 'same CONFLICT'],
  ],
  OVERWRITE: [later.map(pk => ({ pk, a: 1 })), []],
} as const

for (const [OnConflict, [expected, skipped]] of Object.entries(CONFLICTS))
  test(`later writes with ${OnConflict}`, async t => {
    const table = await tableWith(later.map(pk => ({ pk, a: 1 })))
    await table.put(...[...later, 'new'].map(pk => ({ pk, a: 2, b: 2 })))
    await table.remove('recreated')
    const RevertToTime = await mark()
    await table.put(...CONFLICTS.SKIP[0])
    await table.remove('gone')
    const done = await table.run({ RevertToTime, OnConflict })
    t.deepEqual(await table.items(), [...expected])
    t.deepEqual(reasons(await table.list(done, 'SKIPPED')), [...skipped])
    t.is(done.BulkOperationStatus, skipped.length > 0 ? 'COMPLETED_WITH_ERRORS' : 'COMPLETED')
    t.is(done.Revert.SkippedItemCount, skipped.length)
  })

test('a merge that would be too large is listed, and so are many conflicts', async t => {
  const text = 'x'.repeat(300_000)
  const table = await tableWith([{ pk: 'large', old: text }])
  await table.put({ pk: 'large' }, ...many(1300, 1))
  const RevertToTime = await mark()
  await table.put({ pk: 'large', added: text }, ...many(1300, 2))
  const skipped = await table.list(await table.run({ RevertToTime, OnConflict: 'MERGE' }), 'SKIPPED')
  t.deepEqual(reasons(skipped), [...many(1300, 0).map(({ pk }) => `${pk} CONFLICT`), 'large REFUSED'])
})

test('kinds of changes and a filter limit a revert, and expired items stay away', async t => {
  const [past, future] = [-100, 1000].map(seconds => Math.floor(Date.now() / 1000) + seconds)
  const table = await tableWith([
    { pk: 'a', by: 1 },
    { pk: 'b', by: 1 },
    { pk: 'expired', by: 2, ttl: past },
    { pk: 'prolonged', ttl: past },
  ])
  const { TableName } = table
  await table.put({ pk: 'a', by: 2 }, { pk: 'b', by: 3 }, { pk: 'c', by: 2 }, { pk: 'prolonged', by: 2, ttl: future })
  await table.remove('expired')
  await shared.db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } })
  const filter = {
    FilterExpression: '#by = :by',
    ExpressionAttributeNames: { '#by': 'by' },
    ExpressionAttributeValues: { ':by': { N: '2' } },
  }
  const { RevertToTime } = (await table.run({ DryRun: true, EventNames: ['REMOVE', 'MODIFY'] })).Revert
  const done = await table.run({ RevertToTime, EventNames: ['REMOVE', 'MODIFY'], ...filter })
  t.deepEqual(
    (await table.items()).map(({ pk, by }) => pk + by),
    ['a1', 'b3', 'c2', 'prolonged2'],
  )
  t.like(done, { ProcessedItemCount: 3, Revert: { RevertedItemCount: 1, ExpiredItemCount: 1, SkippedItemCount: 1 } })
  t.deepEqual(reasons(await table.list(done, 'SKIPPED')), ['prolonged EXPIRED'])
})

test('bad requests are refused, and a retry starts nothing', async t => {
  const { from, start, ended, endpoint } = await tableWith([])
  const plain = await makeTable(shared.db, { key: 'pk:S' })
  const refusals = [
    [{ RevertFromTime: from - 60 }, /InvalidRestoreTime.*begins only at/],
    [{ RevertFromTime: from * 1000 }, /InvalidRestoreTime.*epoch seconds/],
    [{ RevertToTime: 1e300 }, /Exception/],
    [{ RevertToTime: from + 3600 }, /InvalidRestoreTime.*in the past/],
    [{ RevertToTime: from }, /Validation.*begin before it ends/],
    [{ FilterExpression: 'a = :missing' }, /Validation.*:missing/],
    [{ ExpressionAttributeValues: { ':v': { N: '1' } } }, /Validation/],
    [{ EventNames: [] }, /Validation/],
    [{ TableName: 'absent' }, /ResourceNotFound/],
    [{ TableName: plain }, /PointInTimeRecoveryUnavailable/],
  ] as const
  for (const [more, message] of refusals) await t.throwsAsync(start(more), { message })
  const { BulkOperationArn } = await ended(await start({ ClientToken: 'once' }))
  t.like(await start({ ClientToken: 'once' }), { BulkOperationArn })
  await t.throwsAsync(start({ ClientToken: 'once', OnConflict: 'OVERWRITE' }), { message: /IdempotentParameter/ })
  const other = { TableName: plain, BulkOperationArn, List: 'SAMPLES' }
  await t.throwsAsync(endpoint.call('ListBulkRevertItems', other), { message: /has no revert/ })
})

test('a revert keeps within the capacity of its table, and is cancelled while it waits', async t => {
  const api = await startOwnApi(t, { enforceCapacity: true })
  const more = {
    BillingMode: 'PROVISIONED',
    ProvisionedThroughput: { ReadCapacityUnits: 100, WriteCapacityUnits: 1 },
  } as const
  const table = await tableWith([], { more }, api)
  await table.put(...many(3, 'x'.repeat(60_000)))
  t.is((await table.items()).length, 3)
  const operation = await table.start()
  await eventually(async () => (await table.current(operation)).ProcessedItemCount, 1)
  await t.throwsAsync(table.start(), { message: /ResourceInUse/ })
  await api.db.cancelBulkOperation({ BulkOperationArn: operation.BulkOperationArn })
  t.like(await table.ended(operation), { BulkOperationStatus: 'CANCELLED', Revert: { RevertedItemCount: 1 } })
  t.is((await table.items()).length, 2)
})

test('the command previews, asks, reports, and fails unless the revert is complete', async t => {
  const table = await tableWith(many(2, 'good'))
  t.regex((await table.command()).text, /^The revert selects 0 items of/)
  await table.put(...many(2, 'bad\u009b'))
  const to = new Date(Math.round((await mark()) * 1000)).toISOString()
  await table.put(...many(1, 'later'))
  const damaged = await table.items()
  const preview = await table.command({}, { to, isDryRun: true })
  t.regex(
    preview.text,
    /2 modified.*before: {"v":{"S":"good"}}\n +after: {"v":{"S":"bad\\u009b"}}.*Triggers will fire/s,
  )
  await t.throwsAsync(table.command({}, { confirm: () => Promise.reject(new Error('no')) }), { message: 'no' })
  await t.throwsAsync(table.command({}, { interrupt: AbortSignal.abort(new Error('Nothing was changed.')) }), {
    message: /^Nothing was changed/,
  })
  await t.throwsAsync(table.command({}, { from: '14:02' }), { message: /no time zone/ })
  await t.throwsAsync(table.command({ TableName: 'absent' }), { message: /tavola undelete/ })
  t.deepEqual(await table.items(), damaged)

  const { isComplete, text } = await table.command({}, { to })
  t.false(isComplete)
  t.regex(text, /MODIFY {"pk":{"S":"k1000"}} The item was written after.*incomplete.*1 reverted\n +1 skipped/s)
  const [, undoFrom, undoTo] = /tavola revert \S+ --from (\S+) --to (\S+)$/.exec(text)!
  await sleep(5)
  t.true((await table.command({}, { from: undoFrom, to: undoTo })).isComplete)
  t.deepEqual(await table.items(), damaged)
})
