/** Reads one page of a Query or Scan and builds the response. */

import { withoutPauses, withPauses } from '../../../base/async/pausing.ts'
import type { Database, RangePage } from '../../../cluster/state/database.ts'
import { readUnits } from '../../../data/capacity/units.ts'
import { rowKey } from '../../../data/codec/key.ts'
import type { Show, View } from '../../../data/expression/view.ts'
import { getOwn, type Item, setOwn } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { Image, Page } from '../../../engine/partition/command.ts'
import { countOf, showing, viewing } from '../../../engine/store/pages.ts'
import type { Call, JsonText } from '../../../gateway/operation.ts'
import { type CapacityReport, consumedCapacity, type Units } from './consumed.ts'
import { keyNames, type ReadSource } from './source.ts'
import { spliceObject } from './splice.ts'

/** A page ends with the item that reaches this many evaluated bytes. */
export const PAGE_SIZE = 1_048_576

/** How many items are fetched from the table at a time for a page of a local index. */
const FETCHED_AT_ONCE = 64

/** A storage node evaluates a view whose JSON is at most this long, which bounds its work for each byte that it reads. */
const MAX_SENT_VIEW = 2048

export type Reading = {
  source: ReadSource
  consistent: boolean
  /** Fetch the item of every row from the table. */
  fetch: boolean
}

/** Describes how rows become returned items. Without `show`, they are returned as they are. */
export type RowView = Reading & { show: Show | undefined }

export type PageRequest = Reading & {
  view: View
  rows: Omit<RangePage, 'maxBytes'>
  /** Returns the encoded key of the last possible row, if it is known. A page that ends there is the last one. */
  finalKey?: () => Buffer | undefined
  report: CapacityReport | undefined
  /** The table as the request named it. */
  given: string
}

/** The rows that a page has evaluated. */
export type Evaluated = {
  images: Image[]
  /** The number of rows read. It exceeds the number of images if items were deleted before they were fetched. */
  scanned: number
  /** The last table or index row, if more may follow. */
  last: Image | undefined
  /** The total size of the data read. */
  bytes: number
  units: Units
}

export async function answerPage({ database, meter }: Call, request: PageRequest): Promise<JsonText> {
  const { source, consistent, view } = request
  const rows = { ...request.rows, maxBytes: PAGE_SIZE, ...formOf(request) }
  const page = await database.items.range(source.table, source.target, rows, consistent)
  const { images, scanned, last, bytes, units } = await evaluatePage(database, request, page)
  const { spliced } = page.spliced ? page : await withPauses(database, viewing({ ...page, rows: images }, view))
  const { json, count } = spliced!
  meter.consumedRead(source.table, units)
  meter.returned(source.table, count, scanned)
  const members = {
    Count: String(count),
    Items: view.isCount ? undefined : ['[', json, ']'],
    ScannedCount: String(scanned),
    LastEvaluatedKey: last && !isFinal(request, last) ? keyText(source, last) : undefined,
    ConsumedCapacity: consumedCapacity(request.report, request.given, request.source.table, units),
  }
  return spliceObject(members, bytes)
}

function isFinal({ source, finalKey }: PageRequest, row: Image): boolean {
  return finalKey?.()?.equals(itemKey(source, row)) === true
}

/** Asks the storage node for no more than the response needs. */
function formOf({ fetch, view }: PageRequest): Pick<RangePage, 'splice' | 'view'> {
  if (fetch) return {}
  if (!view.filter && !view.projection && !view.isCount) return { splice: true }
  return JSON.stringify(view).length <= MAX_SENT_VIEW ? { view } : {}
}

/** Returns the items for a page's rows and their cost. `units` gives the cost of rows from several reads. */
export async function evaluatePage(cluster: Database, view: Reading, page: Page, units?: number): Promise<Evaluated> {
  const { source } = view
  if (view.fetch) return fetchItems(cluster, view, page, units)
  const spent = units ?? readUnits(page.bytes, view.consistent)
  return {
    images: page.rows,
    scanned: countOf(page),
    last: page.cut ? page.rows.at(-1) : undefined,
    bytes: page.bytes,
    units: source.index ? indexUnits(source, spent, 0) : { table: spent, indexes: {} },
  }
}

/** Fetches the items for local index rows. They count towards the page size and may end the page early. */
async function fetchItems(
  cluster: Database,
  view: Reading,
  { rows, cut }: Page,
  units: number | undefined,
): Promise<Evaluated> {
  const { source, consistent } = view
  const images: Image[] = []
  let scanned = 0
  let indexBytes = 0
  let bytes = 0
  let tableUnits = 0
  while (scanned < rows.length && bytes < PAGE_SIZE) {
    const chunk = rows.slice(scanned, scanned + FETCHED_AT_ONCE)
    const items = await Promise.all(
      chunk.map(row => cluster.items.get(source.table, itemKey(source, row), consistent, true)),
    )
    for (let i = 0; i < chunk.length && bytes < PAGE_SIZE; i++) {
      const item = items[i]
      if (item !== undefined) images.push(item)
      scanned += 1
      indexBytes += chunk[i]!.size
      bytes += chunk[i]!.size + (item?.size ?? 0)
      tableUnits += readUnits(item?.size ?? 0, consistent)
    }
  }
  return {
    images,
    scanned,
    last: cut || scanned < rows.length ? rows[scanned - 1] : undefined,
    bytes,
    units: indexUnits(source, units ?? readUnits(indexBytes, consistent), tableUnits),
  }
}

function indexUnits(source: ReadSource, index: number, table: number): Units {
  const indexes: Units['indexes'] = {}
  setOwn(indexes, source.index!.name, index)
  return { table, indexes }
}

function itemKey(source: ReadSource, row: Image): Buffer {
  return rowKey(source.schema.key, parseJson<Item>(row.json))
}

/** Returns the texts of the items to return. */
export function viewedTexts(images: Image[], { show }: RowView): string[] {
  return withoutPauses(showing(images, show)).map(String)
}

/** Works like `viewedTexts`, and lets other requests run during a long page. */
export async function viewedPage(database: Database, images: Image[], { show }: RowView): Promise<string[]> {
  return (await withPauses(database, showing(images, show))).map(String)
}

/** Builds the LastEvaluatedKey of a row. */
export function keyText(source: ReadSource, row: Image): string {
  const item = parseJson<Item>(row.json)
  const key: Item = {}
  for (const name of keyNames(source)) setOwn(key, name, getOwn(item, name)!)
  return JSON.stringify(key)
}
