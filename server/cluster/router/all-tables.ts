/**
 * The tables of all accounts in one region, by qualified name (data/model/account.ts). Background tasks, routing and metrics
 * use this catalog. API handlers get only `of(account)`, in which no name leads to another account. One watch feeds the
 * catalogs of all accounts.
 */

import { accountOf, parseQualifiedName, qualifiedName } from '../../data/model/account.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { DataKey } from '../../ports/encryption/data-key.ts'
import { TABLES } from '../../ports/metadata/keys.ts'
import type { MetadataChange } from '../../ports/metadata/metadata.ts'
import type { TableChange, TableStatistics, Tables } from '../state/database.ts'
import { inRegion, realmOf } from '../state/records.ts'
import type { Placement } from '../state/tables/placement.ts'
import { type CatalogDeps, TableCatalog } from './table-catalog.ts'

export class AllTables implements Tables {
  readonly #deps: CatalogDeps
  readonly #region: string
  readonly #placement: Placement
  readonly #catalogs = new Map<string, TableCatalog>()
  #unwatch = () => {}

  constructor(deps: CatalogDeps, region: string, placement: Placement) {
    this.#deps = deps
    this.#region = region
    this.#placement = placement
  }

  async start(): Promise<void> {
    this.#unwatch = await this.#deps.metadata.watch(TABLES, changes => this.#apply(changes))
  }

  stop(): void {
    this.#unwatch()
  }

  /** Returns one account's catalog. It stays in memory, so `account` must not be a client's unchecked text. */
  of(account: string): TableCatalog {
    let catalog = this.#catalogs.get(account)
    if (!catalog) this.#catalogs.set(account, (catalog = this.#newCatalog(account)))
    return catalog
  }

  /** Looks up a table whose account and name may come from a client. */
  findIn(account: string, name: string): TableRecord | undefined {
    return this.#catalogs.get(account)?.find(name)
  }

  /** Refreshes a table whose account and name may come from a client. An account without it gets no catalog. */
  async refreshIn(account: string, name: string): Promise<boolean> {
    const catalog = this.#catalogs.get(account)
    if (catalog) return catalog.refresh(name)
    if (await this.#newCatalog(account).refresh(name)) await this.of(account).refresh(name)
    return this.findIn(account, name) !== undefined
  }

  /** Returns the cached records in no particular order. */
  records(): TableRecord[] {
    return ([] as TableRecord[]).concat(...Array.from(this.#catalogs.values(), catalog => catalog.records()))
  }

  list(): string[] {
    return this.records().map(qualifiedName).sort()
  }

  find(qualified: string): TableRecord | undefined {
    const { account, name } = parseQualifiedName(qualified)
    return this.findIn(account, name)
  }

  latest(qualified: string): Promise<TableRecord | undefined> {
    const { account, name } = parseQualifiedName(qualified)
    return this.of(account).latest(name)
  }

  refresh(qualified: string): Promise<boolean> {
    const { account, name } = parseQualifiedName(qualified)
    return this.refreshIn(account, name)
  }

  create(record: TableRecord, keySecret?: DataKey): Promise<TableRecord> {
    return this.of(accountOf(record)).create(record, keySecret)
  }

  change(qualified: string, change: TableChange): Promise<TableRecord> {
    const { account, name } = parseQualifiedName(qualified)
    return this.of(account).change(name, change)
  }

  delete(qualified: string, check: (current: TableRecord) => void): Promise<TableRecord> {
    const { account, name } = parseQualifiedName(qualified)
    return this.of(account).delete(name, check)
  }

  statistics(table: TableRecord): Promise<TableStatistics> {
    return this.of(accountOf(table)).statistics(table)
  }

  #newCatalog(account: string): TableCatalog {
    return new TableCatalog(this.#deps, { account, region: this.#region }, this.#placement)
  }

  #apply(changes: MetadataChange[]): void {
    const byAccount = Map.groupBy(inRegion(changes, this.#region), ({ key }) => realmOf(key).account)
    for (const [account, own] of byAccount) this.of(account).apply(own)
  }
}
