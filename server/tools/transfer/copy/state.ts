/**
 * The progress of one table's copy, in an SQLite file. It holds keys, but no other attributes. Both directions between
 * two tables share the file, and its lock lets only one command run.
 */
import { hash } from 'node:crypto'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { DatabaseSync, type StatementSync } from 'node:sqlite'
import { FatalError } from '../../../base/fatal-error.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { ScanPosition } from '../parallel-scan.ts'
import type { TableDescription } from '../table-definition.ts'

/** The positions of the two scans that compare the tables. */
export type Comparison = { source: ScanPosition[]; target: ScanPosition[] }

/** `policy` is the table's policy without the denial, and `revision` that of the policy with it. */
export type Denial = { policy?: string; revision?: string }

/** The member names are stored. Times are epoch milliseconds. */
export type CopyRecord = {
  /** The identity of the source table, which gives the direction. */
  source: string
  follows: boolean
  /** The scan that fills an empty target, and the number of items that it has written. */
  load: ScanPosition[]
  loaded: number
  /** Whether the target may have items. From then on, a gap in the stream needs a repair. */
  hasItems: boolean
  /** A comparison in progress, which queues the keys that differ. */
  repair?: Comparison
  /** The source's stream, and the time up to which its changes are queued. */
  stream?: { arn: string; readAt: number }
  /** Whether the source's stream was enabled only for the copy. */
  ownsStream?: boolean
  /** The target's stream, if it was enabled only for the way back. */
  ownTargetStream?: string
  /** Whether a switch may have denied the writes to the source. Only such a denial is ever removed. */
  hasDenial?: boolean
  /** A stored state may have `hasDenial` without this. */
  denial?: Denial
  /** `stream` is the target's stream at the time of the switch, from which the way back starts. */
  switched?: { at: number; stream?: string; hasSettings?: boolean }
}

/** `after` is the sequence number of the last queued record. */
export type ShardPosition = { id: string; after: string | undefined; isFinished: boolean }

/** `place` is the position in the queue. A key that changes again moves to the end. */
export type QueuedKey = { place: number; key: Item; changedAt: number }

