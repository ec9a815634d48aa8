/**
 * Archives the logs of tables with point-in-time recovery before they are trimmed. The job also takes new base
 * snapshots and removes data older than the recovery period. After a gap in a log, it continues from a new base.
 */

import type { Signal } from '../../../base/signal.ts'
import { Checkpoints } from '../../../cluster/consumers/checkpoints.ts'
import { withDescendants } from '../../../cluster/consumers/lineage.ts'
import { listJobs } from '../../../cluster/jobs/account-jobs.ts'
import { cancellableStore } from '../../../cluster/jobs/cancellable-store.ts'
import type { JobSource, Task } from '../../../cluster/jobs/job-runner.ts'
import { allRecords } from '../../../cluster/state/database.ts'
import { withVersionForAffected, withVersionForAll } from '../../../cluster/state/schema-versions.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { PartitionSlice, TableRecord } from '../../../data/model/table.ts'
import { ARCHIVE } from '../../../engine/replica/history.ts'
import { ARCHIVES, TABLES } from '../../../ports/metadata/keys.ts'
import type { MetadataEntry } from '../../../ports/metadata/metadata.ts'
import { deleteAll, type ObjectStore } from '../../../ports/objects/objects.ts'
import type { DepsWith } from '../deps.ts'
import { EXPORT_ROOTS, type ExportRecord } from '../exports/exports.ts'
import { type ArchiveRecord, archiveKey, archiveObjects, storedRecordName } from '../records.ts'
import { leadingHistory } from '../snapshots/partitions.ts'
import { packEntries } from '../snapshots/segment.ts'
import { objectsOf, otherPartitions, readManifest, takeSnapshot } from '../snapshots/snapshot.ts'
import { putVerified } from '../snapshots/verified-objects.ts'
import { archivedSegments, DAY_MS, hasSameArchive, isArchived, segmentName } from './archives.ts'
import { reportGap } from './gaps.ts'
import { IdleArchives } from './idle-archives.ts'
import { readArchive } from './latest-time.ts'

type ArchiveJobDeps = DepsWith<'tables' | 'leaders' | 'objects' | 'random' | 'logger'>

/** This interval bounds the writes that the archive lacks when a disk is lost. */
const INTERVAL_MS = 10_000
/** Requested rounds are at least this far apart. */
const MIN_INTERVAL_MS = 200
/** While no archive is begun or ended, the records are searched for unused ones only this often. */
const TIDY_MS = 60_000
/** A new base is taken only after this many bytes of entries. */
const MIN_BASE_BYTES = 64 * 1024 * 1024
const READ_BYTES = 4 * 1024 * 1024

export class ArchiveJob implements JobSource {
  readonly watched = [TABLES]
  readonly #deps: ArchiveJobDeps
  /** The monotonic time of the last round, by table id. */
  readonly #rounds = new Map<string, number>()
  readonly #requested = new Set<string>()
  readonly #baseBytes: number
  readonly #checkpoints: Checkpoints
  readonly #idle: IdleArchives
  /** The tables whose rounds are running. */
  readonly #running = new Set<string>()
  #advancedAt = Number.NEGATIVE_INFINITY
  /** The keys of the archives when they were last found to be exactly those of the tables, and the monotonic time. */
  #tidy: { keys: string; at: number } | undefined

  /** A new base is taken when the entries since the last base exceed both its size and `baseBytes`. */
  constructor(deps: ArchiveJobDeps, baseBytes = MIN_BASE_BYTES) {
    this.#deps = deps
    this.#baseBytes = baseBytes
    this.#checkpoints = new Checkpoints(deps.metadata, deps.clock)
    this.#idle = new IdleArchives(deps, this.#checkpoints)
  }

  get isAwake(): boolean {
    return !this.#idle.isEmpty
  }

