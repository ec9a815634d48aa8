/**
 * A partition's state, which is a cache of its log. Commits are not synced: after a crash the log is replayed from the
 * position that is stored with the rows. A checkpoint makes the state durable, so that the log can be trimmed.
 * Any code may use the readers, but only apply may use the writer.
 */

import { ChangeReader } from './changes.ts'
import { DigestReader } from './digests.ts'
import { StoreEncryption } from './encryption.ts'
import type { Database, Engine, Row } from './engines/engine.ts'
import { ExpiryReader } from './expiries.ts'
import { isDamage, unreadableStore } from './failure.ts'
import { ForeignRows } from './foreign-rows.ts'
import { decodeStoreFormat, FORMAT, FORMAT_SETTING } from './format.ts'
import { Garbage } from './garbage.ts'
import { ItemEnds } from './item-ends.ts'
import { Items } from './items.ts'
import { Keyspace } from './keyspace/keyspace.ts'
import { Loader } from './keyspace/loader.ts'
import { LogTail } from './log-tail.ts'
import { StoreReader } from './reader.ts'
import { StampReader } from './stamps.ts'
import type { StoreParts } from './store-parts.ts'
import { Tables } from './tables/tables.ts'
import { TransactionReader } from './transactions.ts'
import { StoreWriter } from './writer.ts'
import { WrittenKeys } from './written-keys.ts'

export type StoreOptions = {
  /** The bytes of recent entries to keep. */
  tailBytes?: number
  /** The format of a new store. */
  creates?: number
  /** Rewrites the rows that an earlier version has left, before `open` returns. See migrations/README.md. */
  migrate?: (store: Store) => Promise<void>
}

export class Store implements StoreParts {
  /** The folder, or `:memory:`. */
  readonly path: string
  readonly items: Items
  readonly ends: ItemEnds
  readonly reader: StoreReader
  readonly transactions: TransactionReader
  readonly changes: ChangeReader
  readonly expiries: ExpiryReader
  readonly stamps: StampReader
  readonly digests: DigestReader
  readonly writer: StoreWriter
  /** This is undefined if `tailBytes` is 0. */
  readonly tail: LogTail | undefined
  readonly keyspace: Keyspace
  readonly loader: Loader
  readonly tables: Tables
  readonly encryption: StoreEncryption
  readonly garbage: Garbage
  readonly foreign: ForeignRows
  readonly written = new WrittenKeys()
  #usedAt = 0

  /**
   * Opens or creates a store. Errors: FatalError if it is damaged, too new or another partition's; those of the disk and
   * of `migrate`.
   */
  static async open(engine: Engine, path: string, partition: string, options: StoreOptions = {}): Promise<Store> {
    const { database, resident } = await engine.open(path, partition).catch(error => {
      throw isDamage(error) ? unreadableStore(path, error) : error
    })
    let store: Store | undefined
    try {
      store = new Store(database, resident, path, partition, options)
      if (options.migrate) await options.migrate(store)
      return store
    } catch (error) {
      await (store ? store.abandon() : database.close())
      throw isDamage(error) ? unreadableStore(path, error as Error) : error
    }
  }

  constructor(database: Database, resident: Row[], path: string, partition: string, options: StoreOptions = {}) {
    const { tailBytes = 0, creates = FORMAT } = options
    this.path = path
    this.keyspace = new Keyspace(database, resident)
    this.loader = new Loader(path, this.keyspace)
    this.tables = new Tables(this.keyspace, this.loader)
    this.encryption = new StoreEncryption(this.keyspace, this.tables, partition)
    this.garbage = new Garbage(this.keyspace, this.tables)
    this.foreign = new ForeignRows(this.tables)
    this.reader = new StoreReader(this)
    this.items = new Items(this, this.reader)
    this.ends = new ItemEnds(this)
    this.transactions = new TransactionReader(this)
    this.changes = new ChangeReader(this)
    this.expiries = new ExpiryReader(this)
    this.stamps = new StampReader(this)
    this.digests = new DigestReader(this)
    this.writer = new StoreWriter(this, this.ends)
    this.tail = tailBytes > 0 ? new LogTail(this, tailBytes) : undefined
    const format = this.tables.settings.get<number>(FORMAT_SETTING)
    if (format === undefined) this.writer.raiseFormat(creates)
    else decodeStoreFormat(format, `The store ${path} is`)
  }

  /** Resolves when the changes so far survive the end of the process. Errors: those of the disk. */
  commit(): Promise<void> {
    return this.keyspace.commit(() => this.#beforeSealing())
  }

  /**
   * Commits the changes so far, and runs `work` before any later change reaches the database. The work must not reject.
   * Errors: those of the disk; the work then runs when the commit is repeated.
   */
  commitThen(work: (database: Database) => Promise<void>): Promise<void> {
    this.#beforeSealing()
    this.keyspace.seal(work)
    return this.commit()
  }

  #beforeSealing(): void {
    const { tail } = this
    if (tail?.hasPending) this.writer.transaction(() => tail.save())
    this.garbage.save()
  }

  /** Commits and syncs. Errors: those of the disk. */
  sync(): Promise<void> {
    return this.afterCommit(database => database.sync())
  }

  /** Makes the changes so far durable. Errors: those of the disk. */
  checkpoint(): Promise<void> {
    return this.afterCommit(database => database.checkpoint())
  }

  /** Creates a store at `to` that has the changes so far. Errors: those of the disk. */
  copy(to: string): Promise<void> {
    return this.afterCommit(database => database.copy(to))
  }

  /** Commits and compacts; see `Database.compact`. Errors: those of the disk. */
  async compact(isThorough: boolean): Promise<void> {
    const compacted = this.garbage.compacting()
    await this.afterCommit(database => database.compact(isThorough))
    compacted()
  }

  /** See `Database.compactSlowSpan`. Errors: those of the disk. */
  compactSlowSpan(): Promise<boolean> {
    return this.afterCommit(database => database.compactSlowSpan())
  }

  /** Runs `work` when the database has the changes so far. Errors: those of the disk. */
  async afterCommit<T>(work: (database: Database) => Promise<T>): Promise<T> {
    await this.commit()
    this.keyspace.check()
    return work(this.keyspace.database).catch(error => {
      throw this.keyspace.failed(error)
    })
  }

  get isSuspended(): boolean {
    return this.keyspace.database.isSuspended
  }

  /** Returns the time since the last call that found the store used. */
  unusedMs(now: number): number {
    if (this.keyspace.wasUsed) this.#usedAt = now
    this.keyspace.wasUsed = false
    return now - this.#usedAt
  }

  /** Closes the files until their next use, unless they were used after the last `unusedMs`. Errors: those of the disk. */
  async suspend(): Promise<void> {
    const { keyspace } = this
    if (keyspace.wasUsed || keyspace.isCommitting || keyspace.isDamaged || this.isSuspended) return
    this.tables.rememberAll()
    await this.ends.load()
    keyspace.wasUsed = false
    await keyspace.database.suspend().catch(error => {
      throw keyspace.failed(error)
    })
  }

  /** Makes the changes durable, unless the files are damaged, and closes them. Errors: those of the disk. */
  async close(): Promise<void> {
    this.loader.close()
    try {
      // A process that crashed may have left commits that are not synced, even if this one has changed nothing.
      if (!this.keyspace.isDamaged) await this.checkpoint()
    } finally {
      await this.abandon()
    }
  }

  /** Closes the files without writing to them. */
  async abandon(): Promise<void> {
    this.loader.close()
    await this.keyspace.database.close()
  }
}
