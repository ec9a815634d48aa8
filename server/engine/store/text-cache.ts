/** A bounded cache of verified or decrypted text, which the files of a process share. */

import { getHeapStatistics } from 'node:v8'
import { BoundedCache } from '../../base/bounded-cache.ts'

/** The cache grows with the heap's limit, which Node derives from the memory of the container or the machine. */
const SCALE = [4, 2].find(scale => getHeapStatistics().heap_size_limit >= scale * 2 ** 29) ?? 1
/** It has two generations of this many characters. The older one is dropped as a whole. */
const GENERATION_SIZE = SCALE * 16 * 1024 * 1024
const ENTRY_OVERHEAD = 150

const entries = new BoundedCache<{ owner: symbol }>(GENERATION_SIZE)

export const textCache = {
  /** `owner` is unique to the caller, so that it never gets the entry of another store or kind. */
  get<T extends { owner: symbol }>(name: string, owner: symbol): T | undefined {
    const entry = entries.get(name)
    return entry?.owner === owner ? (entry as T) : undefined
  },

  add<T extends { owner: symbol }>(name: string, entry: T, characters: number): void {
    entries.put(name, entry, name.length + characters + ENTRY_OVERHEAD)
  },
}

/** Remembers the hashes of recent reads. Caching what is read once would only load the garbage collector. */
export class RepeatedReads {
  readonly #size: number
  #seen: Int32Array | undefined

  /** `size` is their number for the smallest cache. It is a power of two. */
  constructor(size: number) {
    this.#size = SCALE * size
  }

  /** Notes a read, and returns whether it was seen lately. */
  isRepeated(hash: number): boolean {
    this.#seen ??= new Int32Array(this.#size)
    // A hash may use either slot of a pair, so that two hot ones do not keep replacing each other.
    const slot = hash & (this.#size - 2)
    if (this.#seen[slot] === (hash | 0) || this.#seen[slot + 1] === (hash | 0)) return true
    this.#seen[slot + 1] = this.#seen[slot]!
    this.#seen[slot] = hash
    return false
  }
}
