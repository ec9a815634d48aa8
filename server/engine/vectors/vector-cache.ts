/** Holds the codes, keys and filter values of one partition's vectors, and finds the candidates of a search. */
import { hashKey } from '../../data/codec/hash.ts'
import { VectorReader, vectorRowKey } from '../../data/codec/vector-row.ts'
import type { Condition } from '../../data/expression/bound.ts'
import { getOwn, type Item } from '../../data/model/item.ts'
import { parseJson } from '../../data/model/json.ts'
import { type IndexSchema, type KeySchema, searchAttributes } from '../../data/model/schema.ts'
import { Chunks, positionOf } from './chunks.ts'
import type { Coder, PreparedQuery } from './codes.ts'
import { columnValue } from './column-value.ts'
import { dot } from './distance.ts'
import { compileFilter } from './filter.ts'
import { BLOCK, CHUNK, type Kernel } from './kernel.ts'
import { KeySlots, NONE } from './key-slots.ts'
import { Lowest } from './lowest.ts'

/** Asks for the `count` vectors with the lowest bounds, among those that match and have a bound below `limit`. */
export type CandidateRequest = {
  vector: string
  condition?: Condition
  count: number
  limit: number
  /**
   * The limit falls during the scan to a cost that this many vectors are unlikely to exceed. Vectors that equal the
   * query come first, whatever their codes say.
   */
  topK?: number
  /** Asks for a page: the scan starts at this position, and ends early instead of leaving out a candidate. */
  from?: number
  /** See `Coder.prepare`. */
  confidence?: number
}

/**
 * The bounds ascend, and `limit` is the one that the scan ended with. Each key ends at its entry in `ends`. `next` is the
 * position of the next page.
 */
export type Candidates = { bounds: Float64Array; keys: Uint8Array; ends: Uint32Array; limit: number; next?: number }

/** More vectors than a search can return. */
const MAX_EQUAL = 128

export class VectorCache {
  readonly #table: KeySchema
  readonly #index: IndexSchema
  readonly #kernel: Kernel
  readonly #names: string[]
  readonly #reader: VectorReader
  readonly #keys = new KeySlots()
  readonly #chunks: Chunks
  readonly #vector: Float64Array

  constructor(table: KeySchema, index: IndexSchema, kernel: Kernel) {
    const { dimensions, distance } = index.vector!
    this.#table = table
    this.#index = index
    this.#kernel = kernel
    this.#names = searchAttributes(index).map(({ name }) => name)
    this.#reader = new VectorReader(dimensions)
    this.#vector = new Float64Array(dimensions)
    this.#chunks = new Chunks(kernel, dimensions, distance, this.#names.length)
  }

  get size(): number {
    return this.#keys.size
  }

  get byteLength(): number {
    return this.#chunks.byteLength + this.#keys.byteLength
  }

