/** Stores a partition's prepared transactions, locks, decisions and client tokens. */

import type { Connection } from './connection.ts'
import type { FileEncryption } from './encryption.ts'
import type { FileParts } from './file-parts.ts'
import type { Layout } from './layout/layout.ts'
import type { Loader } from './loading/loader.ts'
import {
  type DecisionRow,
  type LockRow,
  type Participant,
  type PreparedRow,
  type TokenRow,
  TRANSACTION_KEYS,
} from './rows.ts'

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

/** Selects the row with a key, or the rows on both sides if there is none. A damaged key would be one of those. */
function aroundSql(table: keyof typeof TRANSACTION_KEYS, intact: string): string {
  const [key, rows] = [TRANSACTION_KEYS[table], `SELECT * FROM ${table} WHERE ${intact}`]
  return `SELECT * FROM (${rows} AND ${key} >= ?1 ORDER BY ${key} LIMIT 1)
    UNION ALL SELECT * FROM (${rows} AND ${key} < ?1 ORDER BY ${key} DESC LIMIT 1)`
}

/** The asynchronous methods may reject with the errors of `Loader`. */
export class TransactionReader {
  readonly #database: Connection
  readonly #layout: Layout
  readonly #encryption: FileEncryption
  readonly #loader: Loader
  readonly #around: Record<keyof typeof TRANSACTION_KEYS, string>

  constructor({ connection, layout, encryption, loader }: FileParts) {
    this.#database = connection
    this.#layout = layout
    this.#encryption = encryption
    this.#loader = loader
    this.#around = {
      decision: aroundSql('decision', layout.intact('decision')),
      token: aroundSql('token', layout.intact('token')),
    }
  }

  prepared(): PreparedRow[] {
    const all = (table: 'prepared' | 'lock') => `SELECT * FROM ${table} WHERE ${this.#layout.intact(table)}`
    const rows = new Map<string, PreparedRow>()
    for (const row of this.#all<{ tx: string; ticket: string; home: string }>(all('prepared')))
      rows.set(row.tx, { transaction: row.tx, ticket: row.ticket, home: row.home, locks: [] })
    for (const row of this.#all<LockColumns>(all('lock'))) rows.get(row.tx)!.locks.push(lockOf(row, this.#encryption))
    return [...rows.values()]
  }

  /** Call this within `Items.with`. */
  decision(transaction: string): DecisionRow | undefined {
    const [row] = this.#all<DecisionColumns>(this.#around.decision, transaction)
    return row?.tx === transaction ? decisionOf(row) : undefined
  }

  /** Call this within `Items.with`. */
  token(token: string): TokenRow | undefined {
    const [row] = this.#all<TokenColumns>(this.#around.token, token)
    if (row?.token !== token) return undefined
    return { token, request: row.request, expires: row.expires, units: JSON.parse(row.units) as number[] }
  }

  /** Returns the oldest decisions whose number is above `after`. */
  async decisions(after: number, limit: number): Promise<NumberedDecision[]> {
    const sql = (intact: string) => `SELECT * FROM decision WHERE number > ? AND ${intact} ORDER BY number LIMIT ?`
    const rows = await this.#load<DecisionColumns>('decision', sql, after, limit)
    return rows.map(row => ({ ...decisionOf(row), number: row.number }))
  }

  /** Returns those of the oldest `limit` tokens that have expired by `time`. */
  async expiredTokens(time: number, limit: number): Promise<string[]> {
    const sql = (intact: string) => `SELECT * FROM token WHERE ${intact} ORDER BY number LIMIT ?`
    const rows = await this.#load<TokenColumns>('token', sql, limit)
    return rows.filter(({ expires }) => expires <= time).map(({ token }) => token)
  }

  /** Whether any token is still valid at `time`. */
  async hasTokens(time: number): Promise<boolean> {
    const sql = (intact: string) => `SELECT 1 FROM token WHERE ${intact} AND expires > ? ORDER BY number DESC LIMIT 1`
    return (await this.#load('token', sql, time)).length > 0
  }

  /** Whether there are neither decisions nor tokens. */
  isEmpty(): boolean {
    return this.#all('SELECT 1 WHERE EXISTS (SELECT 1 FROM decision) OR EXISTS (SELECT 1 FROM token)').length === 0
  }

  async #load<T>(
    table: keyof typeof TRANSACTION_KEYS,
    sql: (intact: string) => string,
    ...parameters: number[]
  ): Promise<T[]> {
    await this.#loader.background({ queries: [[sql('1'), ...parameters]] })
    return this.#all(sql(this.#layout.intact(table)), ...parameters)
  }

  #all<T>(sql: string, ...parameters: (string | number)[]): T[] {
    return this.#database.cached(sql).all(...parameters) as T[]
  }
}

/** Writes transaction state. Only apply uses it. */
export class TransactionWriter {
  readonly #database: Connection
  readonly #encryption: FileEncryption

  constructor({ connection, encryption }: FileParts) {
    this.#database = connection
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
    this.#database.cached(sql).run(...parameters)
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
