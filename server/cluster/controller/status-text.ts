/** Formats the cluster status for a terminal. */

import { duration } from '../state/problems/duration.ts'
import type { ScalingPlan, Signal } from '../state/reports/scaling-records.ts'
import type {
  ClusterStatus,
  JobStatus,
  MoveStatus,
  NodeStatus,
  PartitionStatus,
  ReplicaStatus,
  TableJobStatus,
  TableStatus,
} from './cluster-status.ts'
import { diagnosisOf, type Finding } from './diagnosis.ts'
import type { IndexBuildStatus } from './index-builds.ts'
import { serviceName } from './quorum-status.ts'
import { lagText, offsetText, type PeerStatus } from './replication-status.ts'

const BAR = 20
const LISTED_JOBS = 20
const STALE_PLAN_MS = 120_000
const SIGNS = { down: 'DOWN', risk: 'RISK', note: 'note' }

/** Returns the text of `tavola status`. With `all`, it also lists every partition, job and problem. */
export function statusText(status: ClusterStatus, all: boolean): string {
  const { at, nodes, tables, partitions, moves, jobs = [], services = [], scaling = [], replication = [] } = status
  const now = Date.parse(at)
  const sections = [
    diagnosisText(status, all),
    section(
      'Nodes',
      ['node', 'zone', 'pool', 'state', 'replicas', 'healthy', 'leads'],
      nodes.map(node => nodeRow(node, now)),
    ),
    section(
      'Services',
      [],
      services.map(service => [
        serviceName(service),
        service.members.map(({ name, state }) => `${name} ${state === 'down' ? 'DOWN' : state}`).join(', '),
      ]),
    ),
    section('Tables', ['table', 'status', 'pool', 'partitions', 'led', 'healthy replicas'], tables.map(tableRow)),
    section('Global tables', ['table', 'peer', 'status', 'lag', 'backlog', 'clock offset'], replication.map(peerRow)),
    section(
      `Moves in progress: ${moves.length}`,
      [],
      moves.map(move => moveRow(move, now)),
    ),
    section(
      'Index builds',
      ['table', 'index', 'progress', 'finished partitions', 'remaining'],
      (status.indexBuilds ?? []).map(buildRow),
    ),
    tableJobsText(status.tableJobs ?? [], now, all),
    jobsText(jobs, now, all),
    section(
      'Scaling',
      ['of', 'pods', 'cores/pod', 'requests/s/pod', 'disk %', 'next step'],
      scaling.map(plan => scalingRow(plan, now)),
    ),
    all ? section('Partitions', ['partition', 'leader', 'replicas'], partitions.map(partitionRow)) : '',
  ]
  return sections.filter(text => text !== '').join('\n')
}

function diagnosisText(status: ClusterStatus, all: boolean): string {
  const listed = all ? Number.POSITIVE_INFINITY : undefined
  const { headline, findings, tolerance } = diagnosisOf(status.problems, status.tolerance, listed)
  const first = `${headline}, ${status.at.slice(0, 19).replace('T', ' ')} UTC.\n`
  const parts = [first, findings.map(findingText).join(''), tolerance ? `${tolerance}\n` : '']
  return parts.filter(part => part !== '').join(findings.length > 0 ? '\n' : '')
}

function findingText({ level, what, doing, consequences }: Finding): string {
  const results = consequences.length > 0 ? ['as a result:', ...consequences.map(text => `  - ${text}`)] : []
  return `  ${SIGNS[level]}  ${[what, doing, ...results].join('\n        ')}\n`
}

function nodeRow(node: NodeStatus, now: number): string[] {
  const { name, zone, pool, live, awaySince, draining, replicas, healthy, leaders, empty } = node
  const away = awaySince === undefined ? 'DOWN' : `DOWN for ${duration(now - Date.parse(awaySince))}`
  const drained = empty ? 'drained, empty' : 'draining'
  const state = [!live && away, node.diskFull && 'disk FULL', draining && drained].filter(Boolean).join(', ') || 'up'
  return [name, zone ?? '?', pool ?? '?', state, `${replicas}`, `${healthy}`, `${leaders}`]
}

function tableRow({ name, status, pool, partitions, led, replicas }: TableStatus): string[] {
  return [name, status, pool, `${partitions}`, `${led}`, `${replicas.healthy} of ${replicas.wanted}`]
}

