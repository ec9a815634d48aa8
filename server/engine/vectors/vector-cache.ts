/** Holds the codes, keys and filter values of one partition's vectors, and finds the candidates of a search. */
import { VectorReader, vectorRowKey } from '../../data/codec/vector-row.ts'
import type { Condition } from '../../data/expression/bound.ts'
import { getOwn, type Item } from '../../data/model/item.ts'
import { parseJson } from '../../data/model/json.ts'
import { type IndexSchema, type KeySchema, searchAttributes } from '../../data/model/schema.ts'
import { BitCoder, type Coder, FloatCoder, type PreparedQuery, type Views } from './codes.ts'
import { dot } from './distance.ts'
import { columnValue, compileFilter } from './filter.ts'
import { BLOCK, CHUNK, type Kernel, QUERY } from './kernel.ts'
import { KeySlots } from './key-slots.ts'
import { Lowest } from './lowest.ts'
import { Rotation } from './rotation.ts'

/**
 * Asks for the `count` vectors with the lowest bounds, among those that match and have a bound below `limit`. With
 * `topK`, the limit falls during the scan to a cost that this many vectors are unlikely to exceed.
 */
export type CandidateRequest = { vector: string; condition?: Condition; count: number; limit: number; topK?: number }

/** The bounds ascend, and `limit` is the one that the scan ended with. Each key ends at its entry in `ends`. */
export type Candidates = { bounds: Float64Array; keys: Uint8Array; ends: Uint32Array; limit: number }

/** Shorter vectors have too few bits to tell neighbours apart, and are kept as floats. */
const MIN_BIT_DIMENSIONS = 128
/** Vectors that are this many times longer than usual are left out of the centre. */
const OUTLIER = 16
/** The memory grows by this share at a time. */
const GROWTH = 1 / 16

/** A chunk consists of scales, offsets, filter columns and codes. These are their addresses. */
type Chunk = { factors: number; columns: number; codes: number; coder: Coder }

export class VectorCache {
  readonly #table: KeySchema
  readonly #index: IndexSchema
  readonly #kernel: Kernel
  readonly #names: string[]
  readonly #reader: VectorReader
  readonly #rotation: Rotation
  readonly #keys = new KeySlots()
  readonly #chunks: Chunk[] = []
  readonly #vector: Float64Array
  /** The sum of the vectors so far, from which the next centre is computed. */
  readonly #sum: Float64Array
  #summed = 0
  /** The first vectors are summed only when their usual length is known. */
  #firstVectors: Float64Array[] = []
  #maxSquare: number | undefined
  #memory: Views
  #end: number

  constructor(table: KeySchema, index: IndexSchema, kernel: Kernel) {
    const { dimensions } = index.vector!
    this.#table = table
    this.#index = index
    this.#kernel = kernel
    this.#names = searchAttributes(index).map(({ name }) => name)
    this.#reader = new VectorReader(dimensions)
    this.#rotation = new Rotation(dimensions)
    this.#vector = new Float64Array(dimensions)
    this.#sum = new Float64Array(dimensions)
    this.#memory = viewsOf(kernel.buffer)
    this.#end = QUERY + 4 * this.#rotation.length
  }

  get size(): number {
    return this.#keys.size
  }

  get byteLength(): number {
    const waiting = this.#firstVectors.length * this.#vector.byteLength
    return this.#kernel.buffer.byteLength + this.#keys.byteLength + waiting
  }

