/** The manifest of a snapshot, which names all of its objects. A snapshot exists only once its manifest is written. */

import type { TableRecord } from '../../../data/model/table.ts'
import type { RowStatistics } from '../../../engine/store/rows.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import type { Segment } from './segment.ts'
import { Damaged, getJson, type ObjectRef, putJson } from './verified-objects.ts'

/** An object that lists the row objects of a part, with their number and their total size. */
export type RowIndex = ObjectRef & { objects: number; bytes: number }

export type SnapshotPart = {
  partition: string
  /** The rows reflect all entries up to `start`, and none after `scanned`. */
  start: Position
  scanned: Position
  /** The last entry in `log`, which begins after `start`. */
  end: Position
  /** The objects are in the order of the rows' keys. */
  rows: ObjectRef[] | RowIndex
  log: Segment[]
}

export type Manifest = {
  /**
   * Format 2 has row indexes, so that the manifest does not grow with the bytes of the table. Format 3 differs only in
   * that the table hides its keys. A version without them would not match its log entries with its rows.
   */
  format: 1 | 2 | 3
  /** The source table at the time of the snapshot. */
  table: TableRecord
  /** Epoch milliseconds. */
  time: number
  parts: SnapshotPart[]
  /** The totals of the partitions' leaders when the snapshot was cut. Stored manifests may lack them. */
  statistics?: RowStatistics
}

export type Snapshot = { manifest: Manifest; ref: ObjectRef }

export async function writeManifest(objects: ObjectStore, prefix: string, given: Manifest): Promise<Snapshot> {
  const manifest: Manifest = given.table.keySecretId === undefined ? given : { ...given, format: 3 }
  return { manifest, ref: await putJson(objects, `${prefix}manifest.zst`, manifest) }
}

/** Errors: Damaged. */
export async function readManifest(objects: ObjectStore, ref: ObjectRef): Promise<Manifest> {
  const manifest = await getJson<Manifest>(objects, ref)
  if (manifest.format > 3) throw new Damaged(`${ref.name} was written by a newer version of Tavola`)
  return manifest
}

/** Returns the prefix of all objects of the snapshot that has this manifest. */
export function folderOf({ name }: ObjectRef): string {
  return name.slice(0, name.lastIndexOf('/') + 1)
}

/** Errors: Damaged. */
export async function rowObjectsOf(objects: ObjectStore, { rows }: Pick<SnapshotPart, 'rows'>): Promise<ObjectRef[]> {
  if (Array.isArray(rows)) return rows
  const refs = await getJson<ObjectRef[]>(objects, rows)
  if (refs.length !== rows.objects || sizeOf(refs) !== rows.bytes)
    throw new Damaged(`${rows.name} does not list the ${rows.objects} objects and ${rows.bytes} bytes of its manifest`)
  return refs
}

/** Returns the number and the stored size of a part's row objects. */
export function rowTotalsOf({ rows }: SnapshotPart): { objects: number; bytes: number } {
  return Array.isArray(rows) ? { objects: rows.length, bytes: sizeOf(rows) } : rows
}

export function sizeOf(refs: ObjectRef[]): number {
  return refs.reduce((sum, { size }) => sum + size, 0)
}

/** Returns the stored size of the rows and entries. */
export function bytesOf({ parts }: Manifest): number {
  return parts.reduce((sum, part) => sum + rowTotalsOf(part).bytes + sizeOf(part.log), 0)
}

/** Returns the objects with the rows and entries of a part. Errors: Damaged. */
export async function objectsOf(objects: ObjectStore, part: SnapshotPart): Promise<ObjectRef[]> {
  return [...(await rowObjectsOf(objects, part)), ...part.log]
}

/** Checks that the store lists all objects of a snapshot in full size. Errors: Damaged. */
export async function checkPresent(objects: ObjectStore, { manifest, ref }: Snapshot): Promise<void> {
  for (const part of manifest.parts) {
    const sizes = new Map<string, number>()
    for await (const { name, size } of objects.list(`${folderOf(ref)}${part.partition}/`)) sizes.set(name, size)
    for (const { name, size } of await objectsOf(objects, part))
      if ((sizes.get(name) ?? -1) < size) throw new Damaged(`the object ${name} is missing or truncated`)
  }
}

/** Makes the names of objects sort by their number. */
export function numbered(count: number): string {
  return String(count).padStart(8, '0')
}
