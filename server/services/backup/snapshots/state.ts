/** Reconstructs a table's items at one time from a snapshot and later log entries. */

import { setImmediate } from 'node:timers/promises'
import { withDescendants } from '../../../cluster/consumers/lineage.ts'
import { unlockedKey } from '../../../data/codec/hidden.ts'
import { hashOfRow, rowKey } from '../../../data/codec/key.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { KeySchema } from '../../../data/model/schema.ts'
import { type PartitionSlice, schemaOf } from '../../../data/model/table.ts'
import { EffectReader, type TimedEffect } from '../../../engine/partition/item-effects.ts'
import { type Cipher, scoped } from '../../../ports/encryption/data-key.ts'
import type { Keyring } from '../../../ports/encryption/keyring.ts'
import type { TableKeys } from '../../../ports/encryption/table-keys.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import { bytesOf, type Manifest, rowObjectsOf, type SnapshotPart } from './manifest.ts'
import { readEntries, type Segment } from './segment.ts'
import { TempRows } from './temp-rows.ts'
import { Damaged, getVerified, type ObjectRef } from './verified-objects.ts'

/** A snapshot, and for each of its parts the entries that reach from it to `time` at least. */
export type Moment = {
  objects: ObjectStore
  manifest: Manifest
  time: number
  /** The keys of an encrypted table, whose log entries are copied as they are. */
  keyring?: Keyring
  later?: (partition: string) => Promise<Later>
  /** Returns the successors of a partition that was split or merged. */
  heirs?: (partition: string) => string[]
  /** The partitions to which the ciphertexts of successors are bound, unless those are the successors themselves. */
  scopes?: Record<string, string>
  /** The stored size of all later entries is at most this. */
  laterBytes?: number
  /** The folder of an archive's snapshot. */
  folder?: string
}

/** The archived log of a partition after a snapshot. */
export type Later = {
  segments: Segment[]
  /** Entries are read up to this position. Their times cannot end the read, because stored entries may be out of order. */
  last: Position
}

/** Adds the table's keys to a moment. Errors: KeyUnavailable. */
export async function withKeyring(moment: Moment, keys: TableKeys | undefined): Promise<Moment> {
  return { ...moment, keyring: await keys?.keyring(moment.manifest.table.id) }
}

/** Returns the schema with which the moment's table has built its keys. */
export function keySchemaOf({ manifest, keyring }: Moment): KeySchema {
  return unlockedKey(schemaOf(manifest.table), keyring).key
}

/** Returns the most that reading the moment takes from the store. */
export function storedBytesOf({ manifest, laterBytes = 0 }: Moment): number {
  return bytesOf(manifest) + laterBytes
}

/**
 * Checks that the snapshot is still the one of the time `base`, because the job's parts were planned for that snapshot
 * and fit no other. Errors: Damaged.
 */
export function checkBase({ manifest }: Moment, base: number | undefined): void {
  if (base !== undefined && manifest.time !== base) throw new Damaged('the snapshot with which the job began is gone')
}

export type ItemRow = { key: Buffer; item: Item; json: string }

/** With `next`, the page ends a row object, and that is the number of the following one. */
export type ItemPage = { rows: ItemRow[]; next?: number }

/** The numbers of a part's row objects. The items that entries have changed belong to the range with the last one. */
export type ObjectRange = { from?: number; to?: number }

/** The reader yields to the event loop after a page. */
const PAGE_ROWS = 500
const PAGE_BYTES = 512 * 1024
const LINE_END = 0x0a

/** Yields the items of one part. Items changed by log entries come last. Errors: Damaged (INV-B8). */
export async function* pagesOfPart(
  moment: Moment,
  part: SnapshotPart,
  range: ObjectRange = {},
): AsyncGenerator<ItemPage> {
  const schema = keySchemaOf(moment)
  const rowOf = (json: string): ItemRow => {
    const item = parseJson<Item>(json)
    return { key: rowKey(schema, item), item, json }
  }
  const refs = await rowObjectsOf(moment.objects, part)
  const { from = 0, to = refs.length } = range
  const planned = refs.slice(from, to)
  if (planned.length !== to - from)
    throw new Damaged(
      `the snapshot of the partition ${part.partition} has ${refs.length} objects, but ${to} were planned`,
    )
  const changed = new TempRows(moment.keyring?.wrapped !== undefined)
  try {
    await collectChanges(moment, part, changed)
    for await (const { lines, objects } of linesOf(moment.objects, planned)) {
      const rows = lines.map(rowOf)
      const isChanged = await changed.has(() => rows.map(({ key }) => key))
      yield { rows: rows.filter((_, at) => !isChanged[at]), next: objects && from + objects }
    }
    if (to === refs.length)
      for await (const { json } of changed.rows()) if (json !== null) yield { rows: [rowOf(json)] }
  } finally {
    await changed.close()
  }
}

