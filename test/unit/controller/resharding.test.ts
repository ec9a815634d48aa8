/** The table record during splits and merges. */
import { randomUUID } from 'node:crypto'
import test from 'ava'
import {
  advanceResharding,
  beginResharding,
  reopenParents,
} from '../../../server/cluster/controller/resharding/resharding.ts'
import type { LeaderRecord } from '../../../server/cluster/state/records.ts'
import { advance, partitionRecords } from '../../../server/cluster/state/tables/table-partitions.ts'
import type { GlobalIndexRecord, TableRecord } from '../../../server/data/model/table.ts'
import { cut, globalIndex, table } from '../cluster/fixtures.ts'

const leader = (more: Partial<LeaderRecord>): LeaderRecord => ({
  ...{ node: 'n', lease: 'l', epoch: 1, schemaVersion: 0, built: [], closed: false },
  ...more,
})

test('children of an index partition inherit its received positions', t => {
  const sources = cut(2)
  const [one, two] = sources.map(({ id }) => id) as [string, string]
  const old = cut(2)
  const record = table({ partitions: sources, globalIndexes: [globalIndex('g', { partitions: old })] })
  let made = 0
  const begun = beginResharding(record, { parents: old, cuts: [], index: 'id of g' }, () => `made ${++made}`, 1)!
  const sealing: TableRecord = { ...begun, resharding: { ...begun.resharding!, phase: 'sealing' } }
  const sealed = [
    { position: 30, consumed: { [one]: 5, [two]: 9, retired: 7 } },
    { position: 40, consumed: { [one]: 6, retired: 8 } },
  ]
  const leaders = new Map(
    old.map(({ id }, i) => [id, leader({ sealed: { ...sealed[i]!, handing: begun.resharding!.id } })]),
  )
  const step = advanceResharding(sealing, id => leaders.get(id), 1)!
  const taken = step.record as TableRecord
  const [heir, ...others] = taken.globalIndexes[0]!.partitions
  t.deepEqual(others, [])
  t.deepEqual([heir!.base, heir!.consumed, heir!.told], [40, { [one]: 5 }, taken.schemaVersion])
  t.deepEqual(step.drop, [old[0]!.id, old[1]!.id])
  const routes = (record: TableRecord) =>
    partitionRecords(record).flatMap(({ id, schema }) => (sources.some(own => own.id === id) ? [schema!.routes] : []))
  const route = { 'id of g': [{ id: heir!.id, from: 0, to: 2 ** 32, base: 40 }] }
  t.deepEqual(routes(taken), [route, route], 'who feeds them is told where they are, and nothing else')

  const again = beginResharding(taken, { parents: sources, cuts: [] }, () => `made ${++made}`, 1)!
  const next = (known: number) => {
    const version = (id: string) => (id === heir!.id ? known : again.schemaVersion!)
    const { record } = advanceResharding(again, id => leader({ schemaVersion: version(id) }), 1)!
    return (record as TableRecord).globalIndexes[0]!.partitions
  }
  t.deepEqual(next(taken.schemaVersion! - 1), [heir])
  t.deepEqual(next(taken.schemaVersion!), [{ id: heir!.id, from: 0, to: 2 ** 32, base: 40 }])
})

test('partitions are not sealed while an index is being built or has no leader', t => {
  const record = table({ globalIndexes: [globalIndex('g')] })
  const phase = (
    index: string | undefined,
    status: GlobalIndexRecord['status'],
    away?: string,
    pausesBuilds?: true,
  ) => {
    const parents = index === undefined ? record.partitions : record.globalIndexes[0]!.partitions
    const begun = beginResharding(record, { parents, cuts: [], index }, () => 'made', 1)!
    const globalIndexes = [...begun.globalIndexes, globalIndex('new', { status })]
    const filling: TableRecord = {
      ...begun,
      globalIndexes,
      resharding: { ...begun.resharding!, phase: 'filling', pausesBuilds },
    }
    const step = advanceResharding(filling, id => (id === away ? undefined : leader({ built: ['made'] })), 1)
    return (step?.record as TableRecord | undefined)?.resharding?.phase
  }
  t.is(phase(undefined, 'CREATING'), undefined)
  t.is(phase(undefined, 'ACTIVE'), 'sealing')
  t.is(phase('id of g', 'CREATING'), 'sealing', 'those of another index have no part in it')
  const [away] = record.globalIndexes[0]!.partitions
  t.is(phase(undefined, 'ACTIVE', away!.id), undefined)
  t.is(phase(undefined, 'DELETING'), 'sealing')
  t.is(phase(undefined, 'CREATING', undefined, true), 'sealing', 'unless they leave the build to their children')
  t.is(phase(undefined, 'CREATING', away!.id, true), undefined)
})

