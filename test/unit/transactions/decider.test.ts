import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import type { Action, CommitRequest } from '../../../server/engine/partition/transaction.ts'
import { Salvager } from '../../../server/engine/replica/log/salvager.ts'
import { item, key, N, PLAIN, partitionSchema, put, remove, S, update } from '../partition/fixtures.ts'
import { settled, watch } from '../replica/fakes.ts'
import { checkOf, codes, commitOf, movableClock, PartitionGroup, stoppedClock } from './partition-group.ts'

const IF_NEW = { ConditionExpression: 'attribute_not_exists(p)' }
const INCREMENT = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': N(1) } }
const MINUTE = 60_000

/** Starts a deciding partition and a participant on a controllable clock. */
async function begin(t: ExecutionContext) {
  const time = movableClock()
  const town = new PartitionGroup(t, time.clock)
  const home = await town.build('home')
  const other = await town.build('other')
  const prepared = async (transaction: string, ...actions: Action[]) => {
    const vote = await town.of('other').prepare({ transaction, home: 'home', actions })
    return { partition: 'other', ticket: vote.ticket! }
  }
  const began = () => time.clock.now()
  return { town, home, other, prepared, time, began }
}

const count = (home: { store: { reader: { get(key: Buffer): { json: string } | undefined } } }) =>
  JSON.parse(home.store.reader.get(put(item('a', 1)).key)?.json ?? '{}').n?.N

test('a single-partition transaction is one atomic entry', async t => {
  const { town, home } = await begin(t)
  const end = home.log.end()
  const actions = [put(item('a', 1)), remove(key('a', 2)), put(item('a', 3))]
  t.is((await town.of('home').commit(commitOf('t1', actions))).kind, 'committed')
  t.is(home.log.end(), end + 1)
  t.is(home.leader.statistics().items, 2)
  const answer = await town.of('home').commit(commitOf('t2', [put(item('b', 1)), put(item('a', 1), IF_NEW)]))
  t.deepEqual(answer.kind === 'refused' && codes(answer), ['ok', 'ConditionalCheckFailed'])
  t.is(home.log.end(), end + 1)
  t.is(home.leader.statistics().items, 2)
})

test('a transaction is ordered with unapplied writes', async t => {
  const { town, home } = await begin(t)
  home.log.close()
  const before = watch(home.leader.write(update(key('a', 1), INCREMENT)))
  const commit = watch(town.of('home').commit(commitOf('t1', [update(key('a', 1), INCREMENT)])))
  const after = watch(home.leader.write(update(key('a', 1), INCREMENT)))
  await settled()
  t.deepEqual([before.outcome, commit.outcome, after.outcome], ['pending', 'pending', 'pending'])
  await home.log.pass()
  await until(() => after.outcome === 'done')
  t.deepEqual([before.outcome, commit.outcome, count(home)], ['done', 'done', '3'])
})

test('a repeated commit is applied once', async t => {
  const { town, home, prepared, began } = await begin(t)
  const participants = [await prepared('t1', put(item('o', 1)))]
  const request = commitOf('t1', [update(key('a', 1), INCREMENT)], { participants, began: began() })
  const answers = await Promise.all([1, 2, 3].map(() => town.of('home').commit(request)))
  answers.push(await town.of('home').commit(request))
  t.deepEqual(
    answers.map(({ kind }) => kind),
    Array(4).fill('committed'),
  )
  t.is(count(home), '1')
  await town.kill('home')
  t.is((await (await town.restart('home')).leader.transactions.commit(request)).kind, 'committed')
  t.is(count(home), '1')
})

test('asking for the outcome before the commit aborts the transaction permanently', async t => {
  const { town, home, prepared, began } = await begin(t)
  const participant = await prepared('t1', put(item('o', 1)))
  const end = home.log.end()
  t.is(await town.of('home').outcome('t1', participant), 'aborted')
  t.is(home.log.end(), end + 1)
  const request = commitOf('t1', [put(item('a', 1))], { participants: [participant], began: began() })
  t.is((await town.of('home').commit(request)).kind, 'aborted')
  await town.kill('home')
  await town.restart('home')
  t.is((await town.of('home').commit(request)).kind, 'aborted')
  t.is(town.item('home', put(item('a', 1))), undefined)
})

test('a query during the commit waits for the decision', async t => {
  const { town, home, prepared, began } = await begin(t)
  const participant = await prepared('t1', put(item('o', 1)))
  home.log.close()
  const request = commitOf('t1', [put(item('a', 1))], { participants: [participant], began: began() })
  const commit = watch(town.of('home').commit(request))
  await settled()
  const asked = town.of('home').outcome('t1', participant)
  await settled()
  t.is(commit.outcome, 'pending')
  await home.log.pass()
  t.like(await asked, { committed: home.store.transactions.decision('t1')!.time })
})

