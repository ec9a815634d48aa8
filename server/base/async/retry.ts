/** Repeats work that fails, or that has no result yet. Time comes from the given clock, so it can be simulated. */
import type { Clock } from '../clock.ts'
import { pause, type Signal } from './signal.ts'

/** There is no limit unless one is given. */
export type Schedule = {
  /** The pause after an attempt. A function receives the number of attempts so far. */
  pauseMs: number | ((attempts: number) => number)
  attempts?: number
  /** An attempt that ends this long after the start, or later, is the last one, unless fewer than `minAttempts` were made. */
  limitMs?: number
  minAttempts?: number
  /** This is checked before every attempt. */
  signal?: Signal
}

/** `retryIf` sees every error, and returns whether another attempt may follow. By default, one always may. */
export type RetryPolicy = Schedule & { retryIf?(error: Error, attempts: number): boolean | undefined }

/** Returns pauses that double from `firstMs` up to `longestMs`. */
export function doubling(firstMs: number, longestMs = Number.POSITIVE_INFINITY): (attempts: number) => number {
  return attempts => Math.min(firstMs * 2 ** Math.min(attempts - 1, 30), longestMs)
}

/** Follows a schedule. A loop on a hot path creates it after the first failure, so that a success costs nothing. */
export class Retries {
  #attempts = 0
  readonly #clock: Clock
  readonly #schedule: Schedule
  readonly #start: number

  constructor(clock: Clock, schedule: Schedule, start = clock.monotonic()) {
    this.#clock = clock
    this.#schedule = schedule
    this.#start = start
  }

  /** Counts a failed attempt, and returns whether another may follow. */
  allowAnother(now = this.#clock.monotonic()): boolean {
    const { attempts, limitMs = Number.POSITIVE_INFINITY, minAttempts = 1 } = this.#schedule
    return ++this.#attempts !== attempts && (now - this.#start < limitMs || this.#attempts < minAttempts)
  }

  /** Errors: the signal's reason. */
  pause(): Promise<void> {
    const { pauseMs, signal } = this.#schedule
    return pause(this.#clock, typeof pauseMs === 'number' ? pauseMs : pauseMs(this.#attempts), signal)
  }
}

/** Repeats `work` until it succeeds. Errors: that of the last attempt or of `retryIf`; the signal's reason. */
export async function retry<T>(clock: Clock, policy: RetryPolicy, work: () => T | Promise<T>): Promise<T> {
  const start = policy.limitMs === undefined ? 0 : clock.monotonic()
  let retries: Retries | undefined
  for (let attempts = 1; ; attempts++) {
    policy.signal?.throwIfAborted()
    try {
      return await work()
    } catch (error) {
      retries ??= new Retries(clock, policy, start)
      if (policy.retryIf?.(error as Error, attempts) === false || !retries.allowAnother()) throw error
      await retries.pause()
    }
  }
}

/** Repeats `work` until it succeeds, and resolves with undefined if the signal is aborted first. */
export function retryUntilAborted<T>(
  clock: Clock,
  { onError, ...schedule }: Pick<Schedule, 'pauseMs' | 'signal'> & { onError?(error: Error, attempts: number): void },
  work: () => T | Promise<T>,
): Promise<T | undefined> {
  const retryIf = (error: Error, attempts: number) => void onError?.(error, attempts)
  // Every error of `work` is retried, so only the abort is caught here.
  return retry(clock, { ...schedule, retryIf }, work).catch(() => undefined)
}

/** Returns the first truthy result of `look`, or undefined at the limit. Errors: those of `look`; the signal's reason. */
export async function poll<T>(clock: Clock, schedule: Schedule, look: () => T | Promise<T>): Promise<T | undefined> {
  for (const retries = new Retries(clock, schedule); ; await retries.pause()) {
    schedule.signal?.throwIfAborted()
    const result = await look()
    if (result || !retries.allowAnother()) return result || undefined
  }
}
