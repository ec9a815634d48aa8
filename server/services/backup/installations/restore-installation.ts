/**
 * Restores the tables of a lost installation from the backup store. They keep their IDs and settings, and get new
 * partitions, which the restore job fills. Keys and roles are not restored: the operator creates them from resources.
 */

import { poll } from '../../../base/async/retry.ts'
import { FatalError } from '../../../base/fatal-error.ts'
import { isAny } from '../../../cluster/recovery/copies.ts'
import { type Plan, type PlannedTable, timeText } from '../../../cluster/recovery/plan.ts'
import { placementOf } from '../../../cluster/recovery/renew-table.ts'
import type { RecoveryDeps } from '../../../cluster/recovery/survey.ts'
import { readInstallation } from '../../../cluster/state/installation/installation.ts'
import type { MetadataCopy } from '../../../cluster/state/installation/recovery-calls.ts'
import { realmOf } from '../../../cluster/state/records.ts'
import { tableChanges } from '../../../cluster/state/tables/table-changes.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import { tableArn } from '../../../data/model/arn.ts'
import type { Filling, PartitionSlice, TableRecord } from '../../../data/model/table.ts'
import * as keys from '../../../ports/metadata/keys.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import { withSharedTime } from '../archives/latest-time.ts'
import { type ArchiveRecord, archiveKey, archivesKeptBy, type BackupRecord } from '../records.ts'
import { recordsOf } from './copy-task.ts'
import { findPredecessors, NO_PREDECESSORS } from './predecessors.ts'
import { foreignCopies, getCopy, getFence, openCopy, putFence, type StoredCopy } from './stored-copy.ts'

export type StoreOptions = {
  store: ObjectStore
  /** The URL of the store, if it belongs to another installation and is only read. */
  foreignUrl?: string
  fromInstallation?: string
  /** Epoch milliseconds. */
  time?: number
  startEmpty?: boolean
}

type Put = { key: string; value: string }
/** `needs` are the records of the table's source. */
type Restoration = PlannedTable & { key: string; table: TableRecord; filling?: Filling; needs: Put[] }

/** An installation whose copy is younger than this is probably running. */
const ALIVE_MS = 30_000
/** Archives that are further behind the others do not hold the common time back. */
const LATE_MS = 20_000
const CHECK_MS = 1000

const SETTINGS = [keys.ACCOUNTS, keys.NAMESPACES, keys.QUOTAS, keys.TABLE_OWNERS, keys.TABLE_KEYS]

/** Returns undefined if there is nothing to restore. Errors: FatalError; those of the metadata and the store. */
export async function planInstallation(deps: RecoveryDeps, options: StoreOptions): Promise<Plan | undefined> {
  const { metadata, clock } = deps
  const { store, foreignUrl, fromInstallation } = options
  const own = (await readInstallation(metadata))!
  const isAsked = foreignUrl !== undefined || (fromInstallation !== undefined && fromInstallation !== own)
  if (!isAsked && (await findPredecessors(metadata, store)).names.length === 0) return undefined
  if (options.startEmpty) {
    const finding = 'The tables of other installations stay in the backup store, and their names become free.'
    return {
      finding,
      tables: [],
      notes: [],
      silent: [],
      apply: async () => void (await metadata.commit(NO_PREDECESSORS)),
    }
  }
  const candidates = await foreignCopies(store, own)
  const stored = fromInstallation ? await getCopy(store, fromInstallation) : candidates[0]
  if (!stored) throw new FatalError('The backup store holds no tables of another installation. See --start-empty.')
  const copy = await openCopy(stored, deps.encryption).catch((error: Error) => {
    throw new FatalError(`The metadata in the backup store needs the key of the lost installation: ${error.message}.`)
  })
  const present = new Map((await metadata.list('')).map(({ key, value }) => [key, value]))
  const restorations = restorationsOf(copy, present, options)
  const accountIn = (value = '{}') => (JSON.parse(value) as { account?: string }).account
  const moved = Object.entries(copy.records).filter(
    ([key, { value }]) => key.startsWith(keys.NAMESPACES) && accountIn(present.get(key) ?? value) !== accountIn(value),
  )
  const others = candidates.filter(({ id }) => id !== stored.id).map(({ id }) => id)
  const use = foreignUrl ? 'only reads the store, and restores no triggers' : 'takes over its backups and archives'
  return {
    finding: `The backup store holds the installation ${stored.id} as of ${timeText(stored.time)}. This one ${use}.`,
    tables: restorations,
    withoutSource: restorations.flatMap(({ name, filling }) => (filling ? [] : name)),
    notes: [
      ...moved.map(
        ([key]) => `The namespace ${key.slice(keys.NAMESPACES.length)} now has another account than its tables.`,
      ),
      ...(others.length > 0
        ? [`--from-installation chooses one of the others in the store: ${others.join(', ')}.`]
        : []),
    ],
    silent: [],
    async apply() {
      if (!foreignUrl) await takeOver(store, stored, own, clock.now())
      const restored = restorations.filter(({ filling }) => filling)
      for (const put of settingsOf(copy, restored, foreignUrl !== undefined))
        if (!present.has(put.key)) await metadata.commit({ guards: [{ key: put.key, version: 0 }], puts: [put] })
      for (const restoration of restored) if (!present.has(restoration.key)) await create(restoration, deps, foreignUrl)
      await untilFilled(restored, deps)
      if (!foreignUrl) await metadata.commit(NO_PREDECESSORS)
    },
  }
}

