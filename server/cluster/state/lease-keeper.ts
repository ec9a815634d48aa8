/** Holds the lease of a process, and acquires a new one as soon as possible when it is lost. */

import { retryUntilAborted } from '../../base/async/retry.ts'
import { abortedWhen } from '../../base/async/signal.ts'
import type { Clock } from '../../base/clock.ts'
import { type EventLoopMeter, eventLoopOf, STALL } from '../../base/load/event-loop-meter.ts'
import type { Logger } from '../../base/logger.ts'
import type { Lease, Metadata } from '../../ports/metadata/metadata.ts'

const RETRY_MS = 300

/** The listener receives undefined when the lease has ended. */
export type LeaseListener = (lease: Lease | undefined) => void

export class LeaseKeeper {
  /** It tells a starved process from an etcd that does not answer. The `ProcessMonitor` starts it. */
  readonly eventLoop: EventLoopMeter
  /** The monotonic time at which the process last lost its lease because it was late. */
  starvedAt = Number.NEGATIVE_INFINITY
  readonly #metadata: Metadata
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #listeners = new Set<LeaseListener>()
  #lease: Lease | undefined
  #stopped = false

  constructor(metadata: Metadata, clock: Clock, logger: Logger) {
    this.#metadata = metadata
    this.#clock = clock
    this.#logger = logger
    this.eventLoop = eventLoopOf(clock)
  }

  get lease(): Lease | undefined {
    return this.#lease
  }

  /** Acquires the first lease. Errors: MetadataUnavailable. */
  async start(): Promise<void> {
    this.#hold(await this.#metadata.lease())
  }

  /** Calls `listener` whenever the lease changes. Returns a function that unsubscribes it. */
  watch(listener: LeaseListener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Revokes the lease, which deletes the keys bound to it. */
  async stop(): Promise<void> {
    this.#stopped = true
    const lease = this.#lease
    this.#lease = undefined
    if (lease) await this.#revoke(lease)
  }

  #hold(lease: Lease): void {
    this.#lease = lease
    lease.lost.addEventListener('abort', () => void this.#lost(lease))
    this.#notify(lease)
    if (lease.lost.aborted) void this.#lost(lease)
  }

  async #lost(lease: Lease): Promise<void> {
    if (this.#lease !== lease || this.#stopped) return
    this.#lease = undefined
    this.#explainLoss(lease)
    this.#notify(undefined)
    // The leaders have stepped down. If etcd has renewed the lease unnoticed, its keys would still block the elections.
    void this.#revoke(lease)
    const signal = abortedWhen(() => this.#stopped || this.#lease !== undefined)
    const onError = (err: Error) => this.#logger.debug({ err }, 'cannot acquire a lease; retrying')
    const acquire = () =>
      retryUntilAborted(this.#clock, { pauseMs: RETRY_MS, signal, onError }, () => this.#metadata.lease())
    for (let next = await acquire(); next; next = await acquire()) {
      // A lease can arrive after it has expired locally. It is revoked, because nothing else would delete its keys.
      if (this.#stopped || next.lost.aborted) await this.#revoke(next)
      else this.#hold(next)
    }
  }

  #explainLoss({ id }: Lease): void {
    const lateMs = this.eventLoop.lateMs(STALL.withinMs)
    const isStarved = this.eventLoop.hasStalled
    if (isStarved) this.starvedAt = this.#clock.monotonic()
    const cause = isStarved
      ? ` because this process lacks CPU or was suspended: its event loop was ${lateMs} ms late`
      : ''
    this.#logger.warn({ lease: id, lateMs }, `the etcd lease has expired${cause}; acquiring a new one`)
  }

  #revoke(lease: Lease): Promise<void> {
    return lease.revoke().catch(err => this.#logger.debug({ err }, 'cannot revoke the lease; it will expire'))
  }

  #notify(lease: Lease | undefined): void {
    for (const listener of [...this.#listeners]) listener(lease)
  }
}
