const LIFE_MS = 1000

/**
 * Remembers the keys that were added in the last second, and returns them one per call, round robin. Times are
 * monotonic.
 */
export class RecentKeys {
  /** The time at which each key was last added. The key that is returned next comes first. */
  readonly #seenAt = new Map<string, number>()
  #sweptAt = 0

  add(key: string, now: number): void {
    this.#seenAt.set(key, now)
    if (now - this.#sweptAt < LIFE_MS) return
    this.#sweptAt = now
    for (const [other, at] of this.#seenAt) if (now - at > LIFE_MS) this.#seenAt.delete(other)
  }

  next(now: number): string | undefined {
    for (const [key, at] of this.#seenAt) {
      this.#seenAt.delete(key)
      if (now - at > LIFE_MS) continue
      this.#seenAt.set(key, at)
      return key
    }
    return undefined
  }
}
