/**
 * Reports the rates of a process's counters under its lease, while somebody asks for them in the metadata. The console's
 * charts and the operator's scaling use it.
 *
 * Three other exchanges need guarantees that it does not give. Capacity reports are watched by all peers and count their
 * own failures, usage reports outlive the lease and are booked once, and the request history answers single questions.
 */
import type { Clock } from '../../base/clock.ts'
import { Periodic } from '../../base/periodic.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import type { LeaseKeeper } from './lease-keeper.ts'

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
  const periodic = new Periodic(clock, interval, write, report.onError)

  async function write(): Promise<void> {
    const { lease } = leaseKeeper
    if (!lease) return
    const key = report.prefix + lease.id
    if (!isWanted()) {
      previous = undefined
      await metadata.commit({ guards: [], deletes: [key] })
      if (!isWanted()) periodic.stop()
      return
    }
    const [before, after] = [previous, await report.sample()]
    previous = after
    if (!before) return periodic.runAfter(report.firstIntervalMs ?? interval())
    const value = JSON.stringify(await report.between(before, after))
    length = value.length
    await metadata.commit({ guards: [], puts: [{ key, value, lease }] })
  }

  function demandChanged(): void {
    if (!demands.has('')) periodic.stop()
    if (!isWanted() || periodic.isStarted) return
    previous = undefined
    periodic.start()
    if (report.firstIntervalMs !== undefined) periodic.runAfter(0)
  }

  return {
    start: () => demands.start(metadata, demandChanged),
    stop() {
      demands.stop()
      periodic.stop()
    },
  }
}
