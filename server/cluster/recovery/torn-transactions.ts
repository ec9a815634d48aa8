/**
 * Finds the transactions that took effect in one partition while another has lost its part, and decides which writes are
 * undone so that they end up absent. README.md explains the rules.
 */

import { forEachAtOnce } from '../../base/concurrency.ts'
import { preparedAfter } from '../../engine/replica/transactions/participant.ts'
import type { RecentWrites, Repair, WriteGroup } from '../../engine/replica/transactions/recent-writes.ts'
import { UNDONE } from '../../ports/metadata/keys.ts'
import { committed, recentWrites } from '../rpc/methods/recovery.ts'
import { logOf } from '../state/records.ts'
import { CALLS_AT_ONCE, type Damage, type Remnant } from './lost-logs.ts'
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

/** `ids` are the groups of writes to undo, and `logs` the lost logs by partition. */
type UndoneRecord = { ids: string[]; logs: Record<string, string> }

/** What is known of one partition. A frozen one takes no writes until this recovery renews its log. */
export type View = RecentWrites & {
  isFrozen: boolean
  isSure: boolean
  /** The transactions that others expect it to have decided, and that it certainly has not committed. */
  uncommitted: Set<string>
}

/** A partition keeps a decision for ten minutes, so it has all from this time before its last write. */
const DECIDED_MS = 60_000
/** The record must fit into etcd. */
const MAX_UNDONE = 20_000

/** `frozen` are the partitions whose logs will be renewed from a replica. Errors: those of the metadata and of calls. */
export async function planRepairs(damage: Damage, frozen: Remnant[], deps: RecoveryDeps): Promise<Repairs> {
  const { ids: begun, done } = await unfinished(damage, frozen, deps)
  if (begun.length === 0 && frozen.every(({ isSure }) => isSure))
    return { parts: new Map(), undone: [], incomplete: [], notes: [] }
  const views = await viewsOf(damage, frozen, deps)
  const { undo, incomplete, mayHideMore } = judge(views, begun)

  const parts = new Map<string, Repair>()
  const logs = { ...done }
  const changed: string[] = []
  let items = 0
  for (const { record, best } of frozen.filter(({ record }) => views.has(record.id))) {
    const groups = views.get(record.id)!.groups.filter(({ id }) => undo.has(id))
    parts.set(record.id, { position: best!.position, undo: groups.map(({ id }) => id) })
    logs[record.id] = logOf(record)
    if (groups.length > 0) changed.push(record.id)
    for (const group of groups) items += group.items
  }
  const tablesOf = (partitions: string[]) => [
    ...new Set(partitions.flatMap(id => damage.partitions.get(id)?.record.tableId ?? [])),
  ]
  const unseen = [...damage.partitions.values()].filter(
    ({ record: { id, schema } }) => schema && !schema.index && !views.has(id),
  )
  const summary = `Transactions that have lost a part are undone, with the later writes of their items: ${items} changes.`
  return {
    parts,
    record: undo.size > 0 ? JSON.stringify({ ids: [...undo], logs } satisfies UndoneRecord) : undefined,
    undone: tablesOf(changed),
    incomplete: incomplete.flatMap(({ partitions }) => tablesOf(partitions)),
    notes: [
      ...(undo.size > 0 ? [summary] : []),
      ...incomplete.map(({ id, time }) => `The transaction ${id} of ${timeText(time)} stays incomplete.`),
      ...(incomplete.length > 0 ? [CANNOT_UNDO] : []),
      ...(mayHideMore ? [CANNOT_CHECK] : []),
      ...(unseen.length > 0 ? [`${unseen.length} of the partitions did not answer. ${UNSEEN}`] : []),
    ],
  }
}

const CANNOT_UNDO =
  'An incomplete transaction cannot be undone if no replica has the earlier state of an item, or if one of its partitions ' +
  'still takes writes or is being split. Restore its tables to an earlier time to be rid of it.'
const UNSEEN = 'Transactions that only they still know of are not examined. Start their storage nodes first if you can.'
const CANNOT_CHECK =
  'Some transactions cannot be checked, and may be incomplete: a partition has lost more than the others keep of their ' +
  'logs. Restore their tables to an earlier time to be sure.'

/** Returns what an interrupted recovery must still undo, because it has renewed the logs `done` on that condition. */
async function unfinished({ partitions }: Damage, frozen: Remnant[], { metadata }: RecoveryDeps) {
  const entry = await metadata.get(UNDONE)
  const { ids, logs }: UndoneRecord = entry ? JSON.parse(entry.value) : { ids: [], logs: {} }
  const renewed = Object.entries(logs).filter(([id, log]) => {
    const record = partitions.get(id)?.record
    return record && logOf(record) !== log
  })
  const isHalfway = renewed.length > 0 && frozen.some(({ record }) => logs[record.id] === logOf(record))
  return isHalfway ? { ids, done: Object.fromEntries(renewed) } : { ids: [], done: {} }
}

