/** Knows the lowest and the highest key of a partition's items. They are read again only after one of them is deleted. */
import { ownCopy } from '../../base/collections/own-copy.ts'
import type { Later } from './engines/engine.ts'
import type { StoreParts } from './store-parts.ts'

export type Ends = { first: Buffer; last: Buffer }

export class ItemEnds {
  readonly #parts: StoreParts
  #ends: Ends | undefined
  #isCurrent = false
  #loading: Promise<void> | undefined

  constructor(parts: StoreParts) {
    this.#parts = parts
  }

  /** Returns undefined if there are no items. While the ends are being loaded, it returns the earlier ones. */
  get(): Ends | undefined {
    // Whoever needs the same rows reports the error.
    if (!this.#isCurrent) this.load().catch(() => {})
    return this.#ends
  }

  /** If the rows are in memory, the ends are current before this returns. Errors: those of `Loader`. */
  async load(): Promise<void> {
    if (this.#isCurrent || this.#loading) return this.#loading
    const reading = this.#withEnd(false, first =>
      this.#withEnd(true, last => {
        const [low, high] = [first(), last()]
        this.#ends = low && high && { first: ownCopy(low), last: ownCopy(high) }
        this.#isCurrent = true
      }),
    )
    if (reading instanceof Promise) this.#loading = reading.then(() => {}).finally(() => (this.#loading = undefined))
    return this.#loading
  }

  #withEnd(reverse: boolean, use: (key: () => Buffer | undefined) => unknown): Later<unknown> {
    const table = this.#parts.tables.items()
    return this.#parts.loader.span(table.extentOf({ reverse }, 1, 1), 'background', rows =>
      use(() => {
        const [item] = table.items(rows())
        return item && table.itemKey(item.at)
      }),
    )
  }

  added(key: Uint8Array): void {
    if (!this.#isCurrent) return
    const ends = this.#ends
    if (!ends) this.#ends = { first: ownCopy(key), last: ownCopy(key) }
    else if (ends.first.compare(key) > 0) this.#ends = { ...ends, first: ownCopy(key) }
    else if (ends.last.compare(key) < 0) this.#ends = { ...ends, last: ownCopy(key) }
  }

  deleted(key: Uint8Array): void {
    if (this.#ends?.first.equals(key) || this.#ends?.last.equals(key)) this.#isCurrent = false
  }

  /** Call this after changes were undone. */
  forget(): void {
    this.#isCurrent = false
  }
}
