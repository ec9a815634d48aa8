/** Makes the pages of a backfill for a new global index, or for the successors of a split or merge. */

import type { PageSize } from '../../../base/scheduler/job.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { IndexSchema, TableSchema } from '../../../data/model/schema.ts'
import type { BackfillRow } from '../../partition/entry.ts'
import { indexRow } from '../../partition/indexes.ts'
import type { Items, KeyedPage } from '../../store/items.ts'
import { boundsOf } from '../../store/ranges.ts'
import type { Image, RowRange, Stamp } from '../../store/rows.ts'
import type { StampReader } from '../../store/stamps.ts'
import type { BackfillPage } from '../backfill/backfill.ts'

export type RowSource = {
  items: Items
  /** Returns a row's image as the next write would see it. */
  latest(key: Buffer, applied: Image): Image | undefined
}

/** The target of a backfill. `id` names its route, and `rowOf` returns an item's row there, if it has one. */
export type Backfilled = {
  id: string
  rowOf(key: Buffer, image: Image): { key: Buffer; image: Image } | undefined
  /** The successors of a global table's partition also need its stamps and tombstones. */
  versions?: LatestVersions
}

/** `latest` returns a row as the next write would see it. */
export type LatestVersions = { stamps: StampReader; latest(key: Buffer): { image?: Image; stamp?: Stamp } }

export function indexBackfill(table: TableSchema, index: IndexSchema): Backfilled {
  return {
    id: index.id,
    rowOf: (_, image) => indexRow(table, index, { ...image, item: parseJson<Item>(image.json) }),
  }
}

/** Copies all rows unchanged. */
export function wholeBackfill(id: string, versions: LatestVersions | undefined): Backfilled {
  return { id, rowOf: (key, image) => ({ key, image }), versions }
}

/** Resolves with a function that returns the page as it is when it is called. */
export async function loadPage(
  made: Backfilled,
  deps: RowSource,
  range: RowRange & PageSize,
): Promise<() => BackfillPage<BackfillRow>> {
  const { versions } = made
  if (!versions) {
    const read = await deps.items.scanWithKeys(range)
    return () => rowsOf(made, deps, read())
  }
  const { from, to } = boundsOf(range)
  const listed = await versions.stamps.list(from, to, range.limit)
  const keys = listed.keys.map(({ key }) => key)
  await deps.items.beforeChanging(keys)
  return () => {
    const rows: BackfillRow[] = []
    let bytes = 0
    const pageUpTo = (cursor: Buffer | undefined) => ({ rows, cursor, read: { items: rows.length, bytes } })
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

function rowsOf(made: Backfilled, deps: RowSource, page: KeyedPage): BackfillPage<BackfillRow> {
  const { keys, cut, bytes } = page
  const rows: BackfillRow[] = []
  for (const [at, key] of keys.entries()) {
    const image = deps.latest(key, page.rows[at]!)
    const row = image && made.rowOf(key, image)
    if (row) rows.push({ key: row.key, image: { json: row.image.json, size: row.image.size } })
  }
  return { rows, cursor: cut ? keys.at(-1) : undefined, read: { items: keys.length, bytes } }
}