test('a query aborts only transactions that are no longer running', async t => {
  const { town, time, prepared } = await begin(t)
  const participant = await prepared('t1', put(item('o', 1)))
  await town.of('home').check(checkOf('t1', [put(item('a', 1))]))
  t.is(await town.of('home').outcome('t1', participant), 'running')
  time.advance(11_000)
  t.is(await town.of('home').outcome('t1', participant), 'aborted')
  await town.of('home').check(checkOf('t2', [put(item('a', 1))]))
  town.of('home').abandon('t2')
  t.is(await town.of('home').outcome('t2', participant), 'aborted')
})

test('a sealed deciding partition aborts running transactions', async t => {
  const { town, home, prepared } = await begin(t)
  const participant = await prepared('t1', put(item('o', 1)))
  await town.of('home').check(checkOf('t1', [put(item('a', 1))]))
  await home.leader.adopt({ ...partitionSchema(PLAIN), version: 2, sealed: true })
  t.is(await town.of('home').outcome('t1', participant), 'aborted')
})

test('a partition that waits to be sealed takes no new lock, but serves other writes', async t => {
  const { town, other, prepared } = await begin(t)
  const { ticket } = await prepared('t1', put(item('o', 1)))
  town.away.add('home')
  const seal = () => other.leader.adopt({ ...partitionSchema(PLAIN), version: 2, sealed: true })
  const failing = t.throwsAsync(seal(), { message: /not sealed yet/ })
  await other.leader.write(put(item('o', 2)))
  await failing
  await t.throwsAsync(prepared('t2', put(item('o', 3))), { name: 'NotLeading' })
  await town.of('other').resolve({ transaction: 't1', ticket }, 'aborted')
  await seal()
  await t.throwsAsync(async () => other.leader.write(put(item('o', 4))), { name: 'NotLeading' })
})

test('a parent is not ready to be sealed while a transaction waits for a partition that is down', async t => {
  const { town, other, prepared } = await begin(t)
  const { ticket } = await prepared('t1', put(item('o', 1)))
  town.away.add('home')
  await other.leader.adopt({ ...partitionSchema(PLAIN), version: 2, handing: 'merge' })
  let isReady = false
  const building = other.leader.build().then(() => (isReady = true))
  await prepared('t2', put(item('o', 2))).then(held =>
    town.of('other').resolve({ transaction: 't2', ...held }, 'aborted'),
  )
  await settled()
  t.false(isReady)
  await town.of('other').resolve({ transaction: 't1', ticket }, 'aborted')
  t.true(await building)
})

test('a refused commit stays refused after its participants are released', async t => {
  const { town, home, prepared, began } = await begin(t)
  const participants = [await prepared('t1', put(item('o', 1)))]
  await home.leader.write(put(item('a', 1)))
  const request = commitOf('t1', [put(item('a', 1), IF_NEW)], { participants, began: began() })
  t.is((await town.of('home').commit(request)).kind, 'refused')
  await home.leader.write(remove(key('a', 1)))
  t.is((await town.of('home').commit(request)).kind, 'aborted')
})

test('items above 4 MB in total are refused without logging, however small the request', async t => {
  const { town, home, other } = await begin(t)
  const LARGE = S('x'.repeat(390_000))
  for (const { leader } of [home, other]) {
    const writes = Array.from({ length: 11 }, (_, i) => leader.write(put(item('a', i, { v: LARGE }))))
    await Promise.all(writes)
  }
  const ends = () => [home.log.end(), other.log.end()]
  const before = ends()
  const some = (count: number) => Array.from({ length: count }, (_, i) => update(key('a', i), INCREMENT))
  const vote = await town.of('other').prepare({ transaction: 't1', home: 'home', actions: some(11) })
  const answer = await town.of('home').commit(commitOf('t2', some(11)))
  t.deepEqual(codes(vote), [...Array(10).fill('ok'), 'ValidationError'])
  t.deepEqual(answer.kind === 'refused' && codes(answer), codes(vote))
  t.deepEqual([vote.ticket, ...ends()], [undefined, ...before])
  t.is((await town.of('home').commit(commitOf('t3', some(10)))).kind, 'committed')
  const removed = Array.from({ length: 11 }, (_, i) => remove(key('a', i)))
  t.is((await town.of('home').commit(commitOf('t4', removed))).kind, 'committed', 'nothing is left of them')
})

