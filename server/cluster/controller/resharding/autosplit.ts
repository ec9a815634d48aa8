/** The controller task that samples the size and load of partitions, and starts splits and merges. */

import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { Periodic } from '../../../base/periodic.ts'
import type { Random } from '../../../base/random.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { PartitionSlice, TableRecord } from '../../../data/model/table.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { PartitionEnds } from '../../consumers/partition-ends.ts'
import { allRecords, type Tables } from '../../state/database.ts'
import type { Leaders } from '../../state/leaders.ts'
import type { Placement } from '../../state/placement.ts'
import { listNodes } from '../../state/records.ts'
import { askForReports, hasRoom, type ReplicaReport, type Reporters } from '../../state/replica-reports.ts'
import { beginResharding, type Cuts } from './resharding.ts'
import {
  isBusy,
  isIdle,
  type Load,
  nextCuts,
  type SplitPolicy,
  weightOfItems,
  weightOfVectors,
} from './split-policy.ts'

export type AutoSplitDeps = {
  tables: Tables
  leaders: Leaders
  placement: Pick<Placement, 'desired'>
  metadata: Pick<Metadata, 'list'>
  reporters: Reporters
  clock: Clock
  random: Random
  logger: Logger
}

/** The minimum number of partitions is not a limit here, because it comes from each table's placement. */
export type SplitLimits = Omit<SplitPolicy, 'partitions'>

/** The latest sample of a partition. */
type Sample = Load & { requests: number; at: number }

const INTERVAL_MS = 5000
/** The request rate is a moving average over about this time. */
const RATE_WINDOW_MS = 60_000
/** Idle tables take turns, with about this many partitions in each round. They may be due for a merge. */
const IDLE_PER_ROUND = 16

export class AutoSplit extends Periodic {
  readonly #deps: AutoSplitDeps
  readonly #policy: SplitLimits
  readonly #ends: PartitionEnds
  readonly #samples = new Map<string, Sample>()
  /** The place of the idle table that is checked next, and the number of idle partitions that may be sampled. */
  #turn = 0
  #credit = 0

  constructor(deps: AutoSplitDeps, policy: SplitLimits, intervalMs = INTERVAL_MS) {
    super(
      deps.clock,
      intervalMs,
      () => this.check(),
      err => deps.logger.warn({ err }, 'cannot check partitions for splits and merges; retrying'),
    )
    this.#deps = deps
    this.#policy = policy
    this.#ends = new PartitionEnds(deps)
  }

  override stop(): void {
    super.stop()
    this.#samples.clear()
  }

