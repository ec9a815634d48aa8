import type { Clock } from '../../base/clock.ts'
import { type Distance, networkTimeouts } from '../../base/network-timeouts.ts'
import { withTimeout } from '../../base/timeout.ts'
import type { NodeClient } from '../../engine/replica/node-client.ts'
import type { ReplicaProgress } from '../../engine/replica/replica-progress.ts'
import type { Position } from '../../ports/log/log.ts'

export type AskingDeps = Distance & { node: string; nodeClient: NodeClient; clock: Clock }

/** Limits the wait for another node's answer. */
export function inTime<T>(deps: AskingDeps, answer: Promise<T>): Promise<T> {
  return withTimeout(deps.clock, networkTimeouts(deps).replicaAnswerMs, answer)
}

/** The reachable replicas that have applied more than a given position. */
export type Further = {
  /** The running replicas, furthest first. */
  nodes: string[]
  /** The stopped replicas, furthest first. */
  stopped: string[]
  /** Whether all other replicas answered. */
  allAnswered: boolean
}

/** Asks the other replicas which of them are beyond `applied`. */
export async function furthest(
  partition: string,
  replicas: string[],
  deps: AskingDeps,
  applied: Position,
): Promise<Further> {
  const { node, nodeClient } = deps
  const others = replicas.filter(other => other !== node)
  const standings = await Promise.all(
    others.map(other =>
      inTime(deps, nodeClient.standings(other, [partition])).catch(() => new Map<string, ReplicaProgress>()),
    ),
  )
  const answers = others.flatMap((node, i) => {
    const standing = standings[i]!.get(partition)
    return standing && !standing.isComing ? [{ node, ...standing }] : []
  })
  const further = answers.filter(there => there.applied > applied).sort((a, b) => b.applied - a.applied)
  const named = (isStopped: boolean) =>
    further.filter(there => (there.isStopped ?? false) === isStopped).map(({ node }) => node)
  return { nodes: named(false), stopped: named(true), allAnswered: answers.length === others.length }
}
