/** Stores a partition's streams and their records, in the order of the changes. */

import type { Connection, Statement, WriteConnection, WriteStatement } from './connection.ts'
import type { FileEncryption, WriteEncryption } from './encryption.ts'
import type { ChangedEntry, ChangeRow, StreamRow } from './rows.ts'
import type { Prefetch } from './thread-methods.ts'

/** These tables were added in format 3. */
export const CHANGE_TABLES = `
  CREATE TABLE stream (label TEXT PRIMARY KEY, since INTEGER NOT NULL, until INTEGER, ended_at INTEGER) WITHOUT ROWID;
  CREATE TABLE change (sequence INTEGER PRIMARY KEY, time INTEGER NOT NULL, by_service INTEGER NOT NULL, key BLOB NOT NULL,
    before INTEGER, after INTEGER, old_image TEXT, new_image TEXT);`

/**
 * This table was added in format 4. An entry's records are stored either here, as the entry, or as rows of `change`.
 */
export const CHANGED_ENTRY_TABLE = `
  CREATE TABLE changed_entry (last INTEGER PRIMARY KEY, time INTEGER NOT NULL, old_images INTEGER NOT NULL,
    new_images INTEGER NOT NULL, bytes BLOB NOT NULL);`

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

type StoredImage = string | Uint8Array | null

/** Integers are read as bigint, because sequence numbers need all 63 bits. */
type ChangeColumns = [
  bytes: null,
  sequence: bigint,
  time: bigint,
  byService: bigint,
  key: Uint8Array,
  before: bigint | null,
  after: bigint | null,
  oldImage: StoredImage,
  newImage: StoredImage,
]
type EntryColumns = [bytes: Uint8Array, last: bigint, time: bigint, oldImages: bigint, newImages: bigint]

/** Both tables are stored in this order, so SQLite merges them lazily. */
const ROWS = `SELECT bytes, last, time, old_images, new_images, NULL, NULL, NULL AS old_image, NULL AS new_image
    FROM changed_entry WHERE last >= ?1 AND last < ?2
  UNION ALL SELECT NULL, sequence, time, by_service, key, before, after, old_image, new_image FROM change
    WHERE sequence >= ?1 AND sequence < ?2 ORDER BY 2`

const OLDEST = `SELECT last AS sequence, time, length(bytes) AS bytes FROM changed_entry
  UNION ALL SELECT sequence, time, ifnull(before, 0) + ifnull(after, 0) FROM change ORDER BY 1 LIMIT ?`

type StreamColumns = { label: string; since: bigint; until: bigint | null; ended_at: bigint | null }

export class ChangeReader {
  readonly #database: Connection
  readonly #encryption: FileEncryption
  readonly #rows: Statement
  readonly #statements = new Map<string, Statement>()

  constructor(database: Connection, encryption: FileEncryption) {
    this.#database = database
    this.#encryption = encryption
    this.#rows = database.prepare(ROWS)
    this.#rows.setReadBigInts(true)
    this.#rows.setReturnArrays(true)
  }

  streams(): StreamRow[] {
    return this.#all<StreamColumns>('SELECT label, since, until, ended_at FROM stream').map(streamOf)
  }

  stream(label: string): StreamRow | undefined {
    const [row] = this.#all<StreamColumns>('SELECT label, since, until, ended_at FROM stream WHERE label = ?', label)
    return row && streamOf(row)
  }

  /** Returns the highest trimmed sequence number, or 0. */
  trimmed(): bigint {
    const [row] = this.#all<{ value: string }>('SELECT value FROM document WHERE name = ?', TRIMMED)
    return BigInt(row?.value ?? 0)
  }

  /** Yields the records from `from` up to but excluding `until`. The first entry may also hold earlier records. */
  *rows(from: bigint, until: bigint): Generator<ChangeRow | ChangedEntry> {
    for (const row of this.#rows.iterate(from, until)) {
      const columns = row as unknown as ChangeColumns | EntryColumns
      yield columns[0] === null ? changeOf(columns, this.#encryption) : entryOf(columns, this.#encryption)
    }
  }

  /**
   * Returns the sequence number up to which all records are older than `time` and below `until`, if there is one. It
   * examines at most `limit` rows and about `maxBytes`.
   */
  lastBefore(time: number, limit: number, maxBytes: number, until = LAST): bigint | undefined {
    let last: bigint | undefined
    let bytes = 0n
    for (const row of this.#all<{ sequence: bigint; time: bigint; bytes: bigint }>(OLDEST, limit)) {
      if (row.time >= time || row.sequence >= until || bytes >= maxBytes) break
      bytes += row.bytes
      last = row.sequence
    }
    return last
  }

  #all<T>(sql: string, ...parameters: (string | number | bigint)[]): T[] {
    let statement = this.#statements.get(sql)
    if (!statement) {
      statement = this.#database.prepare(sql)
      statement.setReadBigInts(true)
      this.#statements.set(sql, statement)
    }
    return statement.all(...parameters) as T[]
  }
}

/** A page ends with a look at the next record, and stored entries are larger than their records. */
export function changesPrefetch(from: bigint, limit: number, maxBytes: number): Prefetch {
  return { queries: [[`${ROWS} LIMIT ?3`, from, LAST, limit + 1]], maxBytes: 2 * maxBytes, minRows: 2 }
}

/** Returns the pages that `lastBefore` reads. */
export function oldestChangesPrefetch(limit: number): Prefetch {
  return { queries: [[OLDEST, limit]] }
}

