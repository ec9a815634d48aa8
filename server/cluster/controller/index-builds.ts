/** Estimates the progress of a new global index from the reports of all partitions of its table. Pure. */
import { qualifiedName } from '../../data/model/account.ts'
import type { GlobalIndexRecord, PartitionSlice, TableRecord } from '../../data/model/table.ts'
import type { ReplicaReport, Reports } from '../state/reports/replica-reports.ts'
import type { LeaderRecords } from '../state/tables/table-partitions.ts'

export type IndexBuildStatus = {
  table: string
  tableId: string
  index: string
  /** The partitions of the table, and those of them that have sent all their items. */
  partitions: number
  finished: number
  /** The progress from 0 to 1, and the time that the rest takes at the recent pace, which is null if unknown. */
  progress: number
  remainingMs: number | null
}

/** A partition of the table. `node` leads it. Its recent pace is `sharePerMs`, which is 0 while it waits. */
type Source = { node: string | undefined; share: number; items: number | undefined; sharePerMs: number }
type Weighted = Source & { items: number }

export function indexBuildStatuses(
  tables: TableRecord[],
  leaders: LeaderRecords,
  reports: Reports,
): IndexBuildStatus[] {
  return tables.flatMap(table => {
    const building = table.globalIndexes.filter(index => index.status === 'CREATING' && index.backfilling !== undefined)
    if (table.status === 'CREATING' || table.status === 'DELETING') return []
    return building.map(index => {
      const sources = weighted(table.partitions.map(slice => sourceOf(slice, index, leaders, reports)))
      return {
        ...{ table: qualifiedName(table), tableId: table.id, index: index.name },
        partitions: sources.length,
        finished: sources.filter(({ share }) => share === 1).length,
        progress: sum(sources, ({ share, items }) => share * items) / sum(sources, ({ items }) => items),
        remainingMs: remainingMsOf(sources),
      }
    })
  })
}

/** Uses the replica that has got furthest, so that a change of the leader does not reset the progress. */
function sourceOf(slice: PartitionSlice, index: GlobalIndexRecord, leaders: LeaderRecords, reports: Reports): Source {
  const { id } = slice
  const leader = leaders(id)
  const furthest = [...reports.values()]
    .flatMap(replicas => replicas.get(id)?.build ?? [])
    .filter(build => build.index === index.id)
    .sort((a, b) => b.builtBelow - a.builtBelow)[0]
  const { progress, remainingMs } = jobOf(leader && reports.get(leader.node)?.get(id)) ?? {}
  const reported = furthest ? shareBelow(furthest.builtBelow, slice) : (progress ?? 0)
  const share = leader?.built?.includes(index.id) ? 1 : reported
  const sharePerMs = progress !== undefined && remainingMs ? (1 - progress) / remainingMs : 0
  return { node: leader?.node, share, items: furthest?.items, sharePerMs }
}

/** Assumes that the hashes of the items are spread evenly. A cursor may lie outside the partition's range. */
function shareBelow(hash: number, { from, to }: PartitionSlice): number {
  return Math.min(1, Math.max(0, (hash - from) / (to - from)))
}

function jobOf(report: ReplicaReport | undefined) {
  return report?.jobs?.find(({ job }) => job === 'index-backfill')
}

/** A partition of unknown size counts as an average one, and an empty one as one item. */
function weighted(sources: Source[]): Weighted[] {
  const known = sources.filter(({ items }) => items !== undefined)
  const mean = sum(known, ({ items }) => items!) / Math.max(1, known.length)
  return sources.map(source => ({ ...source, items: Math.max(1, source.items ?? mean) }))
}

/**
 * Estimates the remaining time of the build. The partitions that one node leads divide that node's pace among them, so
 * waiting partitions speed up when others finish. The build ends with its slowest node. A node that has no pace yet is
 * assumed to be as fast as the others.
 */
function remainingMsOf(sources: Weighted[]): number | null {
  const unfinished = sources.filter(({ share }) => share < 1)
  const nodes = [...Map.groupBy(unfinished, ({ node }) => node).values()].map(own => ({
    items: sum(own, ({ share, items }) => (1 - share) * items),
    pace: sum(own, ({ sharePerMs, items }) => sharePerMs * items),
  }))
  const working = nodes.filter(({ pace }) => pace > 0)
  if (working.length === 0) return null
  const meanPace = sum(working, ({ pace }) => pace) / working.length
  return Math.round(Math.max(...nodes.map(({ items, pace }) => items / (pace || meanPace))))
}

function sum<T>(list: T[], numberOf: (member: T) => number): number {
  return list.reduce((total, member) => total + numberOf(member), 0)
}
