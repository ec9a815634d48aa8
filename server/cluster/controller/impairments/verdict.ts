/**
 * Applies outlier ejection (base/load/outliers.ts) to the symptoms of a cluster. It is pure, and looks for three kinds of
 * culprits:
 *
 * - A **node** is impaired if it has a symptom of its own, or if no API server can call it. Its peers are its pool.
 *   The waits of a node that is only busy do not count (overload.ts).
 * - A **link** is down if only some servers cannot call a node. The node is sound, but cannot lead for all clients.
 * - A **server** is isolated if it cannot call most nodes, while the other servers can. No node is to blame for that.
 */
import { type Case, type Cases, outliersOf, review, roomAmong } from '../../../base/load/outliers.ts'
import type { Cause, Impairment } from '../../state/health/impairments.ts'
import { AILING_MS, type Sign, type Symptom, type SymptomsRecord } from '../../state/health/symptoms.ts'
import { findBusy, type Moves } from './overload.ts'

export type Evidence = {
  /** The pools of the live nodes, by name. */
  pools: ReadonlyMap<string, string>
  records: SymptomsRecord[]
  /** The monotonic time. */
  now: number
}

type Culprit = 'node' | 'link' | 'server'
type Waits = ReadonlyMap<string, number>
type Finding = Pick<Impairment, 'cause' | 'servers'>
/** `ailing` has the cause of each member that has a symptom. */
type Findings = { ailing: Map<string, Finding>; outliers: Set<string> }

/** `cases` also has the members that are only suspected, or that may relapse. */
export type Verdict = { impairments: Impairment[]; cases: Record<Culprit, Cases>; moves: Moves }

/**
 * The signs are ordered from cause to effect: a hanging disk blocks the thread, and a blocked thread loses its
 * connections.
 */
const SIGNS: Sign[] = ['disk', 'cpu', 'log', 'calls', 'lease']
/** Too much work causes these signs too. */
const SIGNS_OF_LOAD: Symptom['sign'][] = ['cpu', 'calls', 'lease']

/**
 * A new controller continues with the marks of the previous controller. The time for which each member must be well
 * begins again.
 */
export function resumed(impairments: Impairment[]): Verdict {
  const casesOf = (culprit: Culprit) =>
    new Map(
      impairments
        .filter(({ cause, state }) => culpritOf(cause) === culprit && state !== 'tolerated')
        .map(({ name, holdMs }): [string, Case] => [name, { isMarked: true, holdMs }]),
    )
  return {
    impairments,
    cases: { node: casesOf('node'), link: casesOf('link'), server: casesOf('server') },
    moves: new Map(),
  }
}

export function judge(before: Verdict, { pools, records: reported, now }: Evidence): Verdict {
  const { busy, moves } = findBusy(before.moves, pools, reported, now)
  const counts = ({ node, sign }: Symptom) => !busy.has(node) || !SIGNS_OF_LOAD.includes(sign)
  const records = reported.map(record => ({ ...record, symptoms: record.symptoms.filter(counts) }))
  const peers = [...Map.groupBy(pools.keys(), node => pools.get(node)).values()]
  const calls = new Map<string, Waits>()
  for (const record of records) if (record.server) calls.set(record.server, waitsOf([record], 'calls'))
  const nodes = examineNodes(records, [...calls.values()], peers)
  const links = examineLinks(calls, peers, nodes)
  const servers = examineServers(calls, [...pools.keys()])
  const cases = {
    node: reviewGroups(before.cases.node, nodes, peers, roomAmong, now),
    // If two of three zones are separated, only the third can lead for all clients.
    link: reviewGroups(before.cases.link, links, peers, count => Math.floor((2 * count) / 3), now),
    server: reviewGroups(before.cases.server, servers, [[...calls.keys()]], roomAmong, now),
  }
  const marksOf = (culprit: Culprit, findings: Findings) =>
    marks(
      cases[culprit],
      findings,
      before.impairments.filter(({ cause }) => culpritOf(cause) === culprit),
    )
  // Only a slow disk is listed here as tolerated, because the status has other reports for the other lasting symptoms.
  const tolerated = [...nodes.ailing]
    .filter(([name, { cause }]) => cause === 'disk' && !cases.node.get(name)?.isMarked)
    .map(([name]): Impairment => ({ name, cause: 'disk', state: 'tolerated', holdMs: 0 }))
  const impairments = [...marksOf('node', nodes), ...marksOf('link', links), ...marksOf('server', servers)]
  for (const { name, cause } of impairments)
    if (cause === 'cpu' && !before.cases.node.get(name)?.isMarked) moves.set(pools.get(name)!, { node: name, at: now })
  return { cases, moves, impairments: [...impairments, ...tolerated].sort((a, b) => (a.name < b.name ? -1 : 1)) }
}

