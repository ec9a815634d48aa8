/** The controller task that completes the creation, change, split and deletion of tables, one commit at a time. */

import { Periodic } from '../../base/async/periodic.ts'
import { SingleFlight } from '../../base/async/single-flight.ts'
import { type Clock, passedTime } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { qualifiedName } from '../../data/model/account.ts'
import type { TableRecord } from '../../data/model/table.ts'
import { LEADERS, SYSTEM_TABLES, TABLES } from '../../ports/metadata/keys.ts'
import type { Commit, Metadata, MetadataEntry } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import { parseReadyLeader } from '../state/cluster-state.ts'
import { deletedTableKey, isTokensKey, partitionKey } from '../state/records.ts'
import { hasBacklog, mayDeriveSchemas } from '../state/tables/derived-schemas.ts'
import type { Placement } from '../state/tables/placement.ts'
import { tableChanges } from '../state/tables/table-changes.ts'
import { advance, countTold, type LeaderRecords, type LifecycleStep } from '../state/tables/table-partitions.ts'
import { TimeFloor } from '../state/time/time-floor.ts'
import { removeLostPartitions } from './lost-partitions.ts'
import { advanceResharding, reopenParents } from './resharding/resharding.ts'

/** Tables are also checked at this interval, because some steps depend on time or must be retried. */
const RESYNC_MS = 1000

type CachedTable = { entry: MetadataEntry; record: TableRecord }

export class TableLifecycle {
  readonly #metadata: Metadata
  readonly #placement: Placement
  readonly #clock: Clock
  readonly #logger: Logger
  /** Only the tables that have steps ahead of them. */
  readonly #tables = [TABLES, SYSTEM_TABLES].map(prefix => new WatchedMap(prefix, parseUnsettled))
  readonly #leaders = new WatchedMap(LEADERS, parseReadyLeader)
  readonly #resync: Periodic
  readonly #floor: TimeFloor
  #startedAt = 0
  readonly #rounds = new SingleFlight(() => this.#round())

  constructor(metadata: Metadata, placement: Placement, clock: Clock, logger: Logger) {
    this.#metadata = metadata
    this.#placement = placement
    this.#clock = clock
    this.#logger = logger
    this.#floor = new TimeFloor({ metadata, clock })
    this.#resync = new Periodic(clock, RESYNC_MS, () => this.#rounds.run())
  }

  async start(): Promise<void> {
    this.#startedAt = this.#clock.monotonic()
    await this.#leaders.start(this.#metadata, () => void this.#rounds.run())
    for (const tables of this.#tables) await tables.start(this.#metadata, () => void this.#rounds.run())
    this.#resync.start()
  }

  stop(): void {
    this.#resync.stop()
    for (const map of [...this.#tables, this.#leaders]) {
      map.stop()
      map.clear()
    }
  }

  get #hasNoTables(): boolean {
    return this.#tables.every(({ size }) => size === 0)
  }

  async #round(): Promise<void> {
    for (const table of this.#tables.flatMap(tables => [...tables.values()])) {
      // After `stop` the leaders are unknown, which must not be mistaken for partitions without a leader.
      if (this.#hasNoTables) break
      await this.#advance(table).catch(error =>
        this.#logger.error({ err: error, table: table.entry.key }, 'cannot advance the state of a table; retrying'),
      )
    }
  }

  #reopenParents(table: TableRecord, leaders: LeaderRecords, now: number): LifecycleStep | undefined {
    const step = reopenParents(table, leaders, now)
    if (!step) return undefined
    const partitions = table.resharding!.parents.filter(id => !leaders(id)?.sealed)
    this.#logger.warn(
      { table: qualifiedName(table), partitions },
      'giving up a merge, because these partitions have not handed over their rows in time',
    )
    return step
  }

  /** Commits a table's next step. If a guard fails, the newer record's watch event starts another attempt. */
  async #advance({ entry, record }: CachedTable): Promise<void> {
    const leaders = (id: string) => this.#leaders.get(id)
    // Storing the record again writes the next partition records, or begins to derive the schemas. Other steps must not
    // come first, because they would take a partition without a record for a lost one.
    const needsUpkeep = hasBacklog(record) || (!record.shared && (await mayDeriveSchemas(this.#metadata, entry.key)))
    // The lifecycle may have stopped during that read, and then knows no leaders.
    if (this.#hasNoTables) return
    const now = this.#clock.now()
    const watchedMs = this.#clock.monotonic() - this.#startedAt
    const step =
      (needsUpkeep ? { record, drop: [] } : undefined) ??
      advance(record, leaders) ??
      advanceResharding(record, leaders, now, passedTime(this.#clock)) ??
      (await removeLostPartitions(record, leaders, this.#metadata, now, watchedMs)) ??
      this.#reopenParents(record, leaders, now)
    if (!step) return
    if (step.timeFloor) await this.#floor.raise(step.timeFloor)
    const at = { key: entry.key, version: entry.version }
    const commit: Required<Commit> =
      step.record === 'gone'
        ? { guards: [at], puts: [], deletes: [entry.key, ...step.drop.map(partitionKey)] }
        : await tableChanges(this.#metadata, this.#placement, at, step.record, record, step)
    if (step.remains)
      commit.puts.push({ key: deletedTableKey(entry.key, record.id), value: JSON.stringify(step.remains) })
    await this.#metadata.commit(commit)
  }
}

function parseUnsettled(entry: MetadataEntry): CachedTable | undefined {
  if (entry.key.startsWith(SYSTEM_TABLES) && !isTokensKey(entry.key)) return undefined
  const record = JSON.parse(entry.value) as TableRecord
  // Earlier versions have stored tables whose schemas are in the records of their partitions.
  const hasUpkeep = !record.shared || hasBacklog(record) || countTold(record) > 0
  return isSettled(record) && !hasUpkeep ? undefined : { entry, record }
}

function isSettled({ status, globalIndexes, resharding, retired = [] }: TableRecord): boolean {
  const isActive = status === 'ACTIVE' && globalIndexes.every(index => index.status === 'ACTIVE')
  return isActive && !resharding && retired.length === 0
}
