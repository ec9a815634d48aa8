/** Stores a partition's prepared transactions, locks, decisions and client tokens. */

import type { Connection, Statement, WriteConnection, WriteStatement } from './connection.ts'
import type { FileEncryption, WriteEncryption } from './encryption.ts'
import type { DecisionRow, LockRow, Participant, PreparedRow, TokenRow } from './rows.ts'
import type { Query } from './thread-methods.ts'

/** These tables were added in format 2. Decisions and tokens are numbered, so that the oldest are deleted first. */
export const TRANSACTION_TABLES = `
  CREATE TABLE prepared (tx TEXT PRIMARY KEY, ticket TEXT NOT NULL, home TEXT NOT NULL) WITHOUT ROWID;
  CREATE TABLE lock (tx TEXT NOT NULL, key BLOB NOT NULL, changes INTEGER NOT NULL, image TEXT, size INTEGER,
    PRIMARY KEY (tx, key)) WITHOUT ROWID;
  CREATE TABLE decision (number INTEGER PRIMARY KEY, tx TEXT NOT NULL UNIQUE, outcome TEXT NOT NULL,
    time INTEGER NOT NULL, participants TEXT NOT NULL);
  CREATE TABLE token (number INTEGER PRIMARY KEY, token TEXT NOT NULL UNIQUE, request TEXT NOT NULL,
    expires INTEGER NOT NULL, units TEXT NOT NULL);`

type DecisionColumns = {
  number: number
  tx: string
  outcome: DecisionRow['outcome']
  time: number
  participants: string
}
type TokenColumns = { number: number; token: string; request: string; expires: number; units: string }
type LockColumns = {
  tx: string
  key: Uint8Array
  changes: number
  image: string | Uint8Array | null
  size: number | null
}

export type NumberedDecision = DecisionRow & { number: number }

const DECISION = 'SELECT * FROM decision WHERE tx = ?'
const TOKEN = 'SELECT * FROM token WHERE token = ?'
const DECISIONS = 'SELECT * FROM decision WHERE number > ? ORDER BY number LIMIT ?'
const EXPIRED_TOKENS = 'SELECT token FROM (SELECT token, expires FROM token ORDER BY number LIMIT ?) WHERE expires <= ?'
const HAS_TOKENS = 'SELECT 1 WHERE EXISTS (SELECT 1 FROM token WHERE expires > ?)'
export const HAS_DECISIONS = 'SELECT 1 WHERE EXISTS (SELECT 1 FROM decision) OR EXISTS (SELECT 1 FROM token)'

/** The pages that the reader's methods of the same names read. */
export const transactionQueries = {
  decision: (transaction: string): Query => [DECISION, transaction],
  decisions: (after: number, limit: number): Query => [DECISIONS, after, limit],
  token: (token: string): Query => [TOKEN, token],
  expiredTokens: (time: number, limit: number): Query => [EXPIRED_TOKENS, limit, time],
  hasTokens: (time: number): Query => [HAS_TOKENS, time],
}

export class TransactionReader {
  readonly #database: Connection
  readonly #encryption: FileEncryption
  readonly #statements = new Map<string, Statement>()

  constructor(database: Connection, encryption: FileEncryption) {
    this.#database = database
    this.#encryption = encryption
  }

