/**
 * A long-lived map of short-lived values, such as pending calls.
 *
 * V8 replaces the hash table of a Map every few deletions, and the discarded table keeps its entries. If the Map is in
 * the old generation, only a full collection frees that table. About half of all values, with their promises and
 * buffers, would therefore reach the old generation. Here the table refers only to a slot, which is emptied when its
 * entry ends.
 */
export class TransientMap<K extends number | string, V> {
  readonly #slots = new Map<K, { value: V | undefined }>()

  get size(): number {
    return this.#slots.size
  }

  has(key: K): boolean {
    return this.#slots.has(key)
  }

  get(key: K): V | undefined {
    return this.#slots.get(key)?.value
  }

  set(key: K, value: V): void {
    const slot = this.#slots.get(key)
    if (slot) slot.value = value
    else this.#slots.set(key, { value })
  }

  delete(key: K): void {
    const slot = this.#slots.get(key)
    if (slot) slot.value = undefined
    this.#slots.delete(key)
  }

  clear(): void {
    for (const key of this.keys()) this.delete(key)
  }

  keys(): Iterable<K> {
    return this.#slots.keys()
  }

  *values(): Iterable<V> {
    for (const { value } of this.#slots.values()) yield value as V
  }

  *[Symbol.iterator](): Iterator<[K, V]> {
    for (const [key, { value }] of this.#slots) yield [key, value as V]
  }
}
