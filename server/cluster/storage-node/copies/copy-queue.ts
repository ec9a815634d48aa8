/**
 * Limits the number of store copies to this node, so that each finishes early. The sender and the receiver both ask their
 * scheduler for each megabyte, so a copy is as fast as their requests allow.
 */

import pLimit from 'p-limit'
import { abortable, pause } from '../../../base/async/signal.ts'
import type { Clock } from '../../../base/clock.ts'
import { Pacer } from '../../../base/load/pacer.ts'
import type { JobKind } from '../../../base/scheduler/job.ts'
import { FULL_PAGE } from '../../../base/scheduler/policy.ts'
import type { Scheduler } from '../../../base/scheduler/scheduler.ts'
import type { NodeClient } from '../../../engine/replica/node-client.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { PartitionStores } from '../stores/partition-stores.ts'
import { heldFiles, type Pace } from './copy-transfer.ts'

const COPY: JobKind = { name: 'copy', priority: 'high', cost: 3 }
const AT_ONCE = 2
/** The log is kept for a copy, so any copy becomes urgent after this time. */
const PATIENCE_MS = 300_000
/** Shorter waits add up, because timers are not more precise. */
const MIN_PAUSE_MS = 1

export type CopyQueueDeps = { nodeClient: NodeClient; clock: Clock; scheduler: Scheduler; stores: PartitionStores }

export class CopyQueue {
  readonly #deps: CopyQueueDeps
  readonly #pacer: Pacer
  /** The result of `needed`, by partition. */
  readonly #needed = new Map<string, Position>()
  readonly #slots = pLimit(AT_ONCE)

  /** `rate` is an upper limit in bytes per second, for all received copies together. */
  constructor(deps: CopyQueueDeps, rate = Number.POSITIVE_INFINITY) {
    this.#deps = deps
    this.#pacer = new Pacer(deps.clock, rate)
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

  /** Streams what this node lacks of the partition's store from `node`. Call `end` when the copy is open or has failed. */
  async *from(node: string, partition: string, signal: AbortSignal, isUrgent = true): AsyncIterable<Uint8Array> {
    const { nodeClient, stores } = this.#deps
    const pace = this.paceOf(partition, isUrgent, signal)
    const there = await abortable(signal, nodeClient.standings(node, [partition]))
    this.#needed.set(partition, there.get(partition)?.applied ?? 0)
    const held = await heldFiles(partition, stores, pace).catch(async error => {
      // Unreadable files must not fail every later attempt too.
      if (!signal.aborted) await stores.deletePartial(partition)
      throw error
    })
    stores.partialState(partition).source = node
    yield* pace(this.#limited(nodeClient.copyStore(node, partition, { held, isUrgent }), signal))
  }

  /** Streams the store that an attempt at a job has built on `node`. Its partition has no log yet. */
  builtOn(node: string, partition: string, builtBy: string, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const chunks = this.#deps.nodeClient.copyStore(node, partition, { builtBy })
    return this.paceOf(partition, false, signal)(this.#limited(chunks, signal))
  }

  /** Returns the pace of one copy, on either side. Errors of its streams: the signal's reason. */
  paceOf(partition: string, isUrgent: boolean, signal?: AbortSignal): Pace {
    const { scheduler, clock } = this.#deps
    const urgentAt = clock.monotonic() + (isUrgent ? 0 : PATIENCE_MS)
    const task = { partition, isUrgent: () => clock.monotonic() >= urgentAt }
    let unpaid = 0
    return async function* (chunks) {
      for await (const chunk of chunks) {
        yield chunk
        unpaid += chunk.length
        if (unpaid < FULL_PAGE.maxBytes) continue
        const result = { more: false, bytes: unpaid }
        unpaid = 0
        // The step does no work. Waiting for its turn is what paces the copy.
        await scheduler.run(COPY, { ...task, step: async () => result })
        signal?.throwIfAborted()
      }
    }
  }

  /** Stops holding the log for the partition's copy. */
  end(partition: string): void {
    this.#needed.delete(partition)
  }

  /** Errors: those of `chunks`; the signal's reason. */
  async *#limited(chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const source = chunks[Symbol.asyncIterator]()
    try {
      while (true) {
        const { done, value: chunk } = await abortable(signal, source.next())
        if (done) return
        yield chunk
        const waitMs = this.#pacer.charge(chunk.length)
        if (waitMs > MIN_PAUSE_MS) await pause(this.#deps.clock, waitMs, signal)
      }
    } finally {
      // This is not awaited, because it waits for the pending chunk.
      // Its error no longer matters, because nobody reads that chunk.
      source.return?.().catch(() => {})
    }
  }
}
