/**
 * Removes the stores and logs of partitions that a node no longer holds.
 *
 * INV-H2  A store or a shared log is deleted only if the metadata records that it was created and no longer has the
 * partition. Metadata that was lost, restored from an old backup or belongs to another cluster deletes nothing.
 */

import type { Logger } from '../../../base/logger.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import type { LogStore } from '../../../ports/log/log.ts'
import { LOG_ENDS, PARTITIONS } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { holdersOf, isRenewedLog, type PartitionRecord, parsePartition, partitionKey } from '../../state/records.ts'
import type { PartitionStores } from './partition-stores.ts'

type RemovalDeps = { logs: LogStore; stores: PartitionStores; metadata: Metadata; logger: Logger }
export type OrphanCleanupDeps = RemovalDeps & { node: string }

const FORGOTTEN =
  'etcd does not know that this node ever had these partitions: their stores are left as they are. Recovery has replaced them, or this is not the right etcd.'

/**
 * Deletes the replica's store and closes its logs. It deletes the logs too if the partition `isGone`, or is deleted
 * meanwhile. Errors: those of the metadata, the log and the disk.
 */
export async function removePartition(
  id: string,
  replica: Replica | undefined,
  isGone: boolean,
  deps: RemovalDeps,
): Promise<void> {
  const { logs, stores, metadata, logger } = deps
  const isForgotten = await stores.isForgotten(id)
  await (isForgotten ? replica?.close('it is forgotten') : replica?.drop())
  await releaseLogs(logs, id)
  if (isForgotten) return logger.error({ partitions: [id] }, FORGOTTEN)
  if (!isGone && (await unmarkUnlessGone(id, deps))) return
  if (!logs.isRemote || !(await stores.lacksMark(id))) {
    for (const name of logsOf(logs, id)) await logs.drop(name)
    if (logs.isRemote) await metadata.commit({ guards: [], deletes: [LOG_ENDS + id] })
  }
  await stores.unmark(id)
}

/**
 * Removes this node's mark that it has had the partition. Only that mark distinguishes a deleted partition from lost
 * metadata (INV-H2). It is therefore removed only while the partition's record exists, because the remaining holders
 * will then delete the logs. Returns false if the record is gone.
 */
async function unmarkUnlessGone(id: string, { stores, metadata }: RemovalDeps): Promise<boolean> {
  while (true) {
    const entry = await metadata.get(partitionKey(id))
    if (!entry) return false
    if (await stores.unmark(id, [{ key: entry.key, version: entry.version }])) return true
  }
}

/** Closes a partition's logs in this process. An open log would go on buffering and counting the entries of others. */
export async function releaseLogs(logs: LogStore, id: string): Promise<void> {
  for (const name of logsOf(logs, id)) await logs.release?.(name)
}

/** Returns a partition's first log, and those that recovery has created for it. */
function logsOf(logs: LogStore, id: string): string[] {
  return [id, ...logs.partitions().filter(name => isRenewedLog(name) && name.startsWith(id))]
}

/**
 * Removes the partitions that were deleted or moved while the node was down, and returns the records of those it still
 * holds. Errors: as `removePartition`.
 */
export async function removeOrphans({
  node,
  metadata,
  logs,
  stores,
  logger,
}: OrphanCleanupDeps): Promise<PartitionRecord[]> {
  // These are listed before the records, so that a partition created in between is not taken for an orphan.
  const kept = logs.isRemote ? await stores.made() : logs.partitions()
  const ends = logs.isRemote ? await metadata.list(LOG_ENDS) : []
  const records = (await metadata.list(PARTITIONS)).map(({ value }) => parsePartition(value))
  const known = new Set(records.map(({ id }) => id))
  for (const partition of kept.filter(id => !known.has(id)))
    for (const name of logsOf(logs, partition)) await logs.drop(name)
  for (const { key } of ends)
    if (!known.has(key.slice(LOG_ENDS.length))) await metadata.commit({ guards: [], deletes: [key] })
  const own = records.filter(record => holdersOf(record).includes(node))
  const forgotten = await stores.removeOrphans(new Set(own.map(({ id }) => id)))
  if (forgotten.length > 0) logger.error({ partitions: forgotten }, FORGOTTEN)
  return own
}
