/** Splits a table by its size. The table needs a stream, whose open shards show its partitions. */
import { waitFor } from '../../../scripts/harness/wait.ts'
import { listShards } from '../../helpers/stream-consumer.ts'
import { type Site, SPLIT_BYTES } from './site.ts'
import { describe, type Item, itemsOf, putAll } from './tables.ts'

export const STREAM = { StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' as const } }
const FILLER_BYTES = 50_000

export async function partitionsOf({ db, ask }: Site, table: string): Promise<number> {
  const { shards } = await listShards(ask, { StreamArn: (await describe(db, table)).LatestStreamArn })
  return shards.filter(({ SequenceNumberRange }) => !SequenceNumberRange.EndingSequenceNumber).length
}

/** Adds items to those that are `present` until the average partition is too large, and returns them. */
export async function grow(site: Site, table: string, present: Item[]): Promise<Item[]> {
  const bytes = present.reduce((sum, { text }) => sum + text!.S!.length, 0)
  const missingBytes = Math.max(0, (await partitionsOf(site, table)) * SPLIT_BYTES - bytes)
  const items = itemsOf(`filler-${present.length}`, Math.ceil(missingBytes / FILLER_BYTES), FILLER_BYTES)
  await putAll(site.db, table, items)
  return items
}

/** Waits until the table has more partitions than `before`. */
export async function splitFrom(site: Site, table: string, before: number): Promise<void> {
  await waitFor(`${table} has more than ${before} partitions`, async () => (await partitionsOf(site, table)) > before)
}
