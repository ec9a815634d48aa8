/** The part of the status that concerns the members of etcd and NATS. */

import { withTimeout } from '../../base/async/timeout.ts'
import type { Clock } from '../../base/clock.ts'
import { disagreementText, isAvailable, isComplete, type Quorum, type QuorumMember } from '../../base/network/quorum.ts'
import type { Problem } from '../state/problems/problem.ts'
import type { NodeRecord } from '../state/records.ts'
import type { Reporters, Store } from '../state/reports/replica-reports.ts'

export type QuorumStatus = Quorum & { store: Store }

const ASKED_ZONES = 3
/** A node needs the timeout of one request to find that a member is silent. */
const ANSWER_MS = 3500

/**
 * Asks one storage node per zone, and returns the most favourable view. A member that any zone reaches is up, and the
 * zone that does not has a problem of its own. Returns undefined if no node answers.
 */
export async function askForQuorum(
  store: Store,
  nodes: NodeRecord[],
  { reporters, clock }: { reporters: Reporters; clock: Clock },
): Promise<Quorum | undefined> {
  if (!reporters.quorum) return undefined
  const asked = [...new Map(nodes.map(node => [node.zone, node])).values()].slice(0, ASKED_ZONES)
  const results = await Promise.allSettled(
    asked.map(node => withTimeout(clock, ANSWER_MS, reporters.quorum!(node, store))),
  )
  const views = results.flatMap(result => (result.status === 'fulfilled' && result.value) || [])
  const [best] = views.sort((a, b) => b.spare - a.spare || Number(b.hasLeader) - Number(a.hasLeader))
  // Any view of a disagreement counts, because a zone that reaches only some servers may find that those agree.
  const disagreement = views.find(view => view.disagreement)?.disagreement
  const zones = [...new Set(views.flatMap(view => view.zones ?? []))].sort()
  return best && { ...best, ...(disagreement && { disagreement }), ...(zones.length > 0 && { zones }) }
}

export function quorumProblems(quorum: QuorumStatus): Problem[] {
  const problems = availabilityProblems(quorum)
  if (!quorum.disagreement) return problems
  const doing =
    'if servers were just added or emptied, start all others and check their routes; otherwise see docs/reference/nats.md'
  return [{ reason: 'NatsSplit', level: 'risk', what: disagreementText(quorum.disagreement), doing }, ...problems]
}

function availabilityProblems(quorum: QuorumStatus): Problem[] {
  const { service, store, spare } = quorum
  const isNats = service === 'NATS'
  const name = serviceName(quorum)
  const absences = absencesOf(quorum)
  if (isAvailable(quorum) && absences === '') return []
  const effect = store === 'log' ? 'writes fail' : 'writes and consistent reads fail'
  const reason = isNats ? 'NatsUnavailable' : 'EtcdUnavailable'
  if (spare < 0) {
    const doing = `start them with their volumes, or repair their network; if most are gone for good, see docs/operate/disaster-recovery.md`
    return [{ reason, level: 'down', what: `${name} has no majority, so ${effect}: ${absences}`, doing }]
  }
  if (!quorum.hasLeader) {
    const what = `${name} has no leader${isNats ? ' for some streams' : ''}, so writes wait or fail${absences && `: ${absences}`}`
    const doing = `an election takes up to 10 s; if this lasts, check the logs, the free space and the network of ${name}; if its files are damaged on all servers, see docs/operate/disaster-recovery.md`
    return [{ reason, level: 'down', what, doing }]
  }
  const member = isNats ? 'server' : 'member'
  const remedy = quorum.members.some(({ isStopped }) => isStopped)
    ? 'check its log and the free space of its volume, and restart it'
    : 'start it, or check its log and network'
  return [
    {
      reason: isNats ? 'NatsServerDown' : 'EtcdMemberDown',
      level: 'risk',
      what: `${name} lacks a ${member}: ${absences}`,
      doing: `${remedy}${spare === 0 ? `; stop no other ${member} until it is back` : ''}`,
    },
  ]
}

export function serviceName({ service, store }: QuorumStatus): string {
  return service === 'etcd' && store === 'log' ? 'the etcd of the logs' : service
}

/** Returns how many more members may fail, or null if some could not be asked. */
export function toleranceOf(quorum: Quorum): number | null {
  if (quorum.spare <= 0 || quorum.disagreement) return 0
  return isComplete(quorum) ? quorum.spare : null
}

function absencesOf({ members }: Quorum): string {
  const clause = (state: QuorumMember['state'] | 'stopped', text: string) => {
    const names = members
      .filter(member => (member.isStopped ? 'stopped' : member.state) === state)
      .map(({ name }) => name)
    return names.length === 0 ? [] : [`${names.join(', ')} ${names.length === 1 ? 'is' : 'are'} ${text}`]
  }
  return [
    ...clause('down', 'down or unreachable'),
    ...clause('stopped', 'running with JetStream stopped'),
    ...clause('behind', 'cut off or catching up'),
  ].join(', and ')
}
