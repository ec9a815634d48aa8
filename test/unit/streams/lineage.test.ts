/** The ids and the lineage of shards, through any sequence of splits, merges and upgrades. */
import test from 'ava'
import {
  advanceResharding,
  beginResharding,
  type Cuts,
} from '../../../server/cluster/controller/resharding/resharding.ts'
import type { LeaderRecord } from '../../../server/cluster/state/records.ts'
import { slices } from '../../../server/cluster/state/tables/table-partitions.ts'
import {
  endOfStream,
  RETENTION_MS,
  type StreamRecord,
  streamsOf,
} from '../../../server/cluster/state/tables/table-streams.ts'
import type { PartitionSlice, TableRecord } from '../../../server/data/model/table.ts'
import { partitionOf, type Shard, shardsAfter, shardsOf } from '../../../server/services/streams/shards.ts'
import fc from '../../helpers/fast-check.ts'
import { timeOf } from '../../helpers/stream-consumer.ts'
import { table } from '../cluster/fixtures.ts'

const START = Date.UTC(2026, 0, 1)
const labelAt = (time: number) => new Date(time).toISOString().slice(0, -1)
const STREAM = { stream: { viewType: 'KEYS_ONLY' }, latestStreamLabel: labelAt(START) } as const

let made = 0
/** Returns distinct ids in no particular order. */
const uuid = () => `${(Math.imul(++made, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0')}-0000-4000-8000-000000000000`

const streamed = (count: number) => table({ ...STREAM, status: 'ACTIVE', partitions: slices(count, uuid) })
const streamOf = (record: TableRecord): StreamRecord => streamsOf(record, START).at(-1)!

function split({ partitions }: TableRecord, number = 0): Cuts {
  const parent = partitions[number % partitions.length]!
  return { parents: [parent], cuts: [Math.floor((parent.from + parent.to) / 2)] }
}

function merge({ partitions }: TableRecord, number = 0): Cuts {
  return { parents: partitions.slice(number % Math.max(1, partitions.length - 1)).slice(0, 2), cuts: [] }
}

/** Every leader is ready for the next phase. */
function ready({ resharding }: TableRecord): () => LeaderRecord {
  const sealed = resharding?.phase === 'sealing' ? { position: 10, handing: resharding.id } : undefined
  const progress = { schemaVersion: Infinity, built: [resharding?.id ?? ''], sealed }
  return () => ({ node: 'n', lease: 'l', epoch: 1, closed: true, ...progress })
}

function finish(begun: TableRecord, now: number): TableRecord {
  let record = begun
  while (record.resharding) record = advanceResharding(record, ready(record), now)!.record as TableRecord
  return record
}

const reshard = (record: TableRecord, cuts: Cuts, now: number) => finish(beginResharding(record, cuts, uuid, now)!, now)

/** Stored records can have children without a shard of their own, also of merges. */
function reshardAsBefore(record: TableRecord, cuts: Cuts, now: number): TableRecord {
  const begun = beginResharding({ ...record, stream: undefined }, cuts, uuid, now)!
  const sealing: TableRecord = {
    ...begun,
    stream: record.stream,
    resharding: { ...begun.resharding!, phase: 'sealing' },
  }
  const done = finish(sealing, now)
  const isChild = ({ id }: PartitionSlice) => begun.resharding!.children.some(child => child.id === id)
  return {
    ...done,
    partitions: done.partitions.map(slice => (isChild(slice) ? { ...slice, shard: undefined } : slice)),
  }
}

function ancestorsOf(shards: Shard[], partition: string): string[] {
  const { parent } = shards.find(shard => shard.partition === partition)!
  const found = shards.find(({ id }) => id === parent)
  return found ? [found.partition, ...ancestorsOf(shards, found.partition)] : []
}

test('the id of a child contains the time of its split', t => {
  const record = streamed(1)
  const [parent, ...children] = shardsOf(streamOf(reshard(record, split(record), START + 5000)))
  t.deepEqual(parent, shardsOf(streamOf(record))[0])
  t.deepEqual(
    children.map(({ id }) => timeOf(id)),
    [START + 5000, START + 5001],
  )
  for (const { id } of children) t.regex(id, /^shardId-\d{20}-[0-9a-f]{8}$/)
})

