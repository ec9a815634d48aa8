/**
 * The two forms in which memory holds vectors, and the matching forms of a query. Vectors are normalized first if the
 * distance is the cosine, so that only squared distances and products remain.
 */
import { dot } from './distance.ts'
import { BITS, BLOCK, CHUNK, DISTANCE, firstByte, firstFloat, PRODUCT, QUERY } from './kernel.ts'
import type { Rotation } from './rotation.ts'

export type Views = { bytes: Uint8Array; floats: Float32Array; doubles: Float64Array }

/** The parameters of `Kernel.scan`. Adding `constant` to its results gives the bounds of the costs. */
export type PreparedQuery = { weight: number; step: number; low: number; constant: number }

export interface Coder {
  readonly mode: number
  /** The number of floats or bits in a code. */
  readonly length: number
  readonly chunkBytes: number
  /** Stores a vector's code in the chunk whose codes are at the address `codes`, and returns its two factors. */
  encode(memory: Views, codes: number, slot: number, vector: Float64Array): { scale: number; offset: number }
  /** Stores the query at the address that the kernel reads. */
  prepare(memory: Views, query: Float64Array): PreparedQuery
}

/** The relative error that is allowed for a sum of 32-bit floats. */
const ROUNDING = 1e-5

/** Keeps whole vectors, so that the bounds differ from the costs only by rounding. */
export class FloatCoder implements Coder {
  readonly mode: number
  readonly length: number
  readonly chunkBytes: number

  constructor(dimensions: number, isEuclidean: boolean) {
    this.mode = isEuclidean ? DISTANCE : PRODUCT
    this.length = dimensions
    this.chunkBytes = 4 * CHUNK * dimensions
  }

  encode({ floats }: Views, codes: number, slot: number, vector: Float64Array) {
    const first = codes / 4 + firstFloat(slot, this.length)
    for (let i = 0; i < this.length; i++) floats[first + 4 * i] = vector[i]!
    return { scale: 1, offset: Math.sqrt(dot(vector, vector)) }
  }

  prepare({ floats }: Views, query: Float64Array): PreparedQuery {
    floats.set(query, QUERY / 4)
    if (this.mode === DISTANCE) return { weight: 0, step: 1 - ROUNDING, low: 0, constant: 0 }
    return { weight: -ROUNDING * Math.sqrt(dot(query, query)), step: 1, low: 0, constant: 0 }
  }
}

/** The standard deviation of an estimated product, relative to the vector's scale times the query's length. */
const DEVIATION = Math.sqrt(1 - 2 / Math.PI)
/** A bound lies this many deviations below the estimate. More of them raise both the recall and the rows to read. */
const CONFIDENCE = 2.3
/** The kernel adds four table entries in one byte. */
const MAX_ENTRY = 63

/**
 * Keeps the signs of a vector's rotated difference from a centre. They give an unbiased estimate of its product with a
 * query, whose error is known. This is RaBitQ (Jianyang Gao and Cheng Long, SIGMOD 2024).
 */
export class BitCoder implements Coder {
  readonly mode = BITS
  readonly length: number
  readonly chunkBytes: number
  readonly #rotation: Rotation
  readonly #centre: Float64Array
  readonly #isEuclidean: boolean
  /** Its padding stays zero. */
  readonly #difference: Float64Array

  constructor(rotation: Rotation, centre: Float64Array, isEuclidean: boolean) {
    this.length = rotation.length
    this.chunkBytes = (CHUNK * this.length) / 8
    this.#rotation = rotation
    this.#centre = centre
    this.#isEuclidean = isEuclidean
    this.#difference = new Float64Array(this.length)
  }

  encode({ bytes }: Views, codes: number, slot: number, vector: Float64Array) {
    const difference = this.#minusCentre(vector, 1)
    const rotated = this.#rotation.apply(difference)
    const first = codes + firstByte(slot, this.length)
    let absolute = 0
    for (let i = 0; i < this.length / 8; i++) {
      let byte = 0
      for (let bit = 0; bit < 8; bit++) {
        const value = rotated[8 * i + bit]!
        byte |= Number(value > 0) << bit
        absolute += Math.abs(value)
      }
      bytes[first + BLOCK * i] = byte
    }
    const square = dot(difference, difference)
    const offset = this.#isEuclidean ? square : dot(this.#centre, difference)
    return { scale: absolute === 0 ? 0 : square / absolute, offset }
  }

  /** Only the part of the query that the centre does not explain is estimated, which makes the error smaller. */
  prepare(memory: Views, query: Float64Array): PreparedQuery {
    const centre = this.#centre
    const along = dot(centre, query)
    const share = this.#isEuclidean ? 1 : along / (dot(centre, centre) || 1)
    const rest = this.#minusCentre(query, share)
    const square = dot(rest, rest)
    const { step, least } = writeTables(memory, this.#rotation.apply(rest))
    const low = least - CONFIDENCE * DEVIATION * Math.sqrt(square)
    if (this.#isEuclidean) return { weight: 1, step: 2 * step, low: 2 * low, constant: square }
    return { weight: -share, step, low, constant: -along }
  }

  #minusCentre(vector: Float64Array, share: number): Float64Array {
    const [difference, centre] = [this.#difference, this.#centre]
    for (let i = 0; i < vector.length; i++) difference[i] = vector[i]! - share * centre[i]!
    return difference
  }
}

/**
 * Writes a table for every four coordinates, with an entry for each pattern of signs. The negated product of a code and
 * the query is then `least` plus `step` times the sum of the code's entries.
 */
function writeTables({ bytes }: Views, query: Float64Array): { step: number; least: number } {
  let [least, widest] = [0, 0]
  for (let i = 0; i < query.length; i += 4) {
    const width = Math.abs(query[i]!) + Math.abs(query[i + 1]!) + Math.abs(query[i + 2]!) + Math.abs(query[i + 3]!)
    least -= width
    widest = Math.max(widest, width)
  }
  const step = (2 * widest) / MAX_ENTRY
  const factor = widest === 0 ? 0 : 2 / step
  const entries = new Float64Array(16)
  for (let i = 0; i < query.length; i += 4) {
    entries[0] = 0
    for (let bit = 0; bit < 4; bit++) entries[0] += Math.max(0, query[i + bit]!)
    for (let bit = 0; bit < 4; bit++)
      for (let lower = 0; lower < 1 << bit; lower++) entries[lower + (1 << bit)] = entries[lower]! - query[i + bit]!
    for (let signs = 0; signs < 16; signs++) bytes[QUERY + 4 * i + signs] = entries[signs]! * factor + 0.5
  }
  return { step, least }
}
