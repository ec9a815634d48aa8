/** Metadata records of backups and archives. Keys contain the table, so that a prefix selects one table's records. */

import { jobsPrefix } from '../../cluster/jobs/account-jobs.ts'
import type { Realm } from '../../cluster/state/records.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { RowStatistics } from '../../engine/store/rows.ts'
import { ARCHIVES, BACKUPS } from '../../ports/metadata/keys.ts'
import type { ObjectRef } from './snapshots/verified-objects.ts'

export type BackupRecord = {
  /** The last part of its ARN. */
  id: string
  name: string
  type: 'USER' | 'SYSTEM'
  /** A DELETING backup is hidden from the API while its objects are removed. */
  status: 'CREATING' | 'AVAILABLE' | 'DELETING'
  /** Epoch milliseconds. */
  createdAt: number
  expiresAt?: number
  /** The source table at the time of the backup. */
  table: TableRecord
  statistics: RowStatistics
  /** An AVAILABLE backup has either a manifest or an archive. */
  manifest?: ObjectRef
  /** This archive of a deleted table stands in for its final backup, which has failed. It is read at `createdAt`. */
  archive?: string
}

/**
 * The namespaces that may adopt or restore a table. The operator writes the record, which lasts as long as the table's
 * backups. `table` is the qualified name. Namespaces of other accounts may only restore, and only with `acrossAccounts`.
 */
export type OwnerRecord = { table: string; namespace: string; sharedWith: string[]; acrossAccounts?: true }

/** The snapshots and log entries of a table that can be recovered to any point in time. */
export type ArchiveRecord = {
  tableId: string
  id: string
  /** Oldest first. */
  bases: Base[]
  /** The last archived position of each partition. */
  archived: Record<string, number>
  /** The successors of each split or merged partition. Their logs contain the later changes of its items. */
  heirs?: Record<string, string[]>
  /** The `scope` of each successor that has one. */
  scopes?: Record<string, string>
  /** Bytes of entries archived since the last base. */
  since: number
  /** The latest restorable time, in epoch milliseconds. */
  latest: number
  /** The periods whose entries were trimmed before they were archived. Their bounds can be restored. */
  gaps?: Gap[]
  /**
   * Asks for a base whose time is `after` or later. `since` is the record's count at that time. With `gapFrom`, entries
   * were lost, and nothing after that time can be restored until the base is complete.
   */
  nextBase?: { after: number; since: number; gapFrom?: number }
  /** The folders that lie before the recovery period, until their objects are deleted. */
  expired?: string[]
  /** While the table takes no writes, the shared time with this name continues `latest`. */
  idleIn?: string
  /** The name of the segment that was stored last. A store that has it has the earlier ones. */
  lastSegment?: string
  /** The index of the name in `storedRecordNames` under which this record was last stored. */
  storedAs?: number
  /** The store has lost what followed `latest`. */
  isCut?: boolean
}

export type Gap = { from: number; to: number }

export type Base = { time: number; manifest: ObjectRef; bytes: number }

export function backupKey(realm: Realm, table: string, id: string): string {
  return jobsPrefix(BACKUPS, realm, table) + id
}

export function archiveKey(tableId: string, id: string): string {
  return `${ARCHIVES}${tableId}/${id}`
}

/** Returns the keys of the archives that live as long as a backup. A final backup keeps all those of its table. */
export function archivesKeptBy({ type, table }: BackupRecord): string[] {
  if (type !== 'SYSTEM' || !table.pointInTimeRecovery) return []
  const { id, earlier = [] } = table.pointInTimeRecovery
  return [id, ...earlier].map(archive => archiveKey(table.id, archive))
}

/** Returns the prefix of a backup's objects. */
export function backupObjects({ table, id }: BackupRecord): string {
  return `backups/${table.id}/${id}/`
}

export function archiveObjects({ tableId, id }: Pick<ArchiveRecord, 'tableId' | 'id'>): string {
  return `archives/${tableId}/${id}/`
}

/**
 * Names the copies of an archive's record, which tell how far an older copy of the store reaches. The names are used in
 * turn, because a put that is under way while the store is exchanged overwrites one copy in the wrong store.
 */
export function storedRecordNames(archive: Pick<ArchiveRecord, 'tableId' | 'id'>): string[] {
  return ['record', 'record-2'].map(name => archiveObjects(archive) + name)
}
