/**
 * The reconcile loop of one partition on this node. Every event triggers it, and its tasks run one at a time. Its states
 * and their transitions are in partition-states.ts.
 *
 * Only tasks open or replace the replica, so it stays the same across the awaits of a task. Events outside a task
 * only make it step down, which is safe at any moment.
 */

import { invariant } from '../../base/invariant.ts'
import { retryUntilAborted } from '../../base/retry.ts'
import { abortedWhen } from '../../base/signal.ts'
import { LeaderError, NotLeading } from '../../engine/replica/errors.ts'
import type { Leader } from '../../engine/replica/leader.ts'
import { Behind } from '../../engine/replica/log-recovery.ts'
import type { Replica } from '../../engine/replica/replica.ts'
import type { TransferState } from '../../engine/replica/replica-progress.ts'
import { isUnreadable, SyncFailed } from '../../engine/store/failure.ts'
import { KeyUnavailable } from '../../ports/encryption/errors.ts'
import { LogLost, PositionConflict } from '../../ports/log/log.ts'
import { holdersOf, type PartitionRecord } from '../state/records.ts'
import { NotConverted } from './conversion.ts'
import type { HostedDeps } from './deps.ts'
import { type Candidate, Election, RACE_RETRY_MS, RETRY_MS } from './election.ts'
import { allowDeletion, isBeingDeleted } from './leaderless-deletion.ts'
import { Leadership } from './leadership.ts'
import { IncomingTransfer } from './leadership-transfer.ts'
import { approveRepair, haltUnlessConfirmed, isDivergence } from './log-history.ts'
import { LogState } from './log-state.ts'
import { openReplica } from './open-replica.ts'
import { removePartition } from './orphan-cleanup.ts'
import { NoRoom } from './partition-files.ts'
import { after, CONDITION, type Condition, OWNERSHIP, type Ownership } from './partition-states.ts'
import { isFinal, isUndecided, repair } from './scrub/rebuild.ts'
import { TaskQueue } from './task-queue.ts'

/** The interval between attempts to rebuild a stopped replica. */
const REPAIR_MS = 3000

export class HostedPartition {
  readonly id: string
  readonly log: LogState
  readonly arrival = new IncomingTransfer()
  /** The number of copies of the file that are being sent to other nodes. */
  outgoingCopies = 0
  readonly #deps: HostedDeps
  readonly #leadership: Leadership
  readonly #election: Election
  readonly #tasks: TaskQueue
  /** This cancels copies when the ownership ends. */
  readonly #leaving = new AbortController()
  #record: PartitionRecord
  #ownership: Ownership = 'hosting'
  #condition: Condition = 'unopened'
  /** This is set in the conditions `open` and `stopped`. */
  #replica: Replica | undefined
  #failure: Error | undefined
  /** A removal is retried until `close`, so nothing that precedes `close` may wait behind it. */
  #isDropping = false
  /** Whether a reconciliation is queued. */
  #isDue = false

  constructor(record: PartitionRecord, deps: HostedDeps) {
    this.id = record.id
    this.#record = record
    this.log = new LogState(record, deps)
    this.#deps = deps
    this.#tasks = new TaskQueue(deps.clock, error => this.#failed(error))
    this.#leadership = new Leadership(record, deps, {
      onFailure: error => this.#leaderFailed(error),
      lost: error => void this.#tasks.add(() => Promise.reject(error)),
      deposed: () => this.trigger(),
      interrupted: () => this.#later(RETRY_MS),
      approveRepair: () => approveRepair(this.#record, this.log, deps),
      leads: () => this.arrival.end(),
    })
    const candidate: Candidate = {
      replicas: () => this.replicas,
      isNonMember: () => this.#isNonMember,
      abstains: () => this.#abstains,
      later: ms => this.#later(ms),
      served: () => (this.#failure = undefined),
    }
    this.#election = new Election(this.#leadership, candidate, deps)
  }

