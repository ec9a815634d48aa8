/** What a job needs to run in parallel, and the rule for when it does. */

import { retry } from '../../../base/async/retry.ts'
import type { Signal } from '../../../base/async/signal.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Count } from '../../../cluster/jobs/job-runner.ts'
import type { ParallelJobs } from '../../../cluster/jobs/parallel/parallel-jobs.ts'
import type { Reporters } from '../../../cluster/state/reports/replica-reports.ts'
import type { Placement } from '../../../cluster/state/tables/placement.ts'
import { WorkLost } from '../../../engine/detached/errors.ts'
import { LeaderError } from '../../../engine/replica/errors.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import type { RunWork } from './job-threads.ts'

export type Parallelism = {
  jobs: Pick<ParallelJobs, 'run' | 'find' | 'end'>
  onThread: RunWork
  placement: Placement
  reporters: Reporters
  /** The size at which a partition is split. */
  splitBytes: number
  /** Whether the backup store or the buckets are in the server's own data folder, which no other server may have. */
  hasOwnStore: boolean
  hasOwnBuckets: boolean
}

/** Up to this size, the controller does a job itself and through the leaders, which is faster than starting threads. */
export const SMALL_BYTES = 1024 * 1024

/** A node that does not answer for this long counts as lost with its detached stores. */
export const LOST_MS = 10 * 60_000
const RETRY_MS = 500

/**
 * Returns undefined if the controller must do the job itself: it is small, an upgrade is in progress, or the nodes
 * cannot take part. A job that is parallel already stays so. Errors: MetadataUnavailable; those of `isSmall` and
 * `isPossible`.
 */
export async function parallelismFor(
  { parallelism }: { parallelism?: Parallelism; metadata: Metadata },
  id: string,
  isSmall: () => boolean | Promise<boolean>,
  isPossible = async () => true,
): Promise<Parallelism | undefined> {
  if (!parallelism || (await parallelism.jobs.find(id))) return parallelism
  if (await isSmall()) return undefined
  return (await isPossible()) ? parallelism : undefined
}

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
