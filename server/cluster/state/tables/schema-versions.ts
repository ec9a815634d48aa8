/** Schema version bookkeeping: a change is sent only to the partitions that it affects. */
import type { TableRecord } from '../../../data/model/table.ts'

type Versions = Pick<TableRecord, 'schemaVersion' | 'commonVersion'>

/** Returns the version that every partition must have adopted. Later versions affect only some partitions. */
export function commonVersion({ schemaVersion = 0, commonVersion = schemaVersion }: Versions): number {
  return commonVersion
}

export function nextVersion({ schemaVersion = 0 }: Versions): number {
  return schemaVersion + 1
}

/** Starts a schema version that all partitions must adopt. */
export function withVersionForAll<T extends Versions>({ commonVersion: _, ...table }: T): Omit<T, 'commonVersion'> {
  return { ...table, schemaVersion: nextVersion(table) }
}

/**
 * Starts a schema version that is sent only to partitions whose schema changes. Otherwise, announcing each step of each
 * split to all partitions would dominate the work of a growing table.
 */
export function withVersionForAffected<T extends Versions>(table: T): T {
  return { ...table, schemaVersion: nextVersion(table), commonVersion: commonVersion(table) }
}
