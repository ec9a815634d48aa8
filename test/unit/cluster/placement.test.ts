import test from 'ava'
import { withoutPauses } from '../../../server/base/async/pausing.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { beginResharding } from '../../../server/cluster/controller/resharding/resharding.ts'
import {
  drainKey,
  type NodeRecord,
  nodeKey,
  parsePartition,
  partitionKey,
  placementKey,
} from '../../../server/cluster/state/records.ts'
import { onOneNode, overNodes, spread } from '../../../server/cluster/state/tables/placement.ts'
import { withVersionForAffected, withVersionForAll } from '../../../server/cluster/state/tables/schema-versions.ts'
import { partitionChanges } from '../../../server/cluster/state/tables/table-changes.ts'
import { partitionIds } from '../../../server/cluster/state/tables/table-partitions.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { FORMAT } from '../../../server/engine/store/format.ts'
import { PARTITIONS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import fc from '../../helpers/fast-check.ts'
import { cut, globalIndex, table } from './fixtures.ts'

const node = (name: string, zone: string): NodeRecord => ({
  node: name,
  zone,
  pool: 'default',
  role: 'storage',
  format: FORMAT,
})
const anyNodes = fc
  .array(fc.constantFrom('x', 'y', 'z'), { minLength: 1, maxLength: 7 })
  .map(zones => zones.map((zone, i) => node(`n${i}`, zone)))

function loadOf(places: string[][], name: string): number {
  return places.filter(nodes => nodes.includes(name)).length
}

const placed = (...given: Parameters<typeof spread>) => withoutPauses(spread(...given))

test('replicas are on distinct nodes, in as many zones as there are, and leaders are even', t => {
  const property = fc.property(
    anyNodes,
    fc.integer({ min: 1, max: 20 }),
    fc.integer({ min: 1, max: 3 }),
    (nodes, count, replicas) => {
      const places = placed(nodes, [], count, replicas)
      t.is(places.length, count)
      const zones = new Set(nodes.map(({ zone }) => zone)).size
      for (const place of places) {
        t.is(new Set(place).size, Math.min(replicas, nodes.length))
        const there = new Set(place.map(name => nodes.find(({ node }) => node === name)!.zone))
        t.is(there.size, Math.min(zones, place.length))
      }
      const leads = nodes.map(({ node }) => places.filter(([first]) => first === node).length)
      t.true(Math.max(...leads) - Math.min(...leads) <= 1)
    },
  )
  fc.assert(property, { numRuns: 200 })
})

test('replicas are balanced when zones have equal sizes', t => {
  const nodes = ['x', 'y', 'z'].flatMap(zone => [node(`${zone}1`, zone), node(`${zone}2`, zone)])
  const places = placed(nodes, [], 30, 3)
  for (const { node } of nodes) t.is(loadOf(places, node), 15)
})

test('new partitions avoid nodes without room, unless their zone has no other', t => {
  const nodes = [node('a', 'x'), node('b', 'x'), node('c', 'y')]
  const rooms = new Map(Object.entries({ a: 25, b: 1000, c: 0 }))
  const places = placed(nodes, [], 10, 2, undefined, { bytes: Array(10).fill(10), rooms })
  t.deepEqual(
    nodes.map(({ node }) => loadOf(places, node)),
    [2, 8, 10],
  )
})

test('existing partitions count towards the balance', t => {
  const nodes = [node('a', 'x'), node('b', 'y'), node('c', 'z')]
  const there = [1, 2, 3].map(i => ({ id: `p${i}`, tableId: 't', replicas: ['a', 'gone', 'b'] }))
  t.deepEqual(
    placed(nodes, there, 6, 1).map(([first]) => first),
    ['c', 'b', 'c', 'b', 'c', 'b'],
  )
})

test('a table change keeps placements and detects concurrent changes', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const lease = await metadata.lease()
  for (const name of ['a', 'b', 'c', 'd'])
    await metadata.commit({
      guards: [],
      puts: [{ key: nodeKey(name), value: JSON.stringify(node(name, name)), lease }],
    })
  const placement = overNodes(metadata, 3, 2)
  const record = table()
  const first = await partitionChanges(metadata, placement, record)
  t.true(await metadata.commit(first))
  const replicas = async () => {
    const entries = await Promise.all(record.partitions.map(({ id }) => metadata.get(partitionKey(id))))
    return entries.map(entry => parsePartition(entry!.value).replicas)
  }
  const before = await replicas()
  t.deepEqual(
    before.map(({ length }) => length),
    [3, 3],
  )
  await metadata.commit({ guards: [], deletes: [nodeKey('a'), nodeKey('b')] })
  const second = await partitionChanges(metadata, placement, {
    ...record,
    schemaVersion: 2,
    globalIndexes: [globalIndex('g')],
  })
  t.is(second.puts.length, 4)
  t.false(await metadata.commit(first), 'they are there by now')
  t.true(await metadata.commit(second))
  t.deepEqual(await replicas(), before)
  await metadata.close()
})

