/** Measures the wait of requests while jobs run, and keeps the CPU budget of jobs that follows from it (policy.ts). */
import type { Clock } from '../clock.ts'
import { eventLoopOf } from '../load/event-loop-meter.ts'
import { BUDGET_CORES, type Load, nextBudget } from './policy.ts'

const TICK_MS = 10
/** Timers count whole milliseconds, so they are late by this much on an idle thread too. */
const ROUNDING_MS = 1
/** Work that waits asks for the budget at least this often. */
export const ASK_MS = 50
/** The measuring ends when nobody has asked for this many ticks. */
const LINGER_TICKS = 20
/** An older measurement says nothing about the present load. */
const VALID_MS = 2000

export class JobBudget {
  readonly #clock: Clock
  readonly #hasRequests: () => boolean
  readonly #diskWaitMs: () => number
  #cores = BUDGET_CORES.most
  #askedAt = Number.NEGATIVE_INFINITY
  #wantedAt = Number.NEGATIVE_INFINITY
  #ticksLeft = 0

  constructor(clock: Clock, hasRequests: () => boolean, diskWaitMs = () => 0) {
    this.#diskWaitMs = diskWaitMs
    this.#clock = clock
    this.#hasRequests = hasRequests
  }

  /** Jobs begin slowly beside requests. Where work takes no time, as in a simulation, they are never limited. */
  ask(): Load {
    const [now, hasRequests] = [this.#clock.monotonic(), this.#hasRequests()]
    if (this.#ticksLeft === 0 && this.#clock.busyMs) {
      if (now - this.#askedAt > VALID_MS) this.#cores = hasRequests ? BUDGET_CORES.usual : BUDGET_CORES.most
      eventLoopOf(this.#clock).watch(TICK_MS, lateMs => this.#adjust(lateMs))
    }
    this.#askedAt = now
    this.#ticksLeft = LINGER_TICKS
    return { now, cores: this.#cores, hasRequests }
  }

  /** Notes that a job would use a larger budget. */
  wantMore(): void {
    this.#wantedAt = this.#clock.monotonic()
  }

  /** Returns whether the measuring continues. */
  #adjust(lateMs: number): boolean {
    const hasRequests = this.#hasRequests()
    const cores = nextBudget(this.#cores, Math.max(0, lateMs - ROUNDING_MS), hasRequests, this.#diskWaitMs())
    const isWanted = this.#clock.monotonic() - this.#wantedAt <= ASK_MS
    // Beyond the usual size, the budget grows only while a job wants more. A short wait says nothing about a budget
    // that is not used, and the next job would begin with all of it.
    if (cores <= Math.max(this.#cores, BUDGET_CORES.usual) || !hasRequests || isWanted) this.#cores = cores
    return --this.#ticksLeft > 0
  }
}
