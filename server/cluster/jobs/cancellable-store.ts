/** Cancels long sequences of store operations. */
import type { ObjectStore } from '../../ports/objects/objects.ts'
import { type Stopped, throwIfStopped } from './job-runner.ts'

/** Wraps a store so that every method throws JobSuspended once the task is stopped. */
export function cancellableStore(objects: ObjectStore, stopped: Stopped): ObjectStore {
  return {
    async put(name, bytes) {
      throwIfStopped(stopped)
      await objects.put(name, bytes)
    },
    async *get(name) {
      throwIfStopped(stopped)
      yield* objects.get(name)
    },
    async *list(prefix) {
      for await (const entry of objects.list(prefix)) {
        throwIfStopped(stopped)
        yield entry
      }
    },
    async delete(name) {
      throwIfStopped(stopped)
      await objects.delete(name)
    },
  }
}
