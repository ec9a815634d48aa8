/**
 * Lets the nodes of the other replicas copy each store as soon as it is complete. This only saves time: a replica whose
 * node has no such copy at the handover copies the store of another replica, and the job then waits for that (INV-B7).
 */
import { doubling, poll } from '../../../base/async/retry.ts'
import { LeaderError } from '../../../engine/replica/errors.ts'
import type { DepsWith } from '../deps.ts'
import type { Caller } from './row-sender.ts'

type CopyDeps = DepsWith<'leaders'>

const CHECKS = doubling(10, 500)

/** The store must be complete. */
export async function beginCopies(caller: Caller, deps: CopyDeps, partition: string): Promise<void> {
  await Promise.all(caller.plan.replicas[partition]!.slice(1).map(node => copyOn(node, partition, caller, deps)))
}

/** Resolves when no node that answers is copying any more. `report` gets the finished share. Errors: Aborted. */
export async function untilCopied(caller: Caller, deps: CopyDeps, report: (share: number) => Promise<void>) {
  const { plan, signal } = caller
  const all = Object.entries(plan.replicas).flatMap(([partition, nodes]) =>
    nodes.slice(1).map(node => ({ node, partition })),
  )
  const unreachable = new Set<string>()
  for (const [number, { node, partition }] of all.entries())
    await poll(deps.clock, { pauseMs: CHECKS, signal }, async () => {
      await report(number / all.length)
      const state = unreachable.has(node) ? 'unreachable' : await copyOn(node, partition, caller, deps)
      if (state === 'unreachable') unreachable.add(node)
      return state !== 'running'
    })
}

/** Begins the copy unless it has begun, and returns its state. */
async function copyOn(node: string, partition: string, { attempt, plan }: Caller, { leaders }: CopyDeps) {
  const request = { attempt, partition, tableId: plan.table.id, from: plan.replicas[partition]![0]! }
  try {
    return (await leaders.detachedOn!(node).copy(request)).isRunning ? 'running' : 'ended'
  } catch (error) {
    if (error instanceof LeaderError) return 'unreachable'
    throw error
  }
}
