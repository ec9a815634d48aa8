/** Makes the pages of a backfill for a new global index, or for the successors of a split or merge. */

import type { PageSize } from '../../../base/scheduler/job.ts'
import { globalIndexKey, rowKey } from '../../../data/codec/key.ts'
import { vectorRowKey } from '../../../data/codec/vector-row.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { IndexSchema, TableSchema } from '../../../data/model/schema.ts'
import type { BackfillRow } from '../../partition/entry.ts'
import { indexRow } from '../../partition/indexes.ts'
import type { Items } from '../../store/items.ts'
import { boundsOf } from '../../store/ranges.ts'
import type { Image, Page, RowRange, Stamp } from '../../store/rows.ts'
import type { StampReader } from '../../store/stamps.ts'
import type { BackfillPage } from '../backfill.ts'

export type RowSource = {
  items: Items
  /** Returns a row's image as the next write would see it. */
  latest(key: Buffer, applied: Image): Image | undefined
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

/** Resolves with a function that returns the page as it is when it is called. */
export async function loadPage(
  made: Backfilled,
  deps: RowSource,
  range: RowRange & PageSize,
): Promise<() => BackfillPage> {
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
    const pageUpTo = (cursor: Buffer | undefined): BackfillPage => ({
      entry: { kind: 'backfill', index: made.id, rows, cursor },
      read: { items: rows.length, bytes },
    })
    for (const key of keys) {
      const { image, stamp } = versions.latest(key)
      if (image || stamp?.deletedAt !== undefined) rows.push({ key, image, stamp })
      bytes += image?.size ?? 0
      if (bytes >= range.maxBytes) return pageUpTo(key)
    }
    // `until` follows the last listed key by one zero byte.
    return pageUpTo(listed.until.equals(to) ? undefined : listed.until.subarray(0, -1))
  }
}

function rowsOf(made: Backfilled, deps: RowSource, page: Page): BackfillPage {
  const rows: BackfillRow[] = []
  let last: Buffer | undefined
  for (const applied of page.rows) {
    last = made.keyOf(parseJson<Item>(applied.json))
    const image = deps.latest(last, applied)
    const row = image && made.rowOf(last, image)
    if (row) rows.push({ key: row.key, image: { json: row.image.json, size: row.image.size } })
  }
  return {
    entry: { kind: 'backfill', index: made.id, rows, cursor: page.cut ? last : undefined },
    read: { items: page.rows.length, bytes: page.bytes },
  }
}
