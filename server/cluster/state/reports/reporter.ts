/** Processes tell each other their counters through the metadata: rates, capacity, usage and the request history. */

import { Periodic } from '../../../base/async/periodic.ts'
import { SingleFlight } from '../../../base/async/single-flight.ts'
import type { Clock } from '../../../base/clock.ts'
import { type Lease, LeaseLost, type Metadata, type VersionGuard } from '../../../ports/metadata/metadata.ts'

export type Reporting<Report> = {
  intervalMs: number | (() => number)
  /** Returns undefined if there is nothing to report. */
  take(): Report | undefined | Promise<Report | undefined>
  write(report: Report): Promise<unknown>
  /** An additive report is repeated until it is confirmed. Others are replaced by the next, and never delay it. */
  isAdditive?: boolean
  onError(error: Error): void
}

/** Takes a report in each interval, and writes one at a time. */
export class Reporter<Report> extends Periodic {
  /** The number of reports since the last confirmed write. */
  unconfirmed = 0
  readonly #reporting: Reporting<Report>
  readonly #rounds = new SingleFlight(() => this.#round())
  #latest: Report | undefined
  #writing: Promise<void> | undefined

  constructor(clock: Clock, reporting: Reporting<Report>) {
    super(clock, reporting.intervalMs, () => this.flush(), reporting.onError)
    this.#reporting = reporting
  }

  /** Reports now. Errors: those of `take`, and those of `write` if the reports are additive. */
  flush(): Promise<void> {
    return this.#rounds.run()
  }

  /** Writes the report unless a write is pending. Errors: those of `write`. */
  send(report: Report): Promise<void> {
    this.#latest = report
    this.unconfirmed += 1
    if (this.#writing) return Promise.resolve()
    const confirmed = this.#reporting.write(report).then(() => void (this.unconfirmed = 0))
    return (this.#writing = confirmed.finally(() => (this.#writing = undefined)))
  }

  async #round(): Promise<void> {
    const { take, isAdditive, onError } = this.#reporting
    if (isAdditive && this.unconfirmed > 0) await this.send(this.#latest!)
    const report = await take()
    if (report === undefined) return
    if (isAdditive) await this.send(report)
    else this.send(report).catch(onError)
  }
}

/** A report that disappears with the lease of its process, if it is not removed before. */
export class LeasedReport {
  readonly #metadata: Metadata
  #written: { key: string; done: Promise<unknown> } | undefined

  constructor(metadata: Metadata) {
    this.#metadata = metadata
  }

  /** Errors: LeaseLost, MetadataUnavailable. */
  async write(key: string, value: string, lease: Lease | undefined, guards: VersionGuard[] = []): Promise<void> {
    if (!lease) throw new LeaseLost('the server has no lease')
    this.#written = { key, done: this.#metadata.commit({ guards, puts: [{ key, value, lease }] }) }
    await this.#written.done
  }

  /** Waits for a pending write, which would otherwise bring the report back. Errors: MetadataUnavailable. */
  async remove(): Promise<void> {
    // The caller of that write has got its error.
    await this.#written?.done.catch(() => {})
    if (this.#written) await this.#metadata.commit({ guards: [], deletes: [this.#written.key] })
  }
}
