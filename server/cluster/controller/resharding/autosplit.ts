/** The controller task that samples the size and load of partitions, and starts splits and merges. */

import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Random } from '../../../base/random.ts'
import { partitionsFor } from '../../../data/capacity/demand.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { GlobalIndexRecord, PartitionSlice, TableRecord } from '../../../data/model/table.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { PartitionEnds } from '../../consumers/partition-ends.ts'
import { allRecords, type Tables } from '../../state/database.ts'
import type { Leaders } from '../../state/leaders.ts'
import { requireFloor } from '../../state/protocol.ts'
import { holdersOf, listNodes, type PlacementRecord, parsePartition, partitionKey } from '../../state/records.ts'
import { askForReports, type Reporters } from '../../state/reports/replica-reports.ts'
import type { Placement } from '../../state/tables/placement.ts'
import { isFork } from '../../state/tables/table-partitions.ts'
import type { Weights } from '../rebalance/weights.ts'
import { BlockedSplits, type Obstacle } from './blocked-splits.ts'
import { HiddenTables } from './hidden-tables.ts'
import { chooseSplits, isBuilding } from './next-change.ts'
import { beginResharding, type Cuts, canReshard } from './resharding.ts'
import { nextSample, type Sample } from './samples.ts'
import { dueMerges, dueSplits, type SplitPolicy } from './split-policy.ts'
import { SplitRoom } from './split-room.ts'

export type AutoSplitDeps = {
  tables: Tables
  leaders: Leaders
  placement: Placement
  metadata: Metadata
  reporters: Reporters
  clock: Clock
  random: Random
  logger: Logger
  /** It gets the sampled rates, for the rebalancer. */
  weights?: Weights
}

/** The other members of the policy come from each table's placement and demand. */
export type SplitLimits = Pick<SplitPolicy, 'splitBytes' | 'splitRate' | 'idleMs'>

/** What one round reads at most once, and only if a table needs it. */
type Round = { room?: Promise<SplitRoom> }

const INTERVAL_MS = 5000
/** Idle tables take turns, with about this many partitions in each round. They may be due for a merge. */
const IDLE_PER_ROUND = 16
/** Sending more questions at once would keep the thread from its requests. */
const SAMPLES_AT_ONCE = 500
/** The status shows a fork that has not ended after this time. */
const SLOW_FORK_MS = 30_000
/**
 * A merge is given up if sealing its parents takes longer than this. Requests wait longer for a partition, so they
 * outlast the attempt.
 */
const SEAL_MS = 3000

const SLOW_FORK: Obstacle = {
  why: 'its children are still waiting for their stores or leaders',
  doing: 'see that most of its replicas are running and have disk space; the split is given up and repeated otherwise',
}

