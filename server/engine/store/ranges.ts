/** The arithmetic of ranges of item keys. */
import type { RowRange } from './rows.ts'

/** Returns the lowest key above `key`. */
export function following(key: Uint8Array): Buffer {
  return Buffer.concat([key, Buffer.of(0)])
}

/** Returns the bounds that remain after the range's cursor. */
export function boundsOf({ from, to, after, reverse }: RowRange): { from: Buffer; to: Buffer } {
  if (!after) return { from, to }
  if (reverse) return { from, to: to.compare(after) < 0 ? to : after }
  const next = following(after)
  return { from: from.compare(next) > 0 ? from : next, to }
}

/** Returns the first four bytes of a key, which hold the hash of its partition key. Missing bytes count as 0. */
export function hashOf(key: Uint8Array): number {
  return ((key[0]! << 24) | (key[1]! << 16) | (key[2]! << 8) | key[3]!) >>> 0
}
