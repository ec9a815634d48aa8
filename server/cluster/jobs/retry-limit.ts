/** Decides when a job that keeps failing is abandoned. A new controller starts counting again. */

import type { Clock } from '../../base/clock.ts'
import { Retries } from '../../base/retry.ts'
import { Aborted } from '../../base/signal.ts'
import { KeyUnavailable } from '../../ports/encryption/errors.ts'
import { MetadataUnavailable } from '../../ports/metadata/metadata.ts'
import type { JobFailure } from './account-jobs.ts'
import { isTransient } from './fill.ts'
import { causeOf } from './job-runner.ts'

const LIMIT_MINUTES = 15
/**
 * The job runner makes the pauses. One attempt of a large job can outlast the limit, so time alone would abandon it
 * after two unrelated errors.
 */
const SCHEDULE = { pauseMs: 0, limitMs: LIMIT_MINUTES * 60_000, minAttempts: 3 }

/** These errors say nothing about the job's bucket, so the job waits until they pass. */
const OUTAGES = [Aborted, MetadataUnavailable, KeyUnavailable]

/** The failed attempts since the one that got furthest, which processed `items`. */
type Streak = { retries: Retries; items: number }

export class RetryLimit {
  readonly #clock: Clock
  readonly #streaks = new Map<string, Streak>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Records an attempt that failed after `items` items. Throws `error` if the job should be retried. */
  failure(job: string, error: unknown, items: number): JobFailure {
    if (isTransient(error) || OUTAGES.some(type => error instanceof type)) throw error
    const now = this.#clock.now()
    const known = this.#streaks.get(job)
    const streak = known && items <= known.items ? known : { retries: new Retries(this.#clock, SCHEDULE, now), items }
    this.#streaks.set(job, streak)
    if (streak.retries.allowAnother(now)) throw error
    const message =
      `The job was abandoned after ${LIMIT_MINUTES} minutes without progress: ${causeOf(error)}. ` +
      'Make sure that the servers can reach the object storage, and start a new job.'
    return { code: 'InternalServerError', message }
  }

  forget(job: string): void {
    this.#streaks.delete(job)
  }
}
