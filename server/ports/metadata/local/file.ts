/** The SQLite file of the local metadata. A thread owns the connection, because every commit is synced. */
import type { DatabaseSync } from 'node:sqlite'
import { FatalError } from '../../../base/fatal-error.ts'
import { Thread } from '../../../base/threads/thread.ts'
import type { MetadataEntry } from '../metadata.ts'

const FORMAT = 1

type Contents = { entries: MetadataEntry[]; version: number }
type Put = { key: string; value: string }

export class MetadataFile {
  readonly #path: string
  readonly #thread = new Thread(fileMethods)

  constructor(path: string) {
    this.#path = path
  }

  /** Locks and reads the file, creating it if necessary. Errors: FatalError. */
  async open(): Promise<Contents> {
    const path = this.#path
    try {
      const format = await this.#thread.call('lock', path)
      if (format <= FORMAT) return await this.#thread.call('load', FORMAT)
      throw new FatalError(`${path} was written by a newer Tavola (format ${format}, this one reads up to ${FORMAT}).`)
    } catch (error) {
      await this.close()
      if (error instanceof FatalError) throw error
      if (/locked|busy/i.test((error as Error).message))
        throw new FatalError(`${path} is in use: another Tavola process is running on this data folder.`)
      throw new FatalError(`${path} cannot be opened: ${(error as Error).message}.`)
    }
  }

  /** Resolves when the changes are durable. */
  write(puts: Put[], deletes: string[], version: number): Promise<void> {
    return this.#thread.call('write', puts, deletes, version)
  }

  /** Rewrites the file without its unused space, and empties the write-ahead log. */
  scrub(): Promise<void> {
    return this.#thread.call('scrub')
  }

  async close(): Promise<void> {
    await this.#thread.call('close').finally(() => this.#thread.close())
  }
}

/** This function runs on the thread and must be self-contained. */
function fileMethods() {
  const sqlite = process.getBuiltinModule('node:sqlite')
  let database: DatabaseSync
  return {
    lock(path: string): number {
      database = new sqlite.DatabaseSync(path)
      database.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL')
      database.exec('BEGIN EXCLUSIVE; COMMIT')
      return database.prepare('PRAGMA user_version').get()!.user_version as number
    },
    load(format: number): Contents {
      database.exec(`
        BEGIN;
        CREATE TABLE IF NOT EXISTS entry (key TEXT PRIMARY KEY, value TEXT NOT NULL, version INTEGER NOT NULL)
          WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS last (version INTEGER NOT NULL);
        INSERT INTO last SELECT 0 WHERE NOT EXISTS (SELECT 1 FROM last);
        PRAGMA user_version = ${format};
        COMMIT`)
      const entries = database.prepare('SELECT key, value, version FROM entry').all() as MetadataEntry[]
      return { entries, version: database.prepare('SELECT version FROM last').get()!.version as number }
    },
    write(puts: Put[], deletes: string[], version: number): void {
      if (!database?.isOpen) throw new Error('the metadata file is closed')
      const put = database.prepare('INSERT OR REPLACE INTO entry (key, value, version) VALUES (?, ?, ?)')
      const remove = database.prepare('DELETE FROM entry WHERE key = ?')
      database.exec('BEGIN IMMEDIATE')
      try {
        for (const { key, value } of puts) put.run(key, value, version)
        for (const key of deletes) remove.run(key)
        database.prepare('UPDATE last SET version = ?').run(version)
        database.exec('COMMIT')
      } finally {
        if (database.isTransaction) database.exec('ROLLBACK')
      }
    },
    scrub(): void {
      database.exec('PRAGMA temp_store = MEMORY; VACUUM; PRAGMA wal_checkpoint(TRUNCATE)')
    },
    close(): void {
      if (database?.isOpen) database.close()
    },
  }
}
