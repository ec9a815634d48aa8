/** The job that makes each leader delete its expired items. The leader checks each again (INV-S3). */

import type { Job, PageSize, StepResult } from '../../../base/scheduler/job.ts'
import type { Replica } from '../../../engine/replica/replica.ts'

export class TtlSweeper implements Job<Replica> {
  readonly name = 'ttl-sweep'
  readonly priority = 'normal'
  /** All replicas delete the items, and so may indexes. */
  readonly cost = 3
  readonly everyMs: number
  readonly #tables: () => (string | undefined)[]
  readonly #deleted = new Map<string, number>()

  /** `tables` returns the UUIDs of the tables that are led here. */
  constructor(everyMs: number, tables: () => (string | undefined)[]) {
    this.everyMs = everyMs
    this.#tables = tables
  }

  /** Returns the items deleted since the process began, by the UUID of each table that is still led here. */
  deleted(): ReadonlyMap<string, number> {
    const led = new Set(this.#deleted.size > 0 ? this.#tables() : [])
    for (const table of this.#deleted.keys()) if (!led.has(table)) this.#deleted.delete(table)
    return this.#deleted
  }

  isDue({ leader }: Replica): boolean {
    return leader?.expiries.mayBeDue === true
  }

  isUrgent({ leader }: Replica): boolean {
    return leader?.expiries.isBehind === true
  }

  step({ leader }: Replica, page: PageSize): Promise<StepResult> {
    const { table, expiries } = leader!
    return expiries.sweep(page, items => {
      if (table === undefined) return
      // Without this, the counts of deleted tables would pile up in a process whose metrics nobody reads.
      if (!this.#deleted.has(table)) this.deleted()
      this.#deleted.set(table, (this.#deleted.get(table) ?? 0) + items)
    })
  }
}
