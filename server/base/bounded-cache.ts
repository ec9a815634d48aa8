/** A map whose keys come from requests. It starts over when it is full, which keeps lookups free of bookkeeping. */
export class BoundedCache<V> {
  readonly #entries = new Map<string, V>()
  readonly #capacity: number
  #used = 0

  constructor(capacity: number) {
    this.#capacity = capacity
  }

  get(key: string): V | undefined {
    return this.#entries.get(key)
  }

  /** Stores the value and returns it. `weight` is its share of the capacity. */
  put(key: string, value: V, weight = 1): V {
    if (this.#used + weight > this.#capacity) this.clear()
    this.#used += weight
    this.#entries.set(key, value)
    return value
  }

  clear(): void {
    this.#entries.clear()
    this.#used = 0
  }
}
