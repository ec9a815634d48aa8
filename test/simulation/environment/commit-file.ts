/**
 * The file of a simulated database. It has one record for each commit, and ends before the first damaged one.
 *
 *     record    its length, its checksum, the commit's number, the changes
 *     change    the lengths of its key and value, the key, the value, which is empty for a deletion
 */
import { crc32 } from 'node:zlib'
import type { Change } from '../../../server/engine/store/engines/engine.ts'

/** `end` is the offset of the next record. */
export type Commit = { number: number; changes: Change[]; end: number }

const HEAD_BYTES = 12
const LENGTHS_BYTES = 8

export function bytesOf([key, value]: Change): number {
  return LENGTHS_BYTES + key.length + (value?.length ?? 0)
}

export function recordOf(number: number, changes: Change[]): Buffer {
  const record = Buffer.allocUnsafe(changes.reduce((sum, change) => sum + bytesOf(change), HEAD_BYTES))
  let at = HEAD_BYTES
  for (const [key, value] of changes) {
    at = record.writeUInt32LE(value?.length ?? 0, record.writeUInt32LE(key.length, at))
    at += record.write(key, at, 'latin1')
    at += value?.copy(record, at) ?? 0
  }
  record.writeUInt32LE(record.length, 0)
  record.writeUInt32LE(number, 8)
  record.writeUInt32LE(crc32(record.subarray(8)), 4)
  return record
}

export function* commitsIn(file: Buffer): Generator<Commit> {
  for (let at = 0; at + HEAD_BYTES <= file.length; ) {
    const end = at + file.readUInt32LE(at)
    const isWhole = end >= at + HEAD_BYTES && end <= file.length
    if (!isWhole || crc32(file.subarray(at + 8, end)) !== file.readUInt32LE(at + 4)) return
    yield { number: file.readUInt32LE(at + 8), changes: changesIn(file.subarray(at + HEAD_BYTES, end)), end }
    at = end
  }
}

function changesIn(bytes: Buffer): Change[] {
  const changes: Change[] = []
  for (let at = 0; at < bytes.length; ) {
    const valueAt = at + LENGTHS_BYTES + bytes.readUInt32LE(at)
    const end = valueAt + bytes.readUInt32LE(at + 4)
    const key = bytes.toString('latin1', at + LENGTHS_BYTES, valueAt)
    changes.push([key, end > valueAt ? bytes.subarray(valueAt, end) : null])
    at = end
  }
  return changes
}
