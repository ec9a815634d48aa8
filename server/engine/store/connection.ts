/**
 * The request thread's connection to a partition file. Every statement passes through here, so that damage and slow
 * reads are noticed wherever they occur. After damage all statements fail, because SQLite may have rolled back rows.
 * While the connection is suspended (suspension.ts), the next statement opens the file again.
 */
import type { DatabaseSync, SQLInputValue, SQLOutputValue, StatementSync } from 'node:sqlite'
import { processCacheBudget } from './cache-budget.ts'
import { damageError, isDamage, SyncFailed } from './failure.ts'
import { SlowReads } from './loading/slow-reads.ts'

type Row = Record<string, SQLOutputValue>

/** Opens a suspended file. Unless `isForWriting`, the result may be read-only. */
export type Reopen = (isForWriting: boolean) => { database: DatabaseSync; isReadOnly: boolean }

export class Connection {
  readonly slowReads = new SlowReads()
  /** Is called once, when damage is found or a sync has failed. It returns the error that statements throw from then on. */
  onDamage: (error: Error) => Error = error => error
  /** Every statement sets this, and whoever looks for idle files resets it. */
  wasUsed = true
  /** This grows whenever rows may have changed. */
  version = 0
  /** This is undefined while the connection is suspended. */
  #database: DatabaseSync | undefined
  #reopen: Reopen | undefined
  #isReadOnly = false
  readonly #statements = new Map<string, Statement>()
  readonly #remembered: (() => unknown)[] = []
  #damage: Error | undefined

  constructor(database: DatabaseSync) {
    this.#database = database
    if (database.location() !== null) processCacheBudget.add(this)
  }

  get isDamaged(): boolean {
    return this.#damage !== undefined
  }

  /** Whether a transaction is open and can still be ended. */
  get isTransaction(): boolean {
    return !this.#damage && this.#database?.isTransaction === true
  }

  get isSuspended(): boolean {
    return this.#database === undefined
  }

