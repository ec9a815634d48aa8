/** Decides what becomes of a table with a lost log, and derives its new record. */

import type { Clock } from '../../base/clock.ts'
import type { Random } from '../../base/random.ts'
import type { GlobalIndexRecord, PartitionSlice, TableRecord } from '../../data/model/table.ts'
import type { Position } from '../../ports/log/log.ts'
import { TABLES } from '../../ports/metadata/keys.ts'
import { childrenOf } from '../state/tables/table-partitions.ts'
import type { DamagedTable } from './lost-logs.ts'
import type { PartitionSurvey } from './partition-survey.ts'

export type SurveyedTable = DamagedTable<PartitionSurvey>

export type Fate =
  /** It cannot continue, and nothing of it is changed. */
  | { kind: 'blocked'; reason: string }
  /** Its partitions get new logs, and its record stays. */
  | { kind: 'continued' }
  /** It has no acknowledged writes yet, and gets new partitions. */
  | { kind: 'created again' }
  /** It continues, but what was derived from its partitions is replaced. */
  | { kind: 'rebuilt' }

type Deps = { random: Random; clock: Clock }

/** Consumers may have seen sequence numbers of lost entries, so later records skip this many positions. */
const SKIPPED_POSITIONS = 2 ** 24

export function fateOf(damaged: SurveyedTable): Fate {
  const { entry, table, partitions } = damaged
  const lost = partitions.filter(({ isLost }) => isLost)
  const isOpening = lost.some(({ replicas }) => [...replicas.values()].some(({ state }) => state === 'opening'))
  if (isOpening) return { kind: 'blocked', reason: 'a replica does not open; see `tavola status`' }

  // These are the table of client tokens, deleted tables, and those that are being deleted without a final backup.
  const mayStartEmpty = !entry.key.startsWith(TABLES) || (table.status === 'DELETING' && !table.farewell)
  if (mayStartEmpty) return { kind: 'continued' }
  if (table.status === 'CREATING') return { kind: 'created again' }

  const needed = [...table.partitions, ...(mustFinishResharding(damaged) ? childrenOf(table, undefined) : [])]
  const lacksItems = lost.some(({ record, best }) => !best && needed.some(({ id }) => id === record.id))
  if (lacksItems) return { kind: 'blocked', reason: 'no replica is left; restore a backup' }
  if (table.status === 'DELETING') return { kind: 'continued' }

  // An index may be ahead of a partition that has lost entries, or lack rows that no log has any more.
  const lacksRows = lost.some(
    survey => survey.best?.isTailFull && receivedFrom(survey, damaged) < survey.best.keptAfter,
  )
  return hasAllEntries(damaged) && !lacksRows ? { kind: 'continued' } : { kind: 'rebuilt' }
}

export function hasAllEntries({ partitions }: SurveyedTable): boolean {
  return partitions.every(survey => survey.hasAllEntries)
}

/** Returns the position up to which every index partition and child has received the partition's entries. */
export function receivedFrom({ record, schema }: PartitionSurvey, { partitions }: SurveyedTable): Position {
  const { routes = {}, sharedRoutes, fork } = schema ?? {}
  const routed = Object.entries(routes).flatMap(([index, slices]) => sharedRoutes?.[index] ?? slices)
  const receivers = new Set([...routed, ...(fork?.children ?? [])].map(({ id }) => id))
  const others = partitions.filter(other => receivers.has(other.record.id))
  return Math.min(...others.map(({ best }) => best?.consumed[record.id] ?? 0))
}

/** Returns undefined if the record stays. */
export function nextRecord(damaged: SurveyedTable, fate: Fate, deps: Deps): TableRecord | undefined {
  if (fate.kind === 'created again') return createdAgain(damaged.table, deps)
  return fate.kind === 'rebuilt' ? rebuilt(damaged, deps) : undefined
}

function createdAgain(table: TableRecord, deps: Deps): TableRecord {
  const globalIndexes = table.globalIndexes.map(index => ({ ...index, partitions: anew(index.partitions, deps) }))
  return { ...table, partitions: anew(table.partitions, deps), globalIndexes }
}

function rebuilt(damaged: SurveyedTable, deps: Deps): TableRecord {
  const { resharding, ...next } = damaged.table
  next.globalIndexes = next.globalIndexes.map(index => rebuiltIndex(index, deps))
  if (!hasAllEntries(damaged)) {
    next.partitions = next.partitions.map(slice => ({ ...slice, base: (slice.base ?? 0) + SKIPPED_POSITIONS }))
    // The archive may have entries that the partitions have lost, so a new one begins.
    if (next.pointInTimeRecovery) {
      const { id, days, earlier = [] } = next.pointInTimeRecovery
      next.pointInTimeRecovery = { id: deps.random.uuid(), since: deps.clock.now(), days, earlier: [...earlier, id] }
    }
  }
  return mustFinishResharding(damaged) ? { ...next, resharding } : next
}

/** A split or merge is given up, unless it has sealed a partition of the table. Only the controller undoes that. */
function mustFinishResharding({ table: { resharding }, partitions }: SurveyedTable): boolean {
  const isSealed = (id: string) => partitions.some(({ record, best }) => record.id === id && best?.isSealed)
  return resharding?.index === undefined && resharding?.parents.some(isSealed) === true
}

function rebuiltIndex(index: GlobalIndexRecord, deps: Deps): GlobalIndexRecord {
  if (index.status === 'DELETING') return index
  const id = deps.random.uuid()
  return { ...index, id, status: 'CREATING', backfilling: false, partitions: anew(index.partitions, deps) }
}

function anew(slices: PartitionSlice[], { random }: Deps): PartitionSlice[] {
  return slices.map(({ from, to }) => ({ id: random.uuid(), from, to }))
}
