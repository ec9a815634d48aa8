import type { IsActive } from '../../base/background-task.ts'
import { SingleFlight } from '../../base/single-flight.ts'
import { withTimeout } from '../../base/timeout.ts'
import type { Problem } from './cluster-status.ts'
import { type ReadStatusDeps, readClusterStatus } from './read-status.ts'

const TIMEOUT_MS = 3000

/** The controller task that provides the cluster's problems to a scrape. It does no work between scrapes. */
export class ProblemMonitor {
  readonly #deps: ReadStatusDeps
  #isActive: IsActive | undefined
  #latest: Problem[] = []
  readonly #refresh = new SingleFlight(async () => {
    this.#latest = (await readClusterStatus(this.#deps)).problems
  })

  constructor(deps: ReadStatusDeps) {
    this.#deps = deps
  }

  start(isActive: IsActive): void {
    this.#isActive = isActive
  }

  stop(): void {
    this.#isActive = undefined
    this.#latest = []
  }

  isController(): boolean {
    return this.#isActive?.() ?? false
  }

  /** Returns the previous problems if the status cannot be read in time, so that the scrape still succeeds. */
  async problems(): Promise<Problem[]> {
    await withTimeout(this.#deps.clock, TIMEOUT_MS, this.#refresh.run()).catch(() => {})
    return this.#latest
  }
}
