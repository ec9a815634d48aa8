/**
 * Takes a snapshot of a table without blocking writes. The scanned rows and the log entries written during the scan
 * together give the table at one time. A snapshot exists only once its manifest is written.
 *
 * INV-B1  Every object that a manifest names was written before it and is identified by its hash.
 * INV-B2  A snapshot contains all writes up to its time and none after it, and each transaction fully or not at all.
 */

import type { Clock } from '../../../base/clock.ts'
import { invariant } from '../../../base/invariant.ts'
import type { Signal } from '../../../base/signal.ts'
import type { Count } from '../../../cluster/jobs/job-runner.ts'
import type { Tables } from '../../../cluster/state/database.ts'
import type { PartitionHistory } from '../../../cluster/state/leaders.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import { LogRetention } from './log-retention.ts'
import { leadingHistory, type Partitions } from './partitions.ts'
import { packEntries, type Segment } from './segment.ts'
import { getVerified, type ObjectRef, putVerified } from './verified-objects.ts'

export type SnapshotPart = {
  partition: string
  /** The rows reflect all entries up to `start`, and none after `scanned`. */
  start: Position
  scanned: Position
  /** The last entry in `log`, which begins after `start`. */
  end: Position
  rows: ObjectRef[]
  log: Segment[]
}

export type Manifest = {
  format: 1
  /** The source table at the time of the snapshot. */
  table: TableRecord
  /** Epoch milliseconds. */
  time: number
  parts: SnapshotPart[]
}

/** Bytes of rows or entries in an object, before compression. */
const OBJECT_BYTES = 4 * 1024 * 1024
const READ_BYTES = 1024 * 1024
const MANIFEST = 'manifest.zst'

export type SnapshotDeps = Partitions & { objects: ObjectStore; tables: Pick<Tables, 'latest'> }

/** Writes a snapshot of `table` under `prefix`. Errors: NotLeading, Aborted, and those of the store. */
export async function takeSnapshot(
  table: TableRecord,
  deps: SnapshotDeps,
  prefix: string,
  signal: Signal,
  count: Count = () => {},
): Promise<{ manifest: Manifest; ref: ObjectRef }> {
  const source = { ...table, ...(await otherPartitions(table, deps)) }
  const retention = new LogRetention(prefix, deps.clock)
  try {
    const copies: Copy[] = []
    for (const { id } of source.partitions) copies.push(await copyOf(id, deps, retention, prefix, signal))
    // Transactions prepared before the copied entries must be resolved before the snapshot's time.
    for (const { history } of copies) await history.settled(deps.clock.now())
    for (const copy of copies) await copyRows(copy, count)
    const time = deps.clock.now()
    for (const copy of copies) await copyLog(copy, await copy.history.settled(time))
    if (await otherPartitions(source, deps)) return await takeSnapshot(table, deps, prefix, signal, count)
    const manifest: Manifest = { format: 1, table: source, time, parts: copies.map(({ part }) => part) }
    const ref = await putVerified(deps.objects, prefix + MANIFEST, Buffer.from(JSON.stringify(manifest)))
    return { manifest, ref }
  } finally {
    await retention.release()
  }
}

/** Returns the current partitions if the table was split or merged since `table` was read. */
export async function otherPartitions(table: TableRecord, { tables }: Pick<SnapshotDeps, 'tables'>) {
  const { id, partitions, retired } = (await tables.latest(qualifiedName(table))) ?? table
  const isSame = partitions.map(({ id }) => id).join() === table.partitions.map(({ id }) => id).join()
  return id !== table.id || isSame ? undefined : { partitions, retired }
}

/** The state of one partition's copy. */
type Copy = {
  part: SnapshotPart
  history: PartitionHistory
  objects: ObjectStore
  clock: Clock
  folder: string
  signal: Signal
}

/** Starts a copy and retains the partition's log from its current position. */
async function copyOf(
  partition: string,
  deps: Partitions & { objects: ObjectStore },
  retention: LogRetention,
  prefix: string,
  signal: Signal,
): Promise<Copy> {
  const history = await leadingHistory(deps, partition)
  const start = await retention.take(history)
  const part = { partition, start, scanned: start, end: start, rows: [], log: [] }
  return { part, history, objects: deps.objects, clock: deps.clock, folder: `${prefix}${partition}/`, signal }
}

async function copyRows({ part, history, objects, clock, folder, signal }: Copy, count: Count): Promise<void> {
  let texts: Buffer[] = []
  let bytes = 0
  let after: Buffer | undefined
  do {
    signal.throwIfAborted()
    const page = await history.rows(after)
    part.scanned = page.position
    count(page.rows.length)
    after = page.next
    const text = Buffer.from(page.rows.map(row => `${row.json}\n`).join(''))
    texts.push(text)
    bytes += text.length
    if (bytes >= OBJECT_BYTES || (bytes > 0 && !after)) {
      const name = `${folder}rows-${numbered(part.rows.length)}.zst`
      part.rows.push(await putVerified(objects, name, Buffer.concat(texts)))
      texts = []
      bytes = 0
    }
    // Yield to requests.
    await new Promise<void>(resolve => clock.soon(resolve))
  } while (after)
}

async function copyLog({ part, history, objects, folder, signal }: Copy, upTo: Position): Promise<void> {
  while (part.end < upTo) {
    signal.throwIfAborted()
    const read = await history.entries(part.end, READ_BYTES)
    const entries = read.filter(({ position }) => position <= upTo)
    invariant(entries[0]?.position === part.end + 1, `partition ${part.partition} no longer has entry ${part.end + 1}`)
    const first = part.end + 1
    const last = entries.at(-1)!.position
    const name = `${folder}log-${numbered(part.log.length)}.zst`
    part.log.push({ ...(await putVerified(objects, name, packEntries(entries))), first, last })
    part.end = last
  }
}

/** Errors: Damaged. */
export async function readManifest(objects: ObjectStore, ref: ObjectRef): Promise<Manifest> {
  return JSON.parse((await getVerified(objects, ref)).toString()) as Manifest
}

/** All objects of a snapshot but its manifest. */
export function objectsOf({ parts }: Manifest): ObjectRef[] {
  return parts.flatMap(({ rows, log }) => [...rows, ...log])
}

function numbered(count: number): string {
  return String(count).padStart(8, '0')
}
