/** Stores a partition's streams and their records, in the order of the changes. */

import { itemCell, type StoreEncryption } from './encryption.ts'
import type { Later } from './engines/engine.ts'
import { damageError } from './failure.ts'
import type { ChangedEntry, ChangeRow, StreamRow } from './rows.ts'
import type { StoreParts } from './store-parts.ts'
import type { Rows, Stored } from './tables/definitions.ts'
import type { Amount, Bounds } from './tables/ordering.ts'
import type { Remembered, Tables } from './tables/tables.ts'

/** The name of the document that holds the highest trimmed sequence number. */
const TRIMMED = 'trimmed'

/** Each entry has this many sequence numbers, which is more than it can hold effects. */
const CHANGES_PER_ENTRY = 65_536n
const LAST = 2n ** 63n - 1n

/** Returns the sequence number of the `number`th effect of the entry at `position`. */
export function sequenceOf(position: number, number = 0): bigint {
  return BigInt(position) * CHANGES_PER_ENTRY + BigInt(number)
}

/** Returns the position of the entry that a sequence number belongs to. */
export function positionOf(sequence: bigint): number {
  return Number(sequence / CHANGES_PER_ENTRY)
}

/** Both kinds of rows begin with a sequence number and a time. */
type StoredRecord = Rows['change'] | Rows['changed_entry']

/** The records of a page, in the order of their changes. The first entry may also hold earlier records. */
export type ChangeRecords = Iterable<ChangeRow | ChangedEntry>

export class ChangeReader {
  readonly #tables: Tables
  readonly #encryption: StoreEncryption
  readonly #oldest: Remembered<{ sequence: bigint; time: number } | undefined>

  constructor({ tables, encryption }: StoreParts) {
    this.#tables = tables
    this.#encryption = encryption
    this.#oldest = tables.remember(['change', 'changed_entry'], () => oldestOf(this.#records(keptFrom(tables))))
  }

  streams(): StreamRow[] {
    return this.#tables.get('stream').rows().map(streamOf).toArray()
  }

  stream(label: string): StreamRow | undefined {
    const row = this.#tables.get('stream').get(label)
    return row && streamOf(row)
  }