test('children continue a build at the first hash that their parents have not finished', t => {
  const HALF = 2 ** 31
  const index = globalIndex('g', { status: 'CREATING', backfilling: true })
  const switched = (cuts: number[], ...hashes: (number | undefined)[]) => {
    const partitions = cut(hashes.length)
    const record = table({ partitions, globalIndexes: [index] })
    const begun = beginResharding(record, { parents: partitions, cuts }, randomUUID, 1)!
    const reportOf = (id: string) => {
      const hash = hashes[partitions.findIndex(slice => slice.id === id)]
      return leader({
        sealed: {
          position: 1,
          handing: begun.resharding!.id,
          ...(hash !== undefined && { builtBelow: { [index.id]: hash } }),
        },
      })
    }
    const sealing: TableRecord = { ...begun, resharding: { ...begun.resharding!, phase: 'sealing' } }
    return advanceResharding(sealing, reportOf, 1)!.record as TableRecord
  }
  const hashesOf = (record: TableRecord) =>
    partitionRecords(record)
      .slice(0, record.partitions.length)
      .map(({ schema }) => schema!.builtBelow?.[index.id])
  t.deepEqual(hashesOf(switched([100, 200], 150)), [100, 150, undefined])
  t.deepEqual(hashesOf(switched([100], undefined)), [undefined, undefined])
  t.deepEqual(hashesOf(switched([], 5, HALF + 7)), [5])
  t.deepEqual(hashesOf(switched([], 2 ** 32, HALF + 7)), [HALF + 7])
  t.deepEqual(hashesOf(switched([], 2 ** 32, 0)), [HALF])
  t.deepEqual(hashesOf(switched([], undefined, 2 ** 32)), [undefined])

  const { record } = advance(switched([100], 150), () => leader({ schemaVersion: 9, built: [index.id] }))!
  t.deepEqual(hashesOf(record as TableRecord), [undefined, undefined], 'the hashes end with the build')
})

/** Returns a table whose merge `m` has begun its sealing at the time 10,000. */
function sealingMerge(sealMs?: number, more: Partial<TableRecord> = {}): TableRecord {
  const record = table()
  const begun = beginResharding(record, { parents: record.partitions, cuts: [], sealMs }, () => 'm', 1)!
  const filling: TableRecord = { ...begun, ...more, resharding: { ...begun.resharding!, phase: 'filling' } }
  return advanceResharding(filling, () => leader({ built: ['m'] }), 10_000)!.record as TableRecord
}

test('an overdue merge is given up, unless somebody takes its seal as final', t => {
  const at = (now: number, record: TableRecord) => reopenParents(record, () => undefined, now)
  const merge = sealingMerge(3000)
  t.is(at(13_000, merge), undefined)
  t.like(at(13_001, merge), { drop: ['m'], record: { resharding: undefined, partitions: merge.partitions } })
  t.truthy(at(0, merge), 'the clock has stepped back')
  t.is(at(20_000, sealingMerge()), undefined, 'version 0.5 has begun it')
  t.is(at(20_000, sealingMerge(3000, { stream: { viewType: 'KEYS_ONLY' } })), undefined, 'it has closed shards')
  const members = { here: { status: 'ACTIVE' }, there: { status: 'ACTIVE' } }
  t.is(
    at(20_000, { ...merge, group: { self: 'here', members } } as unknown as TableRecord),
    undefined,
    'it has become global',
  )
})

test('the seal of an earlier merge does not count', t => {
  const merge = sealingMerge(3000)
  const stepWith = (record: TableRecord, handing?: string) =>
    advanceResharding(record, () => leader({ built: ['m'], sealed: { position: 1, handing } }), 10_001)
  t.truthy(stepWith(merge, 'm'))
  t.is(stepWith(merge, 'earlier'), undefined)
  t.is(stepWith({ ...merge, resharding: { ...merge.resharding!, phase: 'filling' } }), undefined)
})

test("the switch raises the floor of the logical clocks to the parents' last write", t => {
  const merge = sealingMerge(3000)
  const timeOf = (id: string) => 7000 + merge.resharding!.parents.indexOf(id)
  const leaders = (id: string) => leader({ built: ['m'], sealed: { position: 1, handing: 'm', time: timeOf(id) } })
  t.is(advanceResharding(merge, leaders, 10_001)!.timeFloor, 7001)
})
