/**
 * Rebuilds a stopped replica from the leader's store if that loses nothing: either the leader has applied this replica's
 * last entry, whose hash covers all earlier ones, or the store is unreadable.
 *
 * A replica is left alone if the leader does not know its last entry, because it may hold the only copy of acknowledged
 * writes. The same goes for a mismatch without a majority, and for a format that is too new.
 */
import { FatalError, NewerFormatError } from '../../../base/fatal-error.ts'
import { InvariantViolation } from '../../../base/invariant.ts'
import type { Logger } from '../../../base/logger.ts'
import type { AppliedEnd } from '../../../engine/replica/log/replica-progress.ts'
import type { NodeClient } from '../../../engine/replica/node-client.ts'
import { Differing } from '../../../engine/replica/storage/digest.ts'
import { isDamage } from '../../../engine/store/failure.ts'
import type { PartitionStores } from '../stores/partition-stores.ts'
import type { CopyQueue } from './copy-queue.ts'
import { receiveCopy } from './copy-transfer.ts'

/** The state of a stopped replica's store. */
type StoreState = { kind: 'known'; applied: AppliedEnd } | { kind: 'damaged' } | { kind: 'unknown' }

/** Examines the closed store of a replica that stopped with `failure`. */
async function storeStateOf(partition: string, stores: PartitionStores, failure: Error): Promise<StoreState> {
  if (await stores.isAbsent(partition)) return { kind: isDamage(failure) ? 'damaged' : 'unknown' }
  try {
    return { kind: 'known', applied: await stores.applied(partition) }
  } catch (error) {
    return { kind: isDamage(error) || isDamage(failure) ? 'damaged' : 'unknown' }
  }
}

export type RepairDeps = { nodeClient: NodeClient; stores: PartitionStores; copies: CopyQueue; logger: Logger }

/** Rebuilds a replica that stopped with `failure` if that is safe, and returns whether it did. */
export async function repair(
  partition: string,
  leader: string,
  failure: Error,
  { nodeClient, stores, copies, logger }: RepairDeps,
  signal: AbortSignal,
): Promise<boolean> {
  if (isUndecided(failure) || failure instanceof NewerFormatError) return false
  if (!(await hasAll(leader, partition, await storeStateOf(partition, stores, failure), nodeClient))) return false
  const copying = copies.turn(signal, () => rebuild(partition, copies.from(leader, partition, signal), stores))
  const aside = await copying.finally(() => copies.end(partition))
  logger.error(
    { partition, node: leader, aside },
    "a stopped replica was rebuilt from the leader's store; its old store is kept for inspection",
  )
  return true
}

/** Whether `leader` has everything that is left here. It rejects if the leader is unreachable. */
async function hasAll(leader: string, partition: string, state: StoreState, nodeClient: NodeClient): Promise<boolean> {
  if (state.kind === 'unknown') return false
  if (state.kind === 'damaged') return (await nodeClient.standings(leader, [partition])).has(partition)
  const { position, chain } = state.applied
  return position === 0 || (await nodeClient.chain(leader, partition, position)) === chain
}

/** Whether the failure lies in the store or log, so that retrying cannot help. */
export function isFinal(failure: Error): boolean {
  return failure instanceof FatalError || failure instanceof InvariantViolation || isDamage(failure)
}

/** Whether replicas differ without a majority. */
export function isUndecided(failure: Error): boolean {
  return failure instanceof Differing && !failure.isDecided
}

/** Replaces the store with the received one, and returns the path at which the old one is kept. */
async function rebuild(partition: string, chunks: AsyncIterable<Uint8Array>, stores: PartitionStores): Promise<string> {
  let aside = ''
  await receiveCopy(partition, chunks, stores, async () => {
    aside = await stores.keepStopped(partition)
  })
  return aside
}
