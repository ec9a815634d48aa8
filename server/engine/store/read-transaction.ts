/**
 * The reads of one turn of the event loop share a read transaction: SQLite's locks, taken and released for each statement,
 * cost as much as a point read.
 */
import type { Connection, Statement } from './connection.ts'

export class ReadTransaction {
  readonly #database: Connection
  readonly #begin: Statement
  readonly #commit: Statement
  #open = false
  #writing = false

  constructor(database: Connection) {
    this.#database = database
    this.#begin = database.prepare('BEGIN')
    this.#commit = database.prepare('COMMIT')
  }

  /** Call this before a read. The transaction ends with this turn or with the next write, so it is never outdated. */
  begin(): void {
    if (this.#open || this.#writing) return
    this.#begin.run()
    this.#open = true
    setImmediate(() => this.end())
  }

  end(): void {
    if (!this.#open) return
    this.#open = false
    // A failed read may have ended the transaction.
    if (this.#database.isTransaction) this.#commit.run()
  }

  /** Notes the start or end of a write transaction. Reads within it need no transaction of their own. */
  writing(begins: boolean): void {
    this.end()
    this.#writing = begins
  }
}
