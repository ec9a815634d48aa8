/** Computes the net change of each item between two times, for incremental exports and reverts. */

import type { KeySchema } from '../../../data/model/schema.ts'
import { rowObjectsOf, type SnapshotPart } from './manifest.ts'
import { RowFinder } from './row-finder.ts'
import { effectsOf, type Moment } from './state.ts'
import { TempRows } from './temp-rows.ts'

/** The images are JSON texts, and at least one is defined. `time` is in epoch milliseconds. */
export type Change = { key: Buffer; before: string | undefined; after: string | undefined; time: number }

/**
 * Yields the changes from `from` until before `moment.time`, in the order of their keys. The snapshot must not be later
 * than `from`. Errors: Damaged.
 */
export async function* changesOfPart(
  moment: Moment,
  part: SnapshotPart,
  schema: KeySchema,
  from: number,
): AsyncGenerator<Change> {
  const isEncrypted = moment.keyring?.wrapped !== undefined
  const earlier = new TempRows(isEncrypted)
  const changed = new TempRows(isEncrypted)
  try {
    await collect(moment, part, from, earlier, changed)
    const snapshot = new RowFinder(moment.objects, await rowObjectsOf(moment.objects, part), schema)
    const newerRows = earlier.rows()
    let newer = await newerRows.next()
    for await (const { key, json, time } of changed.rows()) {
      while (!newer.done && newer.value.key.compare(key) < 0) newer = await newerRows.next()
      // Changes between the snapshot and `from` replace the snapshot's images.
      const isNewer = !newer.done && newer.value.key.equals(key)
      const before = isNewer ? (newer.value.json ?? undefined) : await snapshot.find(key)
      if (json !== null || before !== undefined) yield { key, before, after: json ?? undefined, time }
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
