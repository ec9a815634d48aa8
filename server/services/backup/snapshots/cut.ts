/**
 * Takes a consistent cut of a table at one time, without blocking writes. Each partition first retains its log from the
 * current position. Its rows may then be read or frozen at any later moment. Entries contain whole rows, so applying
 * the retained entries up to the cut's time turns those rows into the table as it was at that time.
 *
 * INV-B1  Every object that a manifest names was written before it and is identified by its hash.
 * INV-B2  A snapshot contains all writes up to its time and none after it, and each transaction fully or not at all.
 *         engine/replica/writes/logical-clock.ts explains why.
 */

import { forEachAtOnce } from '../../../base/async/concurrency.ts'
import { poll } from '../../../base/async/retry.ts'
import type { Signal } from '../../../base/async/signal.ts'
import { invariant } from '../../../base/invariant.ts'
import type { Count } from '../../../cluster/jobs/job-runner.ts'
import type { Tables } from '../../../cluster/state/database.ts'
import type { PartitionLeader } from '../../../cluster/state/leaders.ts'
import { TimeFloor, type TimeFloorDeps } from '../../../cluster/state/time/time-floor.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { OBJECT_BYTES } from '../../../engine/detached/frozen.ts'
import { isFarAhead } from '../../../engine/partition/entry-time.ts'
import { LeaderError, NotLeading } from '../../../engine/replica/errors.ts'
import type { Settled } from '../../../engine/replica/reads/history.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import { LogRetention } from './log-retention.ts'
import { type Manifest, numbered, type SnapshotPart } from './manifest.ts'
import { leadingPartition, type Partitions } from './partitions.ts'
import { packEntries } from './segment.ts'
import { type ObjectRef, putVerified } from './verified-objects.ts'

export type CutDeps = Partitions & TimeFloorDeps & { objects: ObjectStore; tables: Pick<Tables, 'latest'> }

export type CutOptions = {
  prefix: string
  signal: Signal
  count?: Count
  /**
   * Freezes a partition's rows at `start` or later, and returns the last entry that they may reflect. If it returns
   * undefined, the rows are read from the leader while its log is retained.
   */
  freeze?(partition: string, start: Position): Promise<Position | undefined>
}

const READ_BYTES = 1024 * 1024
const PARTITIONS_AT_ONCE = 16
/** A round repeats only the partitions that are new or have lost their leader, so later rounds are short. */
const ROUNDS = { attempts: 10, pauseMs: 100 }

/** The state of one partition's copy. */
type Copy = { part: SnapshotPart; leader: PartitionLeader }

/** The parts of frozen partitions have no rows yet. Errors: NotLeading, Aborted, and those of the store. */
export async function cutTable(table: TableRecord, deps: CutDeps, options: CutOptions): Promise<Manifest> {
  const { clock } = deps
  const retention = new LogRetention(options.prefix, clock)
  const floor = new TimeFloor(deps)
  const copies = new Map<string, Copy>()
  let failure: Error = new Error(`the table ${qualifiedName(table)} is split or merged faster than it can be copied`)

  /** A copy is bound to its leader, which alone retains the log. After a failure it begins again. */
  function forEachCopy(ids: string[], work: (copy: Copy) => Promise<void>): Promise<void> {
    return forEachAtOnce(ids, PARTITIONS_AT_ONCE, async id => {
      const copy = copies.get(id)!
      copies.delete(id)
      await work(copy)
      copies.set(id, copy)
    })
  }

  async function round(): Promise<Manifest | undefined> {
    // No rows are copied for a cut that cannot get a time.
    floor.now()
    const source = { ...table, ...(await otherPartitions(table, deps)) }
    const ids = source.partitions.map(({ id }) => id)
    await forEachAtOnce(ids, PARTITIONS_AT_ONCE, async id => {
      if (!copies.has(id)) copies.set(id, await beginCopy(id, retention, deps, options))
    })
    let time = floor.now()
    await forEachCopy(ids, async copy => {
      const { time: last = 0 } = await settle(copy, 0, deps)
      time = Math.max(time, last + 1)
    })
    await floor.raise(time)
    const statistics = { items: 0, bytes: 0 }
    await forEachCopy(ids, async copy => {
      const { position } = await settle(copy, time, deps)
      const { items, bytes } = await copy.leader.statistics()
      statistics.items += items
      statistics.bytes += bytes
      await copyLog(copy, position, deps, options)
    })
    // After a split or merge, the children may have taken writes before `time`.
    if (await otherPartitions(source, deps)) return undefined
    return { format: 1, table: source, time, parts: ids.map(id => copies.get(id)!.part), statistics }
  }

  const noteLostLeader = (error: Error) => {
    if (!(error instanceof LeaderError)) throw error
    failure = error
  }
  try {
    const manifest = await poll(clock, { ...ROUNDS, signal: options.signal }, () => round().catch(noteLostLeader))
    if (!manifest) throw failure
    return manifest
  } finally {
    await retention.release()
  }
}

