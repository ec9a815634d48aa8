/**
 * The replicas of an added index, and the children of a large split, create their stores one after another. Creating a
 * store and running its code for the first time delays a node's requests. The nodes of a table would otherwise all do
 * that at once, and while they adopt the table's new schema. Nobody can read the new partition yet, and the table's
 * leaders keep its rows until it has a leader.
 */

import { type Clock, sleep } from '../../../base/clock.ts'
import type { PartitionRecord } from '../../state/records.ts'
import type { PartitionStores } from '../stores/partition-stores.ts'

/** The wait of the preferred leader, and the further wait for each place in the record's list of replicas. */
export const FIRST_MS = 300
export const RANK_MS = 500
/** A smaller partition usually splits because of its load or a warm throughput, so its children should not wait. */
export const LARGE_BYTES = 64 * 1024 * 1024

export type StaggerDeps = { node: string; clock: Clock; stores: Pick<PartitionStores, 'isAbsent' | 'bytesOf'> }

/** Resolves when this node may open the replica, or when the signal is aborted. Errors: those of the file system. */
export async function stagger(record: PartitionRecord, deps: StaggerDeps, signal: AbortSignal): Promise<void> {
  const { id, replicas, schema, isAdded } = record
  const { node, clock, stores } = deps
  const rank = replicas.indexOf(node)
  if (replicas.length === 1 || rank < 0 || !(await stores.isAbsent(id))) return
  if (isAdded) return sleep(clock, FIRST_MS + rank * RANK_MS, signal)
  const parent = schema?.sources?.[0]
  if (parent === undefined || ((await stores.bytesOf(parent)) ?? 0) < LARGE_BYTES) return
  // The children of a parent have the same nodes and prefer different leaders, which gives them an order.
  const earlier = replicas.filter(other => other < replicas[0]!).length
  await sleep(clock, FIRST_MS + (earlier * replicas.length + rank) * RANK_MS, signal)
}
