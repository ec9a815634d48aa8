/** Reconstructs a table's items at one time from a snapshot and later log entries. */

import { setImmediate } from 'node:timers/promises'
import { withDescendants } from '../../../cluster/consumers/lineage.ts'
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
import { readEntries, type Segment } from './segment.ts'
import type { Manifest, SnapshotPart } from './snapshot.ts'
import { TempRows } from './temp-rows.ts'
import { Damaged, getVerified } from './verified-objects.ts'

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
}

/** The archived log of a partition after a snapshot. */
export type Later = {
  segments: Segment[]
  /** Entries are read up to this position. Their times cannot end the read, because leaders' clocks differ. */
  last: Position
}

/** Adds the table's keys to a moment. Errors: KeyUnavailable. */
export async function withKeyring(moment: Moment, keys: TableKeys | undefined): Promise<Moment> {
  return { ...moment, keyring: await keys?.keyring(moment.manifest.table.id) }
}

/** The JSON texts of all items, partition by partition. Errors: Damaged. */
export async function* itemsAt(moment: Moment): AsyncGenerator<string> {
  const { key } = schemaOf(moment.manifest.table)
  for (const part of moment.manifest.parts) yield* itemsOfPart(moment, part, key)
}

/** Yields the items of one part. Items changed by log entries come last. */
export async function* itemsOfPart(moment: Moment, part: SnapshotPart, key: KeySchema): AsyncGenerator<string> {
  const changed = new TempRows(moment.keyring?.wrapped !== undefined)
  try {
    await collectChanges(moment, part, changed)
    yield* changed.filter(rowsOf(moment.objects, part), json => rowKey(key, parseJson<Item>(json)), 'absent')
    for await (const { json } of changed.rows()) if (json !== null) yield json
  } finally {
    await changed.close()
  }
}

/** The reader yields to the event loop after this many rows. */
const YIELD_EVERY = 200

/** Yields the scanned rows, which are not consistent without the log entries. */
export async function* rowsOf(objects: ObjectStore, { rows }: SnapshotPart): AsyncGenerator<string> {
  let count = 0
  for (const ref of rows) {
    const text = (await getVerified(objects, ref)).toString()
    for (let start = 0; start < text.length; ) {
      const end = text.indexOf('\n', start)
      if (++count % YIELD_EVERY === 0) await setImmediate()
      yield text.slice(start, end)
      start = end + 1
    }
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
