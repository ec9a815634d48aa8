/**
 * Chooses the IDs of new rows. SQLite stores rows in the order of their IDs, so a Query reads few pages if that order is
 * close to the order of the keys. No answer depends on it.
 *
 * An ID consists of a 32-bit bucket, which comes from the partition key's hash, and a 31-bit label.
 */
import { hashOf } from '../ranges.ts'

export const LABELS = 2 ** 31

export type RowId = [bucket: number, label: number]

/** The labels that are in use in one bucket. */
export interface Labels {
  /** Returns the lowest used label from `label` on, or LABELS. */
  atOrAbove(label: number): number
  /** Returns the highest used label below `label`, or -1. */
  below(label: number): number
}

/** Local indexes share a table. Each is shifted to other buckets, so that their rows are not interleaved. */
export function bucketOf(key: Uint8Array, index = 0): number {
  return (hashOf(key) + index * 0x33333333) >>> 0
}

/** Returns the label at which a row is placed if it has no room beside a neighbour. */
export function fallbackLabel(keyChecksum: number): number {
  return keyChecksum >>> 1
}

/** Returns a free label. `before` and `after` are the labels of the adjacent keys, if those are in the same bucket. */
export function chooseLabel(labels: Labels, before: number | null, after: number | null, keyChecksum: number): number {
  if (before !== null) {
    const gap = labels.atOrAbove(before + 1) - before
    if (gap > 1) return before + (after !== null && after > before ? Math.floor(gap / 2) : stepInto(gap))
  }
  if (after !== null) {
    const gap = after - labels.below(after)
    if (gap > 1) return after - stepInto(gap)
  }
  // A partition cannot hold 2^31 rows, and this sequence visits every label.
  let label = fallbackLabel(keyChecksum)
  while (labels.atOrAbove(label) === label) label = (label + 1_327_217_885) % LABELS
  return label
}

/**
 * Returns the distance of a row that extends a run. The first steps are large, because keys may arrive in random order
 * and fill the space between them. Later steps shrink, so that a run of ascending or descending keys becomes long.
 */
function stepInto(gap: number): number {
  return Math.ceil(Math.max(gap ** 2 / 2 ** 33, gap / 4096))
}
