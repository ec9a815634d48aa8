/** Limits the number and rate of store copies to this node, so that copies finish early and requests are not starved. */

import pLimit from 'p-limit'
import type { Clock } from '../../base/clock.ts'
import { Pacer } from '../../base/pacer.ts'
import { abortable, pause } from '../../base/signal.ts'
import type { NodeClient } from '../../engine/replica/node-client.ts'
import type { Position } from '../../ports/log/log.ts'

/** The default rate in bytes per second. */
export const COPY_RATE = 64 * 1024 * 1024

const AT_ONCE = 2
/** Shorter waits add up, because timers are not more precise. */
const MIN_PAUSE_MS = 1

export class CopyQueue {
  readonly #nodeClient: NodeClient
  readonly #clock: Clock
  readonly #pacer: Pacer
  /** The result of `needed`, by partition. */
  readonly #needed = new Map<string, Position>()
  readonly #slots = pLimit(AT_ONCE)

  /** `rate` is in bytes per second for all copies together. */
  constructor(nodeClient: NodeClient, clock: Clock, rate: number) {
    this.#nodeClient = nodeClient
    this.#clock = clock
    this.#pacer = new Pacer(clock, rate)
  }

  /** Returns the position after which a running copy will need the log. */
  needed(partition: string): Position | undefined {
    return this.#needed.get(partition)
  }

  /** Runs `work` when a copy slot is free. Errors: those of `work`; the signal's reason. */
  turn<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const entered = Promise.withResolvers<void>()
    const left = Promise.withResolvers<void>()
    void this.#slots(() => {
      entered.resolve()
      return left.promise
    })
    return abortable(signal, entered.promise).then(work).finally(left.resolve)
  }

  /** Streams the partition's store from `node`. Call `end` when the copy is open or has failed. */
  async *from(node: string, partition: string, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const there = await abortable(signal, this.#nodeClient.standings(node, [partition]))
    this.#needed.set(partition, there.get(partition)?.applied ?? 0)
    yield* this.#paced(this.#nodeClient.snapshot(node, partition), signal)
  }

  /** Stops holding the log for the partition's copy. */
  end(partition: string): void {
    this.#needed.delete(partition)
  }

  /** Errors: those of `chunks`; the signal's reason. */
  async *#paced(chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const source = chunks[Symbol.asyncIterator]()
    try {
      while (true) {
        const { done, value: chunk } = await abortable(signal, source.next())
        if (done) return
        yield chunk
        const waitMs = this.#pacer.charge(chunk.length)
        if (waitMs > MIN_PAUSE_MS) await pause(this.#clock, waitMs, signal)
      }
    } finally {
      // This is not awaited, because it waits for the pending chunk.
      // Its error no longer matters, because nobody reads that chunk.
      source.return?.().catch(() => {})
    }
  }
}
