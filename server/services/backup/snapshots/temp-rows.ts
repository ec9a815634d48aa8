/**
 * Holds rows by key for the duration of one job. Beyond 64 MB they spill to a temporary file that SQLite deletes, so
 * they are kept on a thread and exchanged in batches.
 */

import type { DatabaseSync } from 'node:sqlite'
import { Thread } from '../../../base/threads/thread.ts'
import { asBuffer, DataKey } from '../../../ports/encryption/data-key.ts'

/** `json` is null for a deleted row. */
export type TempRow = { key: Buffer; json: string | null; time: number }

type Stored = string | Uint8Array | null
type StoredRow = { key: Uint8Array; json: Stored; time: number }
type Change = [key: Uint8Array, value: Stored, time: number]

const BATCH_ROWS = 500
const BATCH_BYTES = 512 * 1024

const thread = new Thread(tempMethods)
let lastId = 0

/** Each call must be awaited before the next one. */
export class TempRows {
  readonly #id = ++lastId
  readonly #key: DataKey | undefined
  readonly #changes: Change[] = []
  #bytes = 0
  #isOpen = false

  /** Encrypted rows use a key that exists only in this object. */
  constructor(isEncrypted = false) {
    this.#key = isEncrypted ? new DataKey() : undefined
  }

  async put(key: Uint8Array, json: string | undefined, time = 0): Promise<void> {
    this.#changes.push([new Uint8Array(key), this.#encrypt(json), time])
    this.#bytes += json?.length ?? 0
    if (this.#changes.length >= BATCH_ROWS || this.#bytes >= BATCH_BYTES) await this.#flush()
  }

  /** Tells which of the keys have a row. The result is empty if there are no rows at all. */
  async has(keys: () => Uint8Array[]): Promise<boolean[]> {
    await this.#flush()
    if (!this.#isOpen) return []
    // One buffer reaches the thread much faster than many.
    const all = keys()
    return thread.call(
      'has',
      this.#id,
      Buffer.concat(all),
      all.map(({ length }) => length),
    )
  }

  /** Yields all rows in key order. */
  async *rows(): AsyncGenerator<TempRow> {
    await this.#flush()
    for (let after: Uint8Array = new Uint8Array(); this.#isOpen; ) {
      const rows = await thread.call('read', this.#id, after, BATCH_ROWS, BATCH_BYTES)
      if (rows.length === 0) return
      for (const { key, json, time } of rows) yield { key: asBuffer(key), json: this.#decrypt(json), time }
      after = rows.at(-1)!.key
    }
  }

  async close(): Promise<void> {
    if (this.#isOpen) await thread.call('close', this.#id)
  }

  async #flush(): Promise<void> {
    if (this.#changes.length === 0) return
    if (!this.#isOpen) await thread.call('open', this.#id)
    this.#isOpen = true
    this.#bytes = 0
    await thread.call('write', this.#id, this.#changes.splice(0))
  }

  #encrypt(json: string | undefined): Stored {
    return json === undefined ? null : (this.#key?.encrypt(json, '', true) ?? json)
  }

  #decrypt(stored: Stored): string | null {
    return stored instanceof Uint8Array ? this.#key!.decrypt(stored, '').toString() : stored
  }
}

/** This function is self-contained, as base/threads/thread.ts requires. */
export function tempMethods() {
  const sqlite = process.getBuiltinModule('node:sqlite')
  const databases = new Map<number, DatabaseSync>()
  const prepare = (id: number, sql: string) => databases.get(id)!.prepare(sql)

  return {
    open(id: number): void {
      databases.set(id, new sqlite.DatabaseSync(''))
      databases.get(id)!.exec(`
        PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -65536;
        CREATE TABLE row (key BLOB PRIMARY KEY, json TEXT, time INTEGER NOT NULL) WITHOUT ROWID;
        BEGIN`)
    },
    write(id: number, changes: Change[]): void {
      const put = prepare(id, 'INSERT OR REPLACE INTO row VALUES (?, ?, ?)')
      for (const change of changes) put.run(...change)
    },
    has(id: number, keys: Uint8Array, lengths: number[]): boolean[] {
      const find = prepare(id, 'SELECT 1 FROM row WHERE key = ?')
      let at = 0
      return lengths.map(length => find.get(keys.subarray(at, (at += length))) !== undefined)
    },
    read(id: number, after: Uint8Array, maxRows: number, maxBytes: number): StoredRow[] {
      // An empty array may be bound as NULL.
      const select = prepare(id, "SELECT * FROM row WHERE key > ifnull(?, x'') ORDER BY key")
      const rows: StoredRow[] = []
      let bytes = 0
      for (const row of select.iterate(after) as Iterable<StoredRow>) {
        bytes += row.json?.length ?? 0
        if (rows.push(row) >= maxRows || bytes >= maxBytes) break
      }
      return rows
    },
    close(id: number): void {
      databases.get(id)?.close()
      databases.delete(id)
    },
  }
}
