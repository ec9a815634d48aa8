/** Hosts the partitions that the metadata assigns to this storage node, and answers other nodes' calls about them. */

import pLimit from 'p-limit'
import type { Periodic } from '../../base/async/periodic.ts'
import { retryUntilAborted } from '../../base/async/retry.ts'
import { abortedWhen } from '../../base/async/signal.ts'
import { eventLoopOf } from '../../base/load/event-loop-meter.ts'
import type { Job } from '../../base/scheduler/job.ts'
import type { Scheduler } from '../../base/scheduler/scheduler.ts'
import { NotLeading } from '../../engine/replica/errors.ts'
import type { Leader } from '../../engine/replica/leader.ts'
import type { ReplicaProgress, TransferState } from '../../engine/replica/log/replica-progress.ts'
import type { CopyRequest } from '../../engine/replica/node-client.ts'
import type { Replica } from '../../engine/replica/replica.ts'
import { Differing, type DigestAnswer, type DigestQuestion, type Finding } from '../../engine/replica/storage/digest.ts'
import { isUnreadable } from '../../engine/store/failure.ts'
import { KeyUnavailable, NoKeyConfigured } from '../../ports/encryption/errors.ts'
import { LogLost, type Position } from '../../ports/log/log.ts'
import { LEADERS } from '../../ports/metadata/keys.ts'
import type { MetadataChange, MetadataEntry } from '../../ports/metadata/metadata.ts'
import type { ReplicaRecovery } from '../state/installation/recovery-calls.ts'
import type { EndsAnswer, IoWaits } from '../state/leaders.ts'
import type { LeaderRecord } from '../state/records.ts'
import type { ReplicaReport } from '../state/reports/replica-reports.ts'
import { EndJournal } from './calls/end-journal.ts'
import { replicaRecovery } from './calls/replica-recovery.ts'
import { reportOf, standingOf } from './calls/replica-report.ts'
import { ServedTables } from './calls/served-tables.ts'
import { sendBuilt, sendCopy } from './copies/copy-transfer.ts'
import { DetachedHost } from './detached/detached-host.ts'
import { type HostDeps, hostParts } from './host-parts.ts'
import { Assignments, watchAssignments } from './hosting/assignments.ts'
import type { HostedPartition } from './hosting/hosted-partition.ts'
import { reencryptionJobs } from './jobs/reencryption.ts'
import { tokenCleanup } from './jobs/token-cleanup.ts'
import { RETRY_MS } from './leadership/election.ts'
import { isDivergence } from './leadership/log-history.ts'
import type { OwnFitness } from './leadership/own-fitness.ts'
import type { FailedPartition, HostedDeps } from './opening/deps.ts'
import { failureOf } from './opening/open-replica.ts'
import type { FollowerProgress } from './peers/follower-progress.ts'
import { NO_SCRUBBING, Scrubber } from './scrub/scrubber.ts'
import { shrinkerJobs } from './space/shrinker.ts'
import { SpaceGuard } from './space/space-guard.ts'
import type { IdleStores } from './stores/idle-stores.ts'
import { removeOrphans } from './stores/orphan-cleanup.ts'
import { diskUsage } from './tasks/disk-usage.ts'
import { logEndRecorder } from './tasks/log-end-recorder.ts'
import { logWatch } from './tasks/log-watch.ts'

const CONCURRENT_TRANSFERS = 2
/** A report of how busy the request thread is covers at least this time. */
const BUSY_WINDOW_MS = 2000

export class PartitionHost {
  readonly scheduler: Scheduler
  readonly scrubber: Scrubber
  readonly servedTables: ServedTables
  readonly space: SpaceGuard
  readonly recovery: ReplicaRecovery
  readonly fitness: OwnFitness
  readonly logWatch: Periodic
  readonly logEnds: Periodic | undefined
  readonly followerProgress: FollowerProgress
  readonly diskUsage: Periodic
  readonly #detached: DetachedHost | undefined
  readonly #deps: HostedDeps
  readonly #publishing: HostDeps['publishing']
  readonly #watchPartitions: NonNullable<HostDeps['watchPartitions']>
  readonly #hosted: Assignments
  readonly #idleStores: IdleStores | undefined
  readonly #ends: EndJournal
  readonly #busy: () => number | undefined
  #unwatch: (() => void)[] = []
  #started = false
  #isReady = false

