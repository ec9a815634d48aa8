/** The TTL index stores when each item expires. It is empty unless TTL is enabled. */

import type { Connection, Remembered, Statement } from './connection.ts'
import type { FileParts } from './file-parts.ts'
import type { Loader } from './loading/loader.ts'
import type { Expiry } from './rows.ts'

function dueSql(intact: string): string {
  return `SELECT time, key FROM expiry WHERE (time, key) > (?, ?) AND time < ? AND ${intact} ORDER BY time, key LIMIT ?`
}

/** No key is smaller. */
const LEAST_KEY = Buffer.of(0)

export class ExpiryReader {
  readonly #loader: Loader
  readonly #due: Statement
  /** The earliest time from `from` on. Earlier items stay in the index, because they are too old to be deleted. */
  readonly #next: Remembered<{ from: number; time: number }>
  #from = 0

  constructor({ connection, layout, loader }: FileParts) {
    this.#loader = loader
    this.#due = connection.arrays(dueSql(layout.intact('expiry')))
    this.#next = connection.remember(() => {
      const row = this.#due.get(this.#from, LEAST_KEY, Number.MAX_SAFE_INTEGER, 1) as [number] | undefined
      return { from: this.#from, time: row?.[0] ?? Number.POSITIVE_INFINITY }
    })
  }

  /** Returns false if it is known, without a statement, that no item expires from `from` up to `time`. */
  mayBeDue(from: number, time: number): boolean {
    const next = this.#next.isKnown() && this.#next.get()
    return !next || from < next.from || next.time < time
  }

  /**
   * Returns the items after the cursor `after` that expire before `time`, ordered by time and key. Errors: those of
   * `Loader`.
   */
  async due(after: Expiry, time: number, limit: number): Promise<Expiry[]> {
    const parameters = [after.expires, after.key, time, limit]
    const rows = `SELECT (SELECT time FROM expiry WHERE key = due.key) FROM (${dueSql('1')}) AS due`
    await this.#loader.background({ queries: [[rows, ...parameters]] })
    const due = this.#due.all(...parameters) as unknown as [number, Uint8Array][]
    this.#from = after.expires
    // Its page has just been loaded.
    if (due.length === 0) this.#next.renew()
    return due.map(([expires, key]) => ({ expires, key: Buffer.from(key) }))
  }
}

/** Writes the TTL index. Only apply uses it. */
export class ExpiryWriter {
  readonly #database: Connection
  readonly #put: Statement
  readonly #delete: Statement

  constructor(database: Connection) {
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
