/**
 * Bounds the changes that the partitions of a process have not committed yet. Above half of the limit, the largest
 * layers are committed. At the limit, no partition takes further entries, so it is exceeded by at most one step of apply.
 */

/** More commits at once would only wait for the thread that opens their databases. */
const AT_ONCE = 4

export type LayerHolder = {
  /** The memory that a commit would free, or 0 if none can begin now. */
  readonly committableBytes: number
  /** Never rejects, because the holder keeps the error. */
  commitEarly(): Promise<void>
}

export class LayerBudget {
  readonly limit: number
  /** The commits of all holders that have succeeded. Whoever waits for room sees from it that the disk works. */
  commits = 0
  #bytes = 0
  readonly #held = new Map<LayerHolder, number>()
  #running = 0
  /** The bytes that the running commits will free. */
  #leaving = 0

  constructor(limit: number) {
    this.limit = limit
  }

  get bytes(): number {
    return this.#bytes
  }

  get isExhausted(): boolean {
    return this.#bytes >= this.limit
  }

  /** Sets the bytes that `holder` has now. */
  hold(holder: LayerHolder, bytes: number): void {
    this.#bytes += bytes - (this.#held.get(holder) ?? 0)
    if (bytes > 0) this.#held.set(holder, bytes)
    else this.#held.delete(holder)
  }

  /** Begins the commits that are needed. No holder may be in the middle of a transaction. */
  relieve(): void {
    while (this.#bytes - this.#leaving > this.limit / 2 && this.#running < AT_ONCE) {
      const largest = this.#largest()
      if (!largest) return
      const bytes = largest.committableBytes
      this.#running += 1
      this.#leaving += bytes
      void largest.commitEarly().then(() => {
        this.#running -= 1
        this.#leaving -= bytes
        this.relieve()
      })
    }
  }

  #largest(): LayerHolder | undefined {
    let largest: LayerHolder | undefined
    for (const holder of this.#held.keys())
      if (holder.committableBytes > (largest?.committableBytes ?? 0)) largest = holder
    return largest
  }
}