async function takeOver(store: ObjectStore, { id, time }: StoredCopy, own: string, now: number): Promise<void> {
  if ((await getFence(store, id)).successor === own) return
  if (now - time < ALIVE_MS)
    throw new FatalError(
      `The installation ${id} has written to the store ${Math.round((now - time) / 1000)} s ago, and may be running. ` +
        'Stop it and try again. To rehearse, give this installation another --backup-store, and use --from-store.',
    )
  await putFence(store, id, { successor: own })
}

/** All archived tables get the same time, so that transactions between them stay whole. */
function restorationsOf(copy: MetadataCopy, present: Map<string, string>, options: StoreOptions): Restoration[] {
  const tables = recordsOf<TableRecord>(copy, keys.TABLES).filter(({ record }) => record.status !== 'DELETING')
  const valueAt = (key: string) => copy.records[key]?.value
  const archives = new Map(
    recordsOf<ArchiveRecord>(copy, keys.ARCHIVES).map(({ key, record }) => [key, withSharedTime(record, valueAt)]),
  )
  const backups = recordsOf<BackupRecord>(copy, keys.BACKUPS).filter(({ record }) => record.status === 'AVAILABLE')
  const archivesOf = ({ id, pointInTimeRecovery: recovery }: TableRecord) =>
    [...(recovery?.earlier ?? []), recovery?.id]
      .flatMap(archive => archives.get(archiveKey(id, archive ?? '')) ?? [])
      .filter(({ bases }) => bases.length > 0)
  const ends = tables.flatMap(({ record }) => archivesOf(record).at(-1)?.latest ?? [])
  const common = Math.min(...ends.filter(end => end > Math.max(...ends) - LATE_MS))

  return tables.map(({ key, record: table }): Restoration => {
    const about = { key, table, name: qualifiedName(table), needs: [] }
    const other = present.has(key) && (JSON.parse(present.get(key)!) as TableRecord).id !== table.id
    if (other) return { ...about, source: 'none', missing: 'everything: another table has its name' }
    const arn = tableArn(realmOf(key), table.name)
    const from = { tableArn: arn, store: options.foreignUrl }
    const { time: limit = Number.POSITIVE_INFINITY } = options
    const archive = archivesOf(table).findLast(({ bases }) => bases[0]!.time <= limit)
    if (archive) {
      const time = Math.min(archive.latest, options.time ?? Math.max(common, archive.bases[0]!.time))
      const filling = { kind: 'archive' as const, tableId: table.id, archive: archive.id, time, ...from }
      const needs = archivesOf(table).map(each => ({ key: archiveKey(table.id, each.id), value: JSON.stringify(each) }))
      return { ...about, filling, needs, source: 'its archive', missing: `writes after ${timeText(time)}` }
    }
    const backup = backups.findLast(({ record }) => record.table.id === table.id && record.createdAt <= limit)
    if (!backup) return { ...about, source: 'none', missing: 'everything: it has no archive or backup from that time' }
    const { id, name, createdAt: time } = backup.record
    const filling = { kind: 'backup' as const, key: backup.key, backupArn: `${arn}/backup/${id}`, time, ...from }
    // A rehearsal needs the record too. Deleting it there does not touch the foreign store.
    const needs = options.foreignUrl ? [{ key: backup.key, value: JSON.stringify(backup.record) }] : []
    return { ...about, filling, needs, source: `the backup ${name}`, missing: `writes after ${timeText(time)}` }
  })
}

