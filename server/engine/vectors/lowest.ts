import { copied } from './key-slots.ts'

/** Most searches have fewer candidates than this. */
const INITIAL = 1024

/** Keeps the slots with the `count` lowest bounds, in a heap whose root is the highest of them. */
export class Lowest {
  /** Only lower bounds may be added. */
  limit: number
  readonly #count: number
  #slots: Int32Array
  #bounds: Float64Array
  #size = 0

  constructor(count: number, limit: number) {
    this.limit = limit
    this.#count = count
    this.#slots = new Int32Array(Math.min(count, INITIAL))
    this.#bounds = new Float64Array(this.#slots.length)
  }

  get size(): number {
    return this.#size
  }

  add(slot: number, bound: number): void {
    if (this.#size === this.#count) this.#sink(0, slot, bound, this.#size)
    else {
      if (this.#size === INITIAL) {
        this.#slots = copied(this.#slots, new Int32Array(this.#count))
        this.#bounds = copied(this.#bounds, new Float64Array(this.#count))
      }
      this.#slots[this.#size] = slot
      this.#bounds[this.#size] = bound
      if (++this.#size < this.#count) return
      this.#buildHeap()
    }
    this.limit = this.#bounds[0]!
  }

  /** Returns the slots whose bounds are at most `highest`, in ascending order. Nothing may be added afterwards. */
  sorted(highest: number): { slots: Int32Array; bounds: Float64Array } {
    const slots = this.#slots
    const bounds = this.#bounds
    const added = this.#size
    this.#size = 0
    for (let at = 0; at < added; at++) {
      if (bounds[at]! > highest) continue
      slots[this.#size] = slots[at]!
      bounds[this.#size++] = bounds[at]!
    }
    this.#buildHeap()
    for (let last = this.#size - 1; last > 0; last--) {
      const slot = slots[last]!
      const bound = bounds[last]!
      slots[last] = slots[0]!
      bounds[last] = bounds[0]!
      this.#sink(0, slot, bound, last)
    }
    return { slots: slots.subarray(0, this.#size), bounds: bounds.slice(0, this.#size) }
  }

  #buildHeap(): void {
    for (let at = (this.#size >> 1) - 1; at >= 0; at--) this.#sink(at, this.#slots[at]!, this.#bounds[at]!, this.#size)
  }

  /** Replaces the entry at `from`, and moves the new one down among the first `size`. */
  #sink(from: number, slot: number, bound: number, size: number): void {
    const slots = this.#slots
    const bounds = this.#bounds
    let at = from
    for (let child = 2 * at + 1; child < size; at = child, child = 2 * at + 1) {
      if (child + 1 < size) child += +(bounds[child + 1]! > bounds[child]!)
      if (bounds[child]! <= bound) break
      slots[at] = slots[child]!
      bounds[at] = bounds[child]!
    }
    slots[at] = slot
    bounds[at] = bound
  }
}
