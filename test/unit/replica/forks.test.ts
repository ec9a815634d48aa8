/** The stores of a split's children: what they inherit, serve, count and delete. */
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { Scheduler } from '../../../server/base/scheduler/scheduler.ts'
import { hashOfRow, rowKey } from '../../../server/data/codec/key.ts'
import type { PartitionSlice } from '../../../server/data/model/table.ts'
import { type EntryBody, encodeEntry } from '../../../server/engine/partition/entry.ts'
import { imageEffect } from '../../../server/engine/partition/evaluate.ts'
import type { PartitionSchema } from '../../../server/engine/partition/schema.ts'
import { inherit, WrongClone } from '../../../server/engine/replica/forks/child.ts'
import { ForkParent } from '../../../server/engine/replica/forks/parent.ts'
import { isCountDue, QUICK_ITEMS, recount, SETTLE_MS } from '../../../server/engine/replica/forks/recount.ts'
import { RecentRequests } from '../../../server/engine/replica/load/recent-requests.ts'
import { Applier, BrokenChain } from '../../../server/engine/replica/log/applier.ts'
import { ReplicaSpace } from '../../../server/engine/replica/storage/space.ts'
import type { AppendPipeline } from '../../../server/engine/replica/writes/pipeline.ts'
import { Cleanup } from '../../../server/engine/store/cleanup.ts'
import { addTotals } from '../../../server/engine/store/foreign-rows.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { chainHash } from '../../../server/ports/log/chain.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { ALL_ROWS, readPage, rocksEngine } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { BY_DATE, item, N, PLAIN, S } from '../partition/fixtures.ts'
import { clock } from './fakes.ts'

const HASHES = 2 ** 32
const TABLE = {
  ...PLAIN,
  indexes: [BY_DATE],
  timeToLive: 'expires',
  stream: { label: 'l', viewType: 'KEYS_ONLY' as const },
}
const SCHEMA: PartitionSchema = { version: 1, table: TABLE, routes: {}, backfill: [] }
const ALL = Array.from({ length: 300 }, (_, n) => n)
const EVERYTHING = { from: '\x02', to: '\xff' }

/** Every tenth item is large. */
const itemOf = (n: number) => item(`p${n}`, n, { date: S('d'), expires: N(n + 1), v: S('x'.repeat(n % 10 ? n : 5000)) })
const keyOf = (n: number) => rowKey(TABLE.key, itemOf(n))
const within = ({ from, to }: PartitionSlice) =>
  ALL.filter(n => hashOfRow(keyOf(n)) >= from && hashOfRow(keyOf(n)) < to)
const slices = (name: string, ...bounds: number[]): PartitionSlice[] =>
  bounds
    .slice(1)
    .map((to, i) => ({ id: `${name}${i}`, from: Math.floor(bounds[i]! * HASHES), to: Math.floor(to * HASHES) }))

function writeOf(numbers: number[]): EntryBody {
  const effects = numbers.map(n => {
    const json = JSON.stringify(itemOf(n))
    return {
      ...imageEffect(TABLE, keyOf(n), undefined, { json, size: json.length }),
      stamp: { time: n, origin: 'o', deletedAt: n },
    }
  })
  return { kind: 'write', time: 1, effects }
}

async function site(t: ExecutionContext) {
  const [folder, engine] = [await tempFolder(t), rocksEngine(t)]
  const clones: Promise<unknown>[] = []

  async function open(partition: string) {
    const store = await Store.open(engine, join(folder, partition), partition, { tailBytes: 1e6 })
    t.teardown(() => store.abandon())
    const applier = new Applier(store)
    const make = async (children: string[], copy: (to: string, child: string) => Promise<void>) => {
      clones.push(...children.map(child => copy(join(folder, child), child)))
      await Promise.all(clones)
    }
    // With real time, a commit would stop waiting for the clones on a busy machine.
    const parent = new ForkParent({
      partition,
      store,
      clones: { make, remove: async () => {} },
      clock: new ManualClock(),
      logger: silent,
    })
    applier.onFork = (schema, before) => parent.changed(schema, before)
    /** Applies the entries in one call, as a follower does. */
    function apply(...bodies: EntryBody[]): void {
      let { position, chain } = applier.state
      const entries = bodies.map(body => {
        const entry = { ...body, epoch: 1, previous: chain }
        const bytes = encodeEntry(entry)
        chain = chainHash(bytes)
        return { position: ++position, bytes, entry }
      })
      applier.apply(entries)
    }
    async function fork(children: PartitionSlice[], ...later: EntryBody[]): Promise<void> {
      apply({ kind: 'schema', schema: { ...SCHEMA, fork: { id: partition, children } } }, ...later)
      await store.commit()
      await Promise.all(clones)
    }
    async function count(time = clock): Promise<void> {
      const pipeline = { propose: async (body: EntryBody) => apply(body) } as unknown as AppendPipeline
      const scheduler = new Scheduler({ clock, logger: silent, requests: new RecentRequests(clock) })
      await recount({ partition, store, pipeline, scheduler, clock: time, signal: new AbortController().signal })
    }
    async function cleanUp(steps = Number.POSITIVE_INFINITY): Promise<void> {
      for (const cleanup = new Cleanup(store); cleanup.isDue && steps-- > 0; ) await cleanup.step(64)
    }
    return { store, applier, apply, fork, count, cleanUp }
  }

  async function child(parent: string, { id }: PartitionSlice) {
    const store = await Store.open(engine, join(folder, id), id)
    try {
      inherit(store, parent, id)
    } finally {
      await store.close()
    }
    return open(id)
  }

  const parent = await open('parent')
  parent.apply({ kind: 'schema', schema: SCHEMA }, writeOf(ALL))
  return { folder, parent, child, open }
}

