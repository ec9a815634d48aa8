/** Computes the net change of each item between two times, for incremental exports. */

import { rowKey } from '../../../data/codec/key.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { KeySchema } from '../../../data/model/schema.ts'
import type { SnapshotPart } from './manifest.ts'
import { effectsOf, type Moment, rowsOf } from './state.ts'
import { TempRows } from './temp-rows.ts'

/** The images are JSON texts, and at least one is defined. `time` is in epoch milliseconds. */
export type Change = { before: string | undefined; after: string | undefined; time: number }

/**
 * Yields the changes from `from` until before `moment.time`. The snapshot must not be later than `from`. Errors:
 * Damaged.
 */
export async function* changesOfPart(
  moment: Moment,
  part: SnapshotPart,
  key: KeySchema,
  from: number,
): AsyncGenerator<Change> {
  const isEncrypted = moment.keyring?.wrapped !== undefined
  const earlier = new TempRows(isEncrypted)
  const changed = new TempRows(isEncrypted)
  try {
    await collect(moment, part, from, earlier, changed)
    const keyOf = (json: string) => rowKey(key, parseJson<Item>(json))
    for await (const json of changed.filter(rowsOf(moment.objects, part), keyOf, 'present'))
      await changed.remember(keyOf(json), json)
    // Changes between the snapshot and `from` replace the snapshot's images.
    for await (const row of earlier.rows()) await changed.remember(row.key, row.json ?? undefined)
    for await (const { json, before, time } of changed.rows()) {
      if (json !== null || before !== null) yield { before: before ?? undefined, after: json ?? undefined, time }
    }
  } finally {
    await Promise.all([earlier.close(), changed.close()])
  }
}

async function collect(
  moment: Moment,
  part: SnapshotPart,
  from: number,
  earlier: TempRows,
  changed: TempRows,
): Promise<void> {
  const { time: to } = moment
  for await (const { key, image, time, isShown } of effectsOf(moment, part)) {
    if (isShown || time < from) await earlier.put(key, image?.json, time)
    else if (time < to) await changed.put(key, image?.json, time)
  }
}
