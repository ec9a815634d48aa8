/** Derives the throughput limits of a table or global index from its settings. Rates are units per second. */
import type { TableRecord } from '../model/table.ts'
import type { Access, LimitCause } from '../model/throttling.ts'

export const DEFAULT_BURST_SECONDS = 300
export const DEFAULT_TABLE_UNITS = 40_000
export const DEFAULT_ACCOUNT_UNITS = 80_000

/** An on-demand peak doubles the limit after this long. */
export const GROWTH_MS = 30 * 60_000

/** `capacity` is the most unused units that are kept for a burst. */
export type BucketSize = { rate: number; capacity: number }
export type Limit = BucketSize & { cause: LimitCause }

export type CapacitySettings = Pick<TableRecord, 'throughput' | 'onDemandThroughput' | 'warmThroughput'>

/** These are the limits of a DynamoDB partition. */
export const KEY_RANGE_LIMITS: Record<Access, Limit> = {
  read: steadyLimit('key-range', 3000),
  write: steadyLimit('key-range', 1000),
}

/** Returns which of 4,096 key ranges a hash is in. The ranges are independent of the table's partitions. */
export function keyRangeOf(hash: number): number {
  return hash >>> 20
}

/** Returns a limit that keeps unused units for only one second. */
export function steadyLimit(cause: LimitCause, rate: number): Limit {
  return { cause, rate, capacity: rate }
}

export function provisionedLimit(rate: number, burstSeconds: number): Limit {
  return { cause: 'provisioned', rate, capacity: rate * burstSeconds }
}

/** Returns the lowest of the configured maximum, the quota and the warm throughput. */
export function onDemandLimit(settings: Omit<CapacitySettings, 'throughput'>, access: Access, quota: number): Limit {
  const maximum = settings.onDemandThroughput?.[access === 'read' ? 'MaxReadRequestUnits' : 'MaxWriteRequestUnits']
  const warm = settings.warmThroughput[access]
  if (maximum !== undefined && maximum > 0 && maximum <= Math.min(quota, warm))
    return steadyLimit('on-demand-maximum', maximum)
  return quota <= warm ? steadyLimit('account-quota', quota) : steadyLimit('on-demand-growth', warm)
}

/** The highest rate since the consumption first exceeded half of the warm throughput, at the time `since`. */
export type Peak = { rate: number; since: number }

/** Returns the peak after another measurement of the consumed rate. */
export function trackPeak(peak: Peak | undefined, consumed: number, warm: number, now: number): Peak | undefined {
  const pending = peak && 2 * peak.rate > warm ? peak : undefined
  const rate = Math.round(Math.min(consumed, warm))
  if (2 * rate <= warm) return pending
  return { rate: Math.max(rate, pending?.rate ?? 0), since: pending?.since ?? now }
}

/** Returns the warm throughput that a peak has earned, once it is old enough. */
export function earnedThroughput(peak: Peak | undefined, now: number): number | undefined {
  return peak && now - peak.since >= GROWTH_MS ? 2 * peak.rate : undefined
}
