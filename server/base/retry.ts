/** Repeats work that fails, or that has no result yet. Time comes from the given clock, so it can be simulated. */
import { type Clock, sleep } from './clock.ts'
import type { Signal } from './signal.ts'

/** There is no limit unless one is given. */
export type Schedule = {
  /** The pause after an attempt. A function receives the number of attempts so far. */
  pauseMs: number | ((attempts: number) => number)
  attempts?: number
  /** An attempt that ends later than this after the start is the last one. */
  limitMs?: number
  /** This is checked before every attempt. */
  signal?: Signal
}

/** `retryIf` sees every error, and returns whether another attempt may follow. By default, one always may. */
export type RetryPolicy = Schedule & { retryIf?(error: Error, attempts: number): boolean }

/** Repeats `work` until it succeeds. Errors: that of the last attempt; the signal's reason. */
export async function retry<T>(clock: Clock, policy: RetryPolicy, work: () => T | Promise<T>): Promise<T> {
  const { pauseMs, limitMs, signal } = policy
  const end = limitMs === undefined ? undefined : clock.monotonic() + limitMs
  for (let attempts = 1; ; attempts++) {
    signal?.throwIfAborted()
    try {
      return await work()
    } catch (error) {
      if (policy.retryIf?.(error as Error, attempts) === false || attempts === policy.attempts) throw error
      if (end !== undefined && clock.monotonic() > end) throw error
    }
    await sleep(clock, typeof pauseMs === 'number' ? pauseMs : pauseMs(attempts))
  }
}

/** Repeats `work` until it succeeds, and resolves with undefined if the signal is aborted first. */
export function retryUntilAborted<T>(
  clock: Clock,
  { onError, ...schedule }: Pick<Schedule, 'pauseMs' | 'signal'> & { onError?(error: Error, attempts: number): void },
  work: () => T | Promise<T>,
): Promise<T | undefined> {
  const retryIf = (error: Error, attempts: number) => {
    onError?.(error, attempts)
    return true
  }
  return retry(clock, { ...schedule, retryIf }, work).catch(() => undefined)
}

const NOT_YET = new Error('there is no result yet')

/** Returns the first truthy result of `look`, or undefined at the limit. Errors: those of `look`; the signal's reason. */
export function poll<T>(clock: Clock, schedule: Schedule, look: () => T | Promise<T>): Promise<T | undefined> {
  const attempt = async () => (await look()) || Promise.reject(NOT_YET)
  return retry(clock, { ...schedule, retryIf: error => error === NOT_YET }, attempt).catch(error =>
    error === NOT_YET ? undefined : Promise.reject(error),
  )
}
