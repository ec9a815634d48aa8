/** Finds the replicas whose logs are shortened or lost. An idle partition would not notice that before its next write. */

import { Periodic } from '../../base/periodic.ts'
import type { HostedDeps } from './deps.ts'
import type { HostedPartition } from './hosted-partition.ts'

const INTERVAL_MS = 5000

export function logWatch(
  hosted: () => Iterable<HostedPartition>,
  { clock, logger }: Pick<HostedDeps, 'clock' | 'logger'>,
): Periodic {
  let lostBefore = new Set<HostedPartition>()
  let isReported = false
  return new Periodic(clock, INTERVAL_MS, () => {
    const lost: HostedPartition[] = []
    for (const partition of hosted()) {
      if (partition.lacksLog) lost.push(partition)
      else if (partition.replica?.log.isShort) partition.trigger()
    }
    // Only a lasting loss is logged, because a deleted partition's log can disappear just before its replicas close.
    const lasting = lost.find(partition => lostBefore.has(partition))
    if (lasting && !isReported)
      logger.error(
        { partitions: lost.length, partition: lasting.id, err: lasting.failure },
        'partitions cannot continue their logs; put the current volumes of the log back, or run `tavola recover`',
      )
    isReported = lasting !== undefined
    lostBefore = new Set(lost)
  })
}
