/** The progress and the remaining time of a whole index build. */
import test from 'ava'
import { indexBuildStatuses } from '../../../server/cluster/controller/index-builds.ts'
import type { LeaderRecord } from '../../../server/cluster/state/records.ts'
import type { ReplicaReport } from '../../../server/cluster/state/reports/replica-reports.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { cut, globalIndex, table } from '../cluster/fixtures.ts'

/** `node` leads the partition, and sends `perSecond` items. With `items`, the replica on `z` reports the build. */
type Source = { node?: string; items?: number; share?: number; perSecond?: number; isBuilt?: boolean }

const INDEX = globalIndex('byOwner', { status: 'CREATING', backfilling: true })

function buildOf(sources: Source[], more: Partial<TableRecord> = {}) {
  const partitions = cut(sources.length)
  const leaders = new Map<string, LeaderRecord>()
  const reports = new Map(['a', 'b', 'z'].map(node => [node, new Map<string, ReplicaReport>()]))
  for (const [i, { node, items, share = 0, perSecond, isBuilt }] of sources.entries()) {
    const { id, from, to } = partitions[i]!
    const report = { partition: id, applied: 1, end: 1, bytes: 1 }
    const build = items === undefined ? undefined : { index: INDEX.id, builtBelow: from + share * (to - from), items }
    reports.get('z')!.set(id, { ...report, state: 'following', build })
    if (!node) continue
    leaders.set(id, { node, built: isBuilt ? [INDEX.id] : [] } as LeaderRecord)
    const remainingMs = perSecond && (1000 * (1 - share) * (items ?? 1000)) / perSecond
    const jobs = perSecond ? [{ job: 'index-backfill', runningMs: 5000, progress: share, remainingMs }] : []
    reports.get(node)!.set(id, { ...report, state: 'leading', jobs })
  }
  const record = table({ name: 'orders', status: 'ACTIVE', partitions, globalIndexes: [INDEX], ...more })
  return indexBuildStatuses([record], id => leaders.get(id), reports)[0]
}

test('partitions count by their items, and those that wait get the pace of their node', t => {
  const build = buildOf([
    { node: 'a', items: 1000, isBuilt: true },
    { node: 'a', items: 1000, share: 0.5, perSecond: 100 },
    { node: 'a', items: 4000 },
  ])
  t.like(build, { table: 'orders', index: 'byOwner', partitions: 3, finished: 1, progress: 0.25, remainingMs: 45_000 })
})

test('the build ends with its slowest node', t => {
  const slow = { node: 'b', items: 1000, share: 0.5, perSecond: 10 }
  t.is(buildOf([{ node: 'a', items: 1000, share: 0.5, perSecond: 100 }, slow])!.remainingMs, 50_000)
})

test('a partition without a leader keeps its progress, and is expected to get the usual pace', t => {
  const orphan = { items: 3000, share: 0.5 }
  t.like(buildOf([orphan]), { progress: 0.5, remainingMs: null })
  t.like(buildOf([orphan, { node: 'a', items: 1000, share: 0.5, perSecond: 100 }]), { remainingMs: 15_000 })
})

test('a split changes neither figure', t => {
  const parent = buildOf([{ node: 'a', items: 3000, share: 0.5, perSecond: 100 }])!
  const children = buildOf([
    { node: 'a', items: 1000, share: 1 },
    { node: 'a', items: 1000, share: 0.5, perSecond: 100 },
    { node: 'a', items: 1000, share: 0 },
  ])
  t.like(children, { progress: parent.progress, remainingMs: parent.remainingMs })
})

test('a cursor outside the range of its partition counts as its beginning or its end', t => {
  const [before, after] = [-0.5, 1.5].map(share => ({ node: 'a', items: 1000, share }))
  t.like(buildOf([after!, before!]), { progress: 0.5, finished: 1 })
  t.like(buildOf([after!, after!]), { progress: 1, finished: 2 })
})

test('nodes of version 0.6 count by their jobs', t => {
  const build = buildOf([{ node: 'a', share: 0.5, perSecond: 100 }, { node: 'a', isBuilt: true }, { node: 'a' }])
  t.like(build, { progress: 0.5, remainingMs: 15_000 })
})

test('an empty table has figures, and a table without a new index has no build', t => {
  t.like(buildOf([{ node: 'a', items: 0 }]), { progress: 0, remainingMs: null })
  t.is(buildOf([{}], { globalIndexes: [globalIndex('byOwner', { status: 'ACTIVE' })] }), undefined)
  t.is(buildOf([{}], { status: 'DELETING' }), undefined)
})
