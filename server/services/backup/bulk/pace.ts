/** Decides when a bulk operation writes its next batch, when it saves a checkpoint, and when it stops. */

import { type Clock, sleep } from '../../../base/clock.ts'
import { Pacer } from '../../../base/load/pacer.ts'
import { BulkFailure, type Checkpoint, MAX_DURATION_MS } from './records.ts'
import type { JobParts } from './work.ts'

export type Paced = {
  /** The state after the last finished batch. */
  progress: Checkpoint
  /** It may be infinite. */
  unitsPerSecond(): number
  /** Stores `progress` in the operation's record. */
  save(): Promise<void>
}

/** A checkpoint is also saved after this many numbers, which limits the size of receipts. */
export const CHECKPOINT_NUMBERS = 16_384
/** With a limited rate, the units of one second are spread over about this many batches. */
export const BATCHES_PER_SECOND = 8
const CHECKPOINT_MS = 1000
const PAUSE_MS = 100
const LEAST_PAUSE_MS = 0.01

export class Pace {
  readonly #clock: Clock
  readonly #parts: JobParts
  readonly #work: Paced
  readonly #pacer: Pacer
  /** These are monotonic times. */
  #savedAt: number
  #beganAt = 0

  constructor(clock: Clock, parts: JobParts, work: Paced) {
    this.#clock = clock
    this.#parts = parts
    this.#work = work
    this.#pacer = new Pacer(clock, work.unitsPerSecond)
    this.#savedAt = clock.monotonic()
  }

  /** Waits until the earlier batches are paid for. Returns false if the operation is cancelled. Errors: BulkFailure. */
  async beginBatch(): Promise<boolean> {
    // Timers cannot wait for the tiny remainders that rounding leaves.
    while (this.#pacer.waitMs > LEAST_PAUSE_MS && !this.#isCancelled()) {
      await sleep(this.#clock, Math.min(PAUSE_MS, this.#pacer.waitMs))
      this.#parts.signal.throwIfAborted()
      await this.#saveIfDue()
    }
    if (this.#isCancelled()) return false
    // Receipts expire, so an operation that has been interrupted for too long must not continue.
    if (this.#clock.now() - this.#parts.attempt.record.startedAt >= MAX_DURATION_MS) {
      const message = 'The bulk operation exceeded the maximum allowed processing time.'
      throw new BulkFailure({ code: 'Timeout', message })
    }
    this.#beganAt = this.#clock.monotonic()
    return true
  }

  /** Is called when the progress covers the batch, which has consumed `units`. */
  endBatch(units: number): Promise<void> {
    this.#pacer.charge(units, this.#clock.monotonic() - this.#beganAt)
    return this.#saveIfDue()
  }

  /** Saving also reads the record, which is how a cancellation arrives. */
  async save(): Promise<void> {
    this.#parts.signal.throwIfAborted()
    await this.#work.save()
    this.#savedAt = this.#clock.monotonic()
  }

  async #saveIfDue(): Promise<void> {
    const isFar = this.#work.progress.number - this.#parts.attempt.record.checkpoint.number >= CHECKPOINT_NUMBERS
    if (isFar || this.#clock.monotonic() - this.#savedAt >= CHECKPOINT_MS) await this.save()
  }

  /** After a restart, a cancelled operation first passes the records that are already written, so that they are counted. */
  #isCancelled(): boolean {
    const { attempt, writer } = this.#parts
    return attempt.record.status === 'CANCELLING' && this.#work.progress.number >= writer.reach
  }
}
