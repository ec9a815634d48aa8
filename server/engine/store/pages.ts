/** Joins the JSON of rows and of pages, and decodes no more of it than a view needs. */

import { Effort, type Pausing } from '../../base/async/pausing.ts'
import { compileView, type Show, type View } from '../../data/expression/view.ts'
import type { Image, Page, Spliced } from './rows.ts'
import { utf8Of } from './utf8-image.ts'

const COMMA = 0x2c
/** This much JSON is parsed and filtered in about a microsecond. */
const BYTES_PER_EFFORT = 64

/** Returns the parts with commas between them. */
export function joined(parts: Buffer[]): Buffer {
  let length = Math.max(0, parts.length - 1)
  for (const part of parts) length += part.length
  const json = Buffer.allocUnsafe(length)
  let at = 0
  for (const part of parts) {
    json.set(part, at)
    at += part.length
    if (at < length) json[at++] = COMMA
  }
  return json
}

/** Returns the number of rows that were read. */
export function countOf({ rows, spliced }: Page): number {
  return spliced?.scanned ?? spliced?.count ?? rows.length
}

/** Returns the JSON of the items that `show` returns. */
export function* showing(images: Image[], show: Show | undefined): Pausing<Buffer[]> {
  const shown: Buffer[] = []
  const effort = new Effort()
  for (const image of images) {
    const stored = utf8Of(image)
    if (show && effort.spend(1 + stored.length / BYTES_PER_EFFORT)) yield
    const json = show ? show(stored) : stored
    if (json) shown.push(json)
  }
  return shown
}

/** Applies a view to a page of rows. */
export function* viewing({ rows, bytes, cut }: Page, view: View): Pausing<Page> {
  const shown = yield* showing(rows, compileView(view))
  const spliced = { json: joined(view.isCount ? [] : shown), count: shown.length, scanned: rows.length }
  return { rows: cut ? rows.slice(-1) : [], spliced, bytes, cut }
}

/** Makes one page of consecutive ones. Only the last may be cut. Some of them may not be spliced. */
export function concatenated(pages: Page[]): Page {
  if (pages.length === 1) return pages[0]!
  const bytes = pages.reduce((sum, page) => sum + page.bytes, 0)
  const last = pages.at(-1)
  const cut = last?.cut ?? false
  if (!pages.some(page => page.spliced)) return { rows: pages.flatMap(page => page.rows), bytes, cut }
  const parts = pages.map(splicedOf)
  const spliced: Spliced = {
    json: joined(parts.map(({ json }) => json).filter(json => json.length > 0)),
    count: parts.reduce((sum, { count }) => sum + count, 0),
  }
  if (parts.some(({ scanned }) => scanned !== undefined))
    spliced.scanned = pages.reduce((sum, page) => sum + countOf(page), 0)
  return { rows: cut ? last!.rows.slice(-1) : [], spliced, bytes, cut }
}

function splicedOf({ rows, spliced }: Page): Spliced {
  return spliced ?? { json: joined(rows.map(utf8Of)), count: rows.length }
}
