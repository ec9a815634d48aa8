/** The counts that the history keeps of a table's requests, and the figures that charts show of them. */
import { DURATIONS } from '../../base/load/histogram.ts'
import { type Figures, kindOf, OPERATION_KINDS } from '../activity-rates.ts'
import type { TableSeries, UnitSeries } from '../series.ts'

/**
 * A missing count is 0. `<kind>#<n>` counts the successful requests in latency bucket n. Counts can be added over
 * processes, servers and time, which percentiles cannot.
 */
export type Counts = Record<string, number>

const PERCENTILES = [50, 90, 99]
const BUCKET_NAMES = new Map(OPERATION_KINDS.map(kind => [kind, [...DURATIONS, 0].map((_, n) => `${kind}#${n}`)]))

/** Returns what the series has counted since the process began. */
export function totalsOf(series: TableSeries): Counts {
  const totals: Counts = {}
  add(totals, 'readUnits', unitsOf(series.read))
  add(totals, 'writeUnits', unitsOf(series.written))
  add(totals, 'readThrottles', series.readThrottleEvents)
  add(totals, 'writeThrottles', series.writeThrottleEvents)
  add(totals, 'failedConditions', series.conditionalCheckFailures)
  add(totals, 'conflicts', series.transactionConflicts)
  for (const [pair, count] of series.throttleCauses) add(totals, `throttled:${pair.split(' ')[0]}`, count)
  for (const [operation, { latency, userErrors, systemErrors }] of series.operations) {
    add(totals, 'userErrors', userErrors)
    add(totals, 'systemErrors', systemErrors)
    const kind = kindOf(operation)
    if (kind) for (const [n, name] of BUCKET_NAMES.get(kind)!.entries()) add(totals, name, latency.counts[n]!)
  }
  return totals
}

/** Returns undefined if nothing was counted in between. */
export function countsBetween(before: Counts, after: Counts): Counts | undefined {
  let counts: Counts | undefined
  for (const name in after) {
    const count = after[name]! - (before[name] ?? 0)
    if (count > 0) (counts ??= {})[name] = count
  }
  return counts
}

export function sumOfCounts(all: Counts[]): Counts {
  const sum: Counts = {}
  for (const counts of all) for (const name in counts) add(sum, name, counts[name]!)
  return sum
}

/** Replaces the buckets with `<kind>Requests`, and with `<kind>P50`, `<kind>P90` and `<kind>P99` in seconds. */
export function figuresOf(counts: Counts): Figures {
  const figures = Object.fromEntries(Object.entries(counts).filter(([name]) => !name.includes('#')))
  for (const [kind, names] of BUCKET_NAMES) {
    const buckets = names.map(name => counts[name] ?? 0)
    const requests = buckets.reduce((sum, count) => sum + count)
    if (requests === 0) continue
    figures[`${kind}Requests`] = requests
    for (const percent of PERCENTILES)
      figures[`${kind}P${percent}`] = Number(durationAt((requests * percent) / 100, buckets).toPrecision(3))
  }
  return figures
}

/** Interpolates within a bucket, as Prometheus does. The last bucket has no upper bound, so its lower one is used. */
function durationAt(rank: number, buckets: number[]): number {
  let below = 0
  for (const [n, upper] of DURATIONS.entries()) {
    const lower = DURATIONS[n - 1] ?? 0
    if (below + buckets[n]! >= rank) return lower + ((upper - lower) * (rank - below)) / buckets[n]!
    below += buckets[n]!
  }
  return DURATIONS.at(-1)!
}

function unitsOf({ table, indexes }: UnitSeries): number {
  let sum = table
  for (const units of indexes.values()) sum += units
  return sum
}

function add(counts: Counts, name: string, count: number): void {
  if (count > 0) counts[name] = (counts[name] ?? 0) + count
}
