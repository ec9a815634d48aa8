/** The TTL index stores when each item expires. It is empty unless TTL is enabled. */

import type { Connection, Statement, WriteConnection, WriteStatement } from './connection.ts'
import type { Expiry } from './rows.ts'
import type { Prefetch } from './thread-methods.ts'

/** These tables were added in format 3. Times are epoch seconds. */
export const EXPIRY_TABLES = `
  CREATE TABLE expiry (key BLOB PRIMARY KEY, time INTEGER NOT NULL) WITHOUT ROWID;
  CREATE INDEX expiry_time ON expiry (time, key);`

const DUE = 'SELECT time, key FROM expiry WHERE (time, key) > (?, ?) AND time < ? ORDER BY time, key LIMIT ?'

/** Returns the pages that `due` reads, and those of the items that are due. */
export function duePrefetch(after: Expiry, time: number, limit: number): Prefetch {
  return { queries: [[`SELECT size FROM (${DUE}) LEFT JOIN item USING (key)`, after.expires, after.key, time, limit]] }
}

export class ExpiryReader {
  readonly #due: Statement

  constructor(database: Connection) {
    this.#due = database.prepare(DUE)
    this.#due.setReturnArrays(true)
  }

  /** Returns the items after the cursor `after` that expire before `time`, ordered by time and key. */
  due(after: Expiry, time: number, limit: number): Expiry[] {
    const rows = this.#due.all(after.expires, after.key, time, limit) as unknown as [number, Uint8Array][]
    return rows.map(([expires, key]) => ({ expires, key: Buffer.from(key) }))
  }
}

/** Writes the TTL index. Only apply uses it. */
export class ExpiryWriter {
  readonly #database: WriteConnection
  readonly #put: WriteStatement
  readonly #delete: WriteStatement

  constructor(database: WriteConnection) {
    this.#database = database
    this.#put = database.prepare(
      'INSERT INTO expiry (key, time) VALUES (?, ?) ON CONFLICT DO UPDATE SET time = excluded.time',
    )
    this.#delete = database.prepare('DELETE FROM expiry WHERE key = ?')
  }

  /** `expires` is null for an item that never expires. */
  set(key: Uint8Array, expires: number | null): void {
    if (expires === null) this.#delete.run(key)
    else this.#put.run(key, expires)
  }

  clear(): void {
    this.#database.exec('DELETE FROM expiry')
  }
}
