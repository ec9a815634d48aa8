/**
 * The pure state machine for splitting and merging partitions while they serve. The children of a fork begin as clones,
 * and others are filled like a global index with the table's own key. All receive their parents' new writes. Then the
 * parents are sealed, and one commit replaces them with the children. See cluster/controller/README.md.
 */

import { isGlobal } from '../../../data/model/replication-group.ts'
import type {
  GlobalIndexRecord,
  PartitionSlice,
  Resharding,
  RetiredPartition,
  TableRecord,
} from '../../../data/model/table.ts'
import type { HandedOver } from '../../../engine/replica/seal.ts'
import { nextVersion, withVersionForAffected } from '../../state/tables/schema-versions.ts'
import type { LeaderRecords, LifecycleStep } from '../../state/tables/table-partitions.ts'
import { countTold, isFork, overlaps, parentsOf, roomForIndexes } from '../../state/tables/table-partitions.ts'
import { createdAt, RETENTION_MS } from '../../state/tables/table-streams.ts'

/** A fork holds its parent's log and files, so its deadline does not grow without end. */
const MAX_DOUBLINGS = 5

/**
 * Says where to cut the hash range of `parents`. `index` is the ID of their global index, if they belong to one. With
 * `forkMs`, each parent is split on its own by a fork, which may take that long. Otherwise they must be adjacent.
 * `sealMs` limits the sealing of a merge.
 */
export type Cuts = {
  parents: PartitionSlice[]
  cuts: number[]
  index?: string
  forkMs?: number
  sealMs?: number
}

/**
 * Returns the table record that starts turning the parents into children. Returns undefined if another split or merge
 * is in progress, the table has changed, or a stream forbids the merge.
 */
export function beginResharding(
  table: TableRecord,
  { parents, cuts, index, forkMs, sealMs }: Cuts,
  uuid: () => string,
  now: number,
): TableRecord | undefined {
  const isThere = ({ id }: PartitionSlice) => slicesOf(table, index).some(slice => slice.id === id)
  const isBusy = table.resharding || table.filling || table.status === 'CREATING' || table.status === 'DELETING'
  if (isBusy || parents.length === 0 || !parents.every(isThere)) return undefined
  const sorted = parents.toSorted((a, b) => a.from - b.from)
  const ranges = forkMs === undefined ? rangesOf(sorted, cuts) : forkedRanges(sorted, cuts)
  if (!ranges || (index !== undefined && ranges.length - parents.length > roomForIndexes(table))) return undefined
  const children = ranges.map(range => ({ id: uuid(), ...range }))
  const resharding: Resharding = {
    id: uuid(),
    phase: 'making',
    parents: sorted.map(({ id }) => id),
    children,
    ...(index !== undefined && { index }),
    since: now,
    ...(forkMs !== undefined && { forksUntil: now + forkMs * 2 ** Math.min(table.overdueForks ?? 0, MAX_DOUBLINGS) }),
    ...(sealMs !== undefined && { sealMs }),
    ...(index === undefined && { pausesBuilds: true }),
  }
  return mergesShards(table, resharding) ? undefined : withVersionForAffected({ ...table, resharding })
}

type Range = Omit<PartitionSlice, 'id'>

/** Returns undefined unless the parents are adjacent, and the cuts lie within them in ascending order. */
function rangesOf(parents: PartitionSlice[], cuts: number[]): Range[] | undefined {
  const bounds = [parents[0]!.from, ...cuts, parents.at(-1)!.to]
  const areAdjacent = parents.every((slice, i) => i === 0 || slice.from === parents[i - 1]!.to)
  if (!areAdjacent || bounds.some((bound, i) => i > 0 && bound <= bounds[i - 1]!)) return undefined
  return bounds.slice(1).map((to, i) => ({ from: bounds[i]!, to }))
}

/** Returns undefined unless each parent has a cut. */
function forkedRanges(parents: PartitionSlice[], cuts: number[]): Range[] | undefined {
  const ranges: Range[] = []
  for (const parent of parents) {
    const within = cuts.filter(cut => cut > parent.from && cut < parent.to).sort((a, b) => a - b)
    const own = within.length > 0 && rangesOf([parent], within)
    if (!own) return undefined
    ranges.push(...own.map(range => ({ ...range, scope: parent.scope ?? parent.id })))
  }
  return ranges
}

/** INV-S7: the partitions of a table with a stream are not merged, because a shard can name only one parent. */
function mergesShards({ stream, partitions }: TableRecord, { index, children }: Resharding): boolean {
  if (!stream || index !== undefined) return false
  return children.some(child => partitions.filter(slice => overlaps(child, slice)).length > 1)
}

