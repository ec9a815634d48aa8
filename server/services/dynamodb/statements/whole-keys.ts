/** Reads one page of a SELECT that names several items by their whole keys. */

import type { Database } from '../../../cluster/state/database.ts'
import { itemReadUnits, noUnits } from '../../../data/capacity/units.ts'
import type { Image } from '../../../engine/partition/command.ts'
import { PAGE_SIZE, type RowView, viewedPage } from '../items/page.ts'
import { invalidToken } from './token.ts'
import type { Paged, Walk } from './walk.ts'

/**
 * Each key uses one unit of the limit, even if it has no item. A page stays within its size, ends before a refused key,
 * and has a last evaluated key only if it returns as many items as the limit.
 */
export async function readWholeKeys(database: Database, view: RowView, walk: Walk): Promise<Paged> {
  const { ranges, limit, after, refusals } = walk
  const { table } = view.source
  const start = after === undefined ? 0 : ranges.findIndex(({ from }) => from.equals(after.key)) + 1
  if (after !== undefined && start === 0) throw invalidToken()
  const end = Math.min(ranges.length, start + (limit ?? ranges.length))
  const images: Image[] = []
  const units = noUnits()
  let bytes = 0
  let at = start
  for (; at < end; at++) {
    const refusal = refusals?.[at]
    if (refusal && at === start) throw refusal
    if (refusal) break
    const image = await database.items.get(table, ranges[at]!.from, view.consistent, at > start)
    if (image && bytes + image.size > PAGE_SIZE) break
    units.table += itemReadUnits(table, image, view.consistent)
    bytes += image?.size ?? 0
    if (image) images.push(image)
  }
  const texts = await viewedPage(database, images, view)
  const key = at < ranges.length ? ranges[at - 1]!.from : undefined
  const last = texts.length === limit ? images.at(-1) : undefined
  return { texts, scanned: images.length, last, next: key && { key, stem: key.length }, bytes, units }
}
