/**
 * Gives the partitions of one table new logs.
 *
 * INV-D3  A record names a new log only when that log has the last entry of the most advanced replica.
 *
 * 1. Hold the replicas of the lost logs, so that their positions are final.
 * 2. Let the most advanced replica of each partition create a log and fill it. No record names that log yet, so an
 *    interruption leaves the table as it was.
 * 3. Write all records in one commit. It fails if the table or one of these partitions has changed since it was read, or
 *    if such a partition has a leader, which might have acknowledged a write that the new log lacks.
 */

import { invariant } from '../../base/invariant.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { Position } from '../../ports/log/log.ts'
import { ARCHIVES, CONTROLLER } from '../../ports/metadata/keys.ts'
import type { VersionGuard } from '../../ports/metadata/metadata.ts'
import { renew } from '../rpc/methods/recovery.ts'
import type { NewLog } from '../state/installation/recovery-calls.ts'
import * as records from '../state/records.ts'
import { overNodes, type Placement } from '../state/tables/placement.ts'
import { withVersionForAll } from '../state/tables/schema-versions.ts'
import { tableChanges } from '../state/tables/table-changes.ts'
import { partitionIds } from '../state/tables/table-partitions.ts'
import type { DamagedTable } from './lost-logs.ts'
import { type PartitionSurvey, surveyPartitions } from './partition-survey.ts'
import type { RecoveryDeps, Survivors } from './survey.ts'
import { fateOf, nextRecord, receivedFrom, type SurveyedTable } from './table-fate.ts'
import type { Repairs } from './torn-transactions.ts'

/** The commit of step 3, while it is put together. A later put replaces an earlier one of the same key. */
type Draft = { guards: VersionGuard[]; puts: Map<string, string>; deletes: string[] }

/** Errors: any, after which the table must be examined again. */
export async function renewTable(
  { entry, table, partitions: recorded }: DamagedTable,
  survivors: Survivors,
  repairs: Repairs,
  deps: RecoveryDeps,
): Promise<void> {
  const partitions = await surveyPartitions(recorded, 'hold', survivors, deps)
  const surveyed: SurveyedTable = { entry, table, partitions }
  const lost = partitions.filter(({ isLost }) => isLost)
  if (lost.some(hasLogAgain)) throw new Error(`a log of ${table.name} is back`)
  const fate = fateOf(surveyed)
  if (fate.kind === 'blocked') {
    // Other tables undo the same transactions, so the plan must be made again without this one.
    if (lost.some(({ record }) => repairs.parts.get(record.id)?.undo.length)) throw new Error(fate.reason)
    return
  }

  const next = nextRecord(surveyed, fate, deps)
  const draft = await draftFor(surveyed, next, deps)
  const kept = new Set(partitionIds(next ?? table))
  for (const { record } of partitions) if (!kept.has(record.id)) addRemoval(draft, record, table, survivors, deps)

  const archived = await archivedPositions(table, deps)
  for (const survey of lost.filter(({ record }) => kept.has(record.id))) {
    const { record, best } = survey
    const base = baseOf(survey, surveyed, archived[record.id])
    invariant(!best || keepsStore(best.node, survey, base), 'INV-D3: the new log does not continue its source')
    const part = repairs.parts.get(record.id)
    const repair = part && { ...part, sequenceBase: next?.partitions.find(({ id }) => id === record.id)?.base }
    const log: NewLog = { name: records.renewedLogName(record, base, repair), base, repair }
    const source = await fillLog(survey, log, survivors, deps)
    addRenewal(draft, survey, log, source)
  }

  const puts = [...draft.puts].map(([key, value]) => ({ key, value }))
  if (!(await deps.metadata.commit({ ...draft, puts }))) throw new Error(`the records of ${table.name} have changed`)
}

function hasLogAgain({ replicas }: PartitionSurvey): boolean {
  return [...replicas.values()].some(facts => facts.state === 'open' && !facts.lacksLog)
}

/** Begins with the table's new record, and the records of its partitions that follow from it. */
async function draftFor(
  { entry, table }: SurveyedTable,
  next: TableRecord | undefined,
  deps: RecoveryDeps,
): Promise<Draft> {
  const at = { key: entry.key, version: entry.version }
  if (!next) return { guards: [at], puts: new Map(), deletes: [] }
  const { guards, puts, deletes } = await tableChanges(
    deps.metadata,
    await placementOf(deps),
    at,
    withVersionForAll(next),
    table,
  )
  return { guards, puts: new Map(puts.map(({ key, value }) => [key, value])), deletes }
}

