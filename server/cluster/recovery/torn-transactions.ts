/**
 * Plans the repair of transactions that took effect in one partition while another has lost its part. It asks the
 * replicas for their recent writes, lets `judge.ts` choose, and says what each new log must append.
 */

import { forEachAtOnce } from '../../base/async/concurrency.ts'
import { poll } from '../../base/async/retry.ts'
import { isFarAhead } from '../../engine/partition/entry-time.ts'
import type { RecentWrites, Repair, WriteGroup } from '../../engine/replica/transactions/recent-writes.ts'
import { UNDONE } from '../../ports/metadata/keys.ts'
import { committed, recentWrites } from '../rpc/methods/recovery.ts'
import { type LeaderRecord, leaderKey, logOf } from '../state/records.ts'
import { TimeFloor } from '../state/time/time-floor.ts'
import type { OpenReplica } from './histories.ts'
import { judge, type Verdict, type View } from './judge.ts'
import type { Damage, KnownPartition } from './lost-logs.ts'
import { CALLS_AT_ONCE, type PartitionSurvey } from './partition-survey.ts'
import { timeText } from './plan.ts'
import type { RecoveryDeps } from './survey.ts'

export type Repairs = {
  /** What each partition appends to its new log. */
  parts: Map<string, Repair>
  /** The value of `UNDONE`, which must be stored before the first log is renewed. */
  record?: string
  /** The IDs of the tables in which writes are undone. */
  undone: string[]
  /** Has a table's ID once for each transaction that stays incomplete in it. */
  incomplete: string[]
  notes: string[]
}

/** A partition whose log will be renewed from the replica `best`. It takes no writes until then. */
export type FrozenPartition = PartitionSurvey & { best: OpenReplica }

/** `ids` are the groups of writes to undo at `time`, and `logs` the lost logs by partition. */
type UndoneRecord = { ids: string[]; logs: Record<string, string>; time?: number }

/** A partition keeps a decision for ten minutes, so it has all from this time before its last write. */
const DECIDED_MS = 60_000
/** A partition that keeps its log gets this long to elect a leader. */
const ELECTION = { pauseMs: 500, limitMs: 10_000 }

const CANNOT_UNDO =
  'An incomplete transaction cannot be undone if no replica has the earlier state of an item, or if one of its partitions ' +
  'still takes writes or is being split. Restore its tables to an earlier time to be rid of it.'
const UNSEEN = 'Transactions that only they still know of are not examined. Start their storage nodes first if you can.'
const UNLED = 'Their last transactions may not have been examined. Let them elect a leader first if you can.'
const CANNOT_CHECK =
  'Some transactions cannot be checked, and may be incomplete: a partition has lost more than the others keep of their ' +
  'logs. Restore their tables to an earlier time to be sure.'

/** Errors: those of the metadata and of calls. */
export async function planRepairs(
  damage: Damage<PartitionSurvey>,
  frozen: FrozenPartition[],
  deps: RecoveryDeps,
): Promise<Repairs> {
  const begun = await readUnfinished(damage, frozen, deps)
  const isNothingLost = begun.ids.length === 0 && frozen.every(({ hasAllEntries }) => hasAllEntries)
  if (isNothingLost) return { parts: new Map(), undone: [], incomplete: [], notes: [] }

  const views = await readViews(damage, frozen, deps)
  await findUncommitted(views, frozen, deps)
  const verdict = judge(views, begun.ids)

  const parts = new Map<string, Repair>()
  const time = verdict.undo.size > 0 ? (begun.time ?? (await timeOfUndoing(views, deps))) : undefined
  const record: UndoneRecord = { ids: [...verdict.undo], logs: { ...begun.logs }, time }
  const changed: string[] = []
  let items = 0
  for (const partition of frozen) {
    const { id } = partition.record
    const groups = views.get(id)?.groups.filter(group => verdict.undo.has(group.id))
    if (!groups) continue
    parts.set(id, {
      position: partition.best.position,
      undo: groups.map(group => group.id),
      ...(groups[0] && { time }),
    })
    record.logs[id] = logOf(partition.record)
    if (groups.length > 0) changed.push(id)
    for (const group of groups) items += group.items
  }
  const unseen = [...damage.partitions.values()].filter(
    ({ record, schema }) => hasItems(schema) && !views.has(record.id),
  )
  const unled = [...views.values()].filter(({ isFrozen, isLeading }) => !isFrozen && isLeading === false)
  return {
    parts,
    record: record.ids.length > 0 ? JSON.stringify(record) : undefined,
    undone: tablesOf(changed, damage),
    incomplete: verdict.incomplete.flatMap(({ partitions }) => tablesOf(partitions, damage)),
    notes: notesOn(verdict, items, unseen.length, unled.length),
  }
}

/**
 * Returns what an interrupted recovery must still undo, with the logs that it has renewed on that condition. A record is
 * void if none of its logs was renewed, or if all were.
 */
async function readUnfinished(
  { partitions }: Damage,
  frozen: FrozenPartition[],
  { metadata }: RecoveryDeps,
): Promise<UndoneRecord> {
  const nothing = { ids: [], logs: {} }
  const entry = await metadata.get(UNDONE)
  if (!entry) return nothing
  const { ids, logs, time } = JSON.parse(entry.value) as UndoneRecord
  const renewed = Object.entries(logs).filter(([id, log]) => {
    const record = partitions.get(id)?.record
    return record && logOf(record) !== log
  })
  const isHalfway = renewed.length > 0 && frozen.some(({ record }) => logs[record.id] === logOf(record))
  return isHalfway ? { ids, logs: Object.fromEntries(renewed), time } : nothing
}

