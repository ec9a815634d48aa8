/** Limits the number and rate of file copies to this node, so that copies finish early and requests are not starved. */

import pLimit from 'p-limit'
import type { Clock } from '../../base/clock.ts'
import { abortable } from '../../base/signal.ts'
import type { NodeClient } from '../../engine/replica/node-client.ts'
import type { Position } from '../../ports/log/log.ts'
import { RateLimit } from './rate-limit.ts'

const AT_ONCE = 2

export class CopyQueue {
  readonly #nodeClient: NodeClient
  readonly #rateLimit: RateLimit
  /** The result of `needed`, by partition. */
  readonly #needed = new Map<string, Position>()
  readonly #slots = pLimit(AT_ONCE)

  /** `rate` is in bytes per second for all copies together. */
  constructor(nodeClient: NodeClient, clock: Clock, rate: number) {
    this.#nodeClient = nodeClient
    this.#rateLimit = new RateLimit(clock, rate)
  }

  /** Returns the position after which a running copy will need the log. */
  needed(partition: string): Position | undefined {
    return this.#needed.get(partition)
  }

  /** Runs `work` when a copy slot is free. Errors: those of `work`; the signal's reason. */
  turn<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const [entered, left] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    void this.#slots(() => {
      entered.resolve()
      return left.promise
    })
    return abortable(signal, entered.promise).then(work).finally(left.resolve)
  }

  /** Streams the partition's file from `node`. Call `end` when the copy is open or has failed. */
  async *from(node: string, partition: string, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const there = await abortable(signal, this.#nodeClient.standings(node, [partition]))
    this.#needed.set(partition, there.get(partition)?.applied ?? 0)
    yield* this.#rateLimit.of(this.#nodeClient.snapshot(node, partition), signal)
  }

  /** Stops holding the log for the partition's copy. */
  end(partition: string): void {
    this.#needed.delete(partition)
  }
}