  /** Requests an early round for the table, and returns the milliseconds until it is due. */
  want(tableId: string): number {
    this.#requested.add(tableId)
    return Math.max(0, MIN_INTERVAL_MS - this.#age(tableId))
  }

  async tasks(): Promise<Task[]> {
    const all = this.#cachedTables()
    const live = all.filter(isArchived)
    await this.#advanceIdle(live)
    const unused = await this.#unusedArchives(all)
    const tasks: Task[] = []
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
        const isRecent = this.#deps.clock.now() < since + days * DAY_MS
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
    return unusedBy(stored, candidates)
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
    } catch (error) {
      if (signal.aborted || (await this.#isStillArchived(table))) throw error
    } finally {
      this.#running.delete(table.id)
    }
  }

  async #isStillArchived(table: TableRecord): Promise<boolean> {
    return hasSameArchive(await this.#deps.tables.latest(qualifiedName(table)), table)
  }

  async #round(table: TableRecord, signal: Signal): Promise<void> {
    const { metadata, clock } = this.#deps
    this.#requested.delete(table.id)
    const { id } = table.pointInTimeRecovery!
    const key = archiveKey(table.id, id)
    const entry = await readArchive(metadata, key)
    const record = entry?.record ?? { tableId: table.id, id, bases: [], archived: {}, since: 0, latest: 0 }
    const archivedBefore = JSON.stringify(record.archived)
    const isComplete = await this.#retainLogs(table, record)
    const from = isComplete || record.bases.length === 0 ? undefined : record.latest || record.bases[0]!.time
    if (from !== undefined) await reportGap(this.#deps, table, from)
    if (!isComplete || record.since > Math.max(this.#baseBytes, record.bases.at(-1)?.bytes ?? 0))
      await this.#takeBase(table, record, signal)
    const gap = from !== undefined && { from, to: record.bases.at(-1)!.time }
    if (gap) record.gaps = [...(record.gaps ?? []).filter(({ to }) => to > record.bases[0]!.time), gap]
    const time = clock.now()
    for (const { id } of unarchived(table, id => record.archived[id] !== undefined))
      await this.#copy(record, id, time, signal)
    // After a concurrent split or merge, the new partitions may have writes that this round did not copy.
    if (!(await otherPartitions(table, this.#deps))) record.latest = time
    await this.#sweep(table, record, cancellableStore(this.#deps.objects, signal))
    if (JSON.stringify(record.archived) !== archivedBefore)
      await this.#deps.objects.put(storedRecordName(record), Buffer.from(JSON.stringify(record)))
    const guard = { key, version: entry?.version ?? 0 }
    // The guard fails if another process has changed or removed the archive.
    if (!(await this.#checkpoints.save(guard, { key, value: JSON.stringify(record) }))) return
    this.#rounds.set(table.id, clock.monotonic())
    if (gap) await reportGap(this.#deps, table, gap.from, gap.to)
    if (!entry) this.#tidy = undefined
    await this.#markRetiredArchived(table)
    // Only a round that has copied nothing has released all entries of the logs.
    if (record.latest !== time || JSON.stringify(record.archived) !== archivedBefore) return
    const dueAt = (record.bases[1]?.time ?? Number.POSITIVE_INFINITY) + table.pointInTimeRecovery!.days * DAY_MS
    this.#idle.offer({ table, record, dueAt })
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

  /**
   * Retains each log from its committed archive position, because a round may fail after copying more. Returns false if
   * a new base is needed: entries were lost, or this is the first round.
   */
  async #retainLogs(table: TableRecord, record: ArchiveRecord): Promise<boolean> {
    let isComplete = record.bases.length > 0
    const heirs = new Map(table.retired?.map(({ id, heirs }) => [id, heirs]))
    // A successor may itself have been split or merged since the last round.
    const lineage = withDescendants(Object.keys(record.archived), id => heirs.get(id))
    for (const [id, own] of heirs) if (lineage.has(id)) record.heirs = { ...record.heirs, [id]: own }
    for (const { id, scope } of unarchived(table, id => lineage.has(id))) {
      if (scope !== undefined) record.scopes = { ...record.scopes, [id]: scope }
      const history = await leadingHistory(this.#deps, id)
      // The successor of an archived partition is archived from its first entry.
      const known = record.archived[id] ?? (isComplete && lineage.has(id) ? 0 : undefined)
      const after = await history.retain(ARCHIVE, known)
      const end = await history.settled(0)
      const [next] = await history.entries(after, 1)
      // The gap may reach to the end of the log.
      if ((next?.position ?? end + 1) > after + 1) {
        if (!(await this.#isStillArchived(table)))
          throw new Error(`the table ${qualifiedName(table)} is no longer archived`)
        isComplete = false
        record.archived[id] = await history.retain(ARCHIVE)
      } else record.archived[id] = after
    }
    return isComplete
  }

  async #takeBase(table: TableRecord, record: ArchiveRecord, signal: Signal): Promise<void> {
    const prefix = `${archiveObjects(record)}base-${String(this.#deps.clock.now()).padStart(14, '0')}/`
    const { manifest, ref } = await takeSnapshot(table, this.#deps, prefix, signal)
    const bytes = objectsOf(manifest).reduce((sum, { size }) => sum + size, 0)
    record.bases.push({ time: manifest.time, manifest: ref, bytes })
    record.since = 0
  }

  /** Archives at least all entries up to `time`. */
  async #copy(record: ArchiveRecord, partition: string, time: number, signal: Signal): Promise<void> {
    const { objects } = this.#deps
    const history = await leadingHistory(this.#deps, partition)
    const end = await history.settled(time)
    for (let after = record.archived[partition]!; after < end; ) {
      signal.throwIfAborted()
      const entries = await history.entries(after, READ_BYTES)
      if (entries[0]?.position !== after + 1) throw new Error(`partition ${partition} no longer has entry ${after + 1}`)
      const last = entries.at(-1)!.position
      const nameOf = (sha256: string) => segmentName(record, partition, after + 1, last, sha256)
      record.since += (await putVerified(objects, nameOf, packEntries(entries))).size
      after = record.archived[partition] = last
    }
  }

  /** Keeps the last base before the window, all later ones, and the entries from there on. */
  async #sweep(table: TableRecord, record: ArchiveRecord, objects: ObjectStore): Promise<void> {
    const begin = this.#deps.clock.now() - table.pointInTimeRecovery!.days * DAY_MS
    const oldest = record.bases.findLastIndex(({ time }) => time <= begin)
    if (oldest <= 0 || (await this.#archivesInUse(this.#cachedTables())).has(archiveKey(record.tableId, record.id)))
      return
    const gone = record.bases.splice(0, oldest)
    for (const { manifest } of gone)
      await deleteAll(objects, manifest.name.slice(0, manifest.name.lastIndexOf('/') + 1))
    const { parts } = await readManifest(objects, record.bases[0]!.manifest)
    await this.#sweepRetired(
      record,
      parts.map(({ partition }) => partition),
      objects,
    )
    for (const { partition, start } of parts) {
      for (const { name, last } of await archivedSegments(objects, record, partition)) {
        if (last <= start) await objects.delete(name)
      }
    }
  }

  /** Removes the segments of partitions that were retired before the oldest base. */
  async #sweepRetired(record: ArchiveRecord, oldest: string[], objects: ObjectStore): Promise<void> {
    const { heirs = {} } = record
    const kept = withDescendants(oldest, id => heirs[id])
    for (const partition of Object.keys(record.archived).filter(id => !kept.has(id))) {
      for (const { name } of await archivedSegments(objects, record, partition)) await objects.delete(name)
      delete record.archived[partition]
      delete heirs[partition]
      delete record.scopes?.[partition]
    }
  }

  /** Returns the keys of the archives that restores or exports are reading. */
  async #archivesInUse(tables: TableRecord[]): Promise<Set<string>> {
    const { metadata } = this.#deps
    const restored = tables.map(({ filling }) => filling).filter(filling => filling?.kind === 'archive')
    const exports = (await listJobs<ExportRecord>(metadata, EXPORT_ROOTS)).map(({ record }) => record)
    const exported = exports.filter(({ status }) => status === 'IN_PROGRESS').map(({ archive }) => archive)
    return new Set([...restored, ...exported].map(({ tableId, archive }) => archiveKey(tableId, archive)))
  }

  async #remove({ key, version, value }: MetadataEntry, signal: Signal): Promise<void> {
    const record = JSON.parse(value) as ArchiveRecord
    await deleteAll(cancellableStore(this.#deps.objects, signal), archiveObjects(record))
    await this.#deps.metadata.commit({ guards: [{ key, version }], deletes: [key] })
  }
}

/**
 * Returns the live partitions, and the retired ones that belong to the archive (`isKnown`) and are not complete in it.
 */
function unarchived({ partitions, retired = [] }: TableRecord, isKnown: (id: string) => boolean): PartitionSlice[] {
  return [...retired.filter(({ id, archived }) => !archived && isKnown(id)), ...partitions]
}
