/** Derives shard ids from stream and partition, and public sequence numbers from partition and log position. */
import { isRetired, parentsOf } from '../../cluster/consumers/lineage.ts'
import { createdAt, type StreamRecord } from '../../cluster/state/tables/table-streams.ts'
import type { PartitionSlice } from '../../data/model/table.ts'
import { parentsByChild } from './lineage.ts'

/** This offset gives every number 21 digits, DynamoDB's minimum. */
const FLOOR = 10n ** 20n
/** A suffix of this many digits identifies the partition, so that partitions never share a number. */
const OWN_DIGITS = 13
const OWN = 10n ** BigInt(OWN_DIGITS)
/** This many hexadecimal digits of the partition id fit into the suffix. */
const OWN_HEX_DIGITS = 10
const ID = /^[0-9a-f]{32}$/

/** `parent` is the id of the one parent that the API shows; see lineage.ts. */
export type Shard = { id: string; partition: string; parent?: string }

/** A shard's place in the list: `steps` generations below the shard whose id is `anchor`. */
type Placed = { shard: Shard; anchor: string; steps: number }

/**
 * Returns the stream's shards in the order of their ids.
 *
 * INV-S6  A shard is listed after its parent. A stored child without a time of its own has an id that can sort before
 * its parent's. Consumers keep ids, so it must not change, and the shard is moved behind its parent.
 */
export function shardsOf(stream: StreamRecord): Shard[] {
  const parents = parentsByChild(stream)
  const placed = new Map<string | undefined, Placed>()
  for (const slice of stream.partitions) {
    const id = shardId(stream, slice)
    const parent = placed.get(parents.get(slice.id))
    const shard = { id, partition: slice.id, ...(parent && { parent: parent.shard.id }) }
    const place = parent && id < parent.anchor ? { anchor: parent.anchor, steps: parent.steps + 1 } : undefined
    placed.set(slice.id, { shard, ...(place ?? { anchor: id, steps: 0 }) })
  }
  const inOrder = (a: Placed, b: Placed) =>
    compare(a.anchor, b.anchor) || a.steps - b.steps || compare(a.shard.id, b.shard.id)
  return [...placed.values()].sort(inOrder).map(({ shard }) => shard)
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}

/** Returns the shards that follow `start` in the list. If it is not there, for example because it expired, ids decide. */
export function shardsAfter(shards: Shard[], start: string): Shard[] {
  const index = shards.findIndex(({ id }) => id === start)
  if (index >= 0) return shards.slice(index + 1)
  const next = shards.findIndex(({ id }) => id > start)
  return next < 0 ? [] : shards.slice(next)
}

/** Returns the partition of a shard. */
export function partitionOf(stream: StreamRecord, id: string): string | undefined {
  return stream.partitions.find(slice => id === shardId(stream, slice))?.id
}

/** Returns the shards that a consumer must finish before this one. */
export function parentShards({ table }: StreamRecord, { partition }: Shard, shards: Shard[]): Shard[] {
  return parentsOf(table, partition).flatMap(parent => shards.filter(shard => shard.partition === parent))
}

/**
 * INV-S8  In an enabled stream, a shard is shown as closed only together with its children. The partition stops
 * earlier, when it is sealed for its split.
 */
export function canBeClosed(stream: StreamRecord, partition: string): boolean {
  return stream.endedAt !== undefined || isRetired(stream.table, partition)
}

/** INV-S6: an id contains the shard's creation time, which cluster/controller/resharding/resharding.ts has fixed. */
function shardId(stream: StreamRecord, slice: PartitionSlice): string {
  const { id, shard } = slice
  if (shard?.label !== stream.label) return initialShardId(stream, slice)
  return `shardId-${String(shard.createdAt).padStart(20, '0')}-${hexOf(id).slice(0, 8)}`
}

/** Returns the id of a shard that began with the stream. */
function initialShardId(stream: StreamRecord, { id }: PartitionSlice): string {
  return `shardId-${String(createdAt(stream)).padStart(20, '0')}-${hexOf(id).slice(0, 16)}`
}

/** Returns the creation time in a shard's id, or NaN for another text. */
export function shardTime(id: string): number {
  return Number(/^shardId-(\d{20})-/.exec(id)?.[1])
}

/** Formats a position as a public sequence number. */
export function sequenceText(partition: string, sequence: bigint): string {
  return changeNames(partition).sequence(sequence)
}

/**
 * Returns formatters for a partition's sequence numbers and event ids, which are 32 unique hexadecimal digits.
 * `sequenceOf` parses an event id and returns undefined for one of another partition.
 */
export function changeNames(partition: string) {
  const own = String(ownOf(partition)).padStart(OWN_DIGITS, '0')
  const name = hexOf(partition).slice(0, 16)
  return {
    sequence: (sequence: bigint) => String(FLOOR + sequence) + own,
    eventId: (sequence: bigint) => name + sequence.toString(16).padStart(16, '0'),
    sequenceOf: (eventId: string) =>
      eventId.startsWith(name) && ID.test(eventId) ? BigInt(`0x${eventId.slice(16)}`) : undefined,
  }
}

/** Returns the first position whose public number is at least `text` or, with `after`, greater than it. */
export function sequenceAt(partition: string, text: string, after: boolean): bigint {
  const number = BigInt(text)
  const sequence = number / OWN - FLOOR
  const rest = number % OWN
  const own = ownOf(partition)
  const isReached = after ? own > rest : own >= rest
  return isReached ? sequence : sequence + 1n
}

function ownOf(partition: string): bigint {
  return BigInt(`0x${hexOf(partition).slice(0, OWN_HEX_DIGITS)}`)
}

function hexOf(partition: string): string {
  return partition.replaceAll('-', '')
}
