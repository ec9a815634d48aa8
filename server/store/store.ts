/**
 * A partition's state is one SQLite file, which is a cache of its log. Commits are not synced: after a crash the log is
 * replayed from the position stored with the rows. A checkpoint makes the file durable, so that the log can be trimmed.
 * Any code may use the readers, but only apply may use the writer.
 */

import { DatabaseSync } from 'node:sqlite'
import { FatalError } from '../base/fatal-error.ts'
import { CHANGE_TABLES, CHANGED_ENTRY_TABLE, ChangeReader } from './changes.ts'
import { Connection, type Statement } from './connection.ts'
import { DigestReader } from './digests.ts'
import { FileEncryption } from './encryption.ts'
import { EXPIRY_TABLES, ExpiryReader } from './expiries.ts'
import { isDiskFailure, isLocked } from './failure.ts'
import { checkFormat, ENCRYPTED, FIRST_FORMAT, FORMAT } from './format.ts'
import { LogTail } from './log-tail.ts'
import { ReadTransaction } from './read-transaction.ts'
import { StoreReader } from './reader.ts'
import type { FileSetup } from './thread-methods.ts'
import { TRANSACTION_TABLES, TransactionReader } from './transactions.ts'
import { StoreWriter } from './writer.ts'

/** With 8 KB pages, 1 KB items take a third of the space and half the time that they take with 4 KB pages. */
const PAGE_SIZE = 8192

/** A file of up to 1 MiB is read completely when it is opened, and is then assumed to be in memory. */
const SMALL_PAGES = 128

/**
 * NORMAL syncs no commits, only the header of a restarted WAL. Without that sync a power cut could leave the old header
 * in front of some old frames, which would hide newer rows of the file.
 */
const FILE_PRAGMAS = `PRAGMA page_size = ${PAGE_SIZE}; PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0;
  PRAGMA synchronous = NORMAL`

/**
 * Files are not mapped, because an I/O error in mapped memory raises SIGBUS and ends the process. Changed pages stay in
 * memory until their commit, so that a read never writes.
 */
const MEMORY_PRAGMAS = 'PRAGMA mmap_size = 0; PRAGMA cache_spill = OFF; PRAGMA temp_store = MEMORY'

export class Store {
  /** File name, or `:memory:`. */
  readonly path: string
  /** The newest format that this node reads. */
  readonly reads: number
  readonly reader: StoreReader
  readonly transactions: TransactionReader
  readonly changes: ChangeReader
  readonly expiries: ExpiryReader
  readonly digests: DigestReader
  readonly writer: StoreWriter
  /** This is undefined if `tailBytes` is 0. */
  readonly tail: LogTail | undefined
  readonly encryption: FileEncryption
  readonly connection: Connection
  readonly #readTransaction: ReadTransaction
  readonly #unsaved: Statement
  readonly #pages: Statement
  #isLarge = false

