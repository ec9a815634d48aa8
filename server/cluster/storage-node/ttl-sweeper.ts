/** The background task that makes each leader delete its expired items. The leader checks each again (INV-S3). */

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { Periodic } from '../../base/periodic.ts'

/** The part of a leader that the sweeper uses. `deleted` is notified of deleted items. */
export type SweptLeader = {
  partition: string
  /** The table's UUID, once the leader knows it. */
  table: string | undefined
  expiries: { mayBeDue?: boolean; sweep(deleted: (items: number) => void): Promise<void> }
}

export class TtlSweeper extends Periodic {
  /** Items deleted since the process began, by the table's UUID. */
  readonly deleted = new Map<string, number>()
  readonly #leaders: () => SweptLeader[]
  readonly #logger: Logger
  /** The leaders whose sweep is still running. */
  readonly #swept = new Set<SweptLeader>()

  constructor(leaders: () => SweptLeader[], intervalMs: number, clock: Clock, logger: Logger) {
    super(clock, intervalMs, () => this.#sweep())
    this.#leaders = leaders
    this.#logger = logger
  }

  /** Sweeps run independently, because one may have millions of items or wait for an index. */
  #sweep(): void {
    const leaders = this.#leaders()
    const tables = new Set(this.deleted.size > 0 ? leaders.map(({ table }) => table) : [])
    for (const table of this.deleted.keys()) if (!tables.has(table)) this.deleted.delete(table)
    for (const leader of leaders)
      if (leader.expiries.mayBeDue !== false && !this.#swept.has(leader)) void this.#sweepOne(leader)
  }

  async #sweepOne(leader: SweptLeader): Promise<void> {
    const { partition, table, expiries } = leader
    const count = (items: number) => {
      if (table !== undefined) this.deleted.set(table, (this.deleted.get(table) ?? 0) + items)
    }
    this.#swept.add(leader)
    await expiries
      .sweep(count)
      .catch(error => this.#logger.debug({ err: error, partition }, 'deleting expired items was interrupted'))
    this.#swept.delete(leader)
  }
}
