/** Exchanges the reports of a ledger with all other request-handling processes, through leased keys in the metadata. */

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { Periodic } from '../../base/periodic.ts'
import { CapacityLedger, type ReportEntry, ROUND_MS } from '../../data/capacity/ledger.ts'
import { CAPACITY_REPORTS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import type { ReportPublisher } from './report-keys.ts'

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
  readonly #rounds: Periodic
  readonly #reports = new WatchedMap(CAPACITY_REPORTS, ({ value, version }) => ({ version, entries: decode(value) }))
  #isPublishing = false
  #unconfirmedRounds = 0

  /** `member` is unique to this process. `afterRound` runs whenever the ledger has new figures. */
  constructor(deps: ExchangeDeps, member: string, afterRound: () => void) {
    this.ledger = new CapacityLedger(deps.clock.monotonic())
    this.#deps = deps
    this.#member = member
    this.#rounds = new Periodic(deps.clock, ROUND_MS, () => {
      const isCutOff = this.#unconfirmedRounds >= CUT_OFF_ROUNDS
      void this.#publish(this.ledger.settle(deps.clock.monotonic(), isCutOff))
      afterRound()
    })
  }

  async start(): Promise<void> {
    await this.#reports.start(this.#deps.metadata, changes => {
      for (const { name, value, previous } of changes) {
        if (name === this.#member) continue
        if (value === undefined) this.ledger.removePeer(name)
        else if (value.version !== previous?.version) this.ledger.receive(name, value.entries)
      }
    })
    await this.#publish([])
    this.#rounds.start()
  }

  stop(): void {
    this.#rounds.stop()
    this.#reports.stop()
  }

  /** An idle process leaves an empty report, by which the others count it, and then writes nothing. */
  async #publish(report: ReportEntry[]): Promise<void> {
    const isKnownIdle = this.#unconfirmedRounds === 0 && this.#reports.get(this.#member)?.entries.length === 0
    if (report.length === 0 && isKnownIdle) return
    this.#unconfirmedRounds += 1
    if (this.#isPublishing) return
    this.#isPublishing = true
    try {
      await this.#deps.publish(this.#member, encode(report))
      this.#unconfirmedRounds = 0
    } catch (error) {
      this.#deps.logger.debug({ err: error }, 'cannot report consumed capacity; keeping the current shares')
    } finally {
      this.#isPublishing = false
    }
  }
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
