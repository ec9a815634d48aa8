/**
 * Finds the heaviest keys in bounded memory with the Space-Saving algorithm (Metwally, Agrawal and El Abbadi). Every
 * key that weighs more than the total divided by the capacity is tracked.
 */

/** `weight` overestimates the true weight by at most `excess`. */
export type Heavy = { key: string; weight: number; excess: number }

type Count = { weight: number; excess: number }

export class HeavyHitters {
  readonly #capacity: number
  readonly #counts = new Map<string, Count>()

  constructor(capacity: number) {
    this.#capacity = capacity
  }

  /** Adds weight to a key. If the table is full, a new key replaces the lightest and inherits its weight as excess. */
  add(key: string, weight: number): void {
    const count = this.#counts.get(key)
    if (count) {
      count.weight += weight
      return
    }
    const excess = this.#counts.size < this.#capacity ? 0 : this.#dropLightest()
    this.#counts.set(key, { weight: excess + weight, excess })
  }

  /** Returns up to `limit` keys, heaviest first. */
  top(limit: number): Heavy[] {
    const all = [...this.#counts].map(([key, count]) => ({ key, ...count }))
    return all.sort((a, b) => b.weight - a.weight).slice(0, limit)
  }

  #dropLightest(): number {
    let lightest = Number.POSITIVE_INFINITY
    let doomed = ''
    for (const [key, { weight }] of this.#counts) {
      if (weight >= lightest) continue
      lightest = weight
      doomed = key
    }
    this.#counts.delete(doomed)
    return lightest
  }
}