/** Only a partition that is not sure can lack a transaction, but any other may show that. */
async function viewsOf(damage: Damage, frozen: Remnant[], { client }: RecoveryDeps): Promise<Map<string, View>> {
  const { partitions, survivors, tables } = damage
  const remnants = new Map(tables.flatMap(({ remnants }) => remnants).map(remnant => [remnant.record.id, remnant]))
  const frozenIds = new Set(frozen.map(({ record }) => record.id))
  const views = new Map<string, View>()
  await forEachAtOnce(partitions.values(), CALLS_AT_ONCE, async ({ record: { id, replicas, schema } }) => {
    if (!schema || schema.index) return
    const { best, isSure = true } = remnants.get(id) ?? {}
    const isFrozen = frozenIds.has(id)
    for (const node of best ? [best.node] : replicas.filter(node => survivors.has(node))) {
      const asking = client.ask(survivors.get(node)!.address, recentWrites, id, undefined)
      // The next replica is asked. The plan counts the partitions of which none answers.
      const recent = await (isFrozen ? asking : asking.catch(() => undefined))
      if (recent) return void views.set(id, { ...recent, isFrozen, isSure, uncommitted: new Set() })
    }
  })
  const shares = Map.groupBy(
    [...views.values()].flatMap(({ groups }) => groups),
    ({ home }) => home,
  )
  await forEachAtOnce(frozen, CALLS_AT_ONCE, async ({ record: { id }, best }) => {
    const view = views.get(id)
    if (!view) return
    const own = new Set(view.groups.map(group => group.id))
    // A decision is also kept for as long as a participant is prepared.
    const keptSince = view.lastWrite === undefined ? (view.after === 0 ? 0 : Infinity) : view.lastWrite - DECIDED_MS
    const expected = shares.get(id)?.filter(({ id, time }) => !own.has(id) && (time === undefined || time > keptSince))
    view.uncommitted = new Set(expected?.map(group => group.id))
    if (view.uncommitted.size === 0) return
    const found = await client.ask(survivors.get(best!.node)!.address, committed, id, [...view.uncommitted])
    for (const transaction of found) view.uncommitted.delete(transaction)
  })
  return views
}

type Share = WriteGroup & { partition: string }

/** `begun` are the groups that other partitions may have undone already. */
export function judge(views: Map<string, View>, begun: string[] = []) {
  const all = [...views].flatMap(([partition, { groups }]) => groups.map((group): Share => ({ ...group, partition })))
  const shares = Map.groupBy(all, ({ id }) => id)
  const wasBegun = new Set(begun)

  /** Returns the other partitions of a transaction that show no share of it, and whether they certainly have none. */
  const othersOf = (id: string) => {
    const own = shares.get(id)!
    const time = own.find(share => share.time !== undefined)?.time
    const others = own.flatMap(({ home, participants = [] }) => (home ? { partition: home, ticket: '' } : participants))
    return others
      .filter(({ partition }) => !own.some(share => share.partition === partition))
      .map(({ partition, ticket }) => {
        const view = views.get(partition)
        const isAbsent = view && (ticket ? (preparedAfter(ticket) ?? -1) >= view.after : view.uncommitted.has(id))
        const isLost = isAbsent && !view.isSure && time !== undefined && time > (view.settledAt ?? 0)
        return { partition, isLost, isAbsent: isAbsent && view.isFrozen }
      })
  }
  const canUndo = (id: string) =>
    shares.get(id)!.every(({ canUndo, partition }) => canUndo && views.get(partition)!.isFrozen) &&
    othersOf(id).every(({ isAbsent }) => isAbsent)
  const nextOf = (id: string) => shares.get(id)!.flatMap(({ next }) => next)

  const torn = [...shares.keys()].filter(id => !wasBegun.has(id) && othersOf(id).some(({ isLost }) => isLost))
  const resumed = begun.filter(id => shares.has(id))
  const reached = closure([...torn, ...resumed], nextOf)
  const edges = Map.groupBy(
    [...reached].flatMap(from => nextOf(from).map(to => ({ from, to }))),
    ({ to }) => to,
  )
  const obstacles = [...reached].filter(id => !wasBegun.has(id) && !canUndo(id))
  const stuck = closure(obstacles, id => edges.get(id)?.map(({ from }) => from) ?? [])
  const roots = [...torn, ...resumed].filter(id => !stuck.has(id))
  const chosen = closure(roots, nextOf)
  const undo = chosen.size > MAX_UNDONE && begun.length === 0 ? new Set<string>() : chosen

  const incomplete = [...torn, ...resumed]
    .filter(id => !undo.has(id))
    .map(id => ({
      id,
      time: shares.get(id)!.find(share => share.time !== undefined)?.time ?? 0,
      partitions: [...shares.get(id)!, ...othersOf(id)].map(({ partition }) => partition),
    }))
  const mayHideMore = all.some(({ partition, home, participants = [] }) => {
    const { since = 0 } = views.get(partition)!
    const peers = [home, ...participants.map(other => other.partition)].flatMap(id => views.get(id ?? '') ?? [])
    return peers.some(({ isSure, lastWrite = 0, after }) => !isSure && (since > lastWrite || (!lastWrite && after > 0)))
  })
  return { undo, incomplete, mayHideMore }
}

function closure(start: string[], nextOf: (id: string) => string[]): Set<string> {
  const found = new Set(start)
  for (const id of found) for (const next of nextOf(id)) found.add(next)
  return found
}