/** Returns the current partitions if the table was split or merged since `table` was read. */
export async function otherPartitions(table: TableRecord, { tables }: Pick<CutDeps, 'tables'>) {
  const { id, partitions, retired } = (await tables.latest(qualifiedName(table))) ?? table
  const isSame = partitions.map(({ id }) => id).join() === table.partitions.map(({ id }) => id).join()
  return id !== table.id || isSame ? undefined : { partitions, retired }
}

async function beginCopy(partition: string, logs: LogRetention, deps: CutDeps, options: CutOptions): Promise<Copy> {
  options.signal.throwIfAborted()
  const leader = await leadingPartition(deps, partition)
  const { history } = leader
  const start = await logs.take(history)
  // Transactions prepared before the copied entries must be resolved before the snapshot's time.
  await history.settled(0)
  const scanned = await options.freeze?.(partition, start)
  const copy = { part: { partition, start, scanned: scanned ?? start, end: start, rows: [], log: [] }, leader }
  if (scanned === undefined) await copyRows(copy, deps, options)
  return copy
}

/** Works like `History.settled`, but refuses a log whose times cannot order the copied entries. Errors: NotLeading. */
async function settle({ part, leader }: Copy, time: number, { clock }: CutDeps): Promise<Settled> {
  const settled = await leader.history.settled(time)
  const { time: last = 0, steppedBackAt = 0 } = settled
  if (steppedBackAt > part.start || isFarAhead(last, clock.now()))
    throw new NotLeading(`the writes of partition ${part.partition} were dated by a wrong clock`)
  return settled
}

async function copyRows({ part, leader }: Copy, { objects, clock }: CutDeps, options: CutOptions): Promise<void> {
  const rows: ObjectRef[] = []
  let texts: Buffer[] = []
  let bytes = 0
  let after: Buffer | undefined
  do {
    options.signal.throwIfAborted()
    const page = await leader.history.rows(after)
    part.scanned = page.position
    options.count?.(page.rows.length)
    after = page.next
    const text = Buffer.from(page.rows.map(row => `${row.json}\n`).join(''))
    texts.push(text)
    bytes += text.length
    if (bytes >= OBJECT_BYTES || (bytes > 0 && !after)) {
      const name = `${options.prefix}${part.partition}/rows-${numbered(rows.length)}.zst`
      rows.push(await putVerified(objects, name, Buffer.concat(texts)))
      texts = []
      bytes = 0
    }
    // Yield to requests.
    await new Promise<void>(resolve => clock.soon(resolve))
  } while (after)
  part.rows = rows
}

async function copyLog({ part, leader }: Copy, upTo: Position, { objects }: CutDeps, options: CutOptions) {
  while (part.end < upTo) {
    options.signal.throwIfAborted()
    const read = await leader.history.entries(part.end, READ_BYTES)
    const entries = read.filter(({ position }) => position <= upTo)
    invariant(entries[0]?.position === part.end + 1, `partition ${part.partition} no longer has entry ${part.end + 1}`)
    const first = part.end + 1
    const last = entries.at(-1)!.position
    const name = `${options.prefix}${part.partition}/log-${numbered(part.log.length)}.zst`
    part.log.push({ ...(await putVerified(objects, name, packEntries(entries))), first, last })
    part.end = last
  }
}
