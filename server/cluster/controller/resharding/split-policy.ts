/** Pure functions that decide when and where partitions are split and merged. */
import type { PartitionSlice, TableRecord } from '../../../data/model/table.ts'
import type { Cuts } from './resharding.ts'

export type SplitPolicy = {
  /** A partition whose items exceed this size is split. */
  splitBytes: number
  /** A partition that stays above this many requests per second is split. 0 turns that off. */
  splitRate: number
  /** Merges never reduce a table below this number of partitions. */
  partitions: number
  /** Partitions must be idle for this long before they are merged. */
  idleMs?: number
}

/** The size and recent load of a partition. */
export type Load = {
  bytes: number
  /** The requests per second, averaged over about a minute. */
  rate: number
  /** The inclusive range of the rows' hashes, if it is known. */
  hashes?: { least: number; greatest: number }
  /** The median hash of recent requests. */
  middle?: number
  /** How long the partition has been busy enough to split, or idle enough to merge. */
  busyMs: number
  idleMs: number
}

/** These delays keep short peaks and pauses from causing splits and merges. */
const BUSY_MS = 30_000
const IDLE_MS = 10 * 60_000
/** An oversized partition is split into at most this many children at once. */
const MAX_CHILDREN = 8
/**
 * Two partitions are merged if together they stay below this share of the split thresholds. The gap prevents
 * oscillation.
 */
const MERGE_SHARE = 1 / 4

/** One thread scans all vectors of a partition, so their number decides how long a search takes. */
const MAX_VECTORS = 1_000_000

/** Returns the size that counts for a partition of a vector index. MAX_VECTORS weigh as much as a full partition. */
export function weightOfVectors(
  { items, bytes }: { items: number; bytes: number },
  { splitBytes }: Pick<SplitPolicy, 'splitBytes'>,
): number {
  return Math.max(bytes, (items / MAX_VECTORS) * splitBytes)
}

/**
 * Each compaction copies a quarter of a partition's large items, so the cost of writing one grows with their total.
 */
const MAX_LARGE_BYTES = 2 * 1024 ** 3

/** Returns the size that counts for any other partition. MAX_LARGE_BYTES weigh as much as a full partition. */
export function weightOfItems(
  { bytes, largeBytes = 0 }: { bytes: number; largeBytes?: number },
  { splitBytes }: Pick<SplitPolicy, 'splitBytes'>,
): number {
  return Math.max(bytes, (largeBytes / MAX_LARGE_BYTES) * splitBytes)
}

export function isBusy(rate: number, { splitRate }: Pick<SplitPolicy, 'splitRate'>): boolean {
  return splitRate > 0 && rate > splitRate
}

/** Tells whether an adjacent partition could take over this load. */
export function isIdle(rate: number, { splitRate }: Pick<SplitPolicy, 'splitRate'>): boolean {
  return splitRate === 0 || rate < (splitRate * MERGE_SHARE) / 2
}

/** Returns the most urgent split or merge, if any. Partitions without an entry in `loads` are skipped. */
export function nextCuts(
  { partitions }: Pick<TableRecord, 'partitions'>,
  loads: Map<string, Load>,
  policy: SplitPolicy,
): Cuts | undefined {
  const known = partitions.flatMap(slice => {
    const load = loads.get(slice.id)
    return load ? [{ slice, load }] : []
  })
  const big = known.filter(({ load }) => load.bytes > policy.splitBytes)
  for (const { slice, load } of big.sort((a, b) => b.load.bytes - a.load.bytes)) {
    const count = Math.min(MAX_CHILDREN, Math.ceil((2 * load.bytes) / policy.splitBytes))
    const cuts = evenly(slice, load, count)
    if (cuts.length > 0) return { parents: [slice], cuts }
  }
  const busy = known.filter(({ load }) => isBusy(load.rate, policy) && load.busyMs >= BUSY_MS)
  for (const { slice, load } of busy.sort((a, b) => b.load.rate - a.load.rate)) {
    const cut = cutOf(slice, load.middle)
    if (cut !== undefined) return { parents: [slice], cuts: [cut] }
  }
  return partitions.length > policy.partitions ? merge(partitions, loads, policy) : undefined
}

function merge(partitions: PartitionSlice[], loads: Map<string, Load>, policy: SplitPolicy): Cuts | undefined {
  for (const [i, slice] of partitions.entries()) {
    const pair = [slice, partitions[i + 1]].filter(slice => slice !== undefined)
    const both = pair.flatMap(({ id }) => loads.get(id) ?? [])
    if (both.length < 2 || both.some(load => load.idleMs < (policy.idleMs ?? IDLE_MS))) continue
    if (both[0]!.bytes + both[1]!.bytes < policy.splitBytes * MERGE_SHARE) return { parents: pair, cuts: [] }
  }
  return undefined
}

/** Cuts the occupied hash range evenly. An index's rows may share few hashes, and a single hash cannot be split. */
function evenly({ from, to }: PartitionSlice, { hashes }: Load, count: number): number[] {
  const [low, high] = hashes ? [Math.max(from, hashes.least), Math.min(to, hashes.greatest + 1)] : [from, to]
  const cuts = Array.from({ length: count - 1 }, (_, i) => low + Math.floor(((high - low) * (i + 1)) / count))
  return [...new Set(cuts)].filter(cut => cut > low && cut < high)
}

/** Returns the hash that divides the load, or undefined if it cannot be divided. */
function cutOf({ from, to }: PartitionSlice, middle = Math.floor((from + to) / 2)): number | undefined {
  // A key with more than half of the load is separated from the keys below or above it.
  const cut = middle > from ? middle : middle + 1
  return cut > from && cut < to ? cut : undefined
}
