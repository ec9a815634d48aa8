/**
 * A clock for tests with real sockets, files or threads, whose answers a manual clock cannot wait for.
 *
 * Its monotonic time and its timers follow the real time, but advance by at most 20 ms in one turn of the event loop. A
 * deadline of one second therefore leaves the work 50 turns, however long a busy machine or another test blocks them.
 * The wall clock is real. Like a simulated clock, this one reports no load.
 */
import type { Clock } from '../../server/base/clock.ts'

const TICK_MS = 10
export const MAX_TURN_MS = 20

let tickedAt = performance.now()
let timeAtTick = tickedAt

const timeAt = (realTime: number): number => timeAtTick + Math.min(realTime - tickedAt, MAX_TURN_MS)
const monotonic = (): number => timeAt(performance.now())

setInterval(() => {
  const realTime = performance.now()
  timeAtTick = timeAt(realTime)
  tickedAt = realTime
}, TICK_MS).unref()

function clockOf(keepsAlive: boolean): Clock {
  function after(ms: number, task: () => void): () => void {
    const dueAt = monotonic() + ms
    let timer: NodeJS.Timeout
    const wait = (leftMs: number): void => {
      timer = setTimeout(check, leftMs)
      if (!keepsAlive) timer.unref()
    }
    const check = (): void => {
      const leftMs = dueAt - monotonic()
      if (leftMs > 0) wait(leftMs)
      else task()
    }
    wait(ms)
    return () => clearTimeout(timer)
  }
  return { now: () => Date.now(), monotonic, after, soon: task => void setImmediate(task) }
}

/** Its timers keep the process alive, which may have nothing else to do. */
export const turnClock: Clock = clockOf(true)

/** Its timers do not keep the process alive, like those of the system clock that a server would use. */
export const serverTurnClock: Clock = clockOf(false)
