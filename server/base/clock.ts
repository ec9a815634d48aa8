/** The clock is a port, so that the simulation can control time. */

export interface Clock {
  /** Returns the wall clock in epoch milliseconds. It may jump, so it never decides leadership. */
  now(): number
  /** See `passedTime`. Only a clock that is compared with others has this method. */
  passed?(): number
  /** See `isReliable`. */
  readonly isReliable?: boolean
  /** Returns milliseconds since an arbitrary start. The value never decreases. */
  monotonic(): number
  /** Runs `task` once after `ms`. Returns a function that cancels it. A pending timer does not keep the process alive. */
  after(ms: number, task: () => void): () => void
  /** Runs `task` after the I/O events that are ready now, which is the natural end of a batch. */
  soon(task: () => void): void
  /** Returns the milliseconds for which this thread has not been idle. It is absent where work takes no time. */
  busyMs?(): number
  /** Returns the CPU time of this thread in milliseconds. Like `busyMs`, it is absent where work takes no time. */
  cpuMs?(): number
  /** The machine's clock, whose time this clock corrects. Both clocks run their timers on the same event loop. */
  readonly local?: Clock
}

export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  after(ms, task) {
    const timer = setTimeout(task, ms)
    timer.unref()
    return () => clearTimeout(timer)
  },
  soon: task => void setImmediate(task),
  busyMs: () => performance.eventLoopUtilization().active,
  cpuMs: threadCpuMs,
}

export function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}

/** The system clock for waits inside a call. Its timers keep the process alive, which may have nothing else to do. */
export const keepAliveClock: Clock = {
  ...systemClock,
  after(ms, task) {
    const timer = setTimeout(task, ms)
    return () => clearTimeout(timer)
  },
}

/**
 * Returns the time against which expiry is checked. In a cluster, this is a time that most clocks have passed. It is 0
 * while the clocks have no majority, so that nothing expires (cluster/state/time/cluster-clock.ts).
 */
export function passedTime(clock: Clock): number {
  return clock.passed?.() ?? clock.now()
}

/** Whether most clocks of the cluster agree with this one. A single process has no others. */
export function isConfirmed(clock: Clock): boolean {
  return clock.passed?.() !== 0
}

/** Whether the time is confirmed, or has continued from a confirmed time. Otherwise it may be that of a wrong clock. */
export function isReliable(clock: Clock): boolean {
  return clock.isReliable !== false
}

/** Resolves after `ms` milliseconds of `clock`, or as soon as `signal` is aborted. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise(resolve => {
    if (signal?.aborted) return resolve()
    const end = () => {
      cancel()
      signal?.removeEventListener('abort', end)
      resolve()
    }
    const cancel = clock.after(ms, signal ? end : resolve)
    signal?.addEventListener('abort', end)
  })
}
