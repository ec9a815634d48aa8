/** Describes the impairments for the status. They come from one record, so every API server reports the same. */
import type { Cause, Impairment } from '../../state/health/impairments.ts'
import { AILING_MS } from '../../state/health/symptoms.ts'
import { duration } from '../../state/problems/duration.ts'
import type { Problem } from '../../state/problems/problem.ts'
import type { ProblemReason } from '../../state/problems/reasons.ts'
import type { ClusterView } from '../rebalance/cluster-view.ts'

type Text = {
  reason: ProblemReason
  what(name: string, servers: string): string
  /** The name of the symptom, worded to follow "has recovered from". */
  past: string
  check: string
}

const TEXTS: Record<Cause, Text> = {
  disk: {
    reason: 'FileSyncSlow',
    what: name => `the disk of ${name} is slow: its reads or syncs take more than ${AILING_MS} ms`,
    past: 'a slow disk',
    check: 'check its volume for competing load, IOPS limits and hardware errors',
  },
  cpu: {
    reason: 'ProcessStarved',
    what: name => `${name} lacks CPU or is blocked: a request thread has work, but mostly does not run`,
    past: 'a lack of CPU',
    check: 'check its CPU limit, and its machine for competing work and swapping',
  },
  log: {
    reason: 'LogUnreachable',
    what: name => `${name} cannot connect to any server of NATS`,
    past: 'the loss of its connection to NATS',
    check: 'check its network and its certificates',
  },
  calls: {
    reason: 'NodeUnresponsive',
    what: name => `${name} does not answer any API server within ${AILING_MS} ms, although it renews its lease`,
    past: 'not answering',
    check: 'check its network, its certificates and its CPU, or restart it',
  },
  lease: {
    reason: 'NodeUnresponsive',
    what: name => `${name} has lost its lease more than once in a minute`,
    past: 'the repeated loss of its lease',
    check: 'check its CPU and its connection to etcd',
  },
  link: {
    reason: 'LinkDown',
    what: (name, servers) => `${servers} cannot call ${name}, although other API servers can`,
    past: 'a broken link to an API server',
    check: 'check the network between them',
  },
  isolation: {
    reason: 'LinkDown',
    what: name => `${name} cannot call most storage nodes, although other API servers can`,
    past: 'its isolation',
    check: 'check its network and its certificates, or restart it',
  },
}

/** `leads` is the number of partitions that the node still leads. */
export function describe({ name, cause, state, holdMs, servers = [] }: Impairment, leads?: number): Problem {
  const { reason, what, past, check } = TEXTS[cause]
  if (state === 'recovering') {
    const doing = `leadership returns to it when it has been well for ${duration(holdMs)}`
    return { reason: 'NodeRecovering', level: 'note', what: `${name} has recovered from ${past}`, doing, nodes: [name] }
  }
  const problem = { reason, level: 'risk' as const, what: what(name, servers.join(' and ')) }
  if (cause === 'isolation') return { ...problem, doing: `another server is the controller; ${check}`, nodes: [] }
  const left = leads === undefined ? '' : `, of which ${leads} ${leads === 1 ? 'is' : 'are'} left`
  const moved = leads === 0 ? 'has moved its leaderships to other nodes' : `moves its leaderships away${left}`
  const done =
    state === 'marked' ? `Tavola ${moved}` : 'it keeps its leaderships unless most other nodes are much faster'
  return { ...problem, doing: `${done}; ${check}`, nodes: [name] }
}

/**
 * Adds the impairments to the other problems, and removes the problems that repeat an impairment or that only an
 * isolated API server sees.
 */
export function withImpairments(problems: Problem[], all: Impairment[], { nodes, partitions }: ClusterView): Problem[] {
  const current = all.filter(
    ({ name, cause, state }) => state !== 'recovering' && (cause === 'isolation' || nodes.get(name)?.live),
  )
  const recovering = all.filter(
    ({ name, cause }) => cause !== 'isolation' && nodes.get(name)?.live && !current.some(each => each.name === name),
  )
  const leadsOf = (name: string) => partitions.filter(({ leader }) => leader === name).length
  const live = [...nodes.values()].filter(node => node.live)
  const isReaderIsolated =
    current.some(({ cause }) => cause === 'isolation') && live.filter(node => node.isSilent).length > live.length / 2
  const isReplaced = ({ reason, nodes: [node] = [] }: Problem) =>
    (reason === 'NodeUnresponsive' && isReaderIsolated) ||
    (reason === 'ProcessStarved' && nodes.get(node!)?.wasStarved) ||
    current.some(({ name, cause }) => name === node && replaces(cause, reason))
  return [
    ...current.map(each => describe(each, leadsOf(each.name))),
    ...[...nodes.values()].flatMap(({ name, wasStarved }) => (wasStarved ? starvedBeforeOutage(name) : [])),
    // A node gets one note, even if a link to it is recovering too.
    ...[...Map.groupBy(recovering, ({ name }) => name).values()].map(([first]) => describe(first!)),
    ...problems.filter(each => !isReplaced(each)),
  ]
}

function starvedBeforeOutage(name: string): Problem {
  const { reason, check } = TEXTS.cpu
  const what = `${name} lacked CPU or was blocked before it lost its lease`
  return { reason, level: 'risk', what, doing: `other nodes have taken over; ${check}, or restart it`, nodes: [name] }
}

function replaces(cause: Cause, reason: ProblemReason): boolean {
  // A request thread that waits for its disk looks as if it lacked CPU.
  return [TEXTS[cause].reason, 'NodeUnresponsive', cause === 'disk' && 'ProcessStarved'].includes(reason)
}
