/** Large items that make a table split, so that kills meet its splits and its stream gets new shards. */
import type { Item } from '../../../../server/data/model/item.ts'
import { SPLIT_BYTES } from '../deployment.ts'

/** Returns the items to add before a round. Those of the first exceed the size of both partitions together. */
export function fillersOf(round: number): Item[] {
  return Array.from({ length: round === 0 ? 7 : round % 2 }, (_, i) => ({
    pk: { S: `filler ${round}-${i}` },
    filling: { S: 'x'.repeat(0.3 * SPLIT_BYTES) },
  }))
}
