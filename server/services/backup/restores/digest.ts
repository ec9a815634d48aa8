/** Reads a small restored table back through its leaders. */

import type { Signal } from '../../../base/async/signal.ts'
import { type FillDeps, retryTransient } from '../../../cluster/jobs/fill.ts'
import type { RangePage } from '../../../cluster/state/database.ts'
import { rowKey } from '../../../data/codec/key.ts'
import { hashRange } from '../../../data/codec/range.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import { schemaOf, type TableRecord } from '../../../data/model/table.ts'
import { itemDigest } from '../../../engine/detached/row-batch.ts'

/** Pages are small, because requests wait while one is read and hashed. */
const PAGE = { limit: 500, maxBytes: 256 * 1024 }

/** Reads all items from the leaders of a table that nobody writes to. Errors: Aborted, NotLeading. */
export async function tableDigest({ items, clock }: FillDeps, table: TableRecord, signal: Signal): Promise<bigint> {
  const request: RangePage = { ...hashRange(0, 2 ** 32), ...PAGE }
  let digest = 0n
  while (true) {
    const { rows, cut } = await retryTransient(clock, signal, () => items.range(table, undefined, request, true))
    for (const { json } of rows) digest += itemDigest(json)
    if (!cut) return digest
    request.after = rowKey(schemaOf(table).key, parseJson<Item>(rows.at(-1)!.json))
    await new Promise<void>(resolve => clock.soon(resolve))
  }
}
