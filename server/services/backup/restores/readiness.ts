/** Waits until a filled table can be used, so that no job reports its end before a client can read the result. */
import { type Clock, sleep } from '../../../base/clock.ts'
import { type Stopped, throwIfStopped } from '../../../cluster/jobs/job-runner.ts'
import type { Tables } from '../../../cluster/state/database.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'

type ReadinessDeps = { tables: Tables; clock: Clock }

const FIRST_PAUSE_MS = 5
const MAX_PAUSE_MS = 500
/** Global indexes are eventually consistent, so one that stays behind does not keep the table from being used. */
const MAX_INDEX_WAIT_MS = 60_000

/** Resolves when the global indexes have received the items written so far, or after a minute. Errors: JobSuspended. */
export async function untilIndexed(
  { tables, clock }: ReadinessDeps,
  table: TableRecord,
  stopped: Stopped,
): Promise<void> {
  if (table.globalIndexes.length === 0) return
  const end = clock.monotonic() + MAX_INDEX_WAIT_MS
  await poll(clock, stopped, async () => clock.monotonic() >= end || !(await tables.statistics(table)).indexesLag)
}

/** Resolves when the controller has activated the table, or when it is gone. Errors: JobSuspended. */
export function untilActive({ tables, clock }: ReadinessDeps, table: TableRecord, stopped: Stopped): Promise<void> {
  return poll(clock, stopped, async () => {
    const current = await tables.latest(qualifiedName(table))
    return current?.id !== table.id || current.status !== 'CREATING'
  })
}

async function poll(clock: Clock, stopped: Stopped, isDone: () => Promise<boolean>): Promise<void> {
  for (let pause = FIRST_PAUSE_MS; !(await isDone()); pause = Math.min(2 * pause, MAX_PAUSE_MS)) {
    throwIfStopped(stopped)
    await sleep(clock, pause)
  }
}