function peerRow({ table, region, status, lagMs, backlog, clockOffsetMs = 0, error }: PeerStatus): string[] {
  const figures = lagMs === undefined ? ['?', '?', '?'] : [lagText(lagMs), `${backlog}`, offsetText(clockOffsetMs)]
  return [table, region, error === undefined ? status : `${status}, FAILING`, ...figures]
}

function barOf(progress: number): string {
  const filled = Math.round(progress * BAR)
  return `[${'#'.repeat(filled)}${'.'.repeat(BAR - filled)}] ${Math.round(progress * 100)}%`
}

function buildRow({ table, index, progress, finished, partitions, remainingMs }: IndexBuildStatus): string[] {
  return [
    table,
    index,
    barOf(progress),
    `${finished} of ${partitions}`,
    remainingMs === null ? '-' : duration(remainingMs),
  ]
}

function tableJobsText(jobs: TableJobStatus[], now: number, all: boolean): string {
  const listed = jobs.slice(0, all ? undefined : LISTED_JOBS)
  const rows = listed.map(({ job, table, since, progress, remainingMs, lacksSpace }) => {
    const remaining = remainingMs === null ? '-' : duration(remainingMs)
    return [job, table, barOf(progress), duration(now - Date.parse(since)), lacksSpace ? 'waits for space' : remaining]
  })
  const rest = listed.length < jobs.length ? ` (--partitions lists all)` : ''
  const head = ['job', 'table', 'progress', 'running', 'remaining']
  return section(`Backups, restores, imports and exports: ${jobs.length}${rest}`, head, rows)
}

/** The jobs that end last come first. Scrubbing is always in progress, and nobody waits for it. */
function jobsText(jobs: JobStatus[], now: number, all: boolean): string {
  const rank = ({ job, remainingMs }: JobStatus) => (job === 'scrub' ? -1 : (remainingMs ?? 0))
  const listed = jobs.toSorted((a, b) => rank(b) - rank(a)).slice(0, all ? undefined : LISTED_JOBS)
  const rows = listed.map(({ job, name, node, since, progress, remainingMs }) => [
    job,
    name,
    node,
    progress === null ? '-' : barOf(progress),
    duration(now - Date.parse(since)),
    remainingMs === null ? '-' : duration(remainingMs),
  ])
  const rest = listed.length < jobs.length ? ` (--partitions lists all)` : ''
  const head = ['job', 'partition', 'node', 'progress', 'running', 'remaining']
  return section(`Background jobs: ${jobs.length}${rest}`, head, rows)
}

function moveRow({ name, why, to, from, since, step, progress }: MoveStatus, now: number): string[] {
  const way = [from ?? '', to ?? ''].join(' -> ').trim()
  return [name, way, barOf(progress), step, `for ${duration(now - Date.parse(since))}`, `(${why})`]
}

function scalingRow(
  { name, pods, minPods, maxPods, signals, nextStep, dryRun, at }: ScalingPlan,
  now: number,
): string[] {
  const age = now - Date.parse(at)
  const step = age > STALE_PLAN_MS ? `unknown: the operator has not reported for ${duration(age)}` : nextStep
  const values = [signals.cores, signals.requests, signals.diskPercent].map(signalText)
  return [name, `${pods} (${minPods} to ${maxPods})`, ...values, dryRun ? `dry run: ${step}` : step]
}

function signalText(signal: Signal | undefined): string {
  if (!signal) return '-'
  return signal.target === undefined ? `${signal.value}` : `${signal.value} of ${signal.target}`
}

function partitionRow({ name, leader, replicas }: PartitionStatus): string[] {
  return [name, leader ?? 'NONE', replicas.map(replicaText).join(', ')]
}

function replicaText({ node, state, healthy, lag }: ReplicaStatus): string {
  if (healthy) return lag ? `${node} (${lag} behind)` : node
  return `${node} (${state}${lag ? `, ${lag} behind` : ''})`
}

/** Formats a titled table with aligned columns. Returns an empty string if there are no rows. */
export function section(title: string, head: string[], rows: string[][]): string {
  if (rows.length === 0) return ''
  const all = head.length > 0 ? [head, ...rows] : rows
  const widths = rows[0]!.map((_, column) => Math.max(...all.map(row => row[column]!.length)))
  const line = (row: string[]) => `  ${row.map((cell, column) => cell.padEnd(widths[column]!)).join('  ')}`.trimEnd()
  return `${title}\n${all.map(row => `${line(row)}\n`).join('')}`
}
