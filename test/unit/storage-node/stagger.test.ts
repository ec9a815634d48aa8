/** The replicas of an added index, and the children of a large split, create their stores one after another. */
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { type PartitionRecord, parsePartition, partitionKey } from '../../../server/cluster/state/records.ts'
import { onOneNode } from '../../../server/cluster/state/tables/placement.ts'
import { withVersionForAll } from '../../../server/cluster/state/tables/schema-versions.ts'
import { tableChanges } from '../../../server/cluster/state/tables/table-changes.ts'
import { FIRST_MS, LARGE_BYTES, RANK_MS, stagger } from '../../../server/cluster/storage-node/opening/stagger.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { PARTITIONS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { cut, globalIndex, table } from '../cluster/fixtures.ts'
import { ID, startHost } from './host.ts'

const CHILD = { isFork: true, schema: { filling: true, sources: ['parent'] } } as PartitionRecord

/** Returns how long the node waits. With `parentBytes`, the partition is the child of a split. */
async function waitOf(node: string, replicas: string[], { isAbsent = true, leavesAt = 60_000, parentBytes = 0 } = {}) {
  const clock = new ManualClock()
  const leaving = new AbortController()
  clock.after(leavesAt, () => leaving.abort())
  const bytesOf = async (id: string) => (id === 'parent' ? parentBytes : undefined)
  const deps = { node, clock, stores: { isAbsent: async () => isAbsent, bytesOf } }
  const kind = parentBytes > 0 ? CHILD : { isAdded: true as const }
  const ended = stagger({ ...kind, id: 'p', tableId: 't', replicas }, deps, leaving.signal).then(clock.monotonic)
  await clock.advance(leavesAt)
  return ended
}

const THREE = ['a', 'b', 'c']

test('the preferred leader begins, and the others follow in their order', async t => {
  const waits = await Promise.all(THREE.map(node => waitOf(node, THREE)))
  t.deepEqual(waits, [FIRST_MS, FIRST_MS + RANK_MS, FIRST_MS + 2 * RANK_MS])
})

test('each replica of each child of a large partition has a turn of its own', async t => {
  const children = THREE.map((_, i) => [...THREE.slice(i), ...THREE.slice(0, i)])
  const waits = children.flatMap(replicas => replicas.map(node => waitOf(node, replicas, { parentBytes: LARGE_BYTES })))
  t.deepEqual(
    await Promise.all(waits),
    waits.map((_, turn) => FIRST_MS + turn * RANK_MS),
  )
})

test('the children of a small partition do not wait', async t => {
  t.is(await waitOf('a', ['c', 'b', 'a'], { parentBytes: LARGE_BYTES - 1 }), 0)
})

test('a sole replica, a joining one and one that has its store do not wait', async t => {
  t.is(await waitOf('a', ['a']), 0)
  t.is(await waitOf('d', THREE), 0)
  t.is(await waitOf('c', THREE, { isAbsent: false }), 0)
})

test('the wait ends when the node gives up the partition', async t => {
  t.is(await waitOf('c', THREE, { leavesAt: 10 }), 10)
})

test('a node opens the replica of an added index only in its turn', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const { host, close } = await startHost(await tempFolder(t), metadata)
  const value = JSON.stringify({ id: ID, tableId: ID, replicas: ['other', 'local'], isAdded: true })
  const begin = performance.now()
  await metadata.commit({ guards: [], puts: [{ key: partitionKey(ID), value }] })
  await until(() => host.replica(ID))
  // A slow machine only lengthens this time.
  t.true(performance.now() - begin > RANK_MS)
  await close()
})

for (const shared of [undefined, { versions: {} }])
  test(`only the partitions of an added index are marked, in a ${shared ? 'large' : 'small'} table`, async t => {
    const metadata = new LocalMetadata(':memory:', systemRandom)
    const key = 'tables/account/region/Table'
    async function store(next: TableRecord, before?: TableRecord) {
      const at = { key, version: (await metadata.get(key))?.version ?? 0 }
      await metadata.commit(await tableChanges(metadata, onOneNode('n', 1), at, next, before))
    }
    const before = table({ shared, globalIndexes: [globalIndex('first', { partitions: cut(2) })] })
    await store(before, shared && { ...before, partitions: [], globalIndexes: [] })
    const added = globalIndex('added', { partitions: cut(2), status: 'CREATING', backfilling: false })
    await store(withVersionForAll({ ...before, globalIndexes: [...before.globalIndexes, added] }), before)
    const records = (await metadata.list(PARTITIONS)).map(({ value }) => parsePartition(value))
    const marked = records.filter(({ isAdded }) => isAdded).map(({ id }) => id)
    t.is(records.length, before.partitions.length + 4)
    t.deepEqual(marked.sort(), added.partitions.map(({ id }) => id).sort())
  })
