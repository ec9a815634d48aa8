/**
 * Removes the tombstones and outbox rows that no region needs any more.
 *
 * INV-W6  A tombstone is removed only when every member has received it, and no older version can still be merged.
 */

import { Periodic } from '../../../base/async/periodic.ts'
import { passedTime } from '../../../base/clock.ts'
import { regionFenceOf } from '../../../data/model/replication-group.ts'
import type { RunDeps } from './deps.ts'

export class Collector extends Periodic {
  readonly #deps: RunDeps
  /** A time up to which all members were seen to have everything, and when that was seen. */
  #seen: { time: number; at: number } | undefined
  #tombstonesBefore = 0

  constructor(deps: RunDeps, intervalMs: () => number) {
    const onError = (err: Error) => deps.logger.debug({ err }, 'removing tombstones was interrupted')
    super(deps.clock, intervalMs, () => this.#collect(), onError)
    this.#deps = deps
  }

  /** `time` is a result of `commonTime`. It takes effect when all versions that were read before now have expired. */
  observe(time: number | undefined): void {
    const { clock, timing } = this.#deps
    if (this.#seen && clock.monotonic() - this.#seen.at < 2 * timing.windowMs) return
    // The storage nodes date the tombstones, and their clocks may differ from this one by up to one window.
    if (this.#seen) this.#tombstonesBefore = Math.floor(this.#seen.time - timing.windowMs)
    this.#seen = time === undefined ? undefined : { time, at: clock.monotonic() }
  }

  async #collect(): Promise<void> {
    const { routes, clock, timing, signal } = this.#deps
    const table = this.#deps.table()
    const obsolete = { tombstonesBefore: this.#tombstonesBefore, outboxBefore: passedTime(clock) - timing.outboxMs }
    const fence = regionFenceOf(table.group)
    const collect = async (partition: string) => {
      for (let isDone = false; !isDone && !signal.aborted; )
        isDone = await routes.call(partition, table, ({ replication }) => replication.collect(fence, obsolete))
    }
    const results = await Promise.allSettled(table.partitions.map(({ id }) => collect(id)))
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }
}
