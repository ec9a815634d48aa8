/** A bounded cache of the text of items, which the stores of a process share. */

import { getHeapStatistics } from 'node:v8'
import { ByteCache } from '../../base/collections/byte-cache.ts'

const MIB = 1024 * 1024
/** The cache grows with the heap's limit, which Node derives from the memory of the container or the machine. */
const SCALE = [4, 2].find(scale => getHeapStatistics().heap_size_limit >= scale * 512 * MIB) ?? 1

export const textCache = new ByteCache(SCALE * 32 * MIB, MIB)

let owners = 0

/** Each user of the cache has an owner of its own, so that it never gets the entry of another store or kind. */
export function newCacheOwner(): number {
  return ++owners
}

/** Remembers the hashes of recent reads. Caching what is read once would evict what is read often. */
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
