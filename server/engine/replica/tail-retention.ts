/**
 * Delays the trimming of the log tail. Disks that ignore syncs lose their last seconds, which can take a log back to
 * before its last trim. The replicas must then still have the trimmed entries.
 */
import type { Clock } from '../../base/clock.ts'
import type { Position } from '../../ports/log/log.ts'

/** Linux writes changed pages to the disk after about this time. */
const KEEP_MS = 30_000

export class TailRetention {
  readonly #clock: Clock
  #released: Position = 0
  #waiting: { position: Position; until: number } | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns how far the tail may be trimmed, given how far the log is trimmed now. */
  release(trimmed: Position): Position {
    const now = this.#clock.monotonic()
    if (this.#waiting && now >= this.#waiting.until) {
      this.#released = this.#waiting.position
      this.#waiting = undefined
    }
    if (trimmed > this.#released) this.#waiting ??= { position: trimmed, until: now + KEEP_MS }
    return Math.min(this.#released, trimmed)
  }
}
