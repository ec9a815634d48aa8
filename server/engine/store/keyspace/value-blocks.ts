/**
 * Holds the values of one layer. A small buffer is usually a view of a pool that the whole process shares, and would keep
 * all of it alive. Its copy here keeps only a block of the same layer, so the layer's memory is known.
 */

const FIRST_BYTES = 1024
const LARGEST_BYTES = 64 * 1024
const NONE = Buffer.alloc(0)

export class ValueBlocks {
  /** The memory of all values that were kept. */
  bytes = 0
  #block = NONE
  #used = 0

  keep(value: Buffer): Buffer {
    const { length } = value
    if (length > LARGEST_BYTES / 8) {
      this.bytes += length
      return length === value.buffer.byteLength ? value : Buffer.from(new Uint8Array(value).buffer)
    }
    if (this.#used + length > this.#block.length) {
      this.#block = Buffer.allocUnsafeSlow(Math.max(length, FIRST_BYTES, Math.min(LARGEST_BYTES, this.bytes)))
      this.bytes += this.#block.length
      this.#used = 0
    }
    this.#block.set(value, this.#used)
    return this.#block.subarray(this.#used, (this.#used += length))
  }
}