/** Whether the partitions of an index may be split or merged. */
export function canReshard({ status, backfilling }: GlobalIndexRecord): boolean {
  return status === 'ACTIVE' || (status === 'CREATING' && backfilling === true)
}

/** Returns the partitions of the table or of an index that may be resharded. */
function slicesOf({ partitions, globalIndexes }: TableRecord, index: string | undefined): PartitionSlice[] {
  if (index === undefined) return partitions
  return globalIndexes.find(each => each.id === index && canReshard(each))?.partitions ?? []
}

/** Returns the next step, or undefined if it has to wait. Streams expire by the time `passed`. */
export function advanceResharding(
  table: TableRecord,
  leaders: LeaderRecords,
  now: number,
  passed = now,
): LifecycleStep | undefined {
  if (table.status === 'CREATING' || table.status === 'DELETING') return undefined
  const { resharding } = table
  if (!resharding) return advanceRetired(table, leaders, passed) ?? forgetPositions(table, leaders)
  const { id, phase, parents, children, since, forksUntil } = resharding
  // If the stream is enabled during a merge and the parents are sealed already, it begins with the child instead.
  const isForbidden = mergesShards(table, resharding)
  // The difference is absolute, because the clock may have stepped back.
  const isOverdue = forksUntil !== undefined && Math.abs(now - since) > forksUntil - since
  if (phase !== 'sealing' && (isForbidden || isOverdue)) {
    const counted = isOverdue ? { ...table, overdueForks: (table.overdueForks ?? 0) + 1 } : table
    return step(giveUp(counted, resharding), leaders)
  }
  // The first schema of a clone has the version 0, and later ones need not reach it.
  const version = isFork(resharding) ? 1 : (table.schemaVersion ?? 0)
  const knows = (partition: string) => (leaders(partition)?.schemaVersion ?? -1) >= version
  const next = (phase: Resharding['phase'], sealingSince?: number) =>
    step({ record: { ...table, resharding: { ...resharding, phase, sealingSince } }, drop: [] }, leaders)
  switch (phase) {
    case 'making':
      return children.every(child => knows(child.id)) ? next('filling') : undefined
    case 'filling':
      // A sealed partition serves nothing until its indexes have received all its rows. Sealing therefore waits for
      // indexes that have no leader, or whose backfill the parents would have to finish.
      if (resharding.index === undefined && !table.globalIndexes.every(index => canReceive(index, resharding, leaders)))
        return undefined
      if (isFork(resharding) && !children.every(child => leaders(child.id)?.isReady)) return undefined
      // A parent must no longer report the seal of a merge that was given up.
      if (!parents.every(parent => leaders(parent)?.built.includes(id) && !leaders(parent)!.sealed)) return undefined
      // Consumers take the end of a shard as final, so a seal that closes one has no deadline.
      return next('sealing', mergesShards(table, resharding) ? undefined : now)
    case 'sealing': {
      const sealed = sealedParents(resharding, leaders)
      // The parents of a fork do not wait for each other.
      if (sealed.size < (isFork(resharding) ? 1 : parents.length)) return undefined
      const timeFloor = Math.max(...[...sealed.values()].map(({ time = 0 }) => time))
      return { ...step(switchOver(table, sealed, now), leaders), ...(timeFloor > 0 && { timeFloor }) }
    }
  }
}

/** INV-G5: a report counts only for the split or merge that it names. */
function sealedParents({ id, parents }: Resharding, leaders: LeaderRecords): Sealed {
  const all: Sealed = new Map()
  for (const parent of parents) {
    const sealed = leaders(parent)?.sealed
    if (sealed?.handing === id) all.set(parent, sealed)
  }
  return all
}

/**
 * Gives up a merge whose sealing is overdue, which reopens its parents. This step and the switch to the child replace
 * the same record, so only one of them is committed, and the child has served nothing (INV-G5).
 */
export function reopenParents(table: TableRecord, leaders: LeaderRecords, now: number): LifecycleStep | undefined {
  const { resharding, status } = table
  if (resharding?.sealMs === undefined || resharding.sealingSince === undefined) return undefined
  // The merge must finish if the table is being deleted, or has become global during the seal. Other regions never read
  // a partition again that they have seen sealed.
  if (status === 'DELETING' || (resharding.index === undefined && isGlobal(table))) return undefined
  // The difference is absolute, because the clock may have stepped back.
  const isOverdue = Math.abs(now - resharding.sealingSince) > resharding.sealMs
  return isOverdue ? step(giveUp(table, resharding), leaders) : undefined
}

