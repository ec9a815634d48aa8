/** Runs queries on a thread with connections of its own, for work that reads rows in order and for format 4 files. */
import type { DatabaseSync, SQLInputValue, SQLOutputValue, StatementSync } from 'node:sqlite'

export type Query = [sql: string, ...parameters: SQLInputValue[]]

/**
 * Queries that read the same pages as some work. They end after `maxBytes` in total, but not before `minRows`. A row
 * counts with its column `weight` if it has one, and otherwise with the length of its values.
 */
export type Queries = { queries: Query[]; maxBytes?: number; minRows?: number }

/**
 * `sql` takes `from`, `to` and a number of rows. Its rows begin with `hex(key), size`. The scan ends with the row that
 * reaches `limit` rows or `maxBytes`.
 */
export type Scan = { sql: string; from: Uint8Array; to: Uint8Array; limit: number; maxBytes: number }

export type ScannedRow = SQLOutputValue[]

/** This function is self-contained, as base/thread.ts requires. */
export function queryMethods() {
  const sqlite = process.getBuiltinModule('node:sqlite')
  const { pathToFileURL } = process.getBuiltinModule('node:url')
  /** Each batch has its own snapshot. It must be short, because an old snapshot keeps a checkpoint from finishing. */
  const BATCH_ROWS = 64
  const files = new Map<string, { database: DatabaseSync; statements: Map<string, StatementSync> }>()

  function prepare(path: string, sql: string): StatementSync {
    if (!files.has(path)) {
      // The mode keeps SQLite from creating a file that was deleted.
      const database = new sqlite.DatabaseSync(`${pathToFileURL(path)}?mode=rw`, { timeout: 50 })
      files.set(path, { database, statements: new Map() })
      database.exec('PRAGMA cache_size = 16; PRAGMA query_only = ON; PRAGMA temp_store = MEMORY')
    }
    const { database, statements } = files.get(path)!
    if (!statements.has(sql)) statements.set(sql, database.prepare(sql))
    return statements.get(sql)!
  }

  function weightOf(row: Record<string, SQLOutputValue>): number {
    if (row.weight !== undefined) return Number(row.weight)
    return Object.values(row).reduce<number>((sum, value) => sum + ((value as string | null)?.length ?? 8), 0)
  }

  return {
    /** Brings the pages into the system's cache, and returns the duration if the process has read from a device. */
    run(path: string, { queries, maxBytes = Number.POSITIVE_INFINITY, minRows = 0 }: Queries): number {
      const [start, blocks] = [performance.now(), process.resourceUsage().fsRead]
      let [bytes, rows] = [0, 0]
      const isEnough = () => bytes >= maxBytes && rows >= minRows
      for (const [sql, ...parameters] of queries) {
        const statement = prepare(path, sql)
        statement.setReadBigInts(true)
        for (const row of statement.iterate(...parameters)) {
          bytes += weightOf(row)
          rows += 1
          if (isEnough()) break
        }
        if (isEnough()) break
      }
      return process.resourceUsage().fsRead > blocks ? performance.now() - start : 0
    },
    scan(path: string, { sql, from, to, limit, maxBytes }: Scan): ScannedRow[] {
      const statement = prepare(path, sql)
      statement.setReturnArrays(true)
      const rows: ScannedRow[] = []
      for (let bytes = 0; ; ) {
        const before = rows.length
        for (const row of statement.iterate(from, to, BATCH_ROWS) as unknown as Iterable<ScannedRow>) {
          bytes += row[1] as number
          if (rows.push(row) >= limit || bytes >= maxBytes) return rows
        }
        if (rows.length - before < BATCH_ROWS) return rows
        from = Buffer.from(`${rows.at(-1)![0]}00`, 'hex')
      }
    },
    close(path: string): void {
      files.get(path)?.database.close()
      files.delete(path)
    },
  }
}
