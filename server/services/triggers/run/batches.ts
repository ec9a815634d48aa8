/** Collects a lane's changes until the batch is full or the batching window ends. */
import { positionAfter, type ReadPosition } from '../../../cluster/consumers/pages.ts'
import type { ChangeRow, ChangesPage } from '../../../engine/partition/command.ts'
import type { Delivered } from '../event.ts'

export type BatchLimits = {
  records: number
  /** The time to wait for an incomplete batch to fill. */
  waitMs: number
  /** Maps a time to its tumbling window. A batch never spans two windows. */
  windowOf: ((time: number) => number) | undefined
}

export type BatchDeps = {
  /** True if the shard's partition was split or merged. */
  isRetired: boolean
  /** Returns undefined while the shard does not exist, which is final if it is retired. */
  read(from: bigint): Promise<ChangesPage | undefined>
  /** Returns undefined for changes that are filtered out or belong to another lane. */
  recordOf(row: ChangeRow): Delivered | undefined
  wait(ms: number): Promise<void>
  now(): number
}

export type Batch = ReadPosition & { records: Delivered[] }

const MORE = { isDrained: false, isLast: false }

/** Lambda limits an event to 6 MB, including its envelope. */
const MAX_BYTES = 6 * 1024 * 1024 - 1024
const POLL_MS = 20

/** The batch is empty if there are no changes or all were skipped. */
export async function gather(from: bigint, limits: BatchLimits, deps: BatchDeps): Promise<Batch> {
  const records: Delivered[] = []
  let bytes = 0
  let deadline = 0
  let next = from
  while (true) {
    const page = await deps.read(next)
    for (const row of page?.rows ?? []) {
      const record = deps.recordOf(row)
      if (record) {
        bytes += Buffer.byteLength(record.text) + 1
        if (records.length > 0 && (bytes > MAX_BYTES || differ(records[0]!, record, limits)))
          return { records, next: row.sequence, ...MORE }
        if (records.length === 0) deadline = deps.now() + limits.waitMs
        records.push(record)
      }
      next = row.sequence + 1n
      if (records.length === limits.records) return { records, next, ...MORE }
    }
    const position = positionAfter(next, page, deps.isRetired)
    next = position.next
    if (records.length === 0 || position.isLast) return { records, ...position }
    if (!position.isDrained) continue
    const left = deadline - deps.now()
    if (left <= 0) return { records, ...position }
    await deps.wait(Math.min(left, POLL_MS))
  }
}

function differ(a: Delivered, b: Delivered, { windowOf }: BatchLimits): boolean {
  return windowOf !== undefined && windowOf(a.time) !== windowOf(b.time)
}