export class AutoSplit extends Periodic {
  readonly #deps: AutoSplitDeps
  readonly #policy: SplitLimits
  readonly #ends: PartitionEnds
  readonly #hidden: HiddenTables
  readonly #blocked: BlockedSplits
  readonly #samples = new Map<string, Sample>()
  /** The records whose demand has been considered. A changed one need not wait for its turn. */
  readonly #considered = new WeakSet<TableRecord>()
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
    this.#hidden = new HiddenTables(deps)
    this.#blocked = new BlockedSplits(deps)
  }

  override async start(): Promise<void> {
    super.start()
    if (this.#isInCluster) await this.#hidden.start()
  }

  override stop(): void {
    super.stop()
    this.#hidden.stop()
    this.#samples.clear()
  }

  get #isInCluster(): boolean {
    return this.#deps.placement.countNodes !== undefined
  }

  /** Checks the tables that are in use and some idle ones, and starts the splits and merges that are due. */
  async check(): Promise<void> {
    const hidden = this.#hidden.records()
    const all = [...allRecords(this.#deps.tables), ...hidden]
    const count = all.reduce((sum, table) => sum + countOf(table), 0)
    if (this.#samples.size > count) this.#forgetAllBut(all)
    const round: Round = {}
    for (const table of count > IDLE_PER_ROUND ? await this.#choose(all) : all)
      this.#blocked.note(table.id, qualifiedName(table), await this.#checkTable(table, hidden.includes(table), round))
    this.#deps.weights?.noteRates(this.#samples, this.#deps.clock.monotonic())
    await this.#blocked.record(all)
  }

  #forgetAllBut(tables: readonly TableRecord[]): void {
    const live = new Set(tables.flatMap(partitionsOf))
    for (const id of this.#samples.keys()) if (!live.has(id)) this.#samples.delete(id)
  }

  async #choose(all: readonly TableRecord[]): Promise<Set<TableRecord>> {
    const isInUse = await this.#ends.readUse(all.flatMap(partitionsOf))
    const chosen = new Set(all.filter(table => partitionsOf(table).some(isInUse) || this.#needsAttention(table)))
    this.#credit = Math.min(this.#credit, 0) + IDLE_PER_ROUND
    for (let left = all.length; left > 0 && this.#credit > 0; left--) {
      this.#turn = (this.#turn + 1) % all.length
      const table = all[this.#turn]!
      if (!chosen.has(table)) this.#credit -= countOf(table)
      chosen.add(table)
    }
    return chosen
  }

  #needsAttention(table: TableRecord): boolean {
    if (table.resharding) return true
    if (!this.#isInCluster || this.#considered.has(table)) return false
    return [table, ...table.globalIndexes].some(part => partitionsFor(part) > part.partitions.length)
  }

  /** Starts at most one resharding for the table and its indexes. Returns what keeps a due split from proceeding. */
  async #checkTable(table: TableRecord, isHidden: boolean, round: Round): Promise<Obstacle | undefined> {
    const { placement, clock } = this.#deps
    const { resharding } = table
    if (resharding) return isFork(resharding) && clock.now() - resharding.since > SLOW_FORK_MS ? SLOW_FORK : undefined
    if (table.status !== 'ACTIVE' || table.filling) return undefined
    const desired = await placement.desired(qualifiedName(table))
    let blocked: Obstacle | undefined
    for (const index of [undefined, ...table.globalIndexes.filter(canReshard)]) {
      const { partitions } = index ?? table
      for (let from = 0; from < partitions.length; from += SAMPLES_AT_ONCE) {
        const some = partitions.slice(from, from + SAMPLES_AT_ONCE)
        await Promise.all(some.map(slice => this.#sample(slice, index?.vector !== undefined)))
      }
      // The hidden table is split only by forks.
      if (isHidden && !partitions.every(({ id }) => this.#samples.get(id)?.canFork)) return undefined
      const demand = isHidden ? Number.POSITIVE_INFINITY : partitionsFor(index ?? table)
      const { cuts, obstacle } = await this.#nextChange(table, index, demand, desired, round)
      blocked ??= obstacle
      if (cuts) return this.#begin(table, cuts, isHidden).then(() => blocked)
    }
    this.#considered.add(table)
    return blocked
  }

  /** `demand` is the number of partitions that the table or index asks for. */
  async #nextChange(
    table: TableRecord,
    index: GlobalIndexRecord | undefined,
    demand: number,
    desired: PlacementRecord,
    round: Round,
  ): Promise<{ cuts?: Cuts; obstacle?: Obstacle }> {
    const { placement } = this.#deps
    const { partitions } = index ?? table
    const samples = this.#samples
    const room = () => (round.room ??= this.#readRoom())
    const demanded = demand > partitions.length ? Math.min(demand, (await placement.countNodes?.(desired)) ?? 0) : 0
    const isSaturated = partitions.some(({ id }) => samples.get(id)?.isSaturated)
    const spareNodes = isSaturated ? (await room()).spareNodes(desired) : 0
    // Nodes may be down, so their number does not limit what merges keep. A table with a stream keeps all (INV-S7).
    const least = Math.max(desired.partitions, this.#isInCluster ? demand : 0)
    const kept = !index && table.stream ? partitions.length : least
    const policy = { ...this.#policy, partitions: kept, demanded, spareNodes }
    const splits = dueSplits(partitions, samples, policy)
    const due = splits.length > 0 && { table, index: index?.id, splits }
    const chosen = due ? chooseSplits(due, samples, await room()) : {}
    // No merge begins during an index build, because it is never urgent and would repeat a part of the build.
    if (chosen.cuts || isBuilding(table)) return chosen
    for (const parents of dueMerges(partitions, samples, policy)) {
      const ids = parents.map(({ id }) => id)
      if (this.#isInCluster && !(await this.#hasLiveHolders(ids))) break
      const cuts = { parents, cuts: [], index: index?.id, sealMs: SEAL_MS }
      if (!(await room()).reserve(ids)) return { ...chosen, cuts }
    }
    return chosen
  }

  /** A merge is never urgent, so it does not begin while a node of its parents is down. */
  async #hasLiveHolders(parents: string[]): Promise<boolean> {
    const { metadata } = this.#deps
    const live = new Set((await listNodes(metadata)).map(({ node }) => node))
    const entries = await Promise.all(parents.map(id => metadata.get(partitionKey(id))))
    return entries.every(entry => entry && holdersOf(parsePartition(entry.value)).every(node => live.has(node)))
  }

  async #readRoom(): Promise<SplitRoom> {
    const { metadata, reporters, clock } = this.#deps
    const nodes = await listNodes(metadata)
    return new SplitRoom(nodes, await askForReports(reporters, nodes, clock))
  }

  async #begin(table: TableRecord, cuts: Cuts, isHidden: boolean): Promise<void> {
    const { tables, metadata, clock, random, logger } = this.#deps
    const name = qualifiedName(table)
    const begun = (current: TableRecord, now: number) => beginResharding(current, cuts, () => random.uuid(), now)
    const next = begun(table, clock.now())
    if (!next) return
    await requireFloor(metadata)
    const change = (current: TableRecord, now: number) => (current.id === table.id && begun(current, now)) || current
    const isBegun = isHidden ? await this.#hidden.replace(table, next) : (await tables.change(name, change)).resharding
    const work = cuts.cuts.length === 0 ? 'merging partitions' : 'splitting a partition'
    if (isBegun) logger.info({ table: name, partitions: next.resharding!.parents, cuts: cuts.cuts }, work)
  }

  /** Samples a partition. One without a leader keeps its previous sample. */
  async #sample({ id, base }: PartitionSlice, hasVectors: boolean): Promise<void> {
    const { leaders, clock } = this.#deps
    const statistics = await Promise.resolve(leaders.find(id)?.statistics()).catch(() => undefined)
    if (!statistics) return
    const sampled = { at: clock.monotonic(), isChild: base !== undefined, hasVectors, isInCluster: this.#isInCluster }
    this.#samples.set(id, nextSample(this.#samples.get(id), statistics, sampled, this.#policy))
  }
}

function partitionsOf(table: TableRecord): string[] {
  return [table, ...table.globalIndexes].flatMap(({ partitions }) => partitions.map(({ id }) => id))
}

function countOf({ partitions, globalIndexes }: TableRecord): number {
  return globalIndexes.reduce((sum, index) => sum + index.partitions.length, partitions.length)
}
