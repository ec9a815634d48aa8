import type { Signal } from '../../base/signal.ts'
import { SingleFlight } from '../../base/single-flight.ts'
import { withTimeout } from '../../base/timeout.ts'
import type { Problem } from './problem-reasons.ts'
import { type ReadStatusDeps, readClusterStatus } from './read-status.ts'

const TIMEOUT_MS = 3000

/** The controller task that provides the cluster's problems to a scrape. It does no work between scrapes. */
export class ProblemMonitor {
  readonly #deps: ReadStatusDeps
  #signal: Signal | undefined
  #latest: Problem[] = []
  readonly #refresh = new SingleFlight(async () => {
    this.#latest = (await readClusterStatus(this.#deps)).problems
  })

  constructor(deps: ReadStatusDeps) {
    this.#deps = deps
  }

  start(signal: Signal): void {
    this.#signal = signal
  }

  stop(): void {
    this.#signal = undefined
    this.#latest = []
  }

  isController(): boolean {
    return this.#signal?.aborted === false
  }

  /** Returns the previous problems if the status cannot be read in time, so that the scrape still succeeds. */
  async problems(): Promise<Problem[]> {
    await withTimeout(this.#deps.clock, TIMEOUT_MS, this.#refresh.run()).catch(() => {})
    return this.#latest
  }
}
