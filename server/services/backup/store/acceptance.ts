/**
 * Continues with a backup store that lacks objects, at an administrator's request. The records are reduced to what the
 * store has, and no object is deleted. The guard refuses all jobs until the last step, so this can be repeated.
 */
import type { JobSource } from '../../../cluster/jobs/job-runner.ts'
import { allRecords } from '../../../cluster/state/database.ts'
import { problemEntry } from '../../../cluster/state/health/service-problems.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import { ARCHIVES, BACKUPS } from '../../../ports/metadata/keys.ts'
import { getWhole, type ObjectStore, type StoreGuard, StoreOutdated } from '../../../ports/objects/objects.ts'
import { DAY_MS, withNewArchive } from '../archives/archives.ts'
import { readArchive } from '../archives/latest-time.ts'
import type { DepsWith } from '../deps.ts'
import { type ArchiveRecord, archiveKey, type BackupRecord, storedRecordNames } from '../records.ts'

type AcceptanceDeps = DepsWith<'guardedStore' | 'tables' | 'objects' | 'parallelism' | 'random' | 'logger'>

/** A code is valid for one loss, so an option that stays set accepts no later one. */
export function acceptanceJob(deps: AcceptanceDeps, code: string): JobSource {
  const { guardedStore: guard } = deps
  const run = () =>
    guard!.check().catch(async error => {
      if (!(error instanceof StoreOutdated)) throw error
      if (error.code === code) await acceptStore(deps, guard!, code)
    })
  return { tasks: async () => (guard?.isOutdated ? [{ key: 'acceptance', run }] : []) }
}

/** Errors: those of the metadata and the store; KeyUnavailable. */
async function acceptStore(deps: AcceptanceDeps, guard: StoreGuard, code: string): Promise<void> {
  const { metadata, clock, logger } = deps
  // Their checkpoints name objects that the store may lack.
  await deps.parallelism.jobs.end()
  await beginNewArchives(deps)
  for (const { key } of await metadata.list(ARCHIVES)) while (!(await cutArchive(deps, guard.unguarded, key)));
  const lost = await forgetMissingBackups(deps, guard.unguarded)
  const what = `an empty or older backup store was accepted: ${lost} of the backups are lost, and point-in-time recovery starts again`
  const doing =
    "take new backups; the controller's log names the lost ones, and the times that each archive still covers"
  const problem = problemEntry({ reason: 'BackupFailed', level: 'note', what, doing, expiresAt: clock.now() + DAY_MS })
  await metadata.commit({ guards: [], puts: [problem] })
  await guard.accept(code)
  logger.warn({}, what)
}

/** The logs no longer have the entries that the store lacks, so no archive can be continued. */
async function beginNewArchives({ tables, random }: AcceptanceDeps): Promise<void> {
  for (const table of allRecords(tables).filter(({ pointInTimeRecovery }) => pointInTimeRecovery))
    await tables.change(qualifiedName(table), (current, now) => withNewArchive(current, random.uuid(), now))
}

/** Ends an archive where this store's copy of its record ends. Returns false if the record has just changed. */
async function cutArchive(deps: AcceptanceDeps, store: ObjectStore, key: string): Promise<boolean> {
  const { metadata, logger } = deps
  const entry = await readArchive(metadata, key)
  if (!entry) return true
  const stored = await storedRecord(deps, store, entry.record)
  const record: ArchiveRecord = { ...(stored ?? entry.record), bases: [], nextBase: undefined, isCut: true }
  for (const base of (stored ?? entry.record).bases) if (await has(store, base.manifest.name)) record.bases.push(base)
  // Without a stored record, only the time before the last snapshot is known to be complete.
  if (!stored) record.latest = Math.min(record.latest, (record.bases.at(-1)?.time ?? 1) - 1)
  const guards = [{ key, version: entry.version }]
  if (!(await metadata.commit({ guards, puts: [{ key, value: JSON.stringify(record) }] }))) return false
  const covers = record.bases[0]
    ? [record.bases[0].time, record.latest].map(ms => new Date(ms).toISOString())
    : 'nothing'
  logger.warn({ tableId: record.tableId, covers }, 'an archive was reduced to what the backup store has')
  return true
}

/** Returns the latest copy of an archive's record whose segments the store has. */
async function storedRecord(
  { objects }: AcceptanceDeps,
  store: ObjectStore,
  archive: ArchiveRecord,
): Promise<ArchiveRecord | undefined> {
  const whole: ArchiveRecord[] = []
  for (const name of storedRecordNames(archive)) {
    if (!(await has(store, name))) continue
    const record = JSON.parse(String(await getWhole(objects, name))) as ArchiveRecord
    if (!record.lastSegment || (await has(store, record.lastSegment))) whole.push(record)
  }
  return whole.sort((a, b) => b.latest - a.latest)[0]
}

/** A manifest is written last, so a store that has it has the whole backup. Returns the number of the others. */
async function forgetMissingBackups({ metadata, logger }: AcceptanceDeps, store: ObjectStore): Promise<number> {
  let lost = 0
  for (const { key, version, value } of await metadata.list(BACKUPS)) {
    const record = JSON.parse(value) as BackupRecord
    const { status, manifest, archive, table, name } = record
    if (status !== 'AVAILABLE' || (manifest && (await has(store, manifest.name)))) continue
    const left = archive ? (await readArchive(metadata, archiveKey(table.id, archive)))?.record : undefined
    // The guards fail only if the backup is being deleted anyway.
    if (left?.bases[0] && left.bases[0].time <= left.latest) {
      const shortened = JSON.stringify({ ...record, createdAt: Math.min(record.createdAt, left.latest) })
      await metadata.commit({ guards: [{ key, version }], puts: [{ key, value: shortened }] })
      continue
    }
    await metadata.commit({ guards: [{ key, version }], deletes: [key] })
    logger.warn(
      { table: qualifiedName(table), backup: name },
      'a backup is not in the backup store, and is no longer listed',
    )
    lost += 1
  }
  return lost
}

async function has(store: ObjectStore, name: string): Promise<boolean> {
  for await (const entry of store.list(name)) if (entry.name === name) return true
  return false
}