  /**
   * Opens or creates a partition's file, which keeps `tailBytes` of recent entries. Call it within
   * `Checkpointer.whileOpen`, or it waits for recovery and syncs.
   * Errors: FatalError if the file is damaged, too new or another partition's; those of the disk.
   */
  constructor(path: string, partition: string, tailBytes = 0, reads = FORMAT) {
    this.path = path
    this.reads = reads
    this.connection = open(path, partition, reads)
    try {
      this.#readTransaction = new ReadTransaction(this.connection)
      this.#unsaved = this.connection.prepare('PRAGMA wal_checkpoint(NOOP)')
      this.#pages = this.connection.prepare('PRAGMA page_count')
      this.encryption = new FileEncryption(this.connection, partition)
      this.reader = new StoreReader(this.connection, this.#readTransaction, this.encryption)
      this.transactions = new TransactionReader(this.connection, this.encryption)
      this.changes = new ChangeReader(this.connection, this.encryption)
      this.expiries = new ExpiryReader(this.connection)
      this.digests = new DigestReader(this.connection, this.#readTransaction, this.encryption)
      this.writer = new StoreWriter(this.connection, this.#readTransaction, this.encryption)
      this.tail = tailBytes > 0 ? new LogTail(this.connection, tailBytes, this.encryption) : undefined
      if (this.isLarge) this.connection.slowReads.assumeCold()
    } catch (error) {
      this.connection.close()
      throw error
    }
  }

  /** Whether the file is too large to be assumed in memory. */
  get isLarge(): boolean {
    this.#isLarge ||= (this.#pages.get()!.page_count as number) > SMALL_PAGES
    return this.#isLarge
  }

  /** Returns the size of the WAL and of its part that is not yet copied into the file. Call it after a commit. */
  unsaved(): { bytes: number; uncopied: number } {
    this.#readTransaction.end()
    const { log, checkpointed } = this.#unsaved.get() as { log: number; checkpointed: number }
    const uncopied = (log - checkpointed) * PAGE_SIZE
    return { bytes: uncopied === 0 ? 0 : log * PAGE_SIZE, uncopied }
  }

  /** Commits and closes. Call it within `Checkpointer.whileOpen`, or it also waits for the final checkpoint. */
  close(): void {
    try {
      if (!this.connection.isDamaged) this.writer.commit()
    } finally {
      this.#readTransaction.end()
      this.connection.close()
    }
  }
}

/** Opens or creates a partition's file; see `Store`. */
export type OpenStore = (path: string, partition: string, tailBytes: number) => Store

export const openStore: OpenStore = (path, partition, tailBytes) => new Store(path, partition, tailBytes)

/** Returns the paths of a store's files, some of which may not exist. */
export function storeFiles(path: string): string[] {
  return ['', '-wal', '-shm'].map(suffix => path + suffix)
}

/** Returns the SQL that makes a partition's file ready for use. */
export function setupOf(partition: string, reads = FORMAT): FileSetup {
  const migrations = Array.from({ length: FIRST_FORMAT }, (_, format) => {
    const tables = (format === 0 ? firstTables(partition) : '') + tablesSince(format)
    return `BEGIN IMMEDIATE; ${tables} PRAGMA user_version = ${FIRST_FORMAT}; COMMIT`
  })
  return { pragmas: FILE_PRAGMAS, migrations, reads, encrypted: ENCRYPTED, smallPages: SMALL_PAGES }
}

export function unreadableFile(path: string, cause: Error): FatalError {
  return new FatalError(`The partition file ${path} cannot be read: ${cause.message}.`, { cause })
}

function open(path: string, partition: string, reads: number): Connection {
  // Without a timeout, SQLite reports a lock instead of sleeping on this thread.
  const database = new DatabaseSync(path, { timeout: 0 })
  try {
    prepareFile(database, path, partition, reads)
    return new Connection(database)
  } catch (error) {
    database.close()
    if (error instanceof FatalError || isDiskFailure(error) || isLocked(error)) throw error
    throw unreadableFile(path, error as Error)
  }
}

function prepareFile(database: DatabaseSync, path: string, partition: string, reads: number): void {
  const { user_version: format } = database.prepare('PRAGMA user_version').get() as { user_version: number }
  checkFormat(`The partition file ${path} is`, format, reads)
  const { pragmas, migrations } = setupOf(partition, reads)
  database.exec(`${pragmas}; ${MEMORY_PRAGMAS}; ${migrations[format] ?? ''}`)
  const owner = database.prepare('SELECT partition FROM state').get() as { partition: string }
  if (owner.partition !== partition) {
    throw new FatalError(`${path} belongs to partition ${owner.partition}, not to ${partition}.`)
  }
}

function firstTables(partition: string): string {
  return `
    CREATE TABLE item (key BLOB PRIMARY KEY, image TEXT NOT NULL, size INTEGER NOT NULL) WITHOUT ROWID;
    CREATE TABLE local_index (number INTEGER NOT NULL, key BLOB NOT NULL, image TEXT NOT NULL, size INTEGER NOT NULL,
      PRIMARY KEY (number, key)) WITHOUT ROWID;
    CREATE TABLE local_statistics (number INTEGER PRIMARY KEY, items INTEGER NOT NULL, bytes INTEGER NOT NULL);
    CREATE TABLE consumed (source TEXT PRIMARY KEY, position INTEGER NOT NULL) WITHOUT ROWID;
    CREATE TABLE document (name TEXT PRIMARY KEY, value TEXT NOT NULL) WITHOUT ROWID;
    CREATE TABLE state (partition TEXT NOT NULL, position INTEGER NOT NULL, chain TEXT NOT NULL, epoch INTEGER NOT NULL,
      items INTEGER NOT NULL, bytes INTEGER NOT NULL);
    INSERT INTO state VALUES ('${partition.replaceAll("'", "''")}', 0, '', 0, 0, 0);`
}

/** Returns the SQL for the tables that were added after `format`. */
function tablesSince(format: number): string {
  const added = ['', TRANSACTION_TABLES, CHANGE_TABLES + EXPIRY_TABLES, CHANGED_ENTRY_TABLE]
  return added.slice(format).join('')
}
