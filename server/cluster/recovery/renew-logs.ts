/**
 * Continues partitions whose logs are lost from their most advanced replicas. README.md explains the steps.
 *
 * INV-D3  A record names a new log only when that log has the last entry of the most advanced replica.
 */

import { forEachAtOnce } from '../../base/concurrency.ts'
import { FatalError } from '../../base/fatal-error.ts'
import { qualifiedName } from '../../data/model/account.ts'
import type { GlobalIndexRecord, PartitionSlice, TableRecord } from '../../data/model/table.ts'
import type { Position } from '../../ports/log/log.ts'
import { ARCHIVES, CONTROLLER, TABLES, UNDONE } from '../../ports/metadata/keys.ts'
import { renew } from '../rpc/methods/recovery.ts'
import { overNodes, tableChanges } from '../state/placement.ts'
import { isKnownEverywhere } from '../state/protocol.ts'
import * as records from '../state/records.ts'
import { withVersionForAll } from '../state/schema-versions.ts'
import { partitionIds } from '../state/table-partitions.ts'
import { type Damage, doubtAbout, examine, findDamage, type Remnant } from './lost-logs.ts'
import { NOTHING, type Plan, type PlannedTable } from './plan.ts'
import type { RecoveryDeps, RecoveryOptions } from './survey.ts'
import { planRepairs, type Repairs } from './torn-transactions.ts'

type DamagedTable = Damage['tables'][number]

/** `blocked` says why the table cannot continue. `next` is its new record, if it needs one. */
type Decision = { blocked?: string; next?: TableRecord; isSure: boolean }

const TABLES_AT_ONCE = 8
const ROUNDS = 5
/** Consumers may have seen sequence numbers of lost entries, so later records skip this many positions. */
const SKIPPED_POSITIONS = 2 ** 24

const FORKED =
  'Where replicas disagree, the history that most of them share is kept. To keep the other one, stop the nodes that ' +
  'do not have it, and name them with --without.'

/** Returns undefined if no log is lost. Errors: FatalError; MetadataUnavailable. */
export async function planLogs(deps: RecoveryDeps, options: RecoveryOptions): Promise<Plan | undefined> {
  const damage = await findDamage(deps, options)
  if (!damage) return undefined
  const repairs = await assess(damage, deps)
  const shown = damage.tables.filter(({ entry }) => entry.key.startsWith(TABLES))
  const lost = damage.tables.flatMap(({ remnants }) => remnants).filter(({ isLost }) => isLost)
  const causes = [...new Set(lost.flatMap(remnant => doubtsOf(remnant, damage)))].sort()
  return {
    finding: `The logs of ${lost.length} partitions are lost or unusable. Each continues from its most advanced replica.`,
    tables: shown.map(table => plannedTable(table, decide(table, deps), repairs)),
    notes: [
      ...(causes.length > 0 ? [`Acknowledged writes may be lost, because ${causes.join(', and ')}.`] : []),
      ...(lost.some(({ dissenters }) => dissenters.length > 0) ? [FORKED] : []),
      ...repairs.notes,
    ],
    silent: damage.silent,
    abandoned: damage.tables
      .filter(each => decide(each, deps).blocked)
      .map(({ table }) => ({ name: qualifiedName(table), partitions: partitionIds(table) })),
    apply: () => renewAll(damage, repairs, deps, options),
  }
}

async function assess(damage: Damage, deps: RecoveryDeps): Promise<Repairs> {
  const all = damage.tables.flatMap(({ remnants }) => remnants)
  await examine(all, damage, deps, false)
  const renewable = damage.tables.filter(table => !decide(table, deps).blocked).flatMap(({ remnants }) => remnants)
  const frozen = renewable.filter(({ isLost, best }) => isLost && best)
  return planRepairs(damage, frozen, deps)
}

function doubtsOf(remnant: Remnant, damage: Damage): string[] {
  return remnant.record.replicas.flatMap(node => doubtAbout(node, remnant, damage) ?? [])
}

function plannedTable(
  { table, remnants }: DamagedTable,
  { blocked, next, isSure }: Decision,
  { incomplete, undone }: Repairs,
): PlannedTable {
  const nodes = [...new Set(remnants.flatMap(({ best, isLost }) => (isLost && best ? best.node : [])))].sort()
  const name = qualifiedName(table)
  if (blocked) return { name, source: 'none', missing: `whole partitions: ${blocked}` }
  if (table.status === 'CREATING') return { name, source: 'its creation starts again', missing: NOTHING }
  const count = (tableIds: string[]) => tableIds.filter(id => id === table.id).length
  const losses = [
    isSure && count(undone) === 0 ? NOTHING : 'the last writes',
    ...(count(incomplete) > 0 ? [`parts of ${count(incomplete)} transactions`] : []),
    ...(next && next.globalIndexes.length > 0 ? ['its global indexes are rebuilt'] : []),
  ]
  return { name, source: `files on ${nodes.join(', ')}`, missing: losses.join('; ') }
}

