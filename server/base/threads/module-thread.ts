/** A worker thread that runs one of the server's own modules. It starts with the first call, and ends when it is idle. */

import { availableParallelism } from 'node:os'
import { parentPort, workerData } from 'node:worker_threads'
import { memoryLimit } from '../load/memory-limit.ts'
import { ASK_MS, type JobBudget } from '../scheduler/job-budget.ts'
import { threadPace, WHOLE_CORE } from '../scheduler/thread-pace.ts'
import { Channel, type ChannelOptions, type Functions } from './channel.ts'
import { transferListOf } from './handed-over.ts'
import { RunningThread } from './running-thread.ts'
import { lowerThreadPriority } from './thread-priority.ts'

/** Starting a thread takes a few tenths of a second, and keeping it takes about 40 MB. */
const IDLE_MS = 10_000
/** A thread's buffers are freed only by its own collector, which a small young generation makes run often. */
const LIMITS = { maxYoungGenerationSizeMb: 12 }
/** With this niceness, a request thread gets about three times as much CPU as a job's thread when cores are short. */
const NICENESS = 5

/** An API server runs four parts of jobs at once. */
const MAX_THREADS = 4
/** Each thread has a heap and buffers of its own, and most of the memory belongs to requests and caches. */
const MEMORY_PER_THREAD = 1024 ** 3

/** Returns the number of threads that a process may use for jobs. One core stays free for requests and the disk. */
export function jobThreadCount(cores = availableParallelism(), memory = memoryLimit()): number {
  return Math.max(1, Math.min(MAX_THREADS, cores - 1, Math.floor(memory / MEMORY_PER_THREAD)))
}

type Options<Local> = ChannelOptions & {
  /** The functions that the thread may call. */
  offered?: Local
  /** The thread rests as much as is needed to keep its CPU time within this budget. */
  budget?: JobBudget
  /** A call that has lasted this long is close to its caller's deadline, so the thread no longer rests. */
  patienceMs?: number
  /** Whether the thread holds something that it must not lose, although no call is running. */
  isInUse?(): boolean
  /** Is called when the thread has failed. The next call starts another one. */
  onFailure?(): void
}

export class ModuleThread<Remote extends Functions, Local extends Functions = Functions> {
  readonly #module: URL
  readonly #options: Options<Local>
  readonly #budget = new Int32Array(new SharedArrayBuffer(4)).fill(WHOLE_CORE)
  /** The calls that have not returned, oldest first. */
  readonly #calls = new Set<{ since: number }>()
  #pacing: NodeJS.Timeout | undefined
  #running: { thread: RunningThread<Remote, Local>; idle: NodeJS.Timeout } | undefined

  /** The module must call `serveParent`. */
  constructor(module: URL, options: Options<Local> = {}) {
    this.#module = module
    this.#options = options
  }

  /** The number of calls that have not returned yet. They run concurrently. */
  get backlog(): number {
    return this.#running?.thread.backlog ?? 0
  }

  call<N extends keyof Remote & string>(name: N, ...args: Parameters<Remote[N]>) {
    const { thread, idle } = (this.#running ??= this.#start())
    const call = { since: performance.now() }
    this.#calls.add(call)
    if (!this.#pacing) this.#pace()
    return thread.call(name, ...args).finally(() => {
      this.#calls.delete(call)
      idle.refresh()
    })
  }

  /** Ends the thread after all calls have returned. */
  async close(): Promise<void> {
    await this.#running?.thread.close()
  }

  /** Passes the budget to the thread for as long as it has calls. */
  #pace(): void {
    const { budget, patienceMs = Number.POSITIVE_INFINITY } = this.#options
    const [oldest] = this.#calls
    this.#pacing = budget && oldest && setTimeout(() => this.#pace(), ASK_MS).unref()
    if (!budget || !oldest) return
    const cores = performance.now() - oldest.since < patienceMs ? budget.ask().cores : 1
    if (cores < 1) budget.wantMore()
    Atomics.store(this.#budget, 0, cores * WHOLE_CORE)
  }

  #start() {
    const { isInUse, onFailure } = this.#options
    const thread = new RunningThread<Remote, Local>(this.#module, {
      ...this.#options,
      resourceLimits: LIMITS,
      workerData: this.#budget,
      transferListOf,
      onEnd: failure => {
        this.#running = undefined
        clearTimeout(idle)
        if (failure) onFailure?.()
      },
    })
    const idle = setTimeout(() => thread.backlog === 0 && !isInUse?.() && thread.close(), IDLE_MS).unref()
    return { thread, idle }
  }
}

/** Returns the thread's end of the channel. The thread yields to requests from then on. */
export function serveParent<Remote extends Functions, Local extends Functions>(options: ChannelOptions) {
  lowerThreadPriority(NICENESS)
  const port = parentPort!.on('message', threadPace(workerData))
  return new Channel<Remote, Local>(
    { send: message => port.postMessage(message, transferListOf(message)), on: port.on.bind(port) },
    options,
  )
}
