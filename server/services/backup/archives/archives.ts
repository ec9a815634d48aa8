/** Reads archives: the restorable period of a table, and its state at a time within that period. */

import { sleep } from '../../../base/clock.ts'
import type { Tables } from '../../../cluster/state/database.ts'
import { dynamo, internalServerError } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { isFarAhead } from '../../../engine/partition/entry-time.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import type { DepsWith } from '../deps.ts'
import { type ArchiveRecord, archiveKey, archiveObjects, type BackupRecord, type Gap } from '../records.ts'
import { folderOf, readManifest } from '../snapshots/manifest.ts'
import type { Segment } from '../snapshots/segment.ts'
import type { Moment } from '../snapshots/state.ts'
import { Damaged } from '../snapshots/verified-objects.ts'
import { waitForKey } from '../snapshots/wait-for-key.ts'
import { readArchive } from './latest-time.ts'

type ArchiveDeps = DepsWith<'objects'> & {
  tables: Pick<Tables, 'find'>
  /** Requests an immediate archive round. */
  archive(tableId: string): void
}

/** Both bounds are inclusive, in epoch milliseconds. */
export type Window = { earliest: number; latest: number; gaps?: Gap[] }

export const DAY_MS = 24 * 3600 * 1000
const SETTLE_MS = 2000
const REACH_MS = 30_000
const CHECK_MS = 250
const SECOND_MS = 1000

export class Archives {
  readonly #deps: ArchiveDeps

  constructor(deps: ArchiveDeps) {
    this.#deps = deps
  }

  /** Returns the restorable period after a short wait for the archive, or undefined before the first base. */
  async window(table: TableRecord): Promise<Window | undefined> {
    return this.#window(table, this.#deps.clock.now(), SETTLE_MS)
  }

  /** Works like `window`, but waits longer for the archive to reach `time`. Errors: `recoveryUnavailable`. */
  async windowUpTo(table: TableRecord, time: number): Promise<Window | undefined> {
    const { clock, tables } = this.#deps
    // A new archive reports the next whole second as its latest restorable time. Timers can fire a millisecond early.
    const aheadMs = time - clock.now()
    if (aheadMs > 0 && aheadMs <= SECOND_MS) await sleep(clock, aheadMs + 1)
    const window = await this.#window(table, Math.min(time, clock.now()), REACH_MS)
    const current = tables.find(table.name)
    if (current?.pointInTimeRecovery?.earlier?.includes(table.pointInTimeRecovery!.id))
      throw internalServerError('The table has just begun a new archive. Try again.')
    // If recovery was disabled during the wait, the archive is being removed.
    if (!hasSameArchive(current, table)) throw recoveryUnavailable(table)
    return window
  }

