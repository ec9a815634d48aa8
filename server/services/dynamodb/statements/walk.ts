/** Reads one page of a SELECT from several key ranges, one after another. */

import type { Database } from '../../../cluster/state/database.ts'
import { addUnits, noUnits } from '../../../data/capacity/units.ts'
import { type KeyRange, rangeUnder } from '../../../data/codec/range.ts'
import type { AttributeValue } from '../../../data/model/item.ts'
import type { Image } from '../../../engine/partition/command.ts'
import type { Units } from '../items/consumed.ts'
import { evaluatePage, PAGE_SIZE, type RowView, viewedPage } from '../items/page.ts'
import { isInside } from '../items/start.ts'
import { invalidToken, type Place } from './token.ts'

export type Walk = {
  ranges: KeyRange[]
  reverse: boolean
  /** The maximum number of rows to evaluate. */
  limit: number | undefined
  /** The page starts after this row. */
  after: Place | undefined
  /** The errors of the ranges that the caller may not read, by position. */
  refusals?: (Error | undefined)[]
}

export type Walked = {
  texts: string[]
  scanned: number
  /** The last row evaluated, if there may be more. */
  last: Image | undefined
  /** The total size of the data read. */
  bytes: number
  units: Units
}

/** A page, and the place after which the next one starts. */
export type Paged = Walked & { next: Place | undefined }

/** A page ends before a refused range. It fails if it has read no row by then, from which it could be continued. */
export async function walk(
  database: Database,
  view: RowView,
  { ranges, reverse, limit, after, refusals }: Walk,
): Promise<Walked> {
  const { source, consistent } = view
  const walked: Walked = { texts: [], scanned: 0, last: undefined, bytes: 0, units: noUnits() }
  const start = after === undefined ? 0 : rangeOf(ranges, after.key)
  let rest = limit
  let continues = false
  let lastRead: Image | undefined
  for (const [i, range] of ranges.slice(start).entries()) {
    const refusal = refusals?.[start + i]
    if (refusal && !lastRead) throw refusal
    if (refusal) return { ...walked, last: lastRead }
    if (i === 0 && after && endsRange(after.key, range, reverse)) continue
    // Read at least one row, so that a truncated page always has a last key.
    const maxBytes = Math.max(1, PAGE_SIZE - walked.bytes)
    const rows = { ...range, after: i === 0 ? after?.key : undefined, reverse, limit: rest, maxBytes }
    const page = await database.items.range(source.table, source.target, rows, consistent, continues)
    continues = true
    lastRead = page.rows.at(-1) ?? lastRead
    const evaluated = await evaluatePage(database, view, page)
    for (const text of await viewedPage(database, evaluated.images, view)) walked.texts.push(text)
    addUnits(walked.units, evaluated.units)
    walked.scanned += evaluated.scanned
    walked.bytes += evaluated.bytes
    walked.last = evaluated.last
    if (evaluated.last !== undefined) break
    if (rest !== undefined) rest -= evaluated.scanned
  }
  return walked
}

/** Names the part of a SELECT that reads one partition key, for `Call.refusals`. */
export function keyPart(value: AttributeValue): string {
  return JSON.stringify(value)
}

/** Returns the index of the range that contains the key. Errors: ValidationException if there is none. */
export function rangeOf(ranges: KeyRange[], key: Buffer): number {
  const at = ranges.findIndex(range => isInside(key, range))
  if (at < 0) throw invalidToken()
  return at
}

/** Tells whether the key is the inclusive bound of the range in the direction of reading, so that no row can follow. */
export function endsRange(key: Buffer, range: KeyRange, reverse: boolean): boolean {
  return reverse ? key.equals(range.from) : rangeUnder(key).to.equals(range.to)
}
