/** Reads and trims the stream records of a partition on its leader. */

import { untilWoken } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import type { PageSize } from '../../../base/scheduler/job.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { ChangesPage, ChangesRequest, ShardState } from '../../partition/command.ts'
import type { Entry } from '../../partition/entry.ts'
import { numbered } from '../../partition/schema.ts'
import { changesFrom, pageOf, toldBy } from '../../partition/stream-records.ts'
import { type ChangeRecords, sequenceOf } from '../../store/changes.ts'
import type { StreamRow } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import type { Applier } from '../log/applier.ts'
import type { LeaderLease } from '../reads/read-guard.ts'
import type { AppendPipeline } from '../writes/pipeline.ts'
import type { TraceParents } from '../writes/trace-parents.ts'
import { RecentChanges } from './recent-changes.ts'

const LAST_SEQUENCE = 2n ** 63n - 1n

export class Changes {
  readonly #store: Store
  readonly #applier: Applier
  readonly #pipeline: AppendPipeline
  readonly #lease: LeaderLease
  readonly #clock: Clock
  readonly #traceParents: TraceParents
  readonly #waiting = new Set<() => void>()
  readonly #recent = new RecentChanges()
  #next: PromiseWithResolvers<void> | undefined

  constructor(
    store: Store,
    applier: Applier,
    pipeline: AppendPipeline,
    lease: LeaderLease,
    clock: Clock,
    traceParents: TraceParents,
  ) {
    this.#store = store
    this.#applier = applier
    this.#pipeline = pipeline
    this.#lease = lease
    this.#clock = clock
    this.#traceParents = traceParents
  }

  /** Returns undefined if the partition does not have the stream. Errors: NotLeading (INV-R7). */
  shard(label: string): ShardState | undefined {
    this.#lease.check()
    const stream = this.#store.changes.stream(label)
    if (!stream) return undefined
    const last = stream.until === undefined ? undefined : this.#store.changes.last(stream.since, stream.until)
    return { ...this.#stateOf(stream), ...(last !== undefined && { last }) }
  }

  /** Reads changes from a sequence number on, if the partition has the stream. Errors: NotLeading (INV-R7). */
  async read(request: ChangesRequest): Promise<ChangesPage | undefined> {
    const { label, from, limit, maxBytes } = request
    this.#lease.check()
    const stream = this.#store.changes.stream(label)
    if (!stream) return undefined
    const first = later(from, stream.since)
    // A reader that has caught up needs nothing from the store.
    if (stream.until === undefined && this.#recent.from(first)) return this.#read(request, () => [])
    return this.#store.changes.withPage(first, limit, maxBytes, records => this.#read(request, records))
  }

  #read(
    { label, from, limit, maxBytes }: ChangesRequest,
    records: (until: bigint) => ChangeRecords,
  ): ChangesPage | undefined {
    this.#lease.check()
    const stream = this.#store.changes.stream(label)
    if (!stream) return undefined
    const state = this.#stateOf(stream)
    const first = later(from, stream.since)
    const until = stream.until ?? LAST_SEQUENCE
    const recent = stream.until === undefined ? this.#recent.from(first) : undefined
    const page = pageOf(recent ?? changesFrom(records(until), first, this.#store.encryption.cipher), limit, maxBytes)
    const { size } = this.#traceParents
    if (size > 0) for (const row of page.rows) row.trace = this.#traceParents.of(row.sequence)
    const last = page.rows.at(-1)
    if (page.cut && last) return { ...state, rows: page.rows, resume: last.sequence + 1n }
    if (stream.until !== undefined) return { ...state, rows: page.rows, resume: undefined }
    this.#recent.follow(state.next)
    return { ...state, rows: page.rows, resume: later(first, state.next) }
  }

  /** Resolves when an entry was applied, or after `ms`. */
  grown(ms: number): Promise<void> {
    return untilWoken(this.#clock, ms, this.#waiting)
  }

  /** Resolves when the next entry is applied or the leader stops. Call it before reading, so that no entry is missed. */
  nextEntry(): Promise<void> {
    this.#next ??= Promise.withResolvers()
    return this.#next.promise
  }

  /** Caches the changes of an applied entry and wakes waiting readers. */
  applied(position: Position, entry: Entry): void {
    if (this.#recent.isFollowed) this.#recent.add(toldBy(entry, position, this.#applier.schema))
    this.wake()
  }

  /** Ends all calls of `grown` and `nextEntry`. */
  wake(): void {
    this.#next?.resolve()
    this.#next = undefined
    if (this.#waiting.size > 0) for (const done of [...this.#waiting]) done()
  }

  /** Whether `trim` might remove anything. This does not open an idle store. */
  mayTrim(time: number, until: bigint = LAST_SEQUENCE): boolean {
    const { changes } = this.#store
    return changes.mayHaveBefore(time, until) || changes.streams().some(stream => isOver(stream, time, until))
  }

  /**
   * Removes a page of the changes older than `time`, or after the last page the streams that ended before it. Changes
   * from `until` on are kept. Returns whether it has removed anything. Errors: NotLeading.
   */
  async trim({ limit, maxBytes }: PageSize, time: number, until: bigint = LAST_SEQUENCE): Promise<boolean> {
    const upTo = await this.#store.changes.lastBefore(time, limit, maxBytes, until)
    const over = this.#store.changes.streams().filter(stream => isOver(stream, time, until))
    if (upTo === undefined && over.length === 0) return false
    const streams = upTo === undefined ? over.map(({ label }) => label) : []
    await this.#pipeline.propose({ kind: 'trim', upTo: upTo ?? this.#store.changes.trimmed(), streams })
    return true
  }

  #stateOf({ since, until }: StreamRow): ShardState {
    const { state, schema } = this.#applier
    const next = sequenceOf(numbered(state.position + 1, schema))
    return { since, until, trimmed: this.#store.changes.trimmed(), next }
  }
}

function isOver({ endedAt, until: end }: StreamRow, time: number, until: bigint): boolean {
  return endedAt !== undefined && endedAt < time && end !== undefined && end <= until
}

function later(a: bigint, b: bigint): bigint {
  return a > b ? a : b
}
