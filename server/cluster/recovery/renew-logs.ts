/** Plans to continue partitions whose logs are lost from their most advanced replicas. README.md explains the steps. */

import { forEachAtOnce } from '../../base/async/concurrency.ts'
import { FatalError } from '../../base/fatal-error.ts'
import { qualifiedName } from '../../data/model/account.ts'
import { TABLES, UNDONE } from '../../ports/metadata/keys.ts'
import { outdatedProcesses, outdatedText } from '../state/protocol.ts'
import { partitionIds } from '../state/tables/table-partitions.ts'
import { type Damage, findDamage } from './lost-logs.ts'
import { PartitionRemoved, type PartitionSurvey, surveyPartitions } from './partition-survey.ts'
import { NOTHING, type Plan, type PlannedTable } from './plan.ts'
import { renewTable } from './renew-table.ts'
import type { RecoveryDeps, RecoveryOptions } from './survey.ts'
import { fateOf, hasAllEntries, type SurveyedTable } from './table-fate.ts'
import { type FrozenPartition, planRepairs, type Repairs } from './torn-transactions.ts'

type Assessment = { damage: Damage; tables: SurveyedTable[]; repairs: Repairs }

const TABLES_AT_ONCE = 8
const ROUNDS = 5

const DIVERGED =
  'Where replicas disagree, the history that most of them share is kept. To keep the other one, stop the nodes that ' +
  'do not have it, and name them with --without.'

/** Returns undefined if no log is lost. Errors: FatalError; MetadataUnavailable. */
export async function planLogs(deps: RecoveryDeps, options: RecoveryOptions): Promise<Plan | undefined> {
  const assessment = await examine(deps, options)
  if (!assessment) return undefined
  const { damage, tables, repairs } = assessment
  const lost = tables.flatMap(({ partitions }) => partitions).filter(({ isLost }) => isLost)
  return {
    finding: `The logs of ${lost.length} partitions are lost or unusable. Each continues from its most advanced replica.`,
    tables: tables.filter(({ entry }) => entry.key.startsWith(TABLES)).map(table => plannedTable(table, repairs)),
    notes: [...notesOn(lost), ...repairs.notes],
    silent: damage.silent,
    abandoned: tables
      .filter(table => fateOf(table).kind === 'blocked')
      .map(({ table }) => ({ name: qualifiedName(table), partitions: partitionIds(table) })),
    apply: () => renewAll(damage, repairs, deps, options),
  }
}

/** Returns undefined if no log is lost. The loop ends, because each repetition has fewer lost partitions. */
async function examine(deps: RecoveryDeps, options: RecoveryOptions): Promise<Assessment | undefined> {
  for (;;) {
    const damage = await findDamage(deps, options)
    try {
      return damage && (await assess(damage, deps))
    } catch (error) {
      if (!(error instanceof PartitionRemoved)) throw error
    }
  }
}

/** Surveys the damaged tables and plans the repair of their transactions. It changes nothing. */
async function assess(damage: Damage, deps: RecoveryDeps): Promise<Assessment> {
  const all = damage.tables.flatMap(({ partitions }) => partitions)
  const surveys = await surveyPartitions(all, 'look', damage.survivors, deps)
  const tables = damage.tables.map(table => ({ ...table, partitions: surveys.splice(0, table.partitions.length) }))
  const frozen = tables
    .filter(table => fateOf(table).kind !== 'blocked')
    .flatMap(({ partitions }) => partitions)
    .filter((survey): survey is FrozenPartition => survey.isLost && survey.best !== undefined)
  return { damage, tables, repairs: await planRepairs({ ...damage, tables }, frozen, deps) }
}

function notesOn(lost: PartitionSurvey[]): string[] {
  const notes: string[] = []
  const doubts = [...new Set(lost.flatMap(survey => survey.doubts))].sort()
  if (doubts.length > 0) notes.push(`Acknowledged writes may be lost, because ${doubts.join(', and ')}.`)
  if (lost.some(({ dissenters }) => dissenters.length > 0)) notes.push(DIVERGED)
  return notes
}

function plannedTable(surveyed: SurveyedTable, repairs: Repairs): PlannedTable {
  const { table, partitions } = surveyed
  const name = qualifiedName(table)
  const fate = fateOf(surveyed)
  if (fate.kind === 'blocked') return { name, source: 'none', missing: `whole partitions: ${fate.reason}` }
  if (fate.kind === 'created again') return { name, source: 'its creation starts again', missing: NOTHING }

  const losses = [hasAllEntries(surveyed) && !repairs.undone.includes(table.id) ? NOTHING : 'the last writes']
  const incomplete = repairs.incomplete.filter(id => id === table.id).length
  if (incomplete > 0) losses.push(`parts of ${incomplete} transactions`)
  if (fate.kind === 'rebuilt' && table.globalIndexes.length > 0) losses.push('its global indexes are rebuilt')
  const nodes = new Set(partitions.flatMap(({ best, isLost }) => (isLost && best ? best.node : [])))
  return { name, source: `stores on ${[...nodes].sort().join(', ')}`, missing: losses.join('; ') }
}

/** A table fails if one of its records changes meanwhile. The next round then examines what is left. */
async function renewAll(first: Damage, planned: Repairs, deps: RecoveryDeps, options: RecoveryOptions): Promise<void> {
  const { metadata } = deps
  const outdated = await outdatedProcesses(metadata)
  if (outdated.length > 0)
    throw new FatalError(`No log is renewed while ${outdatedText(outdated)}. Stop these processes.`)
  let failure = await renewTables(first, planned, deps)
  for (let round = 2; failure; round++) {
    const giveUp = new FatalError(`Not all logs were renewed: ${failure.message}. Run the command again.`)
    if (round > ROUNDS) throw giveUp
    const assessment = await examine(deps, options)
    if (!assessment) break
    const { damage, repairs } = assessment
    // Only the administrator may give up a node.
    if (damage.silent.some(node => !options.without.includes(node))) throw giveUp
    failure = await renewTables(damage, repairs, deps)
  }
  await metadata.commit({ guards: [], deletes: [UNDONE] })
}

/** Returns the last error if a table has failed. */
async function renewTables(damage: Damage, repairs: Repairs, deps: RecoveryDeps): Promise<Error | undefined> {
  // The choice is stored first, because the evidence for it ends with the renewal of the first table.
  if (repairs.record) await deps.metadata.commit({ guards: [], puts: [{ key: UNDONE, value: repairs.record }] })
  let failure: Error | undefined
  await forEachAtOnce(damage.tables, TABLES_AT_ONCE, table =>
    renewTable(table, damage.survivors, repairs, deps).catch(error => (failure = error)),
  )
  return failure
}
