import test from 'ava'
import { NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import { systemRandom } from '../../../server/base/random.ts'
import type { DetachedStores } from '../../../server/cluster/state/detached-stores.ts'
import { nodeKey } from '../../../server/cluster/state/records.ts'
import { overNodes } from '../../../server/cluster/state/tables/placement.ts'
import { slices } from '../../../server/cluster/state/tables/table-partitions.ts'
import { hashOfRow } from '../../../server/data/codec/key.ts'
import { itemSize } from '../../../server/data/model/size.ts'
import { begin, complete, load, readBack } from '../../../server/engine/detached/builder.ts'
import { WorkLost } from '../../../server/engine/detached/errors.ts'
import { readObject } from '../../../server/engine/detached/frozen.ts'
import { itemDigest, rowsIn } from '../../../server/engine/detached/row-batch.ts'
import { Interrupted, NotLeading } from '../../../server/engine/replica/errors.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { layOut, subdivide } from '../../../server/services/backup/loading/plan.ts'
import { RowSender } from '../../../server/services/backup/loading/row-sender.ts'
import type { Parallelism } from '../../../server/services/backup/parallel/parallelism.ts'
import fc from '../../helpers/fast-check.ts'
import { memoryStore } from '../../helpers/stores.ts'
import { quickClock } from '../jobs/parallelism.ts'
import { item, PLAIN, S } from '../partition/fixtures.ts'
import { batchOf, tableRecord } from './fixtures.ts'

const GIB = 1024 ** 3

test('a store counts each item once, however often its steps are repeated, and takes no rows after that', async t => {
  const store = memoryStore()
  const [large, small, other] = [item('a', 1, { text: S('x'.repeat(9000)) }), item('a', 1), item('ü', 2)]
  await t.throwsAsync(load(store, { bytes: batchOf([large]) }), { instanceOf: WorkLost })
  for (let i = 0; i < 2; i++) {
    await begin(store, 'p')
    await load(store, { bytes: batchOf([large]) })
    await load(store, { bytes: batchOf([large, other, small]) })
  }
  const { totals, digest, next } = await readBack(store, { table: PLAIN })
  t.is(next, undefined)
  t.is(digest, String(itemDigest(JSON.stringify(small)) + itemDigest(JSON.stringify(other))))
  await t.throwsAsync(load(store, { bytes: batchOf([large]) }), { instanceOf: WorkLost })
  for (let i = 0; i < 2; i++) await complete(store, totals)
  t.like(store.reader.state(), { position: 0, items: 2, bytes: itemSize(small) + itemSize(other) })
  t.not(store.reader.state().chain, '')
})

test('a frozen copy is read only if it lies between the positions of its snapshot', async t => {
  const store = memoryStore()
  await t.throwsAsync(readObject(store, { start: 0, scanned: 9 }), { instanceOf: WorkLost })
  store.writer.saveState({ position: 5, chain: 'hash', epoch: 1, items: 0, bytes: 0 })
  t.like(await readObject(store, { start: 5, scanned: 5 }), { items: 0, next: undefined })
  for (const [start, scanned] of [
    [6, 9],
    [1, 4],
  ] as const)
    await t.throwsAsync(readObject(store, { start, scanned }), { instanceOf: WorkLost })
})

test('subdivided slices keep their bounds and cover all hashes', t => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 0, max: 300 }), (present, wanted) => {
      const before = slices(present, systemRandom.uuid)
      const after = subdivide(before, wanted, systemRandom.uuid)
      t.is(after.length, present * Math.max(1, Math.ceil(wanted / present)))
      t.deepEqual([0, ...after.map(({ to }) => to)], [...after.map(({ from }) => from), 2 ** 32])
      t.true(before.every(({ from }) => after.some(slice => slice.from === from)))
    }),
  )
})

