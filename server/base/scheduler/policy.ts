/**
 * Decides how much background work a process does, and whose step is next. It has no timers and reads no clock.
 *
 * The *budget* is the number of cores that jobs may keep busy. Delay-based congestion control (../load/wait-control.ts)
 * adjusts it to the wait of the request thread. That wait shows everything that a job causes on the thread or beside
 * it: long steps, the entries of followers, garbage collections, and threads that take its core.
 *
 * Jobs divide the budget by weighted fair queueing. A step puts its job into debt by the step's work. The budget pays
 * the debts off in proportion to the jobs' weights, and a job without debt may take its next step. The budget has a
 * lower limit, so no job starves. A wrong estimate of a step's work matters only at that limit, because the budget
 * otherwise adapts.
 */
import { invariant } from '../invariant.ts'
import { nextLimit } from '../load/wait-control.ts'
import type { PageSize, Priority } from './job.ts'

export const FULL_PAGE: PageSize = { limit: 200, maxBytes: 1024 * 1024 }
/** A small page takes a few milliseconds. Smaller pages would spend most of the time on their entries. */
export const SMALL_PAGE: PageSize = { limit: 32, maxBytes: 128 * 1024 }
/** The CPU time of a row in a job whose cost is 1. */
export const ROW_MS = 0.06

/**
 * With the largest budget, jobs are not limited at all. They keep the usual one while requests wait only briefly, as they
 * do on every machine that is in use. Several nodes of one machine can saturate it with that, so a crowded machine takes
 * them down to the least.
 */
export const BUDGET_CORES = { least: 0.03, usual: 0.2, most: 4 }
/**
 * The target for the mean wait. While there are requests, it is so short that a pause of 5 ms may come only a few times
 * per second. Below the usual budget, the target is a wait that threads have only when no core is free for them.
 */
const TARGET_MS = { withRequests: 0.25, crowded: 1.5, withoutRequests: 20 }
const CONTROL = { gain: 0.02, step: 0.001, maxPressure: 30 }
/** The debt is capped, because a compaction cannot be interrupted, and its job must not rest for minutes after it. */
const MAX_DEBT_MS = 1000
const WEIGHTS: Record<Priority, number> = { high: 4, normal: 2, low: 1 }

/** `waitMs` is the wait for the thread. A network disk is slow without any job, so its wait never means a crowd. */
export function nextBudget(cores: number, waitMs: number, hasRequests: boolean, diskWaitMs = 0): number {
  const { least, usual, most } = BUDGET_CORES
  const pressure = Math.max(waitMs, diskWaitMs) / TARGET_MS[hasRequests ? 'withRequests' : 'withoutRequests']
  const floor = hasRequests ? Math.min(usual, nextLimit(cores, waitMs / TARGET_MS.crowded, CONTROL)) : usual
  return Math.min(most, Math.max(least, floor, nextLimit(cores, pressure, CONTROL)))
}

export type Load = { now: number; cores: number; hasRequests: boolean }

/** A job with a step that is ready to start. */
export type Candidate = { name: string; priority: Priority; isUrgent: boolean }

export type Decision<C> = { kind: 'start'; candidate: C; page: PageSize } | { kind: 'wait'; ms: number }

export class Policy {
  /** The debts by job. All are positive, so nobody can save up steps. */
  readonly #debts = new Map<string, { ms: number; weight: number }>()
  #paidAt = 0

  /** Chooses the first candidate that may start. The caller must charge its work. */
  decide<C extends Candidate>(load: Load, candidates: C[]): Decision<C> {
    invariant(candidates.length > 0, 'a decision needs a candidate')
    this.#pay(load)
    const candidate = candidates.find(({ name, isUrgent }) => isUrgent || !this.#debts.has(name))
    if (candidate) {
      const isSmall = load.hasRequests && !candidate.isUrgent
      return { kind: 'start', candidate, page: isSmall ? SMALL_PAGE : FULL_PAGE }
    }
    const least = Math.min(...[...this.#debts.values()].map(({ ms, weight }) => ms / weight))
    return { kind: 'wait', ms: Math.ceil((least * this.#weights) / load.cores) }
  }

  /** The work of an urgent job is free, because the requests that it races against have caused it. */
  charge(load: Load, { name, priority, isUrgent }: Candidate, workMs: number): void {
    this.#pay(load)
    if (isUrgent || workMs <= 0) return
    const ms = Math.min(MAX_DEBT_MS, (this.#debts.get(name)?.ms ?? 0) + workMs)
    this.#debts.set(name, { ms, weight: WEIGHTS[priority] })
  }

  get #weights(): number {
    return [...this.#debts.values()].reduce((sum, { weight }) => sum + weight, 0)
  }

  #pay({ now, cores }: Load): void {
    const msPerWeight = ((now - this.#paidAt) * cores) / this.#weights
    this.#paidAt = now
    for (const [name, debt] of this.#debts) {
      debt.ms -= debt.weight * msPerWeight
      if (debt.ms <= 0 || cores >= BUDGET_CORES.most) this.#debts.delete(name)
    }
  }
}
