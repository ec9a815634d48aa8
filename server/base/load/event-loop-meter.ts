/**
 * The one meter of a process's event loop. It measures event loop lag with a single timer, which runs only while
 * somebody watches.
 *
 * - The *lateness* of that timer is the time for which any event waits. The fair queue and the budget of jobs follow
 *   it.
 * - Long delays show that this process is starved, so that a timeout is not blamed on a peer.
 * - The *utilization* is the share of the time in which the loop is not idle. It needs no timer.
 * - *Throttling* is busy time without CPU time. It distinguishes a thread that is denied the CPU from one that has much
 *   work.
 */
import type { Clock } from '../clock.ts'

const STALL_TICK_MS = 250
/** Shorter delays are normal in a busy process. */
const NOTICEABLE_MS = 200
export const LATENESS_WINDOW_MS = 30_000

/** With this much delay in so short a time, a lease or a request of two seconds can expire by the process's own fault. */
export const STALL = { lateMs: 1000, withinMs: 4000 }

/** A busy thread gets at least this share of a core, even if it competes with a few others. */
const FAIR_CPU = 0.4
/** The busy time counts as at least this share of the time, so that one short pause of an idle thread means little. */
const LEAST_BUSY = 0.4

/** Receives the lateness of one tick, and returns whether it wants another. */
export type LatenessListener = (lateMs: number) => boolean

type Watch = { intervalMs: number; dueAt: number }

const meters = new WeakMap<Clock, EventLoopMeter>()

/** Returns the meter of the process that has this clock. */
export function eventLoopOf(clock: Clock): EventLoopMeter {
  let meter = meters.get(clock)
  if (!meter) meters.set(clock, (meter = new EventLoopMeter(clock)))
  return meter
}

export class EventLoopMeter {
  readonly #clock: Clock
  readonly #watches = new Map<LatenessListener, Watch>()
  #timer: { dueAt: number; cancel(): void } | undefined
  #delays: { endedAt: number; ms: number }[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Calls `listener` every `intervalMs`, until it returns false. It does nothing if the listener is already watching. */
  watch(intervalMs: number, listener: LatenessListener): void {
    if (this.#watches.has(listener)) return
    const now = this.#clock.monotonic()
    this.#watches.set(listener, { intervalMs, dueAt: now + intervalMs })
    this.#setTimer(now)
  }

  /** Begins to record long delays. */
  start(): void {
    this.watch(STALL_TICK_MS, this.#recordDelay)
  }

  /** Ends the recording of long delays. Other listeners continue. */
  stop(): void {
    this.#watches.delete(this.#recordDelay)
    this.#setTimer(this.#clock.monotonic())
  }

  /** Returns the sum of the delays that have ended within the last `withinMs`. It is 0 until the meter is started. */
  lateMs(withinMs = LATENESS_WINDOW_MS): number {
    const now = this.#clock.monotonic()
    const watch = this.#watches.get(this.#recordDelay)
    // After a pause, the caller may run before the overdue timer does.
    if (watch && now > watch.dueAt) this.#notify(this.#recordDelay, watch, now)
    return Math.round(this.#delays.reduce((sum, { endedAt, ms }) => sum + (now - endedAt <= withinMs ? ms : 0), 0))
  }

  /** While this is true, a timeout proves nothing about the other side. */
  get hasStalled(): boolean {
    return this.lateMs(STALL.withinMs) >= STALL.lateMs
  }

  /** Whether the process has stalled, and has been late before. After a single pause it may run normally. */
  get keepsStalling(): boolean {
    const now = this.#clock.monotonic()
    return this.hasStalled && this.#delays.filter(({ endedAt }) => now - endedAt <= 2 * STALL.withinMs).length > 1
  }

  /**
   * Returns a function that tells the utilization since its previous measurement, from 0 to 1. It repeats that
   * measurement until more than `leastMs` have passed. The result is undefined before the first one, and where work
   * takes no time.
   */
  utilization(leastMs = 0): () => number | undefined {
    const clock = this.#clock
    if (!clock.busyMs) return () => undefined
    const read = () => ({ at: clock.monotonic(), busyMs: clock.busyMs!() })
    let since = read()
    let share: number | undefined
    return () => {
      const now = read()
      if (now.at - since.at <= leastMs) return share
      share = Math.round((100 * (now.busyMs - since.busyMs)) / (now.at - since.at)) / 100
      since = now
      return share
    }
  }

  /**
   * Returns a function that measures throttling since its previous call: the share of the thread's busy time that its
   * CPU time does not explain. The result is 0.5 if the busy thread gets a fifth of a core, and 0 if it gets two fifths
   * (FAIR_CPU) or more. This is needed because a CPU limit causes pauses that are too short to count as delays.
   */
  throttling(): () => number {
    const clock = this.#clock
    const read = () => ({ at: clock.monotonic(), busyMs: clock.busyMs?.() ?? 0, cpuMs: clock.cpuMs?.() ?? 0 })
    let last = read()
    return () => {
      const since = last
      last = read()
      const busyMs = last.busyMs - since.busyMs
      const unexplainedMs = busyMs - (last.cpuMs - since.cpuMs) / FAIR_CPU
      return unexplainedMs > 0 ? unexplainedMs / Math.max(busyMs, LEAST_BUSY * (last.at - since.at)) : 0
    }
  }

  readonly #recordDelay: LatenessListener = ms => {
    if (ms < NOTICEABLE_MS) return true
    const now = this.#clock.monotonic()
    this.#delays = [...this.#delays.filter(({ endedAt }) => now - endedAt <= LATENESS_WINDOW_MS), { endedAt: now, ms }]
    return true
  }

  #setTimer(now: number): void {
    let dueAt = Number.POSITIVE_INFINITY
    for (const watch of this.#watches.values()) dueAt = Math.min(dueAt, watch.dueAt)
    if (dueAt === this.#timer?.dueAt) return
    this.#timer?.cancel()
    this.#timer = undefined
    if (this.#watches.size === 0) return
    // Node keeps a list of timers for each duration, so the duration is a whole number.
    const cancel = this.#clock.after(Math.max(0, Math.round(dueAt - now)), () => this.#tick(dueAt))
    this.#timer = { dueAt, cancel }
  }

  /** A timer counts whole milliseconds, so it can fire just before `dueAt`. */
  #tick(dueAt: number): void {
    const now = this.#clock.monotonic()
    this.#timer = undefined
    for (const [listener, watch] of this.#watches)
      if (watch.dueAt <= Math.max(now, dueAt)) this.#notify(listener, watch, now)
    this.#setTimer(now)
  }

  #notify(listener: LatenessListener, watch: Watch, now: number): void {
    const lateMs = Math.max(0, now - watch.dueAt)
    watch.dueAt = now + watch.intervalMs
    if (!listener(lateMs)) this.#watches.delete(listener)
  }
}
