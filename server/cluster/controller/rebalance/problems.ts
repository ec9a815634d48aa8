/** Describes each problem of the cluster and the action that resolves it. */

import { qualifiedName } from '../../../data/model/account.ts'
import { duration } from '../../state/problems/duration.ts'
import type { Problem } from '../../state/problems/problem.ts'
import { type ControllerRecord, holdersOf } from '../../state/records.ts'
import type { ReplicaReport, Reports } from '../../state/reports/replica-reports.ts'
import type { ScalingPlan } from '../../state/reports/scaling-records.ts'
import { childrenOf } from '../../state/tables/table-partitions.ts'
import { readableKeyProblems } from '../encryption/readable-keys.ts'
import { publicPolicyProblems } from '../public-policies.ts'
import { candidates } from './candidates.ts'
import { type ClusterView, type NodeState, type PartitionState, publishLagOf } from './cluster-view.ts'

const NO_CONTROLLER: Problem = {
  reason: 'NoController',
  level: 'risk',
  what: 'no server is running as controller: tables cannot be created, and replicas are not repaired',
  doing:
    'a running server takes over within seconds if it reaches etcd and a storage node runs; if there is no server, start one with `tavola server`',
}

/** A shorter publishing delay is not reported. */
const PUBLISH_LAG_MS = 60_000

export function problemsOf(view: ClusterView, reports: Reports, controller: ControllerRecord | undefined): Problem[] {
  const { nodes, partitions } = view
  const lacksLog = ({ record }: PartitionState) =>
    record.replicas.some(node => reports.get(node)?.get(record.id)?.lacksLog)
  const held = new Map([...nodes.keys()].map(name => [name, [] as PartitionState[]]))
  for (const partition of partitions) for (const node of holdersOf(partition.record)) held.get(node)?.push(partition)
  const tables = [...new Set(partitions.flatMap(({ table }) => table ?? []))]
  return [
    ...lostLogProblems(partitions.filter(lacksLog), reports),
    ...(controller ? [] : [NO_CONTROLLER]),
    ...[...nodes.values()].flatMap(node =>
      nodeProblems(node, held.get(node.name)!, view, reports, controller).map(problem => ({
        ...problem,
        nodes: [node.name],
      })),
    ),
    ...homeProblems(view, controller),
    ...partitions.flatMap(partition => (lacksLog(partition) ? [] : partitionProblems(partition, view, reports))),
    ...publishProblems(partitions, reports),
    ...gapProblems(partitions, reports),
    ...authenticationProblems(controller),
    ...publicPolicyProblems(tables),
    ...(nodes.values().some(({ encrypts }) => encrypts) ? readableKeyProblems(tables) : []),
  ]
}

/** This is only a note, because a cluster can be open on purpose. A single process does not publish its mode. */
function authenticationProblems(controller: ControllerRecord | undefined): Problem[] {
  const mode = controller?.authentication
  if (mode === undefined || mode === 'required') return []
  const what = `authentication is ${mode}, so anyone who reaches the API can read and change data`
  const doing = 'give the clients keys, and then require them; see docs/operate/security.md'
  return [{ reason: 'AuthenticationNotRequired', level: 'note', what, doing }]
}

function homeProblems({ nodes }: ClusterView, controller: ControllerRecord | undefined): Problem[] {
  const home = controller?.placement.home
  const zones = new Set([...nodes.values()].flatMap(({ live, zone }) => (live && zone) || []))
  if (home === undefined || zones.size === 0 || zones.has(home)) return []
  const what = `no storage node runs in the home zone ${home}, so the partitions are led elsewhere`
  const doing = `start its nodes, or set --home-zone to one of ${[...zones].sort().join(', ')}`
  return [{ reason: 'HomeZoneEmpty', level: 'note', what, doing }]
}

/** Reports each table whose partitions have lost their logs. */
function lostLogProblems(partitions: PartitionState[], reports: Reports): Problem[] {
  const byTable = Map.groupBy(partitions, ({ table, name }) => (table ? qualifiedName(table) : name))
  return [...byTable].map(([table, own]) => ({
    reason: 'LogLost',
    level: 'down',
    table,
    ...lossOf(table, own, reports),
  }))
}

function lossOf(table: string, partitions: PartitionState[], reports: Reports): Pick<Problem, 'what' | 'doing'> {
  const records = partitions.map(({ record }) => record)
  const halted = records.flatMap(({ halted }) => halted ?? [])
  if (halted.length > 0)
    return {
      what: `${table} has ${count(halted.length, 'halted partition')}, because ${halted[0]}`,
      doing: 'run `tavola recover`, which shows the history that it would keep; all stores are preserved',
    }
  const replicas = records.flatMap(({ id, replicas }) => replicas.flatMap(node => reports.get(node)?.get(id) ?? []))
  const refusal = replicas.find(({ refusesLog }) => refusesLog)?.reason?.split(';')[0]
  const loss = `${table} has lost the logs of ${count(records.length, 'partition')}, and serves only eventually consistent reads`
  return {
    what: refusal ? `${loss}: ${refusal}` : loss,
    doing:
      'put the current volumes of NATS back, or run `tavola recover`; if only one NATS server has lost files, first stop it and see whether this ends; keep the volumes of the storage nodes',
  }
}

