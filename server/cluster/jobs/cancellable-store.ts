/** Cancels long sequences of store operations. */
import type { Signal } from '../../base/async/signal.ts'
import type { ObjectStore } from '../../ports/objects/objects.ts'

/** Wraps a store so that every method throws Aborted once the task is stopped. */
export function cancellableStore(objects: ObjectStore, signal: Signal): ObjectStore {
  return {
    async put(name, bytes) {
      signal.throwIfAborted()
      await objects.put(name, bytes)
    },
    async *get(name) {
      signal.throwIfAborted()
      yield* objects.get(name)
    },
    async *list(prefix) {
      for await (const entry of objects.list(prefix)) {
        signal.throwIfAborted()
        yield entry
      }
    },
    async delete(name) {
      signal.throwIfAborted()
      await objects.delete(name)
    },
  }
}
