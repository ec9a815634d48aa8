/** Decides whether a write produces a stream record, and how its old image is stored. */

import { equalValues, isHighSurrogate, isLowSurrogate } from '../../data/model/compare.ts'
import type { Item } from '../../data/model/item.ts'
import { parseJson } from '../../data/model/json.ts'
import { keyOf } from '../../data/model/key.ts'
import type { StreamViewType, TableSchema } from '../../data/model/schema.ts'
import type { Image } from '../store/rows.ts'
import type { Effect } from './entry.ts'
import { expiryOf } from './expiry.ts'
import type { StoredItem } from './indexes.ts'
import type { Difference } from './transaction-steps.ts'

/** A difference up to this many characters goes into the log. Larger old images are copied from the replaced row. */
const MAX_OLD_TEXT = 4096

/** The old image, with the parsed item if it is already available. */
type Before = (Image & { item?: Item }) | undefined

/** Adds stream and TTL information to an effect, if the table uses these features. */
export function mark(table: TableSchema, effect: Effect, before: Before, after: StoredItem | undefined): Effect {
  if (table.stream) record(table.stream.viewType, effect, before, after)
  if (effect.recorded && table.key.hidden)
    effect.keys = JSON.stringify(keyOf(table.key, after?.item ?? before!.item ?? parseJson<Item>(before!.json)))
  if (table.timeToLive !== undefined) effect.expires = (after && expiryOf(after.item, table.timeToLive)) ?? null
  return effect
}

function record(view: StreamViewType, effect: Effect, before: Before, after: StoredItem | undefined): void {
  if (before && before.json === after?.json) return
  const difference = before && differenceOf(before.json, after?.json ?? '')
  if (!isChange(before, after, difference)) return
  effect.recorded = 'request'
  if (difference && difference.text.length <= MAX_OLD_TEXT && imagesOf(view).oldImages) effect.old = difference
}

/** Returns what `Undo` keeps of the image that an effect replaces. */
export function oldToUndo({ image, before, old }: Effect, replaced: () => Image | undefined): Difference | null {
  if (before === undefined || old) return null
  const difference = differenceOf(replaced()!.json, image?.json ?? '')
  return difference.text.length <= MAX_OLD_TEXT ? difference : null
}

/** Returns true if the item changed. The order of attributes and set members is ignored. */
export function differs(before: Before, after: StoredItem | undefined): boolean {
  return isChange(before, after, before && after && differenceOf(before.json, after.json))
}

/** `difference` is required if both images exist. */
function isChange(before: Before, after: StoredItem | undefined, difference: Difference | undefined): boolean {
  if (!before || !after || before.size !== after.size) return before !== after
  if (before.json === after.json) return false
  if (!haveSameCharacters(before.json, after.json, difference!)) return true
  return !equalValues({ M: before.item ?? parseJson<Item>(before.json) }, { M: after.item })
}

/** Removes the common prefix and suffix from `old` without splitting a surrogate pair. */
export function differenceOf(old: string, now: string): Difference {
  const shorter = Math.min(old.length, now.length)
  let start = commonStart(old, now, shorter)
  if (start > 0 && isHighSurrogate(now, start - 1)) start--
  let end = commonEnd(old, now, shorter - start)
  if (end > 0 && isLowSurrogate(now, now.length - end)) end--
  return { start, end, text: old.slice(start, old.length - end) }
}

/** Above this length, binary search on slices beats a character loop (four times as fast at 1 KB). */
const FEW = 16

/** Returns the length of the common prefix, up to `limit`. */
function commonStart(a: string, b: string, limit: number): number {
  let [common, most] = [0, limit]
  while (most - common > FEW) {
    const middle = (common + most) >> 1
    if (a.slice(common, middle) === b.slice(common, middle)) common = middle
    else most = middle
  }
  while (common < most && a.charCodeAt(common) === b.charCodeAt(common)) common++
  return common
}

/** Returns the length of the common suffix, up to `limit`. */
function commonEnd(a: string, b: string, limit: number): number {
  let [common, most] = [0, limit]
  while (most - common > FEW) {
    const middle = (common + most) >> 1
    const isSame = a.slice(a.length - middle, a.length - common) === b.slice(b.length - middle, b.length - common)
    if (isSame) common = middle
    else most = middle
  }
  while (common < most && a.charCodeAt(a.length - 1 - common) === b.charCodeAt(b.length - 1 - common)) common++
  return common
}

/** Reconstructs the old text from the new text and the difference. */
export function oldText({ start, end, text }: Difference, now: string): string {
  return now.slice(0, start) + text + now.slice(now.length - end)
}

/**
 * Uses a checksum to test whether one text could be a reordering of the other. Most real changes fail this test, which
 * avoids parsing the old image.
 */
function haveSameCharacters(old: string, now: string, { start, end }: Difference): boolean {
  if (old.length !== now.length) return false
  let difference = 0
  for (let i = start; i < now.length - end; i++) difference += old.charCodeAt(i) ** 2 - now.charCodeAt(i) ** 2
  return difference === 0
}

/** Which images a record shows. */
export type ShownImages = { oldImages: boolean; newImages: boolean }

export function imagesOf(viewType: StreamViewType): ShownImages {
  return {
    oldImages: viewType === 'OLD_IMAGE' || viewType === 'NEW_AND_OLD_IMAGES',
    newImages: viewType === 'NEW_IMAGE' || viewType === 'NEW_AND_OLD_IMAGES',
  }
}
