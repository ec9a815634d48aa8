/** Stores a partition's streams and their records, in the order of the changes. */

import type { Connection, Remembered, Statement } from './connection.ts'
import type { FileEncryption } from './encryption.ts'
import type { FileParts } from './file-parts.ts'
import type { Layout } from './layout/layout.ts'
import type { Loader } from './loading/loader.ts'
import type { ChangedEntry, ChangeRow, StreamRow } from './rows.ts'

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

/** `entry` and `change` are conditions that verify a row of either table. */
function statementsOf(entry: string, change: string) {
  return {
    /** Both tables are stored in this order, so SQLite merges them lazily. */
    rows: `SELECT bytes, last, time, old_images, new_images, NULL, NULL, NULL AS old_image, NULL AS new_image
        FROM changed_entry WHERE last >= ?1 AND last < ?2 AND ${entry}
      UNION ALL SELECT NULL, sequence, time, by_service, key, before, after, old_image, new_image FROM change
        WHERE sequence >= ?1 AND sequence < ?2 AND ${change} ORDER BY 2`,
    newest: `SELECT max(sequence) AS sequence FROM (
      SELECT (SELECT last FROM changed_entry WHERE last >= ?1 AND last < ?2 AND ${entry} ORDER BY 1 DESC) AS sequence
      UNION ALL SELECT (SELECT sequence FROM change WHERE sequence >= ?1 AND sequence < ?2 AND ${change} ORDER BY 1 DESC))`,
  }
}

const UNVERIFIED = statementsOf('1', '1')

const OLDEST = `SELECT last AS sequence, time, length(bytes) AS bytes FROM changed_entry
  UNION ALL SELECT sequence, time, ifnull(before, 0) + ifnull(after, 0) FROM change ORDER BY 1 LIMIT ?`

type OldRow = { sequence: bigint; time: bigint; bytes: bigint }
type StreamColumns = { label: string; since: bigint; until: bigint | null; ended_at: bigint | null }

export class ChangeReader {
  readonly #database: Connection
  readonly #encryption: FileEncryption
  readonly #loader: Loader
  readonly #rows: Statement
  readonly #sql: Record<'newest' | 'streams' | 'trimmed', string>
  readonly #streams: Remembered<StreamRow[]>
  readonly #trimmed: Remembered<bigint>
  readonly #oldest: Remembered<OldRow | undefined>

  constructor({ connection, layout, encryption, loader }: FileParts) {
    this.#database = connection
    this.#encryption = encryption
    this.#loader = loader
    const { rows, newest } = statementsOf(layout.intact('changed_entry'), layout.intact('change'))
    this.#sql = {
      newest,
      streams: `SELECT label, since, until, ended_at FROM stream WHERE ${layout.intact('stream')}`,
      trimmed: `SELECT value FROM document WHERE name = '${TRIMMED}' AND ${layout.intact('document')}`,
    }
    this.#rows = connection.prepare(rows)
    this.#rows.setReadBigInts(true)
    this.#rows.setReturnArrays(true)
    this.#streams = connection.remember(() => this.#all<StreamColumns>(this.#sql.streams).map(streamOf))
    this.#trimmed = connection.remember(() => BigInt(this.#all<{ value: string }>(this.#sql.trimmed)[0]?.value ?? 0))
    this.#oldest = connection.remember(() => this.#all<OldRow>(OLDEST, 1)[0])
  }

  streams(): StreamRow[] {
    return this.#streams.get()
  }

  stream(label: string): StreamRow | undefined {
    return this.streams().find(stream => stream.label === label)
  }

  /** Returns the highest trimmed sequence number, or 0. */
  trimmed(): bigint {
    return this.#trimmed.get()
  }

  /** Returns the number of the last record in [from, until), even if it was the last one to be trimmed. */
  last(from: bigint, until: bigint): bigint | undefined {
    const last = this.#all<{ sequence: bigint | null }>(this.#sql.newest, from, until)[0]!.sequence ?? this.trimmed()
    return last >= from && last < until ? last : undefined
  }

  /** Runs `work` when `rows` can yield a page of records without waiting. Errors: those of `Loader`. */
  async withPage<T>(from: bigint, limit: number, maxBytes: number, work: () => T): Promise<T> {
    // A page ends with a look at the next record, and stored entries are larger than their records.
    const sql = `${UNVERIFIED.rows} LIMIT ?3`
    await this.#loader.background({ queries: [[sql, from, LAST, limit + 1]], maxBytes: 2 * maxBytes, minRows: 2 })
    return work()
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
   * examines at most `limit` rows and about `maxBytes`. Errors: those of `Loader`.
   */
  async lastBefore(time: number, limit: number, maxBytes: number, until = LAST): Promise<bigint | undefined> {
    const isKept = (row: OldRow | undefined) => !row || row.time >= time || row.sequence >= until
    if (this.#oldest.isKnown() && isKept(this.#oldest.get())) return undefined
    if (this.streams().length > 0) await this.#loader.background({ queries: [[OLDEST, limit]] })
    if (isKept(this.#oldest.get())) return undefined
    let last: bigint | undefined
    let bytes = 0n
    for (const row of this.#all<OldRow>(OLDEST, limit)) {
      if (isKept(row) || bytes >= maxBytes) break
      bytes += row.bytes
      last = row.sequence
    }
    // Times only grow, so it is enough to verify the last row before all of them are deleted.
    return last === undefined ? undefined : this.withPage(last, 0, 0, () => this.last(last, last + 1n))
  }

  #all<T>(sql: string, ...parameters: (string | number | bigint)[]): T[] {
    return this.#database.cached(sql, statement => statement.setReadBigInts(true)).all(...parameters) as T[]
  }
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
  readonly #database: Connection
  readonly #encryption: FileEncryption
  readonly #layout: Layout
  readonly #record: Statement
  readonly #recordWithOld: Statement
  readonly #oldImage: Statement
  readonly #keep: Statement
  readonly #written: (bytes: number) => void

  /** `written` is notified of the bytes that are added to the open transaction. */
  constructor({ connection: database, layout, encryption }: FileParts, written: (bytes: number) => void) {
    this.#layout = layout
    this.#database = database
    this.#encryption = encryption
    this.#written = written
    const columns = '(sequence, time, by_service, key, before, after, old_image, new_image)'
    this.#record = database.prepare(`INSERT INTO change ${columns} VALUES (?, ?, ?, ?, ?, ?, ?, ?)`)
    const item = `FROM ${layout.source('item')} WHERE key = ? AND ${layout.intact('item')}`
    this.#oldImage = database.prepare(`SELECT image ${item}`)
    this.#keep = database.prepare('INSERT INTO changed_entry VALUES (?, ?, ?, ?, ?)')
    this.#recordWithOld = database.prepare(
      `INSERT INTO change ${columns} SELECT ?, ?, ?, key, size, ?, image, ? ${item}`,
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
    const again = `ON CONFLICT DO UPDATE SET until = NULL, ended_at = NULL WHERE ${this.#layout.intact('stream')}`
    this.#database.prepare(`INSERT INTO stream (label, since) VALUES (?, ?) ${again}`).run(label, since)
  }

  /** Ends a stream at `time`, in epoch milliseconds. */
  close(label: string, until: bigint, time: number): void {
    this.#database
      .prepare(`UPDATE stream SET until = ?, ended_at = ? WHERE label = ? AND ${this.#layout.intact('stream')}`)
      .run(until, time, label)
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
