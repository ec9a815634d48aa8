/** A segment is an object with consecutive log entries, each preceded by its length. */

import { setImmediate } from 'node:timers/promises'
import { decodeEntry, type Entry } from '../../../engine/partition/entry.ts'
import type { Cipher } from '../../../ports/encryption/data-key.ts'
import { NotAuthentic } from '../../../ports/encryption/errors.ts'
import { chainHash } from '../../../ports/log/chain.ts'
import type { LoggedEntry, Position } from '../../../ports/log/log.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import { Damaged, getVerified, type ObjectRef } from './verified-objects.ts'

export type Segment = ObjectRef & { first: Position; last: Position }

export type ReadEntry = { position: Position; entry: Entry }

const LENGTH_SIZE = 4
/** The reader yields to the event loop after this many entries. */
const YIELD_EVERY = 20

export function packEntries(entries: LoggedEntry[]): Buffer {
  const pieces: Uint8Array[] = []
  for (const { bytes } of entries) {
    const length = Buffer.allocUnsafe(LENGTH_SIZE)
    length.writeUInt32BE(bytes.length)
    pieces.push(length, bytes)
  }
  return Buffer.concat(pieces)
}

/**
 * Yields the entries after `after` up to `last` from ordered segments, which may overlap. Errors: Damaged if an entry
 * is missing or the hash chain is broken.
 */
export async function* readEntries(
  objects: ObjectStore,
  segments: Segment[],
  after: Position,
  last: Position,
  cipher?: Cipher,
): AsyncGenerator<ReadEntry> {
  let position = after
  let chain: string | undefined
  for (const segment of segments) {
    if (position >= last) return
    if (segment.last <= position) continue
    if (segment.first > position + 1)
      throw new Damaged(`entries from ${position + 1} to ${segment.first - 1} are missing before ${segment.name}`)
    for (const { at, bytes } of unpack(await getVerified(objects, segment), segment)) {
      if (at <= position || at > last) continue
      const entry = decode(bytes, cipher, `entry ${at} in ${segment.name}`)
      if (chain !== undefined && entry.previous !== chain)
        throw new Damaged(`entry ${at} in ${segment.name} does not follow the one before it`)
      chain = chainHash(bytes)
      if (at % YIELD_EVERY === 0) await setImmediate()
      position = at
      yield { position, entry }
    }
  }
  if (position < last) throw new Damaged(`entries from ${position + 1} to ${last} are missing`)
}

function decode(bytes: Buffer, cipher: Cipher | undefined, what: string): Entry {
  try {
    return decodeEntry(bytes, cipher)
  } catch (error) {
    throw error instanceof NotAuthentic ? new Damaged(`${what}: ${error.message}`) : error
  }
}

function* unpack(packed: Buffer, { first, name }: Segment): Generator<{ at: Position; bytes: Buffer }> {
  let at = first
  for (let offset = 0; offset < packed.length; at++) {
    const end =
      offset + LENGTH_SIZE <= packed.length
        ? offset + LENGTH_SIZE + packed.readUInt32BE(offset)
        : Number.POSITIVE_INFINITY
    if (end > packed.length) throw new Damaged(`${name} ends within an entry`)
    yield { at, bytes: packed.subarray(offset + LENGTH_SIZE, end) }
    offset = end
  }
}