  get replica(): Replica | undefined {
    return this.#replica
  }

  get leader(): Leader | undefined {
    return this.#replica?.leader
  }

  /** Whether the file or log is damaged, or the two disagree. `failure` has the details. */
  get isStopped(): boolean {
    return this.#condition === 'stopped' || this.#condition === 'rebuilding'
  }

  /** The failure that has stopped the replica, if it is stopped. */
  get stoppedBy(): Error | undefined {
    return this.isStopped ? this.#failure : undefined
  }

  get #hasEnded(): boolean {
    return this.#ownership === 'dropped' || this.#ownership === 'closed'
  }

  /** Whether the partition has a known leader. */
  get isLed(): boolean {
    return this.#election.isLedElsewhere || this.leader !== undefined
  }

  /** The current problem, if there is one. */
  get failure(): Error | undefined {
    return this.#failure
  }

  /** Whether the replica cannot open because its table's key is inaccessible to the whole cluster. */
  get isLockedOut(): boolean {
    if (this.#replica || !(this.#failure instanceof KeyUnavailable)) return false
    return this.#deps.encryption?.records.get(this.#record.tableId)?.inaccessible !== undefined
  }

  /** Whether the partition's log is lost, as far as this process knows. */
  get lacksLog(): boolean {
    return this.#replica ? this.#replica.log.isMissing || this.log.isRefused : this.#failure instanceof LogLost
  }

  /** The nodes that may lead the partition. */
  get replicas(): string[] {
    return this.#record.replicas
  }

  get tableId(): string {
    return this.#record.tableId
  }

  /** The nodes that have the partition's file or are copying it. */
  get holders(): string[] {
    return holdersOf(this.#record)
  }

  /** Whether no other node holds the partition. */
  get isAlone(): boolean {
    return this.holders.length === 1
  }

  /** Whether this node is still joining the replicas or has left them. */
  get #isNonMember(): boolean {
    return !this.#record.replicas.includes(this.#deps.node)
  }

  /** The target of an outgoing leadership transfer. */
  get successor(): Promise<string | undefined> | undefined {
    return this.#leadership.successor
  }

  /** Whether this node stays out of elections, because it is leaving or its disk is failing. */
  get #abstains(): boolean {
    return this.#ownership !== 'hosting' || (this.#deps.disk.isFailing && !this.isAlone)
  }

  /** Whether this replica can accept a leadership transfer. */
  get isAble(): boolean {
    const isWell = this.#condition === 'open' && !this.#replica?.isStale && !this.log.isHeld
    return isWell && this.#deps.leaseKeeper.lease !== undefined && !this.#abstains && !this.#isNonMember
  }

  /** Whether another process can take over without interrupting a copy, a transfer, a repair or re-encryption. */
  get isMovable(): boolean {
    const isEncrypting = (this.#replica?.encryption.progress?.phase ?? 'done') !== 'done'
    return this.isAble && this.isLed && this.outgoingCopies === 0 && !this.arrival.finished && !isEncrypting
  }

  /** Resolves when the queued tasks are done. */
  get settled(): Promise<void> {
    return this.#tasks.settled
  }

  assign(record: PartitionRecord): void {
    this.#record = record
    this.#leadership.assign(record)
    this.trigger()
  }

  trigger(): void {
    if (this.#isDue || this.#hasEnded) return
    this.#isDue = true
    const reconcile = () => {
      this.#isDue = false
      return this.#reconcile()
    }
    void this.#tasks.add(() => this.#deps.turns.run(reconcile))
  }

  /** Steps down immediately, without waiting for queued tasks. */
  leaseLost(): void {
    this.#replica?.stepDown('the lease has run out')
    this.trigger()
  }

  /** Steps down and stays out of elections until the record names a new log. */
  hold(): Promise<void> {
    this.log.hold()
    this.#replica?.stepDown('the log is lost')
    this.trigger()
    return this.settled
  }

  /** Stops competing for leadership. A current leader serves until `handOver`. */
  leave(): void {
    this.#ownership = after(OWNERSHIP, this.#ownership, 'leave')
    this.#leaving.abort(new Error('this node is giving up the partition'))
  }

  /** Transfers leadership if possible. It does not wait for a replica that is still opening, which can take hours. */
  async handOver(): Promise<void> {
    if (this.#replica && !this.#isDropping) await this.#tasks.add(() => this.#handOver())
  }

  /** Accepts a leadership transfer and resolves when this node leads. */
  succeed(transfer: TransferState): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    void this.#tasks.add(async () => {
      const replica = this.#replica
      const { lease } = this.#deps.leaseKeeper
      if (!replica || !lease || !this.isAble) return reject(new NotLeading('this replica cannot lead'))
      resolve(this.#leadership.takeOver(replica, lease, transfer))
      await promise
      await this.#leadership.serve(replica, lease)
    })
    return promise.finally(() => this.arrival.end())
  }

  /** Whether `replica` is the current one, is not stopped, and stays in this process. */
  holds(replica: Replica): boolean {
    return this.#replica === replica && this.#condition === 'open' && this.#ownership === 'hosting'
  }

  /** Stops a replica whose rows are wrong. A leader first transfers leadership, preferably to `to`. */
  distrust(error: Error, to?: string): Promise<void> {
    return this.#tasks.add(async () => {
      if (!isUndecided(error)) await this.#handOver(to)
      throw error
    })
  }

  /**
   * Removes the replica, and with `isGone` the log too. It retries, because a table's deletion waits for the leader
   * key.
   */
  async drop(isGone: boolean): Promise<void> {
    this.#isDropping = true
    this.leave()
    await this.#tasks.add(async () => {
      const { leaseKeeper, followers, clock } = this.#deps
      this.#ownership = after(OWNERSHIP, this.#ownership, 'drop')
      this.#tasks.cancel()
      followers.forget(this.id)
      const undo = async () => {
        await removePartition(this.id, this.#replica, isGone, this.#deps)
        if (leaseKeeper.lease) await this.#leadership.key.release(leaseKeeper.lease)
      }
      await retryUntilAborted(
        clock,
        { pauseMs: RETRY_MS, signal: abortedWhen(() => this.#ownership === 'closed') },
        undo,
      )
    })
  }

  /** Closes the replica for another process of this node, which also becomes the leader if this one is. */
  async release(): Promise<void> {
    const { leaseKeeper, logger } = this.#deps
    this.leave()
    await this.#tasks.add(async () => {
      this.#ownership = after(OWNERSHIP, this.#ownership, 'close')
      const replica = this.#replica
      if (replica?.leader) await this.#leadership.stepDownForMove(replica, replica.leader)
    })
    // The key is released first, so that another node takes over if closing or opening the file is slow.
    const { lease } = leaseKeeper
    if (lease) await this.#leadership.releaseToOwnNode(lease)
    await this.close().catch(err => logger.warn({ err, partition: this.id }, 'a replica was not closed cleanly'))
  }

  async close(): Promise<void> {
    this.leave()
    this.#ownership = after(OWNERSHIP, this.#ownership, 'close')
    this.#tasks.cancel()
    await this.#tasks.settled
    await this.#replica?.close('this node is closing')
  }

  async #handOver(to?: string): Promise<void> {
    const { lease } = this.#deps.leaseKeeper
    const replica = this.#replica
    if (replica?.leader && lease && !this.isAlone) await this.#leadership.handOver(replica, replica.leader, lease, to)
  }

  #setReplica<R extends Replica | undefined>(replica: R): R {
    this.#replica = replica
    this.#condition = after(CONDITION, this.#condition, replica ? 'open' : 'close')
    return replica
  }

  #later(ms: number): void {
    this.#tasks.later(ms, () => this.trigger())
  }

  /** Each step returns if it cannot reach its goal now, and a later event or `#later` begins again at the top. */
  async #reconcile(): Promise<void> {
    if (this.#hasEnded || (this.#ownership === 'leaving' && (this.leader || !this.#replica))) return
    this.#tasks.cancel()

    // 1. Close a file that belongs to another log, or that must be recovered.
    if (this.log.differsFrom(this.#record)) await this.#startOver()
    if (this.#replica?.damage instanceof SyncFailed && !this.isStopped) {
      // INV-F2: the file is recovered only when no copy has it open.
      if (this.outgoingCopies > 0) return this.#later(RETRY_MS)
      await this.#replica.close('its file could not be synced').finally(() => this.#setReplica(undefined))
    }

    // 2. Have a file that is open and can be trusted.
    if (this.isStopped)
      return this.#repair().catch(err => {
        this.#deps.logger.debug({ err, partition: this.id }, 'a stopped replica was not rebuilt; retrying')
        this.#later(REPAIR_MS)
      })
    if (this.isLockedOut && (await this.#allowDeletion())) return this.#later(REPAIR_MS)
    const replica = this.#replica ?? this.#setReplica(await this.#open())

    // 3. Have its log.
    if (this.log.isHeld || replica.log.isDetached || (replica.log.isMissing && !replica.leader))
      return this.#awaitLog(replica)

    // 4. Lead or follow.
    const { lease } = this.#deps.leaseKeeper
    if (!lease) return this.#leadership.follow(replica, 'there is no lease')
    if (this.#deps.disk.isFailing && !replica.leader && isBeingDeleted(this.#record)) {
      this.#later(RETRY_MS)
      if (await this.#allowDeletion(replica)) return
    }
    await this.#election.run(replica, lease)
  }

  /** Without its log, a replica serves eventually consistent reads until the log is back or renewed. */
  async #awaitLog(replica: Replica): Promise<void> {
    this.#leadership.follow(replica, 'the log is lost')
    this.#election.isLedElsewhere = false
    await this.#leadership.giveUp()
    if (!this.log.isHeld) await replica.log.find()
    if (this.log.isHeld || replica.log.isMissing) return this.#later(this.log.searchPauseMs)
    if (replica.log.isDetached) await this.#startOver()
    this.#later(0)
  }

  /** Closes the file and forgets what was wrong with it, so that it is opened with the record's log. */
  async #startOver(): Promise<void> {
    const replica = this.#replica
    this.#setReplica(undefined)
    this.#condition = after(CONDITION, this.#condition, 'resume')
    this.log.reset(this.#record)
    this.#failure = undefined
    await this.#discard(replica, 'it gets a log')
  }

  /** Closes a replica whose file is about to be opened again or replaced. */
  async #discard(replica: Replica | undefined, reason: string): Promise<void> {
    await replica?.close(reason).catch(err => {
      this.log.rolledBack()
      this.#deps.logger.warn({ err, partition: this.id }, 'a replica was not closed cleanly')
    })
  }

  async #open(): Promise<Replica> {
    // These failures stay visible to the controller during the retry, because they are likely to recur.
    if (![NoRoom, NotConverted, KeyUnavailable, LogLost].some(kind => this.#failure instanceof kind))
      this.#failure = undefined
    const room = this.#deps.idleFiles.makeRoom()
    if (room) await room
    const replica = await openReplica(this.#record, this.#deps, this.#leaving.signal)
    this.#failure = undefined
    this.log.opened(replica)
    replica.onDamage = error => void this.#tasks.add(() => Promise.reject(error))
    if (replica.progress.applied > 0) this.#election.delay.opened()
    return replica
  }

  /** Handles a leader that stepped down because it could not append or apply. */
  #leaderFailed(error: Error): void {
    const { logger } = this.#deps
    if (this.#replica?.damage) return
    if (isDivergence(error)) {
      void this.#tasks.add(() => Promise.reject(error))
    } else if (error instanceof PositionConflict) {
      logger.warn({ err: error, partition: this.id }, 'another leader has appended: this one has stepped down')
    } else {
      const message = 'a leader failed and stepped down; the next leader continues from the log'
      if (!this.#deps.disk.reportError(error)) logger.error({ err: error, partition: this.id }, message)
      this.#election.delay.backOff(RETRY_MS)
    }
    this.trigger()
  }

  /** Handles the error of a task. It runs before the next task. */
  async #failed(thrown: Error): Promise<void> {
    if (this.#hasEnded || thrown === this.#leaving.signal.reason) return
    const error = this.#replica?.damage ?? thrown
    // Only a repair ends the stop, because the rows may be wrong.
    if (this.isStopped && !isFinal(error)) return this.#later(REPAIR_MS)
    this.#failure = error
    if (error instanceof Behind && !this.isAlone) return this.#rebuild(error)
    const isDisk = this.#deps.disk.reportError(error)
    if (isFinal(error) && !isDisk) this.#condition = after(CONDITION, this.#condition, 'stop')
    this.#deps.reportFailure(this, error)
    const hasLostRace = error instanceof PositionConflict || error instanceof LeaderError
    if (this.isStopped) this.#replica?.stepDown(error.message)
    // A leader keeps serving while its lease lasts.
    if (!this.leader) {
      if (this.#replica && !hasLostRace)
        this.#election.delay.backOff(this.log.isRefused ? this.log.searchPauseMs : RETRY_MS)
      if (error instanceof LogLost && this.#replica?.log.isMissing === false) this.log.refuse()
      // On a failing disk, a follower would fail again immediately.
      if (!this.isStopped && !isDisk) this.#leadership.follow(this.#replica, error.message)
      if (!hasLostRace) await this.#leadership.giveUp()
    }
    if (isDivergence(error)) this.#later(0)
    else if (this.isStopped || (!this.#replica && this.lacksLog)) this.#later(REPAIR_MS)
    else this.#later(hasLostRace ? RACE_RETRY_MS : RETRY_MS)
  }

  /** Tries to rebuild a stopped replica from the leader's file. */
  async #repair(): Promise<void> {
    const { lease } = this.#deps.leaseKeeper
    const failure = this.stoppedBy
    invariant(failure !== undefined, 'a replica is repaired although no failure has stopped it')
    if (!lease) return
    const mayHalt = isDivergence(failure) && this.#deps.logs.isShared
    if (mayHalt && (await haltUnlessConfirmed(this.#record, this.#replica, this.#deps))) return this.#later(REPAIR_MS)
    if (this.isAlone && isUnreadable(failure)) await this.#allowDeletion()
    if (this.isAlone) return
    this.#later(REPAIR_MS)
    const holder = await this.#leadership.key.holder(lease)
    if (holder.kind === 'own') await this.#leadership.giveUp()
    if (holder.kind !== 'other') return
    await this.#discard(this.#replica, 'it is rebuilt')
    this.#setReplica(undefined)
    if (!(await repair(this.id, holder.node, failure, this.#deps, this.#leaving.signal))) return
    this.#condition = after(CONDITION, this.#condition, 'resume')
    this.#later(0)
  }

  #allowDeletion(replica?: Replica): Promise<boolean> {
    return allowDeletion(this.#record, this.#leadership.key, this.#deps, replica)
  }

  /** Closes a replica whose next entry is already trimmed. Reopening it copies another replica's file. */
  async #rebuild(error: Behind): Promise<void> {
    this.#deps.logger.warn({ err: error, partition: this.id }, 'a replica is too far behind its log: it is rebuilt')
    await this.#discard(this.#replica, 'it is rebuilt')
    this.#setReplica(undefined)
    await this.#leadership.giveUp()
    this.#later(RACE_RETRY_MS)
  }
}