test('a commit that comes very late is refused', async t => {
  const { town, time, prepared, began } = await begin(t)
  const participants = [await prepared('t1', put(item('o', 1)))]
  const request = commitOf('t1', [put(item('a', 1))], { participants, began: began() })
  time.advance(6 * MINUTE)
  t.is((await town.of('home').commit(request)).kind, 'aborted')
})

test('a prepare repeated after the commit is not part of it', async t => {
  const { town, other, prepared, began } = await begin(t)
  const first = await prepared('t1', update(key('a', 1), INCREMENT))
  await town.of('home').commit(commitOf('t1', [put(item('h', 1))], { participants: [first], began: began() }))
  await town.of('other').resolve({ transaction: 't1', ticket: first.ticket }, { committed: 1 })
  const second = await prepared('t1', update(key('a', 1), INCREMENT))
  t.not(second.ticket, first.ticket)
  t.is(await town.of('home').outcome('t1', second), 'aborted')
  await until(() => other.store.transactions.prepared().length === 0)
  t.is(count(other), '1')
})

const tokenPart = (request: string, places: number[] = [0]): CommitRequest['token'] => ({
  token: 'token',
  request,
  units: places.map(() => 0),
  places,
})

test('a token covers one commit for ten minutes, also across a restart', async t => {
  const { town, home, time } = await begin(t)
  const big = put(item('b', 1, { x: S('x'.repeat(5000)) }))
  const commit = (transaction: string, request = 'same') =>
    town
      .of('home')
      .commit(commitOf(transaction, [update(key('a', 1), INCREMENT), big], { token: tokenPart(request, [0, 1]) }))
  t.is((await commit('t1')).kind, 'committed')
  t.deepEqual(await commit('t2'), { kind: 'replayed', units: [1, 2] })
  t.deepEqual(await commit('t3', 'another'), { kind: 'mismatch' })
  t.deepEqual(await town.of('home').token({ token: 'token', request: 'same' }), { kind: 'replayed', units: [1, 2] })
  await town.kill('home')
  await town.restart('home', true)
  t.deepEqual(await commit('t4'), { kind: 'replayed', units: [1, 2] })
  t.is(count(town.partitions.get('home')!), '1')
  time.advance(10 * MINUTE)
  t.is(await town.of('home').token({ token: 'token', request: 'same' }), undefined)
  t.is((await commit('t5', 'another')).kind, 'committed')
  t.is(count(town.partitions.get('home')!), '2')
  t.truthy(home)
})

test('only one of two concurrent commits with the same token is applied', async t => {
  const { town, home } = await begin(t)
  home.log.close()
  const commit = (transaction: string) =>
    town.of('home').commit(commitOf(transaction, [update(key('a', 1), INCREMENT)], { token: tokenPart('same') }))
  const first = commit('t1')
  await settled()
  t.deepEqual(await commit('t2'), { kind: 'running' })
  t.deepEqual(await town.of('home').token({ token: 'token', request: 'same' }), { kind: 'running' })
  await home.log.pass()
  t.is((await first).kind, 'committed')
  t.is(count(home), '1')
})

test('a token stays in use while its commit is being appended, even if it is abandoned', async t => {
  const { town, home, time } = await begin(t)
  home.log.close()
  const commit = (transaction: string) =>
    town.of('home').commit(commitOf(transaction, [update(key('a', 1), INCREMENT)], { token: tokenPart('same') }))
  const first = commit('t1')
  await settled()
  town.of('home').abandon('t1')
  time.advance(15_000)
  t.deepEqual(await town.of('home').token({ token: 'token', request: 'same' }), { kind: 'running' })
  const second = watch(commit('t2'))
  await home.log.pass()
  t.is((await first).kind, 'committed')
  await until(() => second.outcome !== 'pending')
  t.is(count(home), '1')
})

test('a token is free again when its commit is refused', async t => {
  const { town } = await begin(t)
  const commit = (transaction: string, action: Action) =>
    town.of('home').commit(commitOf(transaction, [action], { token: tokenPart('same') }))
  await town.of('home').commit(commitOf('t0', [put(item('a', 1))]))
  t.is((await commit('t1', put(item('a', 1), IF_NEW))).kind, 'refused')
  t.is((await commit('t2', put(item('a', 2), IF_NEW))).kind, 'committed')
})

test('a token is in use from the check until the coordinator gives up or times out', async t => {
  const { town, time } = await begin(t)
  const token = { token: 'token', request: 'same' }
  const check = (transaction: string) => town.of('home').check(checkOf(transaction, [put(item('a', 1))], { token }))
  t.is((await check('t1')).kind, 'checked')
  t.is((await check('t1')).kind, 'checked')
  t.is((await check('t2')).kind, 'running')
  town.of('home').abandon('t1')
  t.is((await check('t2')).kind, 'checked')
  t.is((await check('t3')).kind, 'running')
  time.advance(11_000)
  t.is((await check('t3')).kind, 'checked')
})

