/** What the steps and parts of all jobs have in common. */

import { retry } from '../../../base/async/retry.ts'
import type { Signal } from '../../../base/async/signal.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Count } from '../../../cluster/jobs/job-runner.ts'
import type { ParallelJobs } from '../../../cluster/jobs/parallel/parallel-jobs.ts'
import type { Reporters } from '../../../cluster/state/reports/replica-reports.ts'
import type { Placement } from '../../../cluster/state/tables/placement.ts'
import { WorkLost } from '../../../engine/detached/errors.ts'
import { LeaderError } from '../../../engine/replica/errors.ts'
import type { RunWork } from './job-threads.ts'

export type Parallelism = {
  jobs: ParallelJobs
  onThread: RunWork
  placement: Placement
  reporters: Reporters
  /** Up to this size, a job uses neither other servers, threads nor detached stores, which all take time to start. */
  smallBytes: number
  /** It replaces the time between the checkpoints of a part. */
  saveMs?: number
  /** It replaces the size that a snapshot expects of the nodes' objects. */
  pageBytes?: number
  /** The size at which a partition is split. */
  splitBytes: number
  /** Whether the backup store or the buckets are in the server's own data folder, which no other server may have. */
  hasOwnStore: boolean
  hasOwnBuckets: boolean
}

/** A node that does not answer for this long counts as lost with its detached stores. */
export const LOST_MS = 10 * 60_000
const RETRY_MS = 500

/** Repeats a call while its node is unreachable. Errors: WorkLost after LOST_MS; Aborted; those of the call. */
export function whileUnreachable<T>(clock: Clock, signal: Signal, call: () => Promise<T>): Promise<T> {
  const retryIf = (error: Error) => error instanceof LeaderError
  return retry(clock, { pauseMs: RETRY_MS, limitMs: LOST_MS, signal, retryIf }, call).catch(error => {
    throw retryIf(error) ? new WorkLost(`a storage node has not answered for ten minutes: ${error.message}`) : error
  })
}

/** Returns a function that counts the growth of the items in the states of a step's parts. */
export function countingParts(count: Count): (states: ({ items: number } | undefined)[]) => void {
  let counted = 0
  return states => {
    const items = states.reduce((sum, state) => sum + (state?.items ?? 0), 0)
    count(items - counted)
    counted = items
  }
}
