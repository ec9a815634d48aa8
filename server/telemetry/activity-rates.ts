/** Turns the metrics of an API server into rates per table, and adds up the rates of several servers. */
import type { Definition } from './definition.ts'

const COUNTERS: Record<string, string> = {
  tavola_consumed_read_capacity_units_total: 'readUnits',
  tavola_consumed_write_capacity_units_total: 'writeUnits',
  tavola_read_throttle_events_total: 'readThrottles',
  tavola_write_throttle_events_total: 'writeThrottles',
  tavola_queue_requests_total: 'queueRequests',
  tavola_queue_work_total: 'queueWork',
  tavola_queue_wait_seconds_total: 'queueSeconds',
}
const LATENCY = 'tavola_successful_request_latency_seconds'
const TRIGGER_LAG = 'tavola_trigger_iterator_age_seconds'
const THROTTLE_CAUSES = 'tavola_throttle_causes_total'
const LAG = 'lag:'
const KIND_PATTERNS = {
  read: /GetItem|^Query$|^Scan$/,
  write: /(Put|Update|Delete|Write)Item/,
  statement: /Execute/,
}

export const OPERATION_KINDS = Object.keys(KIND_PATTERNS) as (keyof typeof KIND_PATTERNS)[]

/** Returns undefined for operations that do not read or write items. */
export function kindOf(operation = '') {
  return OPERATION_KINDS.find(kind => KIND_PATTERNS[kind].test(operation))
}

/**
 * The figures of one table. They are the names in COUNTERS, `<kind>Requests` and `<kind>Seconds` for each kind of
 * operation, `throttled:<cause>` for each cause, and `lag:<function>` in seconds for each trigger. All but the lags
 * are per second. A missing figure is 0.
 */
export type Figures = Record<string, number>

/** The figures by qualified table name. */
export type FiguresByTable = Map<string, Figures>

/** The totals of a server at a monotonic time. */
export type Sample = { at: number; totals: FiguresByTable }

export async function sampleOf(definitions: Definition[], at: number): Promise<Sample> {
  const totals: FiguresByTable = new Map()
  for (const { name, read } of definitions) {
    if (!(name in COUNTERS) && ![LATENCY, TRIGGER_LAG, THROTTLE_CAUSES].includes(name)) continue
    for (const { labels, value } of await read()) {
      if (!labels?.table) continue
      if (typeof value === 'number') add(totals, labels.table, figureName(name, labels), value)
      else {
        const kind = kindOf(labels.operation)
        if (!kind) continue
        add(totals, labels.table, `${kind}Requests`, value.count)
        add(totals, labels.table, `${kind}Seconds`, value.sum)
      }
    }
  }
  return { at, totals }
}

function figureName(metric: string, labels: Record<string, string | undefined>): string {
  return COUNTERS[metric] ?? (metric === THROTTLE_CAUSES ? `throttled:${labels.cause}` : LAG + labels.trigger)
}

export function ratesBetween(before: Sample, after: Sample): FiguresByTable {
  const rates: FiguresByTable = new Map()
  const seconds = (after.at - before.at) / 1000
  for (const [table, figures] of after.totals)
    for (const [name, total] of Object.entries(figures)) {
      const value = name.startsWith(LAG) ? total : (total - (before.totals.get(table)?.[name] ?? 0)) / seconds
      // A total falls when its table or index is deleted.
      if (value > 0) add(rates, table, name, Number(value.toPrecision(4)))
    }
  return rates
}

export function sumOf(reports: FiguresByTable[]): FiguresByTable {
  const sum: FiguresByTable = new Map()
  for (const report of reports)
    for (const [table, figures] of report)
      for (const [name, value] of Object.entries(figures)) add(sum, table, name, value)
  return sum
}

/** The lag of a trigger is that of its slowest shard. */
function add(activity: FiguresByTable, table: string, name: string, value: number): void {
  const figures = activity.get(table) ?? {}
  const known = figures[name] ?? 0
  figures[name] = name.startsWith(LAG) ? Math.max(known, value) : known + value
  activity.set(table, figures)
}
