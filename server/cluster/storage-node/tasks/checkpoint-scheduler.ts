/** The background task that makes the node's stores durable and trims their logs. */

import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import { DURATIONS, Histogram } from '../../../base/load/histogram.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import type { LogStore } from '../../../ports/log/log.ts'
import type { StoreSync } from '../../state/health/process-problems.ts'

const INTERVAL_MS = 1000
/** Changes are committed this often, which bounds what the log tail loses when the process ends. */
const FLUSH_MS = 250
/**
 * A commit costs as much as several writes, so a round commits about this many stores, and the other stores wait for a
 * later round.
 */
const STORES_PER_ROUND = 6
/** Each store has a turn at least every four seconds. */
const MAX_ROUNDS = 16
/** Above this log size, every partition that holds the log back is checkpointed. This bounds the replay at start. */
const MAX_LOG_BYTES = 64 * 1024 * 1024
/** A changed partition is checkpointed at least this often. */
const MAX_AGE_MS = 60_000

/** While space is tight, changes are checkpointed at this size or age. */
const TIGHT = { bytes: 1024 * 1024, ageMs: 5000 }

export type DiskState = {
  /** Whether the disk or the log's service is close to its reserve. */
  isTight(): boolean
  /** Returns whether the disk caused the error, which is then logged once for all partitions. */
  reportError(error: Error): boolean
}

export class CheckpointScheduler extends Periodic {
  /** The durations of checkpoints, in seconds. */
  readonly checkpoints = new Histogram(DURATIONS)
  failedCheckpoints = 0
  /** The disk operation that the scheduler is waiting for. */
  waitsFor: StoreSync | undefined
  readonly #replicas: () => Replica[]
  readonly #logs: LogStore
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #disk: DiskState | undefined
  #fullRoundAt = 0
  #rounds = 0
  readonly #flushedIn = new WeakMap<Replica, number>()
  #running: Promise<void> = Promise.resolve()

  constructor(replicas: () => Replica[], logs: LogStore, clock: Clock, logger: Logger, disk?: DiskState) {
    super(clock, FLUSH_MS, () => (this.#running = this.#round()))
    this.#replicas = replicas
    this.#logs = logs
    this.#disk = disk
    this.#clock = clock
    this.#logger = logger
  }

  override async stop(): Promise<void> {
    super.stop()
    await this.#running
  }

  async #round(): Promise<void> {
    const now = this.#clock.monotonic()
    const isFullRound = now - this.#fullRoundAt >= INTERVAL_MS
    if (isFullRound) this.#fullRoundAt = now
    let long: boolean | undefined
    const replicas = this.#replicas()
    const turns = this.#nextTurns(replicas)
    for (const replica of replicas) {
      if (!this.isStarted) return
      // The replica may have been closed during this round.
      if (replica.closed || replica.damage || !(isFullRound || turns.has(replica))) continue
      if (replica.isAtRest) continue
      // The size is a sum over all partitions, so it is computed only if it matters.
      long ??= this.#logs.size() > MAX_LOG_BYTES
      await this.#maintain(replica, isFullRound, long, turns.has(replica) || !replica.hasUncommitted)
      this.waitsFor = undefined
      // Requests are served between the replicas.
      await new Promise<void>(resolve => this.#clock.soon(resolve))
    }
  }

  /** Returns the changed replicas that have gone without a turn for the longest time. */
  #nextTurns(replicas: Replica[]): Set<Replica> {
    const roundOf = (replica: Replica) => this.#flushedIn.get(replica) ?? 0
    const changed = replicas.filter(replica => !replica.closed && !replica.damage && replica.hasUncommitted)
    const count = Math.max(STORES_PER_ROUND, Math.ceil(changed.length / MAX_ROUNDS))
    const turns = changed.sort((a, b) => roundOf(a) - roundOf(b)).slice(0, count)
    this.#rounds += 1
    for (const replica of turns) this.#flushedIn.set(replica, this.#rounds)
    return new Set(turns)
  }

  async #maintain(replica: Replica, isFullRound: boolean, long: boolean, mayFlush: boolean): Promise<void> {
    try {
      if (isFullRound && isDue(replica, long, this.#disk?.isTight() ?? false)) return await this.#checkpoint(replica)
      if (isFullRound) replica.trim()
      if (!mayFlush) return
      this.waitsFor = { kind: 'sync' }
      await replica.checkpoints.flush()
    } catch (error) {
      if (this.#isExplained(replica, error)) return
      this.#logger.warn({ err: error, partition: replica.partition }, 'writing a store failed; it will be tried again')
    }
  }

  /** A replica reports its own damage, and closing it interrupts this work without harm. */
  #isExplained(replica: Replica, error: unknown): boolean {
    return replica.closed || replica.damage !== undefined || this.#disk?.reportError(error as Error) === true
  }

  async #checkpoint(replica: Replica): Promise<void> {
    const start = this.#clock.monotonic()
    try {
      this.waitsFor = { kind: 'checkpoint' }
      await replica.checkpoint()
      this.checkpoints.observe((this.#clock.monotonic() - start) / 1000)
    } catch (error) {
      this.failedCheckpoints += 1
      if (this.#isExplained(replica, error)) return
      this.#logger.warn({ err: error, partition: replica.partition }, 'a checkpoint failed; it will be tried again')
    }
  }
}

function isDue({ checkpoints, holdsLog }: Replica, long: boolean, isTight: boolean): boolean {
  if (checkpoints.isSaved) return false
  if (isTight) return checkpoints.age > TIGHT.ageMs || checkpoints.unsavedBytes > TIGHT.bytes || (long && holdsLog)
  return (long && holdsLog && checkpoints.unsaved > 0) || checkpoints.age > MAX_AGE_MS
}
