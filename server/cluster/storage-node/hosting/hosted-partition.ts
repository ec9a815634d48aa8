/**
 * One partition on this node. It turns calls and outcomes into the events of partition-transitions.ts, and performs the
 * actions that result. Tasks run one at a time, and every change of the surroundings triggers a reconciliation.
 */

import { retryUntilAborted } from '../../../base/async/retry.ts'
import { abortedWhen } from '../../../base/async/signal.ts'
import { NotLeading } from '../../../engine/replica/errors.ts'
import type { Leader } from '../../../engine/replica/leader.ts'
import type { TransferState } from '../../../engine/replica/log/replica-progress.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import { isUnreadable, SyncFailed } from '../../../engine/store/failure.ts'
import type { Lease } from '../../../ports/metadata/metadata.ts'
import { holdersOf, type PartitionRecord } from '../../state/records.ts'
import { isUndecided, repair } from '../copies/rebuild.ts'
import { type Candidate, Election, RETRY_MS } from '../leadership/election.ts'
import { allowDeletion, isBeingDeleted } from '../leadership/leaderless-deletion.ts'
import { Leadership } from '../leadership/leadership.ts'
import { IncomingTransfer } from '../leadership/leadership-transfer.ts'
import { approveRepair, haltUnlessConfirmed } from '../leadership/log-history.ts'
import { LogState } from '../leadership/log-state.ts'
import type { HostedDeps } from '../opening/deps.ts'
import { openReplica } from '../opening/open-replica.ts'
import { stagger } from '../opening/stagger.ts'
import { AwaitsClone } from '../stores/forks.ts'
import { removePartition } from '../stores/orphan-cleanup.ts'
import { classify } from './partition-failure.ts'
import {
  type Action,
  type Facts,
  type Failure,
  hasEnded,
  INITIAL,
  isStopped,
  type Notice,
  replicaOf,
  type TaskEvent,
} from './partition-states.ts'
import { afterNotice, afterStep, REPAIR_MS } from './partition-transitions.ts'
import { TaskQueue } from './task-queue.ts'

export class HostedPartition {
  readonly id: string
  readonly log: LogState
  readonly arrival = new IncomingTransfer()
  /** The number of copies of the store that are being sent to other nodes. */
  outgoingCopies = 0
  readonly #deps: HostedDeps
  readonly #leadership: Leadership
  readonly #election: Election
  readonly #tasks: TaskQueue
  /** This cancels copies when the ownership ends. */
  readonly #leaving = new AbortController()
  #record: PartitionRecord
  #state = INITIAL
  /** Whether a reconciliation is queued. */
  #isDue = false

