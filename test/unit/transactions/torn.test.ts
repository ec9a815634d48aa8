import test, { type ExecutionContext } from 'ava'
import { judge, type View } from '../../../server/cluster/recovery/judge.ts'
import type { Action } from '../../../server/engine/partition/transaction.ts'
import { Applier } from '../../../server/engine/replica/log/applier.ts'
import { Salvager } from '../../../server/engine/replica/log/salvager.ts'
import type { Store } from '../../../server/engine/store/store.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { memoryStore, replay, storeOn } from '../../helpers/stores.ts'
import { item, key, N, put, remove, S, update } from '../partition/fixtures.ts'
import { clock } from '../replica/fakes.ts'
import { commitOf, PartitionGroup } from './partition-group.ts'

const NAMES = ['a', 'b', 'c']
const add = (name: string, amount: number) =>
  update(key(name, 1), { UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': N(amount) } })

/** Starts three partitions. The items `first` exist in each, and their entries are in no tail. */
async function begin(t: ExecutionContext, ...first: ReturnType<typeof put>[]) {
  const group = new PartitionGroup(t)
  for (const name of NAMES) {
    const { leader } = await group.build(name)
    for (const command of [put(item('x', 1, { n: N(100) })), ...first]) await leader.write(command)
  }
  const ends = () => Object.fromEntries(NAMES.map(name => [name, group.partitions.get(name)!.log.end()]))
  const trimmed = ends()

  /** The first partition decides. Those in `unresolved` stay prepared. */
  async function transact(transaction: string, parts: Record<string, Action[]>, unresolved: string[] = []) {
    const [home, ...others] = Object.keys(parts) as [string, ...string[]]
    const participants = []
    for (const partition of others) {
      const { ticket } = await group.of(partition).prepare({ transaction, home, actions: parts[partition]! })
      participants.push({ partition, ticket: ticket! })
    }
    const token = { token: `token of ${transaction}`, request: '', units: [], places: [] }
    const answer = await group.of(home).commit(commitOf(transaction, parts[home]!, { participants, token }))
    const committed = (answer as { time: number }).time
    for (const { partition, ticket } of participants)
      if (!unresolved.includes(partition)) await group.of(partition).resolve({ transaction, ticket }, { committed })
  }

  /** Recovers from files that end at `left`, or have everything. */
  async function recover(left: Record<string, number>, notFrozen: string[] = [], begun: string[] = []) {
    const files = new Map<string, { store: Store; applier: Applier; salvager: Salvager }>()
    const views = new Map<string, View>()
    for (const [name, end] of Object.entries({ ...ends(), ...left })) {
      const entries = (await group.partitions.get(name)!.log.read(0, 1e9)).slice(0, end)
      const withoutTail = memoryStore(name)
      replay(new Applier(withoutTail), entries.slice(0, trimmed[name]))
      await withoutTail.commit()
      const store = storeOn(withoutTail.keyspace.database, name, { tailBytes: 1e6 })
      const applier = new Applier(store)
      replay(applier, entries.slice(trimmed[name]))
      const salvager = new Salvager(name, store, applier, clock)
      files.set(name, { store, applier, salvager })
      const decided = await salvager.committed(['t1', 't2'])
      const uncommitted = new Set(['t1', 't2'].filter(id => !decided.includes(id)))
      const facts = { isFrozen: !notFrozen.includes(name), hasAllEntries: !(name in left), uncommitted }
      views.set(name, { ...(await salvager.recentWrites()), ...facts })
    }
    const { undo, incomplete } = judge(views, begun)
    for (const [name, { applier, salvager }] of files) {
      const { position } = applier.state
      const repair = { position, undo: views.get(name)!.groups.flatMap(({ id }) => (undo.has(id) ? id : [])) }
      const log = await new MemoryLogStore().open(name, position)
      // An interrupted recovery repeats the call.
      for (const _ of [1, 2]) await salvager.refill(log, repair)
      t.is(log.end(), position + 1)
      replay(applier, await log.read(position, 1e9))
    }
    const read = (name: string, id: string) =>
      JSON.parse(files.get(name)!.store.reader.get(remove(key(id, 1)).key)?.json ?? 'null')
    const balances = NAMES.map(name => Number(read(name, 'x').n.N))
    return { files, read, balances, undo, incomplete: incomplete.map(({ id }) => id) }
  }

  return { group, ends, transact, recover }
}

test('a transaction is undone if a participant has lost its prepare', async t => {
  const { ends, transact, recover } = await begin(t, put(item('old', 1, { text: S('kept') })))
  await transact('t1', { a: [add('x', -1)], b: [add('x', 1)] })
  const { b } = ends()
  await transact('t2', {
    a: [add('x', -9), remove(key('old', 1))],
    b: [add('x', 4)],
    c: [add('x', 5), put(item('new', 1))],
  })
  const { balances, read, files, incomplete } = await recover({ b: b! })
  t.deepEqual([balances, incomplete], [[99, 101, 100], []])
  t.deepEqual([read('a', 'old').text, read('c', 'new')], [S('kept'), null])
  const { transactions } = files.get('a')!.store
  t.is(transactions.decision('t2')?.outcome, 'aborted')
  t.deepEqual([transactions.token('token of t1') !== undefined, transactions.token('token of t2')], [true, undefined])
  // A later recovery does not go behind this one.
  t.deepEqual((await files.get('c')!.salvager.recentWrites()).groups, [])
})

test('a transaction is undone if its decision is lost, with the later writes of its items and no others', async t => {
  const { group, ends, transact, recover } = await begin(t)
  const { a } = ends()
  await transact('t1', { a: [add('x', -1)], b: [add('x', 1)] })
  await group.partitions.get('b')!.leader.write(add('x', 1000))
  await group.partitions.get('b')!.leader.write(put(item('unrelated', 1)))
  await transact('t2', { c: [add('x', -7)], b: [add('x', 7)] })
  const { balances, read, incomplete } = await recover({ a: a! })
  t.deepEqual([balances, incomplete], [[100, 100, 100], []])
  t.not(read('b', 'unrelated'), null)
})

test('a prepared transaction that has built on an undone one is aborted', async t => {
  const { ends, transact, recover } = await begin(t)
  const { a } = ends()
  await transact('t1', { a: [add('x', -1)], b: [add('x', 1)] })
  await transact('t2', { c: [add('x', -7)], b: [add('x', 7)] }, ['b'])
  const { balances, files } = await recover({ a: a! })
  t.deepEqual(balances, [100, 100, 100])
  t.is(files.get('c')!.store.transactions.decision('t2')?.outcome, 'aborted')
})

test('a transaction whose decision and prepares survive is left to be completed', async t => {
  const { ends, transact, recover } = await begin(t)
  await transact('t1', { a: [add('x', -1)], b: [add('x', 1)] })
  const { undo, incomplete, files } = await recover({ ...ends(), b: ends().b! - 1 })
  t.deepEqual([undo.size, incomplete], [0, []])
  t.is(files.get('a')!.store.transactions.decision('t1')?.outcome, 'committed')
  t.is(files.get('b')!.store.transactions.prepared().length, 1)
})

test('a transaction is reported, and nothing of it undone, if the earlier state of an item is gone', async t => {
  const { ends, transact, recover } = await begin(t, put(item('large', 1, { text: S('x'.repeat(5000)) })))
  const { b } = ends()
  await transact('t1', { a: [add('x', -1), remove(key('large', 1))], b: [add('x', 1)] })
  await transact('t2', { c: [add('x', -7)], b: [add('x', 7)] })
  const { balances, incomplete } = await recover({ b: b! })
  t.deepEqual([balances, incomplete], [[99, 100, 100], ['t1']])
})

test('a partition that still takes writes undoes nothing', async t => {
  const { ends, transact, recover } = await begin(t)
  const { b } = ends()
  await transact('t1', { a: [add('x', -1)], b: [add('x', 1)] })
  const { balances, incomplete } = await recover({ b: b! }, ['a'])
  t.deepEqual([balances, incomplete], [[99, 100, 100], ['t1']])
})

test('an interrupted recovery undoes the rest, although the partition that lost its part has all entries again', async t => {
  const { transact, recover } = await begin(t)
  await transact('t1', { a: [add('x', -1)], c: [add('x', 1)] })
  const { balances, incomplete } = await recover({}, ['b'], ['t1'])
  t.deepEqual([balances, incomplete], [[100, 100, 100], []])
})
