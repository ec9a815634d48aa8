/**
 * Reads a replica's last entries as a graph of writes, and builds the entries that undo some of them. Recovery needs this
 * for a transaction of which another partition has lost its part (cluster/recovery/README.md).
 */

import type { Clock } from '../../../base/clock.ts'
import type { Position } from '../../../ports/log/log.ts'
import { oldText } from '../../partition/changes.ts'
import { decodeEntry, type EntryBody, effectBytes } from '../../partition/entry.ts'
import { imageEffect } from '../../partition/evaluate.ts'
import { isCommit, type TransactionStep } from '../../partition/transaction-steps.ts'
import { nextStamp, tombstoneOf } from '../../partition/versions.ts'
import type { Image, Participant, TokenRow } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import type { Applier } from '../log/applier.ts'
import { LogicalClock } from '../writes/logical-clock.ts'
import { RECOVERY } from './decider.ts'

/** One partition's part of a transaction that spans partitions, or all other writes of one entry. */
export type WriteGroup = {
  /** The transaction's ID, or `<partition>@<position>`. */
  id: string
  /** The groups that wrote or locked its items next. */
  next: string[]
  /** Whether the earlier state of all its items is known. */
  canUndo: boolean
  /** The number of items that it has changed. */
  items: number
  /** The time of the commit. It is absent if the transaction is only prepared. */
  time?: number
  /** A participant names the deciding partition, and that names the participants. */
  home?: string
  participants?: Participant[]
}

/** Times are epoch milliseconds. */
export type RecentWrites = {
  /** The entries after this position were read. */
  after: Position
  /** The time of the first write that was read, if earlier ones may be missing. */
  since?: number
  lastWrite?: number
  /** An earlier recovery has settled all transactions up to this time. */
  settledAt?: number
  /** The time that the partition's next entry would get. */
  nextTime?: number
  /** Whether the leader has answered. Its prepares then take their outcomes only from the deciding partitions. */
  isLeading?: boolean
  /** The transactions, and the other writes that follow one. */
  groups: WriteGroup[]
}

/**
 * `position` is the log position at which the groups of writes were chosen. Stream records are numbered from
 * `sequenceBase`. All partitions undo their writes at the same `time`, so that no restore contains only a part of the
 * undoing.
 */
export type Repair = { position: Position; undo: string[]; sequenceBase?: number; time?: number }

type Write = Extract<EntryBody, { kind: 'write' }>
/** The state of an item before a group's first write of it. `order` sorts the writes of all groups. */
type Earlier = { order: number; image: Image | undefined }
type Group = WriteGroup & { earlier: Map<string, Earlier>; tokens: TokenRow[] }

/** These limits keep a call within the time and size of an RPC. */
const RECENT_ENTRIES = 10_000
const MAX_GROUPS = 50_000
const STEP_BYTES = 256 * 1024

const nameOf = (key: Uint8Array) => Buffer.from(key).toString('latin1')

export async function recentWrites(partition: string, store: Store, applier: Applier, clock: Clock) {
  const { groups, ...times } = await readTail(partition, store, applier, clock)
  const followers = new Set(groups.flatMap(({ next }) => next))
  const shown = groups.filter(({ id, home, time }) => home !== undefined || time !== undefined || followers.has(id))
  const nextTime = new LogicalClock(clock, applier.state.time).next()
  return {
    ...times,
    nextTime,
    groups: shown.map(({ earlier: _, tokens: __, ...group }) => group),
  } satisfies RecentWrites
}

async function readTail(partition: string, store: Store, applier: Applier, clock: Clock) {
  const { state, schema, cipher } = applier
  let after = Math.max(state.position - RECENT_ENTRIES, (store.tail?.first ?? state.position + 1) - 1)
  await store.tail?.load(after, state.position)
  const writes: (Write & { position: Position })[] = []
  let settledAt: number | undefined
  for (let last = after; last < state.position; await new Promise<void>(resolve => clock.soon(resolve))) {
    const entries = store.tail!.read(last, STEP_BYTES)
    if (entries[0]?.position !== last + 1) throw new Error(`${store.path} no longer has entry ${last + 1}`)
    for (const { position, bytes } of entries) {
      const entry = decodeEntry(bytes, cipher)
      last = position
      if (entry.kind !== 'write') continue
      writes.push({ ...entry, position })
      if (!entry.steps?.some(step => step.kind === 'decide' && step.transaction === RECOVERY)) continue
      writes.length = 0
      after = position
      settledAt = entry.time
    }
  }
  let count = 0
  const excess = writes.findLastIndex(({ steps = [] }) => (count += 1 + steps.filter(isCommit).length) > MAX_GROUPS)
  const lastDropped = writes.splice(0, excess + 1).at(-1)
  if (lastDropped) {
    after = lastDropped.position
    settledAt = undefined
  }

  const graph = new Graph()
  for (const write of writes) graph.addEntry(`${partition}@${write.position}`, write, schema?.table.replica?.id)
  for (const { transaction, home, locks } of store.transactions.prepared()) {
    const group = graph.group(transaction, { home })
    for (const { key, changes } of locks) if (changes) graph.link(nameOf(key), group)
  }
  const { groups } = graph
  // These rows may not change, or have been passed on to other partitions.
  if (schema?.sealed || schema?.closing || schema?.handing || schema?.fork)
    for (const group of groups) group.canUndo = false
  const since = after === 0 || settledAt !== undefined ? undefined : writes[0]?.time
  return { after, since, lastWrite: writes.at(-1)?.time ?? settledAt, settledAt, groups }
}

