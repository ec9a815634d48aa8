/** Tells which errors of a partition pass by themselves, and repeats calls after them. */

import { retry } from '../../base/async/retry.ts'
import type { Signal } from '../../base/async/signal.ts'
import type { Clock } from '../../base/clock.ts'
import { DynamoError } from '../../data/model/errors.ts'
import { LeaderError } from '../../engine/replica/errors.ts'
import { LogUnavailable } from '../../ports/log/log.ts'

/** Calls are retried while a partition has no leader or is throttling. */
const ATTEMPTS = 20
const RETRY_MS = 250

/** Repeats a call to a partition after transient errors. Errors: Aborted, and those of `call`. */
export function retryTransient<T>(clock: Clock, signal: Signal, call: () => Promise<T>): Promise<T> {
  return retry(clock, { pauseMs: RETRY_MS, attempts: ATTEMPTS, signal, retryIf: isTransient }, call)
}

/** Writing an item twice is harmless, so writes with an unknown outcome are retried too. */
export function isTransient(error: unknown): boolean {
  if (error instanceof LeaderError || error instanceof LogUnavailable) return true
  return error instanceof DynamoError && (error.status >= 500 || error.code === 'ThrottlingException')
}
