/** The table catalog creates, changes and deletes one account's table records, and caches them. */

import { SingleFlight } from '../../base/async/single-flight.ts'
import { withTimeout } from '../../base/async/timeout.ts'
import type { Clock } from '../../base/clock.ts'
import type { Random } from '../../base/random.ts'
import { partitionsFor } from '../../data/capacity/demand.ts'
import { inAccount, qualifiedName } from '../../data/model/account.ts'
import { dynamo, resourceNotFound } from '../../data/model/errors.ts'
import { getOwn, setOwn } from '../../data/model/item.ts'
import { isGlobal, withStatus } from '../../data/model/replication-group.ts'
import { type GlobalIndexRecord, schemaOf, type TableRecord } from '../../data/model/table.ts'
import type { PartitionStatistics } from '../../engine/replica/load/statistics.ts'
import type { RowStatistics } from '../../engine/store/rows.ts'
import type { DataKey } from '../../ports/encryption/data-key.ts'
import type { TableKeys } from '../../ports/encryption/table-keys.ts'
import { type Commit, type Metadata, type MetadataChange, MetadataUnavailable } from '../../ports/metadata/metadata.ts'
import type { TableChange, TableStatistics, Tables } from '../state/database.ts'
import type { Leaders } from '../state/leaders.ts'
import { type PlacementRecord, type Realm, stampedId, tableKey, tablesPrefix } from '../state/records.ts'
import type { Placement } from '../state/tables/placement.ts'
import { withVersionForAll } from '../state/tables/schema-versions.ts'
import { tableChanges } from '../state/tables/table-changes.ts'
import { createTableKeys } from '../state/tables/table-encryption.ts'
import { childrenOf, indexPartitionIds, slices } from '../state/tables/table-partitions.ts'

export type CatalogDeps = {
  metadata: Metadata
  leaders: Leaders
  clock: Clock
  random: Random
  encryption?: TableKeys
  /** Refuses an empty table by throwing. */
  checkNew?(name: string): Promise<void>
}

/** A response waits up to this long for the change to complete, so that most clients need not poll. */
const SETTLE_MS = 2000
/** The wait is shorter when an index is being built, which can take long. */
const BACKFILL_SETTLE_MS = 250
/** The wait is longer for an empty new table, which many programs use without polling. */
const CREATE_SETTLE_MS = 4500
/** A refresh waits this long for the metadata before a table is reported as missing. */
const REFRESH_MS = 1000
/** A new index has as many partitions as its table, up to this limit: each table partition sends to all of them. */
const MAX_INDEX_PARTITIONS = 64
/** Beyond that, it has this share of them, so that its partitions still fit on the volumes. */
const INDEX_SHARE = 1 / 8

type Cached = { record: TableRecord; version: number }

export class TableCatalog implements Tables {
  readonly #deps: CatalogDeps
  readonly #realm: Realm
  readonly #placement: Placement
  readonly #tables = new Map<string, Cached>()
  readonly #waiting = new Set<() => void>()
  readonly #refreshing = new Map<string, SingleFlight<void>>()
  /** Background tasks ask for all records far more often than they change. */
  #records: TableRecord[] | undefined
  /** Counts the deletions that the watch has reported. */
  #deletions = 0

  constructor(deps: CatalogDeps, realm: Realm, placement: Placement) {
    this.#deps = deps
    this.#realm = realm
    this.#placement = placement
  }

  find(name: string): TableRecord | undefined {
    return this.#tables.get(name)?.record
  }

  async latest(name: string): Promise<TableRecord | undefined> {
    const entry = await this.#deps.metadata.get(tableKey(this.#realm, name))
    return entry && (JSON.parse(entry.value) as TableRecord)
  }

