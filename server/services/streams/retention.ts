/**
 * This job trims stream records after 24 hours, on the partitions that this node leads. Records that still have to be
 * published are kept longer, up to a limit.
 */

import { type Clock, passedTime } from '../../base/clock.ts'
import type { Job } from '../../base/scheduler/job.ts'
import { RETENTION_MS } from '../../cluster/state/tables/table-streams.ts'
import type { Replica } from '../../engine/replica/replica.ts'

/** A partition's changes below `until` are published. Unpublished ones are kept for at most `limitMs`. */
export type Published = { until(partition: string): bigint; limitMs: number }

const EVERY_MS = 60_000

export function streamRetention(clock: Clock, published?: Published): Job<Replica> {
  /** Records are removed if they are within either of these limits. */
  function limitsAt(now: number, partition: string): { time: number; until?: bigint }[] {
    const usual = { time: now - RETENTION_MS, until: published?.until(partition) }
    return published ? [usual, { time: now - Math.max(RETENTION_MS, published.limitMs) }] : [usual]
  }

  return {
    name: 'stream-trim',
    priority: 'normal',
    everyMs: EVERY_MS,
    isDue: ({ partition, leader }) =>
      leader !== undefined &&
      limitsAt(passedTime(clock), partition).some(({ time, until }) => leader.changes.mayTrim(time, until)),
    // A minute's records must be trimmed within a minute, or they pile up.
    isUrgent: (_, runningMs) => runningMs > EVERY_MS,
    async step({ partition, leader }, page, runningMs) {
      // The time stands still during a task, which would otherwise follow a busy stream record by record.
      for (const { time, until } of limitsAt(passedTime(clock) - runningMs, partition))
        if (await leader!.changes.trim(page, time, until)) return { more: true }
      return { more: false }
    },
  }
}