test('new shards follow all others and ids never change, whatever came before and however the clock steps', t => {
  const earlier = fc.array(fc.tuple(fc.constantFrom(split, merge), fc.nat()), { maxLength: 12 })
  const later = fc.array(fc.tuple(fc.nat(), fc.integer({ min: -1000, max: 1000 })), { maxLength: 6 })
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 4 }), earlier, later, (count, earlier, later) => {
      let record = streamed(count)
      for (const [choose, number] of earlier) record = reshardAsBefore(record, choose(record, number), START + 1)
      for (const { id, partition } of shardsOf(streamOf(record)))
        t.is(id, `shardId-0000000${START}-${partition.replaceAll('-', '').slice(0, 16)}`)
      for (const [number, offset] of later) {
        const before = shardsOf(streamOf(record))
        record = reshard(record, split(record, number), START + offset)
        const after = shardsOf(streamOf(record))
        t.deepEqual(after.slice(0, -2), before)
        t.true(after.slice(-2).every(child => before.every(({ id }) => timeOf(id) < timeOf(child.id))))
      }
      const shards = shardsOf(streamOf(record))
      for (const { id: partition, heirs } of record.retired ?? []) {
        const { id } = shards.find(shard => shard.partition === partition)!
        const children = shards.filter(({ parent }) => parent === id)
        t.true(children.length > 0, 'a closed shard has a child')
        t.true(children.every(child => shardsAfter(shards, id).includes(child)))
        for (const heir of heirs) t.true(ancestorsOf(shards, heir).includes(partition))
      }
      const open = shards.filter(({ partition }) => record.partitions.some(({ id }) => id === partition))
      t.false(shards.some(({ parent }) => open.some(({ id }) => id === parent)))
    }),
  )
})

test('a merge of a table with a stream does not begin, and is abandoned until its parents are sealed', t => {
  const record = streamed(2)
  t.is(beginResharding(record, merge(record), uuid, START), undefined)
  const { resharding, ...rest } = beginResharding({ ...record, stream: undefined }, merge(record), uuid, START)!
  for (const phase of ['making', 'filling'] as const) {
    const enabled = { ...rest, ...STREAM, resharding: { ...resharding!, phase } }
    const step = advanceResharding(enabled, () => undefined, START)!
    t.like(step.record, { resharding: undefined, partitions: record.partitions, retired: undefined })
    t.deepEqual(step.drop, [resharding!.children[0]!.id])
  }
  t.is(finish({ ...rest, ...STREAM, resharding: { ...resharding!, phase: 'sealing' } }, START).partitions.length, 1)
})

test('splits and merges of other times do not concern a stream', t => {
  let record = streamed(1)
  record = reshard(record, split(record), START + 10)
  const first = shardsOf(streamOf(record))
  const pastStreams = [{ label: labelAt(START), viewType: 'KEYS_ONLY' as const, endedAt: START + 20 }]
  record = { ...record, stream: undefined, pastStreams }
  const merged = reshard(record, merge(record), START + 15)
  const mergedBefore = reshardAsBefore(record, merge(record), START + 30)
  for (const later of [merged, mergedBefore])
    for (const shard of first)
      t.deepEqual(
        shardsOf(streamOf(later)).find(({ id }) => id === shard.id),
        shard,
      )
  // The clock has stepped back, and the next stream begins at the time of a shard of the first.
  const second = shardsOf(streamOf({ ...record, ...STREAM, latestStreamLabel: labelAt(START + 10) }))
  t.true(second.every(({ id, parent }) => timeOf(id) === START + 10 && parent === undefined))
  t.false(second.some(({ id }) => first.some(shard => shard.id === id)))
})

test('children keep their ids when their parent expires, and still follow its id', t => {
  const record = streamed(1)
  const grown = reshard(record, split(record), START + 10)
  const [parent, ...children] = shardsOf(streamOf(grown))
  const expired = advanceResharding(grown, ready(grown), START + 11 + RETENTION_MS)!.record as TableRecord
  const shards = shardsOf(streamOf(expired))
  t.deepEqual(
    shards.map(({ id }) => id),
    children.map(({ id }) => id),
  )
  t.deepEqual(shardsAfter(shards, parent!.id), shards)
  t.deepEqual(shardsAfter(shards, `shardId-${'9'.repeat(20)}-00000000`), [])
  t.is(partitionOf(streamOf(expired), parent!.id), undefined)
})

test('the parents of an earlier merge stay a chain if the clock steps back before the stream ends', t => {
  const record = streamed(2)
  const merged = reshardAsBefore(record, merge(record), START + 100)
  const past = { label: labelAt(START), viewType: 'KEYS_ONLY' as const, endedAt: endOfStream(merged, START + 50) }
  const disabled = { ...merged, stream: undefined, pastStreams: [past] }
  const deleted = { ...merged, status: 'DELETING' as const, deletedAt: START + 50 }
  for (const ended of [disabled, deleted]) t.deepEqual(shardsOf(streamOf(ended)), shardsOf(streamOf(merged)))
})
