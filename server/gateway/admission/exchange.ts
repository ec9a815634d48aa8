/** Exchanges the reports of a ledger with all other request-handling processes, through leased keys in the metadata. */

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { allSupport } from '../../cluster/state/protocol.ts'
import type { ReporterDeps } from '../../cluster/state/reports/rate-reporter.ts'
import { LeasedReport, Reporter } from '../../cluster/state/reports/reporter.ts'
import { CapacityLedger, type ReportEntry, ROUND_MS } from '../../data/capacity/ledger.ts'
import { CAPACITY_REPORTS, OLD_CAPACITY_REPORTS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'

/** Errors: LeaseLost, MetadataUnavailable. */
export type ReportPublisher = (member: string, report: string) => Promise<void>

export type ExchangeDeps = { metadata: Metadata; clock: Clock; logger: Logger; publish: ReportPublisher }

type StoredEntry = [
  resource: string,
  range: number,
  rate: number,
  capacity: number,
  demand: number,
  consumed: number,
  balance: number,
]

/** After this many rounds without a successful write, the others' reports are assumed to be missing too. */
const CUT_OFF_ROUNDS = 2

export class Exchange {
  readonly ledger: CapacityLedger
  readonly #deps: ExchangeDeps
  readonly #member: string
  readonly #reporter: Reporter<string>
  /** A process moves its report from the second prefix to the first when an upgrade is complete. */
  readonly #reports = [CAPACITY_REPORTS, OLD_CAPACITY_REPORTS].map(
    prefix => new WatchedMap(prefix, ({ value, version }) => ({ version, entries: decode(value) })),
  )

  /** `member` is unique to this process. `afterRound` runs whenever the ledger has new figures. */
  constructor(deps: ExchangeDeps, member: string, afterRound: () => void) {
    this.ledger = new CapacityLedger(deps.clock.monotonic())
    this.#deps = deps
    this.#member = member
    const take = () => {
      const { unconfirmed } = this.#reporter
      const report = this.ledger.settle(deps.clock.monotonic(), unconfirmed >= CUT_OFF_ROUNDS)
      // An idle process leaves an empty report, by which the others count it, and then writes nothing.
      const isKnownIdle = unconfirmed === 0 && this.#reportOf(member)?.entries.length === 0
      afterRound()
      return report.length === 0 && isKnownIdle ? undefined : encode(report)
    }
    const write = (report: string) => deps.publish(member, report)
    this.#reporter = new Reporter(deps.clock, { intervalMs: ROUND_MS, take, write, onError: this.#logFailure })
  }

  async start(): Promise<void> {
    for (const reports of this.#reports)
      await reports.start(this.#deps.metadata, changes => {
        for (const { name, value, previous } of changes) {
          if (name === this.#member) continue
          if (!this.#reportOf(name)) this.ledger.removePeer(name)
          else if (value && value.version !== previous?.version) this.ledger.receive(name, value.entries)
        }
      })
    await this.#reporter.send(encode([])).catch(this.#logFailure)
    this.#reporter.start()
  }

  stop(): void {
    this.#reporter.stop()
    for (const reports of this.#reports) reports.stop()
  }

  #reportOf(member: string) {
    return this.#reports.find(reports => reports.has(member))?.get(member)
  }

  readonly #logFailure = (err: Error) =>
    this.#deps.logger.debug({ err }, 'cannot report consumed capacity; keeping the current shares')
}

/** An API server's main process publishes for its request processes too. A report is deleted once `ended` resolves. */
export function reportPublisher(
  { metadata, leaseKeeper }: Omit<ReporterDeps, 'clock'>,
  ended?: Promise<unknown>,
): ReportPublisher {
  const reports = { current: new LeasedReport(metadata), old: new LeasedReport(metadata) }
  let isUpgraded = false
  let written = Promise.resolve()

  async function publish(member: string, value: string): Promise<void> {
    if (!isUpgraded && !(await allSupport(metadata, 'frequent keys')))
      return reports.old.write(OLD_CAPACITY_REPORTS + member, value, leaseKeeper.lease)
    await reports.current.write(CAPACITY_REPORTS + member, value, leaseKeeper.lease)
    if (!isUpgraded) await reports.old.remove()
    isUpgraded = true
  }

  async function remove(): Promise<void> {
    // The caller of that write has got its error.
    await written.catch(() => {})
    await Promise.all([reports.current.remove(), reports.old.remove()])
  }

  // If the metadata is unavailable, the lease ends and takes the key with it.
  void ended?.then(() => remove().catch(() => {}))
  return (member, value) => (written = publish(member, value))
}

function encode(report: ReportEntry[]): string {
  const round = (value: number) => Math.round(value * 100) / 100
  return JSON.stringify(
    report.map(({ resource, range, rate, capacity, demand, consumed, balance }): StoredEntry => {
      return [resource, range, rate, capacity, round(demand), consumed, round(balance)]
    }),
  )
}

function decode(text: string): ReportEntry[] {
  return (JSON.parse(text) as StoredEntry[]).map(([resource, range, rate, capacity, demand, consumed, balance]) => {
    return { resource, range, rate, capacity, demand, consumed, balance }
  })
}
