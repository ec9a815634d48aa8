/**
 * Measures what the tables of one process count in each step of the history. A table is looked at when a request first
 * uses it in a step, and again at the end of that step. Idle tables cost nothing, and an idle process has no timer.
 */
import type { Clock } from '../../base/clock.ts'
import { parseQualifiedName } from '../../data/model/account.ts'
import type { TableCallers } from '../callers/caller-history.ts'
import { CallerTally } from '../callers/tally.ts'
import type { TableSeries } from '../series.ts'
import { type Counts, countsBetween, totalsOf } from './counts.ts'

/** `time` is the start of the step in epoch milliseconds. The counts are by table ID. */
export type HistoryStep = { time: number; tables: [id: string, counts: Counts][]; callers?: TableCallers[] }

/** Steps begin at multiples of their length on the wall clock, so that those of several servers can be added. */
export const STEP_MS = 5000
/** Requests wait while tables are sampled, so only this many are sampled at once. */
const TABLES_PER_TURN = 100

export class StepSampler {
  readonly #clock: Clock
  readonly #record: (step: HistoryStep) => void
  /** The tables of the current step, with their totals before it. */
  #used: [TableSeries, Counts][] = []
  #time = 0
  #cancelTimer = () => {}

  constructor(clock: Clock, record: (step: HistoryStep) => void) {
    this.#clock = clock
    this.#record = record
  }

  /** Call this before a series that is not in the current step counts anything. */
  include(series: TableSeries): void {
    if (this.#used.length === 0) {
      const now = this.#clock.now()
      this.#time = now - (now % STEP_MS)
      this.#cancelTimer = this.#clock.after(this.#time + STEP_MS - now, () => this.#end(TABLES_PER_TURN))
    }
    series.isSampled = true
    this.#used.push([series, totalsOf(series)])
  }

  /** Returns the callers of a series that is in the current step. */
  callersOf(series: TableSeries): CallerTally {
    return (series.callers ??= new CallerTally(parseQualifiedName(series.name).name, this.#clock))
  }

  /** Records the current step at once, because the process is about to end. */
  flush(): void {
    this.#cancelTimer()
    this.#end(Number.POSITIVE_INFINITY)
  }

  #end(tablesPerTurn: number): void {
    const time = this.#time
    const used = this.#used
    this.#used = []
    const turn = () => {
      const tables: HistoryStep['tables'] = []
      const callers: TableCallers[] = []
      for (const [series, before] of used.splice(0, tablesPerTurn)) {
        series.isSampled = false
        const counts = countsBetween(before, totalsOf(series))
        if (counts) tables.push([series.id, counts])
        const rows = series.callers?.rows()
        if (rows) callers.push({ account: parseQualifiedName(series.name).account, id: series.id, rows })
        series.callers = undefined
      }
      if (callers.length > 0) this.#record({ time, tables, callers })
      else if (tables.length > 0) this.#record({ time, tables })
      if (used.length > 0) this.#clock.soon(turn)
    }
    turn()
  }
}
