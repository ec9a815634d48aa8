/** Stops a shard's run: waits end immediately, and pending calls get a grace period. */
import type { Clock } from '../../../base/clock.ts'
import type { Lease } from '../../../ports/metadata/metadata.ts'

/** The run was stopped. The next owner continues from the checkpoint. */
export class Stopped extends Error {
  override name = 'Stopped'
}

export class StopSignal {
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

  get isStopped(): boolean {
    return this.#begun.signal.aborted
  }

  /** True once another process may own the shard. */
  get isLost(): boolean {
    return this.#isLost
  }

  /** This signal aborts pending calls. */
  get signal(): AbortSignal {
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
   * Call this before every action. It detects a lease that expired while the process was suspended. Errors: Stopped.
   */
  check(): void {
    if (this.#clock.monotonic() >= this.#lease.validUntil()) this.lose()
    if (this.isStopped) throw new Stopped()
  }

  /** Errors: Stopped. */
  async wait(ms: number): Promise<void> {
    this.check()
    await new Promise<void>(resolve => {
      const done = () => {
        cancel()
        this.#begun.signal.removeEventListener('abort', done)
        resolve()
      }
      const cancel = this.#clock.after(ms, done)
      this.#begun.signal.addEventListener('abort', done)
    })
    this.check()
  }
}