test('a schema change is sent only to the partitions that it affects', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const placement = onOneNode('local', 4)
  const record = table({ partitions: cut(4), globalIndexes: [globalIndex('g')] })
  const [first, second, ...others] = record.partitions
  t.true(await metadata.commit(await partitionChanges(metadata, placement, record)))
  let before = record
  const told = async (next: TableRecord) => {
    const changes = await partitionChanges(metadata, placement, next, before)
    before = next
    t.deepEqual(
      changes.guards.map(({ key }) => key),
      changes.puts.map(({ key }) => key),
    )
    t.true(await metadata.commit(changes))
    return changes.puts.map(({ key }) => key.slice(PARTITIONS.length)).sort()
  }
  const begun = beginResharding(record, { parents: [first!, second!], cuts: [] }, () => 'id', 1)!
  const { resharding } = begun
  t.deepEqual(await told(begun), ['id'], 'those that are made')
  const filling: TableRecord = withVersionForAffected({ ...begun, resharding: { ...resharding!, phase: 'filling' } })
  t.deepEqual(await told(filling), [first!.id, second!.id].sort())
  t.deepEqual(await told(withVersionForAffected(filling)), [], 'nobody, of nothing')
  t.deepEqual(await told(withVersionForAll(filling)), partitionIds(filling).sort())
  const versions = await Promise.all(
    others.map(async ({ id }) => parsePartition((await metadata.get(partitionKey(id)))!.value).schema!.version),
  )
  t.deepEqual(versions, [4, 4])
  await metadata.close()
})

test('the children of a split have as many replicas as their parent, although nodes are away (INV-H4)', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const puts = ['a', 'b', 'c'].map(name => ({ key: nodeKey(name), value: JSON.stringify(node(name, name)) }))
  await metadata.commit({ guards: [], puts })
  const placement = overNodes(metadata, 3, 1)
  const record = table({ partitions: cut(1) })
  t.true(await metadata.commit(await partitionChanges(metadata, placement, record)))
  await metadata.commit({ guards: [], deletes: [nodeKey('a')], puts: [{ key: drainKey('b'), value: '{"since":0}' }] })
  const begun = beginResharding(record, { parents: record.partitions, cuts: [2 ** 31] }, systemRandom.uuid, 1)!
  const children = (await partitionChanges(metadata, placement, begun, record)).puts
  t.deepEqual(
    children.map(({ value }) => parsePartition(value).replicas),
    [
      ['c', 'a', 'b'],
      ['c', 'a', 'b'],
    ],
  )
  await metadata.close()
})

test('a cluster without storage nodes makes no partitions', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  await t.throwsAsync(partitionChanges(metadata, overNodes(metadata, 3, 1), table()), {
    name: 'InternalServerError',
    message: /^No storage node of the pool default is available\. .* retry/,
  })
  await metadata.close()
})

test('a single process has the only replica of each partition', async t => {
  t.deepEqual(await onOneNode('local', 4).place(2, await onOneNode('local', 4).desired('T')), [['local'], ['local']])
})

test('new partitions are led in the home zone, also those of a table with its own placement', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const nodes = [node('a', 'x'), node('b', 'y'), node('c', 'z'), node('d', 'z')]
  const puts = nodes.map(record => ({ key: nodeKey(record.node), value: JSON.stringify(record) }))
  await metadata.commit({ guards: [], puts: [...puts, { key: placementKey('Own'), value: '{"replicas":2}' }] })
  const leaders = async (home: string, table: string) => {
    const placement = overNodes(metadata, 3, 1, home)
    return (await placement.place(4, await placement.desired(table))).map(([first]) => first).sort()
  }
  for (const table of ['Usual', 'Own']) t.deepEqual(await leaders('z', table), ['c', 'c', 'd', 'd'])
  t.deepEqual(await leaders('elsewhere', 'Usual'), ['a', 'b', 'c', 'd'])
})
