/**
 * The only way to change a partition's state. Only apply uses it.
 *
 * A commit writes every changed page to the WAL, which is nearly one page per row, so many entries share a commit.
 * Readers use the same connection and see uncommitted rows. After a crash those are replayed from the log.
 */

import { ChangeWriter } from './changes.ts'
import type { Connection, Statement } from './connection.ts'
import type { FileEncryption } from './encryption.ts'
import { ExpiryWriter } from './expiries.ts'
import type { FileParts } from './file-parts.ts'
import { ENCRYPTED } from './format.ts'
import type { Layout } from './layout/layout.ts'
import type { ReadTransaction } from './read-transaction.ts'
import type { AppliedState, Image } from './rows.ts'
import { StampWriter } from './stamps.ts'
import { TransactionWriter } from './transactions.ts'
import type { WrittenKeys } from './written-keys.ts'

/** The open transaction is committed when it exceeds this many rows or bytes. */
const COMMIT_ROWS = 256
const COMMIT_BYTES = 2 * 1024 * 1024

export class StoreWriter {
  /** Whether `begin` commits a full transaction. Otherwise the owner of the store must watch `fullness`. */
  commitsWhenFull = true
  readonly transactions: TransactionWriter
  readonly changes: ChangeWriter
  readonly expiries: ExpiryWriter
  readonly stamps: StampWriter
  readonly #database: Connection
  readonly #layout: Layout
  readonly #written: WrittenKeys
  readonly #encryption: FileEncryption
  readonly #readTransaction: ReadTransaction
  /** The size of the open transaction. `#rows` is 0 only if none is open. */
  #rows = 0
  #bytes = 0
  readonly #begin: Statement
  readonly #commit: Statement
  readonly #setReadMark: Statement
  readonly #countLocal: Statement
  readonly #state: Statement
  readonly #consumed: Statement
  readonly #document: Statement
  readonly #deleteDocument: Statement

  constructor(parts: FileParts) {
    const { connection: database, layout } = parts
    this.#database = database
    this.#layout = layout
    this.#encryption = parts.encryption
    this.#readTransaction = parts.readTransaction
    this.#written = parts.written
    this.transactions = new TransactionWriter(parts)
    this.changes = new ChangeWriter(parts, bytes => {
      this.#bytes += bytes
    })
    this.expiries = new ExpiryWriter(database)
    this.stamps = new StampWriter(parts)
    this.#begin = database.prepare('BEGIN IMMEDIATE')
    this.#commit = database.prepare('COMMIT')
    this.#setReadMark = database.prepare('PRAGMA data_version')
    this.#countLocal = database.prepare(
      `INSERT INTO local_statistics VALUES (?, ?, ?) ON CONFLICT DO UPDATE
        SET items = items + excluded.items, bytes = bytes + excluded.bytes WHERE ${layout.intact('local_statistics')}`,
    )
    this.#state = database.prepare('UPDATE state SET position = ?, chain = ?, epoch = ?, items = ?, bytes = ?')
    this.#consumed = database.prepare('INSERT OR REPLACE INTO consumed (source, position) VALUES (?, ?)')
    this.#document = database.prepare('INSERT OR REPLACE INTO document (name, value) VALUES (?, ?)')
    this.#deleteDocument = database.prepare('DELETE FROM document WHERE name = ?')
  }

  /**
   * Runs `work` atomically. If it throws, all uncommitted changes are rolled back, including those of earlier calls.
   */
  transaction(work: () => void): void {
    this.begin()
    try {
      this.#encryption.adoptKey()
      work()
    } catch (error) {
      this.#rollBack()
      throw error
    }
  }

  /** Takes the write lock until the next commit. It throws at once if another connection holds the lock. */
  begin(): void {
    if (this.commitsWhenFull && this.fullness > 1) this.commit()
    if (this.#rows > 0) return
    this.#readTransaction.end()
    this.#begin.run()
    this.#readTransaction.writing(true)
    this.#rows = 1
  }

  /** The size of the open transaction, relative to the size at which it should be committed. */
  get fullness(): number {
    return Math.max(this.#rows / COMMIT_ROWS, this.#bytes / COMMIT_BYTES)
  }

  /** Whether there is anything to commit. */
  get isOpen(): boolean {
    return this.#rows > 0
  }

  /** Writes the open transaction to the WAL without syncing. If it throws, the transaction is rolled back. */
  commit(): void {
    if (this.#rows === 0) return
    try {
      this.#commit.run()
    } catch (error) {
      this.#rollBack()
      throw error
    }
    this.#encryption.committed()
    this.#written.noteCommit()
    this.#over()
    // The first read after a commit writes a mark to the mapped -shm file. Later, the file system may be frozen.
    this.#setReadMark.get()
  }

  #rollBack(): void {
    this.#encryption.rolledBack()
    this.#layout.rolledBack()
    this.#written.noteRollback()
    // Some failures, such as a full disk, have rolled back already.
    if (this.#database.isTransaction) this.#database.exec('ROLLBACK')
    this.#over()
  }

  #over(): void {
    this.#rows = 0
    this.#bytes = 0
    this.#readTransaction.writing(false)
  }

  put(key: Uint8Array, image: Image): void {
    this.#rows += 1
    this.#bytes += image.json.length
    this.#written.add(key)
    const stored = this.#encryption.encrypt(image.json, ['item', 'image', key, image.size])
    this.#layout.rows(undefined).put(key, stored, image.size)
  }

  delete(key: Uint8Array): void {
    this.#rows += 1
    this.#written.add(key)
    this.#layout.rows(undefined).delete(key)
  }

  putLocal(index: number, key: Uint8Array, image: Image): void {
    this.#rows += 1
    this.#bytes += image.json.length
    const stored = this.#encryption.encrypt(image.json, ['local_index', 'image', index, key, image.size])
    this.#written.add(key)
    this.#layout.rows(index).put(key, stored, image.size)
  }

  deleteLocal(index: number, key: Uint8Array): void {
    this.#written.add(key)
    this.#layout.rows(index).delete(key)
  }

  countLocal(index: number, items: number, bytes: number): void {
    this.#countLocal.run(index, items, bytes)
  }

  saveState(state: AppliedState): void {
    this.#state.run(state.position, state.chain, state.epoch, state.items, state.bytes)
  }

  /** Sets the format unless the file has a later one. */
  raiseFormat(format: number): void {
    if ((this.#database.prepare('PRAGMA user_version').get()!.user_version as number) % ENCRYPTED > format) return
    this.#database.exec(`PRAGMA user_version = ${Math.floor(format) + (this.#encryption.state ? ENCRYPTED : 0)}`)
  }

  saveConsumed(source: string, position: number): void {
    this.#consumed.run(source, position)
  }

  /** Sets the received position unless the stored one is higher. */
  raiseConsumed(source: string, position: number): void {
    const further = `ON CONFLICT DO UPDATE SET position = max(position, excluded.position) WHERE ${this.#layout.intact('consumed')}`
    this.#database.prepare(`INSERT INTO consumed (source, position) VALUES (?, ?) ${further}`).run(source, position)
  }

  /** An undefined value deletes the document. */
  saveDocument(name: string, value: unknown): void {
    if (value === undefined) this.#deleteDocument.run(name)
    else this.#document.run(name, JSON.stringify(value))
  }
}
