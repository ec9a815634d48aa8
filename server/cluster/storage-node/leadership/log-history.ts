/**
 * Decides what happens when a log is not the one that the replicas have applied, as after NATS was started on older
 * volumes, or on its original ones again.
 *
 * INV-R9  A shortened log is continued only if every replica answers, and none may have lost applied entries. A leader
 * applies an entry before it acknowledges it, so the furthest replica then has every acknowledged write.
 * INV-R10  A partition is halted if a replica's entries differ from the log, and no running replica confirms them.
 * Either side may hold acknowledged writes, so only `tavola recover` chooses one.
 */

import { BrokenChain } from '../../../engine/replica/log/applier.ts'
import type { AppliedEnd } from '../../../engine/replica/log/replica-progress.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import { LogDiverged, LogLost } from '../../../ports/log/log.ts'
import { logOf, type PartitionRecord, parsePartition, partitionKey } from '../../state/records.ts'
import type { HostedDeps } from '../opening/deps.ts'
import { inTime, standingsOf } from '../peers/furthest-replica.ts'
import type { Holder } from './leader-key.ts'
import type { LogState } from './log-state.ts'

export function isDivergence(failure: Error | undefined): boolean {
  return failure instanceof LogDiverged || failure instanceof BrokenChain
}

/** INV-R9. Errors: LogLost. */
export async function approveRepair({ id, replicas }: PartitionRecord, own: LogState, deps: HostedDeps): Promise<void> {
  const others = await standingsOf(id, replicas, deps)
  for (const node of replicas) {
    const standing = node === deps.node ? own : others.find(other => other.node === node)
    if (!standing)
      throw new LogLost(`the log has lost entries, and ${node}, which may have the last ones, does not answer`)
    if (standing.mayLackEntries)
      throw new LogLost(`the log has lost entries, and ${node} may have lost its last ones too`)
  }
}

/**
 * Examines a replica that seems to be ahead of its log. A leader steps down, so that the next election restores the log
 * or refuses it. Errors: LogDiverged; those of the log.
 */
export async function examineShortLog(replica: Replica, holder: Holder, deps: HostedDeps): Promise<void> {
  await replica.log.verify()
  if (!replica.log.isShort) return
  replica.stepDown('the log has lost entries')
  // Entries that the store no longer keeps cannot be compared. But no rightful leader is that far behind.
  if (holder.kind !== 'other' || !holder.isServing || replica.log.isRestorable) return
  const [leader] = await standingsOf(replica.partition, [holder.node], deps)
  if (leader && leader.applied <= replica.log.end)
    throw new LogDiverged(`${holder.node} leads at entry ${leader.applied}, but ${deps.node} has applied later ones.`)
}

/** INV-R10. Returns false if another replica has this one's last entry. Errors: those of the disk and the metadata. */
export async function haltUnlessConfirmed(
  record: PartitionRecord,
  replica: Replica | undefined,
  deps: HostedDeps,
): Promise<boolean> {
  const { node, stores, metadata, logger } = deps
  const { id } = record
  const applied = replica?.log.applied ?? (await stores.applied(id))
  if (applied.position === 0 || (await isConfirmed(record, applied, deps))) return false
  const key = partitionKey(id)
  const entry = await metadata.get(key)
  if (!entry) return true
  const current = parsePartition(entry.value)
  if (current.halted !== undefined || logOf(current) !== logOf(record)) return true
  const halted = `the replica on ${node} and the log disagree about the entries up to ${applied.position}`
  const puts = [{ key, value: JSON.stringify({ ...current, halted } satisfies PartitionRecord) }]
  if (await metadata.commit({ guards: [{ key, version: entry.version }], puts }))
    logger.error(
      { partition: id },
      `a partition is halted and keeps all stores, because ${halted}; run \`tavola recover\``,
    )
  return true
}

/** A stopped replica confirms nothing, and neither does one that cannot be reached. */
async function isConfirmed({ id, replicas }: PartitionRecord, own: AppliedEnd, deps: HostedDeps): Promise<boolean> {
  const others = replicas.filter(node => node !== deps.node)
  const answers = await Promise.allSettled(
    others.map(node => inTime(deps, deps.nodeClient.chain(node, id, own.position))),
  )
  return answers.some(answer => answer.status === 'fulfilled' && answer.value === own.chain)
}
