import type { Clock } from '../../base/clock.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import { type UsageReport, usageKeys } from './records.ts'

const KEPT_PERIODS = 20

/** Adds up the usage reports of all processes to the cluster-wide consumption of the last periods. */
export class Consumption {
  readonly #clock: Clock
  readonly #periodMs: number
  readonly #reports: WatchedMap<UsageReport>
  /** The units by the number of the period, and by table and index. */
  readonly #periods = new Map<number, Map<string, { read: number; write: number }>>()

  constructor(clock: Clock, region: string, periodMs: number) {
    this.#clock = clock
    this.#periodMs = periodMs
    this.#reports = new WatchedMap(usageKeys(region).reports)
  }

  start(metadata: Pick<Metadata, 'watch'>): Promise<void> {
    return this.#reports.start(metadata, changes => {
      for (const { value, previous } of changes) if (value && !previous) this.#add(value)
    })
  }

  stop(): void {
    this.#reports.stop()
    this.#periods.clear()
  }

  /** Returns the units per second in one period. Periods are numbered from the epoch. */
  rate(period: number, table: string, index: string | undefined, access: 'read' | 'write'): number {
    return ((this.#periods.get(period)?.get(`${table}/${index ?? ''}`)?.[access] ?? 0) * 1000) / this.#periodMs
  }

  /** A delayed report is spread over the periods that it covers, so that it does not look like a peak. */
  #add({ from, to, lines }: UsageReport): void {
    const count = Math.max(1, Math.round((to - from) / this.#periodMs))
    const first = Math.floor((from + (to - from) / count / 2) / this.#periodMs)
    const current = Math.floor(this.#clock.now() / this.#periodMs)
    const oldest = current - KEPT_PERIODS
    for (const period of this.#periods.keys()) if (period < oldest) this.#periods.delete(period)
    for (let period = Math.max(first, oldest); period < Math.min(first + count, current + KEPT_PERIODS); period++) {
      if (!this.#periods.has(period)) this.#periods.set(period, new Map())
      const sums = this.#periods.get(period)!
      for (const { table, index = '', readUnits = 0, writeUnits = 0 } of lines) {
        const { read = 0, write = 0 } = sums.get(`${table}/${index}`) ?? {}
        sums.set(`${table}/${index}`, { read: read + readUnits / count, write: write + writeUnits / count })
      }
    }
  }
}
