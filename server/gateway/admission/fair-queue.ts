/**
 * Shares a process between tables, and refuses requests that would only make a standing queue longer.
 *
 * Work is measured in the cost of one small GetItem. A turn of the event loop starts a limited amount of it, less than
 * the HTTP server hands over, so a backlog collects here, where each table has its own lanes.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import { type Clock, sleep } from '../../base/clock.ts'
import { overloaded } from '../../data/model/throttling.ts'

/** The work that one turn starts. */
const TURN_COST = 48
/** Lanes without other requests may exceed a turn by this much, so that quiet tables do not wait. */
const QUIET_COST = 8
/** The work that a lane may start before the next lane gets its turn. */
const QUANTUM = 8
/** The work that a lane may have in progress. This bounds its share of the queues of storage nodes. */
const WINDOW = 256
/** While the process is this busy, more work in progress only makes its turns longer, so the window shrinks. */
const SATURATED = 0.85
const MIN_WINDOW = 64
const WINDOW_STEP = 16
const ADJUST_MS = 50
/** Work stops counting after one to two such periods, so that a partition without a leader does not block its table. */
const WINDOW_MS = 250

/** A backlog is absorbed as a burst for this long. After that, the process is overloaded. */
const BURST_MS = 1000
/** Under overload, a request is refused if it has waited this long and its lane has more than its share of the places. */
const TARGET_MS = 5
const PLACES = 64
/** These two limits apply at all times. */
const MAX_WAIT_MS = 5000
const MAX_WAITING = 4096

/**
 * Answering costs about as much as a small read, so clients that retry at once would use up the process. Each refusal is
 * therefore delayed by this much for every one that is being delayed.
 */
const REFUSAL_SPACING_MS = 2
const MAX_REFUSAL_DELAY_MS = 1000
/** Refusals are sent in groups at this interval, which is cheaper than one by one. */
const REFUSAL_TICK_MS = 10

/** Bulk work pauses this long for each unit of its cost, as far as other requests have earned that. */
const BULK_PAUSE_MS = 0.2
/** Each unit of other work earns this much pause, so bulk work runs at full speed in an idle process. */
const EARNED_PAUSE_MS = 0.5
const MAX_EARNED_MS = 100
/** Lanes that are blocked by a pause or by their window are checked this often. */
const POLL_MS = 2

/** Scans and background writes are bulk work. Background writes are never refused. */
export type LaneKind = 'point' | 'scan' | 'background'

type OnRefusal = ((error: Error) => void) | undefined
type Waiting = {
  cost: number
  since: number
  work(): Promise<unknown>
  resolve(result: Promise<never>): void
  refused: OnRefusal
}

export class QueueLane {
  readonly isBulk: boolean
  readonly isNeverRefused: boolean
  readonly waiting: Waiting[] = []
  /** The work that the lane may still start in its current turn. */
  deficit = 0
  /** The work in progress that started in the current period, and in the one before. */
  recent = { cost: 0, since: 0 }
  earlier = { cost: 0, since: 0 }

  constructor(kind: LaneKind) {
    this.isNeverRefused = kind === 'background'
    this.isBulk = kind === 'scan' || this.isNeverRefused
  }

  inProgress(now: number): number {
    if (now - this.recent.since >= WINDOW_MS) {
      this.earlier = this.recent
      this.recent = { cost: 0, since: now }
    }
    return this.recent.cost + this.earlier.cost
  }
}

export type FairQueueDeps = {
  clock: Clock
  /** Returns the part of the time since its previous call in which the event loop was busy. */
  utilization(): number
  /** With tracing, work that waits keeps its async context, so that its spans belong to its own request. */
  isTraced: boolean
}

export class FairQueue {
  readonly #clock: Clock
  readonly #isTraced: boolean
  readonly #utilization: () => number
  /** The lanes with waiting requests, in the order of their turns. */
  readonly #backlogged = new Set<QueueLane>()
  #spent = 0
  #isScheduled = false
  #isPolling = false
  #delayedRefusals = 0
  readonly #refusalTicks = new Map<number, Promise<void>>()
  /** The first and the latest time at which the current backlog exceeded the target. */
  #lateSince = 0
  #lateAt = Number.NEGATIVE_INFINITY
  #earnedPause = 0
  #window = WINDOW
  #adjustedAt = 0
  #bulkResumesAt = 0

  constructor({ clock, utilization, isTraced }: FairQueueDeps) {
    this.#isTraced = isTraced
    this.#utilization = utilization
    this.#clock = clock
  }

