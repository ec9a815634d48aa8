/** Decides when a job that keeps failing is abandoned. A new controller starts counting again. */

import { Retries } from '../../base/async/retry.ts'
import { Aborted } from '../../base/async/signal.ts'
import type { Clock } from '../../base/clock.ts'
import { KeyUnavailable } from '../../ports/encryption/errors.ts'
import { MetadataUnavailable } from '../../ports/metadata/metadata.ts'
import { BucketDenied } from '../../ports/objects/objects.ts'
import type { JobFailure } from './account-jobs.ts'
import { causeOf } from './job-runner.ts'
import { isTransient } from './transient.ts'

const LIMIT_MINUTES = 15
export const RETRY_LIMIT_MS = LIMIT_MINUTES * 60_000
/**
 * The job runner makes the pauses. One attempt of a large job can outlast the limit, so time alone would abandon it
 * after two unrelated errors.
 */
const SCHEDULE = { pauseMs: 0, limitMs: RETRY_LIMIT_MS, minAttempts: 3 }

/** These errors say nothing about the job's bucket, so the job waits until they pass. */
const OUTAGES = [Aborted, MetadataUnavailable, KeyUnavailable]

/** The failed attempts since the one that got furthest. */
type Streak = { retries: Retries; progress: number }

export class RetryLimit {
  readonly #clock: Clock
  readonly #streaks = new Map<string, Streak>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Records a failed attempt, and returns whether another should follow. `progress` is 0 if the job has achieved
   * nothing. A refusal by the bucket is final in that case, because it means wrong settings. After some progress, a
   * refusal may be temporary.
   */
  allowsAnother(job: string, error: unknown, progress: number): boolean {
    if (isTransient(error) || OUTAGES.some(type => error instanceof type)) return true
    const now = this.#clock.now()
    const known = this.#streaks.get(job)
    const streak =
      known && progress <= known.progress ? known : { retries: new Retries(this.#clock, SCHEDULE, now), progress }
    this.#streaks.set(job, streak)
    return (streak.progress > 0 || !(error instanceof BucketDenied)) && streak.retries.allowAnother(now)
  }

  /** Throws `error` if the job should be retried. An error with a `named` failure is final, unless it is a refusal. */
  failure(job: string, error: unknown, progress: number, named?: JobFailure): JobFailure {
    if ((!named || error instanceof BucketDenied) && this.allowsAnother(job, error, progress)) throw error
    if (named) return named
    const message =
      `The job was abandoned after ${LIMIT_MINUTES} minutes without progress: ${causeOf(error)}. ` +
      'Make sure that the servers can reach the object storage, and start a new job.'
    return { code: 'InternalServerError', message }
  }

  forget(job: string): void {
    this.#streaks.delete(job)
  }
}
