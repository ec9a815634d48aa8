/** Takes requested backups and the final backups of deleted tables, and removes deleted and expired backups. */

import type { Signal } from '../../../base/signal.ts'
import { cancellableStore } from '../../../cluster/jobs/cancellable-store.ts'
import type { Count, JobSource, Task } from '../../../cluster/jobs/job-runner.ts'
import { causeOf } from '../../../cluster/jobs/job-runner.ts'
import { allRecords } from '../../../cluster/state/database.ts'
import { inRegion } from '../../../cluster/state/records.ts'
import { problemEntry } from '../../../cluster/state/service-problems.ts'
import { readFullTables } from '../../../cluster/state/shortages.ts'
import { accountOf, qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { BACKUPS, TABLES } from '../../../ports/metadata/keys.ts'
import type { MetadataEntry, VersionGuard } from '../../../ports/metadata/metadata.ts'
import { BucketDenied, deleteAll, NO_STORE, NO_STORE_MESSAGE } from '../../../ports/objects/objects.ts'
import type { DepsWith } from '../deps.ts'
import { type BackupRecord, backupKey, backupObjects } from '../records.ts'
import { same } from '../restores/restore-job.ts'
import { takeSnapshot } from '../snapshots/snapshot.ts'

const DAY_MS = 24 * 3600 * 1000
/** A backup that keeps failing is abandoned after this time. */
const RETRY_LIMIT_MS = 6 * 3600 * 1000
/** The final backup of a deleted table is kept this long. */
const SYSTEM_DAYS = 35
/** A new controller retries an overdue final backup this long, because the cluster may just have been restarted. */
const MIN_RETRY_MS = 10 * 60_000

type BackupJobDeps = DepsWith<'tables' | 'leaders' | 'objects' | 'random' | 'realm' | 'logger'>

export class BackupJob implements JobSource {
  readonly watched = [TABLES, BACKUPS]
  readonly #deps: BackupJobDeps
  /** The time at which a final backup first failed in this process, by table id. */
  readonly #failingSince = new Map<string, number>()

  constructor(deps: BackupJobDeps) {
    this.#deps = deps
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
      else if ((record.expiresAt ?? Number.POSITIVE_INFINITY) < clock.now())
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

  /** Takes a backup. A transient failure is thrown, so that the runner retries with a new snapshot. */
  async #take(entry: MetadataEntry, record: BackupRecord, signal: Signal, count: Count): Promise<void> {
    const { objects, clock } = this.#deps
    const all = backupObjects(record)
    // Each attempt has its own prefix, because a former controller may still be writing.
    const own = `${all}${clock.now()}/`
    let manifest: BackupRecord['manifest']
    try {
      manifest = (await takeSnapshot(record.table, this.#deps, own, signal, count)).ref
    } catch (error) {
      // What is left is removed after the next attempt, or with the backup.
      if (!signal.aborted) await deleteAll(objects, own).catch(() => {})
      if (signal.aborted || (await this.#isRetryable(error, record))) throw error
      await this.#report(
        'BackupFailed',
        record.table,
        `the backup ${record.name} of the table ${qualifiedName(record.table)} failed`,
        error,
      )
      return this.#markDeleting(entry, record)
    }
    // A commit that fails may still have taken effect, so its objects must stay.
    if (!(await this.#put(entry, { ...record, status: 'AVAILABLE', manifest }))) return
    for await (const { name } of objects.list(all)) if (!name.startsWith(own)) await objects.delete(name)
  }

  async #isRetryable(error: unknown, { table, createdAt }: BackupRecord): Promise<boolean> {
    const { tables, clock } = this.#deps
    const current = await tables.latest(qualifiedName(table))
    if (current?.id !== table.id || current.status === 'DELETING' || error instanceof BucketDenied) return false
    return clock.now() < createdAt + RETRY_LIMIT_MS
  }

  async #markDeleting(entry: MetadataEntry, record: BackupRecord): Promise<void> {
    await this.#put(entry, { ...record, status: 'DELETING' })
  }

  async #remove(entry: MetadataEntry, record: BackupRecord, signal: Signal): Promise<void> {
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
      await this.#report(
        'FinalBackupMissing',
        table,
        `the table ${qualifiedName(table)} was deleted without a final backup`,
        error,
      )
    }
    await tables.change(qualifiedName(table), ({ farewell: _, ...current }) => {
      same(current, table)
      return current
    })
    this.#failingSince.delete(table.id)
  }

  /** Full disks cannot wait for hours, because deleting a table is the way to free them. */
  async #retriesFinalBackup({ id, farewell }: TableRecord): Promise<boolean> {
    const { objects, clock, metadata } = this.#deps
    if (objects === NO_STORE) return false
    const since = this.#failingSince.get(id) ?? clock.now()
    this.#failingSince.set(id, since)
    if (clock.now() < since + MIN_RETRY_MS) return true
    return clock.now() < farewell!.time + RETRY_LIMIT_MS && !(await readFullTables(metadata)).has(id)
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
    const { tables, metadata, realm } = this.#deps
    const { backup: id, time } = table.farewell!
    const key = backupKey({ ...realm, account: accountOf(table) }, table.name, id)
    if (await metadata.get(key)) return
    if (this.#deps.objects === NO_STORE) throw new BucketDenied(NO_STORE_MESSAGE)
    const { farewell: _, ...source } = table
    const record: BackupRecord = {
      id,
      name: `${table.name}$DeletedTableBackup`,
      type: 'SYSTEM',
      status: 'AVAILABLE',
      createdAt: time,
      expiresAt: time + SYSTEM_DAYS * DAY_MS,
      table: source,
      statistics: (await tables.statistics(table)).table,
    }
    const { ref } = await takeSnapshot(table, this.#deps, backupObjects(record), signal, count)
    const value = JSON.stringify({ ...record, manifest: ref })
    await metadata.commit({ guards: [{ key, version: 0 }], puts: [{ key, value }] })
  }

  /** Returns false if the record was changed concurrently. */
  #put(entry: MetadataEntry, record: BackupRecord): Promise<boolean> {
    const value = JSON.stringify(record)
    return this.#deps.metadata.commit({ guards: [guardOf(entry)], puts: [{ key: entry.key, value }] })
  }
}

function guardOf({ key, version }: MetadataEntry): VersionGuard {
  return { key, version }
}