  async refresh(name: string): Promise<boolean> {
    const before = this.#tables.get(name)
    const asked = this.#refreshing.get(name) ?? new SingleFlight(() => this.#refresh(name))
    this.#refreshing.set(name, asked)
    // While the metadata is unavailable no table can be created, so the cache is the best answer.
    await withTimeout(this.#deps.clock, REFRESH_MS, asked.run()).catch(() => {})
    if (asked.isIdle) this.#refreshing.delete(name)
    return this.#tables.get(name) !== before
  }

  async #refresh(name: string): Promise<void> {
    const gone = this.#deletions
    const entry = await this.#deps.metadata.get(tableKey(this.#realm, name))
    // The entry may predate a deletion that the watch has reported and will not report again.
    if (gone !== this.#deletions) return this.#refresh(name)
    if (entry) this.apply([{ key: entry.key, entry }])
  }

  records(): readonly TableRecord[] {
    return (this.#records ??= Array.from(this.#tables.values(), ({ record }) => record))
  }

  list(): string[] {
    return [...this.#tables.keys()].sort((a, b) => (a < b ? -1 : 1))
  }

  async create(given: TableRecord, keySecret?: DataKey): Promise<TableRecord> {
    const { encryption, metadata } = this.#deps
    let record = given
    const exists = () => dynamo('ResourceInUseException', `Table already exists: ${record.name}`)
    if (this.#deps.checkNew && !record.filling) await this.#deps.checkNew(record.name)
    if (encryption?.isEnabled) {
      // Many programs create their table at every start, and must not leave unused keys behind.
      if (await this.latest(record.name)) throw exists()
      record = await createTableKeys(encryption, metadata, record, keySecret)
    }
    const owned = inAccount({ ...record, schemaVersion: 1 }, this.#realm.account)
    const desired = await this.#placement.desired(qualifiedName(owned))
    const hasDemand = [owned, ...owned.globalIndexes].some(part => partitionsFor(part) > desired.partitions)
    const placed = this.#place(owned, desired, hasDemand ? await this.#placement.countNodes?.(desired) : undefined)
    const key = tableKey(this.#realm, record.name)
    const commit = await tableChanges(metadata, this.#placement, { key, version: 0 }, placed)
    if (!(await this.#commit(placed, commit))) throw exists()
    // An imported table or a replica stays CREATING until it is filled.
    const isImport = record.filling?.kind === 'import' || record.filling?.kind === 'replica'
    await this.#settled(
      record.name,
      table => (isImport ? table !== undefined : table?.status === 'ACTIVE'),
      record.filling ? SETTLE_MS : CREATE_SETTLE_MS,
    )
    return placed
  }

  async change(name: string, change: TableChange): Promise<TableRecord> {
    const desired = await this.#placement.desired(qualifiedName({ name, account: this.#realm.account }))
    const nodes = await this.#placement.countNodes?.(desired)
    const changed = await this.#update(name, current => {
      const next = change(current, this.#deps.clock.now())
      const isNew = schemaDiffers(current, next)
      return this.#place(isNew ? withVersionForAll(next) : next, desired, nodes)
    })
    const builds = changed.globalIndexes.some(index => index.status === 'CREATING')
    const isSettled = (table: TableRecord | undefined) =>
      table?.status !== 'UPDATING' && (table?.globalIndexes ?? []).every(index => index.status === 'ACTIVE')
    await this.#settled(name, isSettled, builds ? BACKFILL_SETTLE_MS : SETTLE_MS)
    return changed
  }

  async delete(name: string, check: (current: TableRecord) => void): Promise<TableRecord> {
    const deleted = await this.#update(name, current => {
      check(current)
      const deletedAt = this.#deps.clock.now()
      // A failed undeletion has only some of the items, and its source is still there.
      const isIncomplete = current.undeleted && current.filling
      const farewell = current.pointInTimeRecovery && !isIncomplete ? this.#finalBackup() : undefined
      const { resharding: _, ...rest } = current
      if (isGlobal(current)) rest.group = withStatus(current.group, current.group.self, 'DELETING')
      return { ...withVersionForAll(rest), status: 'DELETING', deletedAt, farewell }
    })
    await this.#settled(name, table => table?.id !== deleted.id, SETTLE_MS)
    return deleted
  }

  async statistics(table: TableRecord): Promise<TableStatistics> {
    const sum = (rows: RowStatistics, more: RowStatistics | undefined) => {
      rows.items += more?.items ?? 0
      rows.bytes += more?.bytes ?? 0
    }
    const statistics: TableStatistics = { table: { items: 0, bytes: 0 }, indexes: {} }
    for (const index of [...table.localIndexes, ...table.globalIndexes])
      setOwn(statistics.indexes, index.name, { items: 0, bytes: 0 })
    const own = await Promise.all(table.partitions.map(({ id }) => this.#statisticsOf(id)))
    for (const part of own) {
      sum(statistics.table, part)
      if (!part || part.indexesLag) statistics.indexesLag = true
      for (const { name } of table.localIndexes) sum(statistics.indexes[name]!, part && getOwn(part.local, name))
    }
    for (const { name, partitions } of table.globalIndexes) {
      const parts = await Promise.all(partitions.map(({ id }) => this.#statisticsOf(id)))
      for (const part of parts) sum(statistics.indexes[name]!, part)
    }
    return statistics
  }

  /** Returns undefined if the leader cannot be reached. Statistics are approximate and must not fail a request. */
  async #statisticsOf(partition: string): Promise<PartitionStatistics | undefined> {
    try {
      return await this.#deps.leaders.find(partition)?.statistics()
    } catch {
      return undefined
    }
  }

  /** Changes the table record together with its partition records, and retries after a conflict. */
  async #update(name: string, change: (current: TableRecord) => TableRecord): Promise<TableRecord> {
    const key = tableKey(this.#realm, name)
    while (true) {
      const entry = await this.#deps.metadata.get(key)
      if (!entry) throw resourceNotFound(`Requested resource not found: Table: ${name} not found`)
      const current = JSON.parse(entry.value) as TableRecord
      const next = { ...change(current), changeId: this.#deps.random.uuid() }
      const at = { key, version: entry.version }
      const drop = next.status === 'DELETING' ? removedOnDeletion(current) : []
      const commit = await tableChanges(this.#deps.metadata, this.#placement, at, next, current, { drop })
      if (await this.#commit(next, commit)) return next
    }
  }

  /**
   * Commits the record `next` and returns whether that succeeded, even if the first response was lost. Errors:
   * MetadataUnavailable.
   */
  async #commit(next: TableRecord, commit: Commit): Promise<boolean> {
    const { metadata } = this.#deps
    try {
      return await metadata.commit(commit)
    } catch (error) {
      if (!(error instanceof MetadataUnavailable)) throw error
      // The guards prevent a second application. The controller may already have advanced the record.
      if (await metadata.commit(commit)) return true
      const current = await this.latest(next.name)
      return current?.id === next.id ? current.changeId === next.changeId : next.status === 'DELETING'
    }
  }

  /**
   * Assigns partitions to the table and to indexes that have none. An index added to a large table starts with several,
   * so that its backfill needs few splits. High throughput settings also raise the count, up to one partition for each
   * of the pool's `nodes`.
   */
  #place(record: TableRecord, { partitions }: PlacementRecord, nodes = 1): TableRecord {
    const cut = (count: number, part: TableRecord | GlobalIndexRecord) =>
      slices(Math.max(count, Math.min(nodes, partitionsFor(part))), () => this.#deps.random.uuid())
    const { length } = record.partitions
    const most = Math.min(length, Math.max(MAX_INDEX_PARTITIONS, Math.floor(length * INDEX_SHARE)))
    const ofIndex = Math.max(partitions, most)
    return {
      ...record,
      partitions: record.partitions.length > 0 ? record.partitions : cut(partitions, record),
      globalIndexes: record.globalIndexes.map(index =>
        index.partitions.length > 0 ? index : { ...index, partitions: cut(ofIndex, index) },
      ),
    }
  }

  /** Requests the final backup of a table with point-in-time recovery. */
  #finalBackup(): TableRecord['farewell'] {
    const time = this.#deps.clock.now()
    return { backup: stampedId(time, this.#deps.random.uuid()), time }
  }

  /** Updates the cache with changes of this account's table keys. */
  apply(changes: MetadataChange[]): void {
    const prefix = tablesPrefix(this.#realm)
    this.#records = undefined
    for (const { key, entry } of changes) {
      const name = key.slice(prefix.length)
      if (!entry) {
        this.#deletions += 1
        this.#tables.delete(name)
      } else if (entry.version > (this.#tables.get(name)?.version ?? 0)) {
        const record = JSON.parse(entry.value) as TableRecord
        this.#tables.set(name, { record, version: entry.version })
        if (record.keySecretId !== undefined) this.#deps.encryption?.preload(record.id)
      }
    }
    for (const check of [...this.#waiting]) check()
  }

  /** Resolves when the cached record satisfies `isSettled`, or after `ms`. */
  #settled(name: string, isSettled: (table: TableRecord | undefined) => boolean, ms: number): Promise<void> {
    return new Promise(resolve => {
      const check = () => {
        if (isSettled(this.find(name))) finish()
      }
      const cancel = this.#deps.clock.after(ms, () => finish())
      const finish = () => {
        cancel()
        this.#waiting.delete(check)
        resolve()
      }
      this.#waiting.add(check)
      // The check is deferred so that a watch event that is already queued is applied first.
      queueMicrotask(check)
    })
  }
}

/** Returns the partitions that are removed immediately when the table is deleted. */
function removedOnDeletion(table: TableRecord): string[] {
  return [...indexPartitionIds(table), ...childrenOf(table, undefined).map(({ id }) => id)]
}

/** Tells whether the change affects the schema of all partitions. */
function schemaDiffers(before: TableRecord, after: TableRecord): boolean {
  const { stream: oldStream, timeToLive: oldTime, replica: oldReplica } = schemaOf(before)
  const { stream, timeToLive, replica } = schemaOf(after)
  if (oldReplica?.id !== replica?.id || oldReplica?.departures !== replica?.departures) return true
  if (oldStream?.label !== stream?.label || oldTime !== timeToLive) return true
  const isArchived = ({ pointInTimeRecovery, filling }: TableRecord) => pointInTimeRecovery !== undefined && !filling
  if (isArchived(before) !== isArchived(after)) return true
  const live = (table: TableRecord) =>
    table.globalIndexes.filter(index => index.status !== 'DELETING').map(({ id }) => id)
  return live(before).join() !== live(after).join()
}
