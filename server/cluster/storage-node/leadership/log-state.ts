/** What a hosted partition knows about its log. It outlasts the closing and reopening of the replica's store. */

import type { Replica } from '../../../engine/replica/replica.ts'
import type { Position } from '../../../ports/log/log.ts'
import { logOf, type PartitionRecord } from '../../state/records.ts'
import type { HostedDeps } from '../opening/deps.ts'

/** The interval between searches for a lost log. It grows with the partitions, whose searches would slow a recovery. */
const FIND_LOG_MS = 5000
const FIND_LOG_MS_PER_PARTITION = 100
/** An interrupted recovery keeps a replica out of elections for this long. */
const HOLD_MS = 300_000

type LogStateDeps = Pick<HostedDeps, 'clock' | 'logs' | 'partitionCount' | 'hasCrashed'>

export class LogState {
  readonly #deps: LogStateDeps
  /** The record with which the store is opened. */
  #record: PartitionRecord
  /** The logs that a recovery has replaced, and that may still be open. */
  readonly #replaced: string[] = []
  /** The monotonic time until which recovery holds the replica. */
  #heldUntil: number | undefined
  /** The log ended here when the replica refused to continue it. */
  #refusedEnd: Position | undefined
  /** The replica that was opened last, and its position after it had replayed the log. */
  #opened: { replica: Replica; position: Position } | undefined
  /** These two describe the replicas that were opened before that one. */
  #hadAdvanced = false
  #hadRolledBack = false

  constructor(record: PartitionRecord, deps: LogStateDeps) {
    this.#record = record
    this.#deps = deps
  }

  get name(): string {
    return logOf(this.#record)
  }

  get searchPauseMs(): number {
    return Math.max(FIND_LOG_MS, this.#deps.partitionCount() * FIND_LOG_MS_PER_PARTITION)
  }

  /** Whether the store must be opened again, because the partition has got a new log or has been halted. */
  differsFrom(record: PartitionRecord): boolean {
    return this.name !== logOf(record) || this.#record.halted !== record.halted
  }

  reset(record: PartitionRecord): void {
    if (this.name !== logOf(record)) this.#replaced.push(this.name)
    this.#record = record
    this.#heldUntil = undefined
    this.#refusedEnd = undefined
  }

  /** Closes the replaced logs. The replica that used them must be closed. */
  async releaseReplaced(): Promise<void> {
    for (const name of this.#replaced.splice(0)) await this.#deps.logs.release?.(name)
  }

  opened(replica: Replica): void {
    this.#hadAdvanced = this.hasAdvanced
    // A replica that has replayed its log has the undone entries again.
    this.#hadRolledBack = this.hasRolledBack && (replica.log.isDetached || replica.log.isShort)
    this.#opened = { replica, position: replica.progress.applied }
  }

  /** Notes that the store was closed without its last entries. */
  rolledBack(): void {
    this.#hadRolledBack = true
  }

  hold(): void {
    this.#heldUntil = this.#deps.clock.monotonic() + HOLD_MS
  }

  get isHeld(): boolean {
    return this.#heldUntil !== undefined && this.#deps.clock.monotonic() < this.#heldUntil
  }

  /** Notes that the log lacks entries that may not be restored. That holds until its end changes. */
  refuse(): void {
    this.#refusedEnd = this.#opened?.replica.log.end
  }

  get isRefused(): boolean {
    return this.#refusedEnd !== undefined && this.#refusedEnd === this.#opened?.replica.log.end
  }

  /** Whether this process has seen the log grow. The store then has everything that it had before a crash. */
  get hasAdvanced(): boolean {
    return (
      this.#hadAdvanced || (this.#opened !== undefined && this.#opened.replica.progress.applied > this.#opened.position)
    )
  }

  /** Whether a failing disk has undone applied entries. */
  get hasRolledBack(): boolean {
    return this.#hadRolledBack || this.#opened?.replica.hasRolledBack === true
  }

  /** Whether the store may lack entries that it had applied, and that were acknowledged. */
  get mayLackEntries(): boolean {
    return this.hasRolledBack || (!this.hasAdvanced && this.#deps.hasCrashed?.() === true)
  }
}