/** Returns the records that are put back before the tables. A rehearsal must not call the functions of triggers. */
function settingsOf(copy: MetadataCopy, restored: Restoration[], isRehearsal: boolean): Put[] {
  const names = new Set(restored.map(({ key }) => key.slice(keys.TABLES.length)))
  const isOfRestored = (key: string, table: string) => names.has(`${key.split('/').slice(1, 3).join('/')}/${table}`)
  return Object.entries(copy.records).flatMap(([key, { value }]) => {
    if (value === undefined) return []
    if (isAny(SETTINGS, key)) return { key, value }
    if (isRehearsal) return []
    if (key.startsWith(keys.BACKUPS)) return recordsOfBackup(copy, { key, value })
    if (key.startsWith(keys.SCALABLE_TARGETS)) return { key, value }
    if (!key.startsWith(keys.TRIGGERS)) return []
    // The stream has new shards, so the trigger needs new checkpoints.
    const trigger = JSON.parse(value) as { table: string; state: string }
    const state = trigger.state === 'Deleting' ? trigger.state : 'Creating'
    return isOfRestored(key, trigger.table) ? { key, value: JSON.stringify({ ...trigger, state }) } : []
  })
}

/** A backup comes before the archives that it keeps, because an archive that nothing uses is deleted. */
function recordsOfBackup({ records }: MetadataCopy, backup: Put): Put[] {
  const record = JSON.parse(backup.value) as BackupRecord
  if (record.status === 'CREATING') return []
  const archives = archivesKeptBy(record).flatMap(key => {
    const value = records[key]?.value
    return value === undefined ? [] : { key, value }
  })
  return [backup, ...archives]
}

/** The archive's record is committed with the table, because an archive that no table uses is deleted. */
async function create(
  { key, table, filling, needs }: Restoration,
  deps: RecoveryDeps,
  foreignUrl?: string,
): Promise<void> {
  const { metadata, random, clock } = deps
  const { resharding, retired, commonVersion, pastStreams, pointInTimeRecovery, updating, matchedSource, ...settings } =
    table
  const anew = (slices: PartitionSlice[]) => slices.map(({ from, to }) => ({ id: random.uuid(), from, to }))
  const record: TableRecord = {
    ...settings,
    status: 'CREATING',
    schemaVersion: 1,
    // Archives have no stamps, so a global table returns as a regional one.
    group: undefined,
    filling,
    partitions: anew(table.partitions),
    globalIndexes: table.globalIndexes
      .filter(({ status }) => status !== 'DELETING')
      .map(({ backfilling: _, ...index }) => ({ ...index, status: 'CREATING', partitions: anew(index.partitions) })),
  }
  if (pointInTimeRecovery && !foreignUrl) {
    const { id, days, earlier = [] } = pointInTimeRecovery
    record.pointInTimeRecovery = { id: random.uuid(), since: clock.now(), days, earlier: [...earlier, id] }
  }
  const { guards, puts } = await tableChanges(metadata, await placementOf(deps), { key, version: 0 }, record)
  if (!(await metadata.commit({ guards, puts: [...puts, ...needs] })))
    throw new FatalError(`The table ${qualifiedName(table)} was created meanwhile. Run the command again.`)
}

/** Errors: FatalError if a source turns out to be damaged. */
async function untilFilled(restored: Restoration[], { metadata, clock }: RecoveryDeps): Promise<void> {
  const failed: string[] = []
  for (const { key, table, name } of restored)
    await poll(clock, { pauseMs: CHECK_MS }, async () => {
      const entry = await metadata.get(key)
      const current = entry && (JSON.parse(entry.value) as TableRecord)
      if (current?.status === 'CREATING') return false
      if (current?.id !== table.id || current.status === 'DELETING' || current.matchedSource === false)
        failed.push(name)
      return true
    })
  if (failed.length > 0)
    throw new FatalError(`These tables could not be restored: ${failed.join(', ')}. The log of the servers says why.`)
}
