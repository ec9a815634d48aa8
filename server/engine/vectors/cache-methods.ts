/** The functions of a thread that holds the vectors of some partitions. */
import type { IndexSchema, KeySchema } from '../../data/model/schema.ts'
import type { Kernel } from './kernel.ts'
import { type CandidateRequest, VectorCache } from './vector-cache.ts'

export type CacheMethods = ReturnType<typeof cacheMethods>

export function cacheMethods(newKernel: () => Kernel) {
  const caches = new Map<number, VectorCache>()
  return {
    open(id: number, table: KeySchema, index: IndexSchema): void {
      caches.set(id, new VectorCache(table, index, newKernel()))
    },
    /** `removed` are keys as Latin-1 text. Returns the new size of the cache. */
    change(id: number, rows: string[], removed: string[]): { vectors: number; bytes: number } {
      const cache = caches.get(id)!
      for (const key of removed) cache.remove(Buffer.from(key, 'latin1'))
      for (const row of rows) cache.put(row)
      return { vectors: cache.size, bytes: cache.byteLength }
    },
    candidates: (id: number, request: CandidateRequest) => caches.get(id)!.candidates(request),
    close: (id: number): void => void caches.delete(id),
  }
}