async function servedBy(store: Store) {
  const numbers = async (table?: number) =>
    (await store.items.range(table, ALL_ROWS)).rows.map(({ json }) => Number(JSON.parse(json).s.N))
  const keys = new Map(ALL.map(n => [keyOf(n).toString('hex'), n]))
  const ofKeys = (rows: { key: Uint8Array }[]) => rows.map(({ key }) => keys.get(Buffer.from(key).toString('hex'))!)
  const { items: due } = await store.expiries.due({ expires: 0, key: Buffer.of() }, 1e9, 1000)
  const { keys: stamped } = await store.stamps.list(Buffer.of(0), Buffer.alloc(4, 0xff), 1000)
  return [await numbers(), await numbers(0), ofKeys(due), ofKeys(stamped)].map(found => found.sort((a, b) => a - b))
}

function digestOf(store: Store): string {
  return store.digests.page('', undefined, 1e9).digest
}

test('a child shares the files of its parent, serves only its own rows, and deletes the others', async t => {
  const { folder, parent, child } = await site(t)
  const children = slices('c', 0, 0.3, 1)
  await parent.fork(children)
  const tables = (await readdir(join(folder, 'c0/rows'))).filter(name => name.endsWith('.sst'))
  t.is((await stat(join(folder, 'c0/rows', tables[0]!))).nlink, 3)

  const made = [await child('parent', children[0]!), await child('parent', children[1]!)]
  t.is(made[0]!.applier.state.items + made[1]!.applier.state.items, ALL.length, 'the estimates add up')
  for (const [i, { store, applier, count, cleanUp }] of made.entries()) {
    const own = within(children[i]!)
    t.deepEqual(await servedBy(store), [own, own, own, own])
    t.deepEqual(
      [store.changes.streams(), [...store.changes.rows(0n, 2n ** 62n)], store.tail!.first],
      [[], [], undefined],
    )
    await cleanUp()
    t.true(new Cleanup(store).hasDeadRows, 'foreign rows stay until they are counted')
    await count()
    const totals = { items: own.length, bytes: own.reduce((sum, n) => sum + JSON.stringify(itemOf(n)).length, 0) }
    t.like(applier.state, totals)
    t.deepEqual(store.reader.localStatistics(0), totals)
    const digest = digestOf(store)
    await cleanUp()
    t.is(digestOf(store), digest, 'replicas agree however far their cleanup is')
    t.deepEqual(await servedBy(store), [own, own, own, own])
    // An item is in two tables. Its expiry and its tombstone have two rows each.
    const rows = [...store.keyspace.range(EVERYTHING)].filter(([key]) => !key.startsWith('gt'))
    t.is(rows.length, 6 * own.length)
  }
})

test('a long count waits for the switch and a little longer, and the cleanup waits for the count', async t => {
  const { parent, child } = await site(t)
  const children = slices('c', 0, 0.5, 1)
  await parent.fork(children)
  const { store, applier, count } = await child('parent', children[0]!)
  t.true(isCountDue(store, true), 'a quick count precedes the switch')

  // This pretends that there are more foreign items. The count finds fewer, and gives the difference to the child.
  const { surplus, hashes } = store.foreign.uncounted!
  const error = surplus.map(() => ({ items: QUICK_ITEMS, bytes: 0 }))
  store.writer.transaction(() => {
    store.foreign.uncounted = { surplus: addTotals(surplus, error), hashes }
  })
  t.deepEqual([isCountDue(store, true), isCountDue(store, false), new Cleanup(store).isDue], [false, true, false])

  const time = new ManualClock()
  const counted = count(time)
  await time.advance(SETTLE_MS - 1)
  t.is(await Promise.race([counted, sleep(100, 'waiting')]), 'waiting')
  await time.advance(1)
  await counted
  t.is(applier.state.items, within(children[0]!).length + QUICK_ITEMS)
  t.deepEqual([isCountDue(store, false), new Cleanup(store).isDue], [false, true])
})

