/** The job that makes each leader delete its expired client tokens and old transaction decisions. */

import type { Job } from '../../../base/scheduler/job.ts'
import type { Replica } from '../../../engine/replica/replica.ts'

const EVERY_MS = 60_000

export const tokenCleanup: Job<Replica> = {
  name: 'token-cleanup',
  priority: 'normal',
  everyMs: EVERY_MS,
  isDue: ({ leader }) => leader?.transactions.decisions.exist === true,
  // A minute's transactions must be deleted within a minute, or they pile up.
  isUrgent: (_, runningMs) => runningMs > EVERY_MS,
  step: ({ leader }, page) => leader!.transactions.decisions.sweep(page),
}
