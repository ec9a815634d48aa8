/** Writes the rows of an old file into a new one of format 5, and reads them back. */
import { DatabaseSync, type SQLInputValue } from 'node:sqlite'
import { Connection } from '../connection.ts'
import { CLUSTERED_FORMAT, ENCRYPTED } from '../format.ts'
import { defineChecks, defineChecksum } from '../layout/checksums.ts'
import { PAGE_SIZE } from '../layout/keyed-rows.ts'
import { type AnyTable, Layout } from '../layout/layout.ts'
import { isOptional, newTables } from '../layout/tables.ts'
import { EXPIRY_INDEX, keyedOf, type Row, type Rows } from './old-file.ts'

/** Rows arrive in the order of their pages, so a small cache is enough. */
const CACHE_BYTES = 8 * 1024 * 1024

/**
 * The index of expiry times is filled as a table, because its order is unrelated to that of the keys. Maintaining it
 * would write a page for each row, and CREATE INDEX would sort all rows in one long step. SQLite stores a WITHOUT ROWID
 * table exactly like an index with the same columns, so the filled table only has to be declared as the index.
 */
const INDEX_AS_TABLE = `DROP INDEX ${EXPIRY_INDEX.index};
  CREATE TABLE ${EXPIRY_INDEX.index} (time INTEGER, key BLOB, PRIMARY KEY (time, key)) WITHOUT ROWID`

export class NewFile {
  readonly #database: DatabaseSync
  readonly #connection: Connection
  readonly #layout: Layout
  readonly #indexSql: string

  /** Creates the file for the rows of an old one, whose format number is `version`. */
  constructor(path: string, version: number) {
    this.#database = connect(path)
    try {
      const encrypted = version - (version % ENCRYPTED)
      // After a crash the file is deleted, so it needs no journal on the disk.
      this.#database.exec(`PRAGMA page_size = ${PAGE_SIZE}; PRAGMA journal_mode = MEMORY; BEGIN;
        ${newTables('', true)} DELETE FROM state;
        PRAGMA user_version = ${encrypted + Math.max(version - encrypted, CLUSTERED_FORMAT)}`)
      const index = this.#database.prepare('SELECT sql FROM sqlite_schema WHERE name = ?').get(EXPIRY_INDEX.index!)
      this.#indexSql = index!.sql as string
      this.#database.exec(INDEX_AS_TABLE)
      this.#connection = connectionOf(this.#database)
      this.#layout = new Layout(this.#connection)
    } catch (error) {
      this.#database.close()
      throw error
    }
  }

  /** Returns a function that adds one of these rows. */
  writerOf({ table, columns, index }: Rows): (row: Row) => void {
    if (table === 'item' || table === 'local_index')
      return row => {
        const { number, key, image, size } = keyedOf(row)
        this.#layout.rows(number === undefined ? undefined : Number(number)).put(key, image, Number(size))
      }
    if (isOptional(table)) this.#layout.create(table)
    const insert = this.#connection.prepare(
      `INSERT INTO ${index ?? table} (${columns}) VALUES (${columns.map(() => '?')})`,
    )
    return row => void insert.run(...(row as SQLInputValue[]))
  }

  /** Syncs what was added so far. One large sync at the end would delay those of the log. */
  sync(): void {
    this.#database.exec('COMMIT; BEGIN')
  }

  /** Completes and syncs the file. */
  finish(): void {
    const { table, index } = EXPIRY_INDEX
    this.#database.exec('PRAGMA writable_schema = ON')
    this.#database
      .prepare("UPDATE sqlite_schema SET type = 'index', tbl_name = ?, sql = ? WHERE name = ?")
      .run(table, this.#indexSql, index!)
    this.#database.exec('COMMIT')
  }

  close(): void {
    if (this.#database.isOpen) this.#connection.close()
  }
}

/** Yields the rows of a finished file as `OldFile.read` does. Checksums are verified. */
export function* readBack(path: string, contents: Rows[]): Generator<[Rows, Row]> {
  const connection = connectionOf(connect(path))
  try {
    const layout = new Layout(connection)
    for (const rows of contents) {
      const { columns, order, index } = rows
      const table = rows.table as AnyTable
      const from = index ? `${table} INDEXED BY ${index}` : `${layout.source(table)} WHERE ${layout.intact(table)}`
      const statement = connection.arrays(
        `SELECT ${columns} FROM ${from} ${order.length > 0 ? `ORDER BY ${order}` : ''}`,
      )
      statement.setReadBigInts(true)
      for (const row of statement.iterate()) yield [rows, row as unknown as Row]
    }
  } finally {
    connection.close()
  }
}

function connect(path: string): DatabaseSync {
  const database = new DatabaseSync(path, { defensive: false })
  defineChecksum(database)
  defineChecks(database)
  return database
}

function connectionOf(database: DatabaseSync): Connection {
  const connection = new Connection(database)
  connection.setCacheBytes(CACHE_BYTES)
  // The caller must not take this for damage of the old file.
  connection.onDamage = ({ message }) => new Error(`the new file was not written correctly: ${message}`)
  return connection
}