  /** Returns the highest trimmed sequence number, or 0. */
  trimmed(): bigint {
    return trimmedIn(this.#tables)
  }

  /** Returns the number of the last record in [from, until), even if it was the last one to be trimmed. */
  last(from: bigint, until: bigint): bigint | undefined {
    const [newest] = this.#records({ ...keptFrom(this.#tables, from, until), reverse: true })
    const last = newest?.[0] ?? this.trimmed()
    return last >= from && last < until ? last : undefined
  }

  /** Yields the records from `from` up to but excluding `until`. It may wait for the disk. */
  rows(from: bigint, until: bigint): ChangeRecords {
    return this.#decoded(this.#records(keptFrom(this.#tables, from, until)), until)
  }

  /** Runs `work` when a page of the records from `from` on is in memory. Errors: those of `Loader`. */
  async withPage<T>(from: bigint, limit: number, maxBytes: number, work: (until: (end: bigint) => ChangeRecords) => T) {
    // A page ends with a look at the next record, and stored entries are larger than their records.
    const amount = { rows: limit + 1, bytes: 2 * maxBytes }
    // An entry's key ends with the number of its last record. The first entry may also have records before `from`.
    const ofEntries = { ...amount, rows: amount.rows + Number(from % CHANGES_PER_ENTRY), hasGroups: true }
    const use = (records: () => Generator<StoredRecord>) => work(until => this.#decoded(records(), until))
    return this.#load(keptFrom(this.#tables, from), amount, use, ofEntries)
  }

  /** Returns false if it is known, without a read, that `lastBefore` finds nothing. */
  mayHaveBefore(time: number, until = LAST): boolean {
    if (!this.#oldest.isKnown()) return true
    const oldest = this.#oldest.get()
    return oldest !== undefined && oldest.time < time && oldest.sequence < until
  }

  /**
   * Returns the sequence number up to which all records are older than `time` and below `until`, if there is one. It
   * examines at most `limit` rows and about `maxBytes`. Errors: those of `Loader`.
   */
  async lastBefore(time: number, limit: number, maxBytes: number, until = LAST): Promise<bigint | undefined> {
    const isKept = (row?: { sequence: bigint; time: number }) => !row || row.time >= time || row.sequence >= until
    if (!this.mayHaveBefore(time, until)) return undefined
    const oldest = await this.#load(keptFrom(this.#tables), { rows: 1 }, records => {
      this.#oldest.set(oldestOf(records()))
      return this.#oldest.get()
    })
    if (isKept(oldest)) return undefined
    return this.#load(keptFrom(this.#tables), { rows: limit + 1, bytes: 2 * maxBytes }, records => {
      let last: bigint | undefined
      let bytes = 0
      for (const record of records().take(limit)) {
        if (isKept({ sequence: record[0], time: record[1] }) || bytes >= maxBytes) break
        bytes += bytesOf(record)
        last = record[0]
      }
      return last
    })
  }

  #records(bounds: Bounds): Generator<StoredRecord> {
    const tables = this.#tables
    return interleave(tables.get('change').rows(bounds), tables.get('changed_entry').rows(bounds), bounds.reverse)
  }

  #load<T>(
    bounds: Bounds,
    amount: Amount,
    use: (records: () => Generator<StoredRecord>) => T,
    ofEntries = amount,
  ): Later<T> {
    const [changes, entries] = [this.#tables.get('change'), this.#tables.get('changed_entry')]
    return changes.load(bounds, amount, first =>
      entries.load(bounds, ofEntries, second => use(() => interleave(first(), second()))),
    ) as Later<T>
  }

  *#decoded(records: Iterable<StoredRecord>, until: bigint): Generator<ChangeRow | ChangedEntry> {
    for (const record of records) {
      if (record[0] >= until) return
      yield record.length === 5 ? entryOf(record, this.#encryption) : changeOf(record, this.#encryption)
    }
  }
}

/** A change to record before the row is changed. `oldImages` and `newImages` select the images to store. */
export type NewChange = {
  sequence: bigint
  time: number
  byService: boolean
  key: Uint8Array
  keys?: string
  before: number | undefined
  after: { json: string; size: number } | undefined
  oldImages: boolean
  newImages: boolean
}

/** Writes stream records. Only apply uses it, in the transaction that changes the rows (INV-S1). */
export class ChangeWriter {
  readonly #parts: StoreParts

  constructor(parts: StoreParts) {
    this.#parts = parts
  }

  /** Stores an entry that contains all images of its records. */
  keep({ last, time, oldImages, newImages, bytes }: ChangedEntry): void {
    const { tables, encryption } = this.#parts
    const stored = encryption.encrypt(bytes, ['changed_entry', 'bytes', last])
    tables.get('changed_entry').put([last, time, oldImages ? 1 : 0, newImages ? 1 : 0, stored])
  }

  record({ sequence, time, byService, key, keys, before, after, oldImages, newImages }: NewChange): void {
    const { tables, encryption } = this.#parts
    const store = (json: string | null, column: string) => encryption.encrypt(json, ['change', column, sequence, key])
    const oldImage = store(oldImages && before !== undefined ? this.#oldImage(key) : null, 'old_image')
    const newImage = store(newImages && after ? after.json : null, 'new_image')
    const sizes = [before ?? null, after?.size ?? null] as const
    const row: Rows['change'] = [sequence, time, byService ? 1 : 0, key, ...sizes, oldImage, newImage]
    tables.get('change').put(keys ? [...row, store(keys, 'keys')!] : row)
  }

