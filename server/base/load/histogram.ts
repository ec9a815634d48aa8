/** A histogram counts values in buckets. It holds plain numbers, which are formatted only when metrics are scraped. */

/** The bucket bounds for durations, in seconds. */
export const DURATIONS: readonly number[] = [
  0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
]

export class Histogram {
  /** The inclusive upper bounds of the buckets, in ascending order. */
  readonly bounds: readonly number[]
  /** The number of values in each bucket. The last bucket has no upper bound. */
  readonly counts: number[]
  sum = 0
  count = 0

  constructor(bounds: readonly number[]) {
    this.bounds = bounds
    this.counts = new Array<number>(bounds.length + 1).fill(0)
  }

  observe(value: number): void {
    const { bounds } = this
    let bucket = 0
    while (bucket < bounds.length && value > bounds[bucket]!) bucket++
    this.counts[bucket]! += 1
    this.sum += value
    this.count += 1
  }
}