  /** Returns the restorable period that a deleted table had at its end, or undefined if its archive is gone. */
  async lastWindow({ table, createdAt }: BackupRecord): Promise<Window | undefined> {
    const { id, pointInTimeRecovery: recovery, deletedAt = createdAt } = table
    const stored = recovery && (await readArchive(this.#deps.metadata, archiveKey(id, recovery.id)))
    if (!stored?.record.bases.length) return undefined
    const { bases, latest, gaps } = stored.record
    const earliest = Math.max(bases[0]!.time, deletedAt - recovery!.days * DAY_MS)
    return { earliest, latest: Math.min(latest, deletedAt), gaps }
  }

  /** Returns the archive from before a disaster or a step back of the clocks that covers `time`, if there is one. */
  async earlierAt(table: TableRecord, time: number): Promise<string | undefined> {
    const { id, pointInTimeRecovery, deletedAt: end = this.#deps.clock.now() } = table
    const { earlier = [], days, since } = pointInTimeRecovery!
    for (const archive of time < end - days * DAY_MS ? [] : earlier) {
      const { record } = (await readArchive(this.#deps.metadata, archiveKey(id, archive))) ?? {}
      if (!record || record.gaps?.some(({ from, to }) => from < time && time < to)) continue
      // An archive that a wrong clock has dated must not hide its successor.
      const latest = isFarAhead(record.latest, since) ? since : record.latest
      if (record.bases.some(base => base.time <= time) && time <= latest) return archive
    }
    return undefined
  }

  async #window(table: TableRecord, time: number, timeoutMs: number): Promise<Window | undefined> {
    const { metadata, clock, archive } = this.#deps
    const { id, days } = table.pointInTimeRecovery!
    const key = archiveKey(table.id, id)
    const reaches = (value: string | undefined) =>
      value !== undefined && (JSON.parse(value) as ArchiveRecord).latest >= time
    let record = (await readArchive(metadata, key))?.record
    const isBehind = () => !record || record.latest < time
    const end = clock.monotonic() + timeoutMs
    // The wait ends early if the table is deleted or its recovery is disabled.
    while (isBehind() && hasSameArchive(this.#deps.tables.find(table.name), table) && clock.monotonic() < end) {
      // The request is repeated, because a round that was under way may have served it without reaching the time.
      archive(table.id)
      await waitForKey(metadata, clock, key, reaches, Math.min(CHECK_MS, end - clock.monotonic()))
      record = (await readArchive(metadata, key))?.record
    }
    if (!record || record.bases.length === 0) return undefined
    const { bases, latest, gaps } = record
    return { earliest: Math.max(bases[0]!.time, clock.now() - days * DAY_MS), latest, ...(gaps && { gaps }) }
  }
}

export function recoveryUnavailable({ name }: TableRecord): Error {
  return dynamo('PointInTimeRecoveryUnavailableException', `Point in time recovery is not enabled for table '${name}'`)
}

/** Returns the table with a new archive. The current one stays until its times have left the recovery period. */
export function withNewArchive(table: TableRecord, id: string, now: number): TableRecord {
  if (!table.pointInTimeRecovery) return table
  const { id: current, days, earlier = [] } = table.pointInTimeRecovery
  return { ...table, pointInTimeRecovery: { id, since: now, days, earlier: [...earlier, current] } }
}

export function isArchived({ pointInTimeRecovery, status }: TableRecord): boolean {
  return pointInTimeRecovery !== undefined && status !== 'CREATING' && status !== 'DELETING'
}

/** Reports whether the current record of a table still writes to the same archive as an earlier record. */
export function hasSameArchive(current: TableRecord | undefined, { id, pointInTimeRecovery }: TableRecord): boolean {
  return (
    current?.id === id && current.status !== 'DELETING' && current.pointInTimeRecovery?.id === pointInTimeRecovery?.id
  )
}

/** Returns the archived table at `time`, starting from a snapshot no later than `from`. Errors: Damaged. */
export async function momentOfArchive(
  { metadata, objects }: Pick<ArchiveDeps, 'metadata' | 'objects'>,
  { tableId, archive }: { tableId: string; archive: string },
  time: number,
  from = time,
): Promise<Moment> {
  const entry = await metadata.get(archiveKey(tableId, archive))
  const record = entry && (JSON.parse(entry.value) as ArchiveRecord)
  const base = record?.bases.findLast(base => base.time <= from)
  if (!record || !base) throw new Damaged(`the archive ${archive} of the table ${tableId} does not go back to ${from}`)
  if (record.isCut && time > record.latest) throw new Damaged(`the store has lost the end of the archive ${archive}`)
  const manifest = await readManifest(objects, base.manifest)
  const ends = await endsAfter(objects, record, time)
  const later = async (partition: string) => {
    const { [partition]: archived = 0 } = record.archived
    const last = Math.min(ends.get(partition) ?? archived, archived)
    return { segments: await archivedSegments(objects, record, partition), last }
  }
  const heirs = (partition: string) => (ends.has(partition) ? [] : (record.heirs?.[partition] ?? []))
  const laterBytes = base === record.bases.at(-1) ? record.since : Number.POSITIVE_INFINITY
  return { objects, manifest, time, later, heirs, scopes: record.scopes, laterBytes, folder: folderOf(base.manifest) }
}

/**
 * Returns each partition's last entry in the first snapshot after `time`. This only saves reading later entries, so the
 * result is empty if that snapshot is missing or damaged.
 */
async function endsAfter(objects: ObjectStore, { bases }: ArchiveRecord, time: number): Promise<Map<string, Position>> {
  const next = bases.find(base => base.time > time)
  if (!next) return new Map()
  const { parts } = await readManifest(objects, next.manifest).catch(error => {
    if (error instanceof Damaged) return { parts: [] }
    throw error
  })
  return new Map(parts.map(({ partition, end }) => [partition, end]))
}

/** Lists a partition's segments in order. Their names contain their positions and checksums. */
async function archivedSegments(
  objects: ObjectStore,
  archive: Pick<ArchiveRecord, 'tableId' | 'id'>,
  partition: string,
): Promise<Segment[]> {
  const segments: Segment[] = []
  const folder = segmentFolder(archive, partition)
  for await (const { name, size } of objects.list(folder)) {
    const segment = segmentNamed(name, folder)
    if (segment) segments.push({ ...segment, size })
  }
  return segments.sort((a, b) => a.first - b.first || a.last - b.last)
}

/** Returns undefined if the object is no segment. */
export function segmentNamed(name: string, folder: string): Omit<Segment, 'size'> | undefined {
  const parts = /^(\d{16})-(\d{16})-([0-9a-f]{64})\.zst$/.exec(name.slice(folder.length))
  return parts ? { name, sha256: parts[3]!, first: Number(parts[1]), last: Number(parts[2]) } : undefined
}

export function segmentName(
  archive: Pick<ArchiveRecord, 'tableId' | 'id'>,
  partition: string,
  first: number,
  last: number,
  sha256: string,
): string {
  const padded = (position: number) => String(position).padStart(16, '0')
  return `${segmentFolder(archive, partition)}${padded(first)}-${padded(last)}-${sha256}.zst`
}

export function segmentFolder(archive: Pick<ArchiveRecord, 'tableId' | 'id'>, partition: string): string {
  return `${archiveObjects(archive)}log/${partition}/`
}
