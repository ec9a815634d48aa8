/** Runs blocking calls on a worker thread, one after the other. */

import type { Functions, Request } from './channel.ts'
import { RunningThread } from './running-thread.ts'

/** A thread's buffers are freed only by its own collector, which a small young generation makes run often. */
const LIMITS = { maxYoungGenerationSizeMb: 3 }

export class Thread<M extends Functions, H extends Functions[string][] = []> {
  readonly #source: string
  #running: RunningThread<M> | undefined

  /**
   * `createMethods` is sent to the thread as source text, so it must not refer to any value outside itself. In return
   * the thread starts without loading a TypeScript module. It starts with the first call. `helpers` are sent in the
   * same way, and passed to `createMethods`.
   */
  constructor(createMethods: (...helpers: H) => M, ...helpers: H) {
    this.#source = `(${serve})((${createMethods})(${helpers.join(', ')}), (${bufferCollector})())`
  }

  /** The number of calls that have not returned yet. */
  get backlog(): number {
    return this.#running?.backlog ?? 0
  }

  /** Starts the thread before its first call. */
  start(): void {
    this.#running ??= new RunningThread<M>(this.#source, {
      resourceLimits: LIMITS,
      lastMessage: 'close',
      onEnd: () => (this.#running = undefined),
    })
  }

  call<N extends keyof M & string>(method: N, ...parameters: Parameters<M[N]>): Promise<Awaited<ReturnType<M[N]>>> {
    this.start()
    return this.#running!.call(method, ...parameters)
  }

  /** Ends the thread after all calls have returned. */
  async close(): Promise<void> {
    await this.#running?.close()
  }
}

/**
 * The thread's end of the channel. A call that returns a promise ends before the next one begins. If a result is a plain
 * object, its members that are ArrayBuffers are transferred, and the thread can no longer use them.
 */
function serve(methods: Functions, afterCall: () => void): void {
  const port = process.getBuiltinModule('node:worker_threads').parentPort!
  const answer = async (call: Request | 'close') => {
    if (call === 'close') return port.close()
    try {
      const result = await methods[call.name]!(...(call.args as never[]))
      const members = result?.constructor === Object ? Object.values(result) : []
      const transferred = members.filter(member => member instanceof ArrayBuffer)
      port.postMessage({ id: call.id, result }, transferred)
    } catch (error) {
      const { message, code, errcode } = error as NodeJS.ErrnoException & { errcode?: number }
      port.postMessage({ id: call.id, error: { fields: { message, code, errcode } } })
    }
  }
  let last = Promise.resolve()
  port.on('message', call => {
    last = last.then(() => answer(call)).then(afterCall)
  })
}

/**
 * Returns a function that runs a full collection when the thread's buffers have grown. Only that frees the buffers which
 * have survived two minor collections. With the flags of main/cli/collector.ts, which also expose `gc`, V8 starts none
 * while a heap is below 8 MiB, as that of these threads is. Hundreds of megabytes would then accumulate.
 */
function bufferCollector(): () => void {
  // Minor collections keep short-lived buffers below 16 MiB.
  const MAX_GROWTH = 24 * 1024 * 1024
  // A slow growth, such as that from closed databases, would take hours to reach that limit.
  const SLOW_GROWTH = 1024 * 1024
  const SLOW_MS = 60_000
  const { gc } = globalThis
  if (!gc) return () => {}
  const { getHeapStatistics } = process.getBuiltinModule('node:v8')
  let least = 0
  let collectedAt = performance.now()
  return () => {
    const bytes = getHeapStatistics().external_memory
    least = Math.min(least, bytes)
    if (bytes - least < (performance.now() - collectedAt < SLOW_MS ? MAX_GROWTH : SLOW_GROWTH)) return
    gc()
    collectedAt = performance.now()
    // Buffers that are still in use must not cause a collection after every call.
    least = bytes
  }
}
