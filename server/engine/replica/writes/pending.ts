/** Holds the rows of writes that are evaluated but not applied. Later evaluations see these instead of the store's. */

import { TransientMap } from '../../../base/collections/transient-map.ts'
import type { Image, Stamp } from '../../store/rows.ts'

export type PendingRow = { image: Image | undefined; batch: number; stamp?: Stamp }

export class PendingRows {
  readonly #rows = new TransientMap<string, PendingRow>()
  readonly #namesByBatch = new Map<number, string[]>()
  #lastKey: Buffer | undefined
  #lastName = ''

  get(key: Buffer): PendingRow | undefined {
    return this.#rows.get(this.#nameOf(key))
  }

  set(key: Buffer, image: Image | undefined, batch: number, stamp?: Stamp): void {
    const name = this.#nameOf(key)
    this.#rows.set(name, { image, batch, stamp })
    const names = this.#namesByBatch.get(batch)
    if (names) names.push(name)
    else this.#namesByBatch.set(batch, [name])
  }

  /** Forgets the rows of an applied batch, except those that a later batch has changed again. */
  release(batch: number): void {
    for (const name of this.#namesByBatch.get(batch) ?? [])
      if (this.#rows.get(name)?.batch === batch) this.#rows.delete(name)
    this.#namesByBatch.delete(batch)
    // In an idle partition, the key would keep a whole pool of buffers alive.
    this.#lastKey = undefined
  }

  /** A write calls `get` and then `set` with the same immutable key, which is converted and hashed only once. */
  #nameOf(key: Buffer): string {
    if (key !== this.#lastKey) {
      this.#lastKey = key
      this.#lastName = key.toString('latin1')
    }
    return this.#lastName
  }
}
