/** Splits the work on a large request over several turns of the event loop, so that small requests are not delayed. */
import type { Database } from '../../../cluster/state/database.ts'

/** A turn ends after this many bytes of items. Counting bytes instead of time keeps the simulation deterministic. */
const SLICE_BYTES = 256 * 1024

export class Slices {
  readonly #clock: Pick<Database, 'soon'>
  #bytes = 0

  constructor(clock: Pick<Database, 'soon'>) {
    this.#clock = clock
  }

  /** Maps the elements in order and yields whenever a slice is full. `bytesOf` weighs a finished step. */
  async map<T, R>(
    elements: T[],
    step: (element: T, i: number) => R,
    bytesOf: (result: R, i: number) => number,
  ): Promise<R[]> {
    const results: R[] = []
    for (let i = 0; i < elements.length; i++) {
      if (this.#bytes >= SLICE_BYTES) {
        await new Promise<void>(resolve => this.#clock.soon(resolve))
        this.#bytes = 0
      }
      const result = step(elements[i]!, i)
      results.push(result)
      this.#bytes += bytesOf(result, i)
    }
    return results
  }

  /** Works like `map`, with one step for all elements that make up a slice. */
  async inGroups<T, R>(elements: T[], bytesOf: (element: T) => number, step: (group: T[]) => R[]): Promise<R[]> {
    const groups = [{ members: [] as T[], bytes: 0 }]
    for (const element of elements) {
      if (groups.at(-1)!.bytes >= SLICE_BYTES) groups.push({ members: [], bytes: 0 })
      groups.at(-1)!.members.push(element)
      groups.at(-1)!.bytes += bytesOf(element)
    }
    return (
      await this.map(
        groups,
        ({ members }) => step(members),
        (_, i) => groups[i]!.bytes,
      )
    ).flat()
  }
}
