/** Pure functions that say what each unfinished operation on tables and partitions is waiting for. */

import { invariant } from '../../base/invariant.ts'
import { qualifiedName } from '../../data/model/account.ts'
import { isGlobal } from '../../data/model/replication-group.ts'
import type { PartitionSlice, RetiredPartition, TableRecord } from '../../data/model/table.ts'
import { DECISION_MS, TOKEN_MS } from '../../engine/partition/transaction-times.ts'
import type { Wait } from '../state/health/stalls.ts'
import type { LeaderRecord } from '../state/records.ts'
import type { ReplicaReport, Reports } from '../state/reports/replica-reports.ts'
import { commonVersion } from '../state/tables/schema-versions.ts'
import { isFork, type LeaderRecords, ownPartitionIds, partitionIds } from '../state/tables/table-partitions.ts'
import type { PartitionState } from './rebalance/cluster-view.ts'

/** Requests wait about this long for the successors of a sealed partition. */
const SEALED_MS = 4000
/** This exceeds the lifetimes of client tokens and decisions, and the interval of checkpoints. */
const CLEANUP_MS = 30 * 60_000
invariant(CLEANUP_MS > Math.max(TOKEN_MS, DECISION_MS), 'a cleanup must get the time in which its rows expire')

type Partition = Pick<PartitionState, 'record' | 'name' | 'table' | 'leader' | 'failures'>

export type Facts = {
  tables: TableRecord[]
  partitions: Partition[]
  leaders: LeaderRecords
  reports: Reports
}

/** The partitions must have leaders. With `until`, the leaders must also report something, and `lacks` says what. */
type Need = { of: string[]; until?(leader: LeaderRecord): unknown; lacks?: string }

/** A phase of an operation. Its first need that is not met is reported as the cause of the wait. */
type Phase = Pick<Wait, 'limitMs' | 'isOutage'> & { name: string; needs: Need[]; otherwise?: string }

export function waitsOf(facts: Facts): Wait[] {
  const phases = facts.tables.flatMap(table => [...phasesOf(table, facts.leaders)].map(phase => ({ table, phase })))
  const names = new Map(phases.length > 0 ? facts.partitions.map(({ record, name }) => [record.id, name]) : [])
  return [
    ...phases.map(({ table, phase }) => waitOf(qualifiedName(table), phase, names, facts)),
    ...facts.partitions.flatMap(partition => moveOf(partition, facts) ?? rotationOf(partition, facts) ?? []),
  ]
}

function* phasesOf(table: TableRecord, leaders: LeaderRecords): Iterable<Phase> {
  const { status, partitions, globalIndexes, resharding, retired = [] } = table
  // Jobs and other regions do this work, and report their own stalls.
  if (table.filling || table.farewell || (status === 'DELETING' && isGlobal(table))) return
  if (status === 'DELETING') {
    const needs = table.dropped ? [] : [closing(ownPartitionIds(table))]
    return yield { name: 'the deletion', needs, otherwise: 'a storage node has not closed its partitions' }
  }
  if (status !== 'ACTIVE' || globalIndexes.some(index => index.status !== 'ACTIVE')) {
    const adopted = ({ schemaVersion }: LeaderRecord) => schemaVersion >= commonVersion(table)
    const building = globalIndexes.filter(index => index.backfilling !== undefined)
    const needs: Need[] = [
      { of: idsOf(partitions), until: adopted, lacks: 'has not adopted the new definition' },
      { of: status === 'CREATING' ? partitionIds(table) : building.flatMap(index => idsOf(index.partitions)) },
      ...building.map(({ id, name }) => sending(idsOf(partitions), id, `the index ${name}`)),
    ]
    yield { name: status === 'CREATING' ? 'the creation' : 'the update', needs }
  }
  // A fork is given up if it does not reach sealing in time.
  if (resharding && (resharding.phase === 'sealing' || !isFork(resharding))) yield* reshardingOf(table)
  const isKept = ({ id, archived }: RetiredPartition) =>
    !leaders(id)?.closed || (table.pointInTimeRecovery !== undefined && !archived)
  const oldest = retired.find(isKept)
  const otherwise = 'the archive for point-in-time recovery lacks its last writes'
  if (oldest)
    yield {
      name: `the retirement of the partition ${oldest.id}`,
      needs: [closing([oldest.id])],
      otherwise,
      limitMs: CLEANUP_MS,
    }
}

