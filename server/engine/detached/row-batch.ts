/**
 * A batch holds rows in one buffer, so that they pass threads and connections without being decoded. Each row has the
 * length of its key, the length of its JSON and its size (4 bytes each), and then the key and the JSON.
 */
import { hash } from 'node:crypto'
import { handOver } from '../../base/threads/handed-over.ts'
import type { Image } from '../store/rows.ts'

export type BatchRow = { key: Buffer; json: Buffer; size: number }

const HEAD_BYTES = 12
/** Dividing a batch of this size among partitions takes less than a millisecond. */
const FULL_BYTES = 1024 * 1024
const FULL_ROWS = 4096

export class BatchWriter {
  rows = 0
  #buffer = Buffer.alloc(0)
  #end = 0

  get isFull(): boolean {
    return this.#end >= FULL_BYTES || this.rows >= FULL_ROWS
  }

  /** Returns the JSON as it is in the batch. It is valid until the next call. */
  add(key: Uint8Array, { json, size }: Image): Buffer {
    const start = this.#end + HEAD_BYTES + key.length
    const most = start + 3 * json.length
    if (most > this.#buffer.length) this.#buffer = Buffer.concat([this.#buffer], 2 * most)
    const length = this.#buffer.write(json, start)
    this.#buffer.writeUInt32BE(key.length, this.#end)
    this.#buffer.writeUInt32BE(length, this.#end + 4)
    this.#buffer.writeUInt32BE(size, this.#end + 8)
    this.#buffer.set(key, this.#end + HEAD_BYTES)
    this.#end = start + length
    this.rows += 1
    return this.#buffer.subarray(start, this.#end)
  }

  /**
   * Returns the rows so far, and begins the next batch. Sending the result to another thread transfers its buffer
   * instead of copying it.
   */
  take(): Uint8Array {
    const batch = new Uint8Array(this.#buffer.subarray(0, this.#end))
    this.#end = this.rows = 0
    return handOver(batch)
  }
}

export function* rowsIn(batch: Uint8Array): Generator<BatchRow> {
  const bytes = Buffer.from(batch.buffer, batch.byteOffset, batch.length)
  for (let at = 0; at < bytes.length; ) {
    const start = at + HEAD_BYTES + bytes.readUInt32BE(at)
    const end = start + bytes.readUInt32BE(at + 4)
    const key = bytes.subarray(at + HEAD_BYTES, start)
    yield { key, json: bytes.subarray(start, end), size: bytes.readUInt32BE(at + 8) }
    at = end
  }
}

/** Cuts a batch wherever the owner of the rows' hashes changes. Each part is a batch again. */
export function* divide<T>(batch: Uint8Array, ownerOf: (hash: number) => T): Generator<[T, Uint8Array]> {
  const bytes = Buffer.from(batch.buffer, batch.byteOffset, batch.length)
  const ownerAt = (at: number) => ownerOf(bytes.readUInt32BE(at + HEAD_BYTES))
  for (let start = 0, at = 0; start < bytes.length; start = at) {
    const owner = ownerAt(start)
    do at += HEAD_BYTES + bytes.readUInt32BE(at) + bytes.readUInt32BE(at + 4)
    while (at < bytes.length && ownerAt(at) === owner)
    yield [owner, batch.subarray(start, at)]
  }
}

/** The digest of a set of items is the sum of their hashes, so it does not depend on their order or partitions. */
export function itemDigest(json: string | Uint8Array): bigint {
  return BigInt(`0x${hash('sha256', json)}`)
}