/** Asks every partition that has items, because any of them may show a transaction that a damaged one lacks. */
async function readViews(
  { partitions, survivors, tables }: Damage<PartitionSurvey>,
  frozen: FrozenPartition[],
  deps: RecoveryDeps,
): Promise<Map<string, View>> {
  const { client, clock } = deps
  const electionsEnd = clock.monotonic() + ELECTION.limitMs
  const surveys = new Map(tables.flatMap(table => table.partitions).map(survey => [survey.record.id, survey]))
  const frozenIds = new Set(frozen.map(({ record }) => record.id))
  const views = new Map<string, View>()
  await forEachAtOnce(partitions.values(), CALLS_AT_ONCE, async ({ record, schema }) => {
    if (!hasItems(schema)) return
    const { best, hasAllEntries = true, isLost } = surveys.get(record.id) ?? {}
    const isFrozen = frozenIds.has(record.id)
    const patience = { ...ELECTION, limitMs: electionsEnd - clock.monotonic() }
    const led = isLost ? undefined : await poll(clock, patience, () => askLeader(record.id, survivors, deps))
    if (led) return void views.set(record.id, { ...led, isFrozen, hasAllEntries, uncommitted: new Set() })
    const replicas = best ? [best] : record.replicas.flatMap(node => survivors.get(node) ?? [])
    for (const { address } of replicas) {
      const asking = client.ask(address, recentWrites, record.id, undefined)
      // The next replica is asked. The plan counts the partitions of which none answers.
      const recent = await (isFrozen ? asking : asking.catch(() => undefined))
      if (!recent) continue
      views.set(record.id, { ...recent, isFrozen, hasAllEntries, uncommitted: new Set() })
      return
    }
  })
  return views
}

/**
 * Asks the leader of a partition that keeps its log. Only the leader has all writes, and only it can refuse a commit
 * that is on its way.
 */
async function askLeader(
  partition: string,
  survivors: Damage['survivors'],
  { metadata, client }: RecoveryDeps,
): Promise<RecentWrites | undefined> {
  const entry = await metadata.get(leaderKey(partition))
  const leader = entry && survivors.get((JSON.parse(entry.value) as LeaderRecord).node)
  // After a failure, the next leader or the replicas are asked.
  const recent = await (leader && client.ask(leader.address, recentWrites, partition, undefined).catch(() => undefined))
  return recent?.isLeading === false ? undefined : recent
}

/** Returns a time after the writes of all frozen partitions and after all archived times, if any partition is frozen. */
async function timeOfUndoing(views: Map<string, View>, deps: RecoveryDeps): Promise<number | undefined> {
  const times = [...views.values()].flatMap(({ isFrozen, nextTime }) => (isFrozen && nextTime) || [])
  if (times.length === 0) return undefined
  const time = times.reduce((a, b) => Math.max(a, b))
  const floor = await new TimeFloor(deps).read()
  return isFarAhead(floor, time) ? time : Math.max(time, floor + 1)
}

/**
 * Sets `uncommitted` in the views of the frozen partitions. A decision may be older than the entries that were read, so
 * the deciding partition is asked for it. Its absence proves something only if it would still be kept.
 */
async function findUncommitted(views: Map<string, View>, frozen: FrozenPartition[], { client }: RecoveryDeps) {
  const groups = [...views.values()].flatMap(view => view.groups)
  const byDecider = Map.groupBy(groups, ({ home }) => home)
  await forEachAtOnce(frozen, CALLS_AT_ONCE, async ({ record, best }) => {
    const view = views.get(record.id)
    if (!view) return
    const shown = new Set(view.groups.map(({ id }) => id))
    const expected = (byDecider.get(record.id) ?? []).filter(group => !shown.has(group.id) && wouldBeKept(group, view))
    view.uncommitted = new Set(expected.map(({ id }) => id))
    if (view.uncommitted.size === 0) return
    const found = await client.ask(best.address, committed, record.id, [...view.uncommitted])
    for (const transaction of found) view.uncommitted.delete(transaction)
  })
}

/** Whether the deciding partition would still have the decision of a participant's transaction (INV-T3). */
function wouldBeKept({ time }: WriteGroup, decider: View): boolean {
  const isStillPrepared = time === undefined
  if (isStillPrepared) return true
  if (decider.lastWrite !== undefined) return time > decider.lastWrite - DECIDED_MS
  // If its whole history has no write, it has forgotten nothing.
  return decider.after === 0 && time > 0
}

/** The partitions of indexes take no part in transactions. */
function hasItems(schema: KnownPartition['schema']): boolean {
  return schema !== undefined && !schema.index
}

function tablesOf(partitions: string[], damage: Damage): string[] {
  return [...new Set(partitions.flatMap(id => damage.partitions.get(id)?.record.tableId ?? []))]
}

function notesOn({ undo, incomplete, mayHideMore }: Verdict, items: number, unseen: number, unled: number): string[] {
  const notes: string[] = []
  if (undo.size > 0)
    notes.push(`Transactions that have lost a part are undone, with the later writes of their items: ${items} changes.`)
  for (const { id, time } of incomplete) notes.push(`The transaction ${id} of ${timeText(time)} stays incomplete.`)
  if (incomplete.length > 0) notes.push(CANNOT_UNDO)
  if (mayHideMore) notes.push(CANNOT_CHECK)
  if (unseen > 0) notes.push(`${unseen} of the partitions did not answer. ${UNSEEN}`)
  if (unled > 0) notes.push(`${unled} of the intact partitions have no leader. ${UNLED}`)
  return notes
}
