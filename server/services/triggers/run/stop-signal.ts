/** The signal of a shard's run. When it is aborted, waits end immediately, and pending calls get a grace period. */

import { type Clock, sleep } from '../../../base/clock.ts'
import { Aborted, type Signal } from '../../../base/signal.ts'
import type { Lease } from '../../../ports/metadata/metadata.ts'

export class StopSignal implements Signal {
  readonly #clock: Clock
  readonly #lease: Pick<Lease, 'validUntil'>
  readonly #begun = new AbortController()
  readonly #cut = new AbortController()
  #isLost = false

  /** This process owns the shard only while `lease` is valid. */
  constructor(clock: Clock, lease: Pick<Lease, 'validUntil'>) {
    this.#clock = clock
    this.#lease = lease
  }

  get aborted(): boolean {
    return this.#begun.signal.aborted
  }

  /** True once another process may own the shard. */
  get isLost(): boolean {
    return this.#isLost
  }

  /** This signal aborts pending calls. */
  get calls(): AbortSignal {
    return this.#cut.signal
  }

  /** Starts the stop. Pending calls are aborted after `graceMs`. */
  begin(graceMs: number): void {
    this.#begun.abort()
    if (graceMs === 0) this.#cut.abort()
    else this.#clock.after(graceMs, () => this.#cut.abort())
  }

  /** Stops immediately, because another process may have taken over. */
  lose(): void {
    this.#isLost = true
    this.begin(0)
  }

  /**
   * Call this before every action. It detects a lease that expired while the process was suspended. Errors: Aborted.
   */
  throwIfAborted(): void {
    if (this.#clock.monotonic() >= this.#lease.validUntil()) this.lose()
    if (this.aborted) throw new Aborted()
  }

  /** Errors: Aborted. */
  async wait(ms: number): Promise<void> {
    this.throwIfAborted()
    await sleep(this.#clock, ms, this.#begun.signal)
    this.throwIfAborted()
  }
}
