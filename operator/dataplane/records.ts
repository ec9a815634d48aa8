/** The operator's cached view of the metadata. Tables are identified by their qualified names. */

import { jobsPrefix } from '../../server/cluster/jobs/account-jobs.ts'
import { holdersOf, parsePartition, type Realm, realmOf } from '../../server/cluster/state/records.ts'
import { DEFAULT_ACCOUNT, parseQualifiedName, qualifiedName } from '../../server/data/model/account.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import { accountOfNamespace, type NamespaceRecord } from '../../server/gateway/access/accounts.ts'
import {
  BACKUPS,
  DRAINS,
  NAMESPACES,
  PARTITIONS,
  PLACEMENTS,
  TABLE_CLAIMS,
  TABLE_OWNERS,
  TABLES,
} from '../../server/ports/metadata/keys.ts'
import type { Metadata, MetadataEntry } from '../../server/ports/metadata/metadata.ts'
import type { BackupRecord, OwnerRecord } from '../../server/services/backup/records.ts'
import type { KubeObject } from '../kube/objects.ts'
import type { Table } from '../resources/table.ts'
import type { Placement } from '../specs/pool.ts'

/**
 * A claim names the resource that owns a table, or marks the table as retained. `resource` identifies the table's pool
 * once that is chosen, and `former` previous pools whose pods may still exist.
 */
export type Claim = { resource?: Table; former?: Table[] } & (
  | { namespace: string; name: string; uid: string }
  | { retained: true; tableId: string }
)

/** This marks the operator's drains, so that it never cancels those of an administrator. */
const DRAINED_BY = 'operator'

export class Records {
  readonly #metadata: Metadata
  readonly #region: string
  readonly #entries = new Map<string, MetadataEntry>()
  /** Claims and tables are read often, so they are kept parsed. */
  readonly #claims = new Map<string, Claim>()
  readonly #tables = new Map<string, TableRecord>()
  readonly #accounts = new Map<string, string>()
  readonly #namespaces = new Map<string, string>()
  #unwatch: (() => void)[] = []

  constructor(metadata: Metadata, { region }: Pick<Realm, 'region'>) {
    this.#metadata = metadata
    this.#region = region
  }

