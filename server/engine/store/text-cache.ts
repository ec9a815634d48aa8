/** A bounded cache of verified or decrypted text, which the files of a process share. */

/** It has two generations of this many characters. The older one is dropped as a whole. */
const GENERATION_SIZE = 16 * 1024 * 1024
const ENTRY_OVERHEAD = 150

class TextCache {
  #young = new Map<string, object>()
  #old = new Map<string, object>()
  #size = 0

  /** `owner` is unique to the caller, so that it never gets the entry of another file or kind. */
  get<T extends { owner: symbol }>(name: string, owner: symbol): T | undefined {
    const entry = (this.#young.get(name) ?? this.#old.get(name)) as T | undefined
    return entry?.owner === owner ? entry : undefined
  }

  add<T extends { owner: symbol }>(name: string, entry: T, characters: number): void {
    this.#young.set(name, entry)
    this.#size += name.length + characters + ENTRY_OVERHEAD
    if (this.#size < GENERATION_SIZE) return
    this.#old = this.#young
    this.#young = new Map()
    this.#size = 0
  }
}

export const textCache = new TextCache()

/** Remembers the hashes of about `size` recent reads. Caching what is read once would only load the garbage collector. */
export class RepeatedReads {
  readonly #size: number
  #seen: Int32Array | undefined

  /** `size` is a power of two. */
  constructor(size: number) {
    this.#size = size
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
