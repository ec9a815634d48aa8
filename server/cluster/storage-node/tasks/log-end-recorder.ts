/** Records how far the logs that this process leads have grown. See ../../state/installation/log-ends.ts. */
import { Periodic } from '../../../base/async/periodic.ts'
import { LOG_ENDS } from '../../../ports/metadata/keys.ts'
import type { LogEnd } from '../../state/installation/log-ends.ts'
import type { HostedPartition } from '../hosting/hosted-partition.ts'
import type { HostedDeps } from '../opening/deps.ts'

const INTERVAL_MS = 5000
/** This limits the load on etcd to one small commit per interval. The oldest records go first. */
const MAX_RECORDS = 100

export function logEndRecorder(
  hosted: () => Iterable<HostedPartition>,
  { metadata, clock, logger }: Pick<HostedDeps, 'metadata' | 'clock' | 'logger'>,
): Periodic {
  const recorded = new WeakMap<HostedPartition, LogEnd & { at: number }>()

  async function record(): Promise<void> {
    const grown: { partition: HostedPartition; end: LogEnd; recordedAt: number }[] = []
    for (const partition of hosted()) {
      const { replica, log } = partition
      if (!replica?.leader || !partition.holds(replica)) continue
      const end = { log: log.name, position: replica.progress.applied }
      const last = recorded.get(partition)
      if (last?.log !== end.log || last.position < end.position)
        grown.push({ partition, end, recordedAt: last?.at ?? 0 })
    }
    const due = grown.sort((a, b) => a.recordedAt - b.recordedAt).slice(0, MAX_RECORDS)
    if (due.length === 0) return
    const puts = due.map(({ partition, end }) => ({ key: LOG_ENDS + partition.id, value: JSON.stringify(end) }))
    await metadata.commit({ guards: [], puts })
    for (const { partition, end } of due) recorded.set(partition, { ...end, at: clock.monotonic() })
  }

  return new Periodic(clock, INTERVAL_MS, record, err => logger.debug({ err }, 'cannot record the ends of the logs'))
}
