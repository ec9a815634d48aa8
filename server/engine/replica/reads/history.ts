/**
 * Gives backups and the archive for point-in-time recovery access to a partition's rows and entries. Pages are read
 * while writes continue. Entries hold whole rows, so replaying those logged during the reading yields one consistent
 * state.
 */

import type { Clock } from '../../../base/clock.ts'
import { invariant } from '../../../base/invariant.ts'
import { SHORTEST_CALL_MS } from '../../../base/network/network-timeouts.ts'
import type { JobKind, PageSize, StepResult } from '../../../base/scheduler/job.ts'
import type { Scheduler } from '../../../base/scheduler/scheduler.ts'
import { rowKey } from '../../../data/codec/key.ts'
import { hashRange } from '../../../data/codec/range.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { LoggedEntry, PartitionLog, Position } from '../../../ports/log/log.ts'
import { isFarAhead } from '../../partition/entry-time.ts'
import type { Image } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import { GrowthRace } from '../backfill/growth-race.ts'
import { NotLeading } from '../errors.ts'
import { shareBefore } from '../load/statistics.ts'
import type { Applier } from '../log/applier.ts'
import type { Batches } from '../writes/batches.ts'

/** The archive's holder name. The log of an archived table is not trimmed until the archive has called `retain`. */
export const ARCHIVE = 'archive'

/** Other holds expire unless they are renewed within this time, so that a dead job cannot make the log grow forever. */
export const HOLD_MS = 10 * 60_000
/** The archive's hold expires after this time without progress, because writes need the space. */
export const ARCHIVE_PATIENCE_MS = 6 * 3600_000

const REVOKED = Number.NEGATIVE_INFINITY
const JOB: JobKind = { name: 'backup', priority: 'normal', cost: 3 }
/** A page must be answered well before the deadline of its call, however many backups are waiting. */
const PATIENCE_MS = 2000
invariant(PATIENCE_MS < SHORTEST_CALL_MS, 'a page must be answered before its caller gives up')
/** A page is one answer to a call, and other answers on its connection wait for it. */
const PAGE_BYTES = 256 * 1024
const ALL = hashRange(0, 2 ** 32)

export type HistoryPage = {
  rows: Image[]
  /** The cursor of the next page, or undefined after the last one. */
  next: Buffer | undefined
  /** The position at which the page was read. */
  position: Position
}

/** The end of a log. */
export type Settled = {
  position: Position
  /** No write up to `position` has a later time, unless the clock has stepped back since. */
  time?: number
  /** The last entry at which the logical clock has stepped back. */
  steppedBackAt?: Position
}

export type HistoryDeps = {
  partition: string
  store: Pick<Store, 'items' | 'ends'>
  log: PartitionLog
  applier: Applier
  batches: Pick<Batches, 'time' | 'addAll'>
  clock: Clock
  scheduler: Scheduler
  /** Resolves once every write evaluated so far is applied, and every transaction prepared so far is resolved. */
  drained(): Promise<void>
}

export class History {
  /** While this is set, pages hardly yield to requests, because a backup fails if the log that it holds gets too long. */
  isUrgent = false
  readonly #deps: HistoryDeps
  /** The race of the latest backup. */
  #race: GrowthRace | undefined
  /** The holds by holder. `until` is a monotonic time. */
  readonly #held = new Map<string, { position: Position; until: number }>()

  constructor(deps: HistoryDeps) {
    this.#deps = deps
  }

  /** Returns the page after the cursor when the scheduler gives it a turn. */
  async rows(after: Buffer | undefined): Promise<HistoryPage> {
    const { partition, store, applier, scheduler, clock } = this.#deps
    const askedAt = clock.monotonic()
    const race = (this.#race = (after && this.#race) ?? new GrowthRace(() => applier.state))
    let answer: HistoryPage | undefined
    async function step({ maxBytes }: PageSize): Promise<StepResult> {
      const read = await store.items.scan({ ...ALL, after, maxBytes: Math.min(maxBytes, PAGE_BYTES) })
      if (applier.schema?.emptied) throw new NotLeading('other partitions have taken over')
      const { rows, cut, bytes } = read()
      const last = rows.at(-1)
      const next = cut && last ? rowKey(applier.schema!.table.key, parseJson<Item>(last.json)) : undefined
      answer = { rows, next, position: applier.state.position }
      race.note({ items: rows.length, bytes })
      return { more: false, bytes, progress: next ? shareBefore(next, store) : 1 }
    }
    const isUrgent = () => this.isUrgent || race.isBehind || clock.monotonic() - askedAt > PATIENCE_MS
    await scheduler.run(JOB, { partition, step, isUrgent })
    return answer!
  }

  entries(after: Position, maxBytes: number): Promise<LoggedEntry[]> {
    return this.#deps.log.read(after, maxBytes)
  }

  /**
   * Dates all further writes after `time`, and waits until the earlier ones are applied and the transactions that are
   * prepared by now are resolved (logical-clock.ts). Errors: NotLeading.
   */
  async settled(time: number): Promise<Settled> {
    const { partition, clock, drained, applier, batches } = this.#deps
    if (isFarAhead(time, clock.now())) throw new NotLeading(`the clock of the leader of ${partition} is far behind`)
    batches.time.pass(time)
    // An empty entry is appended, because only an entry tells the replicas and the caller that the clock has stepped
    // back.
    if (batches.time.isWrong) batches.addAll([], [])
    await drained()
    const { position, steppedBackAt } = applier.state
    return { position, time: batches.time.last, steppedBackAt }
  }

  /** Keeps the entries after `after` until the hold is moved, released or expires. Returns `after`. */
  retain(holder: string, after: Position = this.#deps.applier.state.position): Position {
    const now = this.#deps.clock.monotonic()
    const until = holder === ARCHIVE ? this.#archiveUntil(after, now) : now + HOLD_MS
    const before = this.#held.get(holder)
    if (before?.until !== REVOKED || before.position !== after) this.#held.set(holder, { position: after, until })
    return after
  }

  #archiveUntil(after: Position, now: number): number {
    const before = this.#held.get(ARCHIVE)
    const isStuck = before?.position === after && after < this.#deps.applier.state.position
    return isStuck ? Math.min(before.until, now + ARCHIVE_PATIENCE_MS) : Number.POSITIVE_INFINITY
  }

  release(holder: string): void {
    this.#held.delete(holder)
  }

  /** Ends a hold until it is moved. Its holder finds out when it reads entries that are trimmed. */
  revoke(holder: string): void {
    this.#held.set(holder, { position: this.#held.get(holder)?.position ?? 0, until: REVOKED })
  }

  /** Returns the holds that are in force. */
  holds(): [holder: string, after: Position][] {
    const { applier, clock } = this.#deps
    const isArchived = applier.schema?.archived === true
    const now = clock.monotonic()
    const holds: [string, Position][] = isArchived && !this.#held.has(ARCHIVE) ? [[ARCHIVE, 0]] : []
    for (const [holder, { position, until }] of this.#held)
      if (until > now && (holder !== ARCHIVE || isArchived)) holds.push([holder, position])
    return holds
  }

  /** Returns the position up to which no holder needs the log (INV-R6). */
  released(): Position {
    return Math.min(Number.MAX_SAFE_INTEGER, ...this.holds().map(([, position]) => position))
  }
}