async function layoutOf(bytes: number, { nodes = 6, room = 2000 * GIB, volumeBytes = 2000 * GIB, promised = 0 } = {}) {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const names = Array.from({ length: nodes }, (_, i) => `n${i}`)
  const puts = names.map((node, i) => ({
    key: nodeKey(node),
    value: JSON.stringify({ node, zone: `z${i % 3}`, pool: 'default' }),
  }))
  puts.push({ key: 'shared-jobs/other', value: JSON.stringify({ progress: 0.5, needs: { n0: promised } }) })
  await metadata.commit({ guards: [], puts })
  const parallelism = { placement: overNodes(metadata, 3, 1), splitBytes: 10 * GIB } as Parallelism
  const deps = { metadata, parallelism, clock: quickClock(), random: systemRandom, leaders: { find: () => undefined } }
  return layOut(tableRecord(), { plain: bytes }, new Map(names.map(node => [node, { room, volumeBytes }])), deps)
}

test('a table begins with partitions of half the split size, which all nodes build', async t => {
  const counted = async (...given: Parameters<typeof layoutOf>) => (await layoutOf(...given)).table.partitions.length
  t.deepEqual(
    [await counted(0.1 * GIB), await counted(3 * GIB), await counted(3 * GIB, { volumeBytes: 4 * GIB })],
    [1, 6, 12],
  )
  const { table, replicas, needs, lacksSpace } = await layoutOf(1020 * GIB)
  t.is(table.partitions.length, 204)
  const builders = Map.groupBy(Object.values(replicas), ([first]) => first)
  t.deepEqual(
    Array.from(builders.values(), ({ length }) => length),
    Array(6).fill(34),
  )
  t.is(Math.round(Object.values(needs).reduce((sum, bytes) => sum + bytes) / GIB), 3060)
  t.is(lacksSpace, undefined)
})

test('a layout names a node that lacks the space, also if another job needs it', async t => {
  t.regex(
    (await layoutOf(100 * GIB, { nodes: 3, room: 105 * GIB })).lacksSpace!,
    /^n\d has 112.7 GB of disk left, and needs 118.1 GB$/,
  )
  t.is((await layoutOf(100 * GIB, { nodes: 3, room: 120 * GIB })).lacksSpace, undefined)
  t.regex(
    (await layoutOf(100 * GIB, { nodes: 3, room: 120 * GIB, promised: 40 * GIB })).lacksSpace!,
    /^n0 has 107.4 GB/,
  )
})

function senderTo(stores: Partial<DetachedStores>) {
  const table = tableRecord({ partitions: slices(5, systemRandom.uuid) })
  const plan = { table, replicas: Object.fromEntries(table.partitions.map(({ id }) => [id, ['n']])), input: null }
  const leaders = { find: () => undefined, detachedOn: () => stores as DetachedStores }
  const deps = { leaders, clock: quickClock(), metadata: new LocalMetadata(':memory:', systemRandom) }
  return { ...deps, table, sender: new RowSender({ attempt: 'a', plan, signal: NEVER_ABORTED }, deps) }
}

const ITEMS = Array.from({ length: 200 }, (_, i) => item(`p${i}`, i))

test('rows reach their partitions, also after a node was unreachable', async t => {
  let [calls, rows] = [0, 0]
  const { sender, table } = senderTo({
    async load({ partition, bytes }) {
      if (++calls % 3 === 0) throw new NotLeading('not there')
      const { from, to } = table.partitions.find(({ id }) => id === partition)!
      for (const { key } of rowsIn(bytes)) rows += Number(hashOfRow(key) >= from && hashOfRow(key) < to)
      return { session: 's' }
    },
    sync: async () => ({ session: 's' }),
  })
  await sender.add(batchOf(ITEMS))
  await sender.sync()
  t.is(rows, ITEMS.length)
})

test('rows do not count as durable if their node has restarted before the sync', async t => {
  const { sender } = senderTo({
    load: async () => ({ session: 'before' }),
    sync: async () => ({ session: 'after' }),
  })
  await sender.add(batchOf(ITEMS))
  await t.throwsAsync(sender.sync(), { instanceOf: Interrupted })
})

test('a node that stays unreachable for ten minutes loses the work', async t => {
  const { sender, clock } = senderTo({
    async load() {
      clock.skipped += 60_000
      throw new NotLeading('not there')
    },
  })
  await sender.add(batchOf(ITEMS))
  await t.throwsAsync(sender.sync(), { instanceOf: WorkLost })
})