function nodeProblems(
  node: NodeState,
  held: PartitionState[],
  view: ClusterView,
  reports: Reports,
  controller: ControllerRecord | undefined,
): Problem[] {
  const { name, live, draining } = node
  if (held.length === 0) return []
  const replicas = count(held.length, 'replica')
  if (!live) {
    const away = node.awaySince === undefined ? '' : ` for ${duration(view.now - node.awaySince)}`
    const what = `${name} is down${away}; it has ${replicas}`
    return [{ reason: 'NodeDown', level: 'risk', what, doing: actionForDownNode(node, held, view, controller) }]
  }
  const silent: Problem = {
    reason: 'NodeUnresponsive',
    level: 'risk',
    what: `${name} does not answer, although it renews its lease; it has ${replicas}`,
    doing: 'check its CPU and its network, or restart it; if most other nodes answer, its leaderships move to them',
  }
  const drained: Problem = {
    reason: 'NodeDraining',
    level: 'note',
    what: `${name} is being drained: ${replicas} left, of which it leads ${held.filter(({ leader }) => leader === name).length}`,
    doing: movingAway(name, held, view) ?? `no other node can take them: add nodes, or run \`tavola undrain ${name}\``,
  }
  const reported = held.flatMap(({ record }) => reports.get(name)?.get(record.id) ?? [])
  return [
    ...(reports.has(name) ? [] : [silent]),
    ...(draining ? [drained] : []),
    ...infrastructureProblems(name, reported),
  ]
}

/** Reports problems with a node's log connection and disk. */
function infrastructureProblems(name: string, replicas: ReplicaReport[]): Problem[] {
  const stale = replicas.filter(({ state, lacksLog }) => state === 'stale' && !lacksLog).length
  const unreachable: Problem = {
    reason: 'LogUnreachable',
    level: 'risk',
    what: `${name} cannot reach the logs of ${count(stale, 'replica')}`,
    doing: 'check its connection to NATS, or to the etcd that stores the logs',
  }
  return stale > 0 ? [unreachable] : []
}

function actionForDownNode(
  { name, awaySince, lost, draining }: NodeState,
  held: PartitionState[],
  view: ClusterView,
  controller: ControllerRecord | undefined,
): string {
  const stranded = held.filter(({ record }) => !record.replicas.some(node => view.nodes.get(node)?.live)).length
  if (stranded > 0) return `start it again: no running node has a replica of ${count(stranded, 'partition')}`
  const nowhere = 'no other node can take them: start it again, or add a node'
  const moving = movingAway(name, held, view)
  if (lost || draining) return moving ?? nowhere
  if (!moving) return nowhere
  if (!controller) return 'they will be rebuilt on other nodes when a controller is running'
  const { repairAfterMs } = controller
  const left = awaySince === undefined ? repairAfterMs : awaySince + repairAfterMs - view.now
  return `if it is not back in ${duration(left)}, they will be rebuilt on other nodes`
}

/** Describes the progress of moving replicas off a node. Returns undefined if no other node can take any. */
function movingAway(name: string, held: PartitionState[], { nodes }: ClusterView): string | undefined {
  const isMoving = ({ record }: PartitionState) => record.move?.leaving === name
  const moving = held.filter(isMoving).length
  const stuck = held.filter(partition => !isMoving(partition) && candidates(partition, nodes).length === 0).length
  if (stuck === held.length) return undefined
  const rest = stuck > 0 ? `; no node can take ${stuck} of them` : ''
  return `${moving} are being moved to other nodes, ${held.length - moving} are left${rest}`
}

