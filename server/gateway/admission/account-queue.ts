/**
 * Decides which requests of one account may start. It combines delay-based congestion control, which limits the account
 * as a whole, with deficit round robin among its *flows*. A flow is the requests of one kind to one table. It has no
 * timers and reads no clock. Work is measured in the cost of one small GetItem (costs.ts).
 *
 * Disks, logs and cores know nothing of accounts. A request waits there for all work that others have in progress, but
 * not for work that is held back here. The *window* therefore limits an account's work in progress. It follows the
 * measured wait (base/load/wait-control.ts), so accounts that meet the same queues converge to the same window, however many
 * tables and connections they have.
 *
 * A slow disk or log shrinks that window, whoever has caused its queue. Flows whose requests do not wait in that queue
 * therefore use a second window, the *bypass*, which follows only the waits for threads.
 *
 * The caller passes each request to `arrive`, takes waiting requests from `next`, and calls `finish` when a request
 * ends. While `isBusy`, it regularly calls `adjust` and `overdue`.
 */
import { invariant } from '../../base/invariant.ts'
import { RECENT_MS, RecentWork } from './recent-work.ts'
import { Window } from './window.ts'

/**
 * The most work that a table's scans may have in progress, which is about four full pages. Pages are read in slices and
 * so cause little wait. With more of them, each would take so long that it would be hedged to a second replica.
 */
const MAX_SCAN_WORK = 1024
/** The target wait. It is `contended` in a process that also serves others, and `alone` in a process that does not. */
const TARGET_MS = { contended: 13, alone: 80 }
/** An append passes several processes, so it may wait this many times as long. */
const LOG_HOPS = 3
/** The longest wait for a disk or a log is remembered, and fades by this factor with each measurement. */
const IO_FADING = 0.95
/**
 * A request is *slow* if it took as long as the remembered wait for a disk or a log. A flow uses the bypass while it
 * spends less time in slow requests than in other requests, and has on average fewer than `slowAtOnce` slow requests in
 * progress, which cannot fill a queue. A flow moves to the bypass only when the bypass is over `factor` times as large
 * as the window, or the wait is over `ioMs`. Ordinary variation of durations therefore opens no second window.
 */
const BYPASS = { slowAtOnce: 2, marginMs: 1, factor: 4, ioMs: 100 }

/**
 * In a saturated process, work explains the wait. In a mostly idle process, only pauses can explain a wait for its
 * thread.
 */
const UTILIZATION = { saturated: 0.9, idle: 0.5 }
/** A shorter wait does not count as a pause, because it is usual where processes share cores. */
const PAUSE_MS = 10

/** A flow is *quiet* if its recent work is less than this share of the recent work of its account's busiest flow. */
const QUIET_SHARE = 0.25
/** The quantum of deficit round robin: the work that a flow may start before the next flow gets its turn. */
const QUANTUM = 8

/** Work that lasts much longer than usual is waiting for a leader or a lock. It burdens nobody, and stops counting. */
const STUCK = { leastMs: 250, factor: 4 }
const SMOOTHING = 0.05

export const MAX_WAIT_MS = 5000
const MAX_WAITING = 4096

/** Each table has a flow of each kind. Background writes are never refused. */
export type FlowKind = 'read' | 'write' | 'scan' | 'background'

/** A request in the queue. `since` is the time of its arrival while it waits, and the time of its start afterwards. */
export type Ticket = { table: string; kind: FlowKind; cost: number; since: number }

/** The wait in one process, and whether that process serves anyone besides this account's busy tables. */
export type MeasuredWait = { ms: number; diskMs?: number; logMs?: number; utilization?: number; isContended: boolean }

type Flow<T> = {
  waiting: T[]
  /** The work that the flow may still start in its turn. */
  deficit: number
  /** The further work that the flow may have in progress. Only scans have a limit (MAX_SCAN_WORK). */
  room: number
  recent: RecentWork
  /** The durations of its recent requests, while a disk or a log is slow. */
  durations: { slow: RecentWork; other: RecentWork }
}

