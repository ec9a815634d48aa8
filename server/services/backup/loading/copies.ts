/**
 * Lets the nodes of the other replicas copy each store as soon as it is complete. This only saves time: a replica whose
 * node has no such copy at the handover copies the store of another replica, and the job then waits for that (INV-B7).
 */
import { doubling, poll } from '../../../base/async/retry.ts'
import type { CopyState } from '../../../cluster/state/detached-stores.ts'
import { LeaderError } from '../../../engine/replica/errors.ts'
import type { DepsWith } from '../deps.ts'
import type { Caller } from './row-sender.ts'

type CopyDeps = DepsWith<'leaders'>

const CHECKS = doubling(10, 500)
/** The size of a running copy is not known. It counts as half done with this much, and every further byte is progress. */
const HALF_BYTES = 1024 ** 3

/** The store must be complete. */
export async function beginCopies(caller: Caller, deps: CopyDeps, partition: string): Promise<void> {
  await Promise.all(caller.plan.replicas[partition]!.slice(1).map(node => copyOn(node, partition, caller, deps)))
}

/** Resolves when no node that answers is copying any more. `report` gets the finished share. Errors: Aborted. */
export async function untilCopied(
  caller: Caller,
  deps: CopyDeps,
  report: (share: number) => Promise<void>,
): Promise<void> {
  const { plan, signal } = caller
  const all = Object.entries(plan.replicas).flatMap(([partition, nodes]) =>
    nodes.slice(1).map(node => ({ node, partition })),
  )
  const unreachable = new Set<string>()
  const running = new Set(all)
  await poll(deps.clock, { pauseMs: CHECKS, signal }, async () => {
    let begun = 0
    for (const copy of running) {
      const state = unreachable.has(copy.node) ? undefined : await copyOn(copy.node, copy.partition, caller, deps)
      if (!state) unreachable.add(copy.node)
      if (state?.isRunning) begun += state.received / (state.received + HALF_BYTES)
      else running.delete(copy)
    }
    if (running.size > 0) await report((all.length - running.size + begun) / all.length)
    return running.size === 0
  })
}

/** Begins the copy unless it has begun. Returns its state, or undefined if the node cannot be asked. */
async function copyOn(
  node: string,
  partition: string,
  { attempt, plan }: Caller,
  { leaders }: CopyDeps,
): Promise<CopyState | undefined> {
  const request = { attempt, partition, tableId: plan.table.id, from: plan.replicas[partition]![0]! }
  return leaders.detachedOn!(node)
    .copy(request)
    .catch(error => {
      if (error instanceof LeaderError) return undefined
      throw error
    })
}
