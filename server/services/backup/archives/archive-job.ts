/**
 * Archives the logs of tables with point-in-time recovery before they are trimmed. The job also takes new base
 * snapshots and removes data older than the recovery period. After a gap in a log, it continues from a new base.
 */

import { abortedWhen, type Signal } from '../../../base/async/signal.ts'
import { passedTime } from '../../../base/clock.ts'
import { Checkpoints } from '../../../cluster/consumers/checkpoints.ts'
import { listJobs } from '../../../cluster/jobs/account-jobs.ts'
import { cancellableStore } from '../../../cluster/jobs/cancellable-store.ts'
import type { JobSource, Task } from '../../../cluster/jobs/job-runner.ts'
import { allRecords } from '../../../cluster/state/database.ts'
import { withVersionForAffected, withVersionForAll } from '../../../cluster/state/tables/schema-versions.ts'
import { TimeFloor } from '../../../cluster/state/time/time-floor.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { isFarAhead } from '../../../engine/partition/entry-time.ts'
import { ARCHIVES, BACKUPS, BULK_OPERATIONS, TABLES } from '../../../ports/metadata/keys.ts'
import type { MetadataEntry } from '../../../ports/metadata/metadata.ts'
import { deleteAll } from '../../../ports/objects/objects.ts'
import { type BulkRecord, isRunning } from '../bulk/records.ts'
import { isRevert } from '../bulk/reverts/records.ts'
import type { DepsWith } from '../deps.ts'
import { EXPORT_ROOTS, type ExportRecord } from '../exports/exports.ts'
import {
  type ArchiveRecord,
  archiveKey,
  archiveObjects,
  archivesKeptBy,
  type BackupRecord,
  storedRecordNames,
} from '../records.ts'
import { otherPartitions } from '../snapshots/cut.ts'
import { DAY_MS, hasSameArchive, isArchived, withNewArchive } from './archives.ts'
import { awaitsBase, baseJobId, takeBase } from './bases.ts'
import { deleteExpired, expire } from './expiry.ts'
import { reportGap } from './gaps.ts'
import { IdleArchives } from './idle-archives.ts'
import { readArchive } from './latest-time.ts'
import { copyLogs, retainLogs, SteppedBack } from './log-copy.ts'

/** `poll` makes the job runner ask for tasks now. */
type ArchiveJobDeps = DepsWith<'tables' | 'leaders' | 'objects' | 'parallelism' | 'random' | 'logger'> & {
  poll(): void
}

/** This interval bounds the writes that the archive lacks when a disk is lost. */
const INTERVAL_MS = 10_000
/** Requested rounds are at least this far apart. */
const MIN_INTERVAL_MS = 200
/** While no archive is begun or ended, the records are searched for unused ones only this often. */
const TIDY_MS = 60_000
/** A new base is taken only after this many bytes of entries. */
const MIN_BASE_BYTES = 64 * 1024 * 1024
/** The last round of a deleted table can lose against a regular one, and against the end of the archive's idleness. */
const LAST_ROUNDS = 3

export class ArchiveJob implements JobSource {
  readonly watched = [TABLES]
  readonly #deps: ArchiveJobDeps
  /** The monotonic time of the last round, by table id. */
  readonly #rounds = new Map<string, number>()
  readonly #requested = new Set<string>()
  readonly #baseBytes: number
  readonly #checkpoints: Checkpoints
  readonly #floor: TimeFloor
  readonly #idle: IdleArchives
  /** The tables whose rounds are running. */
  readonly #running = new Set<string>()
  /** The saved records that ask for a base or a deletion, by table id. */
  readonly #asking = new Map<string, ArchiveRecord>()
  #advancedAt = Number.NEGATIVE_INFINITY
  /** The keys of the archives of the tables when no other archive was last found to be unused, and the monotonic time. */
  #tidy: { keys: string; at: number } | undefined

  /** A new base is taken when the entries since the last base exceed both its size and `baseBytes`. */
  constructor(deps: ArchiveJobDeps, baseBytes = MIN_BASE_BYTES) {
    this.#deps = deps
    this.#baseBytes = baseBytes
    this.#checkpoints = new Checkpoints(deps.metadata, deps.clock)
    this.#floor = new TimeFloor(deps)
    this.#idle = new IdleArchives(deps, this.#checkpoints, this.#floor)
  }

  get isAwake(): boolean {
    return !this.#idle.isEmpty || this.#asking.size > 0
  }