function* reshardingOf({ resharding, globalIndexes, schemaVersion: latest = 0 }: TableRecord): Iterable<Phase> {
  const { id, phase, parents, children, index, pausesBuilds } = resharding!
  const name = `the ${phase} phase of the ${children.length < parents.length ? 'merge' : 'split'} ${id}`
  const fed = index === undefined ? globalIndexes.filter(({ status }) => status !== 'DELETING') : []
  const receivers: Need = { of: idsOf([...children, ...fed.flatMap(({ partitions }) => partitions)]) }
  if (phase === 'sealing') {
    const lacks = 'waits for the outcome of a transaction, or for its successors and indexes to take its last rows'
    const needs = [{ of: parents }, receivers, { of: parents, until: ({ sealed }: LeaderRecord) => sealed, lacks }]
    yield { name, needs, limitMs: SEALED_MS, isOutage: true }
  } else if (phase === 'making') {
    const until = ({ schemaVersion }: LeaderRecord) => schemaVersion >= latest
    yield { name, needs: [{ of: idsOf(children), until, lacks: 'has not adopted its definition' }] }
  } else if (pausesBuilds || !fed.some(({ status }) => status === 'CREATING')) {
    // Otherwise it waits for the index, whose update is followed on its own.
    yield { name, needs: [receivers, sending(parents, id, 'its successors, or waits for a transaction')] }
  }
}

function sending(of: string[], backfill: string, receiver: string): Need {
  return { of, until: ({ built }) => built.includes(backfill), lacks: `has not sent all rows to ${receiver}` }
}

function closing(of: string[]): Need {
  const lacks = 'keeps the outcome of a transaction or bulk operation that has not ended elsewhere'
  return { of, until: ({ closed }) => closed, lacks }
}

function waitOf(table: string, phase: Phase, names: Map<string, string>, { leaders, reports }: Facts): Wait {
  const { name, needs, otherwise = 'the controller cannot commit the next step', ...limits } = phase
  const about = { operation: `${name} of ${table}`, table, ...limits }
  for (const [step, { of, until = () => true, lacks }] of needs.entries()) {
    const awaited = of.filter(id => !leaders(id) || !until(leaders(id)!))
    if (awaited.length === 0) continue
    const first = awaited.find(id => !leaders(id)) ?? awaited[0]!
    const leader = leaders(first)
    const cause = `${names.get(first) ?? first} ${leader ? `on ${leader.node} ${lacks}` : 'has no leader'}`
    const work = awaited.reduce((sum, id) => sum + workOf(reports.get(leaders(id)?.node ?? '')?.get(id)), 0)
    // The progress of an outage is constant, so that the outage is reported even while other work advances.
    return { ...about, cause, progress: phase.isOutage ? 0 : `${step} ${awaited.length} ${work}` }
  }
  return { ...about, cause: otherwise, progress: 0 }
}

/**
 * Measures a job's progress by the applied log entries, because each page of a backfill is an entry. The job's own
 * estimate would stand still within one large partition key.
 */
function workOf(report: ReplicaReport | undefined): number {
  return report?.jobs?.some(({ job }) => job !== 'scrub') ? report.applied : 0
}

function moveOf({ record, name, table, failures }: Partition, { reports }: Facts): Wait | undefined {
  if (!record.move) return undefined
  const { joining, leaving } = record.move
  const about = { operation: `the move of a replica of ${name}`, table: table && qualifiedName(table) }
  if (joining === undefined) return { ...about, progress: 0, cause: `${leaving} has not transferred its leadership` }
  const copy = reports.get(joining)?.get(record.id)
  const why = failures.get(joining) ?? (copy ? `its replica is ${copy.state}` : 'it reports no replica')
  const cause = `${joining} has not caught up: ${why}`
  return { ...about, progress: `${joining} ${copy?.received} ${copy?.applied}`, cause }
}

function rotationOf({ record, name, table, leader }: Partition, { reports }: Facts): Wait | undefined {
  const encryption = reports.get(leader ?? '')?.get(record.id)?.encryption
  if (encryption?.phase !== 'log') return undefined
  return {
    operation: `the key rotation of ${name}`,
    table: table && qualifiedName(table),
    progress: encryption.keyId,
    cause: 'its log keeps entries with the previous key for a replica, an index, a backup or the archive',
    limitMs: CLEANUP_MS,
  }
}

function idsOf(slices: PartitionSlice[]): string[] {
  return slices.map(({ id }) => id)
}
