/** The recent callers of all processes of one API server, by account and table. They are only in memory. */
import type { Clock } from '../../base/clock.ts'
import { type CallerRow, type CallerSummary, summaryOf, sumOfRows } from './rows.ts'

const MINUTE_MS = 60_000
/** The history has the current minute, and this many before it. */
const MINUTES = 5
const ROWS_PER_TABLE = 50
/** The rows of one minute, for all accounts together. */
export const MAX_ROWS = 4000

/** What one process has counted for one table in one step. `id` is the table's. */
export type TableCallers = { account: string; id: string; rows: CallerRow[] }

/** `table` is an ID. Without it, the question covers all tables of the account. */
export type CallerScope = { account: string; table?: string }

/** The figures begin at `since`, in epoch seconds. With `isPartial`, the server has dropped rows of the account. */
export type CallerAnswer = CallerSummary & { since: number; isPartial: boolean }

type AccountRows = { tables: Map<string, CallerRow[]>; size: number; isPartial: boolean }
type Minute = { accounts: Map<string, AccountRows>; size: number }

export class CallerHistory {
  readonly #clock: Clock
  readonly #startedAt: number
  readonly #minutes = new Map<number, Minute>()

  constructor(clock: Clock) {
    this.#clock = clock
    this.#startedAt = clock.now()
  }

  record(time: number, tables: TableCallers[]): void {
    const start = time - (time % MINUTE_MS)
    const minute = this.#minutes.get(start) ?? { accounts: new Map<string, AccountRows>(), size: 0 }
    this.#minutes.set(start, minute)
    for (const { account, id, rows } of tables) {
      const own = minute.accounts.get(account) ?? { tables: new Map<string, CallerRow[]>(), size: 0, isPartial: false }
      minute.accounts.set(account, own)
      replace(minute, own, id, sumOfRows([...(own.tables.get(id) ?? []), ...rows], ROWS_PER_TABLE))
    }
    while (minute.size > MAX_ROWS) dropQuietTables(minute)
    this.#expire()
  }

  answer({ account, table }: CallerScope): CallerAnswer {
    const first = this.#expire()
    const minutes = [...this.#minutes.values()].flatMap(({ accounts }) => accounts.get(account) ?? [])
    const rows = minutes.flatMap(({ tables }) => (table ? (tables.get(table) ?? []) : [...tables.values()].flat()))
    return {
      ...summaryOf(rows),
      since: Math.floor(Math.max(first, this.#startedAt) / 1000),
      isPartial: minutes.some(({ isPartial }) => isPartial),
    }
  }

  /** Returns the start of the first minute that is kept. Minutes in the future remain from a clock that was set back. */
  #expire(): number {
    const now = this.#clock.now()
    const first = now - (now % MINUTE_MS) - MINUTES * MINUTE_MS
    for (const start of this.#minutes.keys()) if (start < first || start > now + MINUTE_MS) this.#minutes.delete(start)
    return first
  }
}

function replace(minute: Minute, own: AccountRows, id: string, rows: CallerRow[]): void {
  const growth = rows.length - (own.tables.get(id)?.length ?? 0)
  own.size += growth
  minute.size += growth
  if (rows.length > 0) own.tables.set(id, rows)
  else own.tables.delete(id)
}

/** The account with the most rows loses the quietest tenth of its tables, so that it cannot displace the others. */
function dropQuietTables(minute: Minute): void {
  const largest = [...minute.accounts.values()].reduce((a, b) => (b.size > a.size ? b : a))
  const tables = [...largest.tables]
    .map(([id, rows]) => ({
      id,
      load: rows.reduce((sum, row) => sum + row.readUnits + row.writeUnits + row.throttled, 0),
    }))
    .sort((a, b) => a.load - b.load)
  for (const { id } of tables.slice(0, Math.ceil(tables.length / 10))) replace(minute, largest, id, [])
  largest.isPartial = true
}
