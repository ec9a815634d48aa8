/** Runs the steps of a leader's background jobs to their end, as the scheduler of an idle process would. */
import { FULL_PAGE } from '../../../server/base/scheduler/policy.ts'
import type { Leader } from '../../../server/engine/replica/leader.ts'

/** Returns the number of deleted items. */
export async function sweepAll({ expiries }: Leader): Promise<number> {
  let deleted = 0
  while ((await expiries.sweep(FULL_PAGE, items => (deleted += items))).more);
  return deleted
}

export async function trimAll({ changes }: Leader, time: number, until?: bigint): Promise<void> {
  while (await changes.trim(FULL_PAGE, time, until));
}
