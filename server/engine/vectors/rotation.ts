/** A fixed pseudo-random rotation, after which every coordinate carries about the same share of a vector. */

/** Each round shuffles the coordinates, flips signs, and applies a Hadamard transform to groups of this size. */
const GROUP = 128
const ROUNDS = 2

export class Rotation {
  /** The number of dimensions, padded to whole groups. */
  readonly length: number
  readonly #rounds: { sources: Uint16Array; factors: Float64Array; result: Float64Array }[]

  constructor(dimensions: number) {
    const length = GROUP * Math.ceil(dimensions / GROUP)
    let state = 1
    const below = (limit: number) => (state = (state * 48_271) % 2_147_483_647) % limit
    this.length = length
    this.#rounds = Array.from({ length: ROUNDS }, () => {
      const sources = new Uint16Array(length)
      for (let i = 0; i < length; i++) {
        const other = below(i + 1)
        sources[i] = sources[other]!
        sources[other] = i
      }
      const factors = Float64Array.from({ length }, () => (2 * below(2) - 1) / Math.sqrt(GROUP))
      return { sources, factors, result: new Float64Array(length) }
    })
  }

  /** Rotates a padded vector. The next call reuses the result. */
  apply(vector: Float64Array): Float64Array {
    let current = vector
    for (const { sources, factors, result } of this.#rounds) {
      for (let i = 0; i < result.length; i++) result[i] = current[sources[i]!]! * factors[i]!
      hadamard(result)
      current = result
    }
    return current
  }
}

/** Each loop does two of the seven stages, except the first. */
function hadamard(values: Float64Array): void {
  for (let i = 0; i < values.length; i += 2) {
    const a = values[i]!
    const b = values[i + 1]!
    values[i] = a + b
    values[i + 1] = a - b
  }
  for (let gap = 2; gap < GROUP; gap *= 4) {
    for (let start = 0; start < values.length; start += 4 * gap) {
      for (let i = start; i < start + gap; i++) {
        const a = values[i]!
        const b = values[i + gap]!
        const c = values[i + 2 * gap]!
        const d = values[i + 3 * gap]!
        values[i] = a + b + (c + d)
        values[i + gap] = a - b + (c - d)
        values[i + 2 * gap] = a + b - (c + d)
        values[i + 3 * gap] = a - b - (c - d)
      }
    }
  }
}
