/**
 * Applies a log entry inside the caller's store transaction, as a synchronous function of state and entry (INV-P2). The
 * caller keeps the item and byte counts and saves them with the log position.
 *
 * INV-G1  The rows of a partition do not change while it is sealed for a split or merge.
 */

import { invariant } from '../../base/invariant.ts'
import { sequenceOf } from '../store/changes.ts'
import type { AppliedState, Image } from '../store/rows.ts'
import type { StoreWriter } from '../store/writer.ts'
import { imagesOf, type ShownImages } from './changes.ts'
import type { Effect, Entry, IndexChange } from './entry.ts'
import { applyTime } from './entry-time.ts'
import { localIndexNumber, newFork, numbered, type PartitionSchema } from './schema.ts'
import { hasAllImages, lastChange } from './stream-records.ts'
import { applyStep } from './transaction-steps.ts'

/** The progress of a backfill. */
export type BackfillState = { cursor?: string; done?: boolean }

export const SCHEMA = 'schema'

/** This document holds the `BackfillState` of the TTL index. */
export const EXPIRIES = 'expiries'

/** This document holds the position at which the latest fork began. */
export const FORKED_AT = 'forked at'

export function backfillDocument(index: string): string {
  return `backfill:${index}`
}

/**
 * Updates the rows and the counts, epoch and time in `state`. The caller advances the position and hash chain. `bytes`
 * is the encoded entry, and `schema` the schema in effect before it.
 */
export function applyEntry(
  writer: StoreWriter,
  state: AppliedState,
  entry: Entry,
  bytes: Uint8Array,
  schema: PartitionSchema | undefined,
): void {
  switch (entry.kind) {
    case 'epoch':
      state.epoch = entry.epoch
      return
    case 'schema':
      applySchema(writer, entry.schema)
      for (const [source, taken] of Object.entries(entry.schema.consumed ?? {})) writer.raiseConsumed(source, taken)
      applyStreams(writer, state.position + 1, entry, schema)
      if (schema?.table.replica && schema.table.replica.id !== entry.schema.table.replica?.id) writer.stamps.clear()
      if (newFork(entry.schema, schema)) writer.saveDocument(FORKED_AT, state.position + 1)
      if (entry.schema.emptied) writer.empty(state)
      return
    case 'write':
      applyTime(state, entry.time)
      applyWrite(writer, state, entry, bytes, schema)
      if (entry.steps) for (const step of entry.steps) applyStep(writer, step)
      return
    case 'backfill':
      saveBackfill(writer, backfillDocument(entry.index), entry.cursor)
      return
    case 'expiries':
      for (const { key, expires } of entry.rows) writer.expiries.set(key, expires)
      saveBackfill(writer, EXPIRIES, entry.cursor)
      return
    case 'trim':
      writer.changes.trim(entry.upTo)
      for (const label of entry.streams) writer.changes.forget(label)
      return
    case 'collect':
      writer.stamps.collect(entry)
      return
    case 'recount':
      writer.recount(state, entry.correction)
      return
    case 'format':
      writer.raiseFormat(entry.format)
      return
    case 'feed':
      invariant(!schema?.sealed, 'a log entry adds rows to a sealed partition')
      for (const effect of entry.effects) applyEffect(writer, state, effect)
      writer.saveConsumed(entry.source, entry.position)
      for (const [source, position] of entry.others ?? []) writer.saveConsumed(source, position)
  }
}

function applySchema(writer: StoreWriter, schema: PartitionSchema): void {
  writer.saveDocument(SCHEMA, schema)
  if (schema.table.key.hidden) writer.markHiddenKeys()
  for (const index of schema.table.indexes) {
    if (index.kind === 'LOCAL') writer.countLocal(localIndexNumber(schema.table, index.id), 0, 0)
  }
}

/** Opens and closes streams at a schema entry, and resets the TTL index if its attribute changes. */
function applyStreams(
  writer: StoreWriter,
  position: number,
  { schema, time = 0 }: Extract<Entry, { kind: 'schema' }>,
  before: PartitionSchema | undefined,
): void {
  const old = before?.table.stream?.label
  const now = schema.table.stream?.label
  const sequence = sequenceOf(numbered(position, schema))
  if (old !== now) {
    if (old !== undefined) writer.changes.close(old, sequence, time)
    if (now !== undefined) writer.changes.open(now, sequence)
  }
  if (before?.table.timeToLive === schema.table.timeToLive) return
  writer.expiries.clear()
  writer.saveDocument(EXPIRIES, undefined)
}

/** INV-S1: stream records are stored in the same transaction as the rows that they describe. */
function applyWrite(
  writer: StoreWriter,
  state: AppliedState,
  entry: Extract<Entry, { kind: 'write' }>,
  bytes: Uint8Array,
  schema: PartitionSchema | undefined,
): void {
  invariant(entry.effects.length === 0 || !schema?.sealed, 'a log entry changes a sealed partition')
  const position = numbered(state.position + 1, schema)
  const last = lastChange(entry, position)
  const images = last === undefined ? undefined : imagesOf(schema!.table.stream!.viewType)
  const isKept = images !== undefined && hasAllImages(entry.effects, images)
  let number = 0
  for (const effect of entry.effects) {
    // Record first, because the old image is read from the row.
    if (effect.recorded && !isKept) record(writer, sequenceOf(position, number), entry.time, effect, images!)
    applyEffect(writer, state, effect)
    number += 1
  }
  if (isKept) writer.changes.keep({ last: last!, time: entry.time, ...images, bytes })
  if (schema?.table.replica) offerOwnWrites(writer, entry, schema.table.replica.id)
}

/** INV-W2: a write of this region reaches the outbox in the same transaction as its row. */
function offerOwnWrites(
  writer: StoreWriter,
  { effects, time }: Extract<Entry, { kind: 'write' }>,
  replica: string,
): void {
  const keys = effects.filter(({ stamp }) => stamp?.origin === replica).map(({ key }) => key)
  if (keys.length > 0) writer.stamps.offer(keys, time)
}

function record(
  writer: StoreWriter,
  sequence: bigint,
  time: number,
  { key, keys, before, image, recorded }: Effect,
  images: ShownImages,
): void {
  const byService = recorded === 'service'
  writer.changes.record({ sequence, time, byService, key, keys, before, after: image, ...images })
}

function saveBackfill(writer: StoreWriter, document: string, cursor: Uint8Array | undefined): void {
  const state: BackfillState = cursor ? { cursor: Buffer.from(cursor).toString('base64') } : { done: true }
  writer.saveDocument(document, state)
}

function applyEffect(writer: StoreWriter, state: AppliedState, effect: Effect): void {
  const { key, image, before, local } = effect
  if (image) writer.put(key, image, before, effect.cell)
  else writer.delete(key, before)
  state.items += (image ? 1 : 0) - (before === undefined ? 0 : 1)
  state.bytes += (image?.size ?? 0) - (before ?? 0)
  if (effect.expires !== undefined) writer.expiries.set(key, effect.expires)
  if (effect.stamp) writer.stamps.set(key, effect.stamp)
  for (const change of local) applyLocal(writer, change, image)
}

function applyLocal(writer: StoreWriter, { index, remove, put }: IndexChange, item: Image | undefined): void {
  const number = index as number
  if (remove) {
    writer.deleteLocal(number, remove.key, remove.size)
    writer.countLocal(number, -1, -remove.size)
  }
  if (put) {
    const image = put.image ?? item!
    writer.putLocal(number, put.key, image, put.before)
    writer.countLocal(number, put.before === undefined ? 1 : 0, image.size - (put.before ?? 0))
  }
}
