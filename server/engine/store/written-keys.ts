/** Records the hashes of the keys that were written last, which tells whether rows that were read earlier are current. */
import { hashOf } from './ranges.ts'

const CAPACITY = 2048

export class WrittenKeys {
  /** Most partitions of a large node are never written. */
  #hashes: Uint32Array | undefined
  #count = 0

  /** The number of writes so far. */
  get count(): number {
    return this.#count
  }

  add(key: Uint8Array): void {
    this.#hashes ??= new Uint32Array(CAPACITY)
    this.#hashes[this.#count++ % CAPACITY] = hashOf(key)
  }

  /** Counts every key as written. Call it after changes were undone. */
  addAll(): void {
    this.#count += CAPACITY + 1
  }

  /** Whether a key from `first` to `last` may have been written since the count was `mark`. */
  touches(mark: number, first: Uint8Array, last: Uint8Array): boolean {
    if (this.#count - mark > CAPACITY) return true
    const [from, to] = [hashOf(first), hashOf(last)]
    for (let at = mark; at < this.#count; at++) {
      const hash = this.#hashes![at % CAPACITY]!
      if (hash >= from && hash <= to) return true
    }
    return false
  }
}
