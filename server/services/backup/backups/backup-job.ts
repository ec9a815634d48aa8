/** Takes requested backups and the final backups of deleted tables, and removes deleted and expired backups. */

import type { Signal } from '../../../base/async/signal.ts'
import { passedTime } from '../../../base/clock.ts'
import { cancellableStore } from '../../../cluster/jobs/cancellable-store.ts'
import type { Count, JobSource, Task } from '../../../cluster/jobs/job-runner.ts'
import { causeOf } from '../../../cluster/jobs/job-runner.ts'
import { RetryLimit } from '../../../cluster/jobs/retry-limit.ts'
import { allRecords } from '../../../cluster/state/database.ts'
import { problemEntry } from '../../../cluster/state/health/service-problems.ts'
import { readFullTables } from '../../../cluster/state/health/shortages.ts'
import { inRegion } from '../../../cluster/state/records.ts'
import { accountOf, qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { BACKUPS, TABLES } from '../../../ports/metadata/keys.ts'
import type { MetadataEntry, VersionGuard } from '../../../ports/metadata/metadata.ts'
import { BucketDenied, deleteAll, NO_STORE, NO_STORE_MESSAGE } from '../../../ports/objects/objects.ts'
import { readArchive } from '../archives/latest-time.ts'
import type { DepsWith } from '../deps.ts'
import { same } from '../loading/readiness.ts'
import { archiveKey, type BackupRecord, backupKey, backupObjects } from '../records.ts'
import { folderOf } from '../snapshots/manifest.ts'
import { takeSnapshot } from '../snapshots/snapshot.ts'
import type { ObjectRef } from '../snapshots/verified-objects.ts'

const DAY_MS = 24 * 3600 * 1000
/** A backup that keeps failing is abandoned after this time without progress. */
const RETRY_LIMIT_MS = 6 * 3600 * 1000
/** The final backup of a deleted table is kept this long. */
const SYSTEM_DAYS = 35
/**
 * A controller retries an overdue backup this long, because the cluster may just have been restarted or had its clocks
 * corrected.
 */
const MIN_RETRY_MS = 10 * 60_000

type BackupJobDeps = DepsWith<'tables' | 'leaders' | 'objects' | 'parallelism' | 'random' | 'realm' | 'logger'> & {
  /** Archives the last writes of a deleted table. */
  finishArchive?(table: TableRecord, signal: Signal): Promise<void>
}

/** A request's statistics lack the partitions that had no leader then, so those of the snapshot replace them. */
type Taken = Required<Pick<BackupRecord, 'manifest' | 'statistics'>>

export class BackupJob implements JobSource {
  readonly watched = [TABLES, BACKUPS]
  readonly #deps: BackupJobDeps
  /** The time at which a backup first failed in this process, by its key. */
  readonly #failingSince = new Map<string, number>()
  /** The keys of the running backups of which this process has stored an object. */
  readonly #begun = new Set<string>()
  readonly #refusals: RetryLimit

  constructor(deps: BackupJobDeps) {
    this.#deps = deps
    this.#refusals = new RetryLimit(deps.clock)
  }

  async tasks(): Promise<Task[]> {
    const { tables, clock } = this.#deps
    const tasks: Task[] = []
    for (const [entry, record] of await this.#records()) {
      const { key } = entry
      if (record.status === 'CREATING') {
        const job = { kind: 'backup' as const, table: record.table.name }
        tasks.push({ key, job, run: (signal, count) => this.#take(entry, record, signal, count) })
      } else if (record.status === 'DELETING') tasks.push({ key, run: signal => this.#remove(entry, record, signal) })
      else if ((record.expiresAt ?? Number.POSITIVE_INFINITY) < passedTime(clock))
        tasks.push({ key, run: () => this.#markDeleting(entry, record) })
    }
    for (const table of allRecords(tables)) {
      if (!table.farewell) continue
      const job = { kind: 'backup' as const, table: table.name }
      tasks.push({
        key: `farewell/${table.id}`,
        job,
        run: (signal, count) => this.#finishDeletion(table, signal, count),
      })
    }
    return tasks
  }

  async #records(): Promise<[MetadataEntry, BackupRecord][]> {
    const { metadata, realm } = this.#deps
    const entries = inRegion(await metadata.list(BACKUPS), realm.region)
    return entries.map(entry => [entry, JSON.parse(entry.value) as BackupRecord])
  }

  /** Takes a backup. A transient failure is thrown, so that the runner tries again. */
  async #take(entry: MetadataEntry, record: BackupRecord, signal: Signal, count: Count): Promise<void> {
    let taken: Taken
    try {
      taken = await this.#snapshot(entry.key, record, signal, count)
    } catch (error) {
      if (signal.aborted || (await this.#isRetryable(error, entry.key, record))) throw error
      await this.#report(
        'BackupFailed',
        record.table,
        `the backup ${record.name} of the table ${qualifiedName(record.table)} failed`,
        error,
      )
      return this.#markDeleting(entry, record)
    }
    // A commit that fails may still have taken effect, so its objects must stay.
    if (await this.#put(entry, { ...record, status: 'AVAILABLE', ...taken }))
      await this.#tidy(entry.key, record, taken.manifest)
  }

  /** `key` is that of the backup's record. */
  async #snapshot(key: string, record: BackupRecord, signal: Signal, count: Count): Promise<Taken> {
    const prefix = `${backupObjects(record)}${this.#deps.clock.now()}/`
    const request = { id: key, kind: 'backup' as const, table: record.table, prefix, signal, count }
    const store = cancellableStore(this.#deps.objects, signal)
    const put = (name: string, bytes: Uint8Array) => store.put(name, bytes).then(() => void this.#begun.add(key))
    const { ref, manifest } = await takeSnapshot(request, { ...this.#deps, objects: { ...store, put } })
    return { manifest: ref, statistics: manifest.statistics ?? record.statistics }
  }

  #forget(key: string): void {
    this.#begun.delete(key)
    this.#failingSince.delete(key)
    this.#refusals.forget(key)
  }

  /** Removes what the attempts at a backup have left, once its manifest is recorded. */
  async #tidy(key: string, record: BackupRecord, manifest: ObjectRef): Promise<void> {
    const { objects, parallelism } = this.#deps
    this.#forget(key)
    await parallelism.jobs.end(key)
    await deleteAll(objects, backupObjects(record), name => !name.startsWith(folderOf(manifest)))
  }

  /** A backup whose rows are frozen needs its table no more. */
  async #isRetryable(error: unknown, key: string, { table, createdAt }: BackupRecord): Promise<boolean> {
    const { tables, clock } = this.#deps
    const advancedAt = await this.#advancedAt(key)
    const current = await tables.latest(qualifiedName(table))
    const isGone = current?.id !== table.id || current.status === 'DELETING'
    if (isGone && advancedAt === undefined) return false
    const progress = advancedAt ?? Number(this.#begun.has(key))
    if (error instanceof BucketDenied) return this.#refusals.allowsAnother(key, error, progress)
    return this.#hasJustFailed(key, advancedAt) || passedTime(clock) < (advancedAt ?? createdAt) + RETRY_LIMIT_MS
  }

  /**
   * Notes a failure. Returns whether the backup has been failing for less than MIN_RETRY_MS since its last progress.
   */
  #hasJustFailed(key: string, advancedAt = 0): boolean {
    const { clock } = this.#deps
    const since = Math.max(advancedAt, this.#failingSince.get(key) ?? clock.now())
    this.#failingSince.set(key, since)
    return passedTime(clock) < since + MIN_RETRY_MS
  }

  /** Returns the time at which the parts of a backup last made progress. */
  async #advancedAt(key: string): Promise<number | undefined> {
    return (await this.#deps.parallelism.jobs.find(key))?.advancedAt
  }

  async #markDeleting(entry: MetadataEntry, record: BackupRecord): Promise<void> {
    await this.#put(entry, { ...record, status: 'DELETING' })
  }

  async #remove(entry: MetadataEntry, record: BackupRecord, signal: Signal): Promise<void> {
    this.#forget(entry.key)
    await this.#deps.parallelism.jobs.end(entry.key)
    await deleteAll(cancellableStore(this.#deps.objects, signal), backupObjects(record))
    await this.#deps.metadata.commit({ guards: [guardOf(entry)], deletes: [entry.key] })
  }

  /** Takes or abandons the final backup of a table, and then lets its deletion continue. */
  async #finishDeletion(table: TableRecord, signal: Signal, count: Count): Promise<void> {
    const { tables } = this.#deps
    try {
      await this.#takeFinalBackup(table, signal, count)
    } catch (error) {
      if (signal.aborted || (await this.#retriesFinalBackup(table))) throw error
      const time = await this.#keepArchive(table)
      const instead = time === undefined ? '' : `, so its archive up to ${new Date(time).toISOString()} is kept as one`
      const event = `the table ${qualifiedName(table)} was deleted without a final backup${instead}`
      await this.#report('FinalBackupMissing', table, event, error)
    }
    await tables.change(qualifiedName(table), ({ farewell: _, ...current }) => {
      same(current, table)
      return current
    })
    this.#forget(this.#finalKey(table))
  }

  /** Full disks cannot wait for hours, because deleting a table is the way to free them. */
  async #retriesFinalBackup(table: TableRecord): Promise<boolean> {
    const { objects, clock, metadata } = this.#deps
    const { id, farewell } = table
    if (objects === NO_STORE) return false
    const advancedAt = (await this.#advancedAt(this.#finalKey(table))) ?? 0
    if (this.#hasJustFailed(this.#finalKey(table), advancedAt)) return true
    const isInTime = passedTime(clock) < Math.max(advancedAt, farewell!.time) + RETRY_LIMIT_MS
    return isInTime && !(await readFullTables(metadata)).has(id)
  }

  #finalKey(table: TableRecord): string {
    return backupKey({ ...this.#deps.realm, account: accountOf(table) }, table.name, table.farewell!.backup)
  }

  /** Logs an abandoned backup and shows it in the cluster status for a day. */
  async #report(
    reason: 'BackupFailed' | 'FinalBackupMissing',
    record: TableRecord,
    event: string,
    error: unknown,
  ): Promise<void> {
    const { metadata, clock, logger } = this.#deps
    const table = qualifiedName(record)
    logger.warn({ err: error, table }, event)
    const what = `${event}: ${causeOf(error)}`
    const doing = 'the backup is not retried; remove the cause before the next one'
    const entry = problemEntry({ reason, table, level: 'note', what, doing, expiresAt: clock.now() + DAY_MS })
    await metadata.commit({ guards: [], puts: [entry] })
  }

  async #takeFinalBackup(table: TableRecord, signal: Signal, count: Count): Promise<void> {
    const { metadata } = this.#deps
    const key = this.#finalKey(table)
    if (await metadata.get(key)) return
    if (this.#deps.objects === NO_STORE) throw new BucketDenied(NO_STORE_MESSAGE)
    await this.#deps.finishArchive?.(table, signal)
    const record = await this.#finalRecord(table)
    const taken = await this.#snapshot(key, record, signal, count)
    if (await this.#put({ key, version: 0 }, { ...record, ...taken })) await this.#tidy(key, record, taken.manifest)
  }

  /**
   * Lets the table's latest archive stand in for its final backup. That needs neither the store nor the partitions.
   * Returns the time that it restores, or undefined if no archive has a snapshot.
   */
  async #keepArchive(table: TableRecord): Promise<number | undefined> {
    const { metadata, parallelism } = this.#deps
    const { id, earlier = [] } = table.pointInTimeRecovery ?? {}
    const key = this.#finalKey(table)
    for (const archive of id === undefined ? [] : [id, ...earlier.toReversed()]) {
      const { bases = [], latest = 0 } = (await readArchive(metadata, archiveKey(table.id, archive)))?.record ?? {}
      if (bases.length === 0) continue
      const createdAt = Math.max(bases[0]!.time, latest)
      await parallelism.jobs.end(key)
      await this.#put({ key, version: 0 }, { ...(await this.#finalRecord(table)), createdAt, archive })
      return createdAt
    }
    return undefined
  }

  async #finalRecord(table: TableRecord): Promise<BackupRecord> {
    const { farewell, ...source } = table
    const { backup: id, time } = farewell!
    return {
      id,
      name: `${table.name}$DeletedTableBackup`,
      type: 'SYSTEM',
      status: 'AVAILABLE',
      createdAt: time,
      expiresAt: time + SYSTEM_DAYS * DAY_MS,
      table: source,
      statistics: (await this.#deps.tables.statistics(table)).table,
    }
  }

  /** Returns false if the record was changed concurrently. */
  #put(entry: VersionGuard, record: BackupRecord): Promise<boolean> {
    const value = JSON.stringify(record)
    return this.#deps.metadata.commit({ guards: [guardOf(entry)], puts: [{ key: entry.key, value }] })
  }
}

function guardOf({ key, version }: VersionGuard): VersionGuard {
  return { key, version }
}