test('decisions and tokens are deleted eventually, but not while a participant holds its prepare', async t => {
  const time = stoppedClock()
  const town = new PartitionGroup(t, time.clock)
  const [home, other] = [await town.build('home'), await town.build('other')]
  const sweep = async () => {
    while ((await town.of('home').decisions.sweep({ limit: 1, maxBytes: 1e6 })).more);
  }
  const decide = async (transaction: string) => {
    const { ticket } = await town
      .of('other')
      .prepare({ transaction, home: 'home', actions: [put(item(transaction, 1))] })
    const participants = [{ partition: 'other', ticket: ticket! }]
    const more = { participants, began: time.clock.now(), token: { ...tokenPart('same')!, token: transaction } }
    await town.of('home').commit(commitOf(transaction, [put(item('h', 1))], more))
    return { transaction, ticket: ticket! }
  }
  const known = async () => (await home.store.transactions.decisions(0, 99)).map(({ transaction }) => transaction)
  town.away.add('home')
  const [first] = [await decide('t1'), await decide('t2')]
  await town.of('other').resolve(first, { committed: 1 })
  await sweep()
  t.deepEqual(await known(), ['t1', 't2'], 'too young')
  time.advance(10 * MINUTE + 1)
  const third = await decide('t3')
  await town.of('other').resolve(third, { committed: 1 })
  await sweep()
  t.deepEqual(await known(), ['t2', 't3'], 'one is held, one too young')
  t.deepEqual(
    ['t1', 't3'].map(token => home.store.transactions.token(token) !== undefined),
    [false, true],
  )
  const closed = watch(town.of('home').settled())
  await settled()
  t.is(closed.outcome, 'pending')
  town.away.delete('home')
  await until(() => other.store.transactions.prepared().length === 0)
  await until(() => closed.outcome === 'done')
  time.advance(10 * MINUTE + 1)
  await sweep()
  t.deepEqual(await known(), [])
  t.true(home.store.transactions.isEmpty())
  t.false(town.of('home').decisions.exist)
})

test('a transaction that began before a recovery is aborted, because its prepares may be lost', async t => {
  const { town, home, prepared, time, began } = await begin(t)
  const early = { began: began() - 1, participants: [await prepared('t1', put(item('b', 1)))] }
  home.leader.stop('the log is lost')
  await new Salvager('home', home.store, home.applier, time.clock).refill(home.log, {
    position: home.log.end(),
    undo: [],
  })
  await town.restart('home')
  t.is((await town.of('home').commit(commitOf('t1', [put(item('a', 1))], early))).kind, 'aborted')
  const late = { began: began(), participants: [await prepared('t2', put(item('b', 2)))] }
  t.is((await town.of('home').commit(commitOf('t2', [put(item('a', 2))], late))).kind, 'committed')
})

test('the evaluation ends at the action that exceeds 4 MB, or 64 MiB of JSON', async t => {
  const { town, home } = await begin(t)
  // Each item has 2.4 million characters of JSON.
  const ESCAPED = S('\u0001'.repeat(400_000))
  for (let i = 0; i < 29; i++) await home.leader.write(put(item('a', i, { v: ESCAPED })))
  const refused = async (actions: Action[]) => {
    const answer = await town.of('home').commit(commitOf('t1', [...actions, put(item('a', 28), IF_NEW)]))
    return answer.kind === 'refused' && codes(answer)
  }
  const updates = Array.from({ length: 11 }, (_, i) => update(key('a', i), INCREMENT))
  t.deepEqual(await refused(updates), [...Array(10).fill('ok'), 'ValidationError', 'ValidationError'])
  const deletes = Array.from({ length: 28 }, (_, i) => remove(key('a', i)))
  t.deepEqual(await refused(deletes), [...Array(27).fill('ok'), 'ValidationError', 'ValidationError'])
  t.is(home.leader.statistics().items, 29)
})

test('a transaction may delete 100 binary items of the greatest size', async t => {
  const { town, home } = await begin(t)
  const v = { B: Buffer.alloc(409_500).toString('base64') }
  for (let i = 0; i < 100; i++) await home.leader.write(put(item('a', i, { v })))
  const deletes = Array.from({ length: 100 }, (_, i) => remove(key('a', i)))
  t.is((await town.of('home').commit(commitOf('t1', deletes))).kind, 'committed')
  t.is(home.leader.statistics().items, 0)
})
