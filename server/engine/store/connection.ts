/**
 * The request thread's connection to a partition file. Every statement passes through here, so that damage and slow
 * reads are noticed wherever they occur. After damage all statements fail, because SQLite may have rolled back rows.
 */
import type { DatabaseSync, SQLInputValue, SQLOutputValue, StatementSync } from 'node:sqlite'
import { processCacheBudget } from './cache-budget.ts'
import { damageError, isDamage } from './failure.ts'
import { SlowReads } from './loading/slow-reads.ts'

type Row = Record<string, SQLOutputValue>

export class Connection {
  readonly slowReads = new SlowReads()
  /** Is called once, when damage is found. It returns the error that statements throw from then on. */
  onDamage: (error: Error) => Error = error => error
  readonly #database: DatabaseSync
  readonly #statements = new Map<string, Statement>()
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
    return !this.#damage && this.#database.isTransaction
  }

  prepare(sql: string): Statement {
    try {
      return new Statement(this.#database.prepare(sql), this)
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
    // Statements read large integers as bigint, so a number is out of range only if its bytes are damaged.
    const error =
      (thrown as { code?: string }).code === 'ERR_OUT_OF_RANGE' ? damageError('a number is malformed') : thrown
    if (!this.#damage && isDamage(error)) {
      this.#damage = error as Error
      this.#damage = this.onDamage(error as Error)
    }
    return this.#damage ?? (error as Error)
  }

  setCacheBytes(bytes: number): void {
    try {
      this.#database.exec(`PRAGMA cache_size = -${Math.floor(bytes / 1024)}`)
    } catch (error) {
      // The caller is opening or closing another file, which must not fail because of this one.
      this.failed(error)
    }
  }

  close(): void {
    processCacheBudget.remove(this)
    this.#database.close()
  }
}

function returnArrays(statement: Statement): void {
  statement.setReturnArrays(true)
}

export class Statement {
  readonly #statement: StatementSync
  readonly #connection: Connection

  constructor(statement: StatementSync, connection: Connection) {
    this.#statement = statement
    this.#connection = connection
  }

  setReturnArrays(enabled: boolean): void {
    this.#statement.setReturnArrays(enabled)
  }

  setReadBigInts(enabled: boolean): void {
    this.#statement.setReadBigInts(enabled)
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
      return this.#statement.run(...parameters).changes as number
    } catch (error) {
      throw this.#connection.failed(error)
    }
  }

  *iterate(...parameters: SQLInputValue[]): Generator<Row> {
    this.#connection.check()
    try {
      yield* this.#statement.iterate(...parameters)
    } catch (error) {
      throw this.#connection.failed(error)
    }
  }

  #read(method: (...parameters: SQLInputValue[]) => unknown, parameters: SQLInputValue[]): unknown {
    this.#connection.check()
    const start = performance.now()
    try {
      const result = method.apply(this.#statement, parameters)
      this.#connection.slowReads.observe(performance.now() - start)
      return result
    } catch (error) {
      throw this.#connection.failed(error)
    }
  }
}
