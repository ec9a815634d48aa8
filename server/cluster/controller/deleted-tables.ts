/**
 * Keeps the records and partitions of deleted tables that had a stream, so that the last day of changes stays readable.
 * The table's name can be reused immediately.
 */

import { Periodic } from '../../base/async/periodic.ts'
import { type Clock, passedTime } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { accountOf, DEFAULT_ACCOUNT } from '../../data/model/account.ts'
import type { TableRecord } from '../../data/model/table.ts'
import { DELETED_TABLES } from '../../ports/metadata/keys.ts'
import type { Metadata, MetadataEntry } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import { readFullTables } from '../state/health/shortages.ts'
import { partitionKey, type Realm, realmOf } from '../state/records.ts'
import { RECORDS_PER_COMMIT } from '../state/tables/table-changes.ts'
import { ownPartitionIds } from '../state/tables/table-partitions.ts'
import { lastRetention } from '../state/tables/table-streams.ts'

const CHECK_MS = 10_000
/** An account keeps only this many deleted tables, because their partitions stay open. The oldest go first. */
const MAX_TABLES = 250

type DeletedTable = { entry: MetadataEntry; record: TableRecord }

export class DeletedTables {
  readonly #metadata: Metadata
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #tables: WatchedMap<DeletedTable>
  /** The controller task that removes expired tables. */
  readonly cleanup: Periodic

  constructor(metadata: Metadata, { region }: Pick<Realm, 'region'>, clock: Clock, logger: Logger) {
    this.#metadata = metadata
    this.#clock = clock
    this.#logger = logger
    this.#tables = new WatchedMap(DELETED_TABLES, entry =>
      realmOf(entry.key).region === region ? { entry, record: JSON.parse(entry.value) } : undefined,
    )
    this.cleanup = new Periodic(
      clock,
      CHECK_MS,
      () => this.clear(),
      err => logger.warn({ err }, 'cannot remove the expired stream of a deleted table; retrying'),
    )
  }

  start(): Promise<void> {
    return this.#tables.start(this.#metadata)
  }

  stop(): void {
    this.#tables.stop()
  }

  /** Returns the last record of each deleted table of an account. */
  list(account = DEFAULT_ACCOUNT): TableRecord[] {
    return [...this.#tables.values()].map(({ record }) => record).filter(record => accountOf(record) === account)
  }

  /** Removes the tables whose streams have expired or whose disks are full, together with their partitions. */
  async clear(): Promise<void> {
    if (this.#tables.size === 0) return
    const full = await readFullTables(this.#metadata)
    const byAccount = Map.groupBy(this.#tables.values(), ({ record }) => accountOf(record))
    for (const tables of byAccount.values()) await this.#clearAccount(tables, full)
  }

  async #clearAccount(tables: DeletedTable[], full: Set<string>): Promise<void> {
    const latest = tables.toSorted((a, b) => b.record.deletedAt! - a.record.deletedAt!)
    for (const [place, { entry, record }] of latest.entries()) {
      const isReadable = place < MAX_TABLES && lastRetention(record)! > passedTime(this.#clock)
      if (isReadable && !full.has(record.id)) continue
      if (isReadable)
        this.#logger.warn({ table: record.name }, 'the stream of a deleted table is removed early: its disks are full')
      const { key, version } = entry
      const partitions = ownPartitionIds(record).map(partitionKey)
      // The record goes last, so that the next round finishes an interrupted removal.
      const deletes = [...partitions, key]
      while (deletes.length > 0)
        await this.#metadata.commit({ guards: [{ key, version }], deletes: deletes.splice(0, RECORDS_PER_COMMIT) })
    }
  }
}
