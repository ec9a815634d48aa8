/**
 * This background task trims stream records after 24 hours, on the partitions that this node leads. Records that still
 * have to be published are kept longer, up to a limit.
 */

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { Periodic } from '../../base/periodic.ts'
import { RETENTION_MS } from '../../cluster/state/table-streams.ts'

/** The part of a leader that trimming needs. */
export type TrimmedLeader = { partition: string; changes: { trim(time: number, until?: bigint): Promise<void> } }

/** A partition's changes below `until` are published. Unpublished ones are kept for at most `limitMs`. */
export type Published = { until(partition: string): bigint; limitMs: number }

const INTERVAL_MS = 60_000

export class Retention extends Periodic {
  readonly #leaders: () => TrimmedLeader[]
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #published: Published | undefined

  constructor(leaders: () => TrimmedLeader[], clock: Clock, logger: Logger, published?: Published) {
    super(clock, INTERVAL_MS, () => this.#trimAll())
    this.#leaders = leaders
    this.#clock = clock
    this.#logger = logger
    this.#published = published
  }

  /** Trims one partition at a time. A failure is retried in the next run. */
  async #trimAll(): Promise<void> {
    for (const leader of this.#leaders()) {
      if (!this.isStarted) return
      await this.#trimOne(leader).catch(error =>
        this.#logger.debug(
          { err: error, partition: leader.partition },
          'cannot trim expired stream records; retrying in a minute',
        ),
      )
    }
  }

  async #trimOne({ partition, changes }: TrimmedLeader): Promise<void> {
    const now = this.#clock.now()
    await changes.trim(now - RETENTION_MS, this.#published?.until(partition))
    if (this.#published) await changes.trim(now - Math.max(RETENTION_MS, this.#published.limitMs))
  }
}
