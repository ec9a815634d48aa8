/** Waits until a filled table can be used, so that no job reports its end before a client can read the result. */

import { poll } from '../../../base/async/retry.ts'
import type { Signal } from '../../../base/async/signal.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Tables } from '../../../cluster/state/database.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'

type ReadinessDeps = { tables: Tables; clock: Clock }

const pauseMs = (attempts: number) => Math.min(5 * 2 ** (attempts - 1), 500)
/** Global indexes are eventually consistent, so one that stays behind does not keep the table from being used. */
const MAX_INDEX_WAIT_MS = 60_000

/** Resolves when the global indexes have received the items written so far, or after a minute. Errors: Aborted. */
export async function untilIndexed(
  { tables, clock }: ReadinessDeps,
  table: TableRecord,
  signal: Signal,
): Promise<void> {
  if (table.globalIndexes.length === 0) return
  await poll(
    clock,
    { pauseMs, limitMs: MAX_INDEX_WAIT_MS, signal },
    async () => !(await tables.statistics(table)).indexesLag,
  )
}

/** Resolves when the controller has activated the table, or when it is gone. Errors: Aborted. */
export async function untilActive({ tables, clock }: ReadinessDeps, table: TableRecord, signal: Signal): Promise<void> {
  await poll(clock, { pauseMs, signal }, async () => {
    const current = await tables.latest(qualifiedName(table))
    return current?.id !== table.id || current.status !== 'CREATING'
  })
}
