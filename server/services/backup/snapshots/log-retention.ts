/** Keeps logs from being trimmed while they are copied. The retention expires unless this process renews it. */

import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import type { PartitionHistory } from '../../../cluster/state/leaders.ts'
import { HOLD_MS } from '../../../engine/replica/reads/history.ts'
import type { Position } from '../../../ports/log/log.ts'

const RENEWAL_MS = HOLD_MS / 10

export class LogRetention {
  readonly #holder: string
  readonly #periodic: Periodic
  readonly #held: { history: PartitionHistory; start: Position }[] = []
  #renewal: Promise<unknown> = Promise.resolve()

  constructor(holder: string, clock: Clock) {
    this.#holder = holder
    this.#periodic = new Periodic(clock, RENEWAL_MS, () => this.#renew())
    this.#periodic.start()
  }

  /** Retains the partition's future entries, and returns the position before them. Errors: NotLeading. */
  async take(history: PartitionHistory): Promise<Position> {
    const start = await history.retain(this.#holder)
    this.#held.push({ history, start })
    return start
  }

  /** Failures are ignored, because an unreleased retention expires. */
  async release(): Promise<void> {
    this.#periodic.stop()
    await this.#renewal
    await this.#all(history => history.release(this.#holder))
  }

  /** The renewal is not awaited, so that a slow leader does not delay the next one for the others. */
  #renew(): void {
    // If a retention expires, the copy finds the gap in the log and fails.
    this.#renewal = this.#all((history, start) => history.retain(this.#holder, start))
  }

  #all(call: (history: PartitionHistory, start: Position) => unknown): Promise<unknown> {
    return Promise.allSettled(this.#held.map(async ({ history, start }) => call(history, start)))
  }
}
