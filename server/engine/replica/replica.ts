/**
 * One replica of a partition: its store, its log, and the leader or follower that applies the log to the store.
 *
 * The partition's host calls these steps one at a time. Only `stepDown` and failures can come in between.
 *
 *     step       role afterwards   who applies entries
 *     open       idle              nobody
 *     follow     following         the follower
 *     prepare    prepared          nobody; the store has the whole log
 *     lead       leading           the leader
 *     stepDown   idle              nobody
 *
 * README.md explains why a change of the leader loses no acknowledged write.
 */

import type { PartitionLog, Position } from '../../ports/log/log.ts'
import type { Lease } from '../../ports/metadata/metadata.ts'
import type { RangeRequest } from '../partition/command.ts'
import type { Neighbour, SearchRequest } from '../partition/vector-search.ts'
import { SyncFailed, unreadableStore } from '../store/failure.ts'
import type { BatchImage, Image, Page } from '../store/rows.ts'
import type { Store } from '../store/store.ts'
import { BuildProgress } from './backfill/build-progress.ts'
import type { ReplicaDeps, ReplicaOptions } from './deps.ts'
import { NotLeading } from './errors.ts'
import { Follower } from './follower.ts'
import { ForkParent } from './forks/parent.ts'
import { Leader, type LeaderDeps, rowTableOf } from './leader.ts'
import { Applier } from './log/applier.ts'
import { applyTransfer, checkLogMatches, hashAt, replay, replaysTo, transferEntriesOf } from './log/log-recovery.ts'
import { openLog } from './log/missing-log.ts'
import { ReplicaLog } from './log/replica-log.ts'
import type { AppliedEnd, ReplicaProgress, TransferredEntry, TransferState } from './log/replica-progress.ts'
import { Salvager } from './log/salvager.ts'
import { PauseCheck } from './reads/freshness.ts'
import { checkServing } from './reads/read-guard.ts'
import { ReplicaCheckpoint } from './storage/checkpoint.ts'
import { type DigestAnswer, type DigestQuestion, digestAt } from './storage/digest.ts'
import { ReplicaEncryption } from './storage/encryption.ts'
import { openStore } from './storage/open-store.ts'
import { ReplicaSpace } from './storage/space.ts'
import { ReplicaVectors } from './vectors/replica-vectors.ts'

type Role = 'idle' | 'following' | 'prepared' | 'leading'

export class Replica {
  readonly partition: string
  readonly checkpoints: ReplicaCheckpoint
  readonly log: ReplicaLog
  readonly space: ReplicaSpace
  readonly encryption: ReplicaEncryption
  readonly salvager: Salvager
  readonly build: BuildProgress
  /** Is called once if the store turns out to be damaged. The replica serves nothing from then on. */
  onDamage: (error: Error) => void = () => {}
  readonly #store: Store
  readonly #log: PartitionLog
  readonly #applier: Applier
  readonly #fork: ForkParent | undefined
  readonly #deps: ReplicaDeps
  readonly #options: ReplicaOptions
  readonly #vectors: ReplicaVectors
  readonly #pauses: PauseCheck
  #leader: Leader | undefined
  #follower: Follower | undefined
  /** Whether `prepare` has applied the log to its end. */
  #isPrepared = false
  #checkpointing: Promise<void> | undefined
  #closing: Promise<void> | undefined
  #damage: Error | undefined

  /** Opens the store and replays the log. Errors: Behind; FatalError if either is damaged; LogLost if the store is empty; LogUnavailable. */
  static async open(
    partition: string,
    path: string,
    deps: ReplicaDeps,
    options: ReplicaOptions = {},
  ): Promise<Replica> {
    const store = await openStore(partition, path, deps, options)
    const { clones } = options
    const fork = clones && new ForkParent({ ...deps, partition, store, clones })
    try {
      const applier = new Applier(store, deps.clock)
      if (fork) applier.onFork = (schema, before) => fork.changed(schema, before)
      const log = await openLog(partition, applier.state, deps, options)
      await checkLogMatches(store, log, applier)
      await replay(store, log, applier, { waitsForDisk: true })
      return new Replica(partition, store, log, applier, fork, deps, options)
    } catch (error) {
      // The log has the entries that were replayed.
      await store.abandon().finally(() => fork?.removeClones())
      throw error
    }
  }

