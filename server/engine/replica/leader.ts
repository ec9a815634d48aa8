/** A partition's leader evaluates all of its writes and serves its strongly consistent reads. */

import { abortedWhen } from '../../base/async/signal.ts'
import type { Clock } from '../../base/clock.ts'
import { invariant } from '../../base/invariant.ts'
import type { Logger } from '../../base/logger.ts'
import { SHORTEST_CALL_MS } from '../../base/network/network-timeouts.ts'
import { Scheduler } from '../../base/scheduler/scheduler.ts'
import type { Tracer } from '../../base/tracer.ts'
import type { AppendMeter } from '../../ports/log/append-meter.ts'
import type { PartitionLog, Position } from '../../ports/log/log.ts'
import type { Lease } from '../../ports/metadata/metadata.ts'
import { FORKED_AT } from '../partition/apply.ts'
import type { BulkAnswer, BulkRequest } from '../partition/bulk-put.ts'
import type { RangeRequest, WriteCommand, WriteOutcome } from '../partition/command.ts'
import { localIndexNumber, type PartitionSchema } from '../partition/schema.ts'
import type { Neighbour, SearchRequest } from '../partition/vector-search.ts'
import { BASE_FORMAT } from '../store/format.ts'
import { LOAD_TIMEOUT_MS } from '../store/keyspace/loader.ts'
import type { BatchImage, Image, Page } from '../store/rows.ts'
import type { Store } from '../store/store.ts'
import type { RowTable } from '../store/tables/item-table.ts'
import { NotLeading } from './errors.ts'
import { isCountDue, recount } from './forks/recount.ts'
import { build, type IndexBuildDeps } from './indexes/index-build.ts'
import { IndexReceiver } from './indexes/receiver.ts'
import type { FeedRow, IndexPartitions } from './indexes/rows.ts'
import { IndexSenders } from './indexes/senders.ts'
import { stageOf } from './life-cycle.ts'
import { LoadSampler } from './load/load-sample.ts'
import { RecentRequests } from './load/recent-requests.ts'
import { type PartitionStatistics, type Resources, shareBefore, statisticsOf } from './load/statistics.ts'
import type { Applier } from './log/applier.ts'
import { History } from './reads/history.ts'
import { checkServing, LeaderLease } from './reads/read-guard.ts'
import { Replication } from './regions/replication.ts'
import { type HandedOver, handedOver, type SealDeps, seal, untilSealable } from './seal.ts'
import { Changes } from './streams/changes.ts'
import { Expiries } from './streams/ttl.ts'
import { Locks } from './transactions/locks.ts'
import type { Peers } from './transactions/peers.ts'
import { Transactions } from './transactions/transactions.ts'
import type { ReplicaVectors } from './vectors/replica-vectors.ts'
import { Batches, type Shortage } from './writes/batches.ts'
import { BulkPuts } from './writes/bulk-puts.ts'
import { AppendPipeline } from './writes/pipeline.ts'
import { Writes } from './writes/writes.ts'

export type LeaderDeps = {
  store: Store
  log: PartitionLog
  applier: Applier
  vectors: ReplicaVectors
  /** The lease to which the leader key is bound. */
  lease: Pick<Lease, 'validUntil'>
  indexes: IndexPartitions
  peers: Peers
  /** Reads the time after which all further entries must be dated (logical-clock.ts). */
  timeFloor?(): Promise<number>
  scheduler?: Scheduler
  requests?: RecentRequests
  resources?: () => Resources
  /** Whether the replicas have files that a split can clone. */
  hasClones?: boolean
  clock: Clock
  tracer: Tracer
  appends?: AppendMeter
  logger: Logger
}

/** The time for which a read waits for a transaction's lock. */
const READ_WAIT_MS = 5000
invariant(LOAD_TIMEOUT_MS + READ_WAIT_MS < SHORTEST_CALL_MS, 'a read must end before its caller gives up')

/** The time for which a backup waits for prepared transactions. */
const SETTLE_WAIT_MS = 30_000

