/** Pure functions that decide when and where partitions are split and merged. */
import type { PartitionSlice } from '../../../data/model/table.ts'
import { splitBytesOn } from '../../state/tables/table-partitions.ts'

export type SplitPolicy = {
  /** A partition whose items exceed this size is split. */
  splitBytes: number
  /** A partition that stays above this many requests per second is split. 0 turns that off. */
  splitRate: number
  /** Merges never reduce a table below this number of partitions. */
  partitions: number
  /** Splits raise the number of partitions to this. */
  demanded?: number
  /** The number of nodes that could take load from a saturated leader. */
  spareNodes?: number
  /** Partitions must be idle for this long before they are merged. */
  idleMs?: number
}

/** The size and recent load of a partition. */
export type Load = {
  bytes: number
  /** The size is only a share of the parent's. */
  isEstimated?: boolean
  /** The requests per second, averaged over about a minute. */
  rate: number
  /** The inclusive range of the rows' hashes, if it is known. */
  hashes?: { least: number; greatest: number }
  /** The median hash of recent requests, and the hashes that divide them into equal parts. */
  middle?: number
  quantiles?: number[]
  /** The partition's requests keep its leader's thread busy, whatever their rate. */
  isSaturated?: boolean
  /** How long the partition has been busy enough to split, or idle enough to merge. */
  busyMs: number
  idleMs: number
}

/** A due split. It has no `cuts` if the partition cannot be divided, or if it `lacksNode` to take some of its load. */
export type Split = { slice: PartitionSlice; cuts: number[]; lacksNode?: boolean }

/** A short peak causes no split, and the partitions of a daily peak are not merged. */
const BUSY_MS = 30_000
const IDLE_MS = 25 * 3600_000
/** A partition is split into at most this many children at once. */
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

/** Returns the size that counts on a small volume, where a smaller partition is full. */
export function weightOnVolume(
  { bytes }: { bytes: number },
  volumeBytes: number | undefined,
  { splitBytes }: Pick<SplitPolicy, 'splitBytes'>,
): number {
  return volumeBytes ? (bytes / splitBytesOn(volumeBytes)) * splitBytes : 0
}

export function isBusy(rate: number, { splitRate }: Pick<SplitPolicy, 'splitRate'>): boolean {
  return splitRate > 0 && rate > splitRate
}

/** Tells whether an adjacent partition could take over this load. */
export function isIdle(rate: number, { splitRate }: Pick<SplitPolicy, 'splitRate'>): boolean {
  return splitRate === 0 || rate < (splitRate * MERGE_SHARE) / 2
}

/** Returns the due splits, the most urgent first. Partitions without an entry in `loads` are skipped. */
export function dueSplits(
  partitions: PartitionSlice[],
  loads: ReadonlyMap<string, Load>,
  policy: SplitPolicy,
): Split[] {
  const known = partitions.flatMap(slice => {
    const load = loads.get(slice.id)
    return load ? [{ slice, load }] : []
  })
  const big = known
    .filter(({ load }) => load.bytes > policy.splitBytes && !load.isEstimated)
    .sort((a, b) => b.load.bytes - a.load.bytes)
    .map(({ slice, load }) => {
      const count = Math.min(MAX_CHILDREN, Math.ceil((2 * load.bytes) / policy.splitBytes))
      return { slice, cuts: evenly(slice, load.hashes, count) }
    })
  const hot = known
    .filter(({ load }) => load.busyMs >= BUSY_MS && (load.isSaturated || isBusy(load.rate, policy)))
    .sort((a, b) => b.load.rate - a.load.rate)
    .map(({ slice, load }) => byHeat(slice, load, policy))
  const demanded = byDemand(partitions, policy.demanded ?? 0).filter(({ slice }) => loads.has(slice.id))
  const splits = new Map<PartitionSlice, Split>()
  for (const split of [...big, ...hot, ...demanded])
    if (!splits.get(split.slice)?.cuts.length) splits.set(split.slice, split)
  return [...splits.values()]
}

/** Returns the pairs of partitions that are due for a merge. */
export function dueMerges(
  partitions: PartitionSlice[],
  loads: ReadonlyMap<string, Load>,
  policy: SplitPolicy,
): PartitionSlice[][] {
  if (partitions.length <= policy.partitions) return []
  const pairs = partitions.slice(1).map((slice, i) => [partitions[i]!, slice])
  return pairs.filter(pair => {
    const both = pair.flatMap(({ id }) => loads.get(id) ?? [])
    if (both.length < 2 || both.some(load => load.isEstimated || load.idleMs < (policy.idleMs ?? IDLE_MS))) return false
    return both[0]!.bytes + both[1]!.bytes < policy.splitBytes * MERGE_SHARE
  })
}

/** A saturated partition gets a child for each node that has room, and one that is merely busy gets two. */
function byHeat(slice: PartitionSlice, load: Load, policy: SplitPolicy): Split {
  const { rate, isSaturated, middle, quantiles } = load
  const spare = isSaturated ? (policy.spareNodes ?? 0) : 0
  if (spare === 0 && !isBusy(rate, policy)) return { slice, cuts: [], lacksNode: true }
  const count = quantiles ? Math.min(MAX_CHILDREN, Math.max(2, spare + 1)) : 2
  const hashAt = (i: number) => quantiles?.[Math.round(((i + 1) * (quantiles.length + 1)) / count) - 1] ?? middle
  const cuts: number[] = []
  for (let i = 0; i < count - 1; i++) {
    const cut = cutOf({ ...slice, from: cuts.at(-1) ?? slice.from }, hashAt(i))
    if (cut !== undefined) cuts.push(cut)
  }
  return { slice, cuts }
}

/** Each further child goes to the partition whose children would otherwise be the widest. */
function byDemand(partitions: PartitionSlice[], demanded: number): Split[] {
  const plans = partitions.map(slice => ({ slice, count: 1 }))
  const width = ({ slice, count }: (typeof plans)[number]) => (slice.to - slice.from) / count
  for (let count = partitions.length; count < demanded; count++)
    plans.reduce((widest, plan) => (width(plan) > width(widest) ? plan : widest)).count += 1
  return plans
    .filter(({ count }) => count > 1)
    .map(({ slice, count }) => ({ slice, cuts: evenly(slice, undefined, Math.min(MAX_CHILDREN, count)) }))
}

/** Cuts the occupied hash range evenly. An index's rows may share few hashes, and a single hash cannot be split. */
function evenly({ from, to }: PartitionSlice, hashes: Load['hashes'], count: number): number[] {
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
