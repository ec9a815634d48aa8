/** Compares a restored table with the description of its backup. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { Verdict } from '../resources/backup.ts'

type Index = { IndexName: string; KeySchema: object; Projection: object }

/** The members that DescribeTable and DescribeBackup both report. */
export type Description = {
  KeySchema: object
  ItemCount: number
  TableSizeBytes: number
  LocalSecondaryIndexes?: Index[]
  GlobalSecondaryIndexes?: Index[]
  VectorIndexes?: Omit<Index, 'KeySchema'>[]
}

/** `matchedSource` is the server's comparison of the items. */
type Restored = Description & { matchedSource: boolean | undefined }

/** A backup counts its items just before its snapshot, so the totals of a busy table need a tolerance. */
export function compareRestored(source: Description, restored: Restored, tolerancePercent: number): Verdict {
  const differs = (total: 'ItemCount' | 'TableSizeBytes') =>
    !(Math.abs(restored[total] - source[total]) <= (source[total] * tolerancePercent) / 100)
  const differences = [
    !isDeepStrictEqual(source.KeySchema, restored.KeySchema) && 'other keys',
    !isDeepStrictEqual(indexesOf(source), indexesOf(restored)) && 'other indexes',
    !restored.matchedSource && 'items that differ from those in the backup',
    differs('ItemCount') && `${restored.ItemCount} items instead of ${source.ItemCount}`,
    differs('TableSizeBytes') && `${restored.TableSizeBytes} bytes instead of ${source.TableSizeBytes}`,
  ].filter(Boolean)
  const passed = differences.length === 0
  const message = `The restored table ${passed ? 'matches the backup, including all items' : `has ${differences.join(', ')}`}.`
  return { passed, message, expectedItems: source.ItemCount, restoredItems: restored.ItemCount }
}

function indexesOf(table: Description): Map<string | undefined, object> {
  const { LocalSecondaryIndexes = [], GlobalSecondaryIndexes = [], VectorIndexes = [] } = table
  const indexes: Partial<Index>[] = [...LocalSecondaryIndexes, ...GlobalSecondaryIndexes, ...VectorIndexes]
  return new Map(indexes.map(({ IndexName, KeySchema, Projection }) => [IndexName, { KeySchema, Projection }]))
}
