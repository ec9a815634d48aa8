/** What a revert must do to one item. It shares no code with the product. */
import { isDeepStrictEqual } from 'node:util'
import type { Item } from '../../../server/data/model/item.ts'

/** `having` selects the items that have this attribute. */
export type Choice = { onConflict: 'SKIP' | 'MERGE' | 'OVERWRITE'; events?: string[]; having?: string }

/** The item at the beginning and at the end of the period. */
export type Change = { before: Item | undefined; after: Item | undefined }

/** With `writes`, the revert leaves `item`. */
export type Verdict = { writes: boolean; item?: Item; count: string }

export function eventOf({ before, after }: Change): string {
  return !before ? 'INSERT' : after ? 'MODIFY' : 'REMOVE'
}

export function isSelected(change: Change, { events, having }: Choice): boolean {
  if (isDeepStrictEqual(change.before, change.after) || events?.includes(eventOf(change)) === false) return false
  return having === undefined || having in (change.after ?? change.before)!
}

/** Returns what happens if the revert meets the item `current`. */
export function verdictOf(
  { before, after }: Change,
  current: Item | undefined,
  { onConflict }: Choice,
  hasExpired: (item?: Item) => boolean,
): Verdict {
  if (hasExpired(before)) return { writes: false, count: after ? 'Skipped' : 'Expired' }
  if (isDeepStrictEqual(current, after)) return { writes: true, item: before, count: 'Reverted' }
  if (isDeepStrictEqual(current, before)) return { writes: false, count: 'Unchanged' }
  if (onConflict === 'OVERWRITE') return { writes: true, item: before, count: 'Overwritten' }
  if (onConflict === 'SKIP' || !before || !current) return { writes: false, count: 'Skipped' }
  const item: Item = {}
  let isWhole = true
  for (const name of Object.keys({ ...before, ...after, ...current })) {
    const isUntouched = isDeepStrictEqual(current[name], after?.[name])
    const value = isUntouched ? before[name] : current[name]
    if (value) item[name] = value
    if (!isDeepStrictEqual(before[name], after?.[name]) && !isDeepStrictEqual(before[name], value)) isWhole = false
  }
  const writes = !isDeepStrictEqual(item, current)
  return { writes, item, count: !isWhole ? 'Skipped' : writes ? 'Merged' : 'Unchanged' }
}