  /** A ciphertext is bound to its cell, so the item's image cannot simply be copied. */
  #oldImage(key: Uint8Array): string {
    const { keyspace, tables, encryption } = this.#parts
    const item = tables.items().get(key)
    if (!item) throw keyspace.failed(damageError('an item that a log entry replaces is missing'))
    return encryption.decryptText(item.stored, itemCell(undefined, key, item.size))
  }

  /** Starts a stream, or reopens it if it was closed. */
  open(label: string, since: bigint): void {
    const streams = this.#parts.tables.get('stream')
    streams.put([label, streams.get(label)?.[1] ?? since, null, null])
  }

  /** Ends a stream at `time`, in epoch milliseconds. */
  close(label: string, until: bigint, time: number): void {
    const streams = this.#parts.tables.get('stream')
    const row = streams.get(label)
    if (row) streams.put([label, row[1], until, time])
  }

  trim(upTo: bigint): void {
    const { tables, garbage } = this.#parts
    for (const name of ['change', 'changed_entry'] as const) {
      const table = tables.any(name)
      for (const record of table.rows(trimmedBy(tables, upTo)).toArray()) {
        table.delete(record)
        garbage.add(bytesOf(record as StoredRecord))
      }
    }
    tables.get('document').put([TRIMMED, String(upTo)])
  }

  forget(label: string): void {
    this.#parts.tables.get('stream').delete([label])
  }
}

/** Returns the records that trimming up to `upTo` deletes. */
export function trimmedBy(tables: Tables, upTo: bigint): Bounds {
  return keptFrom(tables, 0n, upTo + 1n)
}

/** No read begins among the trimmed records, whose remains it would have to pass. */
function keptFrom(tables: Tables, from = 0n, until = LAST): Bounds {
  const first = trimmedIn(tables) + 1n
  return { from: [from > first ? from : first], to: [until] }
}

function trimmedIn(tables: Tables): bigint {
  return BigInt(tables.get('document').get(TRIMMED)?.[1] ?? 0)
}

/** Yields the records of both tables in the order of their sequence numbers. */
function* interleave(a: Generator<StoredRecord>, b: Generator<StoredRecord>, reverse = false): Generator<StoredRecord> {
  try {
    let other = b.next().value as StoredRecord | undefined
    for (const record of a) {
      for (; other && other[0] < record[0] !== reverse; other = b.next().value) yield other
      yield record
    }
    for (; other; other = b.next().value) yield other
  } finally {
    b.return(undefined)
  }
}

function oldestOf([first]: Iterable<StoredRecord>): { sequence: bigint; time: number } | undefined {
  return first && { sequence: first[0], time: first[1] }
}

function bytesOf(record: StoredRecord): number {
  return record.length === 5 ? record[4].length : (record[4] ?? 0) + (record[5] ?? 0)
}

function entryOf(row: Rows['changed_entry'], encryption: StoreEncryption): ChangedEntry {
  const [last, time, oldImages, newImages, stored] = row
  const bytes = encryption.decrypt(stored, ['changed_entry', 'bytes', last])
  return { last, time, oldImages: oldImages === 1, newImages: newImages === 1, bytes }
}

function changeOf(row: Rows['change'], encryption: StoreEncryption): ChangeRow {
  const [sequence, time, byService, key, before, after, oldImage, newImage, keys] = row
  const imageOf = (stored: Stored | null, column: string) =>
    stored === null ? undefined : encryption.decryptText(stored, ['change', column, sequence, key])
  return {
    sequence,
    time,
    byService: byService === 1,
    key,
    ...(keys && { keys: imageOf(keys, 'keys') }),
    before: before ?? undefined,
    after: after ?? undefined,
    oldImage: imageOf(oldImage, 'old_image'),
    newImage: imageOf(newImage, 'new_image'),
  }
}

function streamOf([label, since, until, endedAt]: Rows['stream']): StreamRow {
  return { label, since, until: until ?? undefined, endedAt: endedAt ?? undefined }
}
