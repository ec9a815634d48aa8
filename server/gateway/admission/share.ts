/**
 * Decides which requests of one account may start. It has no timers and reads no clock. Work is measured in the cost of
 * one small GetItem (costs.ts).
 *
 * Disks, logs and cores know nothing of accounts. A request therefore waits there for the work that others have
 * in progress, and for none that is held back here. The *window* limits an account's work in progress. It follows the
 * measured wait (base/wait-control.ts), so accounts that meet the same queues end with the same window, however many
 * tables and connections they have.
 */
import { invariant } from '../../base/invariant.ts'
import { nextLimit } from '../../base/wait-control.ts'

const CONTROL = { gain: 0.08, step: 1, maxPressure: 4 }
/** An account begins with `first`. The largest windows bound a queue that has stood so long that it seems usual. */
const WINDOW = { least: 16, first: 256, shared: 2048, alone: 8192 }
/**
 * A table has about four full pages in progress. They are read in slices and so cause little wait, but more of them
 * would take so long that they are sent to a second replica.
 */
const MAX_SCAN_WORK = 1024
/** The wait that an account may cause in a process that also serves others, and in one that does not. */
const TARGET_MS = { shared: 13, alone: 80 }
/** An append passes several processes, so it may wait this many times as long. */
const LOG_HOPS = 3

/** Work counts as recent for about this long. */
export const RECENT_MS = 1000
/** An account with less recent work has at least the first window, because something else must cause the pressure. */
const LIGHT_WORK = 1000
/** A lane is quiet with less than this share of the recent work of its account's busiest one. */
const QUIET_SHARE = 0.25
/** The work that a lane may start before the next one gets its turn. */
const QUANTUM = 8

/** Work that lasts much longer than usual is waiting for a leader or a lock. It burdens nobody, and stops counting. */
const STUCK = { leastMs: 250, factor: 4 }
const SMOOTHING = 0.05

export const MAX_WAIT_MS = 5000
const MAX_WAITING = 4096

/** Each table has a lane of each kind. Background writes are never refused. */
export type LaneKind = 'read' | 'write' | 'scan' | 'background'

/** `since` is the time of the arrival, and later that of the start. */
export type Ticket = { table: string; kind: LaneKind; cost: number; since: number }

/** The wait in one process, and whether that process serves anyone besides this account's busy tables. */
export type MeasuredWait = { ms: number; diskMs?: number; logMs?: number; isShared: boolean }

/** A sum whose parts fade. */
class RecentWork {
  #work = 0
  #at = 0

  at(now: number): number {
    return this.#work * Math.exp((this.#at - now) / RECENT_MS)
  }

  add(cost: number, now: number): void {
    this.#work = this.at(now) + cost
    this.#at = now
  }
}

/** `deficit` is the work that the lane may still start in its turn, and `room` the work that it may add at all. */
type Lane<T> = { waiting: T[]; deficit: number; room: number; recent: RecentWork }

export class Share<T extends Ticket> {
  readonly #tables = new Map<string, { [kind in LaneKind]?: Lane<T> }>()
  /** The lanes with waiting requests, in the order of their turns. */
  readonly #backlogged = new Set<Lane<T>>()
  /** The requests that count as in progress, oldest first. Those of quiet lanes have a second window to themselves. */
  readonly #running = new Map<T, { window: 'busy' | 'quiet'; lane: Lane<T> }>()
  readonly #inProgress = { busy: 0, quiet: 0 }
  readonly #recent = new RecentWork()
  #busiest = new RecentWork()
  /** Whether the busiest lane has writes. */
  #isWriting = false
  #window = WINDOW.first
  /** The most work in progress since the window was adjusted: when a request started, and when one was served. */
  #peak = { started: 0, served: 0 }
  #usualMs = 0

  /** Whether the window may matter. The caller then measures waits, and calls `overdue`. */
  get isBusy(): boolean {
    return this.#peak.started >= WINDOW.least || this.hasBacklog
  }

  get hasBacklog(): boolean {
    return this.#backlogged.size > 0
  }