test('a child that retires before it is counted still deletes its foreign rows', async t => {
  const { parent, child } = await site(t)
  const children = slices('c', 0, 0.5, 1)
  await parent.fork(children)
  const { store, applier, apply } = await child('parent', children[0]!)
  const space = new ReplicaSpace(store, applier)
  apply({ kind: 'schema', schema: { ...SCHEMA, sealed: true } })
  t.false(space.isCleanupDue, 'a sealed partition may be reopened, and is then counted')
  apply({ kind: 'schema', schema: { ...SCHEMA, version: 2, sealed: true, closing: true, retired: true } })
  while (space.isCleanupDue) await space.cleanUp(64)
  t.false(space.hasDeadRows)
  t.deepEqual((await servedBy(store))[0], within(children[0]!))
})

test('a clone has exactly the entries up to its fork, also if later ones are applied with it', async t => {
  const { parent, child } = await site(t)
  const children = slices('c', 0, 0.5, 1)
  const deletions = ALL.map(n => ({ key: keyOf(n), image: undefined, before: 1, local: [], global: [] }))
  await parent.fork(children, { kind: 'write', time: 2, effects: deletions })
  t.is(readPage(parent.store).rows.length, 0)
  const { store } = await child('parent', children[0]!)
  t.deepEqual((await servedBy(store))[0], within(children[0]!))
  t.is(store.reader.consumed('parent'), 3)
})

test('a child refuses a clone from another moment, and its log continues no other store', async t => {
  const { folder, parent, child, open } = await site(t)
  const children = slices('c', 0, 0.5, 1)
  await parent.fork(children)
  parent.apply({ kind: 'epoch', node: 'n' })
  await parent.store.afterCommit(database => database.copy(join(folder, 'late'), 'late'))
  await t.throwsAsync(child('parent', { ...children[0]!, id: 'late' }), { instanceOf: WrongClone })
  const late = await open('late')
  t.throws(() => inherit(late.store, 'parent', 'c0'), { instanceOf: WrongClone })

  const [own, sibling, empty] = [
    await child('parent', children[0]!),
    await child('parent', children[1]!),
    await open('e'),
  ]
  const entry = { kind: 'epoch' as const, node: 'n', epoch: 1, previous: own.applier.state.chain }
  const first = [{ position: 1, bytes: encodeEntry(entry), entry }]
  for (const { applier } of [sibling, empty]) t.throws(() => applier.apply(first), { instanceOf: BrokenChain })
  t.notThrows(() => own.applier.apply(first))
})

for (const [when, steps] of [
  ['before it is counted', undefined],
  ['in the middle of its cleanup', 14],
] as const)
  test(`a child may split again ${when}`, async t => {
    const { parent, child } = await site(t)
    const children = slices('c', 0, 0.2, 0.9, 1)
    await parent.fork(children)
    const middle = await child('parent', children[1]!)
    if (steps) await middle.count()
    await middle.cleanUp(steps ?? 0)
    t.true(new Cleanup(middle.store).hasDeadRows)
    const grandchildren = slices('g', 0.2, 0.4, 0.9)
    await middle.fork(grandchildren)
    for (const slice of grandchildren) {
      const { store, applier, count, cleanUp } = await child('c1', slice)
      const own = within(slice)
      t.deepEqual(await servedBy(store), [own, own, own, own])
      await count()
      await cleanUp()
      t.is(applier.state.items, own.length)
      t.is([...store.keyspace.range({ from: 'E', to: 'F' })].length, own.length)
      t.is([...store.keyspace.range({ from: 'i', to: 'j' })].filter(([, value]) => value[0] !== 0).length, own.length)
    }
  })

test('replicas collect the same tombstones, whether or not they still have foreign ones', async t => {
  const { folder, parent, child, open } = await site(t)
  const children = slices('c', 0, 0.9, 1)
  await parent.fork(children)
  const clean = await child('parent', children[0]!)
  await clean.count()
  await clean.store.afterCommit(database => database.copy(join(folder, 'other'), 'other'))
  await clean.cleanUp()
  const replicas = [clean, await open('other')]
  for (const { apply } of replicas) apply({ kind: 'collect', tombstonesBefore: 1e9, outboxBefore: 0 })
  t.is(digestOf(replicas[0]!.store), digestOf(replicas[1]!.store))
  t.is([...clean.store.tables.get('stamp').rows()].length, within(children[0]!).length - 200)
})

test('a retired parent gives up its items, and keeps its stream records', async t => {
  const { parent } = await site(t)
  const { store, applier } = parent
  const records = [...store.changes.rows(0n, 2n ** 62n)]
  t.not(records.length, 0)
  parent.apply({ kind: 'schema', schema: { ...SCHEMA, table: PLAIN, sealed: true, emptied: true } })
  await parent.cleanUp()
  t.like(applier.state, { items: 0, bytes: 0 })
  t.deepEqual([...store.changes.rows(0n, 2n ** 62n)], records)
  t.deepEqual(
    [...store.keyspace.range(EVERYTHING)].filter(([key]) => /^[ilevEV]/.test(key)),
    [],
  )
})