export class Leader {
  readonly partition: string
  readonly epoch: number
  readonly history: History
  readonly transactions: Transactions
  readonly changes: Changes
  readonly expiries: Expiries
  readonly replication: Replication
  readonly #deps: LeaderDeps
  readonly #pipeline: AppendPipeline
  readonly #lease: LeaderLease
  readonly #batches: Batches
  readonly #locks: Locks
  readonly #writes: Writes
  readonly #bulkPuts: BulkPuts
  readonly #senders: IndexSenders
  readonly #receiver: IndexReceiver
  readonly #load: LoadSampler
  readonly #buildDeps: IndexBuildDeps
  readonly #sealDeps: SealDeps
  #recounting: Promise<void> | undefined
  /** The last entry that the parts of this leader have been told about. */
  #position: Position
  /** Whether the switch to this child is committed. Its log may not have the schema yet that says so. */
  #hasTakenOver = false
  #stopped = false
  #stopReason = ''

  /**
   * Fences the previous leader with an epoch entry and takes over. That leader must have stepped down or lost its lease.
   * `onFailure` is called if this leader fails later.
   */
  static async begin(
    partition: string,
    node: string,
    deps: LeaderDeps,
    onFailure: (error: Error) => void,
  ): Promise<Leader> {
    const leader = new Leader(partition, deps, onFailure)
    const steps = await Promise.allSettled([leader.#pipeline.propose({ kind: 'epoch', node }), leader.#readTimeFloor()])
    for (const step of steps) if (step.status === 'rejected') throw step.reason
    if (leader.format < BASE_FORMAT) await leader.raiseFormat(BASE_FORMAT)
    leader.transactions.load()
    if (deps.applier.schema) leader.#senders.follow(deps.applier.schema, deps.applier.state.position, false)
    leader.checkFenced()
    return leader
  }

  /** INV-L1: a leader serves only after its own epoch entry. Errors: InvariantViolation, which also stops it. */
  checkFenced(): void {
    try {
      invariant(this.#deps.applier.state.epoch === this.epoch, 'INV-L1: a leader would serve in the epoch of another')
    } catch (error) {
      this.break(error as Error)
      throw error
    }
  }

  private constructor(partition: string, deps: LeaderDeps, onFailure: (error: Error) => void) {
    const { store, log, applier, lease, indexes, peers, clock, tracer, logger } = deps
    this.partition = partition
    this.#deps = deps
    const { requests = new RecentRequests(clock), scheduler = new Scheduler({ clock, logger, requests }) } = deps
    this.#load = new LoadSampler(requests)
    this.#lease = new LeaderLease(lease, clock)
    this.epoch = applier.state.epoch + 1
    this.#position = applier.state.position
    this.#pipeline = new AppendPipeline(log, applier, this.epoch, {
      meter: deps.appends,
      applied: (position, entry) => {
        // The senders and the streams rely on getting every entry once. An error here breaks the pipeline.
        invariant(position === this.#position + 1, 'a leader has missed an applied entry, or got one twice')
        invariant(entry.epoch === this.epoch, 'a leader has applied an entry of another epoch')
        invariant(applier.state.epoch <= this.epoch, 'a leader goes on after an entry of a later epoch')
        this.#position = position
        if (entry.kind === 'schema') this.#senders.follow(entry.schema, position, true)
        this.#senders.push(position, entry)
        this.transactions.applied(entry)
        this.changes.applied(position, entry)
        this.#batches.proposeWaiting()
      },
      onFailure: error => {
        this.stop(error.message)
        onFailure(error)
      },
    })
    const { maxFormat, encryption } = store
    this.#senders = new IndexSenders({ log, indexes, clock, logger, maxFormat, encryption }, partition)
    const proposed = { sealed: () => this.#batches.isSealed, table: () => this.#batches.table }
    this.#receiver = new IndexReceiver({ reader: store.reader, applier, pipeline: this.#pipeline, ...proposed })
    this.#batches = new Batches(store, this.#pipeline, clock, this.#lease, applier.schema, applier.state.time)
    this.#locks = new Locks(clock)
    this.#writes = new Writes(this.#batches, this.#locks, tracer)
    this.changes = new Changes(store, applier, this.#pipeline, this.#lease, clock, this.#batches.origins)
    const { epoch } = this
    const own = {
      batches: this.#batches,
      locks: this.#locks,
      leaderLease: this.#lease,
      room: () => this.#senders.room(),
    }
    const common = { partition, store, applier, clock, scheduler, ...own }
    this.transactions = new Transactions({
      epoch,
      peers,
      logger,
      load: this.#load,
      ...common,
    })
    this.#bulkPuts = new BulkPuts(common)
    const signal = abortedWhen(() => this.#stopped)
    this.expiries = new Expiries({ ...common, pipeline: this.#pipeline, signal })
    const { expiries } = this
    const pipeline = this.#pipeline
    const senders = this.#senders
    const receiver = this.#receiver
    this.replication = new Replication({ ...common, pipeline, load: this.#load, grown: ms => this.changes.grown(ms) })
    this.#buildDeps = { ...common, pipeline, senders, receiver, expiries, signal }
    this.#sealDeps = { ...common, reader: store.reader, senders }
    this.history = new History({ ...common, log, drained: () => this.#drained() })
  }

  /** While this is true, no other node can lead (INV-R7). */
  get holdsLease(): boolean {
    return this.#lease.holds()
  }

  /** The table's UUID. It is undefined for an index partition and before the first schema. */
  get table(): string | undefined {
    const { table, index } = this.#deps.applier.schema ?? {}
    return index ? undefined : table?.tableId
  }

  get schemaVersion(): number {
    return this.#deps.applier.schema?.version ?? 0
  }

  /** The format of the log and the files (engine/store/format.ts). */
  get format(): number {
    return this.#deps.store.reader.format()
  }

  /** Raises the format, which all nodes must be able to read. Errors: NotLeading. */
  async raiseFormat(format: number): Promise<void> {
    await this.#pipeline.propose({ kind: 'format', format })
  }

  /** Appends an entry without effect, unless other entries are in flight. Errors: NotLeading. */
  async repeatEpoch(node: string): Promise<void> {
    if (this.#pipeline.inFlight === 0) await this.#pipeline.propose({ kind: 'epoch', node })
  }

  /** This is false after stepping down. */
  get leads(): boolean {
    return !this.#stopped
  }

  /** Reads an item, waiting for a transaction that has locked it. Errors: NotLeading (INV-R7). */
  get(key: Buffer): Image | undefined | Promise<Image | undefined> {
    const reading = this.#deps.tracer.current()?.child('read')
    return this.#deps.store.items.get(key, image => {
      reading?.end()
      return this.#locks.size > 0 && this.#locks.holder(key) ? this.#getFree(key) : this.#served(key, image)
    })
  }

  /** Skips the items that a transaction has locked. Errors: NotLeading (INV-R7). */
  getMany(keys: Buffer[]): BatchImage[] | Promise<BatchImage[]> {
    const reading = this.#deps.tracer.current()?.child('read')
    return this.#deps.store.items.getMany(keys, images => {
      reading?.end()
      this.#checkReadable()
      return images.map((image, i) => {
        if (image === 'skipped' || (this.#locks.size > 0 && this.#locks.holder(keys[i]!))) return 'skipped'
        this.#load.count(keys[i]!, image?.size)
        return image
      })
    })
  }

  async #getFree(key: Buffer): Promise<Image | undefined> {
    const isFree = await this.#locks.free(key, READ_WAIT_MS)
    if (!isFree || this.#stopped) throw new NotLeading('a transaction holds the item, and its outcome is not known')
    return this.#served(key, this.#deps.store.reader.get(key))
  }

  #served(key: Buffer, image: Image | undefined): Image | undefined {
    this.#checkReadable()
    this.#load.count(key, image?.size)
    return image
  }

  #checkReadable(): void {
    this.#lease.check()
    checkServing(this.#deps.applier.schema, this.#hasTakenOver)
  }

  /** Errors: NotLeading (INV-R7). */
  range({ index, ...range }: RangeRequest): Page | Promise<Page> {
    const reading = this.#deps.tracer.current()?.child('read')
    return this.#deps.store.items.range(rowTableOf(this.#deps.applier.schema, index), range, bytes => {
      reading?.end()
      this.#checkReadable()
      this.#load.count(range.after ?? range.from, bytes)
    })
  }

  /** A search is eventually consistent, and so needs no lease. Errors: DynamoError; NotLeading. */
  search(request: SearchRequest): Promise<Neighbour[]> {
    return this.#deps.vectors.search(request)
  }

  /** Errors: DynamoError; NotLeading. */
  write(command: WriteCommand): Promise<WriteOutcome> {
    this.#load.count(command.key)
    if (this.#stopped) return Promise.reject(new NotLeading(this.#stopReason))
    return this.#deps.store.items.with([command.key], () => this.#writeLoaded(command))
  }

  /** The writes succeed or fail independently. Errors: NotLeading, if none of them was begun. */
  writeMany(commands: WriteCommand[]): Promise<PromiseSettledResult<WriteOutcome>[]> {
    const keys = commands.map(({ key }) => key)
    for (const key of keys) this.#load.count(key)
    if (this.#stopped) return Promise.reject(new NotLeading(this.#stopReason))
    // An exception must not fail the whole call, because the earlier writes have begun.
    const write = async (command: WriteCommand) => this.#writeLoaded(command)
    return this.#deps.store.items.with(keys, () => Promise.allSettled(commands.map(write)))
  }

  #writeLoaded(command: WriteCommand): Promise<WriteOutcome> {
    return this.#senders.hasRoom() && !this.#stopped ? this.#writes.write(command) : this.#writeLater(command)
  }

  async #writeLater(command: WriteCommand): Promise<WriteOutcome> {
    await this.#senders.room()
    if (this.#stopped) throw new NotLeading(this.#stopReason)
    return this.#writes.write(command)
  }

  /** Errors: LeaderError, ThrottlingException. */
  bulkPut(request: BulkRequest): Promise<BulkAnswer> {
    for (const { command } of request.puts) this.#load.count(command.key)
    return this.#stopped ? Promise.reject(new NotLeading(this.#stopReason)) : this.#bulkPuts.call(request)
  }

  /**
   * Receives rows (indexes/receiver.ts). During a split they are passed on, so they wait for the senders like writes.
   */
  async feed(source: string, position: Position, rows: FeedRow[]): Promise<void> {
    const keys = rows.map(({ key }) => key)
    for (const key of keys) this.#load.countFed(key)
    const wait = this.#deps.store.items.with(keys, () => this.#senders.room())
    if (wait) await wait
    return this.#receiver.feed(source, position, rows)
  }

  consumed(source: string): Position {
    return this.#receiver.consumed(source)
  }

  /** Resolves when the index has received all applied entries. Returns undefined if it already has. */
  indexCaughtUp(index: string): Promise<unknown> | undefined {
    return this.#senders.reached(index, this.#deps.applier.state.position)
  }

  /** The size of the writes that are evaluated but not applied. */
  get waitingBytes(): number {
    return this.#batches.waitingBytes
  }

  /** Returns the number of entries by which the index's slowest partition lags. */
  feedLag(index: string): number {
    return this.#senders.lag(index)
  }

  /** This grows with every request and every entry. */
  get activity(): number {
    return this.#load.requests + this.#deps.applier.state.position
  }

  /**
   * Dates all further writes after `time`. Returns the applied position, if no write or transaction is in progress and no
   * other node can lead (INV-R7).
   */
  settledEnd(time: number): Position | undefined {
    this.#batches.time.pass(time)
    const isSettled = this.#batches.isEmpty && this.#pipeline.inFlight === 0 && this.#locks.size === 0
    return isSettled && this.#lease.holds() ? this.#deps.applier.state.position : undefined
  }

  statistics(): PartitionStatistics {
    const { applier, store, requests, resources, hasClones } = this.#deps
    return {
      ...statisticsOf(applier, store, this.#load, this.leads),
      ...(this.#senders.lags && { indexesLag: true }),
      ...(store.foreign.uncounted && { isEstimated: true }),
      ...(store.foreign.spans.length > 0 && { hasForeignRows: true }),
      ...(hasClones && { canFork: true }),
      ...(requests && resources && { process: { ...resources(), requests: requests.count } }),
    }
  }

  /** Whether this is the child of a split, and should count its totals now. */
  get isCountDue(): boolean {
    return isCountDue(this.#deps.store, this.#deps.applier.schema?.filling === true)
  }

  /** Resolves when the totals are exact, or this leader has stopped. Errors: NotLeading; those of the disk. */
  recount(): Promise<void> {
    // The totals of a sealed partition are of no use, and it may give up its items at any time.
    const signal = abortedWhen(() => this.#stopped || this.#batches.isSealed)
    this.#recounting ??= recount({ ...this.#buildDeps, signal }).finally(() => (this.#recounting = undefined))
    return this.#recounting
  }

  /** Estimates the part of the items that precede `key`. */
  shareBefore(key: Buffer): number | undefined {
    return shareBefore(key, this.#deps.store)
  }

  /** Call this as soon as the metadata has a new schema. After a switch, reads then need not wait for `adopt`. */
  expect(schema: PartitionSchema): void {
    if (schema.version > this.schemaVersion && stageOf(schema) === 'serving') this.#hasTakenOver = true
  }

  /** Adopts a newer schema and resolves when it is applied. Errors: NotLeading, also if sealing fails. */
  async adopt({ sharedRoutes, ...schema }: PartitionSchema): Promise<void> {
    if (sharedRoutes) this.#senders.reroute(sharedRoutes)
    if (schema.version <= this.schemaVersion) return
    const takesOver = this.#deps.applier.schema?.filling && !schema.filling
    if (takesOver && this.table !== undefined) await this.#readTimeFloor()
    if (!schema.sealed) this.#locks.open()
    const isSealed = this.#deps.applier.schema?.sealed
    await (schema.sealed && !isSealed ? seal(schema, this.#sealDeps) : this.#batches.adopt(schema))
  }

  /** Runs the schema's backfills, and resolves with the IDs of those whose rows are all delivered. */
  async build(): Promise<string[]> {
    const built = await build(this.#buildDeps)
    await untilSealable(this.#sealDeps)
    return built
  }

  /** Resolves when a sealed partition has delivered all of its rows, or with undefined if it has been reopened. */
  handedOver(): Promise<HandedOver | undefined> {
    return handedOver(this.#sealDeps)
  }

  /** Returns the position up to which no index, backup or archive needs the log. */
  acknowledged(): Position {
    return Math.min(this.delivered, this.history.released())
  }

  get log(): Pick<PartitionLog, 'bytesAfter' | 'pinnedAfter'> {
    return this.#deps.log
  }

  /** The position up to which the indexes, and the successors of a split or merge, have their rows. */
  get delivered(): Position {
    const { applier, store } = this.#deps
    // The children of a fork get their senders only when they have leaders.
    const awaitsChildren = applier.schema?.fork !== undefined && applier.schema.handing === undefined
    const acknowledged = this.#senders.acknowledged()
    return awaitsChildren ? Math.min(acknowledged, store.reader.document<Position>(FORKED_AT)!) : acknowledged
  }

  /** Refuses growth and pauses backfills until it is called without a shortage. */
  limit(shortage: Shortage | undefined): void {
    this.#batches.shortage = shortage
  }

  /** Steps down because the store has failed. The next leader replays the log. */
  break(error: Error): void {
    this.#pipeline.break(error)
  }

  /**
   * Refuses new and unproposed writes, which the next leader will take, and resolves when the proposed ones are
   * applied. Reads continue until `stop`. Errors: NotLeading.
   */
  async retire(): Promise<void> {
    this.#batches.close()
    await this.#batches.drained()
    await this.#pipeline.retire()
  }

  stop(reason: string): void {
    this.#stopped = true
    this.#stopReason ||= reason
    this.#lease.end()
    this.#senders.stop()
    this.#pipeline.stop(reason)
    // This fails the queued batches, which would otherwise wait forever.
    this.#batches.proposeAll()
    this.transactions.stop()
    this.changes.wake()
  }

  /** Continues the logical clock of the earlier leaders, or of the parents. Errors: MetadataUnavailable. */
  async #readTimeFloor(): Promise<void> {
    const { timeFloor } = this.#deps
    if (timeFloor) this.#batches.time.pass(await timeFloor())
  }

  /** Resolves when all evaluated writes and prepared transactions are finished. Errors: NotLeading. */
  async #drained(): Promise<void> {
    await this.#batches.drained()
    if (this.#locks.size > 0 && !(await this.#locks.settled(SETTLE_WAIT_MS)))
      throw new NotLeading('a transaction holds items, and its outcome is not known')
    this.#lease.check()
  }
}

/** Returns the rows to read: the items, or a local index. Errors: NotLeading before the first schema is applied. */
export function rowTableOf(schema: PartitionSchema | undefined, index: string | undefined): RowTable {
  if (index === undefined) return undefined
  if (!schema) throw new NotLeading('the partition does not know its table yet')
  return localIndexNumber(schema.table, index)
}
