/**
 * Gathers the writes evaluated in one turn of the event loop into one entry, and answers them when it is applied.
 *
 * INV-R3  No answer, not even a refusal, depends on a row that is not yet durable.
 */

import { atEndOfTurn } from '../../../base/async/end-of-turn.ts'
import type { Clock } from '../../../base/clock.ts'
import { TransientMap } from '../../../base/collections/transient-map.ts'
import { invariant } from '../../../base/invariant.ts'
import type { Span } from '../../../base/tracer.ts'
import type { SecretSource } from '../../../data/codec/hidden.ts'
import type { TableSchema } from '../../../data/model/schema.ts'
import { overloaded, type ShortageCause, type Throttled } from '../../../data/model/throttling.ts'
import { oldToUndo } from '../../partition/changes.ts'
import { type Effect, effectBytes } from '../../partition/entry.ts'
import type { CurrentRow } from '../../partition/evaluate.ts'
import { type PartitionSchema, unlockedSchema } from '../../partition/schema.ts'
import { isCommit, stepBytes, type TransactionStep } from '../../partition/transaction-steps.ts'
import { nextStamp, tombstoneOf, type Version } from '../../partition/versions.ts'
import type { StoreReader } from '../../store/reader.ts'
import type { Image, Stamp } from '../../store/rows.ts'
import type { StampReader } from '../../store/stamps.ts'
import type { Store } from '../../store/store.ts'
import { LoggedNotApplied, NotLeading } from '../errors.ts'
import { reasonToRefuse } from '../life-cycle.ts'
import type { LeaderLease } from '../reads/read-guard.ts'
import { RecentVersions } from '../regions/recent-versions.ts'
import { LogicalClock } from './logical-clock.ts'
import { type PendingRow, PendingRows } from './pending.ts'
import type { AppendPipeline } from './pipeline.ts'
import { BatchTrace } from './trace.ts'
import { TraceParents } from './trace-parents.ts'

/** An entry closes at about this many bytes of images. */
const BATCH_BYTES = 512 * 1024
/** Beyond this many bytes waiting for the log, writes are throttled. */
const MAX_WAITING_BYTES = 64 * 1024 * 1024

type Batch = {
  number: number
  effects: Effect[]
  steps: TransactionStep[]
  bytes: number
  /** The latest time of the votes and decisions in other partitions on which its steps depend. */
  cause: number
  /** The spans of the batch's traced writes. */
  trace?: BatchTrace
  /** These are called when the batch is applied or has failed. */
  settle: ((error?: Error) => void)[]
}

/** A lack of space refuses puts and updates. Deletes are refused only when the log cannot take them either. */
export type Shortage = { cause: ShortageCause; refusesDeletes?: boolean }

export class Batches {
  shortage: Shortage | undefined
  readonly origins = new TraceParents()
  readonly time: LogicalClock
  readonly #reader: StoreReader
  readonly #stamps: StampReader
  readonly #secrets: SecretSource
  readonly #recent = new RecentVersions()
  readonly #pipeline: AppendPipeline
  readonly #clock: Clock
  readonly #lease: LeaderLease
  readonly #pending = new PendingRows()
  readonly #batches = new TransientMap<number, Batch>()
  /** The batches that are not yet proposed. The last one is being filled. */
  #queue: Batch[] = []
  #schema: PartitionSchema | undefined
  #nextBatch = 1
  #waitingBytes = 0
  #scheduled = false
  #closed = false
  /** The reason why new changes are refused, if they are. */
  #reason: string | undefined

  /** `schema` and `time` are those of the applied entries. */
  constructor(
    { reader, stamps, encryption }: Pick<Store, 'reader' | 'stamps' | 'encryption'>,
    pipeline: AppendPipeline,
    clock: Clock,
    leaderLease: LeaderLease,
    schema: PartitionSchema | undefined,
    time?: number,
  ) {
    this.time = new LogicalClock(clock, time)
    this.#schema = schema
    this.#reason = reasonOf(schema)
    this.#reader = reader
    this.#stamps = stamps
    this.#secrets = encryption
    this.#pipeline = pipeline
    this.#clock = clock
    this.#lease = leaderLease
  }

