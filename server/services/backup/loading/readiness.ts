/** Ends the filling of a table, and waits until it can be used, so that no job reports its end before that. */

import { poll } from '../../../base/async/retry.ts'
import type { Signal } from '../../../base/async/signal.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Tables } from '../../../cluster/state/database.ts'
import { partitionIds } from '../../../cluster/state/tables/table-partitions.ts'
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

/** Lets the table become ACTIVE. It throws if a recovery has replaced the partitions that were `filled`. */
export async function endFilling(
  tables: Tables,
  filled: TableRecord,
  outcome?: { matchedSource: boolean },
): Promise<void> {
  await tables.change(qualifiedName(filled), current => {
    same(current, filled)
    const { filling, ...rest } = current
    if (!filling) return current
    if (partitionIds(current).join() !== partitionIds(filled).join())
      throw new Error(`the partitions of the table ${qualifiedName(filled)} were replaced while it was filled`)
    return { ...rest, ...outcome }
  })
}

/** Deletes a table that cannot be filled. Users cannot delete it while it is CREATING. */
export async function deleteUnfilled(tables: Tables, table: TableRecord): Promise<void> {
  const present = await tables.latest(qualifiedName(table))
  if (present?.id !== table.id || !present.filling) return
  await tables.delete(qualifiedName(table), current => {
    same(current, table)
    if (!current.filling) throw new Error(`the table ${table.name} was filled meanwhile`)
  })
}

/** Throws if the name now belongs to a different table. */
export function same(current: TableRecord, table: TableRecord): void {
  if (current.id !== table.id) throw new Error(`the table ${qualifiedName(table)} was replaced`)
}

/** Resolves when the controller has activated the table, or when it is gone. Errors: Aborted. */
export async function untilActive({ tables, clock }: ReadinessDeps, table: TableRecord, signal: Signal): Promise<void> {
  await poll(clock, { pauseMs, signal }, async () => {
    const current = await tables.latest(qualifiedName(table))
    return current?.id !== table.id || current.status !== 'CREATING'
  })
}
