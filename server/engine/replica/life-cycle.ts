/**
 * The stage of a partition's life. The log stores it as five optional fields of the schema, which can be combined.
 *
 *     filling -> serving -> handing -> sealed -> retired
 *
 * Only the child of a split or merge begins with `filling`. The deletion of the table leads to `closing`.
 */

import type { PartitionSchema } from '../partition/schema.ts'

export type Stage =
  /** The partition is a child that still receives its parents' rows. */
  | 'filling'
  | 'serving'
  /** It serves, and sends all rows to its children. */
  | 'handing'
  /** Its rows do not change, and its children are about to take over. It serves again if its merge is given up. */
  | 'sealed'
  /** Its children have taken over. It still answers for the client tokens of the transactions that it decided. */
  | 'retired'
  /** Its table is being deleted. It only resolves the transactions that are prepared. */
  | 'closing'

/** A partition that is filling or sealed keeps that stage while its table is deleted. */
export function stageOf(schema: PartitionSchema): Stage {
  if (schema.sealed) return schema.retired ? 'retired' : 'sealed'
  if (schema.filling) return 'filling'
  if (schema.closing) return 'closing'
  return schema.handing ? 'handing' : 'serving'
}

/** Returns why a partition refuses reads and writes (INV-G1, INV-G2), or undefined if it serves them. */
export function reasonToRefuse(schema: PartitionSchema): string | undefined {
  switch (stageOf(schema)) {
    case 'serving':
    case 'handing':
      return undefined
    case 'filling':
      return 'the partition is still being filled'
    case 'sealed':
    case 'retired':
      return 'other partitions have taken over'
    case 'closing':
      return 'the table is being deleted'
  }
}
