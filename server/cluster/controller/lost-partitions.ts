/**
 * Removes partitions whose replicas are all lost, so that their table can still be deleted. Their transaction decisions
 * are lost too (INV-T3); participants that wait for one are told that the partition is gone.
 */

import { isGlobal } from '../../data/model/replication-group.ts'
import type { TableRecord } from '../../data/model/table.ts'
import { CONTROLLER } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import {
  type ControllerRecord,
  type NodeDownRecord,
  nodeDownKey,
  parsePartition,
  partitionKey,
} from '../state/records.ts'
import { type LeaderRecords, type LifecycleStep, ownPartitionIds } from '../state/tables/table-partitions.ts'

/**
 * `watchedMs` is how long the controller has been running; early on, nodes may still be starting. Errors:
 * MetadataUnavailable.
 */
export async function removeLostPartitions(
  table: TableRecord,
  leaders: LeaderRecords,
  metadata: Metadata,
  now: number,
  watchedMs: number,
): Promise<LifecycleStep | undefined> {
  // A final backup and the other regions need all rows, so they wait for the nodes.
  if (table.status !== 'DELETING' || table.dropped || table.farewell || isGlobal(table)) return undefined
  const unled = ownPartitionIds(table).filter(id => !leaders(id))
  const controller = unled.length > 0 && (await metadata.get(CONTROLLER))
  if (!controller) return undefined
  const { repairAfterMs } = JSON.parse(controller.value) as ControllerRecord
  if (watchedMs < repairAfterMs) return undefined
  const isAway = async (node: string) => {
    const outage = await metadata.get(nodeDownKey(node))
    return outage !== undefined && now - (JSON.parse(outage.value) as NodeDownRecord).since >= repairAfterMs
  }
  const lost = new Set<string>()
  for (const id of unled) {
    const entry = await metadata.get(partitionKey(id))
    const replicas = entry ? parsePartition(entry.value).replicas : []
    if ((await Promise.all(replicas.map(isAway))).every(away => away)) lost.add(id)
  }
  if (lost.size === 0) return undefined
  const left = <P extends { id: string }>(slices: P[]) => slices.filter(({ id }) => !lost.has(id))
  const { partitions, retired = [] } = table
  return { record: { ...table, partitions: left(partitions), retired: left(retired) }, drop: [...lost] }
}
