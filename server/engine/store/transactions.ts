/** Stores a partition's prepared transactions, locks, decisions and client tokens. */

import { invariant } from '../../base/invariant.ts'
import type { StoreEncryption } from './encryption.ts'
import type { Key } from './engines/engine.ts'
import type { DecisionRow, LockRow, Participant, PreparedRow, TokenRow, TransactionRows } from './rows.ts'
import type { StoreParts } from './store-parts.ts'
import type { Rows } from './tables/definitions.ts'
import type { Tables } from './tables/tables.ts'

export type NumberedDecision = DecisionRow & { number: number }

const TOKEN_PAGE = 500

/** Returns the keys that a lookup of the decision and the token reads. */
export function transactionKeys(tables: Tables, { transaction, token }: TransactionRows): Key[] {
  const keys = transaction === undefined ? [] : [tables.get('decision').index.keyOf(transaction)]
  return token === undefined ? keys : [...keys, tables.get('token').index.keyOf(token)]
}

/** The asynchronous methods may reject with the errors of `Loader`. */
export class TransactionReader {
  readonly #tables: Tables
  readonly #encryption: StoreEncryption

  constructor({ tables, encryption }: StoreParts) {
    this.#tables = tables
    this.#encryption = encryption
  }

  prepared(): PreparedRow[] {
    return Array.from(this.#tables.get('prepared').rows(), ([transaction, ticket, home]) => {
      const locks = locksOf(this.#tables, transaction).map(row => lockOf(row, this.#encryption))
      return { transaction, ticket, home, locks }
    })
  }

  /** Call this within `Items.with`. */
  decision(transaction: string): DecisionRow | undefined {
    const decisions = this.#tables.get('decision')
    const row = decisions.count.rows > 0 ? decisions.index.get(transaction) : undefined
    return row && decisionOf(row)
  }

  /** Call this within `Items.with`. */
  token(token: string): TokenRow | undefined {
    const row = this.#tables.get('token').index.get(token)
    return row && { token, request: row[2], expires: row[3], units: JSON.parse(row[4]) as number[] }
  }

  /** Returns the oldest decisions whose number is above `after`. */
  async decisions(after: number, limit: number): Promise<NumberedDecision[]> {
    const decisions = this.#tables.get('decision')
    const { last } = decisions.count
    const rows = after >= last ? [] : await decisions.page({ after: [after], to: [last + 1] }, limit)
    return rows.map(row => ({ ...decisionOf(row), number: row[0] }))
  }

  /** Returns those of the oldest `limit` tokens that have expired by `time`. */
  async expiredTokens(time: number, limit: number): Promise<string[]> {
    const tokens = this.#tables.get('token')
    const { last } = tokens.count
    const rows = last === 0 ? [] : await tokens.page({ to: [last + 1] }, limit)
    return rows.filter(([, , , expires]) => expires <= time).map(([, token]) => token)
  }

  /** Whether any token is still valid at `time`. */
  async hasTokens(time: number): Promise<boolean> {
    const tokens = this.#tables.get('token')
    for (let below = tokens.count.last + 1; tokens.count.rows > 0; ) {
      const rows = await tokens.page({ to: [below], reverse: true }, TOKEN_PAGE)
      if (rows.some(([, , , expires]) => expires > time)) return true
      if (rows.length < TOKEN_PAGE) break
      below = rows.at(-1)![0]
    }
    return false
  }

  /** Whether there are neither decisions nor tokens. */
  isEmpty(): boolean {
    return this.#tables.get('decision').count.rows + this.#tables.get('token').count.rows === 0
  }
}

/** Writes transaction state. Only apply uses it. */
export class TransactionWriter {
  readonly #tables: Tables
  readonly #encryption: StoreEncryption

  constructor({ tables, encryption }: StoreParts) {
    this.#tables = tables
    this.#encryption = encryption
  }

  prepare({ transaction, ticket, home, locks }: PreparedRow): void {
    const prepared = this.#tables.get('prepared')
    invariant(!prepared.get(transaction), 'a transaction is prepared twice')
    prepared.put([transaction, ticket, home])
    for (const { key, changes, image } of locks) {
      const size = image?.size ?? null
      const stored = this.#encryption.encrypt(image?.json ?? null, ['lock', 'image', transaction, key, size])
      this.#tables.get('lock').put([transaction, key, changes ? 1 : 0, stored, size])
    }
  }

  release(transaction: string): void {
    this.#tables.get('prepared').delete([transaction])
    for (const row of locksOf(this.#tables, transaction)) this.#tables.get('lock').delete(row)
  }

  decide({ transaction, outcome, time, participants }: DecisionRow): void {
    const decisions = this.#tables.get('decision')
    invariant(!decisions.index.get(transaction), 'a transaction is decided twice')
    const named = participants.map(({ partition, ticket }) => [partition, ticket])
    decisions.put([decisions.count.last + 1, transaction, outcome, time, JSON.stringify(named)])
  }

  forgetDecision(transaction: string): void {
    const decisions = this.#tables.get('decision')
    const row = decisions.index.get(transaction)
    if (row) decisions.delete(row)
  }

  /** Stores a token, replacing an expired use of it. */
  saveToken({ token, request, expires, units }: TokenRow): void {
    const tokens = this.#tables.get('token')
    const [number, old] = [tokens.count.last + 1, tokens.index.get(token)]
    if (old) tokens.delete(old)
    tokens.put([number, token, request, expires, JSON.stringify(units)])
  }

  /** Deletes a token unless it was reused and is still valid at `time`. */
  forgetToken(token: string, time: number): void {
    const tokens = this.#tables.get('token')
    const row = tokens.index.get(token)
    if (row && row[3] <= time) tokens.delete(row)
  }
}

function locksOf(tables: Tables, transaction: string): Rows['lock'][] {
  const bounds = { from: [`${transaction}\0`], to: [`${transaction}\x01`] }
  return tables.get('lock').rows(bounds).toArray()
}

function lockOf([transaction, key, changes, image, size]: Rows['lock'], encryption: StoreEncryption): LockRow {
  const row: LockRow = { key: Buffer.from(key), changes: changes === 1, image: undefined }
  if (image !== null)
    row.image = { json: encryption.decryptText(image, ['lock', 'image', transaction, key, size]), size: size! }
  return row
}

function decisionOf([, transaction, outcome, time, participants]: Rows['decision']): DecisionRow {
  const named = JSON.parse(participants) as [string, string][]
  const list: Participant[] = named.map(([partition, ticket]) => ({ partition, ticket }))
  return { transaction, outcome: outcome as DecisionRow['outcome'], time, participants: list }
}