class Graph {
  readonly groups: Group[] = []
  /** The last write of each item. `group` is absent if no transaction can lead to it. */
  readonly #last = new Map<string, { image: Image | undefined; group?: Group }>()
  #writes = 0

  group(id: string, facts: Partial<WriteGroup> = {}): Group {
    const group: Group = { id, next: [], canUndo: true, items: 0, earlier: new Map(), tokens: [], ...facts }
    this.groups.push(group)
    return group
  }

  link(key: string, group: Group): void {
    const previous = this.#last.get(key)?.group
    if (previous && previous !== group && !previous.next.includes(group.id)) previous.next.push(group.id)
  }

  /** A transaction within one partition looks like single writes, so all of those in an entry form one group. */
  addEntry(id: string, { effects, steps = [] }: Write, member: string | undefined): void {
    const rest = this.group(id)
    const owners = effects.map(({ old }) => ({ group: rest, old }))
    const tokenOwners = new Map<string | undefined, Group>()
    for (const step of steps) {
      if (step.kind === 'token') (tokenOwners.get(step.token) ?? rest).tokens.push(step)
      if (!isCommit(step)) continue
      const { transaction, undo } = step
      const facts =
        step.kind === 'decide'
          ? { time: step.time, participants: step.participants }
          : { time: step.committed, home: step.home }
      // Without `undo`, the entry does not say which effects belong to the transaction.
      const group = this.group(transaction, { ...facts, canUndo: undo !== undefined })
      rest.canUndo &&= undo !== undefined
      tokenOwners.set(undo?.token, group)
      for (const [i, old] of undo?.olds.entries() ?? [])
        owners[undo!.first + i] = { group, old: old ?? effects[undo!.first + i]!.old }
    }
    const follows = effects.some(({ key }, i) => owners[i]!.group !== rest || this.#last.get(nameOf(key))?.group)
    for (const [i, { key, image, before, stamp }] of effects.entries()) {
      const name = nameOf(key)
      const { group, old } = owners[i]!
      const last = this.#last.get(name)
      this.link(name, group)
      this.#last.set(name, { image, group: follows ? group : undefined })
      group.items += 1
      // Undoing the write of another region would overwrite it in all regions.
      if (stamp && stamp.origin !== member) group.canUndo = false
      if (group.earlier.has(name)) continue
      const order = this.#writes++
      if (before === undefined) group.earlier.set(name, { order, image: undefined })
      else if (last) group.earlier.set(name, { order, image: last.image })
      else if (old) group.earlier.set(name, { order, image: { json: oldText(old, image?.json ?? ''), size: before } })
      else group.canUndo = false
    }
  }
}

/** Returns the entries that must follow the replica's last one. Errors: the replica has changed since it was read. */
export async function repairEntries(
  partition: string,
  store: Store,
  applier: Applier,
  clock: Clock,
  { position, undo, sequenceBase, time: common }: Repair,
): Promise<EntryBody[]> {
  const ids = new Set(undo)
  const { groups } = ids.size > 0 ? await readTail(partition, store, applier, clock) : { groups: [] }
  const chosen = groups.filter(({ id }) => ids.has(id))
  const isClosed = chosen.every(({ canUndo, next }) => canUndo && next.every(id => ids.has(id)))
  if (applier.state.position !== position || new Set(chosen.map(({ id }) => id)).size < ids.size || !isClosed)
    throw new Error(`the replica of ${partition} has changed`)

  const schema = applier.schema!
  const now = new LogicalClock(clock, applier.state.time).next(common)
  const time = common ?? now
  const writes: Write[] = [{ kind: 'write', time, effects: [] }]
  let bytes = 0
  for (const [name, image] of earliestImages(chosen)) {
    const key = Buffer.from(name, 'latin1')
    const effect = await store.items.get(key, now => imageEffect(schema.table, key, now, image))
    if (effect.before === undefined && !image) continue
    if (schema.table.replica) {
      const stamp = nextStamp(store.stamps.get(key), schema.table.replica.id, time)
      effect.stamp = image ? stamp : tombstoneOf(stamp, time)
    }
    if (bytes > STEP_BYTES) {
      writes.push({ kind: 'write', time, effects: [] })
      bytes = 0
    }
    writes.at(-1)!.effects.push(effect)
    bytes += effectBytes(effect)
  }

  // A participant that is still prepared finds the abort, and a client that repeats its token starts anew.
  const decided = [RECOVERY, ...chosen.flatMap(({ id, participants }) => (participants ? id : []))]
  const tokens = chosen.flatMap(({ tokens }) => tokens)
  const expires = tokens.reduce((latest, { expires }) => Math.max(latest, expires), time)
  writes.at(-1)!.steps = [
    { kind: 'forget', time: expires, transactions: decided, tokens: tokens.map(({ token }) => token) },
    ...decided.map(
      (transaction): TransactionStep => ({
        kind: 'decide',
        transaction,
        outcome: 'aborted',
        time: now,
        participants: [],
      }),
    ),
  ]
  const renumbers = chosen.length > 0 && sequenceBase !== undefined
  return renumbers ? [{ kind: 'schema', schema: { ...schema, base: sequenceBase }, time }, ...writes] : writes
}

/** Returns the state of each item before the first of these groups has written it. */
function earliestImages(groups: Group[]): Map<string, Image | undefined> {
  const latestFirst = groups.flatMap(({ earlier }) => [...earlier]).sort(([, a], [, b]) => b.order - a.order)
  return new Map(latestFirst.map(([name, { image }]) => [name, image]))
}