  /** Runs `work` when it is the lane's turn. `cost` is a whole number. Errors: ThrottlingException; those of `work`. */
  run<T>(lane: QueueLane, cost: number, work: () => Promise<T>, refused?: OnRefusal): Promise<T> {
    const now = this.#clock.monotonic()
    if (!lane.isBulk) this.#earnedPause = Math.min(this.#earnedPause + cost * EARNED_PAUSE_MS, MAX_EARNED_MS)
    if (this.#mayStartAtOnce(lane, cost, now)) return this.#start(lane, cost, work, now)
    if (lane.waiting.length >= MAX_WAITING && !lane.isNeverRefused) return this.#refusal(refused)
    const later = this.#isTraced ? AsyncLocalStorage.bind(work) : work
    return new Promise<T>(resolve => {
      if (lane.waiting.push({ cost, since: now, work: later, resolve, refused }) === 1) this.#backlogged.add(lane)
      this.#schedule()
    })
  }

  #mayStartAtOnce(lane: QueueLane, cost: number, now: number): boolean {
    if (lane.waiting.length > 0 || this.#isBlocked(lane, now)) return false
    if (this.#spent < TURN_COST) return true
    return !lane.isBulk && this.#spent + cost <= TURN_COST + QUIET_COST && lane.inProgress(now) < QUIET_COST
  }

  #isBlocked(lane: QueueLane, now: number): boolean {
    if (!lane.isBulk) return lane.inProgress(now) >= this.#window
    // Pages are expensive, and a parallel scan needs several in progress.
    return lane.inProgress(now) >= 4 * WINDOW || now < this.#bulkResumesAt
  }

  #start<T>(lane: QueueLane, cost: number, work: () => Promise<T>, now: number): Promise<T> {
    const period = lane.recent
    const finish = () => {
      period.cost -= cost
      if (lane.waiting.length > 0) this.#schedule()
    }
    period.cost += cost
    // Whatever it costs, a request leaves the allowance of quiet lanes intact unless it uses that itself.
    this.#spent = this.#spent < TURN_COST ? Math.min(this.#spent + cost, TURN_COST) : this.#spent + cost
    if (this.#spent >= TURN_COST) this.#schedule()
    if (lane.isBulk) this.#pauseBulk(cost, now)
    const result = attempt(work)
    result.then(finish, finish)
    return result
  }

  /** Pauses shorter than a poll add up, so that small writes still start in groups. */
  #pauseBulk(cost: number, now: number): void {
    const pause = Math.min(cost * BULK_PAUSE_MS, this.#earnedPause)
    this.#earnedPause -= pause
    this.#bulkResumesAt = Math.max(this.#bulkResumesAt, now - POLL_MS) + pause
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#clock.soon(this.#turn)
  }

  readonly #turn = (): void => {
    this.#isScheduled = false
    this.#spent = 0
    const now = this.#clock.monotonic()
    const places = Math.ceil(PLACES / this.#backlogged.size)
    for (const lane of this.#backlogged) if (!lane.isNeverRefused) this.#shed(lane, places, now)
    if (now - this.#adjustedAt >= ADJUST_MS) this.#adjustWindow(now)
    this.#serve(now)
    if (this.#backlogged.size > 0 && !this.#isScheduled) this.#poll()
  }

  #adjustWindow(now: number): void {
    this.#adjustedAt = now
    const utilization = this.#utilization()
    const window = this.#window + (utilization > SATURATED ? -WINDOW_STEP : WINDOW_STEP)
    this.#window = utilization < SATURATED / 2 ? WINDOW : Math.max(MIN_WINDOW, Math.min(window, WINDOW))
  }

  /** This is deficit round robin. A lane that is added to the set again is visited again. */
  #serve(now: number): void {
    for (const lane of this.#backlogged) {
      if (this.#spent >= TURN_COST) return
      const { waiting } = lane
      if (waiting.length > 0 && this.#isBlocked(lane, now)) continue
      lane.deficit = Math.min(lane.deficit, 0) + QUANTUM
      while (waiting.length > 0 && lane.deficit > 0 && !this.#isBlocked(lane, now)) {
        const { cost, work, resolve } = waiting.shift()!
        lane.deficit -= cost
        resolve(this.#start(lane, cost, work, now) as Promise<never>)
      }
      this.#backlogged.delete(lane)
      if (waiting.length > 0) this.#backlogged.add(lane)
    }
  }

  /** The oldest requests are refused, which keeps the wait of the admitted ones short. */
  #shed({ waiting, isBulk }: QueueLane, places: number, now: number): void {
    while (waiting.length > 0) {
      const waited = now - waiting[0]!.since
      const isLate = !isBulk && waited > TARGET_MS && waiting.length > places
      if (!(isLate && this.#isOverloaded(now)) && waited < MAX_WAIT_MS) return
      const { resolve, refused } = waiting.shift()!
      resolve(this.#refusal(refused))
    }
  }

  /** Notes that a request is late, and tells whether that has been so for longer than a burst. */
  #isOverloaded(now: number): boolean {
    const isNew = now - this.#lateAt > BURST_MS / 4 && this.#delayedRefusals === 0
    if (isNew) this.#lateSince = now
    this.#lateAt = now
    return now - this.#lateSince >= BURST_MS
  }

  #refusal(refused: OnRefusal): Promise<never> {
    const delay = Math.min(++this.#delayedRefusals * REFUSAL_SPACING_MS, MAX_REFUSAL_DELAY_MS)
    const tick = Math.floor((this.#clock.monotonic() + delay) / REFUSAL_TICK_MS)
    if (!this.#refusalTicks.has(tick)) this.#refusalTicks.set(tick, sleep(this.#clock, delay))
    return this.#refusalTicks.get(tick)!.then(() => {
      this.#refusalTicks.delete(tick)
      this.#delayedRefusals -= 1
      const error = overloaded('server-queue')
      refused?.(error)
      throw error
    })
  }

  #poll(): void {
    if (this.#isPolling) return
    this.#isPolling = true
    this.#clock.after(POLL_MS, () => {
      this.#isPolling = false
      this.#schedule()
    })
  }
}

function attempt<T>(work: () => Promise<T>): Promise<T> {
  try {
    return work()
  } catch (error) {
    return Promise.reject(error)
  }
}
