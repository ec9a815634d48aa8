/** A seeded random number generator. */

export type Random = {
  /** Returns a number in [0, 1). */
  next(): number
  /** Returns an integer in [0, end). */
  below(end: number): number
  /** Returns an integer in [low, high]. */
  between(low: number, high: number): number
  chance(probability: number): boolean
  pick<T>(list: readonly T[]): T
  /** Picks a value in proportion to its weight. */
  weighted<T>(choices: readonly (readonly [weight: number, value: T])[]): T
  /** Generates between `min` and `max` values. */
  some<T>(min: number, max: number, make: (position: number) => T): T[]
}

/** Returns the generator of one request or writer. It depends only on the seed and the number. */
export function randomOf(seed: number, number: number): Random {
  let state = scramble(scramble(seed) ^ number)
  const next = () => {
    state = (state + 0x9e3779b9) | 0
    return (scramble(state) >>> 0) / 2 ** 32
  }
  const below = (end: number) => Math.floor(next() * end)
  const pick = <T>(list: readonly T[]) => list[below(list.length)]!
  return {
    next,
    below,
    between: (low, high) => low + below(high - low + 1),
    pick,
    chance: probability => next() < probability,
    weighted(choices) {
      let left = next() * choices.reduce((sum, [weight]) => sum + weight, 0)
      return (choices.find(([weight]) => (left -= weight) < 0) ?? choices[0]!)[1]
    },
    some: (min, max, make) => Array.from({ length: min + below(max - min + 1) }, (_, i) => make(i)),
  }
}

/** Murmur3's finalizer: every bit of the input moves half of the output's. */
function scramble(value: number): number {
  let hash = value | 0
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return hash ^ (hash >>> 16)
}
