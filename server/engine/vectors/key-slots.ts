/** Numbers the keys of rows, in a fraction of the memory that a Map would need. The numbers of removed keys are reused. */
import { hashKey } from '../../data/codec/hash.ts'

const NONE = -1
const INITIAL = 256
const GROWTH = 1.25

export class KeySlots {
  /** The bytes of all keys. Those of removed keys remain until it is full. */
  #bytes = new Uint8Array(16 * INITIAL)
  #end = 0
  #usedBytes = 0
  #starts = new Uint32Array(INITIAL)
  /** A free slot has the length 0. */
  #lengths = new Uint16Array(INITIAL)
  /** The next slot in the same bucket, or in the list of free slots. */
  #next = new Int32Array(INITIAL)
  #buckets = new Int32Array(INITIAL).fill(NONE)
  #free = NONE
  #slots = 0
  #size = 0

  /** The number of keys. */
  get size(): number {
    return this.#size
  }

  /** All slots are below this number. */
  get slots(): number {
    return this.#slots
  }

  get byteLength(): number {
    const arrays = [this.#bytes, this.#starts, this.#lengths, this.#next, this.#buckets]
    return arrays.reduce((sum, array) => sum + array.byteLength, 0)
  }

  isUsed(slot: number): boolean {
    return slot < this.#slots && this.#lengths[slot] !== 0
  }

  /** Returns a view that is valid until the next change. */
  keyOf(slot: number): Uint8Array {
    return this.#bytes.subarray(this.#starts[slot]!, this.#starts[slot]! + this.#lengths[slot]!)
  }

  /** Returns a copy of the keys, one after the other. Each ends at its entry in `ends`. */
  keysOf(slots: Int32Array): { keys: Uint8Array; ends: Uint32Array } {
    const ends = new Uint32Array(slots.length)
    for (let at = 0, end = 0; at < slots.length; at++) ends[at] = end += this.#lengths[slots[at]!]!
    const keys = new Uint8Array(ends.at(-1) ?? 0)
    const bytes = this.#bytes
    for (let at = 0, to = 0; at < slots.length; at++)
      for (let from = this.#starts[slots[at]!]!; to < ends[at]!; ) keys[to++] = bytes[from++]!
    return { keys, ends }
  }

  /** Returns the key's slot, and assigns one if it has none. */
  add(key: Uint8Array): number {
    const found = this.#find(key)
    if (found !== NONE) return found
    if (this.#end + key.length > this.#bytes.length) this.#compact(key.length)
    if (this.#size >= 2 * this.#buckets.length) this.#rehash()
    const slot = this.#takeSlot()
    this.#bytes.set(key, this.#end)
    this.#starts[slot] = this.#end
    this.#lengths[slot] = key.length
    this.#end += key.length
    this.#usedBytes += key.length
    this.#size += 1
    this.#link(slot)
    return slot
  }

  remove(key: Uint8Array): void {
    const slot = this.#find(key)
    if (slot === NONE) return
    const bucket = this.#bucketOf(key)
    let before = this.#buckets[bucket]!
    if (before === slot) this.#buckets[bucket] = this.#next[slot]!
    else {
      while (this.#next[before] !== slot) before = this.#next[before]!
      this.#next[before] = this.#next[slot]!
    }
    this.#lengths[slot] = 0
    this.#next[slot] = this.#free
    this.#free = slot
    this.#usedBytes -= key.length
    this.#size -= 1
  }

  #find(key: Uint8Array): number {
    let slot = this.#buckets[this.#bucketOf(key)]!
    while (slot !== NONE && Buffer.compare(this.keyOf(slot), key) !== 0) slot = this.#next[slot]!
    return slot
  }

  #bucketOf(key: Uint8Array): number {
    return hashKey(key) % this.#buckets.length
  }

  #link(slot: number): void {
    const bucket = this.#bucketOf(this.keyOf(slot))
    this.#next[slot] = this.#buckets[bucket]!
    this.#buckets[bucket] = slot
  }

  #takeSlot(): number {
    const slot = this.#free
    if (slot !== NONE) {
      this.#free = this.#next[slot]!
      return slot
    }
    if (this.#slots === this.#next.length) {
      const length = Math.ceil(this.#slots * GROWTH)
      this.#starts = copied(this.#starts, new Uint32Array(length))
      this.#lengths = copied(this.#lengths, new Uint16Array(length))
      this.#next = copied(this.#next, new Int32Array(length))
    }
    return this.#slots++
  }

  #rehash(): void {
    this.#buckets = new Int32Array(2 * this.#buckets.length).fill(NONE)
    for (let slot = 0; slot < this.#slots; slot++) if (this.isUsed(slot)) this.#link(slot)
  }

  #compact(room: number): void {
    const bytes = new Uint8Array(Math.ceil((this.#usedBytes + room) * GROWTH))
    const old = this.#bytes
    let end = 0
    for (let slot = 0; slot < this.#slots; slot++) {
      const start = this.#starts[slot]!
      this.#starts[slot] = end
      for (let i = 0; i < this.#lengths[slot]!; i++) bytes[end++] = old[start + i]!
    }
    this.#bytes = bytes
    this.#end = end
  }
}

function copied<T extends Uint32Array | Uint16Array | Int32Array>(from: T, to: T): T {
  to.set(from)
  return to
}
