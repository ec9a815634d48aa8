/** The threads and the memory that the databases of a process share. */
import { availableParallelism } from 'node:os'
import pLimit from 'p-limit'
import { StandingWait } from '../../../../base/load/standing-wait.ts'
import type { Logger } from '../../../../base/logger.ts'
import { Thread } from '../../../../base/threads/thread.ts'
import { lowerPriorityOf } from '../../../../base/threads/thread-priority.ts'
import type { EngineUsage, Priority } from '../engine.ts'
import { LayerBudget } from '../layer-budget.ts'
import { type Opening, openHandle, rangeOf } from './binding.ts'
import { blobFiles } from './blob-files.ts'
import { compactionMethods } from './compaction-methods.ts'
import { deadRowMethods } from './dead-row-methods.ts'
import { FileTurns } from './file-turns.ts'
import type { Handle } from './handle.ts'
import { Incidents } from './incidents.ts'
import { loadLibrary, memoryBudget, writableDatabases } from './library.ts'
import { newThread, RangeThreads } from './range-threads.ts'
import { timedRange } from './timed-range.ts'
import { WritableLimit } from './writable-limit.ts'
import { WriteBuffers } from './write-buffers.ts'
import { WritePacing } from './write-pacing.ts'

/** Commits that wait for the disk leave the rest of Node's thread pool to reads and to the log. */
const COMMITS_AT_ONCE = 16
/** The steps of a cleanup follow each other within this time. */
const COMPACTION_THREAD_MS = 2000
/**
 * A compaction cannot be paused, so it gets a low priority. With this niceness, it gets a tenth of a core that requests
 * want too. Flushes keep the usual priority.
 */
const COMPACTION_NICENESS = 10

export class Threads {
  readonly ranges: Record<Priority, RangeThreads> = {
    writes: new RangeThreads(2),
    requests: new RangeThreads(12),
    scans: new RangeThreads(2),
    background: new RangeThreads(1),
  }
  /** This thread opens and closes all databases, and holds the first and last handle of each. */
  readonly files = newThread()
  readonly compactions = new Thread(compactionMethods, openHandle, rangeOf, timedRange, blobFiles, deadRowMethods)
  /** The lookups that are waiting for Node's thread pool. */
  fetches = 0
  /** Whether the priority of compactions is still to be lowered. Their threads start with the first writable database. */
  mustLowerPriority = false
  readonly waits = { fetches: new StandingWait(), ranges: new StandingWait() }
  readonly turns = new FileTurns()
  readonly inCommitTurn = pLimit(COMMITS_AT_ONCE)
  readonly writeBuffers = new WriteBuffers(memoryBudget())
  readonly layers = new LayerBudget(2 * memoryBudget())
  readonly writables: WritableLimit
  readonly incidents: Incidents
  readonly pacing: WritePacing
  /** The handles that the request thread has open. */
  readonly handles = new Set<Handle>()
  readonly #binding = loadLibrary()
  readonly #backgroundThreads = Math.max(2, Math.min(8, availableParallelism()))
  readonly #compactionTurns = pLimit(1)
  #compactionEnd: NodeJS.Timeout | undefined
  #lastId = 0

  /** Errors: FatalError if the library cannot be loaded. */
  constructor(logger: Logger, maxWritable = writableDatabases()) {
    this.writables = new WritableLimit(maxWritable)
    this.incidents = new Incidents(logger)
    this.pacing = new WritePacing(logger)
  }

  /** The bytes of all write buffers. Any handle can tell them. */
  get writeBufferBytes(): number {
    const [any] = this.handles
    return any?.allWriteBuffers ?? 0
  }

  add(handle: Handle): void {
    this.handles.add(handle)
    if (!handle.takesWrites) return
    this.incidents.watch(handle)
    if (this.mustLowerPriority) lowerPriorityOf('rocksdb:low', COMPACTION_NICENESS)
    this.mustLowerPriority = false
  }

  usage(): EngineUsage {
    const handles = [...this.handles]
    const writing = handles.filter(({ opening }) => opening.writeBufferBytes !== undefined).length
    return {
      memory: {
        block_cache: handles[0]?.property('block-cache-usage') ?? 0,
        write_buffers: this.writeBufferBytes,
        uncommitted: this.layers.bytes,
        file_indexes: handles.reduce((sum, handle) => sum + handle.property('estimate-table-readers-mem'), 0),
      },
      budgets: { block_cache: memoryBudget(), write_buffers: this.writeBuffers.budget, uncommitted: this.layers.limit },
      open: { reading: handles.length - writing, writing },
      rangeThreads: Object.values(this.ranges).reduce((sum, { size }) => sum + size, 0),
      stalled: handles.filter(({ isStalled }) => isStalled).length,
      ...this.incidents.counts,
    }
  }

  /** Runs `work`, which may call `compactions`, after all earlier work. That thread ends when it has been idle. */
  inCompactionTurn<T>(work: () => Promise<T>): Promise<T> {
    return this.#compactionTurns(() => {
      clearTimeout(this.#compactionEnd)
      const end = () => void this.#compactionTurns(() => this.compactions.close())
      return work().finally(() => (this.#compactionEnd = setTimeout(end, COMPACTION_THREAD_MS).unref()))
    })
  }

  nextId(): number {
    return ++this.#lastId
  }

  opening(folder: string, writeBufferBytes?: number): Opening {
    return { binding: this.#binding, folder, writeBufferBytes, threads: this.#backgroundThreads }
  }

  /** Closes the handles that the threads of ranges have of a database. */
  async release(id: number): Promise<void> {
    await Promise.all(Object.values(this.ranges).map(threads => threads.release(id)))
  }

  async close(): Promise<void> {
    this.pacing.close()
    clearTimeout(this.#compactionEnd)
    await Promise.all([...Object.values(this.ranges), this.compactions, this.files].map(threads => threads.close()))
  }
}
