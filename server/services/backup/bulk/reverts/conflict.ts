/** Decides what happens to an item that is no longer as the period left it. */

import { DynamoError } from '../../../../data/model/errors.ts'
import type { Item } from '../../../../data/model/item.ts'
import { parseJson } from '../../../../data/model/json.ts'
import { validateItemToWrite } from '../../../../data/model/value.ts'
import { imageDigest } from '../../../../engine/partition/bulk-put.ts'
import { differences, merge } from './merge.ts'
import type { ConflictRule, SkipReason, StoredChange, Write } from './records.ts'

/** The next write of an item. Without `item` it deletes, and without `expected` it is unconditional. */
export type NextWrite = { outcome: Write; item?: Item; expected?: string }

export type Decision =
  | NextWrite
  | { outcome: 'unchanged' }
  | { outcome: 'skipped'; reason: SkipReason; message: string }

/** `stored` is the JSON of the item in the table, if there is one. */
export function resolveConflict(
  { before, after }: StoredChange,
  stored: string | undefined,
  rule: ConflictRule,
): Decision {
  const current = stored === undefined ? undefined : parseJson<Item>(stored)
  if (differences(before, current).length === 0) return { outcome: 'unchanged' }
  if (rule === 'OVERWRITE') return { outcome: 'overwritten', item: before }
  if (!current) return conflict('The item was deleted after the period.')
  // Taking the period's attributes out of an item that it has inserted would leave a fragment.
  if (rule === 'SKIP' || !before) return conflict('The item was written after the period.')
  const { item, restored, kept } = merge(before, after, current)
  if (restored === 0)
    return kept === 0 ? { outcome: 'unchanged' } : conflict('The same attributes were written after the period.')
  try {
    validateItemToWrite(item)
  } catch (error) {
    if (!(error instanceof DynamoError)) throw error
    return { outcome: 'skipped', reason: 'REFUSED', message: error.message }
  }
  return { outcome: kept === 0 ? 'merged' : 'partlyMerged', item, expected: imageDigest(stored) }
}

export function conflict(message: string): Decision {
  return { outcome: 'skipped', reason: 'CONFLICT', message }
}
