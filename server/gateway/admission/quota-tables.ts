/**
 * Checks an account's quotas of tables and provisioned units when its tables are created or changed. A request first
 * records a claim in the metadata, so that simultaneous requests on different servers count each other.
 */

import type { Clock } from '../../base/clock.ts'
import type { Random } from '../../base/random.ts'
import type { TableChange, TableStatistics, Tables, UnitQuotas } from '../../cluster/state/database.ts'
import { DEFAULT_ACCOUNT_UNITS } from '../../data/capacity/limits.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { DataKey } from '../../ports/encryption/data-key.ts'
import { QUOTA_CLAIMS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { type AccountQuotas, quotaExceeded } from './quotas.ts'

/** The claim of a server that died is ignored after this long. */
const CLAIM_MS = 30_000

const KINDS = ['tables', 'read', 'write'] as const
type Kind = (typeof KINDS)[number]
type Usage = Record<Kind, number>
type Claim = Usage & { id: string; table: string; until: number }

const NO_USAGE: Usage = { tables: 0, read: 0, write: 0 }

export type QuotaTablesDeps = {
  metadata: Metadata
  clock: Clock
  random: Random
  quotas: AccountQuotas
  /** DynamoDB's default quota of provisioned units applies only where capacity is enforced. */
  enforceCapacity?: boolean
}

export class QuotaTables implements Tables {
  readonly #deps: QuotaTablesDeps
  readonly #account: string
  readonly #tables: Tables
  #lastUpdate: Promise<unknown> = Promise.resolve()

  constructor(deps: QuotaTablesDeps, account: string, tables: Tables) {
    this.#deps = deps
    this.#account = account
    this.#tables = tables
  }

  find(name: string): TableRecord | undefined {
    return this.#tables.find(name)
  }

  latest(name: string): Promise<TableRecord | undefined> {
    return this.#tables.latest(name)
  }

  refresh(name: string): Promise<boolean> {
    return this.#tables.refresh(name)
  }

  list(): string[] {
    return this.#tables.list()
  }

  delete(name: string, check: (current: TableRecord) => void): Promise<TableRecord> {
    return this.#tables.delete(name, check)
  }

  statistics(table: TableRecord): Promise<TableStatistics> {
    return this.#tables.statistics(table)
  }

  unitQuotas(): UnitQuotas {
    const { readUnits, writeUnits, tableUnits } = this.#deps.quotas.of(this.#account)
    const fallback = this.#deps.enforceCapacity ? DEFAULT_ACCOUNT_UNITS : undefined
    return { read: readUnits ?? fallback, write: writeUnits ?? fallback, table: tableUnits }
  }

  async create(record: TableRecord, keySecret?: DataKey): Promise<TableRecord> {
    const create = () => this.#tables.create(record, keySecret)
    // A name that is taken gets ResourceInUseException, on which programs that create missing tables rely.
    if (usageOf(this.find(record.name)).tables > 0) return create()
    await this.#deps.quotas.checkBytes(this.#account)
    return this.#withClaim(undefined, record, create)
  }

  async change(name: string, change: TableChange): Promise<TableRecord> {
    const apply = () => this.#tables.change(name, change)
    const { read, write } = this.unitQuotas()
    const current = read === undefined && write === undefined ? undefined : await this.latest(name)
    return current ? this.#withClaim(current, change(current, this.#deps.clock.now()), apply) : apply()
  }

  /** The claim is left to expire, by which time the table exists. */
  async reserve(record: TableRecord): Promise<void> {
    await this.#deps.quotas.checkBytes(this.#account)
    await this.#claim(undefined, record)
  }

  async #withClaim<T>(current: TableRecord | undefined, next: TableRecord, work: () => Promise<T>): Promise<T> {
    const id = await this.#claim(current, next)
    try {
      return await work()
    } finally {
      // A claim that cannot be removed expires.
      if (id) await this.#updateClaims(claims => claims.filter(claim => claim.id !== id)).catch(() => {})
    }
  }

  /**
   * Returns the claim's id, unless none is needed. Only what grows is checked, so an account that is above a quota can
   * still reduce its usage. Errors: LimitExceededException.
   */
  async #claim(current: TableRecord | undefined, next: TableRecord): Promise<string | undefined> {
    const { clock, random, quotas } = this.#deps
    const limits = { ...this.unitQuotas(), tables: quotas.of(this.#account).tables }
    const before = usageOf(current)
    const after = usageOf(next)
    const growing = KINDS.filter(kind => limits[kind] !== undefined && after[kind] > before[kind])
    if (growing.length === 0) return undefined
    const id = random.uuid()
    await this.#updateClaims(others => {
      const claims = [...others, { ...after, id, table: next.name, until: clock.now() + CLAIM_MS }]
      for (const kind of growing) check(kind, this.#total(kind, claims), limits[kind]!)
      return claims
    })
    return id
  }

  #total(kind: Kind, claims: Claim[]): number {
    const byTable = new Map(this.list().map(name => [name, usageOf(this.find(name))[kind]]))
    for (const claim of claims) byTable.set(claim.table, Math.max(claim[kind], byTable.get(claim.table) ?? 0))
    return [...byTable.values()].reduce((sum, each) => sum + each, 0)
  }

  /** Updates run one at a time, so that the requests of one process do not conflict with each other. */
  #updateClaims(update: (claims: Claim[]) => Claim[]): Promise<void> {
    const updated = this.#lastUpdate.then(() => this.#commitClaims(update))
    // The caller receives the error.
    this.#lastUpdate = updated.catch(() => {})
    return updated
  }

  async #commitClaims(update: (claims: Claim[]) => Claim[]): Promise<void> {
    const { metadata, clock } = this.#deps
    const key = QUOTA_CLAIMS + this.#account
    while (true) {
      const entry = await metadata.get(key)
      const stored = JSON.parse(entry?.value ?? '[]') as Claim[]
      const value = JSON.stringify(update(stored.filter(({ until }) => until > clock.now())))
      if (await metadata.commit({ guards: [{ key, version: entry?.version ?? 0 }], puts: [{ key, value }] })) return
    }
  }
}

function usageOf(table: TableRecord | undefined): Usage {
  if (table === undefined || table.status === 'DELETING') return NO_USAGE
  const usage = { ...NO_USAGE, tables: 1 }
  for (const { status, throughput } of [table, ...table.globalIndexes]) {
    if (status === 'DELETING') continue
    usage.read += throughput.read
    usage.write += throughput.write
  }
  return usage
}

function check(kind: Kind, total: number, quota: number): void {
  if (total <= quota) return
  if (kind === 'tables') throw quotaExceeded(`There is a limit of ${quota} tables per subscriber. Delete a table`)
  throw quotaExceeded(
    `The account would have ${total} provisioned ${kind} capacity units, and its quota is ${quota}. Request fewer units`,
  )
}