  /** Writes are evaluated with the last proposed schema, applied or not, because they follow it in the log. */
  get table(): TableSchema {
    invariant(this.#schema !== undefined, 'a write is evaluated before the partition knows its table')
    return this.#schema.table
  }

  /** The version of the last proposed schema, or 0. */
  get schemaVersion(): number {
    return this.#schema?.version ?? 0
  }

  /** Whether a sealing schema was proposed. */
  get isSealed(): boolean {
    return this.#schema?.sealed === true
  }

  /** Whether the seal is final, because the partition is retired or its table is being deleted. */
  get staysSealed(): boolean {
    return this.isSealed && this.#schema!.closing === true
  }

  /**
   * Proposes a schema and resolves when it is applied. Errors: NotLeading.
   *
   * INV-S2  Writes evaluated with the previous schema are proposed first, so a stream has exactly the changes between
   * two points of the log.
   */
  async adopt(schema: PartitionSchema): Promise<void> {
    this.proposeAll()
    this.#schema = unlockedSchema(schema, this.#secrets)
    if (!this.#closed) this.#reason = reasonOf(schema)
    await this.#pipeline.propose({ kind: 'schema', schema, time: this.#clock.now() })
  }

  /** The size of the writes that are evaluated but not applied. */
  get waitingBytes(): number {
    return this.#waitingBytes
  }

  /** Whether all evaluated writes are applied. */
  get isEmpty(): boolean {
    return this.#batches.size === 0
  }

  /** Returns the error for a new change if the log cannot keep up, or if space is short. */
  throttle(mayGrow: boolean): Throttled | undefined {
    const { shortage } = this
    if (shortage && (mayGrow || shortage.refusesDeletes)) return overloaded(shortage.cause)
    return this.#waitingBytes > MAX_WAITING_BYTES ? overloaded('log-backlog') : undefined
  }

  /** Refuses all further writes and those not yet proposed. None of them takes effect. */
  close(): void {
    this.#closed = true
    this.#reason = 'the partition is being handed over'
    for (const batch of this.#queue.splice(0)) this.#fail(batch, new NotLeading(this.#reason))
  }

  get acceptsChanges(): boolean {
    return this.#reason === undefined
  }

  /** Returns the error for a new change, or undefined if changes are accepted. */
  refusal(): NotLeading | undefined {
    return this.#reason === undefined ? undefined : new NotLeading(this.#reason)
  }

  /** Returns the row as the last unapplied write leaves it, if there is such a write. */
  pending(key: Buffer): PendingRow | undefined {
    return this.#pending.get(key)
  }

  /** Returns the row that an evaluation sees. `pending` is the result of `pending(key)`. */
  current(key: Buffer, pending: PendingRow | undefined): CurrentRow {
    return new LatestRow(this.#reader, key, pending)
  }

  /** Returns the image that the next evaluation would see, given the store's image `applied`. */
  latest(key: Buffer, applied: Image): Image | undefined {
    const pending = this.#pending.get(key)
    return pending ? pending.image : applied
  }

  /** Returns the version that the store has, if it is known without a read. */
  recentVersion(key: Buffer): Version | undefined {
    // The store may have a pending row already, and after a failure it may have one that was never settled.
    return this.#closed || this.#pending.get(key) ? undefined : this.#recent.get(key)
  }

  /** Returns the stamp of the row that an evaluation sees. */
  stamp(key: Buffer): Stamp | undefined {
    return this.#pending.get(key)?.stamp ?? this.#stamps.get(key)
  }

  /** Adds an effect to the current batch and returns the batch's number. Errors: NotLeading. */
  add(effect: Effect, span?: Span): number {
    const batch = this.#filling(true)
    this.#put(batch, effect)
    if (span) this.#trace(batch, effect, span)
    this.#schedule()
    return batch.number
  }

  /**
   * Adds effects and steps to one batch, which is atomic and not dated before `cause`. Returns its number.
   * Errors: NotLeading.
   */
  addAll(effects: Effect[], steps: TransactionStep[], cause = 0): number {
    const commit = steps.find(isCommit)
    const replaced = (key: Buffer) => () => this.current(key, this.pending(key)).image()
    const olds = commit ? effects.map(effect => oldToUndo(effect, replaced(effect.key as Buffer))) : []
    const batch = this.#filling(effects.length > 0)
    batch.cause = Math.max(batch.cause, cause)
    const token = steps.find(step => step.kind === 'token')?.token
    if (commit) commit.undo = { first: batch.effects.length, olds, token }
    for (const effect of effects) this.#put(batch, effect)
    for (const step of steps) {
      batch.steps.push(step)
      this.#count(batch, stepBytes(step))
    }
    this.#schedule()
    return batch.number
  }

  /**
   * Resolves with `answer()` when the batch is applied, or at once if there is none. An answer that only `needs` its
   * batch to be logged is also given if the store fails. Errors: NotLeading; those of `answer`.
   */
  after<T>(number: number | undefined, answer: () => T, needs: 'applied' | 'logged' = 'applied'): Promise<T> {
    const batch = number === undefined ? undefined : this.#batches.get(number)
    return new Promise((resolve, reject) => {
      const settle = (error?: Error) => {
        if (error && !(needs === 'logged' && error instanceof LoggedNotApplied)) return reject(error)
        try {
          resolve(answer())
        } catch (refusal) {
          reject(refusal)
        }
      }
      if (batch) batch.settle.push(settle)
      else settle()
    })
  }

  /** Works like `after` for an answer that depends on a read, and so needs a valid lease (INV-R7). */
  afterRead<T>(number: number | undefined, answer: () => T): Promise<T> {
    return this.after(number, () => {
      this.#lease.check()
      return answer()
    })
  }

  /** Resolves when all writes evaluated so far are applied. Errors: NotLeading. */
  drained(): Promise<void> {
    return this.after(Math.max(0, ...this.#batches.keys()), () => {})
  }

  /** Proposes all evaluated writes, so that the rows shown by `latest` precede the next proposal in the log. */
  proposeAll(): void {
    this.#flush(Number.POSITIVE_INFINITY)
  }

  /** Proposes waiting batches after an applied entry has made room in the pipeline. */
  proposeWaiting(): void {
    if (this.#queue.length > 0) this.#schedule()
  }

  /** Returns the batch to add to. INV-G1: a sealed partition accepts decisions, but no `changes` of rows. */
  #filling(changes: boolean): Batch {
    if (this.#closed || (changes && this.#schema?.sealed)) {
      invariant(this.#reason !== undefined, 'INV-G1: a closed or sealed partition has no reason to refuse writes')
      throw new NotLeading(this.#reason)
    }
    const last = this.#queue.at(-1)
    if (last && last.bytes < BATCH_BYTES) return last
    const batch: Batch = { number: this.#nextBatch++, effects: [], steps: [], bytes: 0, cause: 0, settle: [] }
    this.#batches.set(batch.number, batch)
    this.#queue.push(batch)
    return batch
  }

  #trace(batch: Batch, { recorded }: Effect, span: Span): void {
    batch.trace ??= new BatchTrace(this.origins)
    batch.trace.join(span, recorded && batch.effects.length - 1)
  }

  #put(batch: Batch, effect: Effect): void {
    const member = this.#schema?.table.replica
    if (member) this.#stampEffect(effect, member.id)
    this.#pending.set(effect.key as Buffer, effect.image, batch.number, effect.stamp)
    batch.effects.push(effect)
    this.#count(batch, effectBytes(effect))
  }

  /** INV-W1: all writes pass here. Only TTL deletions and versions from other regions bring their own stamps. */
  #stampEffect(effect: Effect, replica: string): void {
    const now = this.#clock.now()
    const stamp = effect.stamp ?? nextStamp(this.stamp(effect.key as Buffer), replica, now)
    effect.stamp = effect.image ? stamp : tombstoneOf(stamp, now)
  }

  #count(batch: Batch, bytes: number): void {
    batch.bytes += bytes
    this.#waitingBytes += bytes
  }

  #schedule(): void {
    if (this.#scheduled) return
    this.#scheduled = true
    atEndOfTurn(this.#clock, () => {
      this.#scheduled = false
      this.#flush()
    })
  }

  #flush(depth = this.#pipeline.depth): void {
    while (this.#queue.length > 0 && this.#pipeline.inFlight < depth) {
      const batch = this.#queue.shift()!
      const time = this.time.next(batch.cause)
      // A decision gets its entry's time, so that a backup up to any time has all of the transaction or none of it.
      for (const step of batch.steps) if (step.kind === 'decide') step.time = time
      const write = { kind: 'write' as const, time, effects: batch.effects }
      const body = batch.steps.length > 0 ? { ...write, steps: batch.steps } : write
      this.#pipeline.propose(body, batch.trace).then(
        () => this.#settle(batch),
        error => this.#fail(batch, error),
      )
    }
  }

  #settle(batch: Batch): void {
    const member = this.#schema?.table.replica
    if (member) for (const effect of batch.effects) this.#recent.add(effect, member.id)
    this.#finish(batch)
    for (const settle of batch.settle) settle()
  }

  #fail(batch: Batch, error: Error): void {
    this.#finish(batch)
    for (const settle of batch.settle) settle(error)
    // The pipeline is broken, so flushing makes the queued batches fail too.
    if (this.#queue.length > 0) this.#flush()
  }

  #finish(batch: Batch): void {
    this.#pending.release(batch.number)
    this.#batches.delete(batch.number)
    this.#waitingBytes -= batch.bytes
  }
}

/** A row as the next evaluation sees it. The store is read only on demand. */
class LatestRow implements CurrentRow {
  readonly #reader: StoreReader
  readonly #key: Buffer
  readonly #pending: PendingRow | undefined

  constructor(reader: StoreReader, key: Buffer, pending: PendingRow | undefined) {
    this.#reader = reader
    this.#key = key
    this.#pending = pending
  }

  size(): number | undefined {
    return this.#pending ? this.#pending.image?.size : this.#reader.sizeOf(this.#key)
  }

  image(): Image | undefined {
    return this.#pending ? this.#pending.image : this.#reader.get(this.#key)
  }
}

function reasonOf(schema: PartitionSchema | undefined): string | undefined {
  // A new partition has a leader shortly before it has a schema.
  return schema ? reasonToRefuse(schema) : 'the partition does not know its table yet'
}