/** Deletes the children. The parents of an index are sent a schema again, because they would otherwise keep their last. */
function giveUp({ resharding: _, ...table }: TableRecord, { parents, children }: Resharding): Change {
  const told = (slice: PartitionSlice): PartitionSlice =>
    parents.includes(slice.id) ? { ...slice, consumed: slice.consumed ?? {}, told: nextVersion(table) } : slice
  const globalIndexes = table.globalIndexes.map(index => ({ ...index, partitions: index.partitions.map(told) }))
  return { record: { ...table, globalIndexes }, drop: children.map(({ id }) => id) }
}

/** Replaces the sealed parents with their children. The other parents remain in the table's `resharding`. */
function switchOver({ overdueForks: _, ...table }: TableRecord, sealed: Sealed, now: number): Change {
  const all = table.resharding!
  const partOf = (isSealed: boolean): Resharding => ({
    ...all,
    parents: all.parents.filter(id => sealed.has(id) === isSealed),
    children: all.children.filter(child => sealed.has(parentsOf(table, child)[0]!) === isSealed),
  })
  const [done, rest] = [partOf(true), partOf(false)]
  const heirs = withShards(done.children, table, now)
  const { record, drop } =
    all.index === undefined
      ? takeOver(table, { ...done, children: heirs }, sealed, now)
      : takeIndexOver({ ...table, resharding: done }, done, sealed)
  return { record: rest.parents.length > 0 ? { ...record, resharding: rest } : record, drop }
}

/** Tells whether the index can receive rows now, or needs none because it is being deleted. */
function canReceive(
  { status, partitions }: GlobalIndexRecord,
  { pausesBuilds }: Resharding,
  leaders: LeaderRecords,
): boolean {
  if (status === 'CREATING' && !pausesBuilds) return false
  return status === 'DELETING' || partitions.every(({ id }) => leaders(id))
}

/** The final state of each parent, by ID. */
type Sealed = Map<string, HandedOver>
type Change = { record: TableRecord; drop: string[] }

/**
 * INV-S6: a new shard is created at the switch, and later than all other shards of its stream even if the clock has
 * stepped back.
 */
function withShards(children: PartitionSlice[], table: TableRecord, now: number): PartitionSlice[] {
  if (!table.stream) return children.map(child => ({ ...child, shard: {} }))
  const label = table.latestStreamLabel!
  const times = table.partitions.flatMap(({ shard }) => (shard?.label === label ? [shard.createdAt] : []))
  const first = Math.max(Math.ceil(now), Math.max(createdAt({ label }), ...times) + 1)
  return children.map((child, i) => ({ ...child, shard: { label, createdAt: first + i } }))
}

/** Replaces the table's parents with their children and retires the parents. */
function takeOver(table: TableRecord, resharding: Resharding, sealed: Sealed, now: number): Change {
  const { resharding: _, partitions, retired = [], ...rest } = table
  const { parents, children } = resharding
  // A stream keeps the parent for a day, with the files that it shares. Other regions still read its last writes.
  const isEmptied = isFork(resharding) && hasStream(table) && !isGlobal(table)
  const left = partitions
    .filter(({ id }) => parents.includes(id))
    .map((slice): RetiredPartition => {
      const heirs = children.filter(child => overlaps(child, slice)).map(({ id }) => id)
      return { ...slice, heirs, since: now, ...(isEmptied && { emptied: true }) }
    })
  const heirs = children.map(child => withBuilds(child, table, sealed))
  const next = withChildren(partitions, { ...resharding, children: heirs }, sealed)
  return { record: { ...rest, partitions: next, retired: [...retired, ...left] }, drop: [] }
}

/** INV-R11: a child continues each backfill at the first hash that one of its parents has not finished. */
function withBuilds(child: PartitionSlice, table: TableRecord, sealed: Sealed): PartitionSlice {
  const parents = table.partitions.filter(slice => overlaps(child, slice))
  const builds = table.globalIndexes.flatMap(({ id: index, backfilling }) => {
    const open = parents.flatMap(({ id, from, to }) => {
      const hash = Math.max(from, sealed.get(id)!.builtBelow?.[index] ?? from)
      return hash < to ? hash : []
    })
    const hash = Math.min(child.to, ...open)
    return backfilling !== undefined && hash > child.from ? [[index, hash] as const] : []
  })
  return builds.length > 0 ? { ...child, builtBelow: Object.fromEntries(builds) } : child
}