  constructor(deps: HostDeps) {
    const { metadata, clock, logs, detached, logSpace, scrubbing = NO_SCRUBBING } = deps
    this.#publishing = deps.publishing
    this.#watchPartitions = deps.watchPartitions ?? (listener => watchAssignments(metadata, listener))
    this.#ends = new EndJournal(clock)
    this.#busy = eventLoopOf(clock).utilization(BUSY_WINDOW_MS)
    const hosted = () => this.#hosted
    const parts = hostParts(deps, {
      hosted,
      replicas: () => this.replicas(),
      busy: this.#busy,
      partitionCount: () => this.#hosted.size,
      handOverAll: () => void handOverAll([...this.#hosted]),
      reportFailure: (partition, failure) => this.#logFailure(partition, failure),
    })
    const { stores, followers, copies } = parts
    this.#deps = parts
    this.#hosted = new Assignments(parts)
    this.#idleStores = stores.isInMemory ? undefined : parts.idleStores
    this.scheduler = parts.scheduler
    this.fitness = parts.fitness
    this.servedTables = new ServedTables(clock, partition => this.#hosted.get(partition))
    this.recovery = replicaRecovery(partition => this.#hosted.get(partition), logs, stores, metadata)
    const { budget } = this.scheduler
    this.#detached =
      detached && new DetachedHost({ ...deps, ...detached, stores, copies, budget, replica: id => this.replica(id) })
    this.logWatch = logWatch(hosted, deps)
    this.logEnds = deps.logs.isRemote ? logEndRecorder(hosted, deps) : undefined
    this.followerProgress = followers
    this.diskUsage = diskUsage(hosted, { clock, stores })
    this.space = new SpaceGuard({ ...this.#deps, hosted, logSpace })
    for (const job of shrinkerJobs({ ...this.#deps, level: () => this.space.diskLevel })) this.addJob(job)
    const isCopied = (partition: string) => this.#hosted.get(partition)?.isCopied === true
    if (deps.encryption?.isEnabled)
      for (const job of reencryptionJobs({ ...deps.encryption.settings, logs, stores, isCopied })) this.addJob(job)
    const digest = (partition: string, question: DigestQuestion) => this.digest(partition, question)
    this.scrubber = new Scrubber({ ...deps, digest, hosted: id => this.#hosted.get(id) }, scrubbing)
    if (scrubbing.rate > 0) this.addJob(this.scrubber)
    this.addJob(tokenCleanup)
  }

  /** Runs `job` on the replicas that are open and sound. Returns a function that wakes it for one of them. */
  addJob(job: Job<Replica>): (replica: Replica) => void {
    const has = (replica: Replica) =>
      !replica.closed && !replica.damage && this.#hosted.get(replica.partition)?.holds(replica) === true
    return this.scheduler.add(job, { all: () => this.replicas(), has })
  }

  /**
   * Starts opening all partitions, and resolves when those without other replicas are open. The others are served
   * elsewhere meanwhile, and copying one can take hours.
   * Errors: FatalError if a sole replica cannot be opened. See `preventsStart`.
   */
  async start(): Promise<void> {
    const { metadata, leaseKeeper } = this.#deps
    const own = this.#deps.childNumber ? [] : await removeOrphans(this.#deps)
    // This task already runs while the partitions are being opened.
    this.#idleStores?.start()
    // Leader keys are watched first, because a partition reads its key once and then relies on the watch.
    this.#unwatch = [
      leaseKeeper.watch(lease => this.#leaseChanged(lease !== undefined)),
      await metadata.watch(LEADERS, changes => this.#leadersChanged(changes)),
      await this.#watchPartitions(changes => this.#hosted.changed(changes)),
    ]
    await this.#hosted.taken()
    for (const record of own) await this.#hosted.dropMissed(record)
    const alone = [...this.#hosted].filter(({ isAlone }) => isAlone)
    await Promise.all(alone.map(({ settled }) => settled))
    for (const { id, failure } of alone) if (failure && preventsStart(failure, this.#deps)) throw failureOf(id, failure)
    this.#started = true
  }

  /** Whether every partition is open or stopped. Once true it stays true, even while more replicas are moved here. */
  get isReady(): boolean {
    this.#isReady ||=
      this.#started &&
      [...this.#hosted].every(
        each => each.replica || each.isStopped || each.isLockedOut || each.lacksLog || each.isUnborn,
      )
    return this.#isReady
  }

  ioWaits(): IoWaits {
    return { diskMs: this.#deps.engine.readWaitMs?.() ?? 0, logMs: this.#deps.appends?.waitMs ?? 0 }
  }

  detachedStores(): DetachedHost | undefined {
    return this.#detached
  }

  leader(partition: string): Leader | undefined {
    return this.#hosted.get(partition)?.leader
  }

  /** Returns the replica for eventually consistent reads, unless it is absent or stopped. */
  replica(partition: string): Replica | undefined {
    const hosted = this.#hosted.get(partition)
    return hosted?.isStopped ? undefined : hosted?.replica
  }

  /** Returns all open replicas. */
  replicas(): Replica[] {
    const replicas: Replica[] = []
    for (const { replica } of this.#hosted) if (replica?.closed === false) replicas.push(replica)
    return replicas
  }

  /** Answers `LeaderHost.ends`. */
  ends(since: number): EndsAnswer {
    return this.#ends.answer(this.#hosted, since)
  }

  /** Returns the replicas that have stopped because their store or log is damaged. */
  stopped(): { partition: string; reason: string }[] {
    return [...this.#hosted].flatMap(({ id, stoppedBy }) =>
      stoppedBy ? { partition: id, reason: stoppedBy.message } : [],
    )
  }

  /** Whether a store may lack applied entries although it has been closed without an error (INV-R9). */
  get hasUnsavedEntries(): boolean {
    return [...this.#hosted].some(({ log, replica }) => log.hasRolledBack || replica?.damage !== undefined)
  }

  /** Whether the disk currently refuses writes. */
  get isDiskFailing(): boolean {
    return this.#deps.disk.isFailing
  }

  /** See `DiskHealth.touch`. */
  touchDisk(): Promise<void> {
    return this.#deps.disk.touch()
  }

  /** See `DiskHealth.reportError`. */
  reportDiskError(error: Error): boolean {
    return this.#deps.disk.reportError(error)
  }

  /** Counts the partitions on this node that have no known leader. */
  unled(): number {
    return [...this.#hosted].filter(({ isLed }) => !isLed).length
  }

  /** Answers `NodeClient.standings`. */
  standings(partitions: string[]): Map<string, ReplicaProgress> {
    return new Map(
      partitions.flatMap(id => {
        const hosted = this.#hosted.get(id)
        if (hosted?.replica) return [[id, standingOf(hosted, hosted.replica)] as const]
        const durable = this.#deps.copies.needed(id)
        return durable === undefined ? [] : [[id, { applied: 0, durable, isComing: true }] as const]
      }),
    )
  }

  /** Returns the state of all replicas for the controller. */
  report(): ReplicaReport[] {
    const { stores, logs } = this.#deps
    const { room } = stores
    const busy = this.#busy()
    const tasks = Map.groupBy(this.scheduler.reports(), ({ partition }) => partition)
    return [...this.#hosted].map(hosted => {
      const doubt = this.scrubber.disagreement(hosted.leader)
      const encryption = hosted.replica?.encryption.progress
      const report = reportOf(hosted, stores, {
        room,
        busy,
        doubt,
        ...this.#publishing?.(hosted.id),
        logZone: logs.zoneOf?.(hosted.log.name),
      })
      const jobs = tasks.get(hosted.id)?.map(({ partition: _, ...job }) => job)
      return { ...report, ...(encryption && { encryption }), ...(jobs && { jobs }) }
    })
  }

  /** Answers `NodeClient.copyStore`. */
  copyStore(partition: string, request: CopyRequest = {}): AsyncIterable<Uint8Array> {
    const { stores, copies } = this.#deps
    if (request.builtBy) return sendBuilt(partition, request.builtBy, stores, copies.paceOf(partition, false))
    const replica = this.replica(partition)
    if (!replica) throw new Error(`partition ${partition} is not here`)
    return this.#send(this.#hosted.get(partition)!, replica, request)
  }

  async *#send(hosted: HostedPartition, replica: Replica, request: CopyRequest): AsyncIterable<Uint8Array> {
    hosted.outgoingCopies += 1
    try {
      // The leader learns here that the receiver will need the log after the copy.
      if (replica.leader) await this.#deps.followers.ask(hosted.id)
      const { stores, copies } = this.#deps
      yield* sendCopy(replica, stores, request, copies.paceOf(hosted.id, request.isUrgent ?? true))
    } finally {
      hosted.outgoingCopies -= 1
    }
  }

  /** Answers `NodeClient.chain`. */
  chain(partition: string, position: Position): string | undefined {
    return this.replica(partition)?.chainAt(position)
  }

  /** Answers `NodeClient.digest`. */
  async digest(partition: string, question: DigestQuestion): Promise<DigestAnswer> {
    const replica = this.replica(partition)
    if (!replica || replica.closed) throw new NotLeading(`partition ${partition} is not here`)
    return replica.digest(question)
  }

  /** Answers `NodeClient.distrust`. */
  async distrust(partition: string, finding: Finding): Promise<void> {
    await this.#hosted.get(partition)?.distrust(new Differing(finding))
  }

  /** Answers `NodeClient.expect`. Errors: NotLeading if this node cannot lead. */
  expect(partition: string): void {
    const hosted = this.#hosted.get(partition)
    if (!hosted?.isAble || hosted.leader) throw new NotLeading(`partition ${partition} cannot be led here`)
    hosted.expect()
  }

  /** Answers `NodeClient.succeed`. */
  async succeed(partition: string, transfer: TransferState): Promise<void> {
    const hosted = this.#hosted.get(partition)
    if (!hosted) throw new Error(`partition ${partition} is not here`)
    await hosted.succeed(transfer)
  }

  /** Returns the target of an outgoing leadership transfer, if there is one. */
  successor(partition: string): Promise<string | undefined> | undefined {
    return this.#hosted.get(partition)?.successor
  }

  /** Returns a promise for the end of an incoming leadership transfer, if there is one. */
  arrival(partition: string): Promise<void> | undefined {
    return this.#hosted.get(partition)?.arrival.finished
  }

  /** Returns the applied position of each partition, which is 0 while its store is closed. */
  positions(): [partition: string, position: Position][] {
    return [...this.#hosted].map(({ id, replica }) => [id, replica?.progress.applied ?? 0])
  }

  /** Closes a partition so that another process of this node can adopt it. Returns false if it cannot move now. */
  release(partition: string): Promise<boolean> {
    return this.#hosted.release(partition)
  }

  /** Begins to open partitions that no other process of this node has open (INV-N1). */
  async adopt(partitions: string[]): Promise<void> {
    await this.#hosted.adopt(partitions)
  }

  /** Transfers all leaderships to other replicas and stops competing for new ones. */
  async leave(): Promise<void> {
    this.#hosted.leave()
    await handOverAll([...this.#hosted])
  }

  async close(): Promise<void> {
    for (const unwatch of this.#unwatch) unwatch()
    this.#deps.disk.stop()
    this.#idleStores?.stop()
    await this.#hosted.close()
  }

  /** Logs a failure, unless `start` is going to throw it. */
  #logFailure({ id, isAlone, isStopped, isLockedOut }: FailedPartition, failure: Error): void {
    if (isAlone && !this.#started && preventsStart(failure, this.#deps)) return
    const { logger, disk } = this.#deps
    // A failing disk, an inaccessible key and lost logs are logged once for all partitions.
    if ((disk.isFailing && !isStopped) || isLockedOut || failure instanceof LogLost) return
    const fields = { err: failure, partition: id }
    const remedy = isAlone
      ? 'it is the only one, so repair the disk and restart, or restore the table from a backup'
      : 'it is rebuilt from the leader if that loses no data'
    if (isStopped) logger.error(fields, `a replica has stopped on this node; ${remedy}`)
    else logger.warn(fields, 'a replica is temporarily unavailable; retrying')
  }

  /** A new leader key concerns the current leader and the key's owner. A deleted key concerns every replica. */
  #leadersChanged(changes: MetadataChange[]): void {
    for (const { key, entry } of changes) {
      const hosted = this.#hosted.get(key.slice(LEADERS.length))
      if (hosted && (!entry || hosted.leader || isLedBy(entry, this.#deps.node))) hosted.trigger()
      if (!hosted && entry && isLedBy(entry, this.#deps.node)) void this.#freeStrayKey(entry)
    }
  }

  /** A delayed commit can take a leader key for a partition that has left this process. Nobody would lead it then. */
  async #freeStrayKey({ key, value, version }: MetadataEntry): Promise<void> {
    const { metadata, leaseKeeper, clock } = this.#deps
    const { lease } = JSON.parse(value) as LeaderRecord
    const isSettled = () => leaseKeeper.lease?.id !== lease || this.#hosted.get(key.slice(LEADERS.length)) !== undefined
    const free = () => metadata.commit({ guards: [{ key, version }], deletes: [key] })
    await retryUntilAborted(clock, { pauseMs: RETRY_MS, signal: abortedWhen(isSettled) }, free)
  }

  #leaseChanged(isHeld: boolean): void {
    for (const hosted of this.#hosted) {
      if (isHeld) hosted.trigger()
      else hosted.leaseLost()
    }
  }
}

/** Unreadable rows or an unavailable key concern one table, so the process serves the others. Recovery needs it too. */
function preventsStart(failure: Error, { logs }: HostedDeps): boolean {
  if (failure instanceof LogLost || (logs.isRemote && isDivergence(failure))) return false
  return failure instanceof KeyUnavailable ? failure instanceof NoKeyConfigured : !isUnreadable(failure)
}

function isLedBy({ value }: MetadataEntry, node: string): boolean {
  return (JSON.parse(value) as LeaderRecord).node === node
}

/** Transfers a few leaderships at a time, so that each transfer is short. */
async function handOverAll(partitions: HostedPartition[]): Promise<void> {
  await pLimit(CONCURRENT_TRANSFERS).map(partitions, partition => partition.handOver())
}