  /** A request that waits is later returned by `next` or by `overdue`. */
  arrive(ticket: T): 'start' | 'wait' | 'refuse' {
    const { cost, kind, since: now } = ticket
    const lane = this.#laneOf(ticket)
    const isNext = lane.waiting.length === 0 && lane.room > 0
    if (isNext && !this.hasBacklog && this.#hasRoom(now)) return this.#start(ticket, lane, 'busy', now)
    const isQuiet = isNext && lane.recent.at(now) + cost < this.#quietWork(now)
    if (isQuiet && this.#inProgress.quiet < this.#window) return this.#start(ticket, lane, 'quiet', now)
    if (lane.waiting.length >= MAX_WAITING && kind !== 'background') return 'refuse'
    lane.waiting.push(ticket)
    this.#backlogged.add(lane)
    return 'wait'
  }

  /** Returns a waiting request that starts now. This is deficit round robin: a lane that is added again is visited again. */
  next(now: number): T | undefined {
    if (!this.#hasRoom(now)) return undefined
    for (const lane of this.#backlogged) {
      if (lane.room <= 0) continue
      if (lane.deficit > 0) {
        const ticket = this.#take(lane)
        lane.deficit -= ticket.cost
        this.#start(ticket, lane, 'busy', now)
        return ticket
      }
      lane.deficit += QUANTUM
      this.#backlogged.delete(lane)
      this.#backlogged.add(lane)
    }
    return undefined
  }

  /** A request that exceeds its table's capacity is not served, and so says nothing about the cluster. */
  finish(ticket: T, now: number, isServed: boolean): void {
    if (isServed) this.#peak.served = Math.max(this.#peak.served, this.#inProgress.busy)
    if (this.#release(ticket) && isServed) this.#usualMs += SMOOTHING * (now - ticket.since - this.#usualMs)
  }

  /** Removes and returns the requests that have waited too long, and stops counting those that are stuck. */
  overdue(now: number): T[] {
    const stuckBefore = now - Math.max(STUCK.leastMs, STUCK.factor * this.#usualMs)
    for (const ticket of this.#running.keys()) {
      if (ticket.since > stuckBefore) break
      this.#release(ticket)
    }
    const isOverdue = (ticket?: T) => ticket && ticket.kind !== 'background' && now - ticket.since >= MAX_WAIT_MS
    const overdue: T[] = []
    for (const lane of this.#backlogged) while (isOverdue(lane.waiting[0])) overdue.push(this.#take(lane))
    return overdue
  }

  /** `waits` are those of the processes that one request passes. */
  adjust(waits: MeasuredWait[]): void {
    let pressure = 0
    for (const { ms, diskMs = 0, logMs = 0, isShared } of waits) {
      // The other waits include that for the thread. Slow logs are no reason to hold reads back.
      const longestMs = Math.max(ms, diskMs, this.#isWriting ? logMs / LOG_HOPS : 0)
      pressure += longestMs / TARGET_MS[isShared ? 'shared' : 'alone']
    }
    const window = nextLimit(this.#window, pressure, CONTROL)
    // The wait says nothing about a window that is not used.
    const proven = Math.max(WINDOW.first, 2 * this.#peak.served)
    const largest = WINDOW[waits.some(({ isShared }) => isShared) ? 'shared' : 'alone']
    this.#window = Math.max(WINDOW.least, Math.min(window, proven, largest))
    this.#peak = { started: this.#inProgress.busy, served: this.#inProgress.busy }
  }

  /** Whether the table takes part in this account's load. Any other table is a neighbour. */
  isLoading(table: string, now: number): boolean {
    const quietWork = this.#quietWork(now)
    return Object.values(this.#tables.get(table) ?? {}).some(({ recent }) => recent.at(now) >= quietWork)
  }

  /** Forgets the tables that are idle, and returns whether the whole account is. */
  tidy(now: number): boolean {
    for (const [table, lanes] of this.#tables)
      if (Object.values(lanes).every(({ waiting, recent }) => waiting.length === 0 && recent.at(now) < 0.1))
        this.#tables.delete(table)
    return this.#tables.size === 0 && this.#running.size === 0
  }

  /** One request may exceed the window, so that any cost is admitted. */
  #hasRoom(now: number): boolean {
    const { busy } = this.#inProgress
    return busy < this.#window || (busy < WINDOW.first && this.#recent.at(now) < LIGHT_WORK)
  }

  #quietWork(now: number): number {
    return QUIET_SHARE * this.#busiest.at(now)
  }

  #laneOf({ table, kind }: T): Lane<T> {
    let lanes = this.#tables.get(table)
    if (!lanes) this.#tables.set(table, (lanes = {}))
    const room = kind === 'scan' ? MAX_SCAN_WORK : Number.POSITIVE_INFINITY
    return (lanes[kind] ??= { waiting: [], deficit: 0, room, recent: new RecentWork() })
  }

  #take(lane: Lane<T>): T {
    const ticket = lane.waiting.shift()
    invariant(ticket !== undefined, 'a lane without requests has a turn')
    if (lane.waiting.length === 0) this.#backlogged.delete(lane)
    return ticket
  }

  #start(ticket: T, lane: Lane<T>, window: 'busy' | 'quiet', now: number): 'start' {
    const { recent } = lane
    ticket.since = now
    lane.room -= ticket.cost
    this.#running.set(ticket, { window, lane })
    this.#inProgress[window] += ticket.cost
    this.#peak.started = Math.max(this.#peak.started, this.#inProgress.busy)
    this.#recent.add(ticket.cost, now)
    recent.add(ticket.cost, now)
    if (recent !== this.#busiest && recent.at(now) > this.#busiest.at(now)) this.#busiest = recent
    if (recent === this.#busiest) this.#isWriting = ticket.kind === 'write' || ticket.kind === 'background'
    return 'start'
  }

  #release(ticket: T): boolean {
    const running = this.#running.get(ticket)
    if (!running) return false
    this.#inProgress[running.window] -= ticket.cost
    running.lane.room += ticket.cost
    return this.#running.delete(ticket)
  }
}
