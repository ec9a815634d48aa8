/** Derives stream changes from stored change rows and retained log entries. */

import type { Cipher } from '../../ports/encryption/data-key.ts'
import { type ChangeRecords, positionOf, sequenceOf } from '../store/changes.ts'
import type { ChangedEntry, ChangeRow } from '../store/rows.ts'
import { imagesOf, oldText, type ShownImages } from './changes.ts'
import { decodeEntry, type Effect, type Entry } from './entry.ts'
import { numbered, type PartitionSchema } from './schema.ts'

type Write = Extract<Entry, { kind: 'write' }>
type Shown = ShownImages & { time: number }

/** Yields the changes of stored records from `from` on, in order. */
export function* changesFrom(records: ChangeRecords, from: bigint, cipher?: Cipher): Generator<ChangeRow> {
  for (const kept of records)
    if ('bytes' in kept) yield* changesOf(kept, from, cipher)
    else if (kept.sequence >= from) yield kept
}

/** Takes up to `limit` changes and `maxBytes` of stored keys and images, but at least one. `cut` means more follow. */
export function pageOf(
  changes: Iterable<ChangeRow>,
  limit: number,
  maxBytes: number,
): { rows: ChangeRow[]; cut: boolean } {
  const rows: ChangeRow[] = []
  let bytes = 0
  for (const row of changes) {
    bytes += changeBytes(row)
    if (rows.length === limit || (rows.length > 0 && bytes > maxBytes)) return { rows, cut: true }
    rows.push(row)
  }
  return { rows, cut: false }
}

/** Returns the stored size of a change's key and images. */
export function changeBytes({ key, keys, oldImage, newImage }: ChangeRow): number {
  return (keys ?? key).length + (oldImage?.length ?? 0) + (newImage?.length ?? 0)
}

/** Returns the changes of an entry, or undefined if the entry alone is not enough to build their records. */
export function toldBy(entry: Entry, position: number, schema: PartitionSchema | undefined): ChangeRow[] | undefined {
  const stream = schema?.table.stream
  if (entry.kind !== 'write') return entry.kind === 'schema' || entry.kind === 'trim' ? undefined : []
  if (!stream) return []
  const images = imagesOf(stream.viewType)
  if (!hasAllImages(entry.effects, images)) return undefined
  return [...changesIn(entry, numbered(position, schema), { time: entry.time, ...images })]
}

/** The sequence number of the last change of a write at `position`; undefined if it made none. */
export function lastChange({ effects }: Write, position: number): bigint | undefined {
  const number = effects.findLastIndex(({ recorded }) => recorded !== undefined)
  return number < 0 ? undefined : sequenceOf(position, number)
}

/** Returns true if the entry contains all images that its records need. Key-only records are smaller as rows. */
export function hasAllImages(effects: Effect[], { oldImages, newImages }: ShownImages): boolean {
  if (!oldImages) return newImages
  return effects.every(({ recorded, before, old }) => !recorded || before === undefined || old !== undefined)
}

function changesOf(kept: ChangedEntry, from: bigint, cipher: Cipher | undefined): Iterable<ChangeRow> {
  return changesIn(decodeEntry(kept.bytes, cipher) as Write, positionOf(kept.last), kept, from)
}

/** An entry can have several pages of changes, so only the images of those that are taken are decrypted. */
function* changesIn({ effects }: Write, position: number, shown: Shown, from = 0n): Generator<ChangeRow> {
  for (const [number, effect] of effects.entries()) {
    const sequence = sequenceOf(position, number)
    if (effect.recorded && sequence >= from) yield changeOf(effect, sequence, shown)
  }
}

function changeOf(
  { key, keys, image, before, old, recorded }: Effect,
  sequence: bigint,
  { time, oldImages, newImages }: Shown,
): ChangeRow {
  return {
    sequence,
    time,
    byService: recorded === 'service',
    key,
    ...(keys && { keys }),
    before,
    after: image?.size,
    oldImage: oldImages && old ? oldText(old, image?.json ?? '') : undefined,
    newImage: newImages ? image?.json : undefined,
  }
}
