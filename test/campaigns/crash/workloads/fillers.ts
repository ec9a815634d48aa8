/** Large items that make a table split, so that kills meet its splits and its stream gets new shards. */
import type { Item } from '../../../../server/data/model/item.ts'
import { SPLIT_BYTES } from '../deployment.ts'

/** Returns the items to add before a round. Those of the first exceed the size of all three partitions together. */
export function fillersOf(round: number): Item[] {
  return Array.from({ length: round === 0 ? 10 : 1 }, (_, i) => ({
    pk: { S: `filler ${round}-${i}` },
    filling: { S: 'x'.repeat(SPLIT_BYTES / 3) },
  }))
}