  /** `changed` receives the name of each table whose record changes. */
  async start(changed: (table: string) => void): Promise<void> {
    for (const prefix of [NAMESPACES, TABLE_CLAIMS, TABLE_OWNERS, PLACEMENTS, DRAINS, TABLES]) {
      const unwatch = await this.#metadata.watch(prefix, changes => {
        for (const { key, entry } of changes) {
          if (prefix !== TABLES) this.#take(key, entry)
          else if (realmOf(key).region === this.#region) changed(this.#takeTable(key, entry))
        }
      })
      this.#unwatch.push(unwatch)
    }
  }

  stop(): void {
    for (const unwatch of this.#unwatch.splice(0)) unwatch()
  }

  /** Returns the accounts that are assigned so far, by namespace. */
  get accounts(): ReadonlyMap<string, string> {
    return this.#accounts
  }

  /** Gives the namespace the account `pinned` or a new one, unless it has one already. Errors: MetadataUnavailable. */
  async assignAccount(namespace: string, pinned: string | undefined): Promise<void> {
    await accountOfNamespace(this.#metadata, namespace, pinned)
    this.#take(NAMESPACES + namespace, await this.#metadata.get(NAMESPACES + namespace))
  }

  namespace(name: string): NamespaceRecord | undefined {
    return this.#read(NAMESPACES + name)
  }

  setNamespace(name: string, record: NamespaceRecord): Promise<boolean> {
    return this.#write(NAMESPACES + name, record)
  }

  /** Access is granted in this account, so there is no default. Errors: Error, if none is assigned yet. */
  accountOf({ metadata: { namespace = '' } }: KubeObject): string {
    const account = this.#accounts.get(namespace)
    if (account === undefined) throw new Error(`the namespace ${namespace} has no account yet`)
    return account
  }

  /** Returns the namespace that has this account to itself. */
  namespaceOf(account: string): string | undefined {
    return this.#namespaces.get(account)
  }

  /**
   * Returns the qualified name of the table that a resource means by `name`. Whatever a namespace created before it had
   * an account is in the default account.
   */
  qualify({ metadata }: KubeObject, name: string): string {
    return qualifiedName({ name, account: this.#accounts.get(metadata.namespace!) ?? DEFAULT_ACCOUNT })
  }

  table(name: string): TableRecord | undefined {
    return this.#tables.get(name)
  }

  /** Returns the names of all existing or claimed tables. */
  names(): string[] {
    return [...new Set([...this.#tables.keys(), ...this.#claims.keys()])]
  }

  tableArn(table: string): string {
    const { account, name } = parseQualifiedName(table)
    return `arn:aws:dynamodb:${this.#region}:${account}:table/${name}`
  }

  claim(table: string): Claim | undefined {
    return this.#claims.get(table)
  }

  /** Whether the table was kept when its resource was deleted. */
  isRetained(table: string): boolean {
    const claim = this.claim(table)
    return claim !== undefined && 'retained' in claim
  }

  /** Returns the sorted names of the retained tables in a pool. */
  retainedIn(pool: string): string[] {
    return [...this.#claims.keys()].filter(name => this.isRetained(name) && this.placement(name)?.pool === pool).sort()
  }

  owner(tableId: string): OwnerRecord | undefined {
    return this.#read(TABLE_OWNERS + tableId)
  }

  setOwner(tableId: string, owner: OwnerRecord): Promise<boolean> {
    return this.#write(TABLE_OWNERS + tableId, owner)
  }

  /** Deletes the owner records of deleted tables that have no backups. Errors: MetadataUnavailable. */
  async pruneOwners(): Promise<void> {
    for (const key of [...this.#entries.keys()].filter(key => key.startsWith(TABLE_OWNERS))) {
      const id = key.slice(TABLE_OWNERS.length)
      const table = this.#read<OwnerRecord>(key)!.table
      if (this.table(table)?.id === id) continue
      if ((await this.backupsOf(table)).every(backup => backup.table.id !== id)) await this.#write(key, undefined)
    }
  }

  /** Returns the backups of all tables that have had this name, oldest first. Errors: MetadataUnavailable. */
  async backupsOf(table: string): Promise<BackupRecord[]> {
    const { account, name } = parseQualifiedName(table)
    const entries = await this.#metadata.list(jobsPrefix(BACKUPS, { account, region: this.#region }, name))
    return entries.map(({ value }) => JSON.parse(value) as BackupRecord).sort((a, b) => a.createdAt - b.createdAt)
  }

  placement(table: string): Placement | undefined {
    return this.#read(PLACEMENTS + table)
  }

  placements(): Placement[] {
    const keys = [...this.#entries.keys()].filter(key => key.startsWith(PLACEMENTS))
    return keys.map(key => this.#read(key)!)
  }

  /**
   * Returns the nodes that hold or are copying a partition, of one table or of any. This bypasses all caches, because
   * volumes are deleted on the strength of it. Errors: MetadataUnavailable.
   */
  async holders(tableId?: string): Promise<string[]> {
    const partitions = (await this.#metadata.list(PARTITIONS)).map(({ value }) => parsePartition(value))
    return partitions.filter(partition => tableId === undefined || partition.tableId === tableId).flatMap(holdersOf)
  }

  isDrained(node: string): boolean {
    return this.#entries.has(DRAINS + node)
  }

  /** Whether the operator requested the drain. */
  isDrainedHere(node: string): boolean {
    return this.#read<{ by?: string }>(DRAINS + node)?.by === DRAINED_BY
  }

  /** Undefined deletes the claim. All writes return false on a conflict. Errors: MetadataUnavailable. */
  setClaim(table: string, claim: Claim | undefined): Promise<boolean> {
    return this.#write(TABLE_CLAIMS + table, claim)
  }

  setPlacement(table: string, placement: Placement | undefined): Promise<boolean> {
    return this.#write(PLACEMENTS + table, placement)
  }

  drain(node: string, now: number): Promise<boolean> {
    return this.#write(DRAINS + node, { since: now, by: DRAINED_BY })
  }

  undrain(node: string): Promise<boolean> {
    return this.#write(DRAINS + node, undefined)
  }

  #read<T>(key: string): T | undefined {
    const entry = this.#entries.get(key)
    return entry && (JSON.parse(entry.value) as T)
  }

  async #write(key: string, value: object | undefined): Promise<boolean> {
    const entry = this.#entries.get(key)
    if (!entry && value === undefined) return true
    const guards = [{ key, version: entry?.version ?? 0 }]
    const done = await this.#metadata.commit(
      value === undefined ? { guards, deletes: [key] } : { guards, puts: [{ key, value: JSON.stringify(value) }] },
    )
    // The next step depends on this write and cannot wait for the watch.
    this.#take(key, await this.#metadata.get(key))
    return done
  }

  #takeAccount(namespace: string, account: string): void {
    this.#accounts.set(namespace, account)
    if (account !== DEFAULT_ACCOUNT) this.#namespaces.set(account, namespace)
  }

  /** Returns the table's qualified name. */
  #takeTable(key: string, entry: MetadataEntry | undefined): string {
    const name = qualifiedName({ account: realmOf(key).account, name: key.slice(key.lastIndexOf('/') + 1) })
    if (entry) this.#tables.set(name, JSON.parse(entry.value) as TableRecord)
    else this.#tables.delete(name)
    return name
  }

  #take(key: string, entry: MetadataEntry | undefined): void {
    const known = this.#entries.get(key)
    if (entry && known && known.version >= entry.version) return
    if (entry) this.#entries.set(key, entry)
    else this.#entries.delete(key)
    if (entry && key.startsWith(NAMESPACES))
      this.#takeAccount(key.slice(NAMESPACES.length), (JSON.parse(entry.value) as NamespaceRecord).account)
    if (!key.startsWith(TABLE_CLAIMS)) return
    const name = key.slice(TABLE_CLAIMS.length)
    if (entry) this.#claims.set(name, JSON.parse(entry.value) as Claim)
    else this.#claims.delete(name)
  }
}
