/**
 * Delays the trimming of the log tail. Disks that ignore syncs lose their last seconds, which can take a log back to
 * before its last trim. The replicas must then still have the trimmed entries. A partition without writes does not
 * notice such a loss, so the log is asked before they are given up.
 */
import type { Clock } from '../../../base/clock.ts'
import type { PartitionLog, Position } from '../../../ports/log/log.ts'

/** Linux writes changed pages to the disk after about this time. */
const KEEP_MS = 30_000

export type RetainedLog = Pick<PartitionLog, 'start' | 'storedEnd'>

export class TailRetention {
  readonly #clock: Clock
  #released: Position = 0
  #waiting: { position: Position; until: number } | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns how far the tail may be trimmed, given how far the log is trimmed now. It never waits for the log. */
  release(trimmed: Position, log: RetainedLog): Position {
    const now = this.#clock.monotonic()
    if (this.#waiting && now >= this.#waiting.until) {
      this.#waiting.until = Number.POSITIVE_INFINITY
      void this.#confirm(this.#waiting.position, log)
    }
    if (trimmed > this.#released) this.#waiting ??= { position: trimmed, until: now + KEEP_MS }
    return Math.min(this.#released, trimmed)
  }

  /** If the log is shorter or does not answer, the wait begins again. */
  async #confirm(position: Position, log: RetainedLog): Promise<void> {
    const end = log.storedEnd ? await log.storedEnd().catch(() => 0) : position
    if (end >= position) this.#released = position
    this.#waiting = undefined
  }
}
