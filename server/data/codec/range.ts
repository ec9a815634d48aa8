/** Ranges of encoded keys. */

import type { AttributeValue } from '../model/item.ts'
import type { KeySchema } from '../model/schema.ts'
import { storedKeyValue } from './hashed.ts'
import { endHashed, startHashed } from './key.ts'
import { finishKey, type KeyWriter, startKey, writeStart, writeValue } from './order.ts'

/** A range includes `from` and excludes `to`. */
export type KeyRange = { from: Buffer; to: Buffer }

/** A condition on one range attribute. BETWEEN has two values, the lower first; other operators have one. */
export type RangeCondition = {
  operator: '=' | '<' | '<=' | '>' | '>=' | 'BETWEEN' | 'begins_with'
  values: AttributeValue[]
}

const HASH_COUNT = 2 ** 32

/**
 * Returns the keys whose hash attributes equal `hash` and whose leading range attributes satisfy `range`. Both are in
 * schema order. All conditions except the last must be equalities. `key` says which attributes are stored as digests.
 */
export function queryRange(hash: AttributeValue[], range: RangeCondition[], key?: KeySchema): KeyRange {
  const writer = startKey()
  startHashed(writer)
  for (const [at, value] of hash.entries()) writeValue(writer, storedKeyValue(key?.hash[at], value))
  endHashed(writer, key)
  for (const equality of range.slice(0, -1)) writeValue(writer, equality.values[0]!)
  const common = finishKey(writer)
  const last = range.at(-1)
  return last === undefined ? rangeUnder(common) : rangeWithin(common, writer, last)
}

/** Returns the keys whose hash is in [from, to). The bounds are between 0 and 2^32. */
export function hashRange(from: number, to: number): KeyRange {
  return { from: hashBytes(from), to: hashBytes(to) }
}

/** Returns the hash interval [from, to) of a zero-based segment of a parallel scan. */
export function segmentRange(segment: number, total: number): { from: number; to: number } {
  const start = (number: number) => Math.floor((number * HASH_COUNT) / total)
  return { from: start(segment), to: start(segment + 1) }
}

/**
 * Returns the keys with the prefix `common` whose next attribute satisfies the condition. `writer` holds the prefix.
 */
function rangeWithin(common: Buffer, writer: KeyWriter, { operator, values }: RangeCondition): KeyRange {
  const [value, high] = values
  const followedBy = (next: AttributeValue, write = writeValue) => {
    writer.length = common.length
    write(writer, next)
    return finishKey(writer)
  }
  switch (operator) {
    case '=':
      return rangeUnder(followedBy(value!))
    case '<':
      return { from: common, to: followedBy(value!) }
    case '<=':
      return { from: common, to: after(followedBy(value!)) }
    case '>':
      return { from: after(followedBy(value!)), to: after(common) }
    case '>=':
      return { from: followedBy(value!), to: after(common) }
    case 'BETWEEN':
      return { from: followedBy(value!), to: after(followedBy(high!)) }
    case 'begins_with':
      // The least match is the prefix itself. It is encoded as a whole key, so that it can be compared with rows and
      // with other bounds.
      return { from: followedBy(value!), to: after(followedBy(value!, writeStart)) }
  }
}

/** All keys that begin with `start`. */
export function rangeUnder(start: Buffer): KeyRange {
  return { from: start, to: after(start) }
}

/** Returns the smallest key above all keys with this prefix. It exists because no key consists only of 0xFF. */
function after(start: Buffer): Buffer {
  let last = start.length - 1
  while (start[last] === 0xff) last--
  const bytes = Buffer.from(start.subarray(0, last + 1))
  bytes[last]! += 1
  return bytes
}

/** No key begins with 0xFFFFFFFF (see `hashKey`), which therefore bounds them all. */
function hashBytes(hash: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(Math.min(hash, HASH_COUNT - 1))
  return bytes
}
