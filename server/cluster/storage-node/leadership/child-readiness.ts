/**
 * Decides on the leader of a split's child when it may take over from its parent.
 *
 * INV-H5  A child takes over only when a majority of its replicas has its store, and so does every node on which the
 * parent is running. Its log does not have the inherited rows, so those stores are their only copies afterwards.
 */
import { sleep } from '../../../base/clock.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import type { PartitionRecord } from '../../state/records.ts'
import { type AskingDeps, standingsOf } from '../peers/furthest-replica.ts'

const CHECK_MS = 100
/** A child whose count is slower than expected takes over with estimated totals after this time. */
const RECOUNT_MS = 3000

/** Resolves with true when the child is ready, or with false when this leader has stopped. */
export async function untilReady(record: () => PartitionRecord, replica: Replica, deps: AskingDeps): Promise<boolean> {
  const { clock } = deps
  const { leader } = replica
  const countsUntil = clock.monotonic() + RECOUNT_MS
  for (; leader?.leads; await sleep(clock, CHECK_MS)) {
    if (replica.isLoadingVectors || (leader.isCountDue && clock.monotonic() < countsUntil)) continue
    if (await hasEnoughStores(record(), deps)) return true
  }
  return false
}

async function hasEnoughStores({ id, replicas, schema }: PartitionRecord, deps: AskingDeps): Promise<boolean> {
  const [parent] = schema?.sources ?? []
  if (parent === undefined) return true
  const running = async (partition: string) =>
    (await standingsOf(partition, replicas, deps)).flatMap(({ node, isStopped }) => (isStopped ? [] : node))
  const [children, parents] = await Promise.all([running(id), running(parent)])
  return 2 * (children.length + 1) > replicas.length && parents.every(node => children.includes(node))
}
