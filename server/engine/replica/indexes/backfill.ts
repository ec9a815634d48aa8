/**
 * Fills a new global index, or the successors of a split or merge, from existing rows. Writes after the schema entry
 * send their own rows. The backfill reads the older rows page by page and logs each page as an entry, in order with the
 * writes. The entry includes the cursor, so a new leader continues from there.
 */

import { sleep } from '../../../base/clock.ts'
import type { Signal } from '../../../base/signal.ts'
import { globalIndexKey, rowKey } from '../../../data/codec/key.ts'
import { hashRange } from '../../../data/codec/range.ts'
import { vectorRowKey } from '../../../data/codec/vector-row.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { IndexSchema, TableSchema } from '../../../data/model/schema.ts'
import { type BackfillState, backfillDocument } from '../../partition/apply.ts'
import type { BackfillRow, EntryBody } from '../../partition/entry.ts'
import { indexRow } from '../../partition/indexes.ts'
import type { Items } from '../../store/items.ts'
import { boundsOf } from '../../store/ranges.ts'
import type { StoreReader } from '../../store/reader.ts'
import type { Image, Page, RowRange, Stamp } from '../../store/rows.ts'
import type { StampReader } from '../../store/stamps.ts'
import { BackgroundPages, type BackgroundPagesDeps, type PageSize } from '../background-pages.ts'

const PAUSE_MS = 1
const FULL_PAGE: PageSize = { limit: 200, maxBytes: 1024 * 1024 }
const REST_FACTOR = 5

export type BackfillDeps = {
  reader: StoreReader
  items: Items
  pacing: BackgroundPagesDeps
  /** Proposes the evaluated writes, so that a page never contains a row whose write could be lost without it. */
  proposeWrites(): void
  /** Returns a row's image as the next write would see it. */
  latest(key: Buffer, applied: Image): Image | undefined
  propose(body: EntryBody): Promise<void>
  /** Resolves when the receivers have caught up enough for another page, or no longer exist. */
  room(): Promise<void>
  signal: Signal
}

/** The target of a backfill. `id` names its route, and `rowOf` returns an item's row there, if it has one. */
export type Backfilled = {
  id: string
  /** Returns the item's key in this partition. */
  keyOf(item: Item): Buffer
  rowOf(key: Buffer, image: Image): { key: Buffer; image: Image } | undefined
  /** The successors of a global table's partition also need its stamps and tombstones. */
  versions?: LatestVersions
}

/** `latest` returns a row as the next write would see it. */
export type LatestVersions = { stamps: StampReader; latest(key: Buffer): { image?: Image; stamp?: Stamp } }

type BackfillPage = { rows: BackfillRow[]; cursor: Buffer | undefined }

export function indexBackfill(table: TableSchema, index: IndexSchema): Backfilled {
  return {
    id: index.id,
    keyOf: item => rowKey(table.key, item),
    rowOf: (_, image) => indexRow(table, index, { ...image, item: parseJson<Item>(image.json) }),
  }
}

/** Copies all rows unchanged. `index` is set if this is a partition of a global index. */
export function wholeBackfill({ key }: TableSchema, index: IndexSchema | undefined, id: string): Backfilled {
  const indexKey = index?.vector ? vectorRowKey : globalIndexKey
  const keyOf = (item: Item) => (index ? indexKey(key, index, item) : rowKey(key, item))
  return { id, keyOf, rowOf: (row, image) => ({ key: row, image }) }
}

/** Resolves when the rows are all logged, or when stopped. */
export async function backfill(made: Backfilled, deps: BackfillDeps): Promise<void> {
  const pages = new BackgroundPages(FULL_PAGE, REST_FACTOR, deps.pacing)
  while (!deps.signal.aborted) {
    const state = deps.reader.document<BackfillState>(backfillDocument(made.id)) ?? {}
    if (state.done) return
    const size = await pages.next()
    if (deps.signal.aborted) return
    const read = await loadPage(made, deps, pageAfter(state.cursor, size))
    await deps.room()
    if (deps.signal.aborted) return
    deps.proposeWrites()
    await deps.propose({ kind: 'backfill', index: made.id, ...read() })
    // A log in memory answers without a turn of the event loop, in which requests could arrive.
    await sleep(deps.pacing.clock, PAUSE_MS)
  }
}

/** Resolves with a function that returns the page as it is when it is called. */
async function loadPage(made: Backfilled, deps: BackfillDeps, range: RowRange & PageSize): Promise<() => BackfillPage> {
  const { versions } = made
  if (!versions) {
    const read = await deps.items.scan(range)
    return () => rowsOf(made, deps, read())
  }
  const { from, to } = boundsOf(range)
  const listed = await versions.stamps.list(from, to, range.limit)
  const keys = listed.keys.map(({ key }) => key)
  await deps.items.beforeChanging(keys)
  return () => {
    const rows: BackfillRow[] = []
    let bytes = 0
    for (const key of keys) {
      const { image, stamp } = versions.latest(key)
      if (image || stamp?.deletedAt !== undefined) rows.push({ key, image, stamp })
      bytes += image?.size ?? 0
      if (bytes >= range.maxBytes) return { rows, cursor: key }
    }
    // `until` follows the last listed key by one zero byte.
    return { rows, cursor: listed.until.equals(to) ? undefined : listed.until.subarray(0, -1) }
  }
}

/** Returns the range of a backfill's next page. */
export function pageAfter(cursor: string | undefined, size = FULL_PAGE): RowRange & PageSize {
  const after = cursor === undefined ? undefined : Buffer.from(cursor, 'base64')
  return { ...hashRange(0, 2 ** 32), after, ...size }
}

/** There must be no await between proposing the writes and the page, or an old row could overwrite a newer write. */
function rowsOf(made: Backfilled, deps: BackfillDeps, page: Page): BackfillPage {
  const rows: BackfillRow[] = []
  let last: Buffer | undefined
  for (const applied of page.rows) {
    last = made.keyOf(parseJson<Item>(applied.json))
    const image = deps.latest(last, applied)
    const row = image && made.rowOf(last, image)
    if (row) rows.push({ key: row.key, image: { json: row.image.json, size: row.image.size } })
  }
  return { rows, cursor: page.cut ? last : undefined }
}