  /** Returns the open database, and reopens it if necessary. Errors: those of `Reopen`, which `failed` must see. */
  database(isForWriting = false): DatabaseSync {
    this.wasUsed = true
    if (isForWriting && this.#isReadOnly) this.#release()
    if (this.#database) return this.#database
    if (!this.#reopen) throw new Error('the partition file is closed')
    const { database, isReadOnly } = this.#reopen(isForWriting)
    this.#database = database
    this.#isReadOnly = isReadOnly
    processCacheBudget.add(this)
    return database
  }

  /** Closes the file until its next use. No transaction may be open. Errors: those of the remembered reads. */
  suspend(reopen: Reopen): void {
    for (const read of this.#remembered) read()
    this.#reopen = reopen
    this.#release()
  }

  /** Runs statements that do not count as a use of the file. */
  unnoticed<T>(work: () => T): T {
    const { wasUsed } = this
    const result = work()
    this.wasUsed = wasUsed
    return result
  }

  /** Keeps the result of `read` until rows change, so that periodic tasks neither keep the file open nor reopen it. */
  remember<T>(read: () => T): Remembered<T> {
    let [version, value] = [-1, undefined as T]
    const isKnown = () => version === this.version
    const renew = () => {
      value = this.unnoticed(read)
      version = this.version
    }
    const get = () => {
      this.check()
      if (!isKnown()) renew()
      return value
    }
    this.#remembered.push(get)
    return { get, isKnown, renew }
  }

  prepare(sql: string): Statement {
    try {
      return new Statement(sql, this)
    } catch (error) {
      throw this.failed(error)
    }
  }

  /** Returns a statement that is prepared only once. `setUp` is called then. */
  cached(sql: string, setUp?: (statement: Statement) => void): Statement {
    let statement = this.#statements.get(sql)
    if (!statement) {
      statement = this.prepare(sql)
      setUp?.(statement)
      this.#statements.set(sql, statement)
    }
    return statement
  }

  /** Works like `cached` for a statement whose rows are arrays. */
  arrays(sql: string): Statement {
    return this.cached(sql, returnArrays)
  }

  exec(sql: string): void {
    this.prepare(sql).run()
  }

  /** Throws if the file is damaged. */
  check(): void {
    if (this.#damage) throw this.#damage
  }

  /** Notes an error of this file and returns the error to throw. */
  failed(thrown: unknown): Error {
    // SQLite may have rolled back.
    if (this.#database) this.version += 1
    // Statements read large integers as bigint, so a number is out of range only if its bytes are damaged.
    const error =
      (thrown as { code?: string }).code === 'ERR_OUT_OF_RANGE' ? damageError('a number is malformed') : thrown
    if (!this.#damage && (isDamage(error) || error instanceof SyncFailed)) {
      this.#damage = error as Error
      this.#damage = this.onDamage(error as Error)
    }
    return this.#damage ?? (error as Error)
  }

  setCacheBytes(bytes: number): void {
    try {
      this.#database?.exec(`PRAGMA cache_size = -${Math.floor(bytes / 1024)}`)
    } catch (error) {
      // The caller is opening or closing another file, which must not fail because of this one.
      this.failed(error)
    }
  }

  close(): void {
    this.#reopen = undefined
    processCacheBudget.remove(this)
    this.#database?.close()
  }

  #release(): void {
    const database = this.#database!
    this.#database = undefined
    this.#isReadOnly = false
    this.#statements.clear()
    processCacheBudget.remove(this)
    database.close()
  }
}

export type Remembered<T> = {
  /** Callers share the result, and must not change it. */
  get(): T
  /** Whether `get` needs no statement. */
  isKnown(): boolean
  renew(): void
}

function returnArrays(statement: Statement): void {
  statement.setReturnArrays(true)
}

/** A statement is prepared again when it is first used after a suspension. */
export class Statement {
  readonly #sql: string
  readonly #connection: Connection
  readonly #mayWrite: boolean
  #database: DatabaseSync
  #statement: StatementSync
  #returnsArrays = false
  #readsBigInts = false

  constructor(sql: string, connection: Connection) {
    this.#sql = sql
    this.#connection = connection
    this.#mayWrite = sql !== 'BEGIN' && sql !== 'COMMIT'
    this.#database = connection.database()
    this.#statement = this.#database.prepare(sql)
  }

  setReturnArrays(enabled: boolean): void {
    this.#returnsArrays = enabled
    this.#prepared().setReturnArrays(enabled)
  }

  setReadBigInts(enabled: boolean): void {
    this.#readsBigInts = enabled
    this.#prepared().setReadBigInts(enabled)
  }

  get(...parameters: SQLInputValue[]): Row | undefined {
    return this.#read(this.#statement.get, parameters) as Row | undefined
  }

  all(...parameters: SQLInputValue[]): Row[] {
    return this.#read(this.#statement.all, parameters) as Row[]
  }

  /** Returns the number of changed rows. Writes are timed per batch by the applier, which is cheaper. */
  run(...parameters: SQLInputValue[]): number {
    this.#connection.check()
    try {
      const statement = this.#prepared(this.#mayWrite)
      if (this.#mayWrite) this.#connection.version += 1
      return statement.run(...parameters).changes as number
    } catch (error) {
      throw this.#connection.failed(error)
    }
  }

  *iterate(...parameters: SQLInputValue[]): Generator<Row> {
    this.#connection.check()
    try {
      yield* this.#prepared().iterate(...parameters)
    } catch (error) {
      throw this.#connection.failed(error)
    }
  }

  #read(method: (...parameters: SQLInputValue[]) => unknown, parameters: SQLInputValue[]): unknown {
    this.#connection.check()
    try {
      const statement = this.#prepared()
      const start = performance.now()
      const result = method.apply(statement, parameters)
      this.#connection.slowReads.observe(performance.now() - start)
      return result
    } catch (error) {
      throw this.#connection.failed(error)
    }
  }

  #prepared(isForWriting = false): StatementSync {
    const database = this.#connection.database(isForWriting)
    if (database === this.#database) return this.#statement
    this.#statement = database.prepare(this.#sql)
    this.#database = database
    this.#statement.setReturnArrays(this.#returnsArrays)
    this.#statement.setReadBigInts(this.#readsBigInts)
    return this.#statement
  }
}
