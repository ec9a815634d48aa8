/**
 * The storage processes tell each other their loads in plain NATS messages. The one with the lowest ID also places the
 * streams, and tells the others which sets there are. Reports only guide placement, so lost ones endanger no entry.
 */
import type { Clock } from '../../../../base/clock.ts'
import type { Layout } from './layout.ts'
import type { NatsServers } from './stream-placer.ts'

export type Report = {
  id: string
  /** The bytes per second that the sender appends to each set. */
  loads: [set: number, rate: number][]
  /** Only the placer sends these two. */
  layout?: Layout
  servers?: [set: number, names: string[]][]
}

export const ROUND_MS = 5000
/** A report counts for this many rounds. */
export const REPORT_ROUNDS = 3

export function reportSubject(prefix: string): string {
  return `${prefix}.loads`
}

export function sendReport(nats: NatsServers, prefix: string, report: Report): void {
  nats.notify(reportSubject(prefix), Buffer.from(JSON.stringify(report)))
}

/** The latest report of each other process. */
export class Reports {
  readonly #clock: Clock
  readonly #lifetimeMs: number
  readonly #reports = new Map<string, { report: Report; until: number }>()

  constructor(clock: Clock, roundMs: number) {
    this.#clock = clock
    this.#lifetimeMs = REPORT_ROUNDS * roundMs
  }

  /** Errors: the message is not a report. */
  add(data: Uint8Array): void {
    const report: Report = JSON.parse(Buffer.from(data).toString())
    if (typeof report.id !== 'string' || !Array.isArray(report.loads)) throw new Error('the report is incomplete')
    this.#reports.set(report.id, { report, until: this.#clock.monotonic() + this.#lifetimeMs })
  }

  /** Returns the reports that still count, ordered by ID. */
  current(): Report[] {
    for (const [id, { until }] of this.#reports) if (until < this.#clock.monotonic()) this.#reports.delete(id)
    return [...this.#reports.values()].map(({ report }) => report).sort((a, b) => (a.id < b.id ? -1 : 1))
  }
}