function culpritOf(cause: Cause): Culprit {
  return cause === 'link' ? 'link' : cause === 'isolation' ? 'server' : 'node'
}

/** Returns the longest wait of each node. */
function waitsOf(records: SymptomsRecord[], wanted: Sign): Waits {
  const waits = new Map<string, number>()
  for (const { node, sign, ms } of records.flatMap(({ symptoms }) => symptoms))
    if (sign === wanted) waits.set(node, Math.max(ms, waits.get(node) ?? 0))
  return waits
}

function outliersAmong(peers: string[][], waits: Waits): string[] {
  return peers.flatMap(group => outliersOf(new Map(group.map(name => [name, waits.get(name) ?? 0])), AILING_MS))
}

function isAiling(waits: Waits, name: string): boolean {
  return (waits.get(name) ?? 0) >= AILING_MS
}

function examineNodes(records: SymptomsRecord[], calls: Waits[], peers: string[][]): Findings {
  const nodes = peers.flat()
  const shortestCall = (node: string) => (calls.length > 0 ? Math.min(...calls.map(each => each.get(node) ?? 0)) : 0)
  const findings: Findings = { ailing: new Map(), outliers: new Set() }
  for (const sign of SIGNS) {
    const waits = sign === 'calls' ? new Map(nodes.map(node => [node, shortestCall(node)])) : waitsOf(records, sign)
    for (const node of nodes)
      if (isAiling(waits, node) && !findings.ailing.has(node)) findings.ailing.set(node, { cause: sign })
    // A symptom that the peers have too does not tell why a node stands out.
    for (const node of outliersAmong(peers, waits)) {
      if (!findings.outliers.has(node)) findings.ailing.set(node, { cause: sign })
      findings.outliers.add(node)
    }
  }
  return findings
}

function examineLinks(calls: ReadonlyMap<string, Waits>, peers: string[][], nodes: Findings): Findings {
  const ailing = new Map<string, Finding>()
  for (const server of [...calls.keys()].sort())
    for (const node of outliersAmong(peers, calls.get(server)!))
      if (!nodes.ailing.has(node))
        ailing.set(node, { cause: 'link', servers: [...(ailing.get(node)?.servers ?? []), server] })
  return { ailing, outliers: new Set(ailing.keys()) }
}

function examineServers(calls: ReadonlyMap<string, Waits>, nodes: string[]): Findings {
  /** Returns the median wait of the nodes. */
  const usual = (waits: Waits) =>
    nodes.map(node => waits.get(node) ?? 0).sort((a, b) => b - a)[Math.floor(nodes.length / 2)] ?? 0
  const waits = new Map([...calls].map(([server, each]) => [server, usual(each)]))
  const outliers = outliersOf(waits, AILING_MS)
  return { ailing: new Map(outliers.map(server => [server, { cause: 'isolation' }])), outliers: new Set(outliers) }
}

/**
 * Reviews the cases of each group of peers. A member that is down does not count against the limit of marks. It keeps
 * its mark until the hold ends, because a sick node may lose its lease often.
 */
function reviewGroups(
  cases: Cases,
  findings: Findings,
  groups: string[][],
  roomOf: (members: number) => number,
  now: number,
): Cases {
  const ailing = new Set(findings.ailing.keys())
  const reviewed = (group: string[], room: number) => {
    const own = new Map([...cases].filter(([name]) => group.includes(name)))
    return [...review(own, { ailing, outliers: findings.outliers.intersection(new Set(group)), room, now })]
  }
  const down = [...new Set(cases.keys()).difference(new Set(groups.flat()))]
  return new Map([...groups.flatMap(group => reviewed(group, roomOf(group.length))), ...reviewed(down, down.length)])
}

function marks(cases: Cases, { ailing }: Findings, before: Impairment[]): Impairment[] {
  return [...cases].flatMap(([name, { isMarked, holdMs }]): Impairment[] => {
    if (!isMarked) return []
    const [known, found] = [before.find(each => each.name === name), ailing.get(name)]
    if (!found) return [{ ...known!, state: 'recovering' }]
    // The symptoms of one fault end one after the other. The recorded cause is therefore kept when only its effects
    // remain.
    const isEffect =
      known?.state === 'marked' && SIGNS.indexOf(known.cause as Sign) < SIGNS.indexOf(found.cause as Sign)
    return [{ name, ...found, ...(isEffect && { cause: known.cause }), state: 'marked', holdMs }]
  })
}
