/**
 * Follows the controller's verdict on this node. A transfer takes many turns of the event loop, and each turn of a
 * starved process takes seconds, because its backlog grows. Such a process gives up its lease instead. That takes one
 * turn, and the other replicas elect leaders as after a crash.
 */
import { Periodic } from '../../../base/async/periodic.ts'
import { Impairments, unfitnessOf } from '../../state/health/impairments.ts'
import type { HostedDeps } from '../opening/deps.ts'

const CHECK_MS = 500
/**
 * The process gives up its lease at most once in this time. It wins its partitions back if no other replica can lead,
 * and must then be left to serve them.
 */
const AGAIN_MS = 60_000

export type OwnFitnessDeps = Pick<HostedDeps, 'node' | 'metadata' | 'leaseKeeper' | 'clock' | 'logger'> & {
  /** Whether this process leads a partition that has other replicas. */
  couldBeRelieved(): boolean
}

export class OwnFitness {
  readonly #deps: OwnFitnessDeps
  readonly #impairments = new Impairments()
  readonly #checks: Periodic
  #resignedAt = Number.NEGATIVE_INFINITY

  constructor(deps: OwnFitnessDeps) {
    this.#deps = deps
    this.#checks = new Periodic(deps.clock, CHECK_MS, () => this.#check())
  }

  /** Whether the other replicas should get the first turns in elections. */
  get isUnfit(): boolean {
    return unfitnessOf(this.#impairments.all, this.#deps.node) > 0
  }

  start(): Promise<void> {
    return this.#impairments.start(this.#deps.metadata, () => this.#check())
  }

  stop(): void {
    this.#impairments.stop()
    this.#checks.stop()
  }

  #check(): void {
    const { node, leaseKeeper, clock, logger, couldBeRelieved } = this.#deps
    if (!this.#impairments.isSick(node)) return void this.#checks.stop()
    this.#checks.start()
    const { lease, eventLoop } = leaseKeeper
    if (!lease || !eventLoop.keepsStalling || clock.monotonic() - this.#resignedAt < AGAIN_MS) return
    if (!couldBeRelieved()) return
    this.#resignedAt = clock.monotonic()
    logger.warn({ lease: lease.id }, 'this process is too slow to transfer its leaderships, so it gives up its lease')
    lease.revoke().catch(err => logger.debug({ err }, 'cannot revoke the lease; it will expire'))
  }
}
