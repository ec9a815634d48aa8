/** Turns a range of a snapshot's objects into batches of rows for a restored table. It can run on a job thread. */

import { rowKey } from '../../../data/codec/key.ts'
import type { KeySchema } from '../../../data/model/schema.ts'
import { itemSize } from '../../../data/model/size.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { BatchWriter, itemDigest } from '../../../engine/detached/row-batch.ts'
import { type MomentCopy, type MomentHost, momentOfCopy } from '../snapshots/moment-copy.ts'
import { type ObjectRange, pagesOfPart } from '../snapshots/state.ts'

/** With `next`, the items so far are exactly those of the objects before that number. */
export type RestoredBatch = { bytes: Uint8Array; items: number; digest: bigint; next?: number }

/** `target` is the key schema of the restored table. */
type Input = { moment: MomentCopy; range: ObjectRange; target: KeySchema }

type Host = MomentHost & { take(batch: RestoredBatch): Promise<void> }

/** Whether the rows of the `source` have the same keys in a table with the `target` schema. */
export function keepsKeys(source: TableRecord, target: KeySchema): boolean {
  return target.hidden?.secretId === source.keySecretId
}

/** Errors: Damaged; those of the host. */
export async function restoredRows(input: Input, host: Host): Promise<void> {
  const moment = momentOfCopy(input.moment, host)
  const { target } = input
  const hasOtherKeys = !keepsKeys(moment.manifest.table, target)
  const batch = new BatchWriter()
  let digest = 0n
  const send = async (next?: number) => {
    const items = batch.rows
    await host.take({ bytes: batch.take(), items, digest, next })
    digest = 0n
  }
  for await (const { rows, next } of pagesOfPart(moment, moment.manifest.parts[0]!, input.range)) {
    for (const { key, item, json } of rows) {
      digest += itemDigest(batch.add(hasOtherKeys ? rowKey(target, item) : key, { json, size: itemSize(item) }))
      if (batch.isFull) await send()
    }
    if (next !== undefined) await send(next)
  }
  await send()
}
