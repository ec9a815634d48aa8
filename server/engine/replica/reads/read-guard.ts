/**
 * Decides whether a replica may answer a read without consulting the log.
 *
 * INV-R7  An answer that depends on a read (a consistent read, a refusal, a write without effect) is given only while
 * the node's lease is valid, because no other node can lead until then. The lease is counted on the monotonic clock
 * from before its last renewal. The clock is read in the same turn as the rows or later, so a process that was frozen
 * notices.
 */

import type { Clock } from '../../../base/clock.ts'
import type { Lease } from '../../../ports/metadata/metadata.ts'
import type { PartitionSchema } from '../../partition/schema.ts'
import { NotLeading } from '../errors.ts'
import { reasonToRefuse, stageOf } from '../life-cycle.ts'

export class LeaderLease {
  readonly #lease: Pick<Lease, 'validUntil'>
  readonly #clock: Clock
  #over = false

  constructor(lease: Pick<Lease, 'validUntil'>, clock: Clock) {
    this.#lease = lease
    this.#clock = clock
  }

  holds(): boolean {
    if (this.#over) return false
    const until = this.#lease.validUntil()
    // A lease that never expires needs no clock.
    return until === Number.POSITIVE_INFINITY || this.#clock.monotonic() < until
  }

  /** Errors: NotLeading. */
  check(): void {
    if (!this.holds()) throw new NotLeading('the lease has run out, or was given up')
  }

  end(): void {
    this.#over = true
  }
}

/**
 * INV-G2  A partition serves no reads while it is being filled, while it is sealed for a split or merge, or after its
 * table was deleted, because its rows may be incomplete or outdated. The filling of a child ends with the commit of
 * the switch, which the controller makes only after the child's leader has applied all rows. A leader that has seen this
 * commit (`hasTakenOver`) may therefore read before it has logged its new schema. Errors: NotLeading.
 */
export function checkServing(schema: PartitionSchema | undefined, hasTakenOver = false): void {
  if (hasTakenOver && schema && stageOf(schema) === 'filling') return
  const reason = schema && reasonToRefuse(schema)
  if (reason) throw new NotLeading(reason)
}
