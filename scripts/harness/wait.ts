/**
 * Waits for conditions in tests, campaigns and benchmarks. Every function throws at its time limit, with the last value
 * or error that it saw. The limits are far above the usual durations, so that a busy machine only makes a test slower.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { inspect, isDeepStrictEqual } from 'node:util'

type Read<T> = () => T | Promise<T>
type Truthy<T> = Exclude<NonNullable<T>, false>
/** The pause between two looks is kept exactly, so that a benchmark can rely on its resolution. */
type Pace = { limitMs: number; pauseMs: number }
/** `retries` chooses the errors that may pass. Any other error ends the wait. */
type Retrying = Pace & { retries(error: unknown): boolean }
type Wait = Pace & Partial<Retrying> & { what: string; slowsDown?: boolean }

class TimedOut extends Error {}

const LIMIT_MS = 240_000
/** Real clusters change slowly, and asking them may start a program. */
const ON_CLUSTERS = { limitMs: 300_000, pauseMs: 300 }

const isNotFalse = (value: unknown) => value !== false
const always = () => true

/** Returns the first truthy result of `check`. */
export function until<T>(check: Read<T>, limitMs = LIMIT_MS): Promise<Truthy<T>> {
  return poll(check, Boolean, { what: String(check), limitMs, pauseMs: 2, slowsDown: true }) as Promise<Truthy<T>>
}

/** Returns the first result of `read` that deeply equals `expected`. */
export function eventually<T>(read: Read<T>, expected: T, limitMs = LIMIT_MS): Promise<T> {
  const what = `${read} returns ${inspect(expected)}`
  return poll(read, value => isDeepStrictEqual(value, expected), { what, limitMs, pauseMs: 20, slowsDown: true })
}

/** Repeats `attempt` while it throws or returns false or undefined, and returns its result. */
export function untilSuccess<T>(attempt: Read<T>, limitMs = LIMIT_MS): Promise<Truthy<T>> {
  const wait = { what: String(attempt), limitMs, pauseMs: 100, retries: always }
  return poll(attempt, value => value !== undefined && isNotFalse(value), wait) as Promise<Truthy<T>>
}

/** Waits for a step of a real cluster. It returns the first result that `accept` accepts, or the first truthy one. */
export function waitFor<T>(what: string, read: Read<T>): Promise<Truthy<T>>
export function waitFor<T>(what: string, read: Read<T>, accept: (value: T) => boolean, pace?: Partial<Pace>): Promise<T>
export function waitFor<T>(
  what: string,
  read: Read<T>,
  accept: (value: T) => boolean = Boolean,
  pace: Partial<Pace> = {},
): Promise<T> {
  return poll(read, accept, { what, ...ON_CLUSTERS, ...pace })
}

/** Repeats a request or an assertion on a real cluster while it throws or returns false. */
export function waitForSuccess<T>(what: string, attempt: Read<T>, options: Partial<Retrying> = {}): Promise<T> {
  return poll(attempt, isNotFalse, { what, ...ON_CLUSTERS, limitMs: 120_000, retries: always, ...options })
}

/** `.catch(allowTimeout)` turns a timeout into false, for a caller that reports it as a result. */
export function allowTimeout(error: unknown): false {
  if (error instanceof TimedOut) return false
  throw error
}

async function poll<T>(read: Read<T>, accept: (value: T) => boolean, wait: Wait): Promise<T> {
  const began = performance.now()
  while (true) {
    // The time is read first, so that a process that was stalled past the limit looks once more.
    const waitedMs = performance.now() - began
    let last: unknown
    try {
      const value = await read()
      if (accept(value)) return value
      last = value
    } catch (error) {
      if (!wait.retries?.(error)) throw error
      last = error
    }
    if (waitedMs >= wait.limitMs) {
      const seen = inspect(last, { depth: 6 }).slice(0, 4000)
      throw new TimedOut(`Timed out after ${wait.limitMs} ms waiting until ${wait.what}. The last result was ${seen}`)
    }
    // A long wait looks less often, which leaves the cores to the work that it waits for.
    await sleep(wait.slowsDown ? Math.max(wait.pauseMs, Math.min(waitedMs / 20, 100)) : wait.pauseMs)
  }
}