function partitionProblems(partition: PartitionState, { nodes }: ClusterView, reports: Reports): Problem[] {
  const { record, name, leader, healthy, failures, desired } = partition
  const problems: Problem[] = []
  if (leader === undefined) {
    const living = record.replicas.filter(node => nodes.get(node)?.live)
    const doing =
      living.length > 0
        ? `${living.join(' or ')} will take over when the old lease has expired and the log is reachable`
        : `all of its replicas are down: start ${record.replicas.join(' or ')} again`
    const level = living.length === record.replicas.length && isBeingCreated(partition) ? 'note' : 'down'
    problems.push({ reason: 'PartitionWithoutLeader', level, what: `${name} has no leader`, doing })
  }
  for (const node of holdersOf(record)) {
    const report = reports.get(node)?.get(record.id)
    // A joining replica is already listed as a move, and a stale one as a problem of its node.
    const isReportedElsewhere = report?.state === 'stale' || (node === record.move?.joining && !failures.has(node))
    if (report && !healthy.has(node) && !isReportedElsewhere)
      problems.push({ ...replicaProblem(name, node, report), nodes: [node] })
  }
  const doubt = leader === undefined ? undefined : reports.get(leader)?.get(record.id)?.doubt
  if (doubt !== undefined) {
    const doing = `when all of its replicas answer, the one that is wrong is rebuilt: ${doubt}`
    problems.push({ reason: 'ReplicasDiffer', level: 'risk', what: `the replicas of ${name} differ`, doing })
  }
  const missing = desired.replicas - holdersOf(record).length
  if (missing > 0) {
    const doing =
      candidates(partition, nodes).length > 0
        ? 'more replicas are being created'
        : `add a node to pool ${desired.pool}; the missing replicas are then created`
    problems.push({
      reason: 'ReplicasMissing',
      level: 'risk',
      what: `${name} has ${count(record.replicas.length, 'replica')} of ${desired.replicas}`,
      doing,
      // A partition that is created while these nodes are down gets fewer replicas.
      nodes: [...nodes.values()]
        .filter(({ live, pool }) => !live && pool === desired.pool)
        .flatMap(({ name }) => (record.replicas.includes(name) ? [] : name)),
    })
  }
  const scope = { partition: record.id, ...(partition.table && { table: qualifiedName(partition.table) }) }
  return problems.map(problem => ({ nodes: record.replicas, ...scope, ...problem }))
}

/** The partitions of a new table, and the children of a split, get no requests yet. */
function isBeingCreated({ record, table }: PartitionState): boolean {
  if (!table) return false
  const owners = [undefined, ...table.globalIndexes.map(({ id }) => id)]
  return (
    table.status === 'CREATING' || owners.some(owner => childrenOf(table, owner).some(({ id }) => id === record.id))
  )
}

/** Describes an unhealthy replica. */
function replicaProblem(name: string, node: string, { state, received, reason }: ReplicaReport): Problem {
  if (state === 'opening')
    return {
      reason: 'ReplicaOpening',
      level: 'note',
      what: `${name} is being opened on ${node}`,
      doing: reason ?? 'it serves when its store is ready',
    }
  if (state !== 'stopped')
    return {
      reason: 'ReplicaBehind',
      level: 'note',
      what: `${name} is far behind on ${node}`,
      doing: 'it is catching up',
    }
  const doing = received
    ? `it is being rebuilt from its leader's store: ${reason}`
    : `keep its store, and run \`tavola recover\` for the way out: ${reason}`
  return { reason: 'ReplicaStopped', level: 'risk', what: `${name} has stopped on ${node}`, doing }
}

/** Reports each table whose slowest partition is late in publishing changes. */
function publishProblems(partitions: PartitionState[], reports: Reports): Problem[] {
  const lags = new Map<string, number>()
  for (const partition of partitions) {
    const lag = publishLagOf(partition, reports) ?? 0
    const name = partition.table ? qualifiedName(partition.table) : partition.name
    if (lag > PUBLISH_LAG_MS) lags.set(name, Math.max(lag, lags.get(name) ?? 0))
  }
  return [...lags].map(([name, lag]) => ({
    reason: 'PublishingLate',
    level: 'note',
    what: `changes of ${name} have been waiting for NATS for ${duration(lag)}`,
    doing: 'they are kept until NATS accepts them; check that NATS is running and has free storage',
  }))
}

/** Reports each table with consumers that the NATS port refuses. */
function gapProblems(partitions: PartitionState[], reports: Reports): Problem[] {
  const gaps = new Map<string, string[]>()
  for (const { record, leader = '', table } of partitions) {
    const consumers = reports.get(leader)?.get(record.id)?.consumerGaps
    if (table && consumers) gaps.set(qualifiedName(table), consumers)
  }
  return [...gaps].map(([table, consumers]) => ({
    reason: 'ChangesMissed',
    level: 'note',
    table,
    what: `changes of ${table} were removed from NATS before these consumers had read them: ${consumers.join(', ')}`,
    doing: 'their pulls are refused; delete each consumer, create it again, and then read the table to catch up',
  }))
}

export function scalingProblems(plans: ScalingPlan[]): Problem[] {
  return plans
    .filter(({ isAtLimit, dryRun }) => isAtLimit && !dryRun)
    .map(({ name }) => ({
      reason: 'ScalingAtLimit',
      level: 'note',
      what: `automatic scaling of ${name} has reached its upper bound`,
      doing: 'raise the maximum number of pods or the maximum volume size, or reduce the load',
    }))
}

function count(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? '' : 's'}`
}
