/** The metrics of a storage node's reserves. */
import type { LogSpace } from '../ports/log/log-space.ts'
import type { Definition } from './definition.ts'

export type SpaceSource = {
  disk: { reserve: number } | undefined
  log: LogSpace | undefined
  reusableBytes: number
  logLimit: number
  holds: { revoked: number }
}

export function spaceMetrics(source: SpaceSource | undefined): Definition[] {
  const gauge = (name: string, help: string, value: () => number | undefined, merge?: 'max') => {
    const read = () => [value()].flatMap(value => (value === undefined ? [] : { value }))
    return { name, help, kind: 'gauge' as const, merge, read }
  }
  return [
    gauge(
      'tavola_disk_reserve_bytes',
      'Free bytes below which the disk counts as full.',
      () => source?.disk?.reserve,
      'max',
    ),
    gauge(
      'tavola_disk_reusable_bytes',
      'Bytes of deleted rows that a compaction would free.',
      () => source?.reusableBytes,
    ),
    gauge(
      'tavola_log_store_used_bytes',
      'Bytes used in the NATS or etcd of the logs. Logs in NATS count twice.',
      () => source?.log?.usedBytes,
      'max',
    ),
    gauge(
      'tavola_log_store_limit_bytes',
      'The limit of that service, if it is known.',
      () => source?.log?.limitBytes,
      'max',
    ),
    gauge(
      'tavola_log_table_limit_bytes',
      'Bytes that one table may keep in the logs that a process leads.',
      () => source?.logLimit,
      'max',
    ),
    {
      ...gauge(
        'tavola_log_holds_revoked_total',
        'Times that a log at its limit was no longer kept for an archive, a backup or a follower.',
        () => source?.holds.revoked,
      ),
      kind: 'counter',
    },
  ]
}
