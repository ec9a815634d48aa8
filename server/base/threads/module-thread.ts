/** A worker thread that runs one of the server's own modules. It starts with the first call, and ends when it is idle. */

import { availableParallelism } from 'node:os'
import { parentPort, Worker, workerData } from 'node:worker_threads'
import { memoryLimit } from '../load/memory-limit.ts'
import { ASK_MS, type JobBudget } from '../scheduler/job-budget.ts'
import { threadPace, WHOLE_CORE } from '../scheduler/thread-pace.ts'
import { Channel, type ChannelOptions, type Functions, type Request } from './channel.ts'
import { transferListOf } from './handed-over.ts'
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
  #running: { worker: Worker; channel: Channel<Remote, Local>; idle: NodeJS.Timeout } | undefined

  /** The module must call `serveParent`. */
  constructor(module: URL, options: Options<Local> = {}) {
    this.#module = module
    this.#options = options
  }

  /** The number of calls that have not returned yet. They run concurrently. */
  get backlog(): number {
    return this.#running?.channel.backlog ?? 0
  }

  call<N extends keyof Remote & string>(name: N, ...args: Parameters<Remote[N]>) {
    const { worker, channel, idle } = (this.#running ??= this.#start())
    worker.ref()
    const call = { since: performance.now() }
    this.#calls.add(call)
    if (!this.#pacing) this.#pace()
    return channel.call(name, ...args).finally(() => {
      this.#calls.delete(call)
      if (channel.backlog === 0) worker.unref()
      idle.refresh()
    })
  }

  /** Ends the thread after all calls have returned. */
  async close(): Promise<void> {
    while (this.backlog > 0) await this.#running!.channel.settled()
    const running = this.#running
    this.#running = undefined
    clearTimeout(running?.idle)
    await running?.worker.terminate()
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
    const { offered = {}, isInUse, onFailure } = this.#options
    const worker = new Worker(this.#module, { execArgv: [], resourceLimits: LIMITS, workerData: this.#budget })
    const endpoint = {
      send: (message: Request) => worker.postMessage(message, transferListOf(message)),
      on: worker.on.bind(worker),
    }
    const channel = new Channel<Remote, Local>(endpoint, this.#options)
    channel.offer(offered)
    const endIfIdle = () => this.#running?.worker === worker && channel.backlog === 0 && !isInUse?.() && this.close()
    worker.on('error', error => {
      if (this.#running?.worker === worker) this.#running = undefined
      onFailure?.()
      channel.close(error)
    })
    return { worker, channel, idle: setTimeout(endIfIdle, IDLE_MS).unref() }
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
