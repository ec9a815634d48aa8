/** Exchanges the reports of a ledger with all other request-handling processes, through leased keys in the metadata. */

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { ReporterDeps } from '../../cluster/state/reports/rate-reporter.ts'
import { LeasedReport, Reporter } from '../../cluster/state/reports/reporter.ts'
import { CapacityLedger, type ReportEntry, ROUND_MS } from '../../data/capacity/ledger.ts'
import { CAPACITY_REPORTS } from '../../ports/metadata/keys.ts'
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
  readonly #reports = new WatchedMap(CAPACITY_REPORTS, ({ value, version }) => ({ version, entries: decode(value) }))

  /** `member` is unique to this process. `afterRound` runs whenever the ledger has new figures. */
  constructor(deps: ExchangeDeps, member: string, afterRound: () => void) {
    this.ledger = new CapacityLedger(deps.clock.monotonic())
    this.#deps = deps
    this.#member = member
    const take = () => {
      const { unconfirmed } = this.#reporter
      const report = this.ledger.settle(deps.clock.monotonic(), unconfirmed >= CUT_OFF_ROUNDS)
      // An idle process leaves an empty report, by which the others count it, and then writes nothing.
      const isKnownIdle = unconfirmed === 0 && this.#reports.get(member)?.entries.length === 0
      afterRound()
      return report.length === 0 && isKnownIdle ? undefined : encode(report)
    }
    const write = (report: string) => deps.publish(member, report)
    this.#reporter = new Reporter(deps.clock, { intervalMs: ROUND_MS, take, write, onError: this.#logFailure })
  }

  async start(): Promise<void> {
    await this.#reports.start(this.#deps.metadata, changes => {
      for (const { name, value, previous } of changes) {
        if (name === this.#member) continue
        if (!value) this.ledger.removePeer(name)
        else if (value.version !== previous?.version) this.ledger.receive(name, value.entries)
      }
    })
    await this.#reporter.send(encode([])).catch(this.#logFailure)
    this.#reporter.start()
  }

  stop(): void {
    this.#reporter.stop()
    this.#reports.stop()
  }

  readonly #logFailure = (err: Error) =>
    this.#deps.logger.debug({ err }, 'cannot report consumed capacity; keeping the current shares')
}

/** An API server's main process publishes for its request processes too. A report is deleted once `ended` resolves. */
export function reportPublisher(
  { metadata, leaseKeeper }: Omit<ReporterDeps, 'clock'>,
  ended?: Promise<unknown>,
): ReportPublisher {
  const report = new LeasedReport(metadata)
  let written = Promise.resolve()

  async function remove(): Promise<void> {
    // The caller of that write has got its error.
    await written.catch(() => {})
    await report.remove()
  }

  // If the metadata is unavailable, the lease ends and takes the key with it.
  void ended?.then(() => remove().catch(() => {}))
  return (member, value) => (written = report.write(CAPACITY_REPORTS + member, value, leaseKeeper.lease))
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
