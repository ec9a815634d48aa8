/** Measures for how long the event loop of this process has not run, by the lateness of a timer. */
import type { Clock } from './clock.ts'
import { Periodic } from './periodic.ts'

const TICK_MS = 250
/** Shorter delays are normal in a busy process. */
const NOTICEABLE_MS = 200
export const LATENESS_WINDOW_MS = 30_000

/** With this much delay in so short a time, a lease or a request of two seconds can expire by the process's own fault. */
export const STALL = { lateMs: 1000, withinMs: 4000 }

export class EventLoopMeter {
  readonly #clock: Clock
  readonly #ticks: Periodic
  #dueAt = 0
  #delays: { endedAt: number; ms: number }[] = []

  constructor(clock: Clock) {
    this.#clock = clock
    this.#ticks = new Periodic(clock, TICK_MS, () => this.#tick())
  }

  start(): void {
    this.#dueAt = this.#clock.monotonic() + TICK_MS
    this.#ticks.start()
  }

  stop(): void {
    this.#ticks.stop()
  }

  /** Returns the sum of the delays that have ended within the last `withinMs`. It is 0 until the meter is started. */
  lateMs(withinMs = LATENESS_WINDOW_MS): number {
    const now = this.#clock.monotonic()
    // After a pause, the caller may run before the overdue timer does.
    if (this.#ticks.isStarted && now > this.#dueAt) this.#tick()
    return Math.round(this.#delays.reduce((sum, { endedAt, ms }) => sum + (now - endedAt <= withinMs ? ms : 0), 0))
  }

  /** While this is true, a timeout proves nothing about the other side. */
  get hasStalled(): boolean {
    return this.lateMs(STALL.withinMs) >= STALL.lateMs
  }

  #tick(): void {
    const now = this.#clock.monotonic()
    const ms = now - this.#dueAt
    this.#dueAt = now + TICK_MS
    if (ms < NOTICEABLE_MS) return
    this.#delays = [...this.#delays.filter(({ endedAt }) => now - endedAt <= LATENESS_WINDOW_MS), { endedAt: now, ms }]
  }
}
