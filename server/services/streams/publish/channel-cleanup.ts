/**
 * Removes old changes and the empty streams that no table needs, and enforces the size limit, because a full NATS may
 * also stop the logs. NATS removes nothing by itself, so no consumer misses a change unnoticed. The cleanup is idempotent
 * and runs on every storage node.
 */

import { Periodic } from '../../../base/async/periodic.ts'
import { type Clock, passedTime } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Streams } from '../../../cluster/router/streams.ts'
import type { ChangeBus, StreamSize } from './bus.ts'
import { channelsOf, streamOf } from './subjects.ts'

export type ChannelCleanupDeps = {
  bus: ChangeBus
  streams: Pick<Streams, 'list'>
  /** Whether this node publishes to a stream. It then reports the stream's gaps. */
  publishesTo(stream: string): boolean
  prefix: string
  /** The size limit for all streams together. */
  maxBytes: number
  retentionMs: number
  clock: Clock
  logger: Logger
}

const INTERVAL_MS = 60_000
/** Expired changes collect for this long, so that a stream is rarely trimmed and a new consumer can get ahead. */
export const EXPIRY_DELAY_MS = 3_600_000
/** After this many failed cleanups of a stream above its size limit, the logs count for more than its consumers. */
const MAX_FAILURES = 5

/** `due` is the place before which the messages were to be removed. */
type Attempt = { due: number; failures: number }

export class ChannelCleanup extends Periodic {
  /** The names of the consumers that have missed changes, by stream. */
  readonly gaps = new Map<string, string[]>()
  readonly #deps: ChannelCleanupDeps
  /** The removals of the previous cleanup. */
  #attempts = new Map<string, Attempt>()

  constructor(deps: ChannelCleanupDeps) {
    const failed = (err: Error) => deps.logger.debug({ err }, 'cannot clean up change streams on NATS; retrying')
    super(deps.clock, INTERVAL_MS, () => this.clear(), failed)
    this.#deps = deps
  }

  /** Runs one cleanup. A publisher recreates its stream if it is removed concurrently. */
  async clear(): Promise<void> {
    const { bus, streams, prefix, maxBytes, logger } = this.#deps
    const sizes = await bus.sizes(channelsOf(prefix))
    const needed = new Set(streams.list().map(({ table }) => streamOf(prefix, table)))
    const limit = limitPerStream(sizes, maxBytes)
    const previous = this.#attempts
    this.#attempts = new Map()
    for (const stream of this.gaps.keys()) if (!needed.has(stream)) this.gaps.delete(stream)
    for (const size of sizes) {
      const { stream, messages } = size
      try {
        if (messages === 0 && !needed.has(stream)) await bus.remove(stream)
        else await this.#findGaps(size, await this.#trim(size, limit, previous.get(stream)))
      } catch (err) {
        logger.warn({ err, stream }, 'cannot clean up a change stream on NATS; retrying')
      }
    }
  }

  /** Returns whether messages were due. */
  async #trim({ stream, bytes, oldestAt }: StreamSize, limit: number, last?: Attempt): Promise<boolean> {
    const { bus, retentionMs, clock, logger } = this.#deps
    const isExpired = oldestAt !== undefined && oldestAt < passedTime(clock) - retentionMs - EXPIRY_DELAY_MS
    if (bytes <= limit && !isExpired) return false
    const due = await bus.firstKept(stream, { bytes: limit, ageMs: retentionMs })
    if (due === undefined) return false
    const attempt = { due, failures: (last?.failures ?? 0) + 1 }
    this.#attempts.set(stream, attempt)
    const before = await bus.markGaps(stream, due, last?.due ?? 0).catch(err => {
      if (bytes <= limit || attempt.failures < MAX_FAILURES) throw err
      logger.error({ err, stream }, 'removing changes above the size limit, which consumers may miss without notice')
      return due
    })
    await bus.trim(stream, before)
    attempt.failures = 0
    return true
  }

  async #findGaps({ stream, mayHaveGaps }: StreamSize, isTrimmed: boolean): Promise<void> {
    const { bus, publishesTo, logger } = this.#deps
    const consumers = (mayHaveGaps || isTrimmed) && publishesTo(stream) ? await bus.gaps(stream) : []
    if (consumers.some(name => !this.gaps.get(stream)?.includes(name)))
      logger.warn({ stream, consumers }, 'consumers have missed changes, and are refused until they are created again')
    if (consumers.length > 0) this.gaps.set(stream, consumers)
    else this.gaps.delete(stream)
  }
}

/** Returns the largest limit per stream that keeps the total within `maxBytes`. */
function limitPerStream(sizes: StreamSize[], maxBytes: number): number {
  let [left, others] = [maxBytes, sizes.length]
  for (const { bytes } of sizes.toSorted((a, b) => a.bytes - b.bytes)) {
    if (bytes * others > left) return left / others
    left -= bytes
    others -= 1
  }
  return maxBytes
}