const FORMAT = 1
const SQLITE_BUSY = 5

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS record (id INTEGER PRIMARY KEY, json TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS shards (id TEXT PRIMARY KEY, after TEXT, finished INTEGER NOT NULL);
  CREATE TABLE IF NOT EXISTS queue (place INTEGER PRIMARY KEY AUTOINCREMENT, key TEXT NOT NULL UNIQUE, time REAL NOT NULL);
  CREATE TABLE IF NOT EXISTS postponed (key TEXT PRIMARY KEY, due REAL NOT NULL);
  PRAGMA user_version = ${FORMAT};`

/** It differs for a table that was deleted and created again, and does not depend on the endpoint's URL. */
export function identityOf({ TableArn, TableId, CreationDateTime }: TableDescription): string {
  return `${TableArn} ${TableId ?? CreationDateTime}`
}

export function statePath(folder: string, tables: TableDescription[]): string {
  const [name] = tables.map(table => table.TableName).sort()
  return join(folder, `${name!.slice(0, 100)}-${hash('sha256', tables.map(identityOf).sort().join()).slice(0, 16)}.db`)
}

export class CopyState {
  readonly path: string
  readonly #db: DatabaseSync
  readonly #statements = new Map<string, StatementSync>()
  #record: CopyRecord | undefined
  #queued: number

  /** Errors: FatalError if another command uses the file, or if it cannot be opened. */
  constructor(path: string) {
    this.path = path
    this.#db = openFile(path)
    const row = this.#sql('SELECT json FROM record').get()
    this.#record = row && parseJson<CopyRecord>(row.json as string)
    this.#queued = this.#sql('SELECT count(*) AS n FROM queue').get()!.n as number
  }

  get isOpen(): boolean {
    return this.#db.isOpen
  }

  get isNew(): boolean {
    return this.#record === undefined
  }

  get record(): Readonly<CopyRecord> {
    return this.#record!
  }

  /** The number of keys that wait to be copied, without the postponed ones. */
  get queued(): number {
    return this.#queued
  }

  update(change: Partial<CopyRecord>): void {
    this.replace({ ...this.#record!, ...change })
  }

  replace(record: CopyRecord): void {
    this.#sql('REPLACE INTO record VALUES (1, ?)').run(JSON.stringify(record))
    this.#record = record
  }

  /** A power failure can undo the latest changes, which only repeats work. This makes them permanent. */
  sync(): void {
    this.#db.exec('PRAGMA wal_checkpoint(FULL)')
  }

  /** The changes are stored together or not at all. After a failure, the state must not be used any more. */
  atomically(change: () => void): void {
    this.#db.exec('BEGIN')
    try {
      change()
      this.#db.exec('COMMIT')
    } catch (cause) {
      this.close()
      throw new FatalError(`The progress cannot be saved in ${this.path}: ${(cause as Error).message}`, { cause })
    }
  }

  shards(): ShardPosition[] {
    return this.#sql('SELECT * FROM shards')
      .all()
      .map(row => ({ id: row.id as string, after: (row.after as string) ?? undefined, isFinished: row.finished === 1 }))
  }

  saveShard({ id, after, isFinished }: ShardPosition): void {
    this.#sql('REPLACE INTO shards VALUES (?, ?, ?)').run(id, after ?? null, Number(isFinished))
  }

  forgetShard(id: string): void {
    this.#sql('DELETE FROM shards WHERE id = ?').run(id)
  }

  forgetShards(): void {
    this.#db.exec('DELETE FROM shards')
  }

  enqueue(key: Item, changedAt: number): void {
    this.#enqueueText(JSON.stringify(key), changedAt)
  }

  /** Returns the oldest keys and leaves them in the queue. */
  peek(count: number): QueuedKey[] {
    return this.#sql('SELECT * FROM queue ORDER BY place LIMIT ?')
      .all(count)
      .map(row => ({ place: row.place as number, key: parseJson(row.key as string), changedAt: row.time as number }))
  }

  lastPlace(): number {
    return (this.#sql('SELECT max(place) AS place FROM queue').get()!.place as number) ?? 0
  }

  dequeueThrough(place: number): void {
    this.#queued -= Number(this.#sql('DELETE FROM queue WHERE place <= ?').run(place).changes)
  }

  /** The keys enter the queue at the time `due`. */
  postpone(keys: Item[], due: number): void {
    this.atomically(() => {
      for (const key of keys) this.#sql('REPLACE INTO postponed VALUES (?, ?)').run(JSON.stringify(key), due)
    })
  }

  enqueueDue(now: number): void {
    this.atomically(() => {
      for (const { key } of this.#sql('DELETE FROM postponed WHERE due <= ? RETURNING key').all(now))
        this.#enqueueText(key as string, now)
    })
  }

  /** Returns whether no key is queued or postponed. */
  isDrained(): boolean {
    return this.#queued === 0 && !this.#sql('SELECT 1 FROM postponed LIMIT 1').get()
  }

  isPending(key: Item): boolean {
    const query = 'SELECT 1 FROM queue WHERE key = $key UNION ALL SELECT 1 FROM postponed WHERE key = $key'
    return this.#sql(query).get({ key: JSON.stringify(key) }) !== undefined
  }

  close(): void {
    if (this.#db.isOpen) this.#db.close()
  }

  remove(): void {
    this.close()
    rmSync(this.path, { force: true })
  }

  #enqueueText(key: string, changedAt: number): void {
    this.#queued += 1 - Number(this.#sql('DELETE FROM queue WHERE key = ?').run(key).changes)
    this.#sql('INSERT INTO queue (key, time) VALUES (?, ?)').run(key, changedAt)
  }

  #sql(text: string): StatementSync {
    if (!this.#statements.has(text)) this.#statements.set(text, this.#db.prepare(text))
    return this.#statements.get(text)!
  }
}

function openFile(path: string): DatabaseSync {
  let db: DatabaseSync | undefined
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
    // The folder may be an existing one that others can read. SQLite gives its other files the mode of this one.
    if (!existsSync(path)) writeFileSync(path, '', { flag: 'a', mode: 0o600 })
    db = new DatabaseSync(path)
    db.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL')
    if ((db.prepare('PRAGMA user_version').get()!.user_version as number) > FORMAT)
      throw new Error('a newer version of Tavola wrote it')
    db.exec(SCHEMA)
    return db
  } catch (cause) {
    db?.close()
    if ((cause as { errcode?: number }).errcode === SQLITE_BUSY)
      throw new FatalError(`Another command is copying between these tables, and uses ${path}. Stop it first.`)
    throw new FatalError(`The progress file ${path} cannot be opened: ${(cause as Error).message}.`, { cause })
  }
}