/** A change to record before the row is changed. `oldImages` and `newImages` select the images to store. */
export type NewChange = {
  sequence: bigint
  time: number
  byService: boolean
  key: Uint8Array
  before: number | undefined
  after: { json: string; size: number } | undefined
  oldImages: boolean
  newImages: boolean
}

/** Writes stream records. Only apply uses it, in the transaction that changes the rows (INV-S1). */
export class ChangeWriter {
  readonly #database: WriteConnection
  readonly #encryption: WriteEncryption
  readonly #record: WriteStatement
  readonly #recordWithOld: WriteStatement
  readonly #oldImage: WriteStatement
  readonly #keep: WriteStatement
  readonly #written: (bytes: number) => void

  /** `written` is notified of the bytes that are added to the open transaction. */
  constructor(database: WriteConnection, encryption: WriteEncryption, written: (bytes: number) => void) {
    this.#database = database
    this.#encryption = encryption
    this.#written = written
    const columns = '(sequence, time, by_service, key, before, after, old_image, new_image)'
    this.#record = database.prepare(`INSERT INTO change ${columns} VALUES (?, ?, ?, ?, ?, ?, ?, ?)`)
    this.#oldImage = database.prepare('SELECT image FROM item WHERE key = ?')
    this.#keep = database.prepare('INSERT INTO changed_entry VALUES (?, ?, ?, ?, ?)')
    // Without encryption, SQLite copies the old image without passing it through JavaScript.
    this.#recordWithOld = database.prepare(
      `INSERT INTO change ${columns} SELECT ?, ?, ?, key, size, ?, image, ? FROM item WHERE key = ?`,
    )
  }

  /** Stores an entry that contains all images of its records. */
  keep({ last, time, oldImages, newImages, bytes }: ChangedEntry): void {
    this.#written(bytes.length)
    const stored = this.#encryption.encrypt(bytes, ['changed_entry', 'bytes', last])
    this.#keep.run(last, time, oldImages ? 1 : 0, newImages ? 1 : 0, stored)
  }

  record({ sequence, time, byService, key, before, after, oldImages, newImages }: NewChange): void {
    const by = byService ? 1 : 0
    const size = after?.size ?? null
    const json = newImages && after ? after.json : null
    const image = this.#encryption.encrypt(json, ['change', 'new_image', sequence, key])
    this.#written((image?.length ?? 0) + (oldImages ? (before ?? 0) : 0))
    if (!oldImages || before === undefined) this.#record.run(sequence, time, by, key, before ?? null, size, null, image)
    else if (!this.#encryption.state) this.#recordWithOld.run(sequence, time, by, size, image, key)
    else this.#record.run(sequence, time, by, key, before, size, this.#encryptOld(sequence, key, before), image)
  }

  /** A ciphertext is bound to its cell, so the item's image cannot simply be copied. */
  #encryptOld(sequence: bigint, key: Uint8Array, size: number): StoredImage {
    const stored = (this.#oldImage.get(key)?.image ?? Buffer.alloc(0)) as string | Uint8Array
    const json = this.#encryption.decrypt(stored, ['item', 'image', key, size])
    return this.#encryption.encrypt(json, ['change', 'old_image', sequence, key])
  }

  /** Starts a stream, or reopens it if it was closed. */
  open(label: string, since: bigint): void {
    const again = 'ON CONFLICT DO UPDATE SET until = NULL, ended_at = NULL'
    this.#database.prepare(`INSERT INTO stream (label, since) VALUES (?, ?) ${again}`).run(label, since)
  }

  /** Ends a stream at `time`, in epoch milliseconds. */
  close(label: string, until: bigint, time: number): void {
    this.#database.prepare('UPDATE stream SET until = ?, ended_at = ? WHERE label = ?').run(until, time, label)
  }

  trim(upTo: bigint): void {
    this.#database.prepare('DELETE FROM change WHERE sequence <= ?').run(upTo)
    this.#database.prepare('DELETE FROM changed_entry WHERE last <= ?').run(upTo)
    this.#database.prepare(`INSERT OR REPLACE INTO document (name, value) VALUES ('${TRIMMED}', ?)`).run(String(upTo))
  }

  forget(label: string): void {
    this.#database.prepare('DELETE FROM stream WHERE label = ?').run(label)
  }
}

function entryOf([stored, last, time, oldImages, newImages]: EntryColumns, encryption: FileEncryption): ChangedEntry {
  const bytes = encryption.decrypt(stored, ['changed_entry', 'bytes', last])
  return { last, time: Number(time), oldImages: oldImages === 1n, newImages: newImages === 1n, bytes }
}

function changeOf(columns: ChangeColumns, encryption: FileEncryption): ChangeRow {
  const [, sequence, time, byService, key, before, after, oldImage, newImage] = columns
  const imageOf = (stored: StoredImage, column: string) =>
    stored === null ? undefined : encryption.decryptText(stored, ['change', column, sequence, key])
  return {
    sequence,
    time: Number(time),
    byService: byService === 1n,
    key,
    before: numberOf(before),
    after: numberOf(after),
    oldImage: imageOf(oldImage, 'old_image'),
    newImage: imageOf(newImage, 'new_image'),
  }
}

function streamOf({ label, since, until, ended_at: endedAt }: StreamColumns): StreamRow {
  return { label, since, until: until ?? undefined, endedAt: numberOf(endedAt) }
}

function numberOf(column: bigint | null): number | undefined {
  return column === null ? undefined : Number(column)
}
