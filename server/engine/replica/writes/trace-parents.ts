/**
 * Remembers which traced request made each recent change, so that publishers and triggers can continue its trace. This
 * is kept only in the leader's memory.
 */

/** The number of changes to remember. */
const LAST = 4096

export class TraceParents {
  readonly #parents = new Map<bigint, string>()

  get size(): number {
    return this.#parents.size
  }

  /** `parent` is a `traceparent` header value. */
  add(sequence: bigint, parent: string): void {
    this.#parents.set(sequence, parent)
    if (this.#parents.size > LAST) this.#parents.delete(this.#parents.keys().next().value!)
  }

  of(sequence: bigint): string | undefined {
    return this.#parents.get(sequence)
  }
}
