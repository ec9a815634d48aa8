/**
 * The replicas of an added index create their stores one after another. Creating a store and running its code for the
 * first time delays a node's requests. The nodes of a table would otherwise all do that at once, and while they adopt
 * the table's new schema. Nobody can read the index yet, and the table's leaders keep its rows until it has a leader.
 */

import { type Clock, sleep } from '../../../base/clock.ts'
import type { PartitionRecord } from '../../state/records.ts'
import type { PartitionStores } from '../stores/partition-stores.ts'

/** The wait of the preferred leader, and the further wait for each place in the record's list of replicas. */
export const FIRST_MS = 300
export const RANK_MS = 500

export type StaggerDeps = { node: string; clock: Clock; stores: Pick<PartitionStores, 'isAbsent'> }

/** Resolves when this node may open the replica, or when the signal is aborted. Errors: those of the file system. */
export async function stagger(
  { id, replicas }: PartitionRecord,
  deps: StaggerDeps,
  signal: AbortSignal,
): Promise<void> {
  const rank = replicas.indexOf(deps.node)
  if (replicas.length > 1 && rank >= 0 && (await deps.stores.isAbsent(id)))
    await sleep(deps.clock, FIRST_MS + rank * RANK_MS, signal)
}
