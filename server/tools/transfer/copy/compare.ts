/**
 * Finds the keys whose items differ. Two servers scan in different orders, so each side is scanned, and the keys of
 * each page are looked up on the other side. This needs no memory per item, and can continue from any page.
 */
import type { Item } from '../../../data/model/item.ts'
import { ABSENT, digestOf } from '../digest.ts'
import { keyOf, keyText } from '../item-key.ts'
import { readItems, type Side } from '../item-reader.ts'
import { type ScanPosition, scanTable } from '../parallel-scan.ts'
import { Meter } from '../progress.ts'
import type { Context, Pair } from './context.ts'
import type { Comparison } from './state.ts'

export function newScan(segments: number): ScanPosition[] {
  return Array<ScanPosition>(segments).fill('start')
}

export function newComparison(segments: number): Comparison {
  return { source: newScan(segments), target: newScan(segments) }
}

/** Returns the digests of the current items by `keyText`. */
export async function readDigests(context: Context, pair: Pair, side: Side, keys: Item[]) {
  const digests = new Map<string, string>()
  await readItems(
    side,
    keys,
    (id, _, item) => void digests.set(id, digestOf(item, pair.timeToLive, context.from.now())),
  )
  return digests
}

/**
 * Calls `onPage` with the differing keys of each page. `advance` moves `positions` past that page. A key that is being
 * written may be reported although the copy is correct. Resolves with the number of items in the source's pages.
 */
export async function compareTables(
  context: Context,
  pair: Pair,
  positions: Comparison,
  onPage: (keys: Item[], advance: () => void) => Promise<void> | void,
): Promise<number> {
  async function scanSide(name: 'source' | 'target', other: Side): Promise<number> {
    const { endpoint, table, reads } = pair[name]
    const meter = new Meter('item')
    const total = positions[name].every(position => position === 'start') ? pair.source.table.ItemCount : undefined
    const hide = context.progress.show(
      () => `${pair.source.table.TableName}: checking the ${name}, ${meter.text(total)}`,
    )
    const scan = { table: table.TableName, segments: positions[name], limit: reads }
    await scanTable(endpoint, scan, async ({ segment, items, next }) => {
      const keys = items.map(item => keyOf(table.KeySchema, item))
      const others = await readDigests(context, pair, other, keys)
      const differing = keys.filter((key, i) => {
        const here = digestOf(items[i], pair.timeToLive, context.from.now())
        const there = others.get(keyText(table.KeySchema, key))
        // The scan of the source has found all differences except items that only the target has.
        return here !== ABSENT && (name === 'source' ? here !== there : there === ABSENT)
      })
      meter.add(items.length)
      await onPage(differing, () => (positions[name][segment] = next))
    }).finally(hide)
    return meter.count
  }
  const count = await scanSide('source', pair.target)
  await scanSide('target', pair.source)
  return count
}