function decide({ entry, table, remnants }: DamagedTable, { random, clock }: RecoveryDeps): Decision {
  const isSure = remnants.every(({ isSure }) => isSure)
  const lost = remnants.filter(({ isLost }) => isLost)
  if (lost.some(({ replicas }) => [...replicas.values()].some(({ state }) => state === 'opening')))
    return { isSure, blocked: 'a replica does not open; see `tavola status`' }
  // The table of client tokens and deleted tables may start empty.
  if (!entry.key.startsWith(TABLES) || (table.status === 'DELETING' && !table.farewell)) return { isSure }
  const anew = (slices: PartitionSlice[]) => slices.map(({ from, to }) => ({ id: random.uuid(), from, to }))
  if (table.status === 'CREATING') {
    const globalIndexes = table.globalIndexes.map(index => ({ ...index, partitions: anew(index.partitions) }))
    return { isSure, next: { ...table, partitions: anew(table.partitions), globalIndexes } }
  }
  const find = (id: string) => remnants.find(({ record }) => record.id === id)
  if (table.partitions.some(({ id }) => find(id)?.isLost && !find(id)!.best))
    return { isSure, blocked: 'no replica is left; restore a backup' }
  const lacksRows = lost.some(
    remnant => remnant.best?.isTailFull && receivedFrom(remnant, remnants) < remnant.best.keptAfter,
  )
  if ((isSure && !lacksRows) || table.status === 'DELETING') return { isSure }

  // Whatever was derived from the partitions may be ahead of them, or lack rows that no log has any more.
  const { resharding, ...next } = table
  const isSealed = resharding?.index === undefined && resharding?.parents.some(id => find(id)?.best?.isSealed)
  const rebuilt = (index: GlobalIndexRecord): GlobalIndexRecord =>
    index.status === 'DELETING'
      ? index
      : { ...index, id: random.uuid(), status: 'CREATING', backfilling: false, partitions: anew(index.partitions) }
  next.globalIndexes = table.globalIndexes.map(rebuilt)
  if (!isSure) {
    next.partitions = table.partitions.map(slice => ({ ...slice, base: (slice.base ?? 0) + SKIPPED_POSITIONS }))
    const { id, days, earlier = [] } = table.pointInTimeRecovery ?? {}
    if (id) next.pointInTimeRecovery = { id: random.uuid(), since: clock.now(), days: days!, earlier: [...earlier, id] }
  }
  return { isSure, next: isSealed ? { ...next, resharding } : next }
}

/** Returns the position up to which every index partition and child has received the partition's entries. */
function receivedFrom({ record }: Remnant, remnants: Remnant[]): Position {
  const receivers = new Set(Object.values(record.schema?.routes ?? {}).flatMap(slices => slices.map(({ id }) => id)))
  const others = remnants.filter(other => receivers.has(other.record.id))
  return Math.min(...others.map(({ best }) => best?.consumed[record.id] ?? 0))
}

/** A table fails if one of its records changes meanwhile, and is then examined again. */
async function renewAll(first: Damage, planned: Repairs, deps: RecoveryDeps, options: RecoveryOptions): Promise<void> {
  const { metadata } = deps
  if (!(await isKnownEverywhere(metadata, 'renewed logs')))
    throw new FatalError('Some processes run a version that cannot renew logs. Upgrade or stop them first.')
  let damage: Damage | undefined = first
  for (let round = 1; damage; round++) {
    const current: Damage = damage
    const repairs = round === 1 ? planned : await assess(current, deps)
    if (repairs.record) await metadata.commit({ guards: [], puts: [{ key: UNDONE, value: repairs.record }] })
    let failure: Error | undefined
    await forEachAtOnce(current.tables, TABLES_AT_ONCE, table =>
      renewTable(table, current, repairs, deps).catch(error => (failure = error)),
    )
    if (!failure) break
    damage = round < ROUNDS ? await findDamage(deps, options) : current
    if (round === ROUNDS || damage?.silent.some(node => !options.without.includes(node)))
      throw new FatalError(`Not all logs were renewed: ${failure.message}. Run the command again.`)
  }
  await metadata.commit({ guards: [], deletes: [UNDONE] })
}