  /** Adds or replaces a row of the index. */
  put(row: string): void {
    const item = parseJson<Item>(this.#reader.itemOf(row))
    const given = this.#reader.vectorOf(row)
    const vector = this.#widened(given)
    const key = vectorRowKey(this.#table, this.#index, item)
    this.remove(key)
    const number = this.#chunks.take(vector)
    this.#keys.add(key, number, fingerprintOf(given))
    const slot = number % CHUNK
    const { factors, columns, codes, group } = this.#chunks.chunkOf(number)
    const { floats, doubles } = this.#chunks.memory
    const { scale, offset } = group.coder.encode(this.#chunks.memory, codes, slot, vector)
    floats[factors / 4 + slot] = scale
    floats[factors / 4 + CHUNK + slot] = offset
    for (const [column, name] of this.#names.entries())
      doubles[columns / 8 + CHUNK * column + slot] = columnValue(getOwn(item, name))
  }

  remove(key: Uint8Array): void {
    const slot = this.#keys.remove(key)
    if (slot !== NONE) this.#chunks.release(slot)
  }

  candidates({ vector, condition, count, limit: given, topK, from, confidence }: CandidateRequest): Candidates {
    const decoded = this.#reader.decode(vector)
    const query = this.#widened(decoded)
    const filter = condition && compileFilter(condition, this.#names)
    const { memory } = this.#chunks
    const { floats, doubles } = memory
    const best = new Lowest(Math.min(count, this.#keys.size + 1), given)
    const uppers = topK === undefined ? undefined : new Lowest(topK, given)
    const equal = topK === undefined ? [] : this.#equalTo(decoded, filter)
    for (const slot of equal) best.add(slot, -Infinity)
    let limit = given
    let next: number | undefined
    let current: Coder | undefined
    let prepared!: PreparedQuery
    for (const chunk of this.#chunks.inOrder()) {
      if (from !== undefined && positionOf(chunk) < from) continue
      if (from !== undefined && best.size + CHUNK >= count) {
        next = positionOf(chunk)
        break
      }
      const { firstSlot, factors, columns, codes } = chunk
      const { coder } = chunk.group
      const matches = filter?.(doubles, columns / 8)
      let blocks = matches ? blocksOf(matches) : 2 ** (CHUNK / BLOCK) - 1
      if (blocks === 0) continue
      if (current !== coder) prepared = (current = coder).prepare(memory, query, confidence)
      const { constant } = prepared
      for (const { mode, start, length, weight, step, low } of prepared.passes) {
        if (blocks === 0) break
        blocks = this.#kernel.scan(mode, factors, codes + start, length, blocks, weight, step, low, limit - constant)
      }
      for (; blocks !== 0; blocks &= blocks - 1) {
        const first = BLOCK * (31 - Math.clz32(blocks & -blocks))
        for (let slot = first; slot < first + BLOCK; slot++) {
          const bound = floats[slot]! + constant
          if (bound >= limit || matches?.[slot] === 0 || !this.#keys.isUsed(firstSlot + slot)) continue
          // Nothing is known about a vector whose bound has overflowed.
          if (!equal.includes(firstSlot + slot))
            best.add(firstSlot + slot, Number.isNaN(bound) ? -Number.MAX_VALUE : bound)
          const upper = prepared.upperBound(bound, floats[factors / 4 + slot]!, floats[factors / 4 + CHUNK + slot]!)
          if (uppers && upper < uppers.limit) uppers.add(slot, upper)
          limit = Math.min(best.limit, uppers?.limit ?? given)
        }
      }
    }
    const { slots, bounds } = best.sorted(limit)
    return { bounds, ...this.#keys.keysOf(slots), limit, next }
  }

  /** Returns the first slots that match the filter and have the query's fingerprint. */
  #equalTo(query: Float32Array, filter: ReturnType<typeof compileFilter> | undefined): number[] {
    const fingerprint = fingerprintOf(query)
    const slots: number[] = []
    let slot = this.#keys.withFingerprint(fingerprint, 0)
    while (slot !== NONE && slots.length < MAX_EQUAL) {
      const { firstSlot, columns } = this.#chunks.chunkOf(slot)
      const matches = filter?.(this.#chunks.memory.doubles, columns / 8)
      for (; slot !== NONE && slot < firstSlot + CHUNK; slot = this.#keys.withFingerprint(fingerprint, slot + 1))
        if (matches?.[slot - firstSlot] !== 0) slots.push(slot)
    }
    return slots
  }

  /** Returns the vector as doubles, normalized for the cosine. The next call reuses the result. */
  #widened(floats: Float32Array): Float64Array {
    const vector = this.#vector
    vector.set(floats)
    const length = this.#index.vector!.distance === 'COSINE' ? Math.sqrt(dot(vector, vector)) : 0
    if (length > 0) for (let i = 0; i < vector.length; i++) vector[i]! /= length
    return vector
  }
}

/** Returns the set of the blocks that have a match. */
function blocksOf(matches: Uint8Array): number {
  let blocks = 0
  for (let slot = 0; slot < CHUNK; slot++) blocks |= matches[slot]! << (slot >> 4)
  return blocks
}

function fingerprintOf(floats: Float32Array): number {
  return hashKey(new Uint8Array(floats.buffer, floats.byteOffset, floats.byteLength)) | 0
}