  prepared(): PreparedRow[] {
    const rows = new Map<string, PreparedRow>()
    for (const row of this.#all<{ tx: string; ticket: string; home: string }>('SELECT tx, ticket, home FROM prepared'))
      rows.set(row.tx, { transaction: row.tx, ticket: row.ticket, home: row.home, locks: [] })
    for (const row of this.#all<LockColumns>('SELECT tx, key, changes, image, size FROM lock'))
      rows.get(row.tx)!.locks.push(lockOf(row, this.#encryption))
    return [...rows.values()]
  }

  decision(transaction: string): DecisionRow | undefined {
    const [row] = this.#all<DecisionColumns>(DECISION, transaction)
    return row && decisionOf(row)
  }

  /** Returns the oldest decisions whose number is above `after`. */
  decisions(after: number, limit: number): NumberedDecision[] {
    return this.#all<DecisionColumns>(DECISIONS, after, limit).map(row => ({ ...decisionOf(row), number: row.number }))
  }

  token(token: string): TokenRow | undefined {
    const [row] = this.#all<TokenColumns>(TOKEN, token)
    return row && { token, request: row.request, expires: row.expires, units: JSON.parse(row.units) as number[] }
  }

  /** Returns those of the oldest `limit` tokens that have expired by `time`. */
  expiredTokens(time: number, limit: number): string[] {
    return this.#all<{ token: string }>(EXPIRED_TOKENS, limit, time).map(row => row.token)
  }

  /** Whether any token is still valid at `time`. */
  hasTokens(time: number): boolean {
    return this.#all(HAS_TOKENS, time).length > 0
  }

  /** Whether there are neither decisions nor tokens. */
  isEmpty(): boolean {
    return this.#all(HAS_DECISIONS).length === 0
  }

  #all<T>(sql: string, ...parameters: (string | number)[]): T[] {
    let statement = this.#statements.get(sql)
    if (!statement) this.#statements.set(sql, (statement = this.#database.prepare(sql)))
    return statement.all(...parameters) as T[]
  }
}

/** Writes transaction state. Only apply uses it. */
export class TransactionWriter {
  readonly #database: WriteConnection
  readonly #encryption: WriteEncryption
  readonly #statements = new Map<string, WriteStatement>()

  constructor(database: WriteConnection, encryption: WriteEncryption) {
    this.#database = database
    this.#encryption = encryption
  }

  prepare({ transaction, ticket, home, locks }: PreparedRow): void {
    this.#run('INSERT INTO prepared VALUES (?, ?, ?)', transaction, ticket, home)
    for (const { key, changes, image } of locks) {
      const size = image?.size ?? null
      const stored = this.#encryption.encrypt(image?.json ?? null, ['lock', 'image', transaction, key, size])
      const columns = [transaction, key, changes ? 1 : 0, stored, size]
      this.#run('INSERT INTO lock VALUES (?, ?, ?, ?, ?)', ...columns)
    }
  }

  release(transaction: string): void {
    this.#run('DELETE FROM prepared WHERE tx = ?', transaction)
    this.#run('DELETE FROM lock WHERE tx = ?', transaction)
  }

  decide({ transaction, outcome, time, participants }: DecisionRow): void {
    const sql = 'INSERT INTO decision (tx, outcome, time, participants) VALUES (?, ?, ?, ?)'
    const named = participants.map(({ partition, ticket }) => [partition, ticket])
    this.#run(sql, transaction, outcome, time, JSON.stringify(named))
  }

  forgetDecision(transaction: string): void {
    this.#run('DELETE FROM decision WHERE tx = ?', transaction)
  }

  /** Stores a token, replacing an expired use of it. */
  saveToken({ token, request, expires, units }: TokenRow): void {
    const sql = 'INSERT OR REPLACE INTO token (token, request, expires, units) VALUES (?, ?, ?, ?)'
    this.#run(sql, token, request, expires, JSON.stringify(units))
  }

  /** Deletes a token unless it was reused and is still valid at `time`. */
  forgetToken(token: string, time: number): void {
    this.#run('DELETE FROM token WHERE token = ? AND expires <= ?', token, time)
  }

  #run(sql: string, ...parameters: (string | number | Uint8Array | null)[]): void {
    let statement = this.#statements.get(sql)
    if (!statement) this.#statements.set(sql, (statement = this.#database.prepare(sql)))
    statement.run(...parameters)
  }
}

function lockOf({ tx, key, changes, image, size }: LockColumns, encryption: FileEncryption): LockRow {
  const row: LockRow = { key: Buffer.from(key), changes: changes === 1, image: undefined }
  if (image !== null) row.image = { json: encryption.decryptText(image, ['lock', 'image', tx, key, size]), size: size! }
  return row
}

function decisionOf({ tx, outcome, time, participants }: DecisionColumns): DecisionRow {
  const named = JSON.parse(participants) as [string, string][]
  const list: Participant[] = named.map(([partition, ticket]) => ({ partition, ticket }))
  return { transaction: tx, outcome, time, participants: list }
}