async function renewTable(damaged: DamagedTable, damage: Damage, repairs: Repairs, deps: RecoveryDeps): Promise<void> {
  const { metadata, client, clock } = deps
  const { entry, table, remnants } = damaged
  await examine(remnants, damage, deps, true)
  const lost = remnants.filter(({ isLost }) => isLost)
  if (lost.some(({ replicas }) => [...replicas.values()].some(facts => facts.state === 'open' && !facts.lacksLog)))
    throw new Error(`a log of ${table.name} is back`)
  const { blocked, next } = decide(damaged, deps)
  // Its partitions may have to undo transactions that others undo too.
  if (blocked && lost.some(({ record }) => repairs.parts.get(record.id)?.undo.length)) throw new Error(blocked)
  if (blocked) return
  const at = { key: entry.key, version: entry.version }
  const changes = next
    ? await tableChanges(metadata, await placementOf(deps), at, withVersionForAll(next), table)
    : { guards: [at], puts: [] }
  const puts = new Map(changes.puts.map(({ key, value }) => [key, value]))
  const kept = new Set(partitionIds(next ?? table))
  const deletes: string[] = []
  for (const { record } of remnants.filter(({ record }) => !kept.has(record.id))) {
    deletes.push(records.partitionKey(record.id))
    // A node drops the log of a partition that is gone, and keeps a file that has this mark or none (INV-H2).
    for (const node of table.status === 'CREATING' ? [] : records.holdersOf(record)) {
      const mark = records.madeKey(record.id, node)
      if (damage.survivors.has(node)) puts.set(mark, records.replacedMark(clock.now()))
      else deletes.push(mark)
    }
  }
  const archive =
    table.pointInTimeRecovery && (await metadata.get(`${ARCHIVES}${table.id}/${table.pointInTimeRecovery.id}`))
  const archived: Record<string, Position> = archive ? JSON.parse(archive.value).archived : {}

  for (const remnant of lost.filter(({ record }) => kept.has(record.id))) {
    const { record, version, best, replicas, dissenters } = remnant
    const live = record.replicas.filter(node => replicas.has(node))
    const source = best?.node ?? live[0] ?? [...damage.survivors.keys()][0]!
    // The log starts early enough for all who read it, so that nothing has to be copied.
    const positions = [...replicas.values()].flatMap(facts => (facts.state === 'open' ? facts.position : []))
    const needed = Math.min(
      ...positions,
      receivedFrom(remnant, remnants),
      archived[record.id] ?? Number.POSITIVE_INFINITY,
    )
    const base = best ? Math.max(best.keptAfter, Math.min(needed, best.position - 1)) : 0
    const part = repairs.parts.get(record.id)
    const repair = part && { ...part, sequenceBase: next?.partitions.find(({ id }) => id === record.id)?.base }
    const log = { name: records.renewedLogName(record, base, repair), base, repair }
    while (!(await client.ask(damage.survivors.get(source)!.address, renew, record.id, log)));

    const key = records.partitionKey(record.id)
    const {
      move: _,
      lead: __,
      halted: ___,
      ...current
    } = puts.has(key) ? records.parsePartition(puts.get(key)!) : record
    puts.set(key, JSON.stringify({ ...current, replicas: live.length > 0 ? live : [source], log: log.name }))
    // This saves a race, and the transfer of leadership that would follow it.
    if (live.length > 1) puts.set(records.nextKey(record.id), dissenters.length > 0 ? source : live[0]!)
    changes.guards.push({ key, version }, { key: records.leaderKey(record.id), version: 0 })
    const continues = (node: string) => {
      const facts = replicas.get(node)
      return facts?.state === 'open' && facts.position >= base && !dissenters.includes(node)
    }
    // A file without its mark is set aside before it is replaced.
    for (const node of records.holdersOf(record)) if (!continues(node)) deletes.push(records.madeKey(record.id, node))
  }
  const commit = { guards: changes.guards, puts: [...puts].map(([key, value]) => ({ key, value })), deletes }
  if (!(await metadata.commit(commit))) throw new Error(`the records of ${table.name} have changed`)
}

/** Returns the placement that the controller would use. */
export async function placementOf({ metadata }: Pick<RecoveryDeps, 'metadata'>) {
  const controller = await metadata.get(CONTROLLER)
  const { replicas = 3, partitions = 1 } = controller
    ? (JSON.parse(controller.value) as records.ControllerRecord).placement
    : {}
  return overNodes(metadata, replicas, partitions)
}