  private constructor(
    partition: string,
    store: Store,
    log: PartitionLog,
    applier: Applier,
    fork: ForkParent | undefined,
    deps: ReplicaDeps,
    options: ReplicaOptions,
  ) {
    this.partition = partition
    this.checkpoints = new ReplicaCheckpoint(store, applier, deps.clock, log.start() - 1)
    this.log = new ReplicaLog(partition, store, log, applier, deps.logger)
    this.space = new ReplicaSpace(store, applier)
    this.encryption = new ReplicaEncryption(store, applier, load => this.maintain(load))
    this.salvager = new Salvager(partition, store, applier, deps.clock)
    this.build = new BuildProgress(store.reader, applier)
    this.#store = store
    this.#log = log
    this.#applier = applier
    this.#fork = fork
    this.#deps = deps
    this.#options = options
    this.#pauses = new PauseCheck({ log, applier, clock: deps.clock })
    store.loader.onStall = error => this.#leader?.break(error)
    store.keyspace.onDamage = error => this.#damaged(error)
    this.#vectors = new ReplicaVectors({
      ...deps,
      partition,
      store,
      applier,
      checkReadable: () => this.#checkReadable(),
    })
  }

  /** The error that stopped this replica, if its store is damaged. */
  get damage(): Error | undefined {
    return this.#damage
  }

  /** Returns NotLeading for the request that found the damage, so that it is repeated on another replica. */
  #damaged(cause: Error): Error {
    const damage = unreadableStore(this.#store.path, cause)
    this.#damage = damage
    // The caller of the failing read unwinds first. The store refuses all reads in the meantime.
    queueMicrotask(() => {
      this.onDamage(damage)
      this.#leader?.break(damage)
    })
    return Object.assign(new NotLeading(damage.message), { cause })
  }

  /** Whether the store is closed or being closed. */
  get closed(): boolean {
    return this.#closing !== undefined
  }

  get leader(): Leader | undefined {
    return this.#leader
  }

  get #role(): Role {
    if (this.#leader) return 'leading'
    if (this.#follower) return 'following'
    return this.#isPrepared ? 'prepared' : 'idle'
  }

  get progress(): ReplicaProgress {
    return { applied: this.#applier.state.position, durable: this.checkpoints.durable }
  }

  /** Returns the state for the next leader. Call it after stepping down. */
  transferState(): Pick<TransferState, 'applied' | 'entries'> {
    return transferEntriesOf(this.#store, this.#applier)
  }

  /** Returns the hash of an applied entry, or undefined if it is no longer known. */
  chainAt(position: Position): string | undefined {
    return hashAt(position, this.#store, this.#applier)
  }

  digest(question: DigestQuestion): Promise<DigestAnswer> {
    return digestAt(question, this.#store, this.#applier, this.#deps.clock)
  }

  /** The number of known log entries that are not yet applied. */
  get lag(): number {
    return Math.max(0, this.#log.end() - this.#applier.state.position)
  }

  /** Whether this follower may be far behind, because its log is silent, its disk is stalled or it lacks a key. */
  get isStale(): boolean {
    return !this.#leader && (this.#log.isSilent || this.#applier.isStalled || this.#follower?.lacksKey === true)
  }

  /** Whether a failed sync has undone entries, or a failing disk has kept acknowledged ones from the store. */
  get hasRolledBack(): boolean {
    return this.#applier.owesEntries || this.#damage instanceof SyncFailed
  }

  /** Whether a checkpoint would let the log be trimmed. Otherwise a follower, index or archive is holding it. */
  get holdsLog(): boolean {
    return this.#log.start() >= this.checkpoints.durable
  }

  /**
   * Steps down if necessary and follows the log. If that fails, `onFailure` is called with Behind, InvariantViolation,
   * FatalError or a disk error.
   */
  follow(reason: string, onFailure: (error: Error) => void): void {
    this.stepDown(reason)
    this.#isPrepared = false
    if (this.#follower) return
    const { clock, logger } = this.#deps
    const deps = {
      partition: this.partition,
      store: this.#store,
      log: this.#log,
      applier: this.#applier,
      clock,
      logger,
    }
    this.#follower = new Follower(deps, error => {
      this.#follower = undefined
      onFailure(error)
    })
  }

  /** Stops leading without starting to follow. */
  stepDown(reason: string): void {
    this.#leader?.stop(reason)
    this.#leader = undefined
  }

  /**
   * Applies the log to its current end and restores entries that it has lost (INV-R8). In a leadership transfer, the
   * former leader's state and entries make reading the log unnecessary. `approve` is awaited before a restoration.
   * Errors: Behind; FatalError if the log does not match; LogUnavailable; PositionConflict.
   */
  async prepare(
    known?: AppliedEnd,
    transferred: TransferredEntry[] = [],
    approve?: () => Promise<void>,
  ): Promise<void> {
    // The statistics of a leader need these.
    this.#store.ends.get()
    // A transfer carries only a few entries.
    await this.#whenCurrent(() => this.#follower?.stop())
    this.#follower = undefined
    const isTransferEnough = known && applyTransfer(known, transferred, this.#log, this.#applier)
    if (!isTransferEnough) {
      await this.#log.refresh()
      const hasKnownEnd = known && (await replaysTo(known, this.#store, this.#log, this.#applier))
      if (!hasKnownEnd) await this.log.catchUp(approve)
    }
    this.#isPrepared = true
  }

  /**
   * Starts leading, calling `prepare` if necessary. The caller must hold the leader key under `lease` by the time
   * `held` resolves. Errors: those of `prepare` and `held`; NotLeading if another leader intervened.
   */
  async lead(
    lease: Pick<Lease, 'validUntil'>,
    onFailure: (error: Error) => void,
    held: Promise<void> = Promise.resolve(),
  ): Promise<Leader> {
    if (!this.#isPrepared) await this.prepare()
    this.#isPrepared = false
    // Until the last line there is no `#leader` that a failure could stop, so failures are collected here.
    let broken: Error | undefined
    const beginning = Leader.begin(this.partition, this.#deps.node, this.#leaderDeps(lease), error => {
      broken = error
      if (this.#leader === undefined) return
      this.#leader = undefined
      onFailure(error)
    })
    // This appends the entry of the new epoch, which fences all earlier leaders (INV-L1).
    const leader = await beginning.catch(error => {
      throw broken ?? error
    })
    await held.catch(error => {
      leader.stop('the partition is not held')
      throw error
    })
    if (broken) throw new NotLeading('the leader failed while starting')
    this.#leader = leader
    return leader
  }

  #leaderDeps(lease: Pick<Lease, 'validUntil'>): LeaderDeps {
    const { indexes, peers, timeFloor, scheduler, requests, resources, clock, tracer, appends, logger } = this.#deps
    return {
      store: this.#store,
      log: this.#log,
      applier: this.#applier,
      vectors: this.#vectors,
      lease,
      indexes,
      peers,
      timeFloor,
      scheduler,
      requests,
      resources,
      hasClones: this.#fork !== undefined,
      clock,
      tracer,
      appends,
      logger,
    }
  }

  /**
   * Reads an item with eventual consistency. Errors: NotLeading if the answer could be far behind the leader.
   */
  get(key: Buffer): Image | undefined | Promise<Image | undefined> {
    return this.#whenFresh(() => this.#store.items.get(key, this.#served))
  }

  getMany(keys: Buffer[]): BatchImage[] | Promise<BatchImage[]> {
    return this.#whenFresh(() => this.#store.items.getMany(keys, this.#served))
  }

  /** Reads a page of rows with the same guarantees as `get`. */
  range({ index, ...range }: RangeRequest): Page | Promise<Page> {
    const read = () => this.#store.items.range(rowTableOf(this.#applier.schema, index), range, this.#served)
    return this.#whenFresh(read)
  }

  /** Searches a partition of a vector index with the same guarantees as `get`. */
  search(request: SearchRequest): Promise<Neighbour[]> {
    return Promise.resolve(this.#whenFresh(() => this.#vectors.search(request)))
  }

  /** Refuses a read while this replica is seconds behind, unless no leader is known that could answer instead. */
  #whenFresh<T>(read: () => T | Promise<T>): T | Promise<T> {
    return this.#isBehind() ? this.#whenBehind(read) : this.#whenCurrent(read)
  }

  #isBehind(): boolean {
    return !this.#leader?.holdsLease && (this.#pauses.isBehind() || this.#follower?.isBehind === true)
  }

  async #whenBehind<T>(read: () => T | Promise<T>): Promise<T> {
    const { isLed } = this.#options
    // A long pause ends the lease, and the process then no longer knows which partitions have leaders. The read waits
    // for the replica to catch up, and the caller asks the leader too if that is slow.
    if (!isLed?.()) await this.#pauses.catchingUp
    if (this.#isBehind() && isLed?.()) throw new NotLeading('the replica is behind its log')
    return this.#whenCurrent(read)
  }

  /** Runs `work` when the follower has applied the entries that its log was holding back. */
  #whenCurrent<T>(work: () => T | Promise<T>): T | Promise<T> {
    return this.#follower?.catchUp()?.then(work) ?? work()
  }

  get isLoadingVectors(): boolean {
    return this.#vectors.isLoading
  }

  readonly #served = <T>(rows: T): T => {
    this.#checkReadable()
    this.#deps.requests?.note()
    return rows
  }

  #checkReadable(): void {
    if (this.closed) throw new NotLeading('the replica is closed')
    if (this.#options.halted) throw new NotLeading('the partition is halted')
    const role = this.#role
    const standsStill = role === 'idle' || role === 'prepared' || this.isStale
    if (standsStill && this.#options.isLed?.()) throw new NotLeading('the replica is not following its log')
    checkServing(this.#applier.schema)
  }

  /** Whether changes are waiting for a commit that has not failed yet. */
  get hasUncommitted(): boolean {
    const { hasChanges, failure } = this.#store.keyspace
    return hasChanges && !failure
  }

  /** Whether there is nothing to commit, checkpoint or trim. This is cheap, because a node asks every idle replica. */
  get isAtRest(): boolean {
    if (!this.checkpoints.isSaved) return false
    const start = this.#log.start()
    const { durable } = this.checkpoints
    const hasLogToTrim = this.#role === 'leading' && start <= durable
    return !hasLogToTrim && !this.#store.tail?.needsTrim(Math.min(start - 1, durable))
  }

  get suspension(): Pick<Store, 'isSuspended' | 'unusedMs' | 'suspend'> {
    return this.#store
  }

  /** Makes the files durable and closes them until their next use, unless they are used meanwhile. Errors: the disk's. */
  async suspend(): Promise<void> {
    if (!this.closed && !this.checkpoints.isSaved) await this.checkpoint()
    if (!this.closed) await this.#store.suspend()
  }

  /** Creates a consistent copy of the store at `path`. Errors: NotLeading if it is closed; those of the disk. */
  async copyTo(path: string): Promise<void> {
    if (this.closed) throw new NotLeading('the replica is closed')
    await this.#store.copy(path)
  }

  /** Makes the store durable and trims the log. Reads and writes continue. Errors: those of the disk. */
  checkpoint(): Promise<void> {
    this.#checkpointing ??= this.checkpoints
      .checkpoint(this.#options.savePosition)
      .then(() => this.trim())
      .finally(() => (this.#checkpointing = undefined))
    return this.#checkpointing
  }

  /**
   * INV-R6  An entry is trimmed only when it is durable in the stores of all replicas, including joining ones, received
   * by every index partition, and released by backups and the archive.
   */
  trim(): void {
    const { followers = () => Number.POSITIVE_INFINITY } = this.#options
    if (this.#damage) return
    // The last entry of a shortened log has yet to be compared with the store.
    if (this.#leader && !this.log.isShort)
      this.#log.trim(Math.min(this.progress.durable, this.#leader.acknowledged(), followers()))
    const upTo = this.checkpoints.releaseTail(this.#log)
    if (!this.closed) this.#store.tail?.trim(upTo)
  }

  /** A failed takeover can leave an epoch entry in the log, which an idle leader does not notice, but its followers do. */
  get mayBeFenced(): boolean {
    const followers = this.#leader ? (this.#options.followers?.() ?? 0) : 0
    return Number.isFinite(followers) && followers > this.#applier.state.position
  }

  /** Appends an entry without effect if the leader may be fenced. The conflict makes it step down and catch up. */
  checkNotFenced(): void {
    // The pipeline reports a failed append.
    if (this.mayBeFenced) this.#leader!.repeatEpoch(this.#deps.node).catch(() => {})
  }

  /**
   * Awaits `load`, runs the change that it returns, and commits. The change must alter no row's value. Returns undefined
   * if the replica is closed. Errors: those of the disk.
   */
  async maintain<T>(load: (store: Store) => Promise<() => T>): Promise<T | undefined> {
    const change = await load(this.#store)
    if (this.closed) return undefined
    const result = this.#store.writer.transaction(change)
    await this.#store.commit()
    return result
  }

  /** Resolves when the store is closed. Only the first call reports an error, and a checkpoint reports its own. */
  close(reason: string): Promise<void> {
    return this.#close(reason, () => this.#store.close())
  }

  async #close(reason: string, closeStore: () => Promise<void>): Promise<void> {
    this.stepDown(reason)
    this.#vectors.close()
    this.#store.loader.close()
    await this.#follower?.stop()
    // Whoever began the checkpoint gets its error.
    await this.#checkpointing?.catch(() => {})
    if (this.#closing) return this.#closing.catch(() => {})
    this.#closing = closeStore().finally(() => this.#fork?.removeClones())
    await this.#closing
  }

  /** Closes the store before its deletion. */
  async drop(): Promise<void> {
    await this.#close('the partition is gone', () => this.#store.abandon())
  }
}
