/** Limits the rate at which files are copied to a node. */

import type { Clock } from '../../base/clock.ts'
import { abortable, pause } from '../../base/signal.ts'

/** The default rate in bytes per second. */
export const COPY_RATE = 64 * 1024 * 1024

export class RateLimit {
  readonly #clock: Clock
  readonly #bytesPerMs: number
  /** The monotonic time at which the next chunk may pass. */
  #free = 0

  /** `rate` is in bytes per second for all copies together. */
  constructor(clock: Clock, rate: number) {
    this.#clock = clock
    this.#bytesPerMs = rate / 1000
  }

  /** Errors: those of `chunks`; the signal's reason. */
  async *of(chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const source = chunks[Symbol.asyncIterator]()
    try {
      while (true) {
        const { done, value: chunk } = await abortable(signal, source.next())
        if (done) return
        yield chunk
        const now = this.#clock.monotonic()
        this.#free = Math.max(this.#free, now) + chunk.length / this.#bytesPerMs
        if (this.#free > now + 1) await pause(this.#clock, this.#free - now, signal)
      }
    } finally {
      // This is not awaited, because it waits for the pending chunk.
      // Its error no longer matters, because nobody reads that chunk.
      source.return?.().catch(() => {})
    }
  }
}
