/**
 * A congestion window: a limit on work in progress that follows a measured wait (base/load/wait-control.ts). It has no
 * timers and reads no clock.
 */
import { nextLimit } from '../../base/load/wait-control.ts'
import { RecentWork } from './recent-work.ts'
import { type Unexplained, WaitTrial } from './wait-trial.ts'

const CONTROL = { gain: 0.08, step: 1, maxPressure: 4 }
/**
 * The sizes of a window, in units of work. It begins at `first`, and never falls below `least`. Below `starved`, it
 * runs more trials to see whether shrinking helps at all (wait-trial.ts). `contended` and `alone` are the largest sizes,
 * with and without a neighbour. They bound a queue that has stood so long that its delay passes for the base delay.
 */
const SIZE = { least: 16, starved: 64, first: 256, contended: 2048, alone: 8192 }
/**
 * With less recent work than this, a window admits at least its first size, because so little work cannot be the cause
 * of the pressure.
 */
const LIGHT_WORK = 1000
/**
 * If a trial finds a foreign wait, the target rises to this multiple of that wait, but at most to this multiple of the
 * usual target. The longer queue keeps a process busy between its pauses.
 */
const FOREIGN_FACTOR = 10
/** Below this mean pressure, a window grows so quickly that it limits nothing for long. */
const HOLDING_PRESSURE = 0.5
const SMOOTHING = 0.1

export type Measurement = {
  /** The waits for threads and logs, as a multiple of their target. */
  pressure: number
  /** The further pressure of disks. It is never taken as foreign, because a disk serves only a few reads at once. */
  diskPressure: number
  unexplained: Unexplained
  /** Whether the work passes a process that also serves a neighbour. */
  isContended: boolean
  hasBacklog: boolean
  wallTime: number
}

export class Window {
  readonly recent = new RecentWork()
  readonly #trial = new WaitTrial()
  #size = SIZE.first
  #inProgress = 0
  /** The smoothed pressure. It leaves out disks, so that a slow disk causes no trials. */
  #meanPressure = 0
  /** The most work in progress since the last adjustment: when a request started, and when one was served. */
  #peak = { started: 0, served: 0 }

  get size(): number {
    return this.#size
  }

  /** The factor by which a foreign wait has raised the target. */
  get targetFactor(): number {
    return Math.max(1, FOREIGN_FACTOR * Math.min(1, this.#trial.foreignPressure))
  }

  /** Whether the work in progress would have filled the smallest window. */
  get isUsed(): boolean {
    return this.#peak.started >= SIZE.least
  }

  /** One request may exceed the window, so that any cost is admitted. */
  hasRoom(now: number): boolean {
    if (!this.#trial.mayStart(now)) return false
    return this.#inProgress < this.#size || (this.#inProgress < SIZE.first && this.recent.at(now) < LIGHT_WORK)
  }

  take(cost: number, now: number): void {
    this.#inProgress += cost
    this.#peak.started = Math.max(this.#peak.started, this.#inProgress)
    this.#trial.started(now)
  }

  release(cost: number): void {
    this.#inProgress -= cost
    this.#trial.ended(cost)
  }

  /** Notes that the cluster has served a request beside the work that is now in progress. */
  served(): void {
    this.#peak.served = Math.max(this.#peak.served, this.#inProgress)
  }

  /** The target is at least `leastFactor` times as long as usual. */
  adjust(
    { pressure, diskPressure, unexplained, isContended, hasBacklog, wallTime }: Measurement,
    leastFactor = 1,
  ): void {
    const trial = this.#trial
    const before = this.targetFactor
    this.#meanPressure += SMOOTHING * (Math.min(pressure, CONTROL.maxPressure) - this.#meanPressure)
    const isHolding = hasBacklog && this.#meanPressure > HOLDING_PRESSURE
    const isStarved = hasBacklog && this.#size < SIZE.starved && this.#meanPressure > 1
    trial.measured(unexplained, wallTime, { isHolding, isStarved, inProgress: this.#inProgress })
    if (trial.isRunning) return
    const factor = this.targetFactor
    if (factor > 1 !== before > 1) this.#size = SIZE.first
    const size = nextLimit(this.#size, pressure / Math.max(factor, leastFactor) + diskPressure, CONTROL)
    // The window grows to at most twice the work that was in progress, because a short wait says nothing about a size
    // that was not used.
    const proven = Math.max(SIZE.first, 2 * this.#peak.served)
    this.#size = Math.max(SIZE.least, Math.min(size, proven, SIZE[isContended ? 'contended' : 'alone']))
    this.#peak = { started: this.#inProgress, served: this.#inProgress }
  }
}