/** Yields pages of lines, while it fetches the next object. The last page of an object counts the objects so far. */
async function* linesOf(store: ObjectStore, refs: ObjectRef[]): AsyncGenerator<{ lines: string[]; objects?: number }> {
  const fetch = (ref: ObjectRef | undefined) => ref && Promise.allSettled([getVerified(store, ref)])
  let fetching = fetch(refs[0])
  try {
    for (let objects = 1; fetching; objects++) {
      const [fetched] = await fetching
      if (fetched.status === 'rejected') throw fetched.reason
      fetching = fetch(refs[objects])
      const bytes = fetched.value
      if (bytes.length === 0) yield { lines: [], objects }
      for (let start = 0; start < bytes.length; await setImmediate()) {
        const lines: string[] = []
        for (const limit = Math.min(bytes.length, start + PAGE_BYTES); start < limit && lines.length < PAGE_ROWS; ) {
          const end = bytes.indexOf(LINE_END, start)
          if (end < 0) throw new Damaged(`${refs[objects - 1]!.name} ends within a row`)
          lines.push(bytes.toString('utf8', start, end))
          start = end + 1
        }
        yield { lines, objects: start < bytes.length ? undefined : objects }
      }
    }
  } finally {
    await fetching
  }
}

/** An entry's effect on an item. `isShown` means that the scanned rows may already reflect it. */
export type PartEffect = TimedEffect & { isShown: boolean }

/**
 * Yields the effects on a part's items from the snapshot until at least the moment: first those of its partition, then
 * those of the successors, without their backfill. Errors: Damaged.
 */
export async function* effectsOf(moment: Moment, part: SnapshotPart): AsyncGenerator<PartEffect> {
  const { manifest, later, heirs = () => [] } = moment
  const slice = manifest.table.partitions.find(({ id }) => id === part.partition)!
  const reached = new Set<string>()
  for (const id of withDescendants([part.partition], heirs)) {
    const { segments, last } = (await later?.(id)) ?? { segments: [], last: 0 }
    const range =
      id === part.partition
        ? { ...part, segments: [...part.log, ...segments], last: Math.max(part.end, last) }
        : { start: 0, scanned: 0, segments, last }
    const scope = id === part.partition ? slice.scope : moment.scopes?.[id]
    const cipher = moment.keyring && scoped(moment.keyring, scope ?? id)
    const isReached = yield* effectsIn(moment, slice, { ...range, cipher }, reached.has(id))
    if (isReached) for (const successor of heirs(id)) reached.add(successor)
  }
}

/** Entries after `start` up to `last`. */
type LogRange = Pick<SnapshotPart, 'start' | 'scanned'> &
  Pick<Later, 'segments' | 'last'> & { cipher: Cipher | undefined }

/**
 * Yields the effects in a range of the log, and returns whether the moment has been passed. After that, gaps in this
 * log or a successor's are ignored.
 */
async function* effectsIn(
  { objects, time }: Moment,
  slice: PartitionSlice,
  { segments, start, scanned, last, cipher }: LogRange,
  isReached: boolean,
): AsyncGenerator<PartEffect, boolean> {
  const reader = new EffectReader()
  try {
    for await (const { position, entry } of readEntries(objects, segments, start, last, cipher)) {
      const isShown = position <= scanned
      for (const effect of reader.read(entry)) if (isInSlice(effect.key, slice)) yield { ...effect, isShown }
      isReached ||= !isShown && entry.kind === 'write' && entry.time > time && !reader.awaits(time)
    }
  } catch (error) {
    if (!isReached || !(error instanceof Damaged)) throw error
  }
  return isReached
}

function isInSlice(key: Uint8Array, { from, to }: PartitionSlice): boolean {
  const hash = hashOfRow(key as Buffer)
  return hash >= from && hash < to
}

/**
 * Collects the last image of every changed row. Effects that the scan may have seen count regardless of their time, so
 * that no entry is applied in part.
 */
async function collectChanges(moment: Moment, part: SnapshotPart, into: TempRows): Promise<void> {
  for await (const { key, image, time, isShown } of effectsOf(moment, part)) {
    if (isShown || time <= moment.time) await into.put(key, image?.json)
  }
}