  /** Starts the next round of the table as soon as possible. */
  want(tableId: string): void {
    const { clock, poll } = this.#deps
    this.#requested.add(tableId)
    clock.after(Math.max(0, MIN_INTERVAL_MS - this.#age(tableId)), poll)
  }

  /**
   * Archives the last writes of a table that awaits its final backup. If that fails, the history ends with the previous
   * round, and the deletion goes on. Errors: Aborted.
   */
  async finish(table: TableRecord, signal: Signal): Promise<void> {
    const { metadata, logger } = this.#deps
    if (!table.pointInTimeRecovery) return
    try {
      for (let round = 0; round < LAST_ROUNDS; round++) {
        const stored = await readArchive(metadata, archiveKey(table.id, table.pointInTimeRecovery.id))
        if (!stored?.record.bases.length || stored.record.latest >= table.farewell!.time) return
        await this.#round(table, signal)
      }
    } catch (err) {
      signal.throwIfAborted()
      logger.warn({ err, table: qualifiedName(table) }, 'the history of a deleted table lacks its last seconds')
    }
  }

  async tasks(): Promise<Task[]> {
    const all = this.#cachedTables()
    const live = all.filter(isArchived)
    await this.#advanceIdle(live)
    const unused = await this.#unusedArchives(all)
    const tasks = this.#sideTasks(live)
    for (const table of live) {
      const isRequested = this.#requested.has(table.id)
      if (this.#running.has(table.id) || (!isRequested && this.#idle.has(table.id))) continue
      if (this.#age(table.id) < (isRequested ? MIN_INTERVAL_MS : INTERVAL_MS)) continue
      await this.#idle.wake(table.id)
      tasks.push({ key: `archive/${table.id}`, run: signal => this.#archive(table, signal) })
    }
    for (const entry of unused) tasks.push({ key: entry.key, run: signal => this.#remove(entry, signal) })
    return tasks
  }

  /** These tasks can take hours, so no round waits for them. */
  #sideTasks(live: TableRecord[]): Task[] {
    const tables = new Map(this.#asking.size > 0 ? live.map(table => [table.id, table]) : [])
    return [...this.#asking].flatMap(([id, { id: archive, nextBase, expired }]) => {
      const table = tables.get(id)
      if (!table || table.pointInTimeRecovery!.id !== archive) {
        this.#asking.delete(id)
        return []
      }
      const { metadata, objects } = this.#deps
      const base = this.#sideTask('base', table, async (record, signal) => {
        if (record.nextBase) await this.#takeBase(table, record, signal)
      })
      const expiry = this.#sideTask('expiry', table, async (record, signal) => {
        if (record.expired) await deleteExpired(record, metadata, cancellableStore(objects, signal))
      })
      return [...(nextBase ? [base] : []), ...(expired ? [expiry] : [])]
    })
  }

  async #takeBase(table: TableRecord, record: ArchiveRecord, signal: Signal): Promise<void> {
    const lastRound = this.#rounds.get(table.id)
    await takeBase(table, record, this.#deps, signal)
    delete this.#asking.get(table.id)?.nextBase
    // A round that has overlapped the base may not have advanced the latest time, for which a request may be waiting.
    if (this.#running.has(table.id) || this.#rounds.get(table.id) !== lastRound) this.want(table.id)
  }

  /** The work gets the current record, and ends when the table is no longer archived. */
  #sideTask(name: string, table: TableRecord, work: (record: ArchiveRecord, signal: Signal) => Promise<void>): Task {
    const { metadata, tables } = this.#deps
    const isOver = () => !hasSameArchive(tables.find(qualifiedName(table)), table)
    const run = async (signal: Signal) => {
      const stored = await readArchive(metadata, archiveKey(table.id, table.pointInTimeRecovery!.id))
      const own = abortedWhen(() => signal.aborted || isOver())
      if (stored) await work(stored.record, own).catch(error => (isOver() ? undefined : Promise.reject(error)))
    }
    return { key: `${name}/${table.id}`, run }
  }

  async #advanceIdle(live: TableRecord[]): Promise<void> {
    const now = this.#deps.clock.monotonic()
    if (now - this.#advancedAt < INTERVAL_MS) return
    this.#advancedAt = now
    const tables = new Map(live.map(table => [table.id, table]))
    await this.#idle.advance(id => tables.get(id))
  }

  /** The cache can lag, and it lacks the tables of other regions, so the metadata must confirm every removal. */
  async #unusedArchives(cached: TableRecord[]): Promise<MetadataEntry[]> {
    const { metadata, clock } = this.#deps
    const current = cached.flatMap(({ id, pointInTimeRecovery: own }) => (own ? archiveKey(id, own.id) : []))
    const keys = current.sort().join()
    if (this.#tidy?.keys === keys && clock.monotonic() - this.#tidy.at < TIDY_MS) return []
    const unusedBy = async (tables: TableRecord[], archives: MetadataEntry[]) => {
      const kept = await this.#archivesInUse(tables)
      for (const { id, pointInTimeRecovery } of tables) {
        if (!pointInTimeRecovery) continue
        const { since, days, earlier = [] } = pointInTimeRecovery
        const isRecent = passedTime(this.#deps.clock) < since + days * DAY_MS
        for (const archive of [pointInTimeRecovery.id, ...(isRecent ? earlier : [])]) kept.add(archiveKey(id, archive))
      }
      return archives.filter(({ key }) => !kept.has(key))
    }
    const archives = await metadata.list(ARCHIVES)
    await this.#idle.tidy(archives.map(({ value }) => JSON.parse(value)))
    this.#tidy = archives.map(({ key }) => key).join() === keys ? { keys, at: clock.monotonic() } : undefined
    const candidates = archives.length > 0 ? await unusedBy(cached, archives) : []
    if (candidates.length === 0) return []
    const stored = (await metadata.list(TABLES)).map(({ value }) => JSON.parse(value) as TableRecord)
    // A backup names an archive before the table's record is removed, so the backups must be read after the tables.
    const backups = (await metadata.list(BACKUPS)).map(({ value }) => JSON.parse(value) as BackupRecord)
    const named = new Set(backups.flatMap(archivesKeptBy))
    const unused = (await unusedBy(stored, candidates)).filter(({ key }) => !named.has(key))
    if (candidates.every(({ key }) => named.has(key))) this.#tidy = { keys, at: clock.monotonic() }
    return unused
  }

  /** Returns the tables that have an archive or are being filled, possibly from one. */
  #cachedTables(): TableRecord[] {
    return allRecords(this.#deps.tables).filter(({ pointInTimeRecovery, filling }) => pointInTimeRecovery || filling)
  }

  #age(tableId: string): number {
    return this.#deps.clock.monotonic() - (this.#rounds.get(tableId) ?? Number.NEGATIVE_INFINITY)
  }

  /** Deleting a table, or disabling its recovery, removes logs that a round may be reading. That is not a failure. */
  async #archive(table: TableRecord, signal: Signal): Promise<void> {
    this.#running.add(table.id)
    try {
      await this.#round(table, signal)
      if (this.#requested.has(table.id)) this.want(table.id)
    } catch (error) {
      if (error instanceof SteppedBack) await this.#beginAgain(table, error)
      else if (signal.aborted || (await this.#isStillArchived(table))) throw error
    } finally {
      this.#running.delete(table.id)
    }
  }

  /**
   * Begins a new archive after a clock was set back. The earlier archive ends before that step, and can still restore
   * the times that it covers.
   */
  async #beginAgain(table: TableRecord, err: SteppedBack): Promise<void> {
    const { tables, random, logger } = this.#deps
    const name = qualifiedName(table)
    logger.warn({ err, table: name }, 'point-in-time recovery begins a new archive, because a clock was set back')
    await tables.change(name, (current, now) =>
      hasSameArchive(current, table) ? withNewArchive(current, random.uuid(), now) : current,
    )
  }

  async #isStillArchived(table: TableRecord): Promise<boolean> {
    return hasSameArchive(await this.#deps.tables.latest(qualifiedName(table)), table)
  }

  async #round(table: TableRecord, signal: Signal): Promise<void> {
    const { metadata, clock } = this.#deps
    this.#requested.delete(table.id)
    const { id } = table.pointInTimeRecovery!
    const key = archiveKey(table.id, id)
    // The rounds that begin together share one commit.
    const time = this.#floor.now()
    await this.#floor.raise(time)
    const entry = await readArchive(metadata, key)
    const record = entry?.record ?? { tableId: table.id, id, bases: [], archived: {}, since: 0, latest: 0 }
    if (isFarAhead(record.latest, clock.now())) throw new SteppedBack('the latest restorable time is far ahead')
    const archivedBefore = JSON.stringify(record.archived)
    await this.#askForBase(table, record, await retainLogs(table, record, this.#deps))
    await copyLogs(table, record, time, this.#deps, signal)
    // After a concurrent split or merge, the new partitions may have writes that this round did not copy.
    const isComplete = !awaitsBase(record) && !(await otherPartitions(table, this.#deps))
    if (isComplete) record.latest = Math.max(record.latest, time)
    await this.#expire(table, record, signal)
    if (JSON.stringify(record.archived) !== archivedBefore) await this.#store(record)
    const guard = { key, version: entry?.version ?? 0 }
    // The guard fails if another process has changed or removed the archive.
    if (!(await this.#checkpoints.save(guard, { key, value: JSON.stringify(record) }))) return
    this.#rounds.set(table.id, clock.monotonic())
    if (record.nextBase || record.expired) this.#asking.set(table.id, record)
    else this.#asking.delete(table.id)
    if (record.nextBase) this.#deps.poll()
    if (!entry) this.#tidy = undefined
    await this.#markRetiredArchived(table)
    // Only a round that has copied nothing has released all entries of the logs.
    if (!isComplete || JSON.stringify(record.archived) !== archivedBefore || this.#asking.has(table.id)) return
    const dueAt = (record.bases[1]?.time ?? Number.POSITIVE_INFINITY) + table.pointInTimeRecovery!.days * DAY_MS
    this.#idle.offer({ table, record, dueAt })
  }

  async #store(record: ArchiveRecord): Promise<void> {
    record.storedAs = record.storedAs === 0 ? 1 : 0
    await this.#deps.objects.put(storedRecordNames(record)[record.storedAs]!, Buffer.from(JSON.stringify(record)))
  }

  /** Marks retired partitions as fully archived, which allows the trimming of their logs and their removal. */
  async #markRetiredArchived({ name, account, id, retired = [] }: TableRecord): Promise<void> {
    if (retired.every(({ archived }) => archived)) return
    const ids = new Set(retired.map(partition => partition.id))
    await this.#deps.tables.change(qualifiedName({ name, account }), current => {
      if (current.id !== id) return current
      const marked = current.retired?.map(each => (ids.has(each.id) ? { ...each, archived: true } : each))
      // A split that is making its children waits until they have the table's latest version.
      const withVersion = current.resharding?.phase === 'making' ? withVersionForAll : withVersionForAffected
      return withVersion({ ...current, retired: marked })
    })
  }

  /** A base is due in the first round, after a gap, and when the entries since the last one have outgrown it. */
  async #askForBase(table: TableRecord, record: ArchiveRecord, hasGap: boolean): Promise<void> {
    const { bases, since, latest, nextBase } = record
    const isOutgrown = bases.length === 0 || since > Math.max(this.#baseBytes, bases.at(-1)!.bytes)
    if (!hasGap && (nextBase || !isOutgrown)) return
    if (hasGap && !(await this.#isStillArchived(table)))
      throw new Error(`the table ${qualifiedName(table)} is no longer archived`)
    const gapFrom = hasGap && bases.length > 0 ? latest || bases[0]!.time : undefined
    if (gapFrom !== undefined) await reportGap(this.#deps, table, gapFrom)
    record.nextBase = { after: this.#deps.clock.now(), since, gapFrom }
  }

  /** Keeps the last base before the window, all later ones, and the entries from there on. */
  async #expire(table: TableRecord, record: ArchiveRecord, signal: Signal): Promise<void> {
    const begin = passedTime(this.#deps.clock) - table.pointInTimeRecovery!.days * DAY_MS
    const oldest = record.bases.findLastIndex(({ time }) => time <= begin)
    if (oldest <= 0 || (await this.#archivesInUse(this.#cachedTables())).has(archiveKey(record.tableId, record.id)))
      return
    await expire(record, oldest, cancellableStore(this.#deps.objects, signal))
  }

  /** Returns the keys of the archives that restores, exports or reverts are reading. */
  async #archivesInUse(tables: TableRecord[]): Promise<Set<string>> {
    const { metadata } = this.#deps
    const restored = tables.map(({ filling }) => filling).filter(filling => filling?.kind === 'archive')
    const exports = (await listJobs<ExportRecord>(metadata, EXPORT_ROOTS)).map(({ record }) => record)
    const exported = exports.filter(({ status }) => status === 'IN_PROGRESS').map(({ archive }) => archive)
    const bulk = (await listJobs<BulkRecord>(metadata, [BULK_OPERATIONS])).map(({ record }) => record)
    const reverted = bulk
      .filter(isRunning)
      .filter(isRevert)
      .map(({ period }) => period)
    return new Set([...restored, ...exported, ...reverted].map(({ tableId, archive }) => archiveKey(tableId, archive)))
  }

  async #remove({ key, version, value }: MetadataEntry, signal: Signal): Promise<void> {
    const record = JSON.parse(value) as ArchiveRecord
    await this.#deps.parallelism.jobs.end(baseJobId(record))
    await deleteAll(cancellableStore(this.#deps.objects, signal), archiveObjects(record))
    await this.#deps.metadata.commit({ guards: [{ key, version }], deletes: [key] })
  }
}
