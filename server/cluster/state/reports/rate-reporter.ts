/** Reports the rates of a process's counters while somebody asks for them: the console's charts, or the operator. */

import type { Clock } from '../../../base/clock.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import type { LeaseKeeper } from '../lease-keeper.ts'
import { LeasedReport, Reporter } from './reporter.ts'

export type ReporterDeps = { metadata: Metadata; clock: Clock; leaseKeeper: Pick<LeaseKeeper, 'lease'> }

export type RateReport<Demand, Sample> = {
  /** Reports are written while this key exists. */
  demandKey: string
  /** The report is deleted when its demand has expired. */
  isExpired?(demand: Demand): boolean
  /** A report's key is this prefix and the ID of the lease. */
  prefix: string
  /** With this, the first sample is taken at once, and the first report follows after this time. */
  firstIntervalMs?: number
  intervalMs(demand: Demand, lastReportLength: number): number
  sample(): Promise<Sample>
  between(before: Sample, after: Sample): unknown
  onError(error: Error): void
}

export function rateReporter<Demand, Sample>(deps: ReporterDeps, report: RateReport<Demand, Sample>) {
  const { metadata, clock, leaseKeeper } = deps
  const demands = new WatchedMap<Demand>(report.demandKey)
  let previous: Sample | undefined
  let length = 0
  const isWanted = () => demands.has('') && !report.isExpired?.(demands.get('')!)
  const interval = () => (demands.has('') ? report.intervalMs(demands.get('')!, length) : 0)
  const leased = new LeasedReport(metadata)
  const write = (value: string) => leased.write(report.prefix + leaseKeeper.lease?.id, value, leaseKeeper.lease)
  const reporter = new Reporter(clock, { intervalMs: interval, take, write, onError: report.onError })

  async function take(): Promise<string | undefined> {
    if (!leaseKeeper.lease) return
    if (!isWanted()) {
      previous = undefined
      await leased.remove()
      if (!isWanted()) reporter.stop()
      return
    }
    const before = previous
    const after = await report.sample()
    previous = after
    if (!before) return void reporter.runAfter(report.firstIntervalMs ?? interval())
    const value = JSON.stringify(await report.between(before, after))
    length = value.length
    return value
  }

  function demandChanged(): void {
    if (!demands.has('')) reporter.stop()
    if (!isWanted() || reporter.isStarted) return
    previous = undefined
    reporter.start()
    if (report.firstIntervalMs !== undefined) reporter.runAfter(0)
  }

  return {
    start: () => demands.start(metadata, demandChanged),
    stop() {
      demands.stop()
      reporter.stop()
    },
  }
}