  constructor(record: PartitionRecord, deps: HostedDeps) {
    this.id = record.id
    this.#record = record
    this.log = new LogState(record, deps)
    this.#deps = deps
    this.#tasks = new TaskQueue(deps.clock, error => this.#fail(error))
    this.#leadership = new Leadership(record, deps, {
      onFailure: error =>
        this.#notice({
          kind: 'leader-failed',
          failure: classify(error),
          isDamaged: this.replica?.damage !== undefined,
        }),
      lost: error => this.#queueFailure(error),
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
      served: () => this.#step({ kind: 'served' }),
    }
    this.#election = new Election(this.#leadership, candidate, deps)
    // This wait takes no turn, because it would delay the elections of other partitions.
    if (record.isAdded || (record.isFork && record.schema?.filling))
      void this.#tasks.add(() => stagger(record, deps, this.#leaving.signal))
  }

  get replica(): Replica | undefined {
    return replicaOf(this.#state)
  }

  get leader(): Leader | undefined {
    return this.replica?.leader
  }

  /** Whether the store or log is damaged, or the two disagree. `failure` has the details. */
  get isStopped(): boolean {
    return isStopped(this.#state)
  }

  /** The failure that has stopped the replica, if it is stopped. */
  get stoppedBy(): Error | undefined {
    return this.isStopped ? this.failure : undefined
  }

  /** Whether this is the child of a split that is waiting for its store. */
  get isUnborn(): boolean {
    return this.#state.condition.kind === 'unborn'
  }

  /** Whether the partition has a known leader. */
  get isLed(): boolean {
    return this.#election.isLedElsewhere || this.leader !== undefined
  }

  /** The current problem, if there is one. */
  get failure(): Error | undefined {
    return this.#state.condition.failure?.error
  }

  /** Whether the replica cannot open because its table's key is inaccessible to the whole cluster. */
  get isLockedOut(): boolean {
    return !this.replica && this.#state.condition.failure?.kind === 'no-key' && this.#isKeyInaccessible
  }

  get #isKeyInaccessible(): boolean {
    return this.#deps.encryption?.records.get(this.#record.tableId)?.inaccessible !== undefined
  }

  /** Whether the partition's log is lost, as far as this process knows. */
  get lacksLog(): boolean {
    const { replica } = this
    return replica ? replica.log.isMissing || this.log.isRefused : this.#state.condition.failure?.kind === 'log-lost'
  }

  /** The nodes that may lead the partition. */
  get replicas(): string[] {
    return this.#record.replicas
  }

  get tableId(): string {
    return this.#record.tableId
  }

  /** The nodes that have the partition's store or are copying it. */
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
    return this.#state.ownership !== 'hosting' || (this.#deps.disk.isFailing && !this.isAlone)
  }

  /** Whether this replica can accept a leadership transfer. */
  get isAble(): boolean {
    const isWell = this.#state.condition.kind === 'open' && !this.replica?.isStale && !this.log.isHeld
    return isWell && this.#deps.leaseKeeper.lease !== undefined && !this.#abstains && !this.#isNonMember
  }

  /** Whether another process can take over without interrupting a copy, a split, a transfer, a repair or re-encryption. */
  get isMovable(): boolean {
    const isEncrypting = (this.replica?.encryption.progress?.phase ?? 'done') !== 'done'
    return this.isAble && this.isLed && !this.isCopied && !this.arrival.finished && !isEncrypting
  }

  /** Whether a copy for another node, or a clone for a split, shares the replica's files. */
  get isCopied(): boolean {
    return this.outgoingCopies > 0 || this.#deps.forks.has(this.id)
  }

  /** Resolves when the queued tasks are done. */
  get settled(): Promise<void> {
    return this.#tasks.settled
  }

  get record(): PartitionRecord {
    return this.#record
  }

  assign(record: PartitionRecord): void {
    this.#record = record
    this.#leadership.assign(record)
    if (record.schema) this.leader?.expect(record.schema)
    this.trigger()
  }

  trigger(): void {
    if (this.#isDue || hasEnded(this.#state)) return
    this.#isDue = true
    const reconcile = () => {
      this.#isDue = false
      return this.#step({ kind: 'reconcile' })
    }
    void this.#tasks.add(() => (this.arrival.finished ? reconcile() : this.#deps.turns.run(this, reconcile)))
  }

  /** Steps down immediately, without waiting for queued tasks. */
  leaseLost(): void {
    this.#notice({ kind: 'lease-lost' })
  }

  /** Steps down and stays out of elections until the record names a new log. */
  hold(): Promise<void> {
    this.#notice({ kind: 'hold' })
    return this.settled
  }

  /** Stops competing for leadership. A current leader serves until `handOver`. */
  leave(): void {
    this.#notice({ kind: 'leave' })
  }

  /** Transfers leadership if possible. It does not wait for a replica that is still opening, which can take hours. */
  async handOver(): Promise<void> {
    const isGoing = this.#state.ownership === 'dropping' || hasEnded(this.#state)
    if (this.replica && !isGoing) await this.#tasks.add(() => this.#handOver())
  }

  /**
   * Prepares to receive the leadership. Requests wait during the transfer, so this partition's task starts at once,
   * ahead of other partitions.
   */
  expect(): void {
    this.arrival.begin(this.#deps.clock)
    this.#deps.turns.startNow(this)
  }

  /** Accepts a leadership transfer and resolves when this node leads. */
  succeed(transfer: TransferState): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    void this.#tasks.add(async () => {
      const { replica } = this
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
    return this.replica === replica && this.#state.condition.kind === 'open' && this.#state.ownership === 'hosting'
  }

  /** Stops a replica whose rows are wrong. A leader first transfers leadership, preferably to `to`. */
  distrust(error: Error, to?: string): Promise<void> {
    return this.#tasks.add(async () => {
      if (!isUndecided(error)) await this.#handOver(to)
      await this.#fail(error)
    })
  }

  /**
   * Removes the replica, and with `isGone` the log too. It retries, because a table's deletion waits for the leader
   * key.
   */
  drop(isGone: boolean): Promise<void> {
    this.#notice({ kind: 'drop' })
    return this.#tasks.add(() => this.#step({ kind: 'remove', isGone }))
  }

  /** Closes the replica for another process of this node, which also becomes the leader if this one is. */
  async release(): Promise<void> {
    const { leaseKeeper, logger } = this.#deps
    this.leave()
    await this.#tasks.add(async () => {
      this.#notice({ kind: 'close' })
      const { replica } = this
      if (replica?.leader) await this.#leadership.stepDownForMove(replica, replica.leader)
    })
    // The key is released first, so that another node takes over if closing or opening the store is slow.
    const { lease } = leaseKeeper
    if (lease) await this.#leadership.releaseToOwnNode(lease)
    await this.close().catch(err => logger.warn({ err, partition: this.id }, 'a replica was not closed cleanly'))
  }

  async close(): Promise<void> {
    this.#notice({ kind: 'close' })
    await this.#tasks.settled
    await this.replica?.close('this node is closing')
  }

  async #handOver(to?: string): Promise<void> {
    const { lease } = this.#deps.leaseKeeper
    const { replica } = this
    if (replica?.leader && lease && !this.isAlone) await this.#leadership.handOver(replica, replica.leader, lease, to)
  }

  #later(ms: number): void {
    this.#tasks.later(ms, () => this.trigger())
  }

  #queueFailure(error: Error): void {
    void this.#tasks.add(() => this.#fail(error))
  }

  /** Handles an error within a task. Damage of the store explains whatever else went wrong. */
  #fail(thrown: Error): Promise<void> {
    if (thrown === this.#leaving.signal.reason) return this.#step({ kind: 'cancelled' })
    return this.#step({ kind: 'failed', failure: classify(this.replica?.damage ?? thrown) })
  }

  #notice(notice: Notice): void {
    const { state, actions } = afterNotice(this.#state, notice)
    this.#state = state
    for (const effect of actions) this.#perform(effect)
  }

  /** Only tasks call this. Errors: InvariantViolation if the step is refused; those of the actions. */
  async #step(step: TaskEvent): Promise<void> {
    const { state, actions } = afterStep(this.#state, step, this.#facts(step))
    this.#state = state
    for (const action of actions) {
      // Nothing may come between a decision and its effects, so only work is awaited.
      const work = this.#perform(action)
      if (work instanceof Promise) await work
    }
  }

  #facts(step: TaskEvent): Facts {
    const { log } = this
    const replica = step.kind === 'opened' ? step.replica : this.replica
    return {
      lease: this.#deps.leaseKeeper.lease,
      isAlone: this.isAlone,
      isLeading: replica?.leader !== undefined,
      isDiskFailing: this.#deps.disk.isFailing,
      isBeingDeleted: isBeingDeleted(this.#record),
      isKeyInaccessible: this.#isKeyInaccessible,
      hasFailedSync: replica?.damage instanceof SyncFailed,
      isBeingCopied: this.outgoingCopies > 0,
      log: {
        hasChanged: log.differsFrom(this.#record),
        isHeld: log.isHeld,
        isMissing: replica?.log.isMissing === true,
        isDetached: replica?.log.isDetached === true,
        isRefused: log.isRefused,
        searchPauseMs: log.searchPauseMs,
      },
    }
  }

  /** Returns a promise if the action is work. */
  #perform(action: Action): unknown {
    switch (action.kind) {
      case 'trigger':
        return this.trigger()
      case 'retry':
        return this.#later(action.ms)
      case 'cancel-retry':
        return this.#tasks.cancel()
      case 'cancel-copies':
        return this.#leaving.abort(new Error('this node is giving up the partition'))
      case 'step-down':
        return this.replica?.stepDown(action.reason)
      case 'follow':
        return this.#leadership.follow(this.replica, action.reason)
      case 'forget-leader':
        return (this.#election.isLedElsewhere = false)
      case 'back-off':
        return this.#election.delay.backOff(action.ms)
      case 'hold-log':
        return this.log.hold()
      case 'refuse-log':
        return this.log.refuse()
      case 'reset-log':
        return this.log.reset(this.#record)
      case 'queue-failure':
        return this.#queueFailure(action.error)
      case 'report-failure':
        return this.#deps.reportFailure(this, action.error)
      case 'report-disk':
        return this.#deps.disk.reportError(action.error)
      case 'log':
        return this.#deps.logger[action.level]({ err: action.error, partition: this.id }, action.message)
      case 'open':
        return this.#open()
      case 'close-store':
        return this.#closeStore(action.replica)
      case 'close-unsynced':
        return this.#closeUnsynced(action.replica)
      case 'discard':
        return this.#discard(action.replica, 'it gets a log')
      case 'give-up':
        return this.#leadership.giveUp()
      case 'seek-log':
        return this.#seekLog(action.replica)
      case 'consider-deletion':
        return this.#allowDeletion(action.replica).then(isAllowed =>
          this.#step({ kind: 'deletion-considered', isAllowed }),
        )
      case 'elect':
        return this.#election.run(action.replica, action.lease)
      case 'repair':
        return this.#repair(action.failure, action.lease).catch(err => {
          this.#deps.logger.debug({ err, partition: this.id }, 'a stopped replica was not rebuilt; retrying')
          this.#later(REPAIR_MS)
        })
      case 'remove':
        return this.#remove(action.isGone)
      default:
        return action satisfies never
    }
  }

  async #open(): Promise<void> {
    await this.log.releaseReplaced()
    const room = this.#deps.idleStores.makeRoom()
    if (room) await room
    const replica = await openReplica(this.#record, this.#deps, this.#leaving.signal).catch(error => {
      if (!(error instanceof AwaitsClone)) throw error
    })
    if (!replica) return this.#step({ kind: 'no-clone' })
    this.log.opened(replica)
    replica.onDamage = error => this.#queueFailure(error)
    if (replica.progress.applied > 0) this.#election.delay.opened()
    await this.#step({ kind: 'opened', replica })
  }

  async #closeStore(replica: Replica): Promise<void> {
    await this.#discard(replica, 'it is rebuilt')
    await this.#step({ kind: 'store-closed' })
  }

  async #closeUnsynced(replica: Replica): Promise<void> {
    await replica.close('its store could not be synced').finally(() => this.#step({ kind: 'store-closed' }))
    await this.#step({ kind: 'reopen' })
  }

  /** Closes a replica whose store is about to be opened again or replaced. */
  async #discard(replica: Replica, reason: string): Promise<void> {
    await replica.close(reason).catch(err => {
      this.log.rolledBack()
      this.#deps.logger.warn({ err, partition: this.id }, 'a replica was not closed cleanly')
    })
  }

  async #seekLog(replica: Replica): Promise<void> {
    if (!this.log.isHeld) await replica.log.find()
    await this.#step({ kind: 'log-sought' })
  }

  /** Tries to rebuild a stopped replica from the leader's store. */
  async #repair({ kind, error }: Failure, lease: Lease): Promise<void> {
    const { replica } = this
    const mayHalt = kind === 'diverged' && this.#deps.logs.isRemote
    if (mayHalt && (await haltUnlessConfirmed(this.#record, replica, this.#deps))) return this.#later(REPAIR_MS)
    if (this.isAlone && isUnreadable(error)) await this.#allowDeletion()
    if (this.isAlone) return
    this.#later(REPAIR_MS)
    const holder = await this.#leadership.key.holder(lease)
    if (holder.kind === 'own') await this.#leadership.giveUp()
    if (holder.kind !== 'other') return
    if (replica) await this.#closeStore(replica)
    const isRepaired = await repair(this.id, holder.node, error, this.#deps, this.#leaving.signal)
    if (isRepaired) await this.#step({ kind: 'repaired' })
  }

  #allowDeletion(replica?: Replica): Promise<boolean> {
    return allowDeletion(this.#record, this.#leadership.key, this.#deps, replica)
  }

  async #remove(isGone: boolean): Promise<void> {
    const { leaseKeeper, followers, clock } = this.#deps
    followers.forget(this.id)
    this.#deps.forks.forget(this.id)
    const signal = abortedWhen(() => this.#state.ownership === 'closed')
    await retryUntilAborted(clock, { pauseMs: RETRY_MS, signal }, async () => {
      await removePartition(this.id, this.replica, isGone, this.#deps)
      if (leaseKeeper.lease) await this.#leadership.key.release(leaseKeeper.lease)
    })
  }
}
