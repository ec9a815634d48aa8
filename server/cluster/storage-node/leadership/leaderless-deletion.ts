/** Lets the deletion of a table continue although one of its partitions cannot get a leader. */
import type { Replica } from '../../../engine/replica/replica.ts'
import type { DecisionRow } from '../../../engine/store/rows.ts'
import { readShortages } from '../../state/health/shortages.ts'
import { nodeKey, type PartitionRecord, parsePartition, partitionKey } from '../../state/records.ts'
import type { HostedDeps } from '../opening/deps.ts'
import { standingsOf } from '../peers/furthest-replica.ts'
import type { LeaderKey } from './leader-key.ts'

export function isBeingDeleted({ schema }: PartitionRecord): boolean {
  return schema?.closing === true && !schema.retired
}

/**
 * Reports the partition as closed if its table is being deleted, and returns whether this node holds that report.
 * `replica` can be read but not written. Without one, the partition's decisions are lost, as with a lost node.
 */
export async function allowDeletion(
  record: PartitionRecord,
  key: LeaderKey,
  deps: HostedDeps,
  replica?: Replica,
): Promise<boolean> {
  const { lease } = deps.leaseKeeper
  if (!lease || !isBeingDeleted(record) || (replica && (await canBeLed(record, deps)))) return false
  const schema = record.schema!
  const holder = await key.holder(lease)
  if (holder.kind !== 'free') return holder.kind === 'own' && (!replica || holder.isClosed === true)
  if (replica) {
    const isComplete = async (end: number) =>
      (await standingsOf(record.id, record.replicas, deps)).every(({ applied }) => applied <= end)
    const decisions = await replica.log.closePartition({ schema, time: deps.clock.now(), isComplete })
    if (!decisions || (await areNeeded(decisions, record.tableId, deps))) return false
  }
  // The controller ignores a report with the epoch 0.
  return key.take(lease, holder.next, { epoch: 1, schemaVersion: schema.version, built: [], closed: true })
}

/** A real leader is preferred, because a final backup and the table's stream need one. */
async function canBeLed({ replicas }: PartitionRecord, { metadata, node: own }: HostedDeps): Promise<boolean> {
  const failing = (await readShortages(metadata)).flatMap(({ node, diskError }) => (diskError ? node : []))
  for (const node of replicas)
    if (node !== own && !failing.includes(node) && (await metadata.get(nodeKey(node)))) return true
  return false
}

/** INV-T3: whether another table still waits for one of the commits. It rejects if that table cannot be asked. */
async function areNeeded(decisions: DecisionRow[], tableId: string, { metadata, peers }: HostedDeps): Promise<boolean> {
  const prepares = decisions
    .filter(({ outcome }) => outcome === 'committed')
    .flatMap(({ transaction, participants }) => participants.map(participant => ({ ...participant, transaction })))
  for (const [partition, held] of Map.groupBy(prepares, ({ partition }) => partition)) {
    const entry = await metadata.get(partitionKey(partition))
    if (!entry || parsePartition(entry.value).tableId === tableId) continue
    if ((await peers.holds(partition, held)).includes(true)) return true
  }
  return false
}
