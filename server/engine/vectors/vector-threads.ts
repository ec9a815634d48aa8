/** What the vector partitions of a process share: threads, a memory budget, and turns on the request thread. */
import { availableParallelism } from 'node:os'
import type { Clock } from '../../base/clock.ts'
import { memoryLimit } from '../../base/load/memory-limit.ts'
import { RunningThread } from '../../base/threads/running-thread.ts'
import type { CacheMethods } from './cache-methods.ts'

/** Calls run in the order in which they are made. After a thread has failed, its calls fail too. */
export type VectorThread = Pick<RunningThread<CacheMethods>, 'call'> & { close(): Promise<unknown> }

/** The share of one partition. `bytes` and `vectors` are 0 while it is not in memory. */
export type VectorUsage = { bytes: number; vectors: number; state: 'loading' | 'ready' | 'unavailable' }

export type VectorSettings = {
  /** The memory for vector indexes in each process that holds partitions, in MB. */
  vectorMemoryMb?: number
}

const MAX_THREADS = 8
/** A search works on the request thread for this long before other requests get their turn. */
const TURN_MS = 0.5
/** By default, vectors may take this share of the memory that the process can use. */
const MEMORY_SHARE = 1 / 4

export class VectorThreads {
  /** All open partitions of vector indexes. */
  readonly partitions = new Set<VectorUsage>()
  /** The bytes that they use together. */
  bytes = 0
  /** The searches that have begun and not ended. */
  searches = 0
  /** The rows that searches have read so far. */
  rowsRead = 0
  /** The searches that have ended at their limit, with candidates left. */
  searchesCutShort = 0
  readonly #clock: Clock
  readonly #start: (onFailure: () => void) => VectorThread
  /** The number of caches on each thread. */
  readonly #threads = new Map<VectorThread, number>()
  readonly #waiting: (() => void)[] = []
  #limit: number | undefined
  #lastId = 0
  #turnEnd = 0

  /** The simulation replaces `start`. */
  constructor(clock: Clock, { vectorMemoryMb }: VectorSettings = {}, start = startWorker) {
    this.#clock = clock
    this.#start = start
    this.#limit = vectorMemoryMb && vectorMemoryMb * 1_000_000
  }

  get limit(): number {
    return (this.#limit ??= Math.floor(MEMORY_SHARE * memoryLimit()))
  }

  /** Chooses the thread for a new cache. Threads start when they are needed, and leave one core to the requests. */
  assign(): { thread: VectorThread; id: number } {
    const threads = this.#threads
    const most = Math.max(1, Math.min(MAX_THREADS, availableParallelism() - 1))
    if (threads.size < most) {
      const started: VectorThread = this.#start(() => threads.delete(started))
      threads.set(started, 0)
    }
    const [thread, caches] = [...threads].reduce((best, other) => (other[1] < best[1] ? other : best))
    threads.set(thread, caches + 1)
    return { thread, id: ++this.#lastId }
  }

  /** Deletes a cache. A thread without caches ends, which returns its memory at once. */
  release(thread: VectorThread, id: number): void {
    const caches = this.#threads.get(thread)
    if (caches === undefined) return
    if (caches > 1) {
      this.#threads.set(thread, caches - 1)
      // A thread that has ended has freed its caches too.
      thread.call('close', id).catch(() => {})
    } else {
      this.#threads.delete(thread)
      void thread.close()
    }
  }

  /** Resolves for one caller in each turn of the event loop, so that many searches delay a request no more than one. */
  turn(): Promise<void> {
    return new Promise(resolve => {
      if (this.#waiting.push(resolve) === 1) this.#clock.soon(() => this.#nextTurn())
    })
  }

  /** Whether the caller should wait for its next turn. Time counts, not rows, because a row may come from the disk. */
  get isTurnOver(): boolean {
    return this.#clock.monotonic() >= this.#turnEnd
  }

  #nextTurn(): void {
    this.#turnEnd = this.#clock.monotonic() + TURN_MS
    this.#waiting.shift()!()
    if (this.#waiting.length > 0) this.#clock.soon(() => this.#nextTurn())
  }
}

function startWorker(onFailure: () => void): VectorThread {
  const thread = new RunningThread<CacheMethods>(new URL('./thread-main.ts', import.meta.url), { onEnd: onFailure })
  return { call: (name, ...parameters) => thread.call(name, ...parameters), close: () => thread.terminate() }
}
