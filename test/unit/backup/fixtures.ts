/** An in-memory partition with a leader, a controllable clock, and a model of its history. */

import type { Clock } from '../../../server/base/clock.ts'
import type { Leaders, PartitionLeader } from '../../../server/cluster/state/leaders.ts'
import { rowKey } from '../../../server/data/codec/key.ts'
import type { Item } from '../../../server/data/model/item.ts'
import { itemSize } from '../../../server/data/model/size.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { BatchWriter } from '../../../server/engine/detached/row-batch.ts'
import { decodeEntry } from '../../../server/engine/partition/entry.ts'
import { turnClock } from '../../helpers/turn-clock.ts'
import { PLAIN, partitionSchema } from '../partition/fixtures.ts'
import { type LedPartition, lead } from '../replica/fakes.ts'

export type Given = LedPartition & {
  clock: Clock & { time: number }
  leaders: Leaders
  table: TableRecord
  /** Returns the items by hexadecimal key after applying the entries that `isIn` selects. */
  was(isIn: (time: number) => boolean): Promise<Map<string, string>>
}

/** Every reading advances the clock by a millisecond, so that entries have distinct times. */
export async function given(archived = false): Promise<Given> {
  const clock: Given['clock'] = {
    ...turnClock,
    time: 1_700_000_000_000,
    now: () => ++clock.time,
    after(ms, task) {
      const timer = setTimeout(task, Math.min(ms, 5))
      return () => clearTimeout(timer)
    },
  }
  const led = await lead({ clock, schema: partitionSchema(PLAIN, {}, { archived }) })
  const leaders: Leaders = { find: () => led.leader as unknown as PartitionLeader }
  const was = async (isIn: (time: number) => boolean) => {
    const rows = new Map<string, string>()
    for (const { bytes } of await led.log.read(0, 1e9)) {
      const entry = decodeEntry(bytes)
      if (entry.kind !== 'write' || !isIn(entry.time)) continue
      for (const { key, image } of entry.effects) {
        const name = Buffer.from(key).toString('hex')
        if (image) rows.set(name, image.json)
        else rows.delete(name)
      }
    }
    return rows
  }
  return { ...led, clock, leaders, table: tableRecord(), was }
}

/** The table of `PLAIN`, in one partition. */
export function tableRecord(more: Partial<TableRecord> = {}): TableRecord {
  return {
    id: 'plain',
    name: 'Plain',
    status: 'ACTIVE',
    createdAt: 0,
    attributeDefinitions: [
      { AttributeName: 'p', AttributeType: 'S' },
      { AttributeName: 's', AttributeType: 'N' },
    ],
    keySchema: [
      { AttributeName: 'p', KeyType: 'HASH' },
      { AttributeName: 's', KeyType: 'RANGE' },
    ],
    localIndexes: [],
    globalIndexes: [],
    billingMode: 'PAY_PER_REQUEST',
    throughput: { read: 0, write: 0 },
    warmThroughput: { read: 0, write: 0 },
    deletionProtection: false,
    tags: [],
    partitions: [{ id: 'source', from: 0, to: 2 ** 32 }],
    ...more,
  }
}

export function batchOf(items: Item[]): Uint8Array {
  const batch = new BatchWriter()
  for (const each of items) batch.add(rowKey(PLAIN.key, each), { json: JSON.stringify(each), size: itemSize(each) })
  return batch.take()
}

export async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = []
  for await (const item of items) found.push(item)
  return found
}

export { textsAt } from '../../helpers/moments.ts'
