/**
 * Keeps a replica's most recent entries, so that they can be restored if the log loses them. An entry is committed
 * together with its effects. Consecutive entries share a row, which is encrypted once and removed as a whole.
 */

import { asBuffer } from '../../ports/encryption/data-key.ts'
import { damageError } from './failure.ts'
import type { StoreParts } from './store-parts.ts'
import type { Rows } from './tables/definitions.ts'

/** This many entries survive trimming, so that the end of a shortened log can still be verified and repaired. */
const LEAST_KEPT = 16
/** A row ends at this size, or at this share of the limit. */
const ROW_BYTES = 256 * 1024
const ROW_SHARE = 1 / 16
/** A converted tail has a row for each entry, and those are removed in steps. */
const REMOVED_ROWS = 1024

type KeptEntry = { position: number; bytes: Uint8Array }

export class LogTail {
  readonly #parts: StoreParts
  readonly #maxBytes: number
  /** The entries that are in no row yet. */
  #pending: KeptEntry[] = []
  #pendingBytes = 0
  /** The bytes of all rows. */
  #bytes = 0
  #last = 0

  constructor(parts: StoreParts, maxBytes: number) {
    this.#parts = parts
    this.#maxBytes = maxBytes
    for (const [position, , bytes] of this.#sizes.rows()) {
      this.#bytes += bytes
      this.#last = position
    }
  }

  get #sizes() {
    return this.#parts.tables.get('tail_size')
  }

  /** The position of the oldest entry, if there is one. */
  get first(): number | undefined {
    const [oldest] = this.#sizes.rows()
    return oldest?.[1] ?? this.#pending[0]?.position
  }

  /** Whether entries may have been removed to make room. */
  get isFull(): boolean {
    return this.#bytes + this.#pendingBytes > this.#maxBytes / 2
  }

  get hasPending(): boolean {
    return this.#pending.length > 0
  }

  /** Call this right after the entry has been applied. */
  add(position: number, bytes: Uint8Array): void {
    this.#pending.push({ position, bytes })
    this.#pendingBytes += bytes.length
    this.#last = position
    this.#parts.keyspace.expect(this.#pendingBytes)
    if (this.#pendingBytes >= Math.min(ROW_BYTES, this.#maxBytes * ROW_SHARE)) this.save()
  }

  /** Writes the pending entries as a row, and removes the oldest rows beyond the limit. Call it before each commit. */
  save(): void {
    const pending = this.#pending
    if (pending.length === 0) return
    const { tables, encryption } = this.#parts
    const lengths = Buffer.allocUnsafe(4 * (pending.length - 1))
    for (let at = 0; at < pending.length - 1; at++) lengths.writeUInt32BE(pending[at]!.bytes.length, 4 * at)
    const joined = Buffer.concat(pending.map(({ bytes }) => bytes))
    tables.get('tail').put([this.#last, encryption.encrypt(joined, ['tail', 'bytes', this.#last]), lengths])
    this.#sizes.put([this.#last, pending[0]!.position, joined.length])
    this.#bytes += joined.length
    this.#pending = []
    this.#pendingBytes = 0
    this.#parts.keyspace.expect(0)
    this.#removeWhile(position => this.#bytes > this.#maxBytes && position < this.#last)
  }

  /** Resolves when the entries after `after` up to `upTo` are in the system's cache. Errors: those of `Loader`. */
  async load(after: number, upTo: number): Promise<void> {
    const tail = this.#parts.tables.get('tail')
    for (const [position, first] of this.#sizes.rows({ after: [after] })) {
      if (first > upTo) return
      await this.#parts.loader.with([tail.keyOf(position)], () => {}, 'background')
    }
  }

  /** Whether `trim` would remove anything. */
  needsTrim(upTo: number): boolean {
    const [oldest] = this.#sizes.rows()
    return oldest !== undefined && oldest[0] <= Math.min(upTo, this.#last - LEAST_KEPT)
  }

  /** Removes the rows whose entries all lie at or before `upTo`, except for the last few entries. */
  trim(upTo: number): void {
    this.#removeWhile(position => position <= Math.min(upTo, this.#last - LEAST_KEPT))
  }

  #removeWhile(isRemoved: (position: number) => boolean): void {
    const { tables, garbage } = this.#parts
    for (const [position, , bytes] of this.#sizes.rows().take(REMOVED_ROWS)) {
      if (!isRemoved(position)) return
      tables.get('tail').delete([position])
      this.#sizes.delete([position])
      this.#bytes -= bytes
      garbage.addTail(bytes)
    }
  }

  /** Returns about `maxBytes` of the entries after `after`, and at least one if any exists. */
  read(after: number, maxBytes: number): KeptEntry[] {
    const found: KeptEntry[] = []
    let bytes = 0
    for (const entry of this.#from(after)) {
      if (entry.position <= after) continue
      found.push(entry)
      bytes += entry.bytes.length
      if (bytes >= maxBytes) break
    }
    return found
  }

  *#from(after: number): Generator<KeptEntry> {
    const { keyspace, tables } = this.#parts
    for (const [position] of this.#sizes.rows({ after: [after] })) {
      const row = tables.get('tail').get(position)
      if (!row) throw keyspace.failed(damageError('a row of the log tail is missing'))
      yield* this.#entriesOf(row)
    }
    yield* this.#pending
  }

  *#entriesOf([last, stored, lengths]: Rows['tail']): Generator<KeptEntry> {
    const joined = this.#parts.encryption.decrypt(stored, ['tail', 'bytes', last])
    const earlier = lengths.length / 4
    let start = 0
    for (let at = 0; at <= earlier; at++) {
      const end = at < earlier ? start + asBuffer(lengths).readUInt32BE(4 * at) : joined.length
      yield { position: last - earlier + at, bytes: joined.subarray(start, end) }
      start = end
    }
  }
}