  /** Adds or replaces a row of the index. */
  put(row: string): void {
    const item = parseJson<Item>(this.#reader.itemOf(row))
    const vector = this.#widened(this.#reader.vectorOf(row))
    const number = this.#keys.add(vectorRowKey(this.#table, this.#index, item))
    const slot = number % CHUNK
    const { factors, columns, codes, coder } = this.#chunks[(number - slot) / CHUNK] ?? this.#addChunk()
    const { floats, doubles } = this.#memory
    const { scale, offset } = coder.encode(this.#memory, codes, slot, vector)
    floats[factors / 4 + slot] = scale
    floats[factors / 4 + CHUNK + slot] = offset
    for (const [column, name] of this.#names.entries())
      doubles[columns / 8 + CHUNK * column + slot] = columnValue(getOwn(item, name))
    if (vector.length >= MIN_BIT_DIMENSIONS) this.#addToSum(vector)
  }

  remove(key: Uint8Array): void {
    this.#keys.remove(key)
  }

  candidates({ vector, condition, count, limit: given, topK }: CandidateRequest): Candidates {
    const query = this.#widened(this.#reader.decode(vector))
    const filter = condition && compileFilter(condition, this.#names)
    const { floats, doubles } = this.#memory
    const best = new Lowest(Math.min(count, this.#keys.size + 1), given)
    const uppers = topK === undefined ? undefined : new Lowest(topK, given)
    let limit = given
    let current: Coder | undefined
    let prepared!: PreparedQuery
    for (let number = 0; number < this.#chunks.length; number++) {
      const { factors, columns, codes, coder } = this.#chunks[number]!
      const matches = filter?.(doubles, columns / 8)
      let blocks = matches ? blocksOf(matches) : 2 ** (CHUNK / BLOCK) - 1
      if (blocks === 0) continue
      if (current !== coder) prepared = (current = coder).prepare(this.#memory, query)
      const { constant } = prepared
      for (const { mode, start, length, weight, step, low } of prepared.passes) {
        if (blocks === 0) break
        blocks = this.#kernel.scan(mode, factors, codes + start, length, blocks, weight, step, low, limit - constant)
      }
      for (; blocks !== 0; blocks &= blocks - 1) {
        const first = BLOCK * (31 - Math.clz32(blocks & -blocks))
        for (let slot = first; slot < first + BLOCK; slot++) {
          const bound = floats[slot]! + constant
          if (bound >= limit || matches?.[slot] === 0 || !this.#keys.isUsed(CHUNK * number + slot)) continue
          // Nothing is known about a vector whose bound has overflowed.
          best.add(CHUNK * number + slot, Number.isNaN(bound) ? -Number.MAX_VALUE : bound)
          const upper = prepared.upperBound(bound, floats[factors / 4 + slot]!, floats[factors / 4 + CHUNK + slot]!)
          if (uppers && upper < uppers.limit) uppers.add(slot, upper)
          limit = Math.min(best.limit, uppers?.limit ?? given)
        }
      }
    }
    const { slots, bounds } = best.sorted(limit)
    return { bounds, ...this.#keys.keysOf(slots), limit }
  }

  /** Returns the vector as doubles, normalized for the cosine. The next call reuses the result. */
  #widened(floats: Float32Array): Float64Array {
    const vector = this.#vector
    vector.set(floats)
    const length = this.#index.vector!.distance === 'COSINE' ? Math.sqrt(dot(vector, vector)) : 0
    if (length > 0) for (let i = 0; i < vector.length; i++) vector[i]! /= length
    return vector
  }

  #addToSum(vector: Float64Array): void {
    if (this.#maxSquare !== undefined) {
      if (dot(vector, vector) > this.#maxSquare) return
      for (let i = 0; i < vector.length; i++) this.#sum[i]! += vector[i]!
      this.#summed += 1
    } else if (this.#firstVectors.push(vector.slice()) === CHUNK) {
      const squares = Float64Array.from(this.#firstVectors, first => dot(first, first)).sort()
      this.#maxSquare = OUTLIER ** 2 * squares[CHUNK / 2]! || Infinity
      for (const first of this.#firstVectors.splice(0)) this.#addToSum(first)
    }
  }

  #addChunk(): Chunk {
    const coder = this.#nextCoder()
    const factors = this.#end
    const columns = factors + 8 * CHUNK
    const codes = columns + 8 * CHUNK * this.#names.length
    this.#end = codes + coder.chunkBytes
    if (this.#end > this.#kernel.buffer.byteLength) {
      this.#kernel.grow(8 * Math.ceil((this.#end + factors * GROWTH) / 8))
      this.#memory = viewsOf(this.#kernel.buffer)
    }
    const chunk = { factors, columns, codes, coder }
    this.#chunks.push(chunk)
    return chunk
  }

  /**
   * The first chunk has floats, because no centre is known yet. The centre is renewed when the number of chunks is a
   * power of four. Earlier chunks keep theirs, so no vector is ever encoded again.
   */
  #nextCoder(): Coder {
    const { dimensions, distance } = this.#index.vector!
    const count = this.#chunks.length
    if (count === 0) return new FloatCoder(dimensions, distance === 'EUCLIDEAN')
    if (dimensions < MIN_BIT_DIMENSIONS || Math.log2(count) % 2 !== 0) return this.#chunks.at(-1)!.coder
    const centre = this.#sum.map(sum => sum / this.#summed)
    return new BitCoder(this.#rotation, centre, distance === 'EUCLIDEAN')
  }
}

/** Returns the set of the blocks that have a match. */
function blocksOf(matches: Uint8Array): number {
  let blocks = 0
  for (let slot = 0; slot < CHUNK; slot++) blocks |= matches[slot]! << (slot >> 4)
  return blocks
}

function viewsOf(buffer: ArrayBuffer): Views {
  return { bytes: new Uint8Array(buffer), floats: new Float32Array(buffer), doubles: new Float64Array(buffer) }
}
