/** The threads and the memory that the databases of a process share. */
import { createRequire } from 'node:module'
import { availableParallelism } from 'node:os'
import pLimit from 'p-limit'
import { memoryLimit } from '../../../../base/memory-limit.ts'
import { Thread } from '../../../../base/thread.ts'
import type { Priority } from '../engine.ts'
import { type Opening, openHandle, rangeOf } from './binding.ts'
import { blobFiles } from './blob-files.ts'
import { compactionMethods } from './compaction-methods.ts'
import { newThread, RangeThreads } from './range-threads.ts'
import type { Budget } from './thread-methods.ts'
import { timedRange } from './timed-range.ts'

const MIB = 1024 * 1024

/** The cache of blocks and the write buffers each take a sixteenth of the memory, within these limits. */
function budgetOf(memory: number): Budget {
  const bytes = Math.floor(Math.max(32 * MIB, Math.min(256 * MIB, memory / 16)))
  return { cacheBytes: bytes, writeBufferBytes: bytes }
}

export class Threads {
  readonly ranges: Record<Priority, RangeThreads> = {
    writes: new RangeThreads(2),
    requests: new RangeThreads(12),
    scans: new RangeThreads(2),
    background: new RangeThreads(1),
  }
  /** This thread opens and closes all databases, and holds the first and last handle of each. */
  readonly files = newThread()
  readonly compactions = new Thread(compactionMethods, openHandle, rangeOf, timedRange, blobFiles)
  readonly inCompactionTurn = pLimit(1)
  /** The lookups that are waiting for Node's thread pool. */
  fetches = 0
  readonly #inTurn = pLimit(1)
  readonly #binding = createRequire(import.meta.url).resolve('@harperfast/rocksdb-js')
  #isConfigured = false
  #lastId = 0

  /**
   * Runs `work`, which opens or closes a database, when no other does. The request thread's own handles then never wait
   * for a lock that the binding holds while it uses the disk.
   */
  inTurn<T>(work: () => Promise<T>): Promise<T> {
    return this.#inTurn(async () => {
      if (!this.#isConfigured) await this.files.call('configure', this.#binding, budgetOf(memoryLimit()))
      this.#isConfigured = true
      return work()
    })
  }

  nextId(): number {
    return ++this.#lastId
  }

  opening(folder: string, writeBufferBytes?: number): Opening {
    const threads = Math.max(2, Math.min(8, availableParallelism()))
    return { binding: this.#binding, folder, writeBufferBytes, threads }
  }

  /** Closes the handles that the threads of ranges have of a database. */
  async release(id: number): Promise<void> {
    await Promise.all(Object.values(this.ranges).map(threads => threads.release(id)))
  }

  async close(): Promise<void> {
    await Promise.all([...Object.values(this.ranges), this.compactions, this.files].map(threads => threads.close()))
  }
}
