/** The SQLite calls that wait for the disk. Each function here is self-contained, as base/thread.ts requires. */
import type { DatabaseSync, SQLInputValue, SQLOutputValue, StatementSync } from 'node:sqlite'

/**
 * `migrations[n]` upgrades a file of format n, where 0 is a new file. `reads` is the newest readable format, and
 * `encrypted` is what encrypted files add to their format. A file of up to `smallPages` is read completely.
 */
export type FileSetup = { pragmas: string; migrations: string[]; reads: number; encrypted: number; smallPages: number }

export type Query = [sql: string, ...parameters: SQLInputValue[]]

/**
 * Queries that read the same pages as some work. They end after `maxBytes` in total, but not before `minRows`. A row
 * counts with its column `weight` if it has one, and otherwise with the length of its values.
 */
export type Prefetch = { queries: Query[]; maxBytes?: number; minRows?: number }

export function fileMethods() {
  const { existsSync } = process.getBuiltinModule('node:fs')
  const sqlite = process.getBuiltinModule('node:sqlite')
  const kept = new Map<number, DatabaseSync>()
  // Writes pause during a checkpoint, so it waits only briefly for a lock and is repeated later.
  const SHORT_WAIT_MS = 50
  const LONG_WAIT_MS = 5000

  function connect(path: string, timeout: number, mayCreate = false): DatabaseSync {
    if (!mayCreate && !existsSync(path)) throw new Error(`${path} no longer exists`)
    return new sqlite.DatabaseSync(path, { timeout })
  }

  function use<T>(path: string, timeout: number, work: (database: DatabaseSync) => T): T {
    const database = connect(path, timeout)
    try {
      database.exec('PRAGMA synchronous = NORMAL')
      return work(database)
    } finally {
      database.close()
    }
  }

  const formatOf = (database: DatabaseSync) => database.prepare('PRAGMA user_version').get()!.user_version as number

  /** The first commit into an empty WAL syncs its header. This commit changes nothing and takes that wait. */
  function writeFirstFrame(database: DatabaseSync): void {
    database.exec('BEGIN IMMEDIATE')
    database.exec(`PRAGMA user_version = ${formatOf(database)}; COMMIT`)
    // This read sets a read mark for the request thread; see `StoreWriter.commit`.
    formatOf(database)
  }

  /** Reads what the request thread uses without a prefetch: the small tables, and the end of the log tail. */
  function readBasics(database: DatabaseSync, smallPages: number): void {
    if (Number(database.prepare('PRAGMA page_count').get()!.page_count) <= smallPages)
      database.exec('PRAGMA quick_check')
    const tables = new Set(
      database
        .prepare('SELECT name FROM sqlite_schema')
        .all()
        .map(({ name }) => name),
    )
    for (const table of ['state', 'document', 'encryption', 'stream', 'consumed', 'local_statistics'])
      if (tables.has(table)) database.exec(`SELECT * FROM ${table}`)
    if (tables.has('tail'))
      database.exec('SELECT sum(length(bytes)) FROM tail; SELECT * FROM tail ORDER BY position DESC LIMIT 16')
  }

  return {
    checkpoint: (path: string): boolean =>
      use(path, SHORT_WAIT_MS, database => {
        const { log, checkpointed } = database.prepare('PRAGMA wal_checkpoint(PASSIVE)').get()!
        return log !== -1 && checkpointed === log
      }),
    restartWal: (path: string, truncate: boolean): void =>
      use(path, SHORT_WAIT_MS, database => {
        database.exec(`PRAGMA wal_checkpoint(${truncate ? 'TRUNCATE' : 'RESTART'})`)
        writeFirstFrame(database)
      }),
    copy: (path: string, to: string): void =>
      use(path, LONG_WAIT_MS, database => void database.prepare('VACUUM INTO ?').run(to)),
    open(id: number, path: string, setup: FileSetup | undefined): void {
      const database = connect(path, SHORT_WAIT_MS, setup !== undefined)
      kept.set(id, database)
      // The first read recovers the WAL after a crash.
      const format = formatOf(database)
      if (!setup || format % setup.encrypted > setup.reads) return
      database.exec(setup.pragmas)
      const migration = setup.migrations[format]
      if (migration) database.exec(migration)
      else writeFirstFrame(database)
      readBasics(database, setup.smallPages)
    },
    close(id: number): void {
      kept.get(id)?.close()
      kept.delete(id)
    },
  }
}

/** These calls bring pages into the system's cache. Each returns the milliseconds of its slowest query. */
export function readMethods() {
  const sqlite = process.getBuiltinModule('node:sqlite')
  const { pathToFileURL } = process.getBuiltinModule('node:url')
  const files = new Map<string, { database: DatabaseSync; statements: Map<string, StatementSync> }>()

  function fileOf(path: string) {
    if (!files.has(path)) {
      // The mode keeps SQLite from creating a file that was deleted.
      const database = new sqlite.DatabaseSync(`${pathToFileURL(path)}?mode=rw`, { readBigInts: true })
      files.set(path, { database, statements: new Map() })
      database.exec('PRAGMA cache_size = 8; PRAGMA cache_spill = OFF; PRAGMA temp_store = MEMORY')
    }
    return files.get(path)!
  }

  function weightOf(row: Record<string, SQLOutputValue>): number {
    if (row.weight !== undefined) return Number(row.weight)
    return Object.values(row).reduce<number>((sum, value) => sum + ((value as string | null)?.length ?? 8), 0)
  }

  function prefetch(path: string, { queries, maxBytes = Number.POSITIVE_INFINITY, minRows = 0 }: Prefetch): number {
    const { database, statements } = fileOf(path)
    let [slowest, bytes, rows] = [0, 0, 0]
    const isEnough = () => bytes >= maxBytes && rows >= minRows
    for (const [sql, ...parameters] of queries) {
      if (!statements.has(sql)) statements.set(sql, database.prepare(sql))
      const start = performance.now()
      for (const row of statements.get(sql)!.iterate(...parameters)) {
        bytes += weightOf(row)
        rows += 1
        if (isEnough()) break
      }
      slowest = Math.max(slowest, performance.now() - start)
      if (isEnough()) break
    }
    return slowest
  }

  return {
    prefetch,
    rehearse(path: string, queries: Query[]): number {
      const { database } = fileOf(path)
      database.exec('BEGIN IMMEDIATE')
      try {
        return prefetch(path, { queries })
      } finally {
        if (database.isTransaction) database.exec('ROLLBACK')
      }
    },
    close(path: string): void {
      files.get(path)?.database.close()
      files.delete(path)
    },
  }
}