export class AccountQueue<T extends Ticket> {
  readonly #tables = new Map<string, { [kind in FlowKind]?: Flow<T> }>()
  /** The flows with waiting requests, in the order of their turns. */
  readonly #backlogged = new Set<Flow<T>>()
  /** The requests that count as in progress, oldest first. Requests of quiet flows have no window. */
  readonly #running = new Map<T, { window: Window | undefined; flow: Flow<T> }>()
  readonly #window = new Window()
  readonly #bypass = new Window()
  /** Quiet flows may have as much work in progress as the window allows, in addition to it. */
  #quietInProgress = 0
  #busiest = new RecentWork()
  /** Whether the busiest flow has writes. */
  #isWriting = false
  /** The recent wait for the slowest disk or log. It is 0 if that is within the target. */
  #ioMs = 0
  #usualMs = 0

  /** Whether the window may matter. The caller then measures waits, and calls `overdue`. */
  get isBusy(): boolean {
    return this.#window.isUsed || this.#bypass.isUsed || this.hasBacklog
  }

  get hasBacklog(): boolean {
    return this.#backlogged.size > 0
  }

  /** A request that waits is later returned by `next` or by `overdue`. */
  arrive(ticket: T): 'start' | 'wait' | 'refuse' {
    const { cost, kind, since: now } = ticket
    const flow = this.#flowOf(ticket)
    const isNext = flow.waiting.length === 0 && flow.room > 0
    const window = this.#windowOf(flow, now)
    if (isNext && !this.hasBacklog && window.hasRoom(now)) return this.#start(ticket, flow, window, now)
    const isQuiet = isNext && flow.recent.at(now) + cost < this.#quietWork(now)
    if (isQuiet && this.#quietInProgress < window.size) return this.#start(ticket, flow, undefined, now)
    if (flow.waiting.length >= MAX_WAITING && kind !== 'background') return 'refuse'
    flow.waiting.push(ticket)
    this.#backlogged.add(flow)
    return 'wait'
  }

  /**
   * Returns a waiting request that starts now, chosen by deficit round robin. A flow that has used its quantum moves to
   * the end of the set, where this loop visits it again.
   */
  next(now: number): T | undefined {
    if (this.#ioMs === 0 && !this.#window.hasRoom(now)) return undefined
    for (const flow of this.#backlogged) {
      const window = this.#windowOf(flow, now)
      if (flow.room <= 0 || !window.hasRoom(now)) continue
      if (flow.deficit > 0) {
        const ticket = this.#take(flow)
        flow.deficit -= ticket.cost
        this.#start(ticket, flow, window, now)
        return ticket
      }
      flow.deficit += QUANTUM
      this.#backlogged.delete(flow)
      this.#backlogged.add(flow)
    }
    return undefined
  }

  /** A request that exceeds its table's capacity is not served, and so says nothing about the cluster. */
  finish(ticket: T, now: number, isServed: boolean): void {
    if (isServed) {
      this.#window.served()
      this.#bypass.served()
    }
    if (this.#release(ticket, now) && isServed) this.#usualMs += SMOOTHING * (now - ticket.since - this.#usualMs)
  }

  /** Removes and returns the requests that have waited too long, and stops counting those that are stuck. */
  overdue(now: number): T[] {
    const stuckBefore = now - Math.max(STUCK.leastMs, STUCK.factor * this.#usualMs)
    for (const ticket of this.#running.keys()) {
      if (ticket.since > stuckBefore) break
      this.#release(ticket, now, true)
    }
    const isOverdue = (ticket?: T) => ticket && ticket.kind !== 'background' && now - ticket.since >= MAX_WAIT_MS
    const overdue: T[] = []
    for (const flow of this.#backlogged) while (isOverdue(flow.waiting[0])) overdue.push(this.#take(flow))
    return overdue
  }

  /** `waits` are those of the processes that one request passes. */
  adjust(waits: MeasuredWait[], wallTime: number): void {
    let [threadPressure, pressure, diskPressure, ioMs] = [0, 0, 0, IO_FADING * this.#ioMs]
    const unexplained = { pressure: 0, ofPauses: 0 }
    for (const { ms, diskMs = 0, logMs = 0, utilization = 0, isContended } of waits) {
      const targetMs = TARGET_MS[isContended ? 'contended' : 'alone']
      // The waits for the log and the disk include the wait for the thread. A slow log is no reason to hold reads back.
      const appendMs = this.#isWriting ? logMs : 0
      const longerMs = Math.max(ms, appendMs / LOG_HOPS)
      threadPressure += ms / targetMs
      pressure += longerMs / targetMs
      if (utilization < UTILIZATION.saturated) unexplained.pressure += longerMs / targetMs
      if (utilization < UTILIZATION.idle && ms >= PAUSE_MS) unexplained.ofPauses += ms / targetMs
      diskPressure += Math.max(0, diskMs - longerMs) / targetMs
      ioMs = Math.max(ioMs, diskMs, appendMs)
    }
    this.#ioMs = ioMs > TARGET_MS.contended ? ioMs : 0
    const [isContended, hasBacklog] = [waits.some(wait => wait.isContended), this.hasBacklog]
    const common = { isContended, hasBacklog, wallTime }
    const ofThreads = { ...unexplained, pressure: Math.min(unexplained.pressure, threadPressure) }
    this.#window.adjust({ pressure, diskPressure, unexplained, ...common })
    // The bypass gets the main window's raised target. It would otherwise shrink because of the longer queue which that
    // target allows.
    const { targetFactor } = this.#window
    this.#bypass.adjust({ pressure: threadPressure, diskPressure: 0, unexplained: ofThreads, ...common }, targetFactor)
  }

  /** Whether the table takes part in this account's load. Any other table is a neighbour. */
  isLoading(table: string, now: number): boolean {
    const quietWork = this.#quietWork(now)
    return Object.values(this.#tables.get(table) ?? {}).some(({ recent }) => recent.at(now) >= quietWork)
  }

  /** Forgets the tables that are idle, and returns whether the whole account is. */
  tidy(now: number): boolean {
    for (const [table, flows] of this.#tables)
      if (Object.values(flows).every(({ waiting, recent }) => waiting.length === 0 && recent.at(now) < 0.1))
        this.#tables.delete(table)
    return this.#tables.size === 0 && this.#running.size === 0
  }

  #windowOf(flow: Flow<T>, now: number): Window {
    if (this.#ioMs === 0) return this.#window
    const { slow, other } = flow.durations
    const limitMs = Math.min(other.at(now) - BYPASS.marginMs, BYPASS.slowAtOnce * RECENT_MS)
    return slow.at(now) < limitMs ? this.#bypass : this.#window
  }

  #quietWork(now: number): number {
    return QUIET_SHARE * this.#busiest.at(now)
  }

  #flowOf({ table, kind }: T): Flow<T> {
    let flows = this.#tables.get(table)
    if (!flows) this.#tables.set(table, (flows = {}))
    const room = kind === 'scan' ? MAX_SCAN_WORK : Number.POSITIVE_INFINITY
    return (flows[kind] ??= {
      waiting: [],
      deficit: 0,
      room,
      recent: new RecentWork(),
      durations: { slow: new RecentWork(), other: new RecentWork() },
    })
  }

  #take(flow: Flow<T>): T {
    const ticket = flow.waiting.shift()
    invariant(ticket !== undefined, 'a flow without requests has a turn')
    if (flow.waiting.length === 0) this.#backlogged.delete(flow)
    return ticket
  }

  #start(ticket: T, flow: Flow<T>, window: Window | undefined, now: number): 'start' {
    const { recent } = flow
    ticket.since = now
    flow.room -= ticket.cost
    this.#running.set(ticket, { window, flow })
    if (window) window.take(ticket.cost, now)
    else this.#quietInProgress += ticket.cost
    const counting = window ?? this.#windowOf(flow, now)
    counting.recent.add(ticket.cost, now)
    recent.add(ticket.cost, now)
    if (recent !== this.#busiest && recent.at(now) > this.#busiest.at(now)) this.#busiest = recent
    if (recent === this.#busiest) this.#isWriting = ticket.kind === 'write' || ticket.kind === 'background'
    return 'start'
  }

  #release(ticket: T, now: number, isStuck = false): boolean {
    const running = this.#running.get(ticket)
    if (!running) return false
    const { window, flow } = running
    if (window) window.release(ticket.cost)
    else this.#quietInProgress -= ticket.cost
    flow.room += ticket.cost
    const isSevere = this.#ioMs > BYPASS.ioMs || BYPASS.factor * this.#window.size < this.#bypass.size
    const mayBypass = window === this.#bypass || isSevere
    if (this.#ioMs > 0 && mayBypass) {
      const ms = now - ticket.since
      // A request that is released as stuck would have taken longer.
      flow.durations[isStuck || ms >= this.#ioMs ? 'slow' : 'other'].add(ms, now)
    }
    return this.#running.delete(ticket)
  }
}
