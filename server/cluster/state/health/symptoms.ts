/**
 * The evidence that a storage node is impaired. A storage process measures itself, and an API server measures its calls to
 * each node. Each process keeps its lasting symptoms under a leased key, which it rewrites only when they change.
 */
import type { Clock } from '../../../base/clock.ts'
import { OUTLIER_FACTOR } from '../../../base/load/outliers.ts'
import type { Logger } from '../../../base/logger.ts'
import { SYMPTOMS } from '../../../ports/metadata/keys.ts'
import type { Lease, Metadata } from '../../../ports/metadata/metadata.ts'
import type { LeaseKeeper } from '../lease-keeper.ts'
import { LeasedReport, Reporter } from '../reports/reporter.ts'

/**
 * - `disk`: the duration of reads, or of a synced write.
 * - `cpu`: the time in each second for which the request thread does not run although it has work.
 * - `log`: the time without a connection to the log.
 * - `lease`: an endless wait, just after the process has lost its lease again.
 * - `calls`: the time that an API server waits for the answer to a call that needs no work.
 */
export type Sign = 'disk' | 'cpu' | 'log' | 'lease' | 'calls'

/** `limit` is no fault, but explains others: it is an endless wait while the process uses up its CPU limit. */
export type Symptom = { node: string; sign: Sign | 'limit'; ms: number }

/** An API server gives its name, and a storage process its node and its CPU limit in cores, if it has one. */
export type Reporting = { server?: string; node?: string; cpuLimit?: number }

export type SymptomsRecord = Reporting & { symptoms: Symptom[] }

/** A node with a wait of this length is ailing. */
export const AILING_MS = 500
/**
 * The waits are rounded down to these values, so that noise does not rewrite a record. The smallest value is no symptom
 * by itself, but shows that a peer is too slow for an ailing node to be an outlier. Shorter waits are left out.
 */
const STEPS_MS = [4 * AILING_MS, 2 * AILING_MS, AILING_MS, AILING_MS / OUTLIER_FACTOR + 1]
/** The wait for something that has failed. */
export const ENDLESS_MS = STEPS_MS[0]!

/**
 * The interval is no divisor of a second, so that the samples do not stay in phase with a fault that recurs every
 * second.
 */
export const SAMPLE_MS = 750
/** A wait is a symptom if it has lasted for half of this window, and has not just ended. */
const WINDOW_MS = 4000
const LATEST_SAMPLES = 2

/** Returns the current waits. `elapsedMs` is the time since the last call. */
export type Sampler = (elapsedMs: number) => Symptom[]

type Sample = { ms: number; from: number; to: number }

type Deps = { metadata: Metadata; leaseKeeper: LeaseKeeper; clock: Clock; logger: Logger }

export class SymptomReporter {
  readonly #deps: Deps
  readonly #sampler: Sampler
  readonly #about: () => Reporting
  readonly #report: LeasedReport
  readonly #reporter: Reporter<string>
  /** The recent samples, by node and sign. */
  #histories = new Map<string, Sample[]>()
  #sampledAt = 0
  #written: { lease: Lease | undefined; text: string } | undefined

  constructor(deps: Deps, sampler: Sampler, about: () => Reporting) {
    this.#deps = deps
    this.#sampler = sampler
    this.#about = about
    this.#report = new LeasedReport(deps.metadata)
    this.#reporter = new Reporter(deps.clock, {
      intervalMs: SAMPLE_MS,
      take: () => this.#take(),
      write: text => this.#write(text),
      onError: err => deps.logger.debug({ err }, 'cannot record the symptoms that this process sees; retrying'),
    })
  }

  start(): void {
    this.#sampledAt = this.#deps.clock.monotonic()
    this.#reporter.start()
  }

  /** The record ends with the lease. */
  stop(): void {
    this.#reporter.stop()
  }

  /** Returns the record if it must be written. */
  #take(): string | undefined {
    const [from, to] = [this.#sampledAt, this.#deps.clock.monotonic()]
    this.#sampledAt = to
    const before = this.#histories
    this.#histories = new Map()
    const symptoms = this.#sampler(to - from).flatMap(({ node, sign, ms }): Symptom[] => {
      const earlier = before.get(`${node} ${sign}`)?.filter(sample => to - sample.to < WINDOW_MS) ?? []
      const samples = [...earlier, { ms, from, to }]
      this.#histories.set(`${node} ${sign}`, samples)
      const lasting = STEPS_MS.find(step => hasLasted(samples, step, to))
      return lasting === undefined ? [] : [{ node, sign, ms: lasting }]
    })
    const text = JSON.stringify({ ...this.#about(), symptoms } satisfies SymptomsRecord)
    const { lease } = this.#deps.leaseKeeper
    return !lease || (lease === this.#written?.lease && text === this.#written.text) ? undefined : text
  }

  async #write(text: string): Promise<void> {
    const { lease } = this.#deps.leaseKeeper
    // A write that fails may have taken effect.
    this.#written = undefined
    await this.#report.write(SYMPTOMS + lease?.id, text, lease)
    this.#written = { lease, text }
  }
}

function hasLasted(samples: Sample[], limitMs: number, now: number): boolean {
  if (samples.slice(-LATEST_SAMPLES).every(({ ms }) => ms < limitMs)) return false
  const spans = samples.map(({ ms, from, to }) => (ms < limitMs ? 0 : to - Math.max(from, now - WINDOW_MS)))
  return spans.reduce((sum, span) => sum + span) >= WINDOW_MS / 2
}
