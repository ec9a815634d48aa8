/** Counts the requests to one table by caller and operation, for one step of the history. */
import type { Clock } from '../../base/clock.ts'
import { type DescribedInput, requestText } from './request-text.ts'
import { type CallerRow, emptyRow, OTHERS, RANKINGS, type RequestSample, SAMPLES_PER_ROW, type Use } from './rows.ts'

/** Further callers of a table in one step share a row for each operation. */
export const MAX_CALLERS = 100

/** What one request has used of one table. `index` is the index that it has read. */
export type TableUse = Use & { index: string | undefined; isThrottled: boolean }

export type Origin = { caller: string; operation: string; input: DescribedInput }

export class CallerTally {
  readonly #table: string
  readonly #clock: Pick<Clock, 'now'>
  /** The rows by caller and operation. */
  readonly #rows = new Map<string, Map<string, CallerRow>>()

  constructor(table: string, clock: Pick<Clock, 'now'>) {
    this.#table = table
    this.#clock = clock
  }

  /** Every request passes here, so its text is built only if it is among the costliest or slowest of its row. */
  add(origin: Origin, use: TableUse, ms: number): void {
    const row = this.#rowOf(origin)
    row.requests += 1
    row.readUnits += use.readUnits
    row.writeUnits += use.writeUnits
    row.scanned += use.scanned
    row.returned += use.returned
    const units = use.readUnits + use.writeUnits
    if (use.isThrottled) row.throttled += 1
    if (use.isThrottled && units === 0) return
    const cheapest = row.costliest[SAMPLES_PER_ROW - 1]
    const isCostly = units > (cheapest ? cheapest.readUnits + cheapest.writeUnits : 0)
    const isSlow = ms > (row.slowest[SAMPLES_PER_ROW - 1]?.ms ?? -1)
    if (!isCostly && !isSlow) return
    const sample = this.#sampleOf(origin, use, ms)
    if (isCostly) row.costliest = RANKINGS.costliest([...row.costliest, sample], SAMPLES_PER_ROW)
    if (isSlow) row.slowest = RANKINGS.slowest([...row.slowest, sample], SAMPLES_PER_ROW)
  }

  rows(): CallerRow[] {
    return [...this.#rows.values()].flatMap(operations => [...operations.values()])
  }

  #rowOf({ caller, operation }: Origin): CallerRow {
    let operations = this.#rows.get(caller)
    if (!operations && this.#rows.size >= MAX_CALLERS) operations = this.#rows.get((caller = OTHERS))
    if (!operations) this.#rows.set(caller, (operations = new Map()))
    let row = operations.get(operation)
    if (!row) operations.set(operation, (row = emptyRow(caller, operation, this.#table)))
    return row
  }

  #sampleOf({ caller, operation, input }: Origin, use: TableUse, ms: number): RequestSample {
    const { readUnits, writeUnits, scanned, returned } = use
    return {
      time: Math.floor(this.#clock.now() / 1000),
      caller,
      operation,
      table: this.#table,
      index: use.index ?? input.IndexName,
      expression: requestText(input, this.#table),
      ms: Math.round(ms * 100) / 100,
      readUnits,
      writeUnits,
      scanned,
      returned,
    }
  }
}