/** Removes a partition that the table's new record no longer has. */
function addRemoval(
  draft: Draft,
  record: records.PartitionRecord,
  table: TableRecord,
  survivors: Survivors,
  { clock }: RecoveryDeps,
): void {
  draft.deletes.push(records.partitionKey(record.id))
  if (table.status === 'CREATING') return
  // A node drops the log of a partition that is gone, and keeps a store that has this mark or none (INV-H2).
  for (const node of records.holdersOf(record)) {
    const mark = records.madeKey(record.id, node)
    if (survivors.has(node)) draft.puts.set(mark, records.replacedMark(clock.now()))
    else draft.deletes.push(mark)
  }
}

async function archivedPositions(table: TableRecord, { metadata }: RecoveryDeps): Promise<Record<string, Position>> {
  if (!table.pointInTimeRecovery) return {}
  const archive = await metadata.get(`${ARCHIVES}${table.id}/${table.pointInTimeRecovery.id}`)
  return archive ? JSON.parse(archive.value).archived : {}
}

/**
 * Returns the position after which the new log begins. It is early enough for the other replicas, the indexes and the
 * archive, so that nothing has to be copied, if the source still keeps those entries.
 */
function baseOf(survey: PartitionSurvey, surveyed: SurveyedTable, archived = Number.POSITIVE_INFINITY): Position {
  const { best, replicas } = survey
  if (!best) return 0
  const applied = [...replicas.values()].flatMap(facts => (facts.state === 'open' ? facts.position : []))
  const needed = Math.min(...applied, receivedFrom(survey, surveyed), archived, best.position - 1)
  return Math.max(best.keptAfter, needed)
}

/** Returns the node that has created the log. Without an open replica, any node creates an empty one. */
async function fillLog(survey: PartitionSurvey, log: NewLog, survivors: Survivors, { client }: RecoveryDeps) {
  const [anyNode] = survivors.keys()
  const source = survey.best?.node ?? answeringNodes(survey)[0] ?? anyNode
  const address = source && survivors.get(source)?.address
  invariant(source !== undefined && address !== undefined, 'a log was found to be lost, although no node answers')
  // Each call appends for a few seconds.
  let isFilled = false
  while (!isFilled) isFilled = await client.ask(address, renew, survey.record.id, log)
  return source
}

/** Names the new log in the partition's record, and removes the replicas that were given up. */
function addRenewal(draft: Draft, survey: PartitionSurvey, { name, base }: NewLog, source: string): void {
  const { record, version, dissenters } = survey
  const key = records.partitionKey(record.id)
  const drafted = draft.puts.get(key)
  const { move: _move, lead: _lead, halted: _halted, ...current } = drafted ? records.parsePartition(drafted) : record
  // A partition without any store starts empty, which the table's fate has allowed.
  if (!survey.best) {
    delete current.isFork
    delete current.builtBy
  }
  const answering = answeringNodes(survey)
  draft.puts.set(key, JSON.stringify({ ...current, replicas: answering.length > 0 ? answering : [source], log: name }))
  // Naming the first leader saves a race, and the transfer of leadership that would follow it.
  const [preferred = source] = answering
  if (answering.length > 1) draft.puts.set(records.nextKey(record.id), dissenters.length > 0 ? source : preferred)
  draft.guards.push({ key, version }, { key: records.leaderKey(record.id), version: 0 })
  // A store without its mark is set aside before it is replaced.
  for (const node of records.holdersOf(record))
    if (!keepsStore(node, survey, base)) draft.deletes.push(records.madeKey(record.id, node))
}

function answeringNodes({ record, replicas }: PartitionSurvey): string[] {
  return record.replicas.filter(node => replicas.has(node))
}

/** Whether a node's store can follow a log that begins after `base`. */
function keepsStore(node: string, { replicas, dissenters }: PartitionSurvey, base: Position): boolean {
  const facts = replicas.get(node)
  return facts?.state === 'open' && facts.position >= base && !dissenters.includes(node)
}

/** Returns the placement that the controller would use. */
export async function placementOf({ metadata }: Pick<RecoveryDeps, 'metadata'>): Promise<Placement> {
  const controller = await metadata.get(CONTROLLER)
  const { replicas = 3, partitions = 1 } = controller
    ? (JSON.parse(controller.value) as records.ControllerRecord).placement
    : {}
  return overNodes(metadata, replicas, partitions)
}
