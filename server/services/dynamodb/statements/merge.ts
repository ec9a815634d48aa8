/** Reads one page of a SELECT that orders several partition keys by sort key, by merging their queries. */

import type { Database } from '../../../cluster/state/database.ts'
import { readUnits } from '../../../data/capacity/units.ts'
import { rowKey } from '../../../data/codec/key.ts'
import { type KeyRange, rangeUnder } from '../../../data/codec/range.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { Image, Page } from '../../../engine/partition/command.ts'
import { evaluatePage, PAGE_SIZE, type RowView, viewedPage } from '../items/page.ts'
import { sourceKey } from '../items/source.ts'
import { rangeOf, type Walk, type Walked } from './walk.ts'

/** The number of rows read per query at a time. Rows that are read ahead are not charged. */
const CHUNK = 100

/** `rank` is the encoded sort key. */
type Row = { image: Image; rank: Buffer }

/** The buffered rows of one query. Among equal ranks, the earlier stream comes first. */
type Stream = {
  range: KeyRange
  /** The encoded partition key. */
  start: Buffer
  rows: Row[]
  /** The encoded key of the last row read. */
  after: Buffer | undefined
  more: boolean
  /** Sum of the sizes of the rows taken. */
  bytes: number
}

/** @param starts the encoded partition keys, one for each range */
export async function walkMerged(database: Database, view: RowView, walk: Walk, starts: Buffer[]): Promise<Walked> {
  const streams = openStreams(walk, starts)
  const page = await takePage(database, view, streams, walk)
  const units = streams.reduce((sum, { bytes }) => sum + readUnits(bytes, view.consistent), 0)
  const { images, ...evaluated } = await evaluatePage(database, view, page, units)
  return { ...evaluated, texts: await viewedPage(database, images, view) }
}

function openStreams({ ranges, after, reverse }: Walk, starts: Buffer[]): Stream[] {
  const fresh = { rows: [], more: true, bytes: 0 }
  if (after === undefined) {
    return ranges.map((range, i) => ({ ...fresh, range, start: starts[i]!, after: undefined }))
  }
  const last = rangeOf(ranges, after.key)
  const rank = after.key.subarray(starts[last]!.length, after.stem)
  return ranges.map((range, i) => {
    const start = starts[i]!
    if (i === last) return { ...fresh, range, start, after: after.key }
    const equal = rangeUnder(Buffer.concat([start, rank]))
    return { ...fresh, range: restOf(range, equal, i > last, reverse), start, after: undefined }
  })
}

/** Returns the part of `range` that follows the keys in `equal`, including those keys if `inclusive`. */
function restOf(range: KeyRange, equal: KeyRange, inclusive: boolean, reverse: boolean): KeyRange {
  const bound = inclusive === reverse ? equal.to : equal.from
  if (reverse) return { from: range.from, to: Buffer.compare(bound, range.to) < 0 ? bound : range.to }
  return { from: Buffer.compare(bound, range.from) > 0 ? bound : range.from, to: range.to }
}

async function takePage(database: Database, view: RowView, streams: Stream[], { reverse, limit }: Walk): Promise<Page> {
  const page: Page = { rows: [], bytes: 0, cut: false }
  // The first read decides whether the page is admitted.
  if (streams[0]) await refill(database, view, streams[0], reverse, false)
  await Promise.all(streams.slice(1).map(stream => refill(database, view, stream, reverse)))
  while (!page.cut) {
    const next = nextStream(streams, reverse)
    if (next === undefined) break
    const { image } = next.rows.shift()!
    page.rows.push(image)
    page.bytes += image.size
    next.bytes += image.size
    page.cut = page.rows.length === limit || page.bytes >= PAGE_SIZE
    if (next.rows.length === 0 && !page.cut) await refill(database, view, next, reverse)
  }
  return page
}

/** Returns the stream whose row comes next. */
function nextStream(streams: Stream[], reverse: boolean): Stream | undefined {
  let next: Stream | undefined
  for (const stream of streams) {
    if (stream.rows.length === 0) continue
    const order = next === undefined ? 0 : Buffer.compare(stream.rows[0]!.rank, next.rows[0]!.rank)
    if (next === undefined || (reverse ? order > 0 : order < 0)) next = stream
  }
  return next
}

async function refill(
  database: Database,
  view: RowView,
  stream: Stream,
  reverse: boolean,
  continues = true,
): Promise<void> {
  if (!stream.more) return
  const { source, consistent } = view
  const { range, start, after } = stream
  const request = { ...range, after, reverse, limit: CHUNK, maxBytes: PAGE_SIZE }
  const page = await database.items.range(source.table, source.target, request, consistent, continues)
  const items = page.rows.map(image => parseJson<Item>(image.json))
  stream.rows = page.rows.map((image, i) => ({
    image,
    rank: rowKey(source.key, items[i]!).subarray(start.length),
  }))
  stream.after = items.length === 0 ? after : sourceKey(source, items.at(-1)!)
  stream.more = page.cut
}
