import { recent } from '../../base/async/recent.ts'
import type { Signal } from '../../base/async/signal.ts'
import { SingleFlight } from '../../base/async/single-flight.ts'
import { withTimeout } from '../../base/async/timeout.ts'
import type { Logger } from '../../base/logger.ts'
import { isAvailable } from '../../base/network/quorum.ts'
import type { Problem } from '../state/problems/problem.ts'
import { type Outage, outagesOf, STARVATION } from './causes.ts'
import { quorumProblems } from './quorum-status.ts'
import { type ReadStatusDeps, readClusterStatus } from './read-status.ts'

const TIMEOUT_MS = 3000
/** However many requests fail, a server reads the status for them only this often. */
const OUTAGES_MS = 4000

/** The controller task that provides the cluster's problems to a scrape. It does no work between scrapes. */
export class ProblemMonitor {
  readonly #deps: ReadStatusDeps & { logger: Logger }
  #signal: Signal | undefined
  #latest: Problem[] = []
  readonly #refresh = new SingleFlight(async () => {
    this.#latest = (await readClusterStatus(this.#deps)).problems
  })

  constructor(deps: ReadStatusDeps & { logger: Logger }) {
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
    await withTimeout(this.#deps.clock, TIMEOUT_MS, this.#refresh.run()).catch(err =>
      this.#deps.logger.debug({ err }, 'cannot read the status in time; the metrics show the previous problems'),
    )
    return this.#latest
  }
}

/** Returns the function that finds out why requests fail. Errors of that function: MetadataUnavailable. */
export function outageReader(deps: ReadStatusDeps): () => Promise<Outage[]> {
  return recent(deps.clock, OUTAGES_MS, async () => {
    if (deps.leaseKeeper?.eventLoop.hasStalled) return [STARVATION]
    const etcd = await deps.metadata.quorum?.()
    if (etcd && !isAvailable(etcd)) return outagesOf(quorumProblems({ ...etcd, store: 'metadata' }))
    return outagesOf((await readClusterStatus(deps)).problems)
  })
}
