/**
 * Steadies the measurements on which balancing depends. A value is replaced only when the measurement has left a band
 * around it, so the planner's input stays the same under noise. A new controller simply begins with fresh values.
 */

/** A value is replaced when the measurement differs from it by this share. A rate must also differ by `LEAST_RATE`. */
const BAND = 0.2
const LEAST_RATE = 5
/** A partition becomes large above the first size, and small again below the second. */
const LARGE_BYTES = { from: 128 * 1024 ** 2, until: 32 * 1024 ** 2 }
/** A rate that has not been sampled for this long counts as 0. Idle tables are sampled rarely. */
const STALE_MS = 300_000

/** `rate` is in requests per second, and `at` is the monotonic time of the sample. */
export type RateSample = { rate: number; at: number }

export type Size = { bytes: number; isLarge: boolean }

const NO_SIZE: Size = { bytes: 0, isLarge: false }

export class Weights {
  /** It is called when the work of a partition has changed. */
  onChange: () => void = () => {}
  readonly #work = new Map<string, number>()
  readonly #sizes = new Map<string, Size>()

  /** Returns the partition's requests per second, as a whole number. */
  workOf(partition: string): number {
    return this.#work.get(partition) ?? 0
  }

  /** Takes the samples of all partitions. */
  noteRates(samples: ReadonlyMap<string, RateSample>, now: number): void {
    let hasChanged = false
    for (const id of this.#work.keys()) if (!samples.has(id)) this.#work.delete(id)
    for (const [id, { rate, at }] of samples) {
      const [known, latest] = [this.workOf(id), now - at > STALE_MS ? 0 : Math.round(rate)]
      if (Math.abs(latest - known) < Math.max(LEAST_RATE, BAND * known)) continue
      this.#work.set(id, latest)
      hasChanged = true
    }
    if (hasChanged) this.onChange()
  }

  /** `bytes` is undefined if no replica has answered. */
  sizeOf(partition: string, bytes: number | undefined): Size {
    const known = this.#sizes.get(partition) ?? NO_SIZE
    if (bytes === undefined || Math.abs(bytes - known.bytes) <= BAND * known.bytes) return known
    const size = { bytes, isLarge: bytes > LARGE_BYTES[known.isLarge ? 'until' : 'from'] }
    this.#sizes.set(partition, size)
    return size
  }

  forgetAllBut(partitions: ReadonlyMap<string, unknown>): void {
    for (const id of this.#sizes.keys()) if (!partitions.has(id)) this.#sizes.delete(id)
  }
}
