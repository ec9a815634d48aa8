/** The figures of callers. They can be added over processes, servers and time, and each sum has a bounded size. */

/** `scanned` and `returned` count the items of queries, scans and searches. */
export type Use = { readUnits: number; writeUnits: number; scanned: number; returned: number }
type Subject = { caller: string; operation: string; table: string }

/** `time` is the end of the request in epoch seconds. `expression` has no values. */
export type RequestSample = Subject & Use & { time: number; index?: string; expression: string; ms: number }
export type CallerTotals = Subject & Use & { requests: number; throttled: number }
type Samples = { costliest: RequestSample[]; slowest: RequestSample[] }
export type CallerRow = CallerTotals & Samples

/** All lists are in descending order. */
export type CallerSummary = Samples & { callers: CallerTotals[] }

/** It stands for the callers, operations or tables that have no row of their own. */
export const OTHERS = '(others)'
/** A row keeps few requests, so that one busy caller does not fill the lists. */
export const SAMPLES_PER_ROW = 3
export const LISTED_CALLERS = 30
export const LISTED_REQUESTS = 10

const COUNTS = ['requests', 'throttled', 'readUnits', 'writeUnits', 'scanned', 'returned'] as const

const unitsOf = (use: Use) => use.readUnits + use.writeUnits

/** Each function sorts the list, and returns its first `count` requests. */
export const RANKINGS = {
  costliest: (samples: RequestSample[], count: number) =>
    samples.sort((a, b) => unitsOf(b) - unitsOf(a) || b.time - a.time).slice(0, count),
  slowest: (samples: RequestSample[], count: number) => samples.sort((a, b) => b.ms - a.ms).slice(0, count),
}

export function emptyRow(caller: string, operation: string, table: string): CallerRow {
  return {
    caller,
    operation,
    table,
    requests: 0,
    throttled: 0,
    readUnits: 0,
    writeUnits: 0,
    scanned: 0,
    returned: 0,
    costliest: [],
    slowest: [],
  }
}

/** Adds up the rows of each caller, operation and table. The smallest sums beyond `limit` become one further row. */
export function sumOfRows(rows: CallerRow[], limit: number): CallerRow[] {
  const groups = Map.groupBy(rows, ({ caller, operation, table }) => `${table} ${operation} ${caller}`)
  const sums = [...groups.values()].map(same => sumAs(same[0]!, same))
  // Throttled requests count too, so that the victims stay visible beside the cause.
  const named = sums
    .filter(({ table }) => table !== OTHERS)
    .sort((a, b) => unitsOf(b) + b.throttled - unitsOf(a) - a.throttled)
  const rest = [...named.splice(limit), ...sums.filter(({ table }) => table === OTHERS)]
  named.sort((a, b) => unitsOf(b) - unitsOf(a))
  return rest.length === 0 ? named : [...named, sumAs({ caller: OTHERS, operation: OTHERS, table: OTHERS }, rest)]
}

export function summaryOf(rows: CallerRow[]): CallerSummary {
  const sums = sumOfRows(rows, Number.POSITIVE_INFINITY)
  return { callers: listedCallers(sums), ...topRequests(sums, LISTED_REQUESTS) }
}

export function sumOfSummaries(summaries: CallerSummary[]): CallerSummary {
  const rows = summaries.flatMap(({ callers }) => callers.map(totals => ({ ...totals, costliest: [], slowest: [] })))
  return { callers: listedCallers(rows), ...topRequests(summaries, LISTED_REQUESTS) }
}

function listedCallers(rows: CallerRow[]): CallerTotals[] {
  return sumOfRows(rows, LISTED_CALLERS).map(({ costliest, slowest, ...totals }) => totals)
}

function sumAs({ caller, operation, table }: Subject, rows: CallerRow[]): CallerRow {
  const sum = { ...emptyRow(caller, operation, table), ...topRequests(rows, SAMPLES_PER_ROW) }
  for (const row of rows) for (const name of COUNTS) sum[name] += row[name]
  return sum
}

function topRequests(lists: Samples[], count: number): Samples {
  const top = (name: keyof Samples) =>
    RANKINGS[name](
      lists.flatMap(list => list[name]),
      count,
    )
  return { costliest: top('costliest'), slowest: top('slowest') }
}
