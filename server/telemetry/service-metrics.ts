/** Metrics of etcd and of the backup store. */
import { isAvailable, type Quorum } from '../base/network/quorum.ts'
import type { EtcdSpace } from '../ports/etcd/space.ts'
import type { Definition, Reading } from './definition.ts'

export type BackupHealth = {
  /** This is undefined unless a store is configured and has been probed. */
  isStoreUp: boolean | undefined
  failedBackups: number
  /** The age of the latest restorable time, by table name. */
  archiveLagMs: ReadonlyMap<string, number>
}

/** Returns no metrics for a source that is not stored in etcd. */
export function etcdMetrics(
  store: 'metadata' | 'log',
  source: { space?(): Promise<EtcdSpace | undefined> },
): Definition[] {
  if (!source.space) return []
  const gauge = (name: string, help: string, field: keyof EtcdSpace): Definition => ({
    name,
    help,
    kind: 'gauge',
    labels: ['store'],
    read: async () => ifKnown((await source.space?.())?.[field], { store }),
  })
  return [
    gauge('tavola_etcd_size_bytes', 'Size of the database file of the fullest etcd member.', 'sizeBytes'),
    gauge('tavola_etcd_quota_bytes', 'File size at which the fullest etcd member refuses writes.', 'quotaBytes'),
    gauge('tavola_etcd_full', '1 while etcd refuses writes because of its NOSPACE alarm, otherwise 0.', 'isFull'),
  ]
}

/** Every API server reports this, because there is no controller while etcd is unavailable. */
export function quorumMetrics(source: { quorum?(): Promise<Quorum | undefined> }): Definition[] {
  if (!source.quorum) return []
  return [
    {
      name: 'tavola_etcd_available',
      help: '1 while this API server reaches a majority of etcd that has a leader, otherwise 0.',
      kind: 'gauge',
      async read() {
        const quorum = await source.quorum?.()
        return ifKnown(quorum && isAvailable(quorum))
      },
    },
  ]
}

/** Returns no metrics for metadata that has no installation guard. */
export function installationMetrics(source: { isLost?(): boolean }): Definition[] {
  if (!source.isLost) return []
  return [
    {
      name: 'tavola_metadata_lost',
      help: '1 while etcd is empty or belongs to another installation, otherwise 0.',
      kind: 'gauge',
      read: () => ifKnown(source.isLost?.()),
    },
  ]
}

/** `health` returns undefined on servers other than the controller. */
export function backupMetrics(health: () => BackupHealth | undefined): Definition[] {
  return [
    {
      name: 'tavola_backup_store_up',
      help: '1 if the last probe of the configured backup store succeeded, otherwise 0.',
      kind: 'gauge',
      read: () => ifKnown(health()?.isStoreUp),
    },
    {
      name: 'tavola_backups_failed',
      help: 'Tables with a backup, final backup or restore that failed in the last 24 hours.',
      kind: 'gauge',
      read: () => ifKnown(health()?.failedBackups),
    },
    {
      name: 'tavola_archive_lag_seconds',
      help: 'Age of the latest restorable time of a table with point-in-time recovery.',
      kind: 'gauge',
      labels: ['table'],
      read: () => [...(health()?.archiveLagMs ?? [])].map(([table, ms]) => ({ labels: { table }, value: ms / 1000 })),
    },
  ]
}

function ifKnown(value: number | boolean | undefined, labels?: Record<string, string>): Reading<number>[] {
  return value === undefined ? [] : [{ labels, value: Number(value) }]
}
