/** A controller and API servers that run parallel jobs through one metadata store, with short pauses. */

import type { ExecutionContext } from 'ava'
import type { Clock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { ParallelJobs } from '../../../server/cluster/jobs/parallel/parallel-jobs.ts'
import { PartWorker } from '../../../server/cluster/jobs/parallel/part-worker.ts'
import type { PartWork } from '../../../server/cluster/jobs/parallel/records.ts'
import { PROTOCOL } from '../../../server/cluster/state/protocol.ts'
import { RUNNERS } from '../../../server/ports/metadata/keys.ts'
import type { Metadata } from '../../../server/ports/metadata/metadata.ts'
import { JOB_ERRORS } from '../../../server/services/backup/parallel/errors.ts'
import { runHere } from '../../../server/services/backup/parallel/job-threads.ts'
import type { Parallelism } from '../../../server/services/backup/parallel/parallelism.ts'
import { turnClock } from '../../helpers/turn-clock.ts'

/** `skipped` is added to the monotonic time. */
export function quickClock(): Clock & { skipped: number } {
  const clock = {
    ...turnClock,
    skipped: 0,
    monotonic: () => turnClock.monotonic() + clock.skipped,
    after(ms: number, task: () => void) {
      const timer = setTimeout(task, Math.min(ms, 5))
      return () => clearTimeout(timer)
    },
  }
  return clock
}

export function parallelJobs(metadata: Metadata, clock: Clock): ParallelJobs {
  return new ParallelJobs({
    metadata,
    clock,
    random: systemRandom,
    errorClasses: JOB_ERRORS,
    startWorker: async () => {},
  })
}

/** It has no nodes on which stores could be built. */
export function parallelismOn(metadata: Metadata): Parallelism {
  return { jobs: parallelJobs(metadata, quickClock()), onThread: runHere, smallBytes: 1024 * 1024 } as Parallelism
}

/** Starts a server that does `work` for every step or by the step's name, and returns its lease. */
export async function startServer(
  t: ExecutionContext,
  metadata: Metadata,
  work: PartWork | Record<string, PartWork>,
  isController = false,
) {
  const lease = await metadata.lease()
  const value = JSON.stringify({ protocol: PROTOCOL })
  await metadata.commit({ guards: [], puts: [{ key: RUNNERS + lease.id, value, lease }] })
  const leaseKeeper = {
    get lease() {
      return lease.lost.aborted ? undefined : lease
    },
  }
  const deps = { metadata, leaseKeeper, clock: quickClock(), logger: silent, errorClasses: JOB_ERRORS }
  const workOf = (step: string) => (typeof work === 'function' ? work : work[step])
  const worker = new PartWorker({ ...deps, isController: () => isController, workOf })
  await worker.start()
  t.teardown(() => worker.stop())
  return lease
}
