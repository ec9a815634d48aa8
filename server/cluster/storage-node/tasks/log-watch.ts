/** Finds the replicas whose logs are shortened or lost. An idle partition would not notice that before its next write. */

import { Periodic } from '../../../base/async/periodic.ts'
import { partitionKey } from '../../state/records.ts'
import type { HostedPartition } from '../hosting/hosted-partition.ts'
import type { HostedDeps } from '../opening/deps.ts'

const INTERVAL_MS = 5000

export function logWatch(
  hosted: () => Iterable<HostedPartition>,
  { clock, logger, metadata }: Pick<HostedDeps, 'clock' | 'logger' | 'metadata'>,
): Periodic {
  let lostBefore = new Set<HostedPartition>()
  let isReported = false
  /** The log of a deleted partition disappears before a slow node has closed its replica. */
  const isDeleted = ({ id }: HostedPartition): Promise<boolean> =>
    metadata.get(partitionKey(id)).then(
      entry => entry === undefined,
      // Without the metadata, the loss counts as real.
      () => false,
    )
  return new Periodic(clock, INTERVAL_MS, async () => {
    const lost: HostedPartition[] = []
    for (const partition of hosted()) {
      if (partition.lacksLog) lost.push(partition)
      else if (partition.replica?.log.isShort) partition.trigger()
    }
    const lasting = lost.filter(partition => lostBefore.has(partition))
    lostBefore = new Set(lost)
    if (lasting.length === 0) isReported = false
    for (const partition of lasting) {
      if (isReported) return
      if (await isDeleted(partition)) continue
      isReported = true
      logger.error(
        { partitions: lost.length, partition: partition.id, err: partition.failure },
        'partitions cannot continue their logs; put the current volumes of the log back, or run `tavola recover`',
      )
    }
  })
}