  /** Checks the tables that are in use and some idle ones, and starts the splits and merges that are due. */
  async check(): Promise<void> {
    const all = allRecords(this.#deps.tables)
    const count = all.reduce((sum, table) => sum + countOf(table), 0)
    if (this.#samples.size > count) this.#forgetAllBut(all)
    for (const table of count > IDLE_PER_ROUND ? await this.#choose(all) : all)
      if (table.status === 'ACTIVE' && !table.resharding) await this.#checkTable(table)
  }

  #forgetAllBut(tables: readonly TableRecord[]): void {
    const live = new Set(tables.flatMap(partitionsOf))
    for (const id of this.#samples.keys()) if (!live.has(id)) this.#samples.delete(id)
  }

  async #choose(all: readonly TableRecord[]): Promise<Set<TableRecord>> {
    const isInUse = await this.#ends.readUse(all.flatMap(partitionsOf))
    const chosen = new Set(all.filter(table => partitionsOf(table).some(isInUse)))
    this.#credit = Math.min(this.#credit, 0) + IDLE_PER_ROUND
    for (let left = all.length; left > 0 && this.#credit > 0; left--) {
      this.#turn = (this.#turn + 1) % all.length
      const table = all[this.#turn]!
      if (!chosen.has(table)) this.#credit -= countOf(table)
      chosen.add(table)
    }
    return chosen
  }

  /** Starts at most one split or merge for the table and its indexes. */
  async #checkTable(table: TableRecord): Promise<void> {
    const indexes = table.globalIndexes.filter(({ status }) => status === 'ACTIVE')
    const { partitions: least } = await this.#deps.placement.desired(qualifiedName(table))
    for (const { partitions, id: index, vector } of [{ ...table, id: undefined, vector: undefined }, ...indexes]) {
      await Promise.all(partitions.map(({ id }) => this.#sample(id, vector !== undefined)))
      // A table with a stream keeps its partitions (INV-S7). Its indexes can still be merged.
      const kept = index === undefined && table.stream ? partitions.length : least
      const cuts = await this.#nextCuts(partitions, { ...this.#policy, partitions: kept })
      if (cuts) return this.#begin(table, { ...cuts, index })
    }
  }

  /**
   * Returns the most urgent split or merge for which there is disk space. The parents remain for a while, so the
   * children need the same space again.
   */
  async #nextCuts(partitions: PartitionSlice[], policy: SplitPolicy): Promise<Cuts | undefined> {
    const sampled = partitions.filter(({ id }) => this.#samples.has(id))
    const loads = new Map(sampled.map(({ id }) => [id, this.#samples.get(id)!]))
    let cuts = nextCuts({ partitions }, loads, policy)
    const reports = cuts && (await this.#report())
    while (cuts && reports) {
      const crowded = cuts.parents.filter(({ id }) => reports.some(replicas => !hasRoom(replicas.get(id))))
      if (crowded.length === 0) return cuts
      for (const { id } of crowded) loads.delete(id)
      cuts = nextCuts({ partitions }, loads, policy)
    }
    return undefined
  }

  /** Returns each node's replica reports, by partition. */
  async #report(): Promise<ReadonlyMap<string, ReplicaReport>[]> {
    const { reporters, clock } = this.#deps
    return [...(await askForReports(reporters, await listNodes(this.#deps.metadata), clock)).values()]
  }

  async #begin(table: TableRecord, cuts: Cuts): Promise<void> {
    const { tables, clock, random, logger } = this.#deps
    const name = qualifiedName(table)
    const begun = (current: TableRecord, now: number) => beginResharding(current, cuts, () => random.uuid(), now)
    if (!begun(table, clock.now())) return
    const { resharding } = await tables.change(name, (current, now) =>
      current.id === table.id ? (begun(current, now) ?? current) : current,
    )
    const work = cuts.cuts.length === 0 ? 'merging partitions' : 'splitting a partition'
    if (resharding) logger.info({ table: name, partitions: resharding.parents, cuts: cuts.cuts }, work)
  }

  /** Samples a partition. One without a leader keeps its previous sample. */
  async #sample(id: string, hasVectors: boolean): Promise<void> {
    const { leaders, clock } = this.#deps
    const statistics = await Promise.resolve(leaders.find(id)?.statistics()).catch(() => undefined)
    if (!statistics) return
    const { heat: load, hashes } = statistics
    const bytes = (hasVectors ? weightOfVectors : weightOfItems)(statistics, this.#policy)
    const at = clock.monotonic()
    const before = this.#samples.get(id) ?? { requests: load.requests, at, rate: 0, busyMs: 0, idleMs: 0 }
    const passed = at - before.at
    // A new leader restarts the count.
    const requests = load.requests < before.requests ? load.requests : load.requests - before.requests
    const share = Math.min(1, passed / RATE_WINDOW_MS)
    const rate = passed === 0 ? before.rate : before.rate * (1 - share) + (requests / passed) * 1000 * share
    const busyMs = isBusy(rate, this.#policy) ? before.busyMs + passed : 0
    const idleMs = isIdle(rate, this.#policy) ? before.idleMs + passed : 0
    this.#samples.set(id, { bytes, rate, middle: load.middle, hashes, busyMs, idleMs, requests: load.requests, at })
  }
}

function partitionsOf(table: TableRecord): string[] {
  return [table, ...table.globalIndexes].flatMap(({ partitions }) => partitions.map(({ id }) => id))
}

function countOf({ partitions, globalIndexes }: TableRecord): number {
  return globalIndexes.reduce((sum, index) => sum + index.partitions.length, partitions.length)
}
