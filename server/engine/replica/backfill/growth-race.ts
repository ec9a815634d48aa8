/** Tells whether a job that reads a whole partition is being outrun by the partition's growth. */
import { FULL_PAGE } from '../../../base/scheduler/policy.ts'
import type { RowStatistics } from '../../store/rows.ts'

/** With this many rows for each new one, a partition grows by at most two thirds during the job. */
const ROWS_PER_NEW_ROW = 2
/** The job's lead counts only this far, so that a quiet hour does not excuse a later one. */
const MOST_LEAD: RowStatistics = { items: FULL_PAGE.limit, bytes: FULL_PAGE.maxBytes }
const UNITS = ['items', 'bytes'] as const

export class GrowthRace {
  readonly #size: () => RowStatistics
  #seen: RowStatistics
  readonly #lead = { ...MOST_LEAD }

  /** `size` returns the current size of the partition. */
  constructor(size: () => RowStatistics) {
    this.#size = size
    this.#seen = { ...size() }
  }

  /** The growth since the last page counts too, because a job with the least budget rests for a second between pages. */
  get isBehind(): boolean {
    const size = this.#size()
    return UNITS.some(unit => this.#lead[unit] < ROWS_PER_NEW_ROW * (size[unit] - this.#seen[unit]))
  }

  /** Counts a page that the job has read, against the growth since the previous one. */
  note(page: RowStatistics): void {
    const size = { ...this.#size() }
    for (const unit of UNITS) {
      const gain = page[unit] - ROWS_PER_NEW_ROW * (size[unit] - this.#seen[unit])
      this.#lead[unit] = Math.min(MOST_LEAD[unit], this.#lead[unit] + gain)
    }
    this.#seen = size
  }
}
