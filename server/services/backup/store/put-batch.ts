/**
 * Puts many objects for the price of one mark of the guard. They are acknowledged together, by a last put that is marked.
 * The store may have been exchanged in between for a copy with the latest mark, so it must then list them all (INV-B5).
 */
import { commonPrefix, ObjectMissing, type ObjectStore } from '../../../ports/objects/objects.ts'

export class PutBatch {
  readonly #objects: ObjectStore
  readonly #puts = new Map<string, Promise<void>>()

  constructor(objects: ObjectStore) {
    this.#objects = objects
  }

  /** A name must never stand for other bytes. The result need not be awaited, because `end` throws its error too. */
  put(name: string, bytes: Uint8Array): Promise<void> {
    const putting = this.#objects.putUnmarked?.(name, bytes) ?? this.#objects.put(name, bytes)
    putting.catch(() => {})
    this.#puts.set(name, putting)
    return putting
  }

  /** A record may refer to the objects once this has resolved. Errors: ObjectMissing; those of the store. */
  async end<T>(lastPut: () => Promise<T>): Promise<T> {
    await Promise.all(this.#puts.values())
    const result = await lastPut()
    const missing = new Set(this.#puts.keys())
    if (missing.size === 0) return result
    for await (const { name } of this.#objects.list([...missing].reduce(commonPrefix))) missing.delete(name)
    if (missing.size > 0) throw new ObjectMissing(`the backup store has lost the new object ${[...missing][0]}`)
    return result
  }
}