/** Replaces an index's parents and deletes them. Rows that they did not receive are sent to the children. */
function takeIndexOver(table: TableRecord, resharding: Resharding, sealed: Sealed): Change {
  const { resharding: _, ...rest } = table
  const globalIndexes = table.globalIndexes.map(index =>
    index.id === resharding.index
      ? { ...index, partitions: withIndexChildren(index.partitions, table, sealed) }
      : index,
  )
  return { record: { ...rest, globalIndexes }, drop: resharding.parents }
}

/** Replaces the parents in `slices` with the children, whose sequence numbers continue from the parents'. */
function withChildren(slices: PartitionSlice[], { parents, children }: Resharding, sealed: Sealed): PartitionSlice[] {
  const old = slices.filter(({ id }) => parents.includes(id))
  const base = Math.max(...old.map(slice => (slice.base ?? 0) + sealed.get(slice.id)!.position))
  const heirs = children.map((child): PartitionSlice => ({ ...child, base }))
  return [...slices.filter(({ id }) => !parents.includes(id)), ...heirs].sort((a, b) => a.from - b.from)
}

/** Replaces an index's parents, and passes on how far they had received each current table partition's rows. */
function withIndexChildren(slices: PartitionSlice[], table: TableRecord, sealed: Sealed): PartitionSlice[] {
  const { parents, children } = table.resharding!
  const old = slices.filter(({ id }) => parents.includes(id))
  const sources = table.partitions.map(({ id }) => id)
  const told = nextVersion(table)
  return withChildren(slices, table.resharding!, sealed).map(slice => {
    if (!children.some(({ id }) => id === slice.id)) return slice
    const taken = old.filter(before => overlaps(slice, before)).map(({ id }) => sealed.get(id)!.consumed ?? {})
    return { ...slice, consumed: least(sources, taken), told }
  })
}

/** Returns the lowest received position per source. Receiving later rows again is harmless. */
function least(sources: string[], all: Record<string, number>[]): Record<string, number> {
  const known = sources.filter(source => all.every(consumed => consumed[source] !== undefined))
  return Object.fromEntries(known.map(source => [source, Math.min(...all.map(consumed => consumed[source]!))]))
}

/** Removes received positions that the children have adopted, because they grow with the square of the partitions. */
function withoutAdoptedPositions({ globalIndexes, ...table }: TableRecord, leaders: LeaderRecords): TableRecord {
  const rested = (slice: PartitionSlice) => {
    const { consumed, told, ...rest } = slice
    return told !== undefined && (leaders(slice.id)?.schemaVersion ?? -1) >= told ? rest : slice
  }
  const isTold = ({ partitions }: GlobalIndexRecord) => partitions.some(({ told }) => told !== undefined)
  const indexes = globalIndexes.map(index =>
    isTold(index) ? { ...index, partitions: index.partitions.map(rested) } : index,
  )
  return { ...table, globalIndexes: indexes }
}

/** The positions are most of a large table's record, and keep its indexes from splitting, so they do not wait for a step. */
function forgetPositions(table: TableRecord, leaders: LeaderRecords): LifecycleStep | undefined {
  const record = withoutAdoptedPositions(table, leaders)
  return countTold(record) < countTold(table) ? { record, drop: [] } : undefined
}

function hasStream({ stream, pastStreams = [] }: TableRecord): boolean {
  return stream !== undefined || pastStreams.length > 0
}

/** Deletes retired partitions that no stream, transaction or archive needs any more. */
function advanceRetired(table: TableRecord, leaders: LeaderRecords, now: number): LifecycleStep | undefined {
  const { retired = [] } = table
  const isOver = ({ id, since, archived }: RetiredPartition) => {
    if (!leaders(id)?.closed || (hasStream(table) && since > now - RETENTION_MS)) return false
    return table.pointInTimeRecovery === undefined || archived === true
  }
  const over = retired.filter(isOver)
  if (over.length === 0) return undefined
  const left = retired.filter(partition => !over.includes(partition))
  const { retired: _, ...rest } = table
  const record = left.length > 0 ? { ...rest, retired: left } : rest
  return { record, drop: over.map(({ id }) => id) }
}

/** Starts a schema version for the partitions that the change affects. */
function step({ record, drop }: Change, leaders: LeaderRecords): LifecycleStep {
  return { record: withVersionForAffected(withoutAdoptedPositions(record, leaders)), drop }
}
