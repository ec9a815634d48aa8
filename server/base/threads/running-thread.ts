/** One worker thread from its start to its end. Every thread of the server is started here. */
import { Worker, type WorkerOptions } from 'node:worker_threads'
import { Channel, type ChannelOptions, type Functions, type Request } from './channel.ts'

type Options<Local> = ChannelOptions &
  Pick<WorkerOptions, 'resourceLimits' | 'workerData'> & {
    /** The functions that the thread may call. */
    offered?: Local
    /** Returns the buffers that move with a message, instead of being copied. */
    transferListOf?(message: unknown): ArrayBuffer[]
    /** If this is set, `close` sends it and lets the thread end by itself. Otherwise the thread is terminated. */
    lastMessage?: string
    /** Is called once, as soon as the thread takes no more calls. `failure` is missing if its owner has ended it. */
    onEnd?(failure: Error | undefined): void
  }

/** A thread keeps the process alive only while it has calls. When it ends, its pending and later calls fail. */
export class RunningThread<Remote extends Functions, Local extends Functions = Functions> {
  readonly #worker: Worker
  readonly #channel: Channel<Remote, Local>
  readonly #options: Options<Local>
  readonly #exited: Promise<unknown>
  #end: Error | undefined

  /** `program` is the URL of a module, or source text. */
  constructor(program: URL | string, options: Options<Local> = {}) {
    const { resourceLimits, workerData, offered = {}, transferListOf } = options
    const worker = new Worker(program, { eval: typeof program === 'string', execArgv: [], resourceLimits, workerData })
    const send = (message: Request) => worker.postMessage(message, transferListOf?.(message))
    this.#worker = worker
    this.#options = options
    this.#channel = new Channel({ send, on: worker.on.bind(worker) }, options)
    this.#channel.offer(offered)
    this.#exited = new Promise(resolve => worker.once('exit', resolve))
    worker.on('message', () => this.backlog === 0 && !this.#end && worker.unref())
    worker.on('error', error => this.#endCalls(error))
    worker.on('exit', code => this.#endCalls(new Error(`the thread has exited with the code ${code}`)))
    worker.unref()
  }

  /** The number of calls that have not returned yet. */
  get backlog(): number {
    return this.#channel.backlog
  }

  call<N extends keyof Remote & string>(
    name: N,
    ...args: Parameters<Remote[N]>
  ): Promise<Awaited<ReturnType<Remote[N]>>> {
    if (this.#end) return Promise.reject(this.#end)
    const result = this.#channel.call(name, ...args)
    this.#worker.ref()
    return result
  }

  /** Calls a function without waiting for its result. If the function throws, the thread fails. */
  notify<N extends keyof Remote & string>(name: N, ...args: Parameters<Remote[N]>): void {
    this.#channel.notify(name, ...args)
  }

  /** Ends the thread after all calls have returned. */
  async close(): Promise<void> {
    while (this.backlog > 0) await this.#channel.settled()
    const { lastMessage } = this.#options
    if (lastMessage === undefined) return this.terminate()
    this.#endCalls()
    this.#worker.ref()
    this.#worker.postMessage(lastMessage)
    await this.#exited
  }

  /** Ends the thread at once. */
  async terminate(): Promise<void> {
    this.#endCalls()
    await this.#worker.terminate()
  }

  #endCalls(failure?: Error): void {
    if (this.#end) return
    this.#end = failure ?? new Error('the thread has been ended')
    this.#options.onEnd?.(failure)
    this.#channel.close(this.#end)
  }
}
