/** Turns the statistics of leaders into the loads on which split-policy.ts decides. */
import type { PartitionStatistics } from '../../../engine/replica/load/statistics.ts'
import {
  isBusy,
  isIdle,
  type Load,
  type SplitPolicy,
  weightOfItems,
  weightOfVectors,
  weightOnVolume,
} from './split-policy.ts'

/** `storedBytes` is the size without any weight. The counters are those of the partition's leader and of its process. */
export type Sample = Load & {
  storedBytes: number
  canFork: boolean
  requests: number
  processRequests: number
  at: number
  firstAt: number
}

/** `isChild` says that the partition has come from a split or merge. */
export type Sampled = { at: number; isChild: boolean; hasVectors: boolean; isInCluster: boolean }

/** The request rate is a moving average over about this time. */
const RATE_WINDOW_MS = 60_000
/**
 * The share of the time for which a saturated thread is busy. The limit is higher during a cleanup, which competes for
 * the thread's core and so makes the thread look busier. Another split would only cause more cleanups.
 */
const SATURATED = { usually: 0.75, duringCleanup: 0.95 }
/** A partition is blamed for that if it has this share of the process's requests, and at least this rate. */
const BLAMED = { share: 1 / 3, rate: 50 }
/** Children begin on their parent's nodes. They are not blamed before they could move to others. */
const SETTLING_MS = 90_000
/** A partition whose requests take this share of a thread is not idle, whatever their rate. */
const NOTICEABLE = 0.1

export function nextSample(
  before: Sample | undefined,
  statistics: PartitionStatistics,
  { at, isChild, hasVectors, isInCluster }: Sampled,
  policy: Pick<SplitPolicy, 'splitBytes' | 'splitRate'>,
): Sample {
  const { heat, hashes, process, isEstimated, hasForeignRows, canFork = false } = statistics
  const { busy = 0, volumeBytes, requests: processRequests = 0 } = process ?? {}
  const weight = (hasVectors ? weightOfVectors : weightOfItems)(statistics, policy)
  const bytes = Math.max(weight, isInCluster ? weightOnVolume(statistics, volumeBytes, policy) : 0)
  const { middle, quantiles, requests } = heat
  const size = { bytes, storedBytes: Math.max(0, statistics.bytes), isEstimated, hashes }
  const known = { ...size, middle, quantiles, canFork, requests, processRequests, at, firstAt: before?.firstAt ?? at }
  if (!before) return { ...known, rate: 0, busyMs: 0, idleMs: 0 }
  const passed = at - before.at
  if (passed === 0) return { ...before, ...known }

  // A new leader restarts the counts.
  const since = (count: number, earlier: number) => (count < earlier ? count : count - earlier)
  const own = since(requests, before.requests)
  const latestRate = (own / passed) * 1000
  const part = Math.min(1, passed / RATE_WINDOW_MS)
  const rate = before.rate * (1 - part) + latestRate * part
  const share = latestRate < BLAMED.rate ? 0 : own / Math.max(own, since(processRequests, before.processRequests))
  const hasSettled = !isChild || at - before.firstAt >= SETTLING_MS
  const splitsByTime = isInCluster && policy.splitRate > 0
  const limit = hasForeignRows ? SATURATED.duringCleanup : SATURATED.usually
  const isSaturated = splitsByTime && hasSettled && busy >= limit && share >= BLAMED.share
  const busyMs = isSaturated || isBusy(rate, policy) ? before.busyMs + passed : 0
  const idleMs = isIdle(rate, policy) && !(splitsByTime && busy * share >= NOTICEABLE) ? before.idleMs + passed : 0
  return { ...known, rate, isSaturated, busyMs, idleMs }
}
