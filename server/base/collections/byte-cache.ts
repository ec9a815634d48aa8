/**
 * A cache of bytes that has no object per entry, so its size does not affect the garbage collector. The entries lie one
 * after the other in a ring of segments, where the newest overwrite the oldest.
 *
 *     owner (4 bytes), length of the name (4), length of the value (4), name, value
 *
 * A table of buckets leads from the hash of an owner and a name to the entry's position. Positions only grow, so one that
 * is more than a ring behind is known to be overwritten. A bucket has each hash at most once, and an entry is compared
 * with the owner and the name before it is returned. So `get` returns the value that was added last, or nothing.
 */

const HEADER_BYTES = 12
const BUCKET_SLOTS = 4
/** The table has one slot for this many bytes of the ring. */
const BYTES_PER_SLOT = 256
/** A slot has a hash and a position. */
const SLOT_BYTES = 12

/** Each character of a name stands for one byte. Owners are unsigned 32-bit numbers. */
export class ByteCache {
  readonly #segmentBytes: number
  readonly #segmentCount: number
  readonly #segments: Buffer[] = []
  #hashes = new Int32Array(0)
  #positions = new Float64Array(0)
  /** The position of the next entry. It begins in the second round, so that the position 0 means an empty slot. */
  #end: number

  /** Both sizes are powers of two. Memory is taken as the cache fills. An entry must fit into a segment. */
  constructor(bytes: number, segmentBytes: number) {
    this.#segmentBytes = segmentBytes
    this.#segmentCount = bytes / segmentBytes
    this.#end = bytes + segmentBytes
  }

  /** The memory that the cache has taken. It never shrinks. */
  get bytes(): number {
    return this.#segments.reduce(
      (sum, { length }) => sum + length,
      this.#hashes.byteLength + this.#positions.byteLength,
    )
  }

  /** The memory of the full cache, including its hash table. */
  get budget(): number {
    return this.#segmentCount * this.#segmentBytes * (1 + SLOT_BYTES / BYTES_PER_SLOT)
  }

  /** Returns a view of the value, which may be changed in place. The next `add` may overwrite it. */
  get(owner: number, name: string): Buffer | undefined {
    const slot = this.#slotOf(hashOf(owner, name))
    if (slot < 0) return undefined
    const position = this.#positions[slot]!
    if (position < this.#end - this.#segmentCount * this.#segmentBytes) return undefined
    const segment = this.#segmentAt(position)
    const at = position % this.#segmentBytes
    if (segment.readUInt32LE(at) !== owner || segment.readUInt32LE(at + 4) !== name.length) return undefined
    const nameAt = at + HEADER_BYTES
    for (let i = 0; i < name.length; i++) if (segment[nameAt + i] !== name.charCodeAt(i)) return undefined
    const valueAt = nameAt + name.length
    return segment.subarray(valueAt, valueAt + segment.readUInt32LE(at + 8))
  }

  /** Replaces an entry, and returns the place for its value. If it is too large, the old one is only deleted. */
  add(owner: number, name: string, length: number): Buffer | undefined {
    const size = HEADER_BYTES + name.length + length
    if (size > this.#segmentBytes) return void this.delete(owner, name)
    const room = this.#segmentBytes - (this.#end % this.#segmentBytes)
    const position = size > room ? this.#end + room : this.#end
    this.#end = position + size
    this.#index(hashOf(owner, name), position)
    const segment = this.#segmentAt(position)
    let at = segment.writeUInt32LE(owner, position % this.#segmentBytes)
    at = segment.writeUInt32LE(length, segment.writeUInt32LE(name.length, at))
    at += segment.write(name, at, 'latin1')
    return segment.subarray(at, at + length)
  }

  delete(owner: number, name: string): void {
    const slot = this.#slotOf(hashOf(owner, name))
    if (slot >= 0) this.#positions[slot] = 0
  }

  #segmentAt(position: number): Buffer {
    const number = Math.floor(position / this.#segmentBytes) % this.#segmentCount
    return (this.#segments[number] ??= Buffer.allocUnsafeSlow(this.#segmentBytes))
  }

  /** Returns -1 if the hash has no slot. */
  #slotOf(hash: number): number {
    if (this.#hashes.length === 0) return -1
    const first = hash & (this.#hashes.length - BUCKET_SLOTS)
    for (let slot = first; slot < first + BUCKET_SLOTS; slot++) if (this.#hashes[slot] === hash) return slot
    return -1
  }

  /** A new hash takes the slot of the oldest entry in its bucket. */
  #index(hash: number, position: number): void {
    if (this.#hashes.length === 0) {
      const slots = (this.#segmentCount * this.#segmentBytes) / BYTES_PER_SLOT
      this.#hashes = new Int32Array(slots)
      this.#positions = new Float64Array(slots)
    }
    let slot = this.#slotOf(hash)
    if (slot < 0) {
      const first = (slot = hash & (this.#hashes.length - BUCKET_SLOTS))
      for (let other = first + 1; other < first + BUCKET_SLOTS; other++)
        if (this.#positions[other]! < this.#positions[slot]!) slot = other
    }
    this.#hashes[slot] = hash
    this.#positions[slot] = position
  }
}

/** This is FNV-1a. Names that are made to collide only displace each other. */
export function hashOf(owner: number, name: string): number {
  let hash = Math.imul(owner, 0x9e3779b1) ^ 0x811c9dc5
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193)
  return hash ^ (hash >>> 15)
}
