/** What a team leaves in its account when its namespace is deleted. Errors: MetadataUnavailable. */

import { lastRetention } from '../../server/cluster/state/tables/table-streams.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import { BACKUPS, DELETED_TABLES, TABLES, TRIGGERS } from '../../server/ports/metadata/keys.ts'
import type { Metadata } from '../../server/ports/metadata/metadata.ts'
import type { BackupRecord } from '../../server/services/backup/records.ts'
import type { TriggerRecord } from '../../server/services/triggers/records.ts'

export type Held<T> = { key: string; version: number; record: T }

export type Holdings = {
  tables: Held<TableRecord>[]
  /** The deleted tables whose streams still show their items. */
  streams: Held<TableRecord>[]
  backups: Held<BackupRecord>[]
  triggers: Held<TriggerRecord>[]
}

/** A table leaves its final backup and its stream before it goes, so this order misses nothing. */
export async function holdingsOf(metadata: Metadata, account: string): Promise<Holdings> {
  const tables = await read<TableRecord>(metadata, TABLES, account)
  const deleted = await read<TableRecord>(metadata, DELETED_TABLES, account)
  const backups = await read<BackupRecord>(metadata, BACKUPS, account)
  return {
    tables,
    streams: deleted.filter(({ record }) => lastRetention(record) !== undefined),
    backups: backups.filter(({ record }) => record.status !== 'DELETING'),
    triggers: await read<TriggerRecord>(metadata, TRIGGERS, account),
  }
}

/** Returns a text such as "2 tables, 1 backup", which is empty if the account is. */
export function summaryOf({ tables, streams, backups, triggers }: Holdings): string {
  return Object.entries({ table: tables, 'leftover stream': streams, backup: backups, trigger: triggers })
    .flatMap(([noun, { length }]) => (length === 0 ? [] : `${length} ${noun}${length === 1 ? '' : 's'}`))
    .join(', ')
}

/**
 * Disables all triggers of an account, and returns how many were enabled. It changes their records, because the API
 * refuses a trigger that is between two states.
 */
export async function disableTriggers(metadata: Metadata, account: string, now: number): Promise<number> {
  for (let count = 0; ; ) {
    const enabled = (await read<TriggerRecord>(metadata, TRIGGERS, account)).filter(({ record }) => record.enabled)
    if (enabled.length === 0) return count
    for (const held of enabled) {
      const { state } = held.record
      const next = state === 'Creating' || state === 'Deleting' ? state : 'Disabling'
      if (await amend(metadata, held, { enabled: false, state: next, changedAt: now })) count += 1
    }
  }
}

/** Returns false if the record has changed since it was read. */
export function amend<T>(metadata: Metadata, { key, version, record }: Held<T>, change: Partial<T>): Promise<boolean> {
  return metadata.commit({
    guards: [{ key, version }],
    puts: [{ key, value: JSON.stringify({ ...record, ...change }) }],
  })
}

async function read<T>(metadata: Metadata, prefix: string, account: string): Promise<Held<T>[]> {
  const entries = await metadata.list(`${prefix}${account}/`)
  return entries.map(({ key, version, value }) => ({ key, version, record: JSON.parse(value) as T }))
}
