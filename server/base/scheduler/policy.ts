/**
 * Decides when the next step of background work starts, and whose it is. It has no timers and reads no clock.
 *
 * A step's cost cannot be timed around the step: that would count its waits, and miss what it causes later, such as
 * applying its entry and sending its rows. So the budget is a limit on the busy time of the whole thread, whatever made
 * it busy. Steps start while the thread is below the limit. Above it they start at a fixed slow pace, so that no job
 * starves. For example, if requests keep the thread busy for a fifth of the time, jobs fill it up to three fifths.
 */
import { invariant } from '../invariant.ts'
import type { PageSize, Priority } from './job.ts'

export const FULL_PAGE: PageSize = { limit: 200, maxBytes: 1024 * 1024 }
/** Smaller pages would spend much of the time on their entries, which cost a good deal whatever their size. */
export const SMALL_PAGE: PageSize = { limit: 128, maxBytes: 256 * 1024 }

/** The limit without requests is below 1, because only idle time shows that followers and indexes are keeping up. */
const BUSY_LIMIT = { withRequests: 0.6, withoutRequests: 0.95 }
/** The thread's past counts only this far, so the pace follows a change of the load at once. */
const CREDIT_MS = { most: 10, least: -50 }
/** The time between steps while the thread is above its limit. The usual one is multiplied by the last step's cost. */
const OVERLOAD_GAP_MS = { usual: 40, urgent: 5 }
const WEIGHTS: Record<Priority | 'urgent', number> = { urgent: 16, high: 4, normal: 2, low: 1 }

/** `busyMs` is the time for which the thread has worked so far. */
export type Load = { now: number; busyMs: number; hasRequests: boolean }

/** A job with a step that is ready to start. */
export type Candidate = { name: string; priority: Priority; isUrgent: boolean; cost?: number }

export type Decision<C> = { kind: 'start'; candidate: C; page: PageSize } | { kind: 'wait'; ms: number }

export class Policy {
  #last: Load | undefined
  /** The time by which the thread has stayed below its limit. */
  #creditMs = 0
  #startedAt = Number.NEGATIVE_INFINITY
  #lastCost = 1
  /** Stride scheduling: a step advances its job's pass by its cost over its weight, and the lowest pass is next. */
  readonly #passes = new Map<string, number>()
  /** The pass at which the last step started. A job that has been absent resumes here, so it cannot save up steps. */
  #pass = 0

  /** The caller must start the step that is chosen. */
  decide<C extends Candidate>(load: Load, candidates: C[]): Decision<C> {
    invariant(candidates.length > 0, 'a decision needs a candidate')
    const limit = load.hasRequests ? BUSY_LIMIT.withRequests : BUSY_LIMIT.withoutRequests
    this.#account(load, limit)
    const isOverloaded = this.#creditMs < 0
    const gapMs = candidates.some(({ isUrgent }) => isUrgent)
      ? OVERLOAD_GAP_MS.urgent
      : OVERLOAD_GAP_MS.usual * this.#lastCost
    const waitMs = Math.min(-this.#creditMs / limit, this.#startedAt + gapMs - load.now)
    if (waitMs > 0) return { kind: 'wait', ms: Math.ceil(waitMs) }
    this.#startedAt = load.now
    const candidate = this.#choose(candidates)
    this.#lastCost = candidate.cost ?? 1
    const isSmall = !candidate.isUrgent && (load.hasRequests || isOverloaded)
    return { kind: 'start', candidate, page: isSmall ? SMALL_PAGE : FULL_PAGE }
  }

  #account(load: Load, limit: number): void {
    const { now, busyMs } = this.#last ?? load
    const creditMs = this.#creditMs + limit * (load.now - now) - (load.busyMs - busyMs)
    this.#creditMs = Math.min(CREDIT_MS.most, Math.max(CREDIT_MS.least, creditMs))
    this.#last = load
  }

  #choose<C extends Candidate>(candidates: C[]): C {
    const passOf = ({ name }: C) => Math.max(this.#pass, this.#passes.get(name) ?? 0)
    const chosen = candidates.reduce((first, other) => (passOf(other) < passOf(first) ? other : first))
    this.#pass = passOf(chosen)
    this.#passes.set(
      chosen.name,
      this.#pass + (chosen.cost ?? 1) / WEIGHTS[chosen.isUrgent ? 'urgent' : chosen.priority],
    )
    return chosen
  }
}
