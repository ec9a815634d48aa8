/**
 * A cache whose keys come from requests. It has two generations of `capacity` each. When the young one is full, the old
 * one is dropped as a whole, which keeps lookups free of bookkeeping.
 */
export class BoundedCache<V> {
  readonly #capacity: number
  #young = new Map<string, V>()
  #old = new Map<string, V>()
  #used = 0

  constructor(capacity: number) {
    this.#capacity = capacity
  }

  get(key: string): V | undefined {
    return this.#young.get(key) ?? this.#old.get(key)
  }

  /** Stores the value and returns it. `weight` is its share of the capacity. */
  put<T extends V>(key: string, value: T, weight = 1): T {
    if (this.#used + weight > this.#capacity) this.#beginGeneration(this.#young)
    this.#used += weight
    this.#young.set(key, value)
    return value
  }

  clear(): void {
    this.#beginGeneration(new Map())
  }

  #beginGeneration(old: Map<string, V>): void {
    this.#old = old
    this.#young = new Map()
    this.#used = 0
  }
}
