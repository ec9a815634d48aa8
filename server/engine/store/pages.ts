/** Joins the JSON of rows and of pages, without decoding it. */
import type { Page, Spliced } from './rows.ts'

const COMMA = 0x2c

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

export function countOf({ rows, spliced }: Page): number {
  return spliced?.count ?? rows.length
}

/** Makes one page of consecutive ones. Only the last may be cut. Some of them may not be spliced. */
export function concatenated(pages: Page[]): Page {
  if (pages.length === 1) return pages[0]!
  const bytes = pages.reduce((sum, page) => sum + page.bytes, 0)
  const last = pages.at(-1)
  const cut = last?.cut ?? false
  if (!pages.some(page => page.spliced)) return { rows: pages.flatMap(page => page.rows), bytes, cut }
  const parts = pages.filter(page => countOf(page) > 0).map(splicedOf)
  const spliced = {
    json: joined(parts.map(({ json }) => json)),
    count: parts.reduce((sum, { count }) => sum + count, 0),
  }
  return { rows: cut ? last!.rows.slice(-1) : [], spliced, bytes, cut }
}

function splicedOf({ rows, spliced }: Page): Spliced {
  return spliced ?? { json: Buffer.from(rows.map(({ json }) => json).join(',')), count: rows.length }
}
