import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import { type Distance, networkTimeouts } from '../../../base/network/network-timeouts.ts'
import type { ReplicaProgress } from '../../../engine/replica/log/replica-progress.ts'
import type { NodeClient } from '../../../engine/replica/node-client.ts'

export type AskingDeps = Distance & { node: string; nodeClient: NodeClient; clock: Clock }

/** Limits the wait for another node's answer. */
export function inTime<T>(deps: AskingDeps, answer: Promise<T>): Promise<T> {
  return withTimeout(deps.clock, networkTimeouts(deps).replicaAnswerMs, answer)
}

export type Standing = ReplicaProgress & { node: string }

/** Returns the progress of the other replicas, furthest first. Those that do not answer or are not open are left out. */
export async function standingsOf(partition: string, replicas: string[], deps: AskingDeps): Promise<Standing[]> {
  const ask = async (node: string) => {
    const standing = (await inTime(deps, deps.nodeClient.standings(node, [partition]))).get(partition)
    return standing && !standing.isComing ? [{ node, ...standing }] : []
  }
  const answers = await Promise.allSettled(replicas.filter(node => node !== deps.node).map(ask))
  return answers
    .flatMap(answer => (answer.status === 'fulfilled' ? answer.value : []))
    .sort((a, b) => b.applied - a.applied)
}
